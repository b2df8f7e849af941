# SPDX-License-Identifier: GPL-3.0-or-later
"""Recipe images that run without a node."""

# SPDX-License-Identifier: GPL-3.0-or-later
"""What an installation is given: ISO, profile and keys."""

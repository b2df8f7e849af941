# SPDX-License-Identifier: GPL-3.0-or-later
"""Networks and servers around a machine under test."""

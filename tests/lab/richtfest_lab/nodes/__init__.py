# SPDX-License-Identifier: GPL-3.0-or-later
"""Installed nodes and their reports."""

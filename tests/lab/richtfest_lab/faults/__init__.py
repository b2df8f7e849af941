# SPDX-License-Identifier: GPL-3.0-or-later
"""Fault injection: power cuts, kills, and missing or used disks."""

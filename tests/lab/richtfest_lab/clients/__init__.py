# SPDX-License-Identifier: GPL-3.0-or-later
"""Clients for the protocols that a customer's users speak."""

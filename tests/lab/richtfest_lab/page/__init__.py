# SPDX-License-Identifier: GPL-3.0-or-later
"""The Richtfest page in Cockpit: a browser for it, and the nodes behind it."""

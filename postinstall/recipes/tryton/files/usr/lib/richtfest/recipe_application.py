# SPDX-License-Identifier: GPL-3.0-or-later
"""Tryton's units, for downtime.py. Debian packages Tryton, so Debian's end of support applies."""
UNITS = ("richtfest-tryton.service", "richtfest-tryton-cron.service")

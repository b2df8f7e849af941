# SPDX-License-Identifier: GPL-3.0-or-later
"""Tryton's units, for downtime.py. Debian packages Tryton, so Debian's end of support applies."""
import tryton

UNITS = ("richtfest-tryton.service", "richtfest-tryton-cron.service")


def after_debian_upgrade() -> None:
    tryton.as_tryton("trytond-admin", "--config", tryton.CONFIG, "--database", "tryton", "--all")

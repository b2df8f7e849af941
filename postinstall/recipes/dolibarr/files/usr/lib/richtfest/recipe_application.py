# SPDX-License-Identifier: GPL-3.0-or-later
"""Dolibarr's units and version, for downtime.py and condition.py."""
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import release
import upgrade_application

UNITS = ("apache2.service", "php8.4-fpm.service", "richtfest-dolibarr-users.timer", "richtfest-dolibarr-users.service")


def report() -> dict:
    version = upgrade_application.version(upgrade_application.TREE)
    return {"application": {"name": upgrade_application.NAME, "version": release.show(version)}}

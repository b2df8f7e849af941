# SPDX-License-Identifier: GPL-3.0-or-later
"""Dolibarr's units and version, for downtime.py and condition.py."""
import os
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import dolibarr_identity
import guest
import release
import upgrade_application

UNITS = ("apache2.service", "php8.4-fpm.service", "richtfest-dolibarr-users.timer", "richtfest-dolibarr-users.service")


def report() -> dict:
    version = upgrade_application.version(upgrade_application.TREE)
    online = os.path.exists(guest.DONE) and guest.ask("mariadb-admin", "ping")[0] == 0
    return {"application": {"name": upgrade_application.NAME, "version": release.show(version)},
            "warning": dolibarr_identity.warning() if online else None}

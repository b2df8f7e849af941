# SPDX-License-Identifier: GPL-3.0-or-later
"""Nextcloud's units, version and end of support, for downtime.py and condition.py."""
import calendar
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import nextcloud_drives
import release
import upgrade_application

UNITS = ("apache2.service", "php8.4-fpm.service", "richtfest-nextcloud-cron.timer", "richtfest-nextcloud-cron.service")
# From config/major_versions.json of nextcloud-releases/updater_server.
SUPPORTED_UNTIL = {"30": "2025-09-14", "31": "2026-02-25", "32": "2026-09-27", "33": "2027-02-18", "34": "2027-06-09"}
MONTHS_APART = 3  # at least


def end_of_support(major: int) -> int:
    """For a release without an announced day, the earliest that the usual schedule gives."""
    days = SUPPORTED_UNTIL | release.announced_support()
    known = min(days, key=lambda other: abs(int(other) - major))
    year, month, day = map(int, days[known].split("-"))
    years, month = divmod(month - 1 + (major - int(known)) * MONTHS_APART, 12)
    return calendar.timegm((year + years, month + 1, day if int(known) == major else 1, 0, 0, 0))


def report() -> dict:
    version = upgrade_application.version(upgrade_application.TREE)
    return {"application": {"name": upgrade_application.NAME, "version": release.show(version),
                            "end_of_support": end_of_support(version[0])}, "warning": nextcloud_drives.problem()}

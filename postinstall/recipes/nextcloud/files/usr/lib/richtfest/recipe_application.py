# SPDX-License-Identifier: GPL-3.0-or-later
"""Nextcloud's units, version and end of support, for downtime.py and condition.py."""
import calendar
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import nextcloud_drives
import release
import upgrade_application

UNITS = ("apache2.service", "php8.4-fpm.service", "richtfest-nextcloud-cron.timer", "richtfest-nextcloud-cron.service")
# Year and month of each major release: https://github.com/nextcloud/server/wiki/Maintenance-and-Release-Schedule
RELEASED = {30: (2024, 9), 31: (2025, 2), 32: (2025, 9), 33: (2026, 2), 34: (2026, 6), 35: (2026, 9)}
MONTHS_APART, MONTHS_SUPPORTED = 4, 12


def end_of_support(major: int) -> int:
    """Support lasts to the end of the month. Releases that the table lacks are assumed to follow the usual schedule."""
    known = min(RELEASED, key=lambda other: abs(other - major))
    year, month = RELEASED[known]
    years, month = divmod(month + (major - known) * MONTHS_APART + MONTHS_SUPPORTED, 12)
    return calendar.timegm((year + years, month + 1, 1, 0, 0, 0))


def report() -> dict:
    version = upgrade_application.version(upgrade_application.TREE)
    return {"application": {"name": upgrade_application.NAME, "version": release.show(version),
                            "end_of_support": end_of_support(version[0])}, "warning": nextcloud_drives.problem()}

# SPDX-License-Identifier: GPL-3.0-or-later
"""The report of `guest-health condition`, from which the node derives alerts and metrics.

A recipe adds to it with report() in its recipe_application.py, which returns any of these keys:

    application        {name, version, end_of_support: seconds since 1970, optional}; the default describes Debian
    restore_warning    what the administrator should check after a restore
    warning            anything else that needs the administrator
    remember           anything; the node passes the latest value to the recipe's after_restore hook
"""
import calendar
import csv
import os
import platform
import sys
import time

sys.path.insert(0, "/usr/lib/richtfest")
import guest
import lan_name
import member_accounts
import outgoing_mail
import profile_groups
import updates

RELEASES = "/usr/share/distro-info/debian.csv"
APPLICATION = "/usr/lib/richtfest/recipe_application.py"


def debian() -> dict:
    """Security updates end with long-term support, which uses the same archive."""
    version = platform.freedesktop_os_release().get("VERSION_ID", "unknown")
    found: dict = {"name": "Debian", "version": version}
    for row in csv.DictReader((guest.get(RELEASES) or "").splitlines()):
        if row["version"] == version and (day := row.get("eol-lts") or row.get("eol")):
            found["end_of_support"] = calendar.timegm(time.strptime(day, "%Y-%m-%d"))
    return found


def of_recipe() -> dict:
    """A broken application is the probes' business, and must not hide the state of the updates."""
    if not os.path.exists(APPLICATION):
        return {}
    try:
        import recipe_application
        return getattr(recipe_application, "report", dict)()
    except Exception as why:
        print(f"{APPLICATION}: {type(why).__name__}: {why}", file=sys.stderr)
        return {}


def report() -> dict:
    found = of_recipe()
    if warnings := [text for text in (member_accounts.problem(), profile_groups.problem(), lan_name.problem()) if text]:
        found["warning"] = "; ".join(filter(None, [found.get("warning"), *warnings]))
    return {"application": debian(), **found, "system": debian(),
            "updates_problem": updates.problem(), "updates_pending": updates.pending(),
            "reboot_required": bool(guest.get(updates.REBOOT_DUE)), "mail_problem": outgoing_mail.problem()}

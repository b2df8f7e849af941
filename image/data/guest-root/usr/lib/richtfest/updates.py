# SPDX-License-Identifier: GPL-3.0-or-later
"""What guest-updates has found, in words for a person."""
import json
import os
import sys
import time

sys.path.insert(0, "/usr/lib/richtfest")
import guest

STATE = "/var/lib/richtfest/updates.json"  # {at, waiting: names, error, no_source}
REBOOT_DUE = "/run/richtfest-reboot-due"  # a line for each program that runs in a version of before an update; a reboot settles it
TIMER = "/usr/lib/systemd/system/richtfest-updates.timer"  # of the image: an older one has none
ADDED = {"logrotate": "/usr/sbin/logrotate"}
ADDED_BY_RECIPE = "/usr/lib/richtfest/added-packages.json"  # likewise: a file of each package, by its name
DAYS = 4  # without an answer, after which that is said


def words():
    """Of Debian's updates, what a person should know."""
    try:
        known = json.loads(guest.get(STATE) or "{}")
        names, error, at = known["waiting"], known["error"], known["at"]
    except (ValueError, KeyError):
        return "updates: not checked yet" if os.path.exists(TIMER) else "automatic updates are off"
    day = time.strftime("%Y-%m-%d", time.localtime(at))
    text = f"{len(names)} update{'s' if names[1:] else ''} pending ({_some(names)})" if names else "no updates pending"
    if known.get("no_source"):
        text = "no security archive is configured: add it to /etc/apt/sources.list"
    if error:
        text += f", update failed {day}: {error}"
    elif at + DAYS * 86400 < time.time():
        text += f", last checked {day}"
    due = (guest.get(REBOOT_DUE) or "").splitlines()
    return text + (f"; a reboot is required for {_some(due)}" if due else "")


def problem() -> str | None:
    """Why updates are not being installed. It names no date, because the node sends a changed alert again."""
    try:
        known = json.loads(guest.get(STATE) or "{}")
    except ValueError:
        return f"{STATE} is damaged"
    if not os.path.exists(TIMER):
        return "its image has no automatic updates; run 'richtfest guest upgrade' regularly"
    if known.get("error"):
        return "the nightly update failed; see 'journalctl -u richtfest-updates' in the guest"
    if known.get("no_source"):
        return "no security archive is configured; add it to /etc/apt/sources.list in the guest"
    last = known.get("at") or (os.path.getmtime(guest.DONE) if os.path.exists(guest.DONE) else time.time())
    if last + DAYS * 86400 < time.time():
        return f"no update has run for more than {DAYS} days; check richtfest-updates.timer in the guest"
    return None


def pending() -> int | None:
    try:
        return len(json.loads(guest.get(STATE) or "{}")["waiting"])
    except (ValueError, KeyError):
        return None


def missing_packages() -> list[str]:
    """Packages that the image of an earlier release lacks."""
    added = ADDED | json.loads(guest.get(ADDED_BY_RECIPE) or "{}")
    return [name for name, path in added.items() if not os.path.exists(path)]


def _some(names):
    return ", ".join(names[:3]) + (", …" if names[3:] else "")

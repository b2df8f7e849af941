# SPDX-License-Identifier: GPL-3.0-or-later
"""Keeps the application stopped during an upgrade, so that a rollback discards no user's work.

The recipe's recipe_application.py lists the units as UNITS. All state is below /run, so a reboot ends the downtime.
"""
import os
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import guest

APPLICATION = "/usr/lib/richtfest/recipe_application.py"
STOPPED = "/run/richtfest-downtime"  # the units that were running
DROP_IN = "/run/systemd/system/{}.d/richtfest-downtime.conf"


def units() -> tuple[str, ...]:
    if not os.path.exists(APPLICATION):
        return ()
    import recipe_application
    return getattr(recipe_application, "UNITS", ())


def begin() -> None:
    """The condition keeps the packages' own scripts from starting the units. Repeatable."""
    if not units():
        return
    if not os.path.exists(STOPPED):
        running = [unit for unit in units() if guest.ask("systemctl", "is-active", "--quiet", unit)[0] == 0]
        guest.put(STOPPED, "\n".join(running))
    for unit in units():
        guest.put(DROP_IN.format(unit), f"[Unit]\nConditionPathExists=!{STOPPED}\n")
    guest.systemctl("daemon-reload")
    guest.systemctl("stop", *units())


def end() -> None:
    """Repeatable."""
    running = guest.get(STOPPED)
    if running is None:
        return
    for path in map(DROP_IN.format, units()):
        if os.path.exists(path):
            os.unlink(path)
    guest.systemctl("daemon-reload")
    if running:
        guest.systemctl("--no-block", "start", *running.split())
    os.unlink(STOPPED)

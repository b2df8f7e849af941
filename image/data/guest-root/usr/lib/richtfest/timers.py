# SPDX-License-Identifier: GPL-3.0-or-later
"""Timers and services that a recipe's `configure` writes, so that guests from older images get them."""
import os
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import guest

UNITS = "/etc/systemd/system"
HEAD = "# Written by richtfest; changes are overwritten.\n[Unit]\nDescription=Richtfest: {}\n"


def install(name: str, description: str, command: str, schedule: str) -> None:
    """`schedule` has the lines of the [Timer] section."""
    head = HEAD.format(description)
    changed = guest.put(f"{UNITS}/{name}.service", f"{head}ConditionPathExists={guest.DONE}\nStartLimitIntervalSec=0\n"
                                                   f"[Service]\nType=oneshot\nExecStart=/usr/lib/richtfest/{command}\n")
    changed |= guest.put(f"{UNITS}/{name}.timer", f"{head}[Timer]\n{schedule}\n[Install]\nWantedBy=timers.target\n")
    if changed or not os.path.lexists(f"{UNITS}/timers.target.wants/{name}.timer"):  # it reloads, which takes seconds
        guest.systemctl("enable", f"{name}.timer")
    guest.systemctl("--no-block", "start", f"{name}.timer")


def install_service(name: str, description: str, command: str) -> None:
    """A service that keeps running; guest.finish() starts it. A rollback of the programs may remove `command`."""
    program = f"/usr/lib/richtfest/{command}"
    changed = guest.put(f"{UNITS}/{name}.service", (
        f"{HEAD.format(description)}ConditionPathExists={guest.DONE}\nConditionPathExists={program}\n"
        f"StartLimitIntervalSec=0\n[Service]\nExecStart={program}\nKillMode=mixed\n"
        "Restart=always\nRestartSec=5\n[Install]\nWantedBy=multi-user.target\n"))
    if changed or not os.path.lexists(f"{UNITS}/multi-user.target.wants/{name}.service"):
        guest.systemctl("enable", f"{name}.service")


def remove(name: str) -> None:
    if os.path.exists(f"{UNITS}/{name}.timer"):
        guest.systemctl("disable", "--now", f"{name}.timer")
        os.unlink(f"{UNITS}/{name}.timer")

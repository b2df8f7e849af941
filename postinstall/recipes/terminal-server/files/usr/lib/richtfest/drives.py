# SPDX-License-Identifier: GPL-3.0-or-later
"""Network drives on the desktop. Each user gets mounts of their own, so no cached file or name is shared."""
import glob
import os
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import guest

TICKETS = "KEYRING:persistent:{}"  # by UID, because the kernel's helper must find them without a session's environment
MOUNTS = "/run/drives"
FAILURE = "/run/richtfest-drives-{}/failure"  # by UID; removed at logout
MOUNT_CIFS = "/usr/sbin/mount.cifs"
UNIT = """# Written by richtfest; changes are overwritten.
[Unit]
Description=Richtfest: network drives of UID %i
BindsTo=user@%i.service
After=network.target sssd.service
[Service]
ExecStart=/usr/lib/richtfest/ts-drives mount %i
ExecStopPost=/usr/lib/richtfest/ts-drives unmount %i
RemainAfterExit=yes
RuntimeDirectory=richtfest-drives-%i
"""


def configure(g: dict) -> None:
    """The units are written here so that guests from older images get them."""
    wants = "Wants=richtfest-drives@%i.service\n" if g.get("drives") else ""
    guest.put("/etc/systemd/system/richtfest-drives@.service", UNIT)
    guest.put("/etc/systemd/system/user@.service.d/richtfest-drives.conf", "[Unit]\n" + wants)
    if wants:
        guest.systemctl("daemon-reload")
    if text := problem():
        guest.note(text)


def has_ticket(uid: int) -> bool:
    return bool(guest.ask("klist", "-s", TICKETS.format(uid), user=uid)[0] == 0)


def problem() -> str | None:
    g = guest.public()
    if g.get("drives") and not os.path.exists(MOUNT_CIFS):
        return ("network drives need packages that the nightly update installs; to get them now, run "
                f"'richtfest guest upgrade {g['name']}'")
    return next(filter(None, map(guest.get, sorted(glob.glob(FAILURE.format("*"))))), None)

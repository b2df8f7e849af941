# SPDX-License-Identifier: GPL-3.0-or-later
"""Puts the configuration of shares.py into effect."""
import json
import re
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import guest
import shares

SMB_CONF = "/etc/samba/smb.conf"
SERVED = "/var/lib/richtfest/smb.conf"  # what the connected clients have


def write(g: dict) -> None:
    """Samba reads a share's groups and modules only when a client connects. Clients reconnect automatically."""
    def sections(text: str) -> dict[str, str]:
        return dict(reversed(re.findall(r"(?m)^\[(.*)\]\n((?:\t.*\n)*)", text)))

    before, now = sections(guest.get(SMB_CONF) or ""), sections(text := shares.smb_conf(g))
    guest.put(SMB_CONF, text, restart=before.get("global") != now["global"])
    for daemon in ("winbindd", "smbd"):  # winbindd supplies a part of the bins' paths
        guest.ask("smbcontrol", daemon, "reload-config")
    for name, options in sections(guest.get(SERVED) or "").items():
        if name != "global" and options != now.get(name):
            guest.ask("smbcontrol", "--", "smbd", "close-share", name)
    guest.put(SERVED, text)


def refresh() -> None:
    """Not while `configure` runs, or for settings that it has refused."""
    if (guest.get(SERVED) != shares.smb_conf(guest.public()) and guest.alone(0) and
            (g := guest.public())["settings"] == json.loads(guest.get(guest.SAID) or "{}")):
        write(g)

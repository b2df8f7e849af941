# SPDX-License-Identifier: GPL-3.0-or-later
"""Ends users' SMB sessions. Their clients reconnect, and are checked again."""
import glob
import json
import os
import subprocess
import sys
from collections.abc import Iterable

sys.path.insert(0, "/usr/lib/richtfest")
import guest
import shares
from people import Person

LISTING_ATTEMPTS = 20
PENDING = "/run/richtfest-smb-disconnect"  # an empty file for each UID whose sessions could not be ended


def sessions(numeric: bool) -> list[dict]:
    """A client that is logging in has an invalid record for a moment. smbstatus ends its list there, exits with 0, and
    reports that only at debug level 1."""
    for _ in range(LISTING_ATTEMPTS):
        done = guest.run("smbstatus", "--processes", "--json", "--debuglevel=1", *["--numeric"] * numeric,
                         capture_output=True)
        if b"Invalid record" not in done.stderr:
            return list(json.loads(done.stdout)["sessions"].values())
    raise subprocess.SubprocessError("smbstatus cannot list all SMB sessions; end them with 'systemctl restart smbd'")


def disconnect(persons: list[Person], more: Iterable[int] = ()) -> None:
    """Looking names up stalls without the domain controller, so it is done only for a person without a SID. A
    session's user may then still be a number; that client must reconnect too."""
    if guest.ask("pgrep", "^smbd")[0]:
        return
    uids = {shares.unix_id(person.sid) for person in persons}.union(more) - {0}
    names = {person.name for person in persons if not person.sid}
    try:
        guest.run("smbcontrol", "smbd", "reload-config")
        found = sessions(numeric=not names) if uids or names else []
    except (OSError, subprocess.SubprocessError):
        for uid in uids:  # a caller that has stored its change does not ask again
            guest.directory(PENDING)
            open(f"{PENDING}/{uid}", "w").close()
        raise
    for session in found:
        domain, _, name = session.get("username", "").lower().rpartition("\\")
        if session["uid"] in uids or (names and (name in names or not domain)):
            guest.ask("smbcontrol", session["server_id"]["pid"], "shutdown")


def disconnect_pending() -> None:
    """Repeats the disconnections that have failed."""
    if uids := glob.glob("*[0-9]", root_dir=PENDING):
        for uid in uids:
            os.unlink(f"{PENDING}/{uid}")
        disconnect([], map(int, uids))

# SPDX-License-Identifier: GPL-3.0-or-later
"""Ends users' SMB sessions. Their clients reconnect, and are checked again."""
import json
import sys
from collections.abc import Iterable

sys.path.insert(0, "/usr/lib/richtfest")
import guest
import shares
from people import Person


def disconnect(persons: list[Person], more: Iterable[int] = ()) -> None:
    """Looking names up stalls without the domain controller, so it is done only for a person without a SID. A
    session's user may then still be a number; that client must reconnect too."""
    if guest.ask("pgrep", "^smbd")[0]:
        return
    guest.run("smbcontrol", "smbd", "reload-config")
    uids = {shares.unix_id(person.sid) for person in persons}.union(more) - {0}
    names = {person.name for person in persons if not person.sid}
    status = guest.run("smbstatus", "--processes", "--json", *["--numeric"] * (not names), capture_output=True).stdout
    for session in json.loads(status)["sessions"].values():
        domain, _, name = session.get("username", "").lower().rpartition("\\")
        if session["uid"] in uids or (names and (name in names or not domain)):
            guest.ask("smbcontrol", session["server_id"]["pid"], "shutdown")

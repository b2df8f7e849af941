# SPDX-License-Identifier: GPL-3.0-or-later
"""Ends users' SMB sessions. Their clients reconnect, and are checked again.

A user who loses access stays on a list until the sessions have ended, so a failed or interrupted run is repeated."""
import contextlib
import json
import os
import subprocess
import sys
import time
from collections.abc import Iterable

sys.path.insert(0, "/usr/lib/richtfest")
import guest
import homes
import shares
from people import Person

LISTING_ATTEMPTS = 20
PENDING = "/run/richtfest-smb-disconnect.json"  # UIDs, and the names of persons without a SID
LOCK = "/run/richtfest-share-groups.lock"
QUIET_SECONDS = 30  # a run that is still at work raises no warning


def sessions(numeric: bool) -> list[dict]:
    """A client that is logging in has an invalid record for a moment. smbstatus ends its list there, exits with 0, and
    reports that only at debug level 1."""
    for _ in range(LISTING_ATTEMPTS):
        done = guest.run("smbstatus", "--processes", "--json", "--debuglevel=1", *["--numeric"] * numeric,
                         capture_output=True)
        if b"Invalid record" not in done.stderr:
            return list(json.loads(done.stdout)["sessions"].values())
    raise subprocess.SubprocessError("smbstatus cannot list all SMB sessions")


def disconnect(users: Iterable[int | str]) -> None:
    """Takes UIDs or names. Looking names up stalls without the domain controller, so it is done only if a name is
    given. A session's user may then still be a number; that client must reconnect too."""
    if guest.ask("pgrep", "^smbd")[0]:
        return
    guest.run("smbcontrol", "smbd", "reload-config")
    wanted, failed = set(users) - {0}, []
    by_name = any(isinstance(user, str) for user in wanted)
    for session in sessions(numeric=not by_name) if wanted else ():
        domain, _, name = session.get("username", "").lower().rpartition("\\")
        if session["uid"] in wanted or (by_name and (name in wanted or not domain)):
            pid = session["server_id"]["pid"]
            if guest.ask("smbcontrol", pid, "shutdown")[0] and os.path.exists(f"/proc/{pid}"):
                failed.append(pid)
    if failed:
        raise subprocess.SubprocessError(f"smbcontrol cannot end the SMB processes {', '.join(failed)}")


def locked() -> contextlib.AbstractContextManager[None]:
    """Hold it from schedule() until the refusal is stored. Otherwise, a client could reconnect in between."""
    return homes.locked(LOCK)


def pending() -> list[int | str]:
    return list(json.loads(guest.get(PENDING) or "[]"))


def user_of(person: Person) -> int | str:
    return shares.unix_id(person.sid) if person.sid else person.name


def schedule(users: Iterable[int | str]) -> None:
    """Adds users for disconnect_pending(). Needs locked()."""
    if new := set(users) - set(known := pending()):
        guest.put(PENDING, json.dumps([*known, *new]), 0o600)


def disconnect_pending() -> None:
    """Also makes Samba reload its list of refused users."""
    with locked():
        disconnect(pending())
        with contextlib.suppress(FileNotFoundError):
            os.unlink(PENDING)


def problem() -> str | None:
    with contextlib.suppress(FileNotFoundError):
        if time.time() - os.path.getmtime(PENDING) > QUIET_SECONDS:
            return ("users who have lost their access may still have SMB sessions; to end all sessions, run "
                    "'sudo systemctl restart smbd' in the guest")
    return None

# SPDX-License-Identifier: GPL-3.0-or-later
"""Follows what Samba logs about the shares: the audit records, and the recycle module's reports of purged files."""
import json
import os
import re
import subprocess
import sys
import time
from typing import NamedTuple

sys.path.insert(0, "/usr/lib/richtfest")
import guest
import shares

CURSOR = "/var/lib/richtfest/share-watch.cursor"
# Windows forbids "|" in names. The paths of a stream and of a folder that Samba is still creating have a colon.
AUDIT = re.compile(r"([^|]*)\|[^|]*\|[^|]*\|(\w+)\|ok\|([^|]*)(?:\|(.*))?")
PURGE = re.compile(r"recycle: (?:Could not create directory, purging (.*)\.\.\.$|"
                   rf"Move error \d+ \(.*?\), purging file (.*?) \((?:{shares.BIN}|/srv)/)")
PURGED = "purged"


class Event(NamedTuple):
    at: float
    process: str
    operation: str  # a name in full_audit:success, or PURGED
    path: str  # for PURGED, relative to a share that the report does not name
    former: str = ""  # the path before a rename
    account: str = ""


def parse(entry: dict) -> Event | None:
    message = entry.get("MESSAGE") or ""
    text = message if isinstance(message, str) else os.fsdecode(bytes(message))
    at, process = int(entry["__REALTIME_TIMESTAMP"]) / 1e6, entry.get("_PID", "")
    if found := AUDIT.fullmatch(text):
        account, operation, first, second = found.groups()
        first = first.rpartition(" [")[0] if operation == "fset_nt_acl" else first
        event = Event(at, process, operation, second or first, first, account)
    elif found := PURGE.search(text):
        event = Event(at, process, PURGED, found[1] or found[2])
    else:
        return None
    return None if ":" in event.path else event


class Journal:
    """Continues where the last process has called remember()."""

    def __init__(self) -> None:
        self.cursor, self.rest = guest.get(CURSOR), b""
        start = f"--after-cursor={self.cursor}" if self.cursor else f"--since=@{int(time.time())}"
        self.reader = subprocess.Popen(
            ["journalctl", "--follow", "--no-tail", "--all", "--quiet", "--output=json", "--output-fields=MESSAGE,_PID",
             "--identifier=smbd_audit", "--identifier=smbd", start], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE)
        assert self.reader.stdout
        self.pipe = self.reader.stdout.fileno()
        os.set_blocking(self.pipe, False)

    def read(self) -> list[Event]:
        """Needs a readable `pipe`."""
        if not (data := os.read(self.pipe, 1 << 20)):
            raise RuntimeError(f"journalctl ended with status {self.reader.wait()}")
        *lines, self.rest = (self.rest + data).split(b"\n")
        entries = [json.loads(line) for line in lines]
        self.cursor = entries[-1]["__CURSOR"] if entries else self.cursor
        return [event for event in map(parse, entries) if event]

    def remember(self) -> None:
        if self.cursor:
            guest.put(CURSOR, self.cursor, 0o600)

    def close(self) -> None:
        self.reader.terminate()
        self.reader.wait()

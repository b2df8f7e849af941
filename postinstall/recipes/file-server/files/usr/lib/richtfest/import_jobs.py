# SPDX-License-Identifier: GPL-3.0-or-later
"""The record of the latest import, and of those that are incomplete. One import runs at a time."""
import fcntl
import itertools
import json
import os
import sys
import time
from typing import IO

sys.path.insert(0, "/usr/lib/richtfest")
import guest

STATE = "/var/lib/richtfest/import"  # also has a folder for each old server
LATEST = f"{STATE}/latest.json"
FINDINGS = f"{STATE}/findings.jsonl"
INCOMPLETE = f"{STATE}/incomplete.json"  # {SOURCE AND TARGET in lower case: TARGET}
PROGRESS = "/run/richtfest-import.json"
LOCK = "/run/richtfest-import.lock"
SCOPE = "richtfest-import.scope"
PAGE = 500


def stored(path: str) -> dict:
    return dict(json.loads(guest.get(path) or "{}"))


def store(path: str, record: dict) -> None:
    guest.put(path, json.dumps(record), 0o600)


def lock(seconds: float, kind: int = fcntl.LOCK_SH) -> IO[str] | None:
    """None if an import still runs after that time."""
    file, deadline = os.fdopen(os.open(LOCK, os.O_WRONLY | os.O_CREAT, 0o600), "w"), time.monotonic() + seconds
    while True:
        try:
            fcntl.flock(file, kind | fcntl.LOCK_NB)
            return file
        except BlockingIOError:
            if time.monotonic() >= deadline:
                file.close()
                return None
        time.sleep(0.02)


def status(seconds: float = 0) -> dict:
    """Waits that long for the end."""
    if not (idle := lock(seconds)):
        return stored(LATEST) | stored(PROGRESS) | {"state": "running", "now": int(time.time())}
    with idle:
        record = stored(LATEST)
    return record | {"state": "interrupted"} if record.get("state") == "running" else record


def mark(key: str, target: str | None) -> None:
    """None for a complete import."""
    store(INCOMPLETE, {one: text for one, text in (stored(INCOMPLETE) | {key.lower(): target}).items() if text})


def findings(start: int) -> dict:
    with open(FINDINGS, "rb") as file:
        file.seek(start)
        lines = [line for line in itertools.islice(iter(file.readline, b""), PAGE) if line.endswith(b"\n")]
        return {"findings": list(map(json.loads, lines)), "next": file.tell() if len(lines) == PAGE else None}


def problem() -> str | None:
    if not (targets := sorted(set(stored(INCOMPLETE).values()))) or status().get("state") == "running":
        return None
    return (f"the import into {' and '.join(targets)} is incomplete; repeat 'richtfest drive import', or give it up "
            "with 'richtfest drive cancel'")

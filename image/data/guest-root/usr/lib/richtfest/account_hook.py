# SPDX-License-Identifier: GPL-3.0-or-later
"""The frame of a recipe's `account` hook: one JSON request on standard input, one reply on standard output."""
import contextlib
import fcntl
import json
import os
import sys
from collections.abc import Callable, Iterator
from typing import NamedTuple

sys.path.insert(0, "/usr/lib/richtfest")
import guest

APPLIED = "/var/lib/richtfest/revocations.json"  # on the disk, so that it goes back in time with the applications
LOCK = "/run/richtfest-account.lock"


class Refused(Exception):
    """The request is wrong, and repeating it will not help."""


class Change(NamedTuple):
    """A user whose sessions must end."""

    name: str  # in lower case
    id: str  # the account's objectGUID, or ""
    disable: bool
    enable: bool  # this hook had disabled the user


def applied() -> dict[str, dict]:
    return dict(json.loads(guest.get(APPLIED) or "{}"))


def store(entries: dict[str, dict]) -> None:
    guest.put(APPLIED, json.dumps(entries), 0o600)


@contextlib.contextmanager
def locked() -> Iterator[None]:
    with open(LOCK, "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


def newer_entries(known: dict[str, dict], offered: dict[str, dict]) -> dict[str, dict]:
    return {key: entry for key, entry in offered.items() if entry["at"] > known.get(key, {}).get("at", 0)}


def is_user(key: str, entry: dict) -> bool:
    """As opposed to a change in the directory, or to a name that its user has given up."""
    return not key.startswith(("/", "+")) and bool(entry.get("id") or not entry.get("renamed"))


def parked_name(name: str, guid: str) -> str:
    """The name under which a former user's account and records are kept. It has up to 20 characters."""
    return name if name.endswith(guid[:8]) else f"{name[:11]}.{guid[:8]}"


def changes_of(known: dict[str, dict], newer: dict[str, dict]) -> list[Change]:
    """Also for former names, under which an application that ignores the GUID still knows the user."""
    users = {key: entry for key, entry in (known | newer).items() if is_user(key, entry)}
    disabled = {word for key, entry in known.items() if is_user(key, entry) and entry["disabled"]
                for word in (key, entry.get("id") or key)}
    return [Change(name, guid, entry["disabled"],
                   not entry["disabled"] and bool({key, entry.get("id")} & disabled))
            for key, entry in newer.items() if key in users
            for name in [key, *(other for other in entry.get("former", []) if other not in users)]
            for guid in {entry.get("id", ""), *[""] * (name == key and entry.get("by_name", False))}]


def sync(request: dict, revoke: Callable[[list[Change]], None],
         prepare: Callable[[dict[str, dict]], object] = bool) -> dict:
    """Calls `prepare` and `revoke` for the entries that are newer than those applied. Both must be repeatable."""
    with locked():
        known = applied()
        if newer := newer_entries(known, request["revocations"]):
            # A user whom an interrupted run has disabled must be enabled by a later entry.
            store(known | {key: entry | {"at": 0} for key, entry in newer.items() if entry["disabled"]})
            prepare(newer)
            if changes := changes_of(known, newer):
                revoke(changes)
            store(known | newer)
    return {}


def sql_names(names: list[str], literal: str) -> str:
    """A list for SQL's IN. `literal` is the dialect's expression for a string that is given in hexadecimal."""
    return ", ".join(literal.format(name.encode().hex()) for name in names) or "NULL"


def serve(actions: dict[str, Callable[[dict], dict]]) -> None:
    """Everything else that is printed, also by child processes, goes to standard error."""
    os.umask(0o077)
    with os.fdopen(os.dup(1), "w", encoding="utf-8") as reply:
        os.dup2(2, 1)
        request = json.load(sys.stdin)
        try:
            if request["action"] not in actions:
                raise Refused(f"this guest does not support the action {request['action']}")
            json.dump(actions[request["action"]](request), reply, ensure_ascii=False)
        except Refused as why:
            print(why, file=sys.stderr)
            sys.exit(2)

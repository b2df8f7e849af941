# SPDX-License-Identifier: GPL-3.0-or-later
"""The frame of a recipe's `account` hook: one JSON request on standard input, one reply on standard output."""
import fcntl
import json
import os
import sys
from collections.abc import Callable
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


def sync(request: dict, revoke: Callable[[list[Change]], None]) -> dict:
    """Calls `revoke` for the entries that are newer than those applied. It must be repeatable."""
    with open(LOCK, "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        known = applied()
        newer = {name: entry for name, entry in request["revocations"].items()
                 if entry["at"] > known.get(name, {}).get("at", 0)}
        changes = [Change(name, entry.get("id", ""), entry["disabled"],
                          not entry["disabled"] and known.get(name, {}).get("disabled", False))
                   for name, entry in newer.items()]
        if changes:
            # A user whom an interrupted run has disabled must be enabled by a later entry.
            begun = {one.name: {"at": 0, "disabled": True} for one in changes if one.disable}
            guest.put(APPLIED, json.dumps(known | begun), 0o600)
            revoke(changes)
            guest.put(APPLIED, json.dumps(known | newer), 0o600)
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

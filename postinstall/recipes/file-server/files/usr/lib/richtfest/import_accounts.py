# SPDX-License-Identifier: GPL-3.0-or-later
"""Maps the old server's accounts to those of this domain: by the map file, as in an earlier run, or by name."""
import codecs
import csv
import re
import sys
from collections.abc import Callable, Iterable
from typing import NamedTuple

sys.path.insert(0, "/usr/lib/richtfest")
from account_hook import Refused
from acl_rules import ADMINISTRATORS, AUTHENTICATED, EVERYONE

NOBODY = "-"  # in the map file: the account has no successor, so its denials need none either
BUILTIN_USERS, NETWORK = "S-1-5-32-545", "S-1-5-2"
UNIX_ROOT = ("S-1-22-1-0", "S-1-22-2-0")
NAMES_SHOWN = 5
SAME_RID = ("500", "501", "512", "513", "514", "515")  # built-in accounts, whose names Windows translates


class User(NamedTuple):
    name: str
    sid: str
    token: frozenset[str]  # all SIDs that an ACL may name her by


class Account(NamedTuple):
    """Of the old server."""

    name: str  # DOMAIN\NAME; empty if the server does not know the SID
    is_user: bool
    new: str  # a SID, NOBODY, or empty if nothing matches
    by_name: bool = False


class Directory:
    """This domain, from directory_users.read()."""

    def __init__(self, sid: str, users: dict[str, dict], groups: dict[str, str]) -> None:
        self.sid, self.groups, self.domain_users = sid, groups, f"{sid}-513"
        self.everybody = frozenset((EVERYONE, AUTHENTICATED, NETWORK, self.domain_users))
        self.users = {one["name"]: User(one["name"], one["sid"], self.everybody | {one["sid"], *one["groups"]})
                      for one in users.values() if not one["internal"]}
        self.by_sid = {user.sid: user for user in self.users.values()}
        self.names = {sid: name for name, sid in groups.items()} | {sid: one.name for sid, one in self.by_sid.items()}
        self.members: dict[str, set[str]] = {}
        for user in self.users.values():
            for group in user.token:
                self.members.setdefault(group, set()).add(user.sid)

    def list_of(self, sids: Iterable[str]) -> str:
        names = sorted(self.names.get(sid, "administrators") for sid in sids)
        return ", ".join(names[:NAMES_SHOWN]) + f" and {len(names) - NAMES_SHOWN} others" * (len(names) > NAMES_SHOWN)

    def find(self, name: str, is_user: bool | None = None) -> str:
        name = name.rpartition("\\")[2].lower()
        user = self.users[name].sid if name in self.users and is_user is not False else ""
        group = self.groups.get(name, "") if not is_user else ""
        return user or (self.domain_users if group == BUILTIN_USERS else group)


def decode(data: bytes) -> str:
    """As Notepad, PowerShell and Excel save text."""
    if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return data.decode("utf-16", "replace")
    try:
        return data.decode("utf-8-sig")
    except UnicodeDecodeError:
        return data.decode("cp1252", "replace")


def read_map(data: bytes, directory: Directory) -> dict[str, str]:
    """{OLD NAME OR SID in lower case: a SID or NOBODY}. No account name has a separator in it."""
    found: dict[str, str] = {}
    for number, line in enumerate(decode(data).splitlines(), 1):
        if not line.strip(" \t,;") or line.lstrip().startswith("#"):
            continue
        words = [word.strip() for word in next(csv.reader([re.sub(r"\s*[=,;\t]\s*", ",", line.strip())]))]
        if len(words) != 2 or not all(words):
            raise Refused(f"line {number} of the map file is not OLD = NEW")
        old, name = words[0].lower(), words[1]
        if not (new := NOBODY if name == NOBODY else directory.find(name)):
            raise Refused(f"line {number} of the map file: the domain has no user or group '{name}'")
        if found.setdefault(old, new) != new:
            raise Refused(f"line {number} of the map file maps {words[0]} a second time")
    return found


def merged(earlier: list[dict[str, str]], table: dict[str, str]) -> list[dict[str, str]]:
    """Newest first. A map for one share must not undo that for another."""
    older = ({key: new for key, new in one.items() if key not in table} for one in earlier)
    return list(filter(None, [table, *older]))


def mapped_to(tables: list[dict[str, str]], keys: list[str]) -> str:
    return next((table[key] for table in tables for key in keys if key in table), "")


class Accounts:
    """`earlier` is `known` of the previous runs. It keeps a match through a rename, and the names if the old domain
    controller is gone."""

    def __init__(self, directory: Directory, tables: list[dict[str, str]], earlier: dict[str, Account],
                 look_up: Callable[[list[str]], dict[str, tuple[str, bool]]]) -> None:
        self.directory, self.tables, self.earlier, self.look_up = directory, tables, earlier, look_up
        self.known: dict[str, Account] = {}
        self.used: set[str] = set()  # the SIDs, and the names of homes, that this run has met
        self.learn(list(earlier))

    def resolve(self, sids: list[str]) -> None:
        """Adds them to `known`."""
        self.used.update(sids)
        self.learn(sids)

    def learn(self, sids: list[str]) -> None:
        new = sorted(set(sids) - self.known.keys())
        names = self.look_up(asked) if (asked := list(filter(self.is_foreign, new))) else {}
        for sid in new:
            self.known[sid] = self.match(sid, *names.get(sid) or self.earlier.get(sid, Account("", False, ""))[:2])

    def is_foreign(self, sid: str) -> bool:
        return sid.startswith(("S-1-5-21-", "S-1-22-")) and not sid.startswith(f"{self.directory.sid}-")

    def keys(self, sid: str, name: str) -> list[str]:
        """By which the map file may name the account, the most specific first."""
        return [key.lower() for key in (sid, name, name.rpartition("\\")[2]) if key]

    def match(self, sid: str, name: str, is_user: bool) -> Account:
        if new := mapped_to(self.tables, self.keys(sid, name)):
            return Account(name, is_user, new)
        if fixed := self.equivalent(sid):
            return Account(name, is_user, fixed)
        if (before := self.earlier.get(sid)) and before.by_name and before.new:
            return before._replace(name=name)
        return Account(name, is_user, self.directory.find(name, is_user) if name else "", by_name=True)

    def equivalent(self, sid: str) -> str:
        if sid == BUILTIN_USERS:
            return self.directory.domain_users
        if sid in UNIX_ROOT:
            return ADMINISTRATORS
        if not self.is_foreign(sid):
            return sid
        rid = sid.rpartition("-")[2]
        return f"{self.directory.sid}-{rid}" if sid.startswith("S-1-5-21-") and rid in SAME_RID else ""

    def unused(self, keys: Iterable[str]) -> list[str]:
        met = {key for sid in self.used & self.known.keys() for key in self.keys(sid, self.known[sid].name)}
        return sorted(set(keys) - met - self.used)

    def label(self, sid: str) -> str:
        return self.known[sid].name or sid

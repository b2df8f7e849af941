# SPDX-License-Identifier: GPL-3.0-or-later
"""Translates an ACL of the old server. The result never admits someone whom the old server refused."""
import itertools
import sys
from collections.abc import Iterable

sys.path.insert(0, "/usr/lib/richtfest")
import acl_rules
from acl_rules import (ADMINISTRATORS, ALLOW, CREATOR, CREATOR_GROUP, FILES, FOLDERS, FULL, INHERIT_ONLY, INHERITED,
                       OWNER_RIGHTS, SYSTEM, Acl, Entry)
from import_accounts import NOBODY, Accounts, Directory
from import_report import Finding, closed, lost

DENY, CONDITIONAL_DENY = 1, 10
READ_DATA, WRITE_DATA, TRAVERSE = 0x1, 0x2, 0x20
ONLY_METADATA = 0x120088  # such an entry opens nothing
GENERIC = {0x10000000: FULL, 0x20000000: 0x1200A0, 0x40000000: 0x120116, 0x80000000: 0x120089}
ADMINS = (ADMINISTRATORS, SYSTEM)
NOT_INHERITED = lost("has permissions of its own, which stay if you restrict the folder above it")
Gate = list[Entry]  # the ACL of a folder that a user must be able to enter on the way to a file


def specific(mask: int) -> int:
    for generic, rights in GENERIC.items():
        mask |= rights * bool(mask & generic)
    return mask & FULL


def effective(entries: Iterable[Entry], right: int) -> list[Entry]:
    return [entry for entry in entries if entry.mask & right and not entry.flags & INHERIT_ONLY]


def grants(entries: Iterable[Entry], token: frozenset[str], right: int) -> bool:
    return next((entry.kind == ALLOW for entry in effective(entries, right) if entry.sid in token), False)


def mapped(old: Acl, accounts: Accounts) -> tuple[Acl, set[Finding]]:
    """Nobody knows whom a denial for an unknown account was meant for, so everyone loses those rights."""
    accounts.resolve([old.owner, old.group, *(entry.sid for entry in old.entries)])
    entries, findings, withheld = [], set(), 0
    administrators = (*ADMINS, f"{accounts.directory.sid}-512")
    for entry in old.entries:
        sid, mask, label = accounts.known[entry.sid].new, specific(entry.mask), accounts.label(entry.sid)
        if not mask or sid == NOBODY:
            continue
        if entry.kind in (DENY, CONDITIONAL_DENY) and sid:
            entries.append(Entry(sid, mask, entry.flags, DENY))
        elif entry.kind in (DENY, CONDITIONAL_DENY):
            withheld |= mask & ~ONLY_METADATA
            findings.add(closed(f"{label} was denied access and has no new account, so all users are denied"))
        elif entry.kind != ALLOW:
            findings.add(lost(f"the conditional permission of {label} is dropped"))
        elif not sid:
            findings.add(closed(f"{label} had access and has no new account"))
        elif sid in administrators or not mask & withheld or mask & ~withheld & ~ONLY_METADATA:
            entries.append(Entry(sid, mask if sid in administrators else mask & ~withheld, entry.flags))
    owner, group = (sid if sid not in ("", NOBODY) else ADMINISTRATORS
                    for sid in (accounts.known[old.owner].new, accounts.known[old.group].new))
    # An owner may change the ACL.
    return old._replace(owner=ADMINISTRATORS if withheld else owner, group=group, entries=entries), findings


def is_open(gate: Gate, directory: Directory) -> bool:
    return grants(gate, directory.everybody, TRAVERSE) and all(one.kind == ALLOW for one in effective(gate, TRAVERSE))


def intersection(sid: str, admitted: list[str], directory: Directory) -> tuple[list[str], set[str]]:
    """For those who have `sid` and one of `admitted`: the SIDs to allow, and the users to deny. The smaller group
    stays, so that later changes of its members count."""
    if sid in admitted or directory.everybody.intersection(admitted) or sid in (*ADMINS, CREATOR, OWNER_RIGHTS):
        return [sid], set()
    if sid in directory.everybody or sid == CREATOR_GROUP:  # every user's primary group is Domain Users
        return admitted, set()
    own = directory.members.get(sid, set())
    others = {other: members for other in admitted if (members := directory.members.get(other, set())) & own}
    outsiders = own.difference(*others.values())
    if own and not outsiders:
        return [sid], set()
    return (list(others), set()) if all(members <= own for members in others.values()) else ([sid], outsiders)


def behind(entries: list[Entry], gate: Gate, directory: Directory) -> tuple[list[Entry], set[Finding]]:
    admitted = [entry.sid for entry in effective(gate, TRAVERSE) if entry.kind == ALLOW]
    denials, found, findings = [], [], set()
    for entry in entries:
        sids, denied = intersection(entry.sid, admitted, directory) if entry.kind == ALLOW else ([entry.sid], set())
        found += [entry._replace(sid=sid) for sid in sids]
        denials += [Entry(sid, FULL, entry.flags & ~INHERITED, DENY) for sid in sorted(denied)]
        if (denied or sids != [entry.sid]) and entry.sid in directory.names and entry.sid not in directory.everybody:
            result = f"denied to {directory.list_of(denied)}" if denied else (
                f"given to {directory.list_of(sids)} instead" if sids else "dropped")
            findings.add(closed(f"the permission of {directory.names[entry.sid]} is {result}, because the folder above "
                                "admits only some users"))
    return list(dict.fromkeys(denials + found)), findings


def limited(acl: Acl, gate: Gate, is_folder: bool, directory: Directory) -> tuple[Acl, set[Finding]]:
    """A Unix server checks each folder of a path, but the drives check only the file's own ACL."""
    leading = itertools.takewhile(lambda one: one.kind == DENY, effective(acl.entries, FULL))
    denied = {entry.sid for entry in leading if entry.mask == FULL}
    denials = [Entry(entry.sid, FULL, (FILES | FOLDERS) * is_folder, DENY) for entry in effective(gate, TRAVERSE)
               if entry.kind == DENY and entry.sid not in denied]
    owner, (entries, findings) = directory.by_sid.get(acl.owner), behind(acl.entries, gate, directory)
    return acl._replace(owner=acl.owner if owner and grants(gate, owner.token, TRAVERSE) else ADMINISTRATORS,
                        entries=list(dict.fromkeys(denials + entries))), findings


def for_new_files(acl: Acl, directory: Directory) -> Acl:
    """A Unix folder passes on nothing, or a default that relies on the folder's own mode."""
    own = [entry for entry in acl.entries if not entry.flags & INHERIT_ONLY]
    if not any(entry.flags & (FILES | FOLDERS) for entry in own if entry.kind == ALLOW):
        passed = [entry if (entry.sid, entry.kind) == (acl.owner, ALLOW) else
                  entry._replace(flags=entry.flags | FILES | FOLDERS) for entry in own]
        return acl._replace(entries=[*passed, Entry(CREATOR, FULL, FILES | FOLDERS | INHERIT_ONLY)])
    return acl._replace(entries=list(dict.fromkeys(
        one for entry in acl.entries
        for one in (behind([entry], own, directory)[0] if entry.flags & INHERIT_ONLY else [entry]))))


def explicit(entries: list[Entry]) -> list[Entry]:
    return [entry._replace(flags=entry.flags & ~INHERITED) for entry in entries]


def readers(entries: list[Entry], directory: Directory) -> set[str]:
    return set().union(*(directory.members.get(one.sid, ()) for one in effective(entries, READ_DATA)
                         if one.kind == ALLOW))


def inheriting(acl: Acl, expected: list[Entry], directory: Directory) -> Acl | None:
    """With the entries that the folder covers marked as inherited, so that restricting the folder removes them. None
    if the ACL is more private than the folder's, or if that would change the effect of a denial."""
    entries = explicit(acl.entries)
    denials = list(itertools.takewhile(lambda entry: entry.kind == DENY, entries))
    own = [entry for entry in entries[len(denials):] if entry.kind == DENY or
           entry.mask & acl_rules.MODIFY & ~acl_rules.granted(expected, entry)]
    if (denials != explicit([entry for entry in expected if entry.kind == DENY]) or (denials and own) or
            any(entry.kind == DENY for entry in own) or readers(expected, directory) - readers(entries, directory)):
        return None
    marked = [entry._replace(flags=entry.flags | INHERITED) for entry in entries if entry not in own]
    return acl._replace(entries=own + marked, protected=False, auto_inherited=True)


def stable(acl: Acl, parent: list[Entry] | None, is_folder: bool, directory: Directory) -> tuple[Acl, set[Finding]]:
    """The same rights in a form that the hourly run does not change. If none inherits, the ACL is protected."""
    frozen = acl._replace(entries=explicit(acl.entries), protected=True, auto_inherited=True)
    if parent is None or acl.protected:
        return frozen, set()
    if acl.auto_inherited and acl_rules.repaired(acl, parent, is_folder) == (acl, False):
        return acl, set()
    result = inheriting(acl, acl_rules.inherited(parent, acl, is_folder), directory)
    if not result or acl_rules.repaired(result, parent, is_folder) != (result, False):
        result = frozen
    has_own = any(entry.sid != acl.owner for entry in acl_rules.for_users(acl_rules.split(result)[0]))
    return result, {NOT_INHERITED} if has_own else set()

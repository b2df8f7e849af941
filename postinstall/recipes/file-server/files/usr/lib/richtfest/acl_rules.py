# SPDX-License-Identifier: GPL-3.0-or-later
"""The inheritance of Windows ACLs ([MS-DTYP] 2.5.3.4). Samba checks only a file's own ACL, and leaves it to the client
to update that when the folder's changes. These rules complete such an update, and never grant a right."""
import functools
import operator
from collections.abc import Callable, Collection
from typing import NamedTuple

FILES, FOLDERS, NO_PROPAGATE, INHERIT_ONLY, INHERITED = 0x1, 0x2, 0x4, 0x8, 0x10
FULL, MODIFY, READ, READ_CONTROL = 0x1F01FF, 0x1301BF, 0x1200A9, 0x20000
DELETE = 0x10000
EVERYONE, SYSTEM, ADMINISTRATORS = "S-1-1-0", "S-1-5-18", "S-1-5-32-544"
CREATOR, CREATOR_GROUP, OWNER_RIGHTS, AUTHENTICATED = "S-1-3-0", "S-1-3-1", "S-1-3-4", "S-1-5-11"
NO_USERS = (SYSTEM, ADMINISTRATORS, CREATOR, CREATOR_GROUP, OWNER_RIGHTS)
ALLOW = 0
Wider = Callable[[str], Collection[str]]  # the groups that have all present members of a SID


class Entry(NamedTuple):
    sid: str
    mask: int
    flags: int = 0
    kind: int = ALLOW


class Acl(NamedTuple):
    owner: str
    group: str
    entries: list[Entry]
    protected: bool
    auto_inherited: bool = True  # without it, a folder's new files get their entries as explicit ones


def inherited(parent: list[Entry], acl: Acl, is_folder: bool) -> list[Entry]:
    """What a new file or folder with that ACL's owner gets."""
    found, creators = [], {CREATOR: acl.owner, CREATOR_GROUP: acl.group}
    for entry in parent:
        applies = entry.flags & (FOLDERS if is_folder else FILES)
        onward = entry.flags & (FILES | FOLDERS) if is_folder and not entry.flags & NO_PROPAGATE else 0
        if applies and entry.sid not in creators:
            found.append(entry._replace(flags=INHERITED | onward))
            continue
        if applies:
            found.append(entry._replace(sid=creators[entry.sid], flags=INHERITED))
        if onward:
            found.append(entry._replace(flags=INHERITED | INHERIT_ONLY | onward))
    return found


def split(acl: Acl) -> tuple[list[Entry], list[Entry]]:
    """The explicit and the inherited entries."""
    return ([entry for entry in acl.entries if not entry.flags & INHERITED],
            [entry for entry in acl.entries if entry.flags & INHERITED])


def scopes(entry: Entry) -> list[int]:
    """INHERIT_ONLY stands for the object itself."""
    return [scope for scope in (FILES, FOLDERS, INHERIT_ONLY) if (entry.flags ^ INHERIT_ONLY) & scope]


def no_groups(_: str) -> Collection[str]:
    """For a result that holds whoever is in which group."""
    return ()


def granted(entries: list[Entry], wanted: Entry, wider: Wider = no_groups) -> int:
    """The part of `wanted` that the entries allow too."""
    sids = (wanted.sid, EVERYONE, AUTHENTICATED, *wider(wanted.sid))
    matching = [entry for entry in entries if entry.kind == ALLOW and entry.sid in sids]
    masks = (functools.reduce(operator.or_, (entry.mask for entry in matching if scope in scopes(entry)), 0)
             for scope in scopes(wanted))
    return functools.reduce(operator.and_, masks, wanted.mask)


def for_users(entries: list[Entry]) -> list[Entry]:
    return [entry for entry in entries if entry.kind == ALLOW and entry.sid not in NO_USERS]


def exceeds(entries: list[Entry], limit: list[Entry], wider: Wider) -> bool:
    return any(entry.mask & MODIFY & ~granted(limit, entry, wider) for entry in for_users(entries))


def protects_from_deletion(entries: list[Entry], parent: list[Entry]) -> bool:
    """Whether someone who may delete the folder may lack that right for this child."""
    deleters = [entry for entry in for_users(parent) if entry.mask & DELETE and not entry.flags & INHERIT_ONLY]
    denied = {entry.sid for entry in entries if entry.kind != ALLOW} - {one.sid for one in parent if one.kind != ALLOW}
    return bool(denied) or not all(granted(entries, Entry(entry.sid, DELETE)) for entry in deleters)


def narrowed(acl: Acl, expected: list[Entry], wider: Wider) -> Acl:
    """Replaces inherited entries that allow more than the folder's. Not if the folder admits someone new: that would
    either grant a right, or lock out the folder's own users."""
    explicit, present = split(acl)
    denials = [entry for entry in expected if entry.kind != ALLOW and entry not in present]
    if not present or not (denials or exceeds(present, expected, wider)):
        return acl
    users = for_users(expected)
    if not users or not all(granted(acl.entries, entry, wider) or entry.sid == acl.owner for entry in users):
        return acl._replace(entries=explicit + denials + present)
    limit = [*acl.entries, Entry(OWNER_RIGHTS, READ_CONTROL, FILES | FOLDERS)]
    capped = [one._replace(mask=granted(limit, one, wider)) if one.kind == ALLOW else one for one in expected]
    kept = [entry for entry in present if entry.kind != ALLOW]
    return acl._replace(entries=explicit + kept + [entry for entry in capped if entry.mask and entry not in kept])


def with_copies_marked(acl: Acl, expected: list[Entry]) -> Acl:
    """Like Windows, takes explicit entries that equal the folder's for inherited ones."""
    explicit, present = split(acl)
    marked = {entry: entry._replace(flags=entry.flags | INHERITED) for entry in explicit}
    if not present and not set(expected) <= set(marked.values()):
        return acl
    copies = [entry for entry in marked.values() if entry in expected and entry not in present]
    return acl._replace(entries=[entry for entry in explicit if marked[entry] not in expected] + present + copies)


def repaired(acl: Acl, parent: list[Entry], is_folder: bool, wider: Wider = no_groups) -> tuple[Acl, bool]:
    """Also returns whether the result still admits someone whom the folder excludes, perhaps without intent."""
    if acl.protected:
        return acl._replace(auto_inherited=True), False
    expected = inherited(parent, acl, is_folder)
    acl = narrowed(acl if acl.auto_inherited else with_copies_marked(acl, expected), expected, wider)
    present = split(acl)[1]
    if exceeds(present if acl.auto_inherited else acl.entries, expected, wider):
        return acl, True
    if acl.auto_inherited or not (present or is_folder):
        return acl, False
    return acl._replace(auto_inherited=True, protected=not present), False

# SPDX-License-Identifier: GPL-3.0-or-later
"""A gate is a POSIX ACL that admits only the readers of a Windows ACL. Samba checks only a file's own Windows ACL, but
the kernel checks the gate of each folder on its path. The shares' admins act as root, and pass."""
import os
import stat
import struct
import sys
from collections.abc import Iterable
from typing import NamedTuple

sys.path.insert(0, "/usr/lib/richtfest")
import acl_rules
import shares
from people import Person

XATTR, HEADER, ENTRY = "system.posix_acl_access", struct.pack("<I", 2), struct.Struct("<HHI")
OWNER, USER, OWNING_GROUP, GROUP, MASK, OTHER = 0x1, 0x2, 0x4, 0x8, 0x10, 0x20
NO_ID, READ_AND_ENTER = 2**32 - 1, 0o5
READ_DATA = 0x1 | 0x10000000 | 0x80000000  # also as part of GENERIC_ALL and GENERIC_READ
ALL_USERS = (acl_rules.EVERYONE, acl_rules.AUTHENTICATED, "S-1-5-2", "S-1-5-32-545")  # NETWORK and BUILTIN\Users


class Readers(NamedTuple):
    allowed: frozenset[int] | None  # GIDs, or None for everyone; a user's own SID is also one of the user's GIDs
    denied: frozenset[int]  # UIDs

    def within(self, other: "Readers") -> bool:
        """Whether `other` admits all of these, whoever is in which group."""
        if self.allowed is None:
            return other.allowed is None and other.denied <= self.denied
        return not self.allowed or (other.denied <= self.denied and
                                    (other.allowed is None or self.allowed <= other.allowed))

    def intersection(self, other: "Readers") -> "Readers":
        limits = [allowed for allowed in (self.allowed, other.allowed) if allowed is not None]
        return Readers(frozenset.intersection(*limits) if limits else None, self.denied | other.denied)


def readers(acl: acl_rules.Acl, persons: Iterable[Person]) -> Readers:
    """The first entry that applies to a user decides. A POSIX ACL cannot deny a group, so its members are listed."""
    allowed: set[str] = set()
    denied: set[str] = set()
    everyone = False
    for entry in acl.entries:
        if entry.flags & acl_rules.INHERIT_ONLY or not entry.mask & READ_DATA:
            continue
        if (sid := acl.owner if entry.sid == acl_rules.OWNER_RIGHTS else entry.sid) in ALL_USERS:
            everyone = entry.kind == acl_rules.ALLOW
            break
        if entry.kind == acl_rules.ALLOW:
            allowed.add(sid)
        else:
            members = {person.sid: person.groups for person in persons if sid == person.sid or sid in person.groups}
            members.setdefault(sid, [])  # a user whom this guest does not know yet
            denied |= {user for user, groups in members.items() if allowed.isdisjoint([user, *groups])}
    return Readers(None if everyone else shares.unix_ids(allowed), shares.unix_ids(denied))


def read(path: str) -> Readers | None:
    if XATTR not in os.listxattr(path, follow_symlinks=False):
        return None
    entries = list(ENTRY.iter_unpack(os.getxattr(path, XATTR, follow_symlinks=False)[len(HEADER):]))
    everyone = any(tag == OTHER and rights for tag, rights, _ in entries)
    allowed = frozenset(number for tag, rights, number in entries if tag == GROUP and rights)
    return Readers(None if everyone else allowed,
                   frozenset(number for tag, rights, number in entries if tag == USER and not rights))


def write(path: str, gate: Readers | None) -> None:
    """Root becomes the Unix owner, whose entry would precede all others. The Windows ACL keeps its own owner."""
    if gate is None:
        os.removexattr(path, XATTR)
        os.chmod(path, 0o777 if stat.S_ISDIR(os.lstat(path).st_mode) else 0o666)
        return
    entries = [(OWNER, 0o7, NO_ID), *((USER, 0, uid) for uid in sorted(gate.denied)), (OWNING_GROUP, 0, NO_ID),
               *((GROUP, READ_AND_ENTER, gid) for gid in sorted(gate.allowed or ())), (MASK, READ_AND_ENTER, NO_ID),
               (OTHER, READ_AND_ENTER if gate.allowed is None else 0, NO_ID)]
    os.chown(path, 0, 0)
    os.setxattr(path, XATTR, HEADER + b"".join(ENTRY.pack(*entry) for entry in entries))

# SPDX-License-Identifier: GPL-3.0-or-later
"""Passes the shares' changed ACLs on to share_groups.py and version_access.py."""
import contextlib
import itertools
import json
import os
import sys
import time
from collections.abc import Iterable, Iterator

sys.path.insert(0, "/usr/lib/richtfest")
import acl_rules
import guest
import share_acl
import share_groups
import shares
import version_access

SCANS = "/var/lib/richtfest/share-scans.json"  # {FOLDER: when its last complete scan began}
BATCH = 10000  # bounds the memory, and the time for which the versions are locked


def acls(folder: str, paths: Iterable[str]) -> Iterator[tuple[str, acl_rules.Acl]]:
    """An object without a stored ACL is closed until the hourly run gives it one."""
    for path in paths:
        with contextlib.suppress(*version_access.GONE):
            if share_acl.STORED in os.listxattr(folder + path, follow_symlinks=False):
                yield path, share_acl.read(folder + path)


def note_groups(folder: str, found: dict[str, acl_rules.Acl]) -> None:
    """The owner can be a group, and may change the ACL."""
    share_groups.note(folder, {sid for acl in found.values() for sid in (acl.owner, *(one.sid for one in acl.entries))})


def follow(folder: str, moves: set[tuple[str, str]]) -> None:
    """`moves` has the present and the former path of each object that was moved or given an ACL."""
    found = dict(acls(folder, {path for path, _ in moves if not path.startswith(f"/{shares.BIN}/")}))
    note_groups(folder, found)
    version_access.update(folder, (move for move in moves if move[0] in found))


def needs_review(path: str, acl: acl_rules.Acl, since: float) -> bool:
    """A gate lists the members of a denied group, and those change without the ACL."""
    with contextlib.suppress(*version_access.GONE):
        return os.lstat(path).st_ctime >= since or any(one.kind != acl_rules.ALLOW for one in acl_rules.split(acl)[0])
    return False


def scan(folder: str) -> None:
    """Finds the changes that the audit log did not show, or that files-watch has missed."""
    scans, began = json.loads(guest.get(SCANS) or "{}"), time.time()
    since = max(scans.get(folder, 0), version_access.oldest(folder)) - version_access.SLACK_SECONDS
    everything = acls(folder, share_acl.walk(folder, ""))
    while found := dict(itertools.islice(everything, BATCH)):
        note_groups(folder, found)
        version_access.update(folder, [(path, path) for path, acl in found.items()
                                       if needs_review(folder + path, acl, since)])
    share_groups.note_scanned(folder)
    guest.put(SCANS, json.dumps(scans | {folder: began}), 0o600)

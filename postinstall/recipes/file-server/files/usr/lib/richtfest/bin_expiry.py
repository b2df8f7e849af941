# SPDX-License-Identifier: GPL-3.0-or-later
"""Deletes what has been in a recycle bin for too long, by ctime, which the move into the bin sets.

A user can also move a whole folder there. That sets only the folder's ctime, and Samba checks only its ACL."""
import contextlib
import errno
import glob
import json
import os
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import acl_rules
import guest
import share_acl
import shares

FOLDERS = ("shares/*", "home/*", "home/*/from-*", "home/*/from-*/from-*")
ARRIVALS = "/var/lib/richtfest/bin-folders.json"  # {"INODE PATH": its ctime when it was first seen there}
FORMER_RULES = "/etc/tmpfiles.d/richtfest-recycle.conf"  # of release 0.2.0


def is_restricted(path: str) -> bool:
    """Whether someone who may delete its folder may be unable to delete it."""
    if not all(share_acl.STORED in os.listxattr(one, follow_symlinks=False) for one in (path, os.path.dirname(path))):
        return False
    if not share_acl.available():
        return False
    entries, parent = share_acl.read(path).entries, share_acl.read(os.path.dirname(path)).entries
    return acl_rules.protects_from_deletion(entries, parent)


def remove_if_empty(folder: str) -> None:
    try:
        os.rmdir(folder)
    except OSError as why:
        if why.errno not in (errno.ENOTEMPTY, errno.ENOENT):
            raise


class Expiry:
    def __init__(self, before: float) -> None:
        self.before, self.known = before, json.loads(guest.get(ARRIVALS) or "{}")
        self.arrivals: dict[str, float] = {}
        self.kept: set[str] = set()

    def arrival(self, folder: str) -> float:
        """Each later deletion into it changes its ctime as well."""
        key = f"{(status := os.lstat(folder)).st_ino} {folder}"
        return self.arrivals.setdefault(key, self.known.get(key, status.st_ctime))

    def clean(self, root: str) -> None:
        todo, folders = [(root, self.arrival(root))], []
        while todo:
            path, arrived = todo.pop()
            with contextlib.suppress(FileNotFoundError):  # a user is at work there; the next run continues
                for child in list(os.scandir(path)):
                    is_due = max(arrived, child.stat(follow_symlinks=False).st_ctime) < self.before
                    if not child.path.startswith(f"{root}(earlier)") and is_restricted(child.path):
                        self.kept.add(child.path)
                    elif child.is_dir(follow_symlinks=False):
                        todo.append((child.path, max(arrived, self.arrival(child.path))))
                        folders += [child.path] * is_due
                    elif is_due:
                        os.unlink(child.path)
        for folder in reversed(folders):
            remove_if_empty(folder)


def expire(before: float) -> set[str]:
    """Returns the restricted contents of moved folders, which never expire."""
    run = Expiry(before)
    for pattern in (f"{disk}/{folder}/{shares.BIN}/" for folder in FOLDERS for disk in ("/srv", "/srv/disk*")):
        for root in glob.glob(pattern):
            with contextlib.suppress(FileNotFoundError):  # its home was renamed
                run.clean(root)
    guest.put(ARRIVALS, json.dumps(run.arrivals), 0o600)
    return run.kept

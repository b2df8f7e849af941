# SPDX-License-Identifier: GPL-3.0-or-later
"""Deletes what has been in a recycle bin for too long, by ctime, which the move into the bin sets.

A user can also move a whole folder there. That sets only the folder's ctime, and Samba checks only its ACL."""
import contextlib
import errno
import glob
import os
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import acl_rules
import share_acl
import shares

FOLDERS = ("shares/*", "home/*", "home/*/from-*", "home/*/from-*/from-*")
OF_CLIENTS = {share_acl.STORED, "user.DOSATTRIB"}  # the folders that Samba creates in a bin have neither attribute
FORMER_RULES = "/etc/tmpfiles.d/richtfest-recycle.conf"  # of release 0.2.0


def was_moved(folder: str) -> bool:
    return bool(OF_CLIENTS & set(os.listxattr(folder)))


def is_restricted(path: str) -> bool:
    """Whether someone who may delete its folder may be unable to delete it."""
    if not all(share_acl.STORED in os.listxattr(one, follow_symlinks=False) for one in (path, os.path.dirname(path))):
        return False
    if not share_acl.available():
        return False
    entries, parent = share_acl.read(path).entries, share_acl.read(os.path.dirname(path)).entries
    return acl_rules.protects_from_deletion(entries, parent)


def expire_bin(root: str, before: float, kept: set[str]) -> None:
    todo, folders = [(root, 0.0)], []
    while todo:
        path, moved = todo.pop()
        with contextlib.suppress(FileNotFoundError):  # a user is at work there; the next run continues
            for child in list(os.scandir(path)):
                is_folder = child.is_dir(follow_symlinks=False)
                since = max(moved, child.stat(follow_symlinks=False).st_ctime)
                if moved and not child.path.startswith(f"{root}(earlier)") and is_restricted(child.path):
                    kept.add(child.path)
                elif is_folder:
                    todo.append((child.path, since if was_moved(child.path) else moved))
                    folders += [child.path] * (since < before)
                elif since < before:
                    os.unlink(child.path)
    for folder in reversed(folders):
        try:
            os.rmdir(folder)
        except OSError as why:
            if why.errno not in (errno.ENOTEMPTY, errno.ENOENT):
                raise


def expire(before: float) -> set[str]:
    """Returns the restricted contents of moved folders, which never expire."""
    kept: set[str] = set()
    for pattern in (f"{disk}/{folder}/{shares.BIN}/" for folder in FOLDERS for disk in ("/srv", "/srv/disk*")):
        for root in glob.glob(pattern):
            expire_bin(root, before, kept)
    return kept

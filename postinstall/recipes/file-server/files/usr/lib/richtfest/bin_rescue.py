# SPDX-License-Identifier: GPL-3.0-or-later
"""Samba deletes a file permanently if it cannot move it into the recycle bin, as at a full quota. This puts the file
there afterwards, from a snapshot of quota_snapshots.py, or else reports the loss."""
import contextlib
import fcntl
import os
import pwd
import shutil
import sys
import time
from typing import NamedTuple

sys.path.insert(0, "/usr/lib/richtfest")
import btrfs_ioctl
import guest
import homes
import member_accounts
import quota_snapshots
import recycle_bins
import shares
import subvolumes

LOST = "/var/lib/richtfest/permanently-deleted"  # not in the warning, because file names can be confidential
WARNING_SECONDS = 86400


class Deletion(NamedTuple):
    at: float
    account: str  # as DOMAIN\NAME
    root: str  # a share's folder, or the one with the homes
    path: str  # below `root`, with a leading slash


def note_lost(at: float, account: str, path: str) -> None:
    with open(os.open(LOST, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600), "wb") as file:
        file.write(os.fsencode(f"{time.strftime('%F %T', time.localtime(at))}\t{account}\t{path}\n"))


def clone(source: str, target: str) -> None:
    """With the owner, the times and the extended attributes, which include the ACL. It appears only when complete."""
    partial, status = f"{os.path.dirname(target)}/.rescue.tmp", os.lstat(source)
    try:
        with open(source, "rb") as old, open(partial, "wb") as new:
            fcntl.ioctl(new, btrfs_ioctl.FICLONE, old.fileno())
        os.chown(partial, status.st_uid, status.st_gid)
        for name in os.listxattr(source):  # copystat() would ignore a failure
            os.setxattr(partial, name, os.getxattr(source, name))
        shutil.copystat(source, partial)
        os.rename(partial, target)
    finally:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(partial)


def make_folders(base: str, names: list[str], uid: int) -> str:
    """Private, as Samba creates them."""
    for name in names:
        if not os.path.lexists(base := f"{base}/{name}"):
            os.mkdir(base, 0o700)
            os.chown(base, uid, shares.LOWEST_UID + shares.DOMAIN_USERS)
    return base


def unused(folder: str, name: str) -> str:
    """Samba's names for further copies."""
    path, number = f"{folder}/{name}", 0
    while os.path.lexists(path):
        path = f"{folder}/Copy #{(number := number + 1)} of {name}"
    return path


class Rescue:
    """For the deletions in one share or home."""

    def __init__(self, folder: str, share: dict | None) -> None:
        self.folder, self.share, self.snapshots = folder, share, quota_snapshots.stored(folder)
        self.uids = {homes.samba_name(person.name): shares.unix_id(person.sid)
                     for person in member_accounts.known_people().values() if person.holds_name()}

    def source(self, deletion: Deletion) -> str:
        inner = (deletion.root + deletion.path).removeprefix(self.folder)
        for snapshot in self.snapshots:
            if snapshot.begun < deletion.at and os.path.isfile(snapshot.path + inner):
                return snapshot.path + inner
        raise FileNotFoundError(f"no snapshot has {self.folder}{inner}")

    def restore(self, deletion: Deletion) -> None:
        source, user = self.source(deletion), deletion.account.rpartition("\\")[2].lower()
        uid = self.uids.get(user) or pwd.getpwnam(deletion.account).pw_uid
        _, *folders, name = deletion.path.split("/")
        if self.share and not os.path.isdir(f"{self.folder}/{shares.BIN}"):
            recycle_bins.create(self.share)
        own_bin = [shares.BIN, user] if self.share else [user, shares.BIN]
        clone(source, unused(make_folders(deletion.root, own_bin + folders, uid), name))

    def run(self, deletions: list[Deletion], gigabytes: float | None) -> None:
        with subvolumes.without_quota(self.folder, gigabytes) if self.snapshots else contextlib.nullcontext():
            for deletion in deletions:
                try:
                    self.restore(deletion)
                except (*subvolumes.FAILURES, KeyError) as why:
                    print(repr(why), file=sys.stderr)
                    note_lost(deletion.at, deletion.account, deletion.root + deletion.path)


def rescue(deletions: list[Deletion], settings: dict) -> None:
    by_root = {shares.folder(share): share for share in settings.get("shares", [])}
    by_folder: dict[str, list[Deletion]] = {}
    for one in deletions:
        folder = one.root if one.root in by_root else f"{one.root}/{one.path.split('/')[1]}"
        by_folder.setdefault(folder, []).append(one)
    for folder, own in by_folder.items():
        with homes.locked():  # `configure` may have changed the quota since `settings` were read
            now = guest.public()["settings"]
            quotas = {shares.folder(share): share.get("quota_gb") for share in now.get("shares", [])}
            Rescue(folder, by_root.get(folder)).run(own, quotas.get(folder) if folder in by_root else
                                                    now.get("home_quota_gb"))


def problem() -> str | None:
    if os.path.exists(LOST) and time.time() < os.path.getmtime(LOST) + WARNING_SECONDS:
        return (f"files were deleted permanently in the last day, because the recycle bin could not take them; {LOST} "
                "in the guest lists them")
    return None

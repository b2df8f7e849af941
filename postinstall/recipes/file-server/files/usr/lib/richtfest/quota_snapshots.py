# SPDX-License-Identifier: GPL-3.0-or-later
"""Private snapshots of the shares and homes that have almost reached their quotas, for bin_rescue.py.

Each is named SUBVOLUME_ID-NANOSECONDS, because a home can be renamed."""
import contextlib
import glob
import os
import sys
import time
from typing import NamedTuple

sys.path.insert(0, "/usr/lib/richtfest")
import btrfs_ioctl
import guest
import homes
import shares
import subvolumes

FOLDER = ".quota-snapshots"  # on each data disk
MARGIN = 64 * 10**6
RENEW_SECONDS = 2  # each snapshot forces a commit
KEEP_SECONDS = 10  # after it was last current, until the journal has delivered the deletions of that time


class Snapshot(NamedTuple):
    begun: float
    path: str


def place(folder: str) -> str:
    return "/".join([*folder.split("/")[:3], FOLDER])


def stored(folder: str) -> list[Snapshot]:
    """Newest first."""
    if not (shares.has_versions(folder) and os.path.isdir(folder)):
        return []
    paths = glob.glob(f"{place(folder)}/{btrfs_ioctl.subvolume(folder).id}-*")
    return sorted((Snapshot(int(path.rpartition("-")[2]) / 1e9, path) for path in paths), reverse=True)


def nearly_full(quotas: dict[str, float | None]) -> list[str]:
    """The kernel commits before it refuses a write, so the usage is current when it matters."""
    found, limits = [], {path: gigabytes * subvolumes.GB for path, gigabytes in quotas.items() if gigabytes}
    disks = set(filter(shares.has_versions, set(map(place, limits))))
    for path, limit in limits.items():
        with contextlib.suppress(FileNotFoundError):  # renamed, or quotas are not enabled yet
            if place(path) in disks and subvolumes.is_one(path) and subvolumes.used(path) > limit - MARGIN:
                found.append(path)
    return found


def current(folder: str) -> str:
    """A snapshot with the folder's present contents."""
    for last in stored(folder)[:1]:
        if abs(time.time() - last.begun) < RENEW_SECONDS or not btrfs_ioctl.has_changed(folder, last.path):
            return last.path
    guest.directory(place(folder), 0o700)
    target = f"{place(folder)}/{btrfs_ioctl.subvolume(folder).id}-{time.time_ns()}"
    subvolumes.btrfs("subvolume", "snapshot", "-r", folder, target)
    return target


class Keeper:
    def __init__(self) -> None:
        self.last_current: dict[str, float] = {}

    def renew(self, quotas: dict[str, float | None]) -> None:
        for folder in nearly_full(quotas):
            with homes.locked():
                if os.path.isdir(folder):
                    self.last_current[current(folder)] = time.monotonic()

    def expire(self, read_until: float) -> None:
        """All deletions before `read_until`, a monotonic time, have been dealt with."""
        for path in glob.glob(f"/srv/disk*/{FOLDER}/*"):
            if self.last_current.setdefault(path, read_until) < read_until - KEEP_SECONDS:
                subvolumes.btrfs("subvolume", "delete", path)
                del self.last_current[path]

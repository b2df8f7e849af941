# SPDX-License-Identifier: GPL-3.0-or-later
"""Btrfs subvolumes and their quotas."""
import contextlib
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterator

sys.path.insert(0, "/usr/lib/richtfest")
import btrfs_ioctl
import guest

ROOT_INODE = 256
GB = 10**9
FAILURES = (OSError, RuntimeError, ValueError, subprocess.SubprocessError)


def btrfs(*words: str) -> str:
    return str(guest.run("btrfs", *words, stdout=-1, text=True, errors="replace").stdout)


def is_one(path: str) -> bool:
    return os.lstat(path).st_ino == ROOT_INODE


def create(path: str) -> None:
    btrfs("subvolume", "create", path)


def generation(path: str, field: str = "Generation") -> int:
    return int(re.findall(rf"(?m)^\s*{field}:\s*(\d+)$", btrfs("subvolume", "show", path))[0])


def work_paths(path: str) -> tuple[str, str]:
    parent, name = os.path.split(path)
    return f"{parent}/.{name}.subvolume", f"{parent}/.{name}.folder"


def resume(parent: str) -> None:
    """Finishes or undoes an interrupted convert() of any folder in `parent`."""
    matches = (re.fullmatch(r"\.(.+)\.(subvolume|folder)", entry) for entry in os.listdir(parent))
    for name in {found[1] for found in matches if found}:
        new, old = work_paths(path := f"{parent}/{name}")
        if os.path.exists(old) and not os.path.exists(path):
            os.rename(new, path)
        for leftover in filter(os.path.exists, (new, old)):
            shutil.rmtree(leftover)


def convert(path: str) -> None:
    """Turns a folder that nobody is using into a subvolume. The copy shares the files' data."""
    new, old = work_paths(path)
    create(new)
    guest.run("cp", "--archive", "--preserve=xattr", "--reflink=auto", "--no-target-directory", path, new)
    os.sync()
    os.rename(path, old)
    resume(os.path.dirname(path))


def has_quotas(path: str) -> bool:
    return bool(guest.ask("btrfs", "qgroup", "show", path)[0] == 0)


def limit(path: str, gigabytes: float | None) -> None:
    """The snapshots do not count. Accounting slows the disk down, so it starts with the first quota."""
    if gigabytes and not has_quotas(path):
        btrfs("quota", "enable", path)
        btrfs("quota", "rescan", "--wait", path)
    if gigabytes or has_quotas(path):
        btrfs("qgroup", "limit", str(int(gigabytes * GB)) if gigabytes else "none", path)


@contextlib.contextmanager
def without_quota(path: str, gigabytes: float | None) -> Iterator[None]:
    """Sets the limit to `gigabytes` afterwards."""
    limit(path, None)
    try:
        yield
    finally:
        limit(path, gigabytes)


def despite_quota(path: str, gigabytes: float | None, work: Callable[..., object], *arguments: object) -> None:
    """A full quota refuses even root a rename. Repeats `work` without the limit, and sets that to `gigabytes`."""
    try:
        work(*arguments)
    except (OSError, RuntimeError, subprocess.CalledProcessError):
        if not (shutil.which("btrfs") and is_one(path) and has_quotas(path)):
            raise
        with without_quota(path, gigabytes):
            work(*arguments)


@contextlib.contextmanager
def writable(snapshot: str) -> Iterator[None]:
    btrfs("property", "set", "-t", "subvol", snapshot, "ro", "false")
    try:
        yield
    finally:
        btrfs("property", "set", "-t", "subvol", snapshot, "ro", "true")


def used(path: str) -> int:
    """Bytes. Needs quotas."""
    return btrfs_ioctl.referenced(path)

# SPDX-License-Identifier: GPL-3.0-or-later
"""Home folders. A folder belongs to its owner's UID, which derives from the account's SID; only its name changes."""
import contextlib
import fcntl
import itertools
import os
import re
import shutil
import sys
from collections.abc import Iterator

sys.path.insert(0, "/usr/lib/richtfest")
import guest

PARKED = ".former"  # NAME-UID of folders whose names others have taken; only root may enter
LOCK = "/run/richtfest-homes.lock"


def owner(path: str) -> int | None:
    return os.lstat(path).st_uid if os.path.lexists(path) else None


def samba_name(name: str) -> str:
    """The name of a user's folders on a file server, where Samba replaces the shell's special characters."""
    return re.sub("[`'$%]", "_", name)


def unused(path: str) -> str:
    return next(name for number in itertools.count(1)
                if not os.path.lexists(name := path if number == 1 else f"{path} ({number})"))


@contextlib.contextmanager
def locked(path: str = "") -> Iterator[None]:
    """By default, the lock for the homes' names."""
    with open(path or LOCK, "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        yield


class Homes:
    """The folders in `base`. Those of UIDs below `lowest` belong to local accounts, and are never touched."""

    def __init__(self, base: str, lowest: int) -> None:
        self.base, self.lowest, self.parked = base, lowest, f"{base}/{PARKED}"

    def folders(self) -> dict[int, list[str]]:
        """By UID. A parked folder has it in its name, because an interrupted handover may have changed the owner."""
        found: dict[int, list[str]] = {}
        for place in filter(os.path.isdir, (self.base, self.parked)):
            for entry in sorted(os.scandir(place), key=lambda entry: entry.name):
                named = re.search(r"-(\d+)( \(\d+\))?$", entry.name) if place == self.parked else None
                uid = int(named[1]) if named else entry.stat(follow_symlinks=False).st_uid
                if entry.is_dir(follow_symlinks=False) and uid >= self.lowest:
                    found.setdefault(uid, []).append(entry.path)
        return found

    def park(self, path: str) -> str:
        if os.path.dirname(path) == self.parked:
            return path
        guest.directory(self.parked, 0o700)
        os.rename(path, target := unused(f"{self.parked}/{os.path.basename(path)}-{owner(path)}"))
        return target

    def arrange(self, names: dict[int, str]) -> None:
        """Gives the folders of these UIDs their names, and parks others that have them."""
        with locked():
            targets = {uid: f"{self.base}/{name}" for uid, name in names.items() if uid >= self.lowest}
            for uid, target in targets.items():
                if (holder := owner(target) or 0) >= self.lowest and holder != uid:
                    self.park(target)
            for uid, paths in self.folders().items():
                if uid in targets and not os.path.lexists(targets[uid]) and owner(paths[0]) == uid:
                    os.rename(paths[0], targets[uid])

    def create(self, path: str, uid: int, gid: int) -> None:
        os.mkdir(path, 0o700)
        os.chown(path, uid, gid)

    def check_space(self, path: str, home: str) -> None:
        """Raises account_hook.Refused if `path` does not fit into that home."""

    def claim(self, name: str, uid: int, gid: int) -> str:
        """The user's folder, which is created if there is none."""
        self.arrange({uid: name})
        with locked():
            if not os.path.lexists(path := f"{self.base}/{name}"):
                self.create(path, uid, gid)
        return path

    def hand_over(self, uid: int, label: str, heir: tuple[str, int, int]) -> None:
        """Moves all folders of `uid` into the home of `heir`: name, UID and GID. The heir can change that home
        meanwhile, so the owners are changed before, where only root has access."""
        with locked():
            paths = [self.park(path) for path in self.folders().get(uid, [])]
        for path in paths:
            unmount_below(path)
            self.check_space(path, home := self.claim(*heir))
            # An earlier attempt may have had another heir. A hard link may be to someone else's file.
            guest.run("find", path, "-depth", "(", "-type", "d", "-o", "-links", "1", "-o", "-uid", str(uid), "-o",
                      "-uid", str(owner(path)), ")", "-exec", "chown", "--no-dereference", f"+{heir[1]}:+{heir[2]}",
                      "{}", "+")
            move(path, home, f"from-{label}")


def unmount_below(path: str) -> None:
    """A killed desktop leaves its FUSE mounts."""
    for line in reversed(guest.get("/proc/self/mounts").splitlines()):
        point = re.sub(r"\\([0-7]{3})", lambda code: chr(int(code[1], 8)), line.split()[1])
        if point.startswith(path + "/"):
            guest.run("umount", "--lazy", "--no-canonicalize", point)


def move(path: str, home: str, name: str) -> None:
    """A Btrfs subvolume is copied, because nested in another it would have neither versions nor a quota."""
    if os.stat(path).st_dev == os.stat(home).st_dev:
        os.rename(path, unused(f"{home}/{name}"))
        return
    partial = f"{home}/.{name}.partial"
    if owner(partial) == 0:
        shutil.rmtree(partial)
    os.mkdir(partial := unused(partial), 0o700)
    try:
        guest.run("cp", "--archive", "--reflink=auto", path, f"{partial}/copy")
        os.rename(f"{partial}/copy", unused(f"{home}/{name}"))
    finally:
        shutil.rmtree(partial)
    guest.run("sync", "--file-system", home)
    shutil.rmtree(path)

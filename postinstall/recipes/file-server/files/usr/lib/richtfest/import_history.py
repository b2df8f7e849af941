# SPDX-License-Identifier: GPL-3.0-or-later
"""What earlier runs of an import have delivered, and the removal of what the old server no longer has."""
import array
import bisect
import contextlib
import dataclasses
import json
import os
import stat
import sys
from collections.abc import Callable, Iterable
from typing import NamedTuple

sys.path.insert(0, "/usr/lib/richtfest")
import guest
import homes
import import_jobs
import import_writer
import version_access
from import_metadata import Ours, digest, read_stamp
from import_target import Target

GONE = f"{import_jobs.STATE}/gone.jsonl"


def key(*values: object) -> int:
    return int.from_bytes(digest(repr(values).encode()))


def entry_key(target: Target, old: str, name: str, mtime: int = 0, size: int = 0) -> int:
    """For a History: this state of a file in the old folder `old`; a folder has neither time nor size."""
    return key(target.uid, old.lower(), name.lower(), mtime, size)


def identity(target: Target, name: str, size: int, mtime_ns: int) -> int:
    """Stays the same if a file is moved."""
    return key(target.root, name.lower(), size, mtime_ns)


def read_keys(path: str) -> Iterable[int]:
    with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
        return array.array("Q", file.read())
    return ()


class History:
    """The keys of the old files and folders that were dealt with. It takes eight bytes for each."""

    def __init__(self, path: str = "") -> None:
        self.path, forgotten = path, set(read_keys(f"{path}.removed"))
        self.keys = array.array("Q", (one for one in read_keys(path) if one not in forgotten))
        self.spare: dict[int, str] = {}  # where the files that this run has removed are, by identity()

    def __contains__(self, wanted: int) -> bool:
        index = bisect.bisect_left(self.keys, wanted)
        return index < len(self.keys) and self.keys[index] == wanted

    def forget(self, keys: list[int]) -> None:
        """What the import has removed was not deleted by a user, so it is copied if it returns."""
        with open(f"{self.path}.removed", "ab") as file:
            file.write(array.array("Q", keys).tobytes())

    def store(self, delivered: Iterable[int], is_complete: bool) -> None:
        earlier = () if is_complete else History(self.path).keys
        guest.put(self.path, array.array("Q", sorted({*delivered, *earlier})).tobytes(), 0o600)
        guest.put(f"{self.path}.removed", "", 0o600)


def note_gone(root: str, paths: list[str]) -> None:
    """In a file, so that the next run closes their previous versions if this one is interrupted."""
    with open(GONE, "a") as file:
        file.write("".join(json.dumps([root, path.removeprefix(root)]) + "\n" for path in paths))


def close_versions() -> None:
    by_root: dict[str, list[str]] = {}
    for line in (guest.get(GONE) or "").splitlines():
        with contextlib.suppress(ValueError):  # cut off
            root, path = json.loads(line)
            by_root.setdefault(root, []).append(path)
    for root, paths in by_root.items():
        version_access.close(root, paths)
    guest.put(GONE, "", 0o600)


class Removed(NamedTuple):
    identity: int
    place: str
    shown: str


@dataclasses.dataclass
class Removal:
    """Of a file or folder. It moves only what an import has written, and only to the bin: the old server may have lost
    the original."""

    target: Target
    path: str
    shown: str
    files: list[Removed] = dataclasses.field(default_factory=list)
    gone: list[str] = dataclasses.field(default_factory=list)  # the highest paths that no longer exist
    keys: list[int] = dataclasses.field(default_factory=list)  # in the History

    def remove(self, path: str, origin: Callable[..., bytes], old: str, writes: bool) -> bool:
        """Returns whether nothing is left. `old` is the old path of the folder that contains it."""
        name = os.path.basename(path)
        if not os.path.lexists(path):  # a resource fork that went with its file
            return True
        if not stat.S_ISDIR((status := os.lstat(path)).st_mode):
            if not Ours(status, read_stamp(path, origin(old, name))).is_imported():
                return False
            self.remove_file(path, writes)
            self.keys += [entry_key(self.target, old, name, int(status.st_mtime) + rounded, status.st_size)
                          for rounded in (0, 1)]
            return True
        if not read_stamp(path, origin(inner := f"{old}\\{name}" if old else name)):
            return False
        count, children = len(self.gone), sorted(os.listdir(path), key=lambda child: child.startswith("._"))
        if [child for child in children if not self.remove(f"{path}/{child}", origin, inner, writes)]:
            return False
        if writes:
            os.rmdir(path)
        self.gone[count:] = [path]
        self.keys.append(entry_key(self.target, old, name))
        return True

    def remove_file(self, path: str, writes: bool) -> None:
        (folder, name), status, place = os.path.split(path), os.lstat(path), path
        if writes:
            import_writer.check_closed(path)
            binned = self.target.bin_for(folder)
            os.rename(path, place := homes.unused(f"{binned}/{name}"))
            if os.path.lexists(fork := f"{folder}/._{name}"):
                os.rename(fork, homes.unused(f"{binned}/._{name}"))
        self.files.append(Removed(identity(self.target, name, status.st_size, status.st_mtime_ns), place,
                                  self.shown + path.removeprefix(self.path)))
        self.gone.append(path)

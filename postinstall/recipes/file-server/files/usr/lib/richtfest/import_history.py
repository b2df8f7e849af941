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
from import_report import Finding
from import_target import Target, present

GONE = f"{import_jobs.STATE}/gone.jsonl"
STAYS = Finding("kept", "moved or deleted on the old server, but changed here; move or delete it yourself")
OWN_ACL_GONE = Finding("lost", "moved or deleted on the old server; if it has a new place, set its permissions again")


class Removed(NamedTuple):
    identity: int
    place: str
    shown: str
    has_own_acl: bool  # set here


def key(*values: object) -> int:
    return int.from_bytes(digest(repr(values).encode())) & ~1


def new_generation() -> int:
    return int.from_bytes(os.urandom(7))


def entry_key(generation: int, old: str, name: str, *state: int) -> int:
    """For a History: an entry of the old folder `old`, or with its time and size, that state of a file."""
    return key(generation, old.lower(), name.lower(), *state)


def identity(target: Target, name: str, size: int, mtime_ns: int, created: int) -> int:
    """Stays the same if a file is moved."""
    return key(target.root, name.lower(), size, mtime_ns, created)


def read_keys(path: str) -> "array.array[int]":
    with contextlib.suppress(FileNotFoundError), open(path, "rb") as file:
        return array.array("Q", (data := file.read())[:len(data) // 8 * 8])
    return array.array("Q")


class History:
    """The keys of what the imports from one server have dealt with: a sorted file, and a log of later changes. In the
    log, the lowest bit is set for a key that was dropped."""

    def __init__(self, path: str = "") -> None:
        self.path, self.log, self.keys = path, f"{path}.log", read_keys(path)
        self.spare: dict[int, Removed] = {}  # the files that this run has removed, by identity()
        self.generations: dict[str, int] = import_jobs.stored(f"{path}.json")  # of each import's top folder
        if changes := {one & ~1: one & 1 for one in read_keys(self.log)}:
            self.keys = array.array("Q", sorted([*(one for one in self.keys if one not in changes),
                                                 *(one for one, is_dropped in changes.items() if not is_dropped)]))

    def __contains__(self, wanted: int) -> bool:
        index = bisect.bisect_left(self.keys, wanted)
        return index < len(self.keys) and self.keys[index] == wanted

    def add(self, keys: Iterable[int]) -> None:
        with open(self.log, "ab") as file:
            file.write(array.array("Q", keys).tobytes())

    def drop(self, keys: list[int]) -> None:
        """What the import has removed was not deleted by a user, so it is copied if it returns."""
        self.add(one | 1 for one in keys)

    def note_generation(self, place: bytes, generation: int) -> None:
        """A later import of the folder above needs it if users have moved this one away."""
        self.generations[place.hex()] = generation
        import_jobs.store(f"{self.path}.json", self.generations)

    def compact(self) -> None:
        guest.put(self.path, self.keys.tobytes(), 0o600)
        guest.put(self.log, "", 0o600)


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


@dataclasses.dataclass
class Removal:
    """It moves only what an import has written, and only to the bin: the old server may have lost the original."""

    target: Target
    origin: Callable[..., bytes]
    writes: bool
    files: list[Removed] = dataclasses.field(default_factory=list)
    findings: list[tuple[Finding, str]] = dataclasses.field(default_factory=list)
    gone: list[str] = dataclasses.field(default_factory=list)  # the highest paths that no longer exist
    keys: list[int] = dataclasses.field(default_factory=list)  # in the History

    def remove(self, path: str, shown: str, old: str, generation: int) -> bool:
        """Returns whether nothing is left. `old` and `generation` are those of the folder that contains it."""
        name = os.path.basename(path)
        if not os.path.lexists(path):  # a resource fork that went with its file
            return True
        status, inner = os.lstat(path), f"{old}\\{name}" if old else name
        ours = Ours(status, read_stamp(path, self.origin(inner) if stat.S_ISDIR(status.st_mode) else
                                       self.origin(old, name)))
        if not ours.stamp or not (stat.S_ISDIR(status.st_mode) or ours.is_imported()):
            self.findings.append((STAYS, shown))
            return False
        has_own_acl = self.target.has_acls and present(path).digest != ours.stamp.permissions
        if not stat.S_ISDIR(status.st_mode):
            self.remove_file(path, shown, status, has_own_acl)
            # The listing rounds the time.
            self.keys += [entry_key(generation, old, name, int(status.st_mtime) + up, status.st_size) for up in (0, 1)]
        else:
            self.findings += [(OWN_ACL_GONE, shown)] * has_own_acl
            if not self.remove_folder(path, shown, inner, ours.stamp.listed):
                return False
        self.keys.append(entry_key(generation, old, name))
        return True

    def remove_folder(self, path: str, shown: str, old: str, generation: int) -> bool:
        count, children = len(self.gone), sorted(os.listdir(path), key=lambda child: child.startswith("._"))
        if [one for one in children if not self.remove(f"{path}/{one}", f"{shown}/{one}", old, generation)]:
            return False
        if self.writes:
            os.rmdir(path)
        self.gone[count:] = [path]
        return True

    def remove_file(self, path: str, shown: str, status: os.stat_result, has_own_acl: bool) -> None:
        (folder, name), place = os.path.split(path), path
        known = identity(self.target, name, status.st_size, status.st_mtime_ns, import_writer.created(path))
        if self.writes:
            import_writer.check_closed(path)
            binned = self.target.bin_for(folder)
            os.rename(path, place := homes.unused(f"{binned}/{name}"))
            if os.path.lexists(fork := f"{folder}/._{name}"):
                os.rename(fork, homes.unused(f"{binned}/._{name}"))
        self.files.append(Removed(known, place, shown, has_own_acl))
        self.gone.append(path)

# SPDX-License-Identifier: GPL-3.0-or-later
"""Writes an imported file with its attributes and alternate data streams, as Samba's modules store them."""
import contextlib
import errno
import fcntl
import functools
import os
import signal
import struct
import sys
from collections.abc import Iterable, Iterator
from typing import Any

sys.path.insert(0, "/usr/lib/richtfest")
import shares
from import_metadata import KEPT_ATTRIBUTES, NAME_MAX
from import_report import Stop
from import_source import ENCRYPTED, File
from import_target import Permissions
from versions import RESERVE_MAX, RESERVE_PART

DOS_ATTRIBUTES, STREAM = "user.DOSATTRIB", "user.DosStream.{}:$DATA"
RESOURCE_FORK, FORK_MAX = "AFP_Resource", 16 << 20
BTRFS_STREAM_MAX, EXT4_STREAMS_MAX = 15000, 3600  # ext4 has one block for all of a file's streams and its ACL
PARTIAL = ".richtfest-import.tmp"


def set_attributes(file: int | str, attributes: int, created: int) -> None:
    """Version 5 of xattr_DOSATTRIB in Samba's xattr.idl."""
    os.setxattr(file, DOS_ATTRIBUTES, struct.pack("<HHHHIIQ", 0, 5, 5, 0, 0x11, attributes & KEPT_ATTRIBUTES, created))


def created(path: str) -> int:
    """As set_attributes() or Samba has stored it."""
    return int.from_bytes(os.getxattr(path, DOS_ATTRIBUTES)[-8:], "little")


def storable_streams(sizes: dict[str, int], on_btrfs: bool, acl_size: int) -> list[str]:
    """The smallest first, so that one large stream does not displace the others."""
    found, left = [], EXT4_STREAMS_MAX - acl_size
    for name, size in sorted(sizes.items(), key=lambda item: item[1]):
        key = len(STREAM.format(name).encode())
        if key <= NAME_MAX and size + key <= (BTRFS_STREAM_MAX if on_btrfs else left):
            found.append(name)
            left -= size + key + 24
    return found


def set_stream(file: int | str, name: str, data: bytes) -> None:
    os.setxattr(file, STREAM.format(name), data + b"\0")


def apple_double(fork: bytes) -> bytes:
    """The file ._NAME in which vfs_fruit keeps a resource fork (RFC 1740)."""
    return struct.pack(">II16xH6I32x", 0x51607, 0x20000, 2, 9, 50, 32, 2, 82, len(fork)) + fork


def usable_space(path: str) -> int:
    """Beyond this, the hourly run would delete the previous versions of all drives."""
    space = os.statvfs(path)
    return int(space.f_bavail * space.f_frsize - min(space.f_blocks * space.f_frsize * RESERVE_PART, RESERVE_MAX))


def check_closed(path: str) -> None:
    """A program that has a replaced file open would write to nothing. Only a file that nobody has open gets a lease."""
    with open(path, "rb") as file:
        try:
            fcntl.fcntl(file, fcntl.F_SETSIG, signal.SIGURG)  # SIGIO would end this process
            fcntl.fcntl(file, fcntl.F_SETLEASE, fcntl.F_WRLCK)
        except BlockingIOError:
            raise OSError(errno.EBUSY, "a program has it open on the new drive") from None


class Writer:
    """For one folder. `progress` is that of import_task.Context."""

    def __init__(self, folder: str, writes: bool, progress: Any) -> None:
        self.folder, self.writes, self.progress = folder, writes, progress

    @functools.cached_property
    def on_btrfs(self) -> bool:
        return bool(shares.has_versions(self.folder))

    @contextlib.contextmanager
    def new_file(self, name: str, replaced: os.stat_result | None, size: int, chunks: Iterable[bytes]) -> Iterator[int]:
        """The file has no name until the block has ended. A user may have saved one with that name meanwhile."""
        path, partial = f"{self.folder}/{name}", f"{self.folder}/{PARTIAL}"
        if size > usable_space(self.folder):
            raise Stop(f"the disk of {self.folder} is nearly full; enlarge it")
        with open(os.open(self.folder, os.O_TMPFILE | os.O_WRONLY, 0o600), "wb", buffering=0) as file:
            for chunk in chunks:
                self.progress[1] += len(chunk)
                while (written := file.write(chunk)) < len(chunk):
                    chunk = chunk[written:]
            yield file.fileno()
            if replaced:
                check_closed(path)
            if replaced and os.lstat(path).st_mtime_ns != replaced.st_mtime_ns:
                raise OSError(errno.EBUSY, "it was changed here during the copy")
            if replaced and os.path.lexists(partial):
                os.unlink(partial)
            # With a descriptor, Python calls linkat(), which can follow the link in /proc.
            os.link(f"/proc/self/fd/{file.fileno()}", partial if replaced else path, src_dir_fd=file.fileno())
            if replaced:
                os.rename(partial, path)

    @contextlib.contextmanager
    def moved_file(self, name: str, binned: str) -> Iterator[str]:
        """Takes a file back from the bin. The first rename keeps another worker from taking it too."""
        os.rename(binned, taken := f"{os.path.dirname(binned)}/.moving-{os.getpid()}")
        yield taken
        os.link(taken, f"{self.folder}/{name}")
        os.unlink(taken)

    def describe(self, file: int | str, old: File, name: str, permissions: Permissions, has_sidecar: bool) -> list[str]:
        """Copies the attributes and streams, and returns what is lost. `name` is empty for the folder itself."""
        sizes = old.streams()
        if name and len(name.encode()) < NAME_MAX - 2 and 0 < sizes.get(RESOURCE_FORK, 0) <= FORK_MAX:
            del sizes[RESOURCE_FORK]
            if self.writes and not has_sidecar:
                self.copy_fork(old, f"._{name}", permissions)
        kept = storable_streams(sizes, self.on_btrfs, len(permissions.stored)) if sizes else []
        if self.writes:
            set_attributes(file, old.attributes, old.created)
            for stream in kept:
                set_stream(file, stream, old.stream(stream))
        return [*(f"the alternate data stream '{one}' is too large, and is dropped" for one in sizes.keys() - {*kept}),
                *["encrypted with EFS, but the copy is not"] * bool(old.attributes & ENCRYPTED)]

    def copy_fork(self, old: File, name: str, permissions: Permissions) -> None:
        replaced = os.lstat(path) if os.path.lexists(path := f"{self.folder}/{name}") else None
        with self.new_file(name, replaced, 0, [apple_double(old.stream(RESOURCE_FORK))]) as file:
            permissions.apply(file)

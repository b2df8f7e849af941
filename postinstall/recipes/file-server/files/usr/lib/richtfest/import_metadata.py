# SPDX-License-Identifier: GPL-3.0-or-later
"""The names and times of imported files, and the stamp by which a later run recognizes them."""
import hashlib
import os
import stat
import struct
import sys
from typing import NamedTuple

sys.path.insert(0, "/usr/lib/richtfest")
from directory_users import SECONDS_BEFORE_1970

NAME_MAX = 255  # bytes; Windows allows as many characters
PATH_MAX = 3900  # leaves space for the paths of bins and previous versions
KEPT_ATTRIBUTES = 0x37  # read-only, hidden, system, directory, archive
STAMP = "trusted.richtfest.import"
UNKNOWN = -1 << 62
LAYOUT = struct.Struct("<8sqqqI8s8s8s")


def digest(data: bytes) -> bytes:
    return hashlib.blake2b(data, digest_size=8).digest()


class Stamp(NamedTuple):
    """What the import has left in a file or folder. A rename here invalidates it."""

    origin: bytes  # digest of the server, the old path and the name here
    listed: int  # the time in the old listing, or UNKNOWN to open the file again; a folder's generation
    size: int
    mtime_ns: int
    attributes: int
    descriptor: bytes  # digest of the old ACL
    folder_descriptor: bytes
    permissions: bytes  # digest of what was made of it


def read_stamp(path: str, origin: bytes) -> Stamp | None:
    try:
        stamp = Stamp(*LAYOUT.unpack(os.getxattr(path, STAMP, follow_symlinks=False)))
    except (OSError, struct.error):
        return None
    return stamp if stamp.origin == origin else None


def write_stamp(file: int | str, stamp: Stamp) -> None:
    os.setxattr(file, STAMP, LAYOUT.pack(*stamp))


class Ours(NamedTuple):
    """What has a name here."""

    status: os.stat_result
    stamp: Stamp | None

    def is_imported(self) -> bool:
        """And unchanged since."""
        return bool(self.stamp and stat.S_ISREG(self.status.st_mode) and
                    (self.status.st_mtime_ns, self.status.st_size) == (self.stamp.mtime_ns, self.stamp.size))

    def is_short(self) -> bool:
        """As a power cut can leave a new copy."""
        return bool(self.stamp and self.status.st_mtime_ns == self.stamp.mtime_ns and
                    self.status.st_size < self.stamp.size)


def with_suffix(name: str, suffix: str) -> str:
    """Before the extension. Shortens the rest as far as necessary."""
    stem, extension = os.path.splitext(name)
    if len(extension) > 16:
        stem, extension = name, ""
    space = NAME_MAX - len(f"{suffix}{extension}".encode())
    return stem.encode()[:space].decode(errors="ignore") + suffix + extension


def storable(name: str) -> str:
    return name if len(name.encode()) <= NAME_MAX else with_suffix(name, "~" + digest(name.encode()).hex()[:8])


def nanoseconds(ticks: int) -> int:
    return max(ticks - SECONDS_BEFORE_1970 * 10**7, -(1 << 31) * 10**7) * 100 if ticks < 1 << 57 else 0

# SPDX-License-Identifier: GPL-3.0-or-later
"""Btrfs queries (linux/btrfs.h) that are too frequent to start `btrfs` for each. None of them forces a commit."""
import fcntl
import os
import struct
from typing import NamedTuple

TREE_SEARCH, INO_LOOKUP, GET_SUBVOL_INFO, GETVERSION, FICLONE = (0xD0009411, 0xD0009412, 0x81F8943C, 0x80087601,
                                                                 0x40049409)
ARGUMENT_BYTES, ANY = 4096, 2**64 - 1
OWN_TREE, QUOTA_TREE, QGROUP_INFO = 0, 8, 242
SEARCH_KEY, SEARCH_HEADER = struct.Struct("=7Q4I32x"), struct.Struct("=3Q2I")


class Subvolume(NamedTuple):
    id: int
    created_in: int  # a transaction
    created_at: int


def call(path: str, request: int, argument: bytes = b"") -> bytearray:
    buffer = bytearray(argument.ljust(ARGUMENT_BYTES, b"\0"))
    descriptor = os.open(path, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
    try:
        fcntl.ioctl(descriptor, request, buffer)
    finally:
        os.close(descriptor)
    return buffer


def subvolume(path: str) -> Subvolume:
    return Subvolume(*struct.unpack_from("=Q344xQ32xQ", call(path, GET_SUBVOL_INFO)))


def first_item(path: str, tree: int, low: tuple[int, int, int], high: tuple[int, int, int],
               since: int = 0) -> bytearray | None:
    """Between two keys (object, type, offset), in a block that was written in transaction `since` or later."""
    key = SEARCH_KEY.pack(tree, low[0], high[0], low[2], high[2], since, ANY, low[1], high[1], 1, 0)
    result = call(path, TREE_SEARCH, key)
    return result[SEARCH_KEY.size + SEARCH_HEADER.size:] if SEARCH_KEY.unpack_from(result)[9] else None


def referenced(path: str) -> int:
    """The bytes that count towards the subvolume's quota, as of the last commit. Raises FileNotFoundError without
    quotas."""
    key = (0, QGROUP_INFO, subvolume(path).id)
    item = first_item(path, QUOTA_TREE, key, key)
    return int(struct.unpack_from("<8xQ", item)[0]) if item else 0


def has_changed(path: str, snapshot: str) -> bool:
    """Also before the next commit, except for data that is still in the page cache."""
    return first_item(path, OWN_TREE, (0, 0, 0), (ANY, 255, ANY), subvolume(snapshot).created_in + 1) is not None


def identity(path: str) -> tuple[int, int]:
    """The same in all snapshots. The inode number alone can be reused after a reboot, so its generation follows."""
    return os.lstat(path).st_ino, struct.unpack_from("=I", call(path, GETVERSION))[0]


def find(root: str, wanted: tuple[int, int]) -> str | None:
    """The path below the subvolume `root` of the object with that identity: empty, or with a leading slash."""
    try:
        name = call(root, INO_LOOKUP, struct.pack("=2Q", OWN_TREE, wanted[0]))[16:].partition(b"\0")[0]
        path = f"/{os.fsdecode(bytes(name))}".rstrip("/")
        return path if identity(root + path) == wanted else None
    except (FileNotFoundError, NotADirectoryError):
        return None

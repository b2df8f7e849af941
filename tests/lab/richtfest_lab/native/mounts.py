# SPDX-License-Identifier: GPL-3.0-or-later
"""What native guests hold in the kernel beyond their processes. The host uses this module too."""

import contextlib
import ctypes
import fcntl
import os
import pathlib
import re
from collections.abc import Iterable, Iterator

FITHAW = 0xC0045878
SYS_KEYCTL, KEYCTL_CLEAR, KEYCTL_UNLINK, KEYCTL_GET_PERSISTENT, THREAD_KEYRING = 250, 7, 9, 22, -1
FIRST_DOMAIN_UID = 200000  # of SSSD
LIBC = ctypes.CDLL(None)


def guest_inits(cgroup: pathlib.Path) -> list[int]:
    """PID 1 of each native guest in that cgroup or below."""
    inits = []
    for folder, _, _ in os.walk(cgroup):
        if "/native-" in folder and folder.endswith(("/payload", "/payload/init.scope")):
            with contextlib.suppress(OSError):
                inits += map(int, pathlib.Path(folder, "cgroup.procs").read_text().split()[:1])
    return inits


@contextlib.contextmanager
def file_systems(cgroup: pathlib.Path) -> Iterator[list[int]]:
    """A descriptor for each mount of those guests' disks."""
    with contextlib.ExitStack() as stack:
        found = []
        for pid in guest_inits(cgroup):
            with contextlib.suppress(OSError):
                for fields in map(str.split, pathlib.Path(f"/proc/{pid}/mountinfo").read_text().splitlines()):
                    if fields[-2].startswith("/dev/loop") and fields[3] == "/":
                        found.append(os.open(f"/proc/{pid}/root{fields[4]}", os.O_RDONLY | os.O_DIRECTORY))
                        stack.callback(os.close, found[-1])
        yield found


def flush(cgroup: pathlib.Path) -> None:
    with file_systems(cgroup) as found:
        for descriptor in found:
            LIBC.syncfs(descriptor)


def domain_users(root: str) -> set[int]:
    """Those who have logged in to a guest, from SSSD's cache."""
    uids: set[int] = set()
    with contextlib.suppress(OSError):
        for cache in pathlib.Path(root, "var/lib/sss/db").glob("cache_*.ldb"):
            uids.update(map(int, re.findall(rb"KEYRING:persistent:(\d+)\0", cache.read_bytes())))
    return {uid for uid in uids if uid >= FIRST_DOMAIN_UID}


def forget_tickets(uids: Iterable[int]) -> None:
    """The terminal server keeps Kerberos tickets in the kernel's keyrings, which have no namespace."""
    for uid in uids:
        if (keyring := LIBC.syscall(SYS_KEYCTL, KEYCTL_GET_PERSISTENT, uid, THREAD_KEYRING)) > 0:
            LIBC.syscall(SYS_KEYCTL, KEYCTL_CLEAR, keyring)
            LIBC.syscall(SYS_KEYCTL, KEYCTL_UNLINK, keyring, THREAD_KEYRING)


@contextlib.contextmanager
def power_cut(cgroup: pathlib.Path) -> Iterator[None]:
    """The block sends SIGKILL. A frozen file system would keep its writers and its loop device for ever."""
    uids = [uid for pid in guest_inits(cgroup) for uid in domain_users(f"/proc/{pid}/root")]
    with file_systems(cgroup) as found:
        yield
        for descriptor in found:
            with contextlib.suppress(OSError):  # it is not frozen
                fcntl.ioctl(descriptor, FITHAW, 0)
    forget_tickets(uids)

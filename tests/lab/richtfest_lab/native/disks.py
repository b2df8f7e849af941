# SPDX-License-Identifier: GPL-3.0-or-later
"""A native guest's disks: loop devices on the files of exports.py, and the seed as a directory."""

import contextlib
import errno
import fcntl
import os
import pathlib
import stat
import struct
import subprocess
import time
from collections.abc import Iterator

LOOP_CTL_GET_FREE, LOOP_CONFIGURE, LOOP_MAJOR = 0x4C82, 0x4C0A, 7
AUTOCLEAR_AND_DIRECT_IO = 4 | 16
SECTOR, SLACK = 512, 256 << 20
RELEASE_SECONDS = 60


def configure_free_loop(control: int, backing: int, offset: int, size: int) -> tuple[str, int]:
    config = struct.pack("IIQQQQQIIII", backing, SECTOR, 0, 0, 0, offset, size, 0, 0, 0, AUTOCLEAR_AND_DIRECT_IO)
    while True:
        number = fcntl.ioctl(control, LOOP_CTL_GET_FREE)
        with contextlib.suppress(FileExistsError):
            os.mknod(device := f"/dev/loop{number}", stat.S_IFBLK | 0o600, os.makedev(LOOP_MAJOR, number))
        loop = os.open(device, os.O_RDWR)
        try:
            fcntl.ioctl(loop, LOOP_CONFIGURE, config.ljust(304, b"\0"))
            return device, loop
        except OSError as error:
            os.close(loop)
            if error.errno != errno.EBUSY:  # another process has taken it
                raise


def wait_unmounted(device: str) -> None:
    """The kernel unmounts in the background when a mount namespace ends."""
    deadline = time.monotonic() + RELEASE_SECONDS
    while True:
        try:
            return os.close(os.open(device, os.O_RDONLY | os.O_EXCL))
        except OSError as error:
            if error.errno != errno.EBUSY or time.monotonic() > deadline:
                raise
        time.sleep(0.05)


@contextlib.contextmanager
def loop_device(path: pathlib.Path, offset: int = 0, size: int = 0) -> Iterator[str]:
    """The kernel detaches it after its last use, so a killed node leaves none behind."""
    with open("/dev/loop-control", "rb") as control, path.open("r+b") as backing:
        device, loop = configure_free_loop(control.fileno(), backing.fileno(), offset, size)
    try:
        yield device
        wait_unmounted(device)
    finally:
        os.close(loop)


def last_partition(path: pathlib.Path) -> tuple[int, int, int]:
    """Its number, offset and size."""
    with path.open("rb") as disk:
        table = disk.read(34 * SECTOR)
    if not table[SECTOR:].startswith(b"EFI PART"):
        raise RuntimeError("the system disk has no GPT; only the recipes' images run natively")
    first, last, number = max((*struct.unpack_from("<QQ", table, 2 * SECTOR + 128 * n + 32), n + 1) for n in range(128))
    return number, first * SECTOR, (last + 1 - first) * SECTOR


def ext4_size(device: str) -> int:
    with open(device, "rb") as disk:
        blocks, shift = struct.unpack_from("<4xI16xI", disk.read(2048), 1024)
    return blocks << (10 + shift)


def run(*argv: object, good: tuple[int, ...] = (0,)) -> None:
    done = subprocess.run(list(map(str, argv)), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          env={**os.environ, "RESIZE2FS_FORCE_LAZY_ITABLE_INIT": "1"}, check=False)
    if done.returncode not in good:
        raise RuntimeError(f"{argv[0]}: exit status {done.returncode}: {done.stdout}")


@contextlib.contextmanager
def root_device(path: pathlib.Path) -> Iterator[str]:
    """The root file system, grown to the disk's size. cloud-init cannot do that in a container."""
    number, offset, size = last_partition(path)
    if offset + size + SLACK < path.stat().st_size:
        run("parted", "--script", "--fix", path, "resizepart", number, "100%")
    _, offset, size = last_partition(path)
    with loop_device(path, offset, size) as device:
        if ext4_size(device) + SLACK < size:
            run("e2fsck", "-p", device, good=(0, 1))
            run("resize2fs", "-f", device)
        yield device


def unpack_seed(image: str, folder: pathlib.Path) -> None:
    """Not every host's kernel mounts ISO 9660."""
    run("xorriso", "-osirrox", "on", "-indev", image, "-extract", "/", folder)

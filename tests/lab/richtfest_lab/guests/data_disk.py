# SPDX-License-Identifier: GPL-3.0-or-later
"""A data disk for a guest in a container."""

import os
import pathlib
import stat
import subprocess

import pytest

from richtfest_lab.guests.container import output


def has_btrfs() -> bool:
    loaded = "btrfs" in pathlib.Path("/proc/filesystems").read_text()
    return loaded or not subprocess.call(["sh", "-c", "modprobe btrfs"])


def attach_disk(domain, guest, number, size):
    """A blank loop device, under its own name and that of a virtio disk."""
    if not has_btrfs():
        pytest.skip("the host's kernel lacks Btrfs")
    image = guest.folder / f"disk{number}.raw"
    with image.open("wb") as file:
        file.truncate(size)
    device = output("losetup", "--find", "--show", str(image)).strip()
    domain.callback(output, "losetup", "--detach", device)
    os.mknod(guest.path(device), stat.S_IFBLK | 0o600, os.stat(device).st_rdev)
    guest.path("/dev/disk/by-id").mkdir(parents=True, exist_ok=True)
    guest.path(f"/dev/disk/by-id/virtio-disk{number}").symlink_to(device)

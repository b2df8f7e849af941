# SPDX-License-Identifier: GPL-3.0-or-later
"""A native guest's NICs. Its frames pass through libvirt's tap devices, so the node's firewall sees every one."""

import contextlib
import fcntl
import os
import select
import struct
import subprocess
from collections.abc import Callable, Iterator

from richtfest_lab.native.threads import background

TUNSETIFF, TUNSETOFFLOAD = 0x400454CA, 0x400454D0
TAP_WITH_VIRTIO_HEADER, CHECKSUM_AND_SEGMENTATION = 0x5002, 0x07


def create_nic(name: str, mac: str) -> int:
    tap = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(tap, TUNSETIFF, struct.pack("16sH22x", name.encode(), TAP_WITH_VIRTIO_HEADER))
    subprocess.run(["ip", "link", "set", name, "address", mac], check=True)
    return tap


def forward(peers: dict[int, int], stop: int, is_paused: Callable[[], bool]) -> None:
    """Frames are dropped for a link that is down, and for a paused guest, for which the kernel would answer."""
    while stop not in (ready := select.select([stop, *peers], [], [])[0]):
        for source in ready:
            try:
                frame = os.read(source, 1 << 17)
            except BlockingIOError:
                continue
            except OSError:  # libvirt has deleted the device
                del peers[source]
                continue
            with contextlib.suppress(OSError):
                if not is_paused():
                    os.write(peers[source], frame)


@contextlib.contextmanager
def connected(nics: list[tuple[str, list[int]]], is_paused: Callable[[], bool],
              fail: Callable[[], None]) -> Iterator[None]:
    """Moves the calling thread into a new network namespace with eth0, eth1 and so on."""
    os.unshare(os.CLONE_NEWNET)
    with contextlib.ExitStack() as stack:
        peers = {}
        for number, (mac, queues) in enumerate(nics):
            tap = create_nic(f"eth{number}", mac)
            stack.callback(os.close, tap)
            for end in (tap, queues[0]):
                fcntl.ioctl(end, TUNSETOFFLOAD, CHECKSUM_AND_SEGMENTATION)
            peers |= {tap: queues[0]} | dict.fromkeys(queues, tap)
        stop = os.eventfd(0)
        stack.callback(os.close, stop)
        stack.callback(background(fail, forward, peers, stop, is_paused).join)
        stack.callback(os.eventfd_write, stop, 1)
        yield

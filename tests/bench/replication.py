# SPDX-License-Identifier: GPL-3.0-or-later
"""The cost of one increment of a running guest, for the same change on a small and a large disk.

The data is random, and both pools are XFS on loop devices.
"""

import os
import random
import statistics
import time
from collections.abc import Callable

from richtfest_lab.nodes.container_pair import disk_path
from richtfest_lab.nodes.replicated_pair import ReplicatedPair, replicate, write

CHUNK, START = 64 << 20, 64 << 20
EXTENTS, EXTENT, ROUNDS = 64, 256 << 10, 5


def fill(pair: ReplicatedPair, gigabytes: int) -> int:
    """A new guest with that much data. Returns its size in bytes."""
    pair.renew()
    source, disk = pair.ends("box")[0], disk_path("box")
    offsets = range(START, START + gigabytes * 10**9, CHUNK)
    source.virsh("destroy", "box")
    source.run("qemu-img", "resize", "-q", "--shrink", disk, offsets[-1] + CHUNK)
    source.path("/tmp/random").write_bytes(os.urandom(CHUNK))
    source.run("qemu-io", "-n", disk, *(f"--cmd=write -q -s /tmp/random {offset} {CHUNK}" for offset in offsets))
    source.virsh("start", "box")
    return len(offsets) * CHUNK


def first_copy(pair: ReplicatedPair) -> float:
    """Seconds. It may take longer than a container waits for an ordinary command."""
    started = time.monotonic()
    process = pair.ends("box")[0].spawn("richtfest", "guest", "replicate", "box")
    output = process.communicate()[0]
    assert process.returncode == 0, output
    return time.monotonic() - started


def increment(pair: ReplicatedPair, size: int, number: int) -> tuple[float, float]:
    """Seconds of the whole command, and the bytes on the wire for each byte that was written here."""
    source = pair.ends("box")[0]
    places = random.Random(number).sample(range(START, START + size, EXTENT), EXTENTS)
    write(source, *(f"write -q -P {number + 1} {place} {EXTENT}" for place in places))
    counter = source.path("/sys/class/net/uplink/statistics/tx_bytes")
    before, started = int(counter.read_text()), time.monotonic()
    sent = replicate(source)
    seconds = time.monotonic() - started
    assert sent["method"] == "increment"
    return seconds, (int(counter.read_text()) - before) / (EXTENTS * EXTENT)


def rows(add: Callable[[str, str, str], None], folder: str, program: str, sizes: tuple[int, int]) -> None:
    """Needs twice the larger size as free space."""
    times = []
    with ReplicatedPair() as pair:
        pair.pool_bytes = (max(sizes) + 4) << 30
        pair.form(folder, program)
        for gigabytes in sizes:
            size = fill(pair, gigabytes)
            first = first_copy(pair)
            seconds, ratios = zip(*(increment(pair, size, number) for number in range(ROUNDS)), strict=True)
            times.append(statistics.median(seconds))
            add(f"first copy, {gigabytes} GB", f"{first:.1f} s", "")
            add(f"increment: bytes sent / changed extents, {gigabytes} GB", f"{max(ratios):.2f}", "1.2")
    add(f"increment of {EXTENTS * EXTENT >> 20} MiB, {sizes[1]} GB / {sizes[0]} GB",
        f"{times[1]:.2f} s / {times[0]:.2f} s = {times[1] / times[0]:.2f}", "2")

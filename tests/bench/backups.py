# SPDX-License-Identifier: GPL-3.0-or-later
"""Backup of a running guest beside plain restic on its image file, both to a local repository.

The data is random, so that neither side gains from compression or deduplication.
"""

import os
import random
import time
from collections.abc import Callable

from richtfest_lab.nodes.backup_node import DISK, STATE, BackupNode

SEGMENT = 4 << 20
PLAIN = {"RESTIC_REPOSITORY": "/srv/plain", "RESTIC_PASSWORD": "benchmark"}
# Prints the peak memory of the largest process, in KiB.
MEASURE = ("import resource, subprocess, sys; subprocess.run(sys.argv[1:], check=True, stdout=subprocess.DEVNULL); "
           "print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss)")


def measure(node: BackupNode, *command: str) -> tuple[float, int]:
    """Seconds until the result is on disk, and peak memory in bytes. The disk image starts outside the page cache."""
    node.run("sync", "-f", "/srv")
    node.run("dd", f"if={DISK}", "iflag=nocache", "count=0")
    started = time.monotonic()
    process = node.spawn("python3", "-c", MEASURE, *command, **PLAIN)
    output = process.communicate()[0]
    assert process.returncode == 0, output
    node.run("sync", "-f", "/srv")
    return time.monotonic() - started, int(output.split()[-1]) * 1024


def fill(node: BackupNode, gigabytes: int) -> int:
    """Returns the number of segments."""
    count = gigabytes * 10**9 // SEGMENT
    node.create(f"{2 * gigabytes + 2}G")
    for first in range(1, count + 1, 64):
        size = min(64, count + 1 - first) * SEGMENT
        node.path("/tmp/random").write_bytes(os.urandom(size))
        node.write(f"write -s /tmp/random {first * SEGMENT} {size}")
    node.virsh("start", "box")
    return count


def compare(node: BackupNode, gigabytes: int, add: Callable[[str, str, str], None]) -> None:
    peaks = []

    def row(name: str, ours: list[str], plain: list[str], goal: str) -> None:
        floor, _ = measure(node, "restic", *plain)
        seconds, peak = measure(node, "richtfest", "backup", *ours)
        peaks.append(peak)
        add(f"{name}, {gigabytes} GB / plain restic", f"{seconds:.1f} s / {floor:.1f} s = {seconds / floor:.2f}", goal)

    node.run("rm", "-rf", "/srv/local", "/srv/plain", f"{STATE}/backup")
    node.configure("/srv/local")
    node.backup("login", input="")
    node.run("restic", "init", **PLAIN)
    count = fill(node, gigabytes)
    row("full backup", ["run", "box"], ["backup", DISK], "1.3")
    changed = random.Random(1).sample(range(1, count + 1), count // 100)
    node.write(*(f"write -P 7 {index * SEGMENT + 8192} 4k" for index in changed))
    row("1 % of segments changed", ["run", "box"], ["backup", DISK], "0.1" if gigabytes >= 10 else "")
    read = node.record()["success"]["read"] / (len(changed) * SEGMENT)
    add(f"bytes read / changed segments, {gigabytes} GB", f"{read:.2f}", "1.2")
    add(f"largest process of the backup, {gigabytes} GB", f"{max(peaks) / 1e6:.0f} MB", "1000 MB")


def rows(add: Callable[[str, str, str], None], folder: str, program: str, sizes: tuple[int, ...]) -> None:
    """Needs four times the largest size as free space."""
    node = BackupNode(folder, program)
    try:
        node.start()
        for gigabytes in sizes:
            compare(node, gigabytes, add)
    finally:
        node.close()

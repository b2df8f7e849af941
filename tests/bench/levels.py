# SPDX-License-Identifier: GPL-3.0-or-later
"""Per RAID level, on the workbench: an installation from blank disks to the commit point, what it has written, and what md copies in empty arrays
by itself. The floor is as many bytes, written raw to the same disks side by side."""
import os
import time

from richtfest_lab.benches.installation import KILLED, Bench, profile_of
from richtfest_lab.faults.power import Power
from richtfest_lab.faults.powered import SECONDS
from richtfest_lab.vm.disks import GB, Disk
from richtfest_lab.vm.machine import Spec

LEVELS = {"single": 1, "raid1": 2, "raid5": 3, "raid6": 4, "raid10": 4}
EMPTY = "root/unpack:before"  # the arrays are there, and nothing in them but file systems
SIZE = 12 * GB  # as small as a node takes: md reads all of an array with parity
MIB = 1 << 20


def resync(bench, power, text):
    """Bytes that are written to arrays that nobody uses, until md is done with them."""
    code, said = bench.install(text, EMPTY, SECONDS)
    assert code == KILLED, said
    bench.run("sync")
    power.count()
    bench.wait_filled()
    bench.run("sync")
    return power.written


def installation(bench, power, text):
    """(seconds, bytes)"""
    bench.blank()
    power.count()
    started = time.monotonic()
    code, said = bench.install(text, seconds=SECONDS)
    assert code == 0, said
    return time.monotonic() - started, power.written


def floor(bench, count, size):
    """Seconds."""
    bench.blank()
    started = time.monotonic()
    numbers, each = " ".join(map(str, range(count))), size // count // MIB
    bench.run(f"""set -e; all=
        for n in {numbers}; do
            disk=/dev/disk/by-id/scsi-0QEMU_QEMU_HARDDISK_RF-D$n
            test -b $disk
            dd if=/dev/zero of=$disk bs=1M count={each} oflag=direct conv=fsync &
            all="$all $!"
        done
        for one in $all; do wait $one; done""", SECONDS)
    return time.monotonic() - started


def row(table, folder, iso, level, count):
    """One level."""
    disks = [Disk(f"d{place}", SIZE) for place in range(count)]
    with Power(folder, disks) as power, Bench(Spec(name="bench", cores=1, memory=1536, disks=disks, iso=iso), folder) as bench:
        text = profile_of(level, count)
        idle = resync(bench, power, text)
        seconds, written = installation(bench, power, text)
        lowest = floor(bench, count, written)
    for disk in disks:  # full of zeros that were written
        os.unlink(disk.path)
    name = f"{level}, {count} disk{'s' * (count > 1)}"
    table.add(f"{name}: blank to bootable", f"{seconds:.0f} s", f"{seconds / lowest:.2f} of the floor, {lowest:.0f} s")
    table.add(f"{name}: written", f"{written / 1e6:.0f} MB")
    table.add(f"{name}: copied by md in the empty arrays", f"{idle / 1e6:.0f} MB", "" if level in ("raid5", "raid6") else "none")


def rows(table, folder, iso):
    """All of them."""
    for level, count in LEVELS.items():
        row(table, f"{folder}/{level}", str(iso), level, count)

# SPDX-License-Identifier: GPL-3.0-or-later
"""Pools: I/O and failover on real servers in user-mode Linux, and moves in containers."""

import contextlib
import os
import re
import statistics
import time
from collections.abc import Callable

import failover
from imports import ROUNDS, measure
from restores import ratio
from richtfest_lab.benches import pool_bench, shared_bench, uml
from richtfest_lab.errors import LabMissing
from richtfest_lab.nodes.container_node import POOL
from richtfest_lab.nodes.pooled_site import BULK, richtfest
from richtfest_lab.nodes.shared_site import SharedSite
from richtfest_lab.operations.commands import await_boot
from richtfest_lab.operations.model import Model

Add = Callable[..., None]
MIB = 1 << 20
SIZE = 64 * MIB  # of the guest's data disk
SEQUENTIAL, SCATTERED = "-s 1M -d 4 -c 128", f"-s 4k -d 16 -c 4000 -S {6263 * 4096}"  # the prime step wraps around
LOADS = {"sequential writes": f"{SEQUENTIAL} -w --pattern 7", "sequential reads": SEQUENTIAL,
         "random writes": f"{SCATTERED} -w --pattern 7", "random reads": SCATTERED}


def io_seconds(node: pool_bench.PoolNode, load: str) -> tuple[float, float]:
    """Of the data disk, and of the boot disk's file or volume as a raw image. The first round allocates them."""
    raw, image = (f"file.driver=$driver,file.filename={BULK}/{name}" for name in pool_bench.FILES)
    output = node.sh(f"""driver=host_device; disk={BULK}/{pool_bench.FILES[0]}
test -b $disk || {{ driver=file; truncate -s {SIZE} $disk; }}
for round in $(seq 0 5); do for image in driver=qcow2,{image} driver=raw,size={SIZE},{raw}; do
    qemu-img bench -t none -i native {load} --image-opts $image; done; done""")
    seconds = list(map(float, re.findall(r"completed in ([\d.]+) s", output)))
    return statistics.median(seconds[2::2]), statistics.median(seconds[3::2])


@contextlib.contextmanager
def unless_missing(add: Add, name: str):
    try:
        yield
    except LabMissing as missing:
        add(name, f"not measured: {missing}")


def rows_io(add: Add, folder: str, iso: str, kinds: tuple[str, ...] = pool_bench.KINDS) -> None:
    uml.check_it_runs()
    for kind in kinds:
        with unless_missing(add, f"I/O on {kind}"), pool_bench.PoolSite() as site:
            site.open(iso, f"{folder}/io-{kind}")
            site.serve(kind)
            site.import_guest()
            for name, load in LOADS.items():
                add(f"{name} on {kind} / raw image", ratio(*io_seconds(site.node, load)), "1.2")


def rows_failover(add: Add, folder: str, iso: str, kinds: tuple[str, ...] = shared_bench.KINDS) -> None:
    uml.check_it_runs()
    for kind in kinds:
        with unless_missing(add, f"failover on {kind}"), shared_bench.SharedPair(iso, f"{folder}/ha-{kind}") as site:
            site.timing = "lan"
            site.form(kind)
            site.add_witness()
            failover.failover(lambda name, *figures, kind=kind: add(f"{kind}: {name}", *figures), site, 30)


def fill(box: Model, gibibytes: int) -> None:
    box.stop(None)
    richtfest(box.host, f"guest resize box {gibibytes + 1}GiB --disk 2")
    box.host.run("qemu-img", "bench", "-w", "--pattern=7", "-tnone", "-s1M", "-c", gibibytes << 10, box.paths[1])
    richtfest(box.host, "guest start box")


def live_move(box: Model) -> float:
    await_boot(box)
    started = time.monotonic()
    richtfest(box.host, f"guest move box {box.others[0].name}")
    seconds = time.monotonic() - started
    box.sync()
    return seconds


def pool_move(box: Model) -> tuple[float, float]:
    """To `main` and back, and plain qemu-img on the same ways."""
    ours = floor = 0.0
    for pool, directory in (("main", POOL), ("bulk", BULK)):
        plain = f"qemu-img convert -U -O qcow2 {box.paths[1]} {directory}/plain && sync {directory}/plain"
        floor += measure(box.host, box.paths[1], "sh", "-c", plain)
        box.host.run("rm", f"{directory}/plain")
        ours += measure(box.host, box.paths[1], "richtfest", "guest", "move", "box", "--pool", pool)
    return ours, floor


def rows_moves(add: Add, folder: str, program: str) -> None:
    os.makedirs(folder)
    with SharedSite() as site:
        site.open(folder)
        site.found(program)
        fill(box := Model(site), 1)
        small = statistics.median(live_move(box) for _ in range(ROUNDS))
        fill(box, 4)
        for name in ("running", "stopped"):
            medians = map(statistics.median, zip(*(pool_move(box) for _ in range(ROUNDS)), strict=True))
            add(f"two moves of a {name} guest between pools, 4 GiB / qemu-img convert", ratio(*medians), "1.3")
            box.stop(None)
        fill(box, 10)
        large = statistics.median(live_move(box) for _ in range(ROUNDS))
        add("live move on a shared pool, 10 GiB / 1 GiB", ratio(large, small), "1")

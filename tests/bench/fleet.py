# SPDX-License-Identifier: GPL-3.0-or-later
"""`fleet status` against plain `ssh true` to the same nodes, 32 at a time. All nodes share one sshd on this host."""

import concurrent.futures
import pathlib
import subprocess
import time
from collections.abc import Callable

from richtfest_lab.nodes.container_node import in_network
from richtfest_lab.nodes.recorded_fleet import RecordedFleet, answer
from richtfest_lab.nodes.workstation import Workstation


def memory(pid: int) -> int:
    """The proportional set size of a process and its descendants, in bytes."""
    folder = pathlib.Path(f"/proc/{pid}")
    try:
        own = int((folder / "smaps_rollup").read_text().split("Pss:")[1].split()[0]) << 10
        children = " ".join(path.read_text() for path in folder.glob("task/*/children"))
    except (OSError, IndexError):  # it has ended
        return 0
    return own + sum(memory(int(child)) for child in children.split())


def status(station: Workstation) -> tuple[float, int]:
    """Seconds, and the most memory seen."""
    began, peak = time.monotonic(), 0
    with subprocess.Popen(station.argv("status"), env=station.environment, stdout=subprocess.DEVNULL) as process:
        while process.returncode is None:
            try:
                process.wait(2)
            except subprocess.TimeoutExpired:
                peak = max(peak, memory(process.pid))
    assert process.returncode == 0, "a node has failed"
    return time.monotonic() - began, peak


def floor(station: Workstation, count: int) -> float:
    commands = [station.ssh_argv(f"n{n}", f"n{n}.test.example", "-n", "true") for n in range(count)]
    began = time.monotonic()
    with in_network(station.inside[-1]), concurrent.futures.ThreadPoolExecutor(32) as pool:
        list(pool.map(subprocess.check_call, commands))
    return time.monotonic() - began


def rows(add: Callable[[str, str, str], None], folder: str, program: str) -> None:
    def grow(count: int) -> None:
        for number in range(fleet.count, count):
            fleet.add(f"n{number}", answer(f"n{number}"))

    with RecordedFleet() as fleet:
        fleet.open(pathlib.Path(folder), program)
        grow(200)
        plain, small = floor(fleet.station, 200), status(fleet.station)[0]
        grow(2000)
        large, peak = status(fleet.station)
    add("fleet status of 200 nodes / ssh true", f"{small:.1f} s / {plain:.1f} s = {small / plain:.2f}", "1.2")
    add("fleet status of 2,000 nodes / 200", f"{large / small:.1f}", "about 10")
    add("memory with 2,000 nodes, including ssh", f"{peak / 1e6:.0f} MB", "200 MB")

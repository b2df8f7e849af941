# SPDX-License-Identifier: GPL-3.0-or-later
"""`fleet status` against plain `ssh true` to the same nodes, 32 at a time."""

import concurrent.futures
import pathlib
import statistics
import subprocess
import time
from collections.abc import Callable

from richtfest_lab.nodes.container_node import in_network
from richtfest_lab.nodes.fleet_site import Fleet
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
    """All nodes share one sshd on this host."""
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


def rows_containers(add: Callable[[str, str, str], None], folder: str, program: str) -> None:
    """Real nodes, whose own work competes for this host's cores."""
    def timed(commands: list[list[str]], code: int) -> float:
        began = time.monotonic()
        with in_network(fleet.world):
            processes = [subprocess.Popen(argv, env=fleet.station.environment, stdout=subprocess.DEVNULL)
                         for argv in commands]
        assert {process.wait() for process in processes} == {code}
        return time.monotonic() - began

    def ssh(command: str) -> list[list[str]]:
        return [fleet.station.ssh_argv(f"n{n}", f"n{n}.test.example", "-n", command) for n in fleet.nodes]

    with Fleet() as fleet:
        fleet.open(folder)
        fleet.form(program)
        # A container has no disks, so its status is 3.
        assert {row["state"] for row in fleet.station.rows("status", status=3).values()} == {"unhealthy"}
        rounds = [(timed([fleet.station.argv("status")], 3), timed(ssh("true"), 0),
                   timed(ssh("sudo -n richtfest status --json --recorded"), 3)) for _ in range(9)]
    own, empty, same = map(statistics.median, zip(*rounds, strict=True))
    for name, plain, goal in (("ssh with the same command", same, "1.2"), ("ssh true", empty, "")):
        add(f"fleet status of 3 containers / {name}", f"{own:.2f} s / {plain:.2f} s = {own / plain:.2f}", goal)

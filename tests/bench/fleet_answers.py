# SPDX-License-Identifier: GPL-3.0-or-later
"""The workstation's CPU time and memory for large answers, which come from files instead of SSH."""

import json
import pathlib
import resource
import subprocess
from collections.abc import Callable

from prepared_fleet import PreparedFleet, chain


def plan(fleet: PreparedFleet, size: int) -> list[str]:
    fleet.answer("n", "pull", [fleet.add("n").read_text()])
    fleet.answer("n", "plan", ["step"] * size)
    return ["plan"]


def admins(fleet: PreparedFleet, size: int) -> list[str]:
    fleet.add("n", status={"admin_keys": dict.fromkeys(map(str, range(size)), "")})
    return ["status", "--html", "--only=n"]


def incidents(fleet: PreparedFleet, size: int) -> list[str]:
    events = [{"time": "2020-01-02", "step": f"s/{n}", "state": "failed", "message": "m" * 120} for n in range(size)]
    fleet.answer("n", "events", json.dumps(events, indent=2).splitlines())
    return ["status", "--html", "--month=2020-01"]


def entries(fleet: PreparedFleet, size: int) -> list[str]:
    fleet.answer("n", "audit", chain(size))
    return ["audit", f"--limit={size}"]


def cpu_seconds(fleet: PreparedFleet, words: list[str]) -> float:
    """Of five runs."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    for _ in range(5):
        fleet.run(*words)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def peak_bytes(fleet: PreparedFleet) -> int:
    """Read at the first output, when all logs have arrived. The rest fills the pipe, so the process still exists."""
    with subprocess.Popen(fleet.argv("audit", "--json"), env=fleet.environment, stdout=subprocess.PIPE) as process:
        assert process.stdout and process.stdout.readline()
        status = pathlib.Path(f"/proc/{process.pid}/status").read_text()
        process.communicate()
    assert process.returncode == 0
    return int(status.split("VmHWM:")[1].split()[0]) << 10


def rows(add: Callable[[str, str, str], None], folder: str, program: str) -> None:
    fleet = PreparedFleet(pathlib.Path(folder), program)
    for name, case, size in (("plan lines", plan, 100_000), ("admins", admins, 5000), ("incidents", incidents, 1000),
                             ("audit entries", entries, 3000)):
        fleet.add("n")
        small, large = (cpu_seconds(fleet, case(fleet, count)) for count in (size, 10 * size))
        add(f"CPU time for {10 * size:,} {name} / {size:,}", f"{large / small:.1f}", "12")
    full = fleet.answer("n", "audit", chain(32_000))
    for number in range(49):
        fleet.add(f"n{number}")
        full.with_name(f"n{number}.example.audit").symlink_to(full)
    add("fleet audit of 50 logs of 8 MB: memory, without ssh", f"{peak_bytes(fleet) / 1e6:.0f} MB", "100 MB")

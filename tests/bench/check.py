#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""The CPU time of `richtfest check` on growing profiles. Needs only the built program."""

import os
import resource
import subprocess
import sys
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP / "tests/cli"))

import profile_cases  # noqa: E402


def cpu_seconds(program, text):
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run([program, "check", "-"], input=text.encode(), check=True, stdout=subprocess.DEVNULL,
                   env=dict(os.environ, RICHTFEST_RECIPES=str(TOP / "postinstall/recipes")))
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def rows(add, program):
    """Each figure is the median of five runs."""
    for users, guests, goal in ((10, 2, ""), (500, 100, ""), (1000, 200, "0.3 s")):
        text = profile_cases.large(users, guests, peers=users)
        seconds = sorted(cpu_seconds(program, text) for _ in range(5))[2]
        add(f"`check`: {users} users and VPN peers, {guests} guests (CPU time)", f"{seconds:.2f} s", goal)


if __name__ == "__main__":
    rows(print, TOP / os.environ.get("BUILD", "build") / "richtfest")

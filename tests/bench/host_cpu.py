# SPDX-License-Identifier: GPL-3.0-or-later
"""Where the host's CPU time goes, which tells a CPU-bound figure from one that waits."""

import contextlib
import os
import pathlib
from collections.abc import Iterator


def ticks() -> dict[str, int]:
    words = pathlib.Path("/proc/stat").read_text().split()
    user, nice, system, idle, iowait, irq, softirq, steal = map(int, words[1:9])
    return {"user": user + nice, "kernel": system + irq + softirq, "iowait": iowait, "idle": idle, "steal": steal}


@contextlib.contextmanager
def report(label: str) -> Iterator[None]:
    """Prints the seconds of all cores during the block."""
    before = ticks()
    yield
    parts = (f"{kind} {(now - before[kind]) / os.sysconf('SC_CLK_TCK'):.1f} s" for kind, now in ticks().items())
    print(f"CPU time of {label}: {', '.join(parts)}", flush=True)

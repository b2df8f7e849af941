# SPDX-License-Identifier: GPL-3.0-or-later
"""Join time: `richtfest cluster join` of the 3rd and the 16th node, in namespaces on this machine."""
import pathlib
import statistics
import sys
import time
from collections.abc import Callable

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "network"))

import members  # noqa: E402

SIZES = (3, 16)
RUNS = 3


def join_seconds(size: int) -> float:
    """The median time until the last node and all the others have the new bundle. Each run is a fresh installation."""
    seconds = []
    with members.Site() as site:
        nodes = site.cluster(size - 1, listed=size)
        for _ in range(RUNS):
            node = site.install(size, site.profile(size, size))
            ticket = nodes[0].ticket(node.id)
            started = time.monotonic()
            node.join(ticket)
            seconds.append(time.monotonic() - started)
            assert all(other.bundle() == node.bundle() for other in nodes), "a member lacks the new bundle"
            nodes[0].richtfest("cluster", "remove", node.id)
            node.close()
    return statistics.median(seconds)


def rows(add: Callable[[str, str], None]) -> None:
    why = members.missing()
    if why:
        print(f"skipped: join time ({why})", file=sys.stderr)
        return
    for size in SIZES:
        add(f"cluster join of node {size}, in namespaces (median of {RUNS})", f"{join_seconds(size):.1f} s")

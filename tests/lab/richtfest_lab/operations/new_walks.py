# SPDX-License-Identifier: GPL-3.0-or-later
"""Random walks on one cluster per core.

Each cluster needs a process of its own, because its namespaces are named after the pid. That process is this module:

    python3 -m richtfest_lab.operations.new_walks KIND SEED...
"""

import contextlib
import dataclasses
import os
import pathlib
import random
import signal
import subprocess
import sys

import pytest

from richtfest_lab.errors import LabMissing
from richtfest_lab.nodes.shared_site import SharedSite
from richtfest_lab.operations import cases, walk
from richtfest_lab.operations.model import Model
from richtfest_lab.operations.shared_model import SharedModel
from richtfest_lab.operations.site import ChangingSite
from richtfest_lab.suite import LOGS, PROGRAM

MISSING = 77  # exit status: the host lacks a tool or privilege


@dataclasses.dataclass(frozen=True)
class Kind:
    site: type
    model: type
    walks: int
    steps: int
    weights: dict[str, float]
    shrink_seconds: int


KINDS = {"replicated": Kind(ChangingSite, Model, 20, 100, walk.WEIGHTS, walk.SHRINK_SECONDS),
         "shared": Kind(SharedSite, SharedModel, 4, 40, walk.WEIGHTS | {"failover": 25, "lose_host": 4}, 0)}


def seeds(count: int) -> list[int]:
    """Those of RF_MODEL_SEEDS, or `count` new ones."""
    return walk.given_seeds() or random.SystemRandom().sample(range(10**9), count)


def shares(all_seeds: list[int], cores: int) -> list[list[int]]:
    """The seeds of each cluster."""
    return [all_seeds[first::cores] for first in range(min(cores, len(all_seeds)))]


def stop(process: subprocess.Popen) -> None:
    process.terminate()
    process.wait()


def on_all_cores(kind: str, all_seeds: list[int], folder: pathlib.Path) -> list[str]:
    """Returns the end of the log of each cluster that has failed. The whole logs are in `folder`."""
    clusters = {}
    with contextlib.ExitStack() as stack:
        for number, share in enumerate(shares(all_seeds, len(os.sched_getaffinity(0))), 1):
            log = folder / f"cluster-{number}.log"
            # In a session of its own, so that Ctrl-C does not interrupt the cleanup that stop() begins.
            clusters[log] = subprocess.Popen(
                ["setpriv", "--pdeathsig", "TERM", sys.executable, "-u", "-m", __name__, kind, *map(str, share)],
                stdin=subprocess.DEVNULL, stdout=stack.enter_context(log.open("w")), stderr=subprocess.STDOUT,
                env={**os.environ, "PYTHONPATH": str(pathlib.Path(__file__).parents[2])}, start_new_session=True)
            stack.callback(stop, clusters[log])
        statuses = {log: process.wait() for log, process in clusters.items()}
    if set(statuses.values()) == {MISSING}:
        raise LabMissing(log.read_text().strip())
    return [f"{log}, exit status {status}:\n{log.read_text()[-6000:]}" for log, status in statuses.items() if status]


def interrupt(_number: int, _frame: object) -> None:
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    raise KeyboardInterrupt


def main(name: str, *own_seeds: str) -> int:
    """Stops at the first walk that fails, because it may have left the cluster unusable."""
    kind = KINDS[name]
    steps = int(os.environ.get("RF_MODEL_LENGTH") or kind.steps)
    signal.signal(signal.SIGTERM, interrupt)
    try:
        with contextlib.contextmanager(cases.running)(LOGS, PROGRAM, kind.site) as plain:
            model = kind.model(plain.site)
            for seed in map(int, own_seeds):
                print(f"seed {seed}")
                walk.walk(model, seed, steps, kind.shrink_seconds, kind.weights)
    except pytest.skip.Exception as missing:
        print(missing)
        return MISSING
    return 0


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))

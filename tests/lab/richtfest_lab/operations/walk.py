# SPDX-License-Identifier: GPL-3.0-or-later
"""Seeded sequences of the model's steps, and the search for the shortest one that fails.

A step is "NAME:SEED". Its choices depend only on that seed, so they stay the same when other steps are left out.
"""

import os
import random
import subprocess
import time

from richtfest_lab.errors import LabError
from richtfest_lab.operations.commands import COMMANDS

WEIGHTS = {"write": 44, "replicate": 10, "backup": 10, "snapshot": 8, "rollback": 8, "restore": 5, "live_restore": 2,
           "export": 4, "load": 3, "resize": 4, "move": 6, "start": 10, "virsh_start": 8, "shutdown": 4, "stop": 6,
           "crash": 4, "abandon": 1, "timers": 3, "overlap": 20, "kill": 12, "failover": 3, "lose_host": 0.7,
           "pool_move": 8, "recover": 3, "return_to_copy": 2, "undo_restore": 2, "full_pool": 2, "dead_host": 2,
           "rebuild_node": 1}
FAILURES = (AssertionError, LabError, subprocess.TimeoutExpired)
SHRINK_SECONDS = int(os.environ.get("RF_MODEL_SHRINK", 300))


def given_seeds(*defaults):
    return [int(seed) for seed in os.environ.get("RF_MODEL_SEEDS", "").split() or defaults]


def take(model, step):
    """Returns whether the step has applied."""
    name, seed = step.split(":")
    generator = random.Random(int(seed))
    if (model.command(name, generator) if name in COMMANDS else getattr(model, name)(generator)) is False:
        return False
    model.check()
    return True


def replay(model, steps):
    model.reset()
    for step in steps:
        take(model, step)


def follow(model, steps):
    """Takes the steps of a fixed walk. Each must apply, or the walk would cover less than it lists."""
    model.reset()
    for count, step in enumerate(steps, 1):
        began = time.monotonic()
        try:
            assert take(model, step), f"{step} does not apply"
        except FAILURES as failure:
            raise AssertionError(f"step {count} fails: RF_MODEL_STEPS='{' '.join(steps[:count])}'") from failure
        print(f"{step} ({time.monotonic() - began:.1f} s)", flush=True)


def shortest(steps, fails, seconds):
    """Leaves out ever smaller runs of steps for as long as the rest `fails`. The last step always stays."""
    deadline, size = time.monotonic() + seconds, len(steps) // 2
    while size:
        start = 0
        while start < len(steps) - 1 and time.monotonic() < deadline:
            rest = steps[:start] + steps[min(start + size, len(steps) - 1):]
            steps, start = (rest, start) if fails(rest) else (steps, start + size)
        size //= 2
    return steps


def fails_again(model, steps):
    """A cluster that the failure has left beyond a reset confirms nothing."""
    try:
        model.reset()
    except FAILURES:
        return False
    try:
        for step in steps:
            take(model, step)
    except FAILURES:
        return True
    return False


def walk(model, seed, count, shrink_seconds, weights=WEIGHTS):
    """Takes `count` steps that apply."""
    generator, steps = random.Random(seed), []
    model.reset()
    while len(steps) < count:
        steps.append(f"{generator.choices(list(weights), list(weights.values()))[0]}:{generator.randrange(10**6)}")
        began = time.monotonic()
        try:
            if take(model, steps[-1]):
                print(f"{steps[-1]} ({time.monotonic() - began:.1f} s)", flush=True)
            else:
                steps.pop()
        except FAILURES as failure:
            print(f"{steps[-1]} failed: {failure}", getattr(failure, "output", None) or "", sep="\n", flush=True)
            found = shortest(steps, lambda rest: fails_again(model, rest), shrink_seconds)
            raise AssertionError(f"seed {seed} fails after {len(steps)} steps; the shortest sequence found is "
                                 f"RF_MODEL_STEPS='{' '.join(found)}'") from failure

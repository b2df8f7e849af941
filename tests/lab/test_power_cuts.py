# SPDX-License-Identifier: GPL-3.0-or-later
"""Real power cuts: an installation whose power goes at some write request, with disks that lose what was not flushed, and lose it out of order and
by halves. The machine starts again, the installation is repeated, and in the end there is what an undisturbed one makes.

A cut follows from its seed: the shape of the storage, the request, what is lost. RF_POWER_SEED=N cuts there again. Otherwise CUTS of them are made
with new seeds (RF_POWER_CUTS says another number); those that were shown stand in a file beside the logs, and are not made
again for the same ISO: an evening that was cut short goes on. One run serves for several: at each request the disks are copied as the cut would find
them, and each copy is another machine's."""

import os
import random
import time

import pytest

from richtfest_lab.benches.installation import OTHER, SHAPES, difference, text_of
from richtfest_lab.benches.workbench import PROGRAM
from richtfest_lab.errors import LabError, gist
from richtfest_lab.faults.powered import QEMU, SECONDS, UML, bench_at_power, install_whole, undisturbed
from richtfest_lab.suite import LOGS
from richtfest_lab.vm.disks import checksum

pytestmark = pytest.mark.long

CUTS = {UML: 50, QEMU: 6}
ONE = os.environ.get("RF_POWER_SEED")
AT_ONCE = 5  # of one run
AGAIN = 0.25  # of the cuts are followed by another one, in the run that takes up what is left
MANY = 5  # that go wrong, and whoever looks into them has enough to do
COLUMNS = {"seed": "seed", "shape": "storage", "cut": "cut at write", "loss": "requests since the last flush", "seconds": "after (s)", "failed": "failed"}


class Cut:
    """All that a seed says. `writes` is how many write requests an undisturbed run makes. Early ones are taken more often: there each request is
    another table or superblock, and later most are files' contents."""

    def __init__(self, seed, writes):
        dice = random.Random(seed)
        self.numbers = [1 + int(writes * dice.random() ** 2)]
        if dice.random() < AGAIN:
            self.numbers.append(1 + int(writes * dice.random() ** 2))

    def __str__(self):
        return ", ".join(map(str, self.numbers))


def shape_of(seed):
    """All of them in turn."""
    return list(SHAPES)[seed % len(SHAPES)]


def new_seed(shape):
    """One that leads to this shape."""
    return random.SystemRandom().randrange(2**31) * len(SHAPES) + list(SHAPES).index(shape)


def cut_off(bench, power, shape, number, seed):
    """An installation whose power goes at its `number`th write request, or at its end where it makes fewer. What was lost."""
    power.cut_at(number, bench.kill)
    try:
        code, said = bench.install(text_of(shape), seconds=SECONDS)
    except LabError:
        if not power.is_cut:
            raise
    else:
        assert code == 0 or power.is_cut, said
        if not power.is_cut:
            power.cut(bench.kill)
    bench.power_cut()
    return power.come_back(seed)


def first_cuts(lab, iso, shape, cuts):
    """One run for {folder: (seed, Cut)}, which leaves the disks there as the first cut of each does. {folder: what was lost}."""
    with bench_at_power(lab, iso, shape, f"run-{next(iter(cuts.values()))[0]}") as (bench, power):
        others = checksum(bench.disk(OTHER).path)
        bench.start()
        power.copy_at({folder: cut.numbers[0] for folder, (_, cut) in cuts.items()})
        code, said = bench.install(text_of(shape), seconds=SECONDS)
        assert code == 0, said
        losses = {folder: str(power.lose_copy(folder, seed)) for folder, (seed, _) in cuts.items()}
        bench.stop()
        assert checksum(bench.disk(OTHER).path) == others, "a disk that no profile means was written to"
    return losses


def go_on(lab, iso, shape, folder, seed, cut, wanted):
    """From what the first cut has left, perhaps through a second one, to the end. What that one has lost."""
    losses = []
    with bench_at_power(lab, iso, shape, os.path.basename(folder)) as (bench, power):
        others = checksum(bench.disk(OTHER).path)
        for number in cut.numbers[1:]:
            bench.start()
            losses.append(str(cut_off(bench, power, shape, number, f"{seed}/again")))
        bench.start()
        found = install_whole(bench, shape)
        bench.stop()
        assert not difference(wanted, found), difference(wanted, found)
        assert checksum(bench.disk(OTHER).path) == others, "a disk that no profile means was written to"
    return losses


def cut_and_compare(table, lab, iso, shape, seeds):
    """These cuts, and what comes of each: what went wrong, in words."""
    wanted, wrong = undisturbed(table, lab, iso, shape), []
    writes = wanted["requests"]["write"]
    cuts = {lab.path(f"cut-{seed}"): (seed, Cut(seed, writes)) for seed in seeds}
    losses = first_cuts(lab, iso, shape, cuts)
    for folder, (seed, cut) in cuts.items():
        started, row = time.monotonic(), {"seed": seed, "shape": shape, "cut": f"{cut} of {writes}"}
        print(f"RF_POWER_SEED={seed}: {shape}, power goes at write {cut} of {writes}: {losses[folder]}", flush=True)
        try:
            more = go_on(lab, iso, shape, folder, seed, cut, wanted["picture"])
        except (AssertionError, LabError) as why:
            wrong.append(f"RF_POWER_SEED={seed}, {shape}\n{why}")
            print(wrong[-1], flush=True)
            table.add({**row, "failed": gist(why)})
            continue
        table.add({**row, "loss": "; ".join([losses[folder], *more]), "seconds": round(time.monotonic() - started, 1)})
    return wrong


def left_of(table, kernel, shape):
    """How many are still to be shown."""
    each = -(-int(os.environ.get("RF_POWER_CUTS") or CUTS[kernel]) // len(SHAPES))
    table.expect(each, "seed", shape=shape)
    return each - len([row for row in table.rows(shape=shape, failed=None) if "seed" in row])


@pytest.mark.parametrize("shape", list(SHAPES))
def test_the_power_goes_anywhere(lab, built_iso, long_table, kernel, shape):
    table, wrong = long_table(os.path.join(LOGS, f"power-cuts-{kernel}.jsonl"), COLUMNS, PROGRAM), []
    if ONE and shape_of(int(ONE)) == shape:
        wrong = cut_and_compare(table, lab, built_iso, shape, [int(ONE)])
    while not ONE and left_of(table, kernel, shape) > 0 and len(wrong) < MANY:
        seeds = [new_seed(shape) for _ in range(min(left_of(table, kernel, shape), AT_ONCE))]
        wrong += cut_and_compare(table, lab, built_iso, shape, seeds)
    assert not wrong, "\n\n".join(wrong)

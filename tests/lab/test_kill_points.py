# SPDX-License-Identifier: GPL-3.0-or-later
"""An installation that is killed at every step of its plan. `process` kills the program alone, at four places around each step: before it looks, when it has
looked, when it has worked, when it is done. With `power` the machine goes as well, and whatever the disks had not flushed: in the middle of a step, when it has
worked, and when it is done. Each time the installation is repeated; in the end there is what an undisturbed one makes, and a disk that no profile means is as it
was. The same while a blank disk takes the place of a lost one, with encryption, and over the disks of a finished node that nobody needs any more.

The points come from the plan itself (`richtfest plan --json`). RF_KILL_ONLY='^array/data:' takes these points only; RF_KILL_SEED=N waits as long in the middle
of a step, and loses the same, as that run did. What was shown stands in a file beside the logs, and is not shown again for the same ISO and program."""

import os
import random
import re
import time

import pytest

from richtfest_lab.benches.installation import OTHER, SHAPES, text_of
from richtfest_lab.benches.workbench import PROGRAM
from richtfest_lab.faults.kills import COLUMNS, DURING, PLACES, SEED, Kills
from richtfest_lab.faults.powered import QEMU, SECONDS, UML, bench_at_power, install_whole, installed_again_and_again
from richtfest_lab.suite import LOGS
from richtfest_lab.vm.disks import checksum

pytestmark = pytest.mark.long

ENCRYPTED, AGAIN = "encrypted", "over-another-node"
OLD = text_of("raid1x2")
TEXTS = {
    **{shape: text_of(shape) for shape in SHAPES},
    ENCRYPTED: OLD + "  encryption: {unlock: passphrase}\n",
    AGAIN: OLD.replace("id: bench-n1", "id: bench-n2") + "  foreign: {wipe: [RF-D0, RF-D1]}\n",
}
DISKS_OF = {ENCRYPTED: "raid1x2", AGAIN: "raid1x2"}
CASES = (*((UML, shape) for shape in TEXTS), (QEMU, "raid1x2"))
ENOUGH = 200
# Before these, and from the commit point on, an encrypted installation is any other one. Behind it an array that only a person can open is the node's to open, and
# not the installer's.
OF_ENCRYPTION = re.compile(r"encryption/|volume/|filesystem/(images|private)|root/|state|payload|entry|flush")


class KillsDuring(Kills):
    """And in the middle of a step, wherever that is."""

    calm = 0  # seconds

    def replacement(self):
        """An array with parity that lacks a member and was written to when the power went is left to a person (test_levels.py): md needs a moment to call it clean."""
        self.calm = 1
        super().replacement()

    def points(self, steps):
        return super().points([step for step in steps if self.shape != ENCRYPTED or OF_ENCRYPTION.match(step)])

    def kill(self, point):
        step, place = point.rsplit(":", 1)
        if place != DURING:
            return super().kill(point)
        started = time.monotonic()
        for event in self.bench.events(self.text, SECONDS):
            assert event.get("exit", 0) == 0 and event.get("state") != "failed", f"{point}: {event}"
            if event.get("step") == step and event["state"] in ("started", "skipped"):
                break
        if event.get("state") == "skipped":  # it was done before, and the run goes on
            self.cut(point)
        if event.get("state") != "started":
            return None
        time.sleep(self.calm + random.Random(f"{SEED}/{self.name}/{point}").random() * self.seconds(step))
        row = self.row(point, seconds=round(time.monotonic() - started, 1), loss=self.cut(point))
        print(f"{self.name}: the power went at {point} after {row['seconds']:.0f} s", flush=True)
        return row

    def seconds(self, step):
        """How long the step took when nobody disturbed it."""
        return self.table.rows(undisturbed=self.shape)[0]["steps"].get(step, 1)


def begin_at(bench, power, shape):
    """Brings the disks to where the installation begins, each time again."""
    return installed_again_and_again(bench, power, OLD) if shape == AGAIN else bench.blank


def undisturbed(table, lab, iso, shape):
    """The picture of a run that nobody disturbs; made once, with how long each step took."""
    for row in table.rows(undisturbed=shape):
        return row["picture"]
    steps, started = {}, time.monotonic()
    with bench_at_power(lab, iso, DISKS_OF.get(shape, shape), "undisturbed") as (bench, power):
        bench.start()
        begin_at(bench, power, shape)()
        for event in bench.events(TEXTS[shape], SECONDS):
            assert event.get("exit", 0) == 0 and event.get("state") != "failed", event
            if event.get("step") and event["state"] == "done":
                steps[event["step"]] = event["seconds"]
        picture = install_whole(bench, shape, TEXTS[shape])
    table.add({"undisturbed": shape, "steps": steps, "picture": picture})
    print(f"{shape}: undisturbed, {time.monotonic() - started:.0f} s", flush=True)
    return picture


def kill_all(kills, shape):
    """The whole installation; of a plain one that has a mirror, a disk's replacement, too."""
    begin = begin_at(kills.bench, kills.power, shape)
    begin()
    kills.take([step["id"] for step in kills.bench.steps(TEXTS[shape])], begin)
    if shape not in SHAPES or SHAPES[shape][1] == 1:
        return
    kills.replacement()
    kills.whole()


def open_table(long_table, kernel):
    return long_table(os.path.join(LOGS, f"kill-points-{kernel}.jsonl"), COLUMNS, PROGRAM)


# Those of one shape are far from each other: side by side (side_by_side.py) the second finds what the first has learnt.
@pytest.mark.parametrize("kernel, shape", CASES, indirect=["kernel"])
@pytest.mark.parametrize("how", list(PLACES))
def test_killed_anywhere(lab, built_iso, long_table, kernel, shape, how):
    table = open_table(long_table, kernel)
    if table.has(whole=True, whole_shape=shape, whole_how=how):
        return  # shown before, all of it: the summary has the table
    wanted = undisturbed(table, lab, built_iso, shape)
    print(f"RF_KILL_SEED={SEED}", flush=True)
    with bench_at_power(lab, built_iso, DISKS_OF.get(shape, shape), "bench") as (bench, power):
        others = checksum(bench.disk(OTHER).path)
        bench.start()
        kills = KillsDuring(bench, power, table, shape, how, wanted, TEXTS[shape])
        kill_all(kills, shape)
        bench.stop()
        assert checksum(bench.disk(OTHER).path) == others, "a disk that no profile means was written to"
    assert not kills.wrong, kills.said()
    kills.all_shown()


def test_they_are_enough(long_table):
    """Of all shapes together, when all of them were shown."""
    table = open_table(long_table, UML)
    if not all(table.has(whole_shape=shape, whole_how=how) for shape in TEXTS for how in PLACES):
        pytest.skip("not all were shown yet")
    assert len({(row["shape"], row["how"], row["point"]) for row in table.rows(failed=None) if "point" in row}) >= ENOUGH

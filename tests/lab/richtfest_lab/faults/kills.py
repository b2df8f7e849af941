# SPDX-License-Identifier: GPL-3.0-or-later
"""An installation that is killed over and over, on a Bench of any kind: at each place around each step of its plan, and of a disk's replacement.

Each run takes up what the one before has left, so one installation serves for many points, and is compared at its end. Steps run side by side, though: one that
was done before its turn came is killed in the next installation. Where one does not end as it should, each of its points gets an installation of its own."""

import itertools
import os
import random
import re
import time

from richtfest_lab.benches.installation import KILLED, difference, section
from richtfest_lab.errors import LabError, gist
from richtfest_lab.faults.powered import SECONDS
from richtfest_lab.faults.sample import one_in, sample

DURING = "during"  # no place that the program knows: whoever follows its events cuts the power
# With the power gone, "before" a step is what "after" the one before it was, and "probed" has written nothing either.
PLACES = {"process": ("before", "probed", "applied", "after"), "power": (DURING, "applied", "after")}
LOOKS = ("before", "probed")  # the step is still to be done then
FIRST_FILE, LAST = "root/unpack", "mark"
DISKS = ("signatures", "partitions", "arrays", "volumes")  # of a picture: what is there before the first file
WHOLE = (*DISKS, "boot", "system", "images")
REPLACED = "RF-D0"
SEED = int(os.environ.get("RF_KILL_SEED") or random.SystemRandom().randrange(2**31))
ONLY = os.environ.get("RF_KILL_ONLY", "")  # a regular expression: these points ("partition/1:after") and no others
MANY = 5  # installations that go wrong, and whoever looks into them has enough to do
COLUMNS = {"shape": "storage", "how": "killed", "point": "at", "seconds": "after (s)", "loss": "requests since the last flush", "failed": "failed"}

SIDE_BY_SIDE = re.compile(r"(?:partition|array|replace|boot)/|filesystem/esp-")
# What md copies from one member to the others takes the time and the room of everybody, and nobody waits for it here.
SLOWLY = "modprobe md_mod; for limit in min max; do echo 1000 >/proc/sys/dev/raid/speed_limit_$limit; done"


def without_marks(text):
    """Partitions as they are before the commit point."""
    return text.replace(" 0x4 ", "  ")


def in_turn(steps, places):
    """All points, in the order in which one installation comes to most of them: what is done quickly beside others comes first, and of those that run side by side
    each is looked at before the first of them works."""
    esps = [step for step in steps if step.startswith("filesystem/esp-")]
    others = [step for step in steps if step not in esps]
    place = next((index for index, step in enumerate(others) if re.match("(?:array|replace)/", step)), 0)
    groups = itertools.groupby([*others[:place], *esps, *others[place:]], lambda step: (SIDE_BY_SIDE.match(step) or re.match(".*", step)).group())
    return [f"{step}:{where}" for group in (list(found) for _, found in groups) for where in places for step in group]


class Kills:
    """One machine, whose installation is killed over and over."""

    def __init__(self, bench, power, table, shape, how, wanted, text):
        self.bench, self.power, self.table, self.shape, self.how, self.wanted, self.text = bench, power, table, shape, how, wanted, text
        self.name = shape  # in the table
        self.disks = ()  # the steps before the first file
        self.wrong = []  # what has failed

    def points(self, steps):
        """Those that were not shown yet."""
        every = [point for point in in_turn(steps, PLACES[self.how]) if re.search(ONLY, point)]
        if not ONLY:
            self.table.expect(len(every), "point", shape=self.name, how=self.how)
        return [point for point in sample(every, self.name, self.how)
                if not self.table.has(shape=self.name, how=self.how, point=point, failed=None)]

    def row(self, point, **more):
        """For the table."""
        return {"shape": self.name, "how": self.how, "point": point, **more}

    def kill(self, point):
        """A run that is killed there; what is to be told of it. None: the run did not come there, and has ended well."""
        started = time.monotonic()
        code, said = self.bench.install(self.text, point, SECONDS, settle=self.how != "power")
        assert code in (0, KILLED), f"{point}: exit {code}\n{said}"
        if code == 0:
            return None
        row = self.row(point, seconds=round(time.monotonic() - started, 1))
        if self.how == "power":
            row["loss"] = self.cut(point)
        print(f"{self.name}, {self.how}: killed at {point} after {row['seconds']:.0f} s  {row.get('loss', '')}", flush=True)
        return row

    def cut(self, point):
        """The power goes now, and comes back."""
        self.power.cut(self.bench.kill)
        return self.come_back(point)

    def come_back(self, point):
        """The machine starts again; what its disks have lost."""
        self.bench.power_cut()
        loss = self.power.come_back(f"{SEED}/{self.name}/{point}")
        self.bench.start()
        self.bench.run(SLOWLY)
        return str(loss)

    def to_do(self):
        """The steps that a run would come to now."""
        return {*self.bench.left(self.text), LAST}  # which is done behind the commit point, where a plan counts everything as done

    def in_a_row(self, points, rows):
        """One installation that is killed at each of them that it comes to; adds to `rows`."""
        done = set()
        for point in points:
            step, place = point.rsplit(":", 1)
            if rows and (step in done or step not in self.to_do()):
                continue
            row = self.kill(point)
            if not row:
                assert rows, f"{point}: the run has ended without coming there"
                return
            rows.append(row)
            if place not in LOOKS:
                done.add(step)

    def same(self, *sections, change=lambda text: text):
        """Nothing but what an undisturbed run makes, as far as these sections tell."""
        found = self.bench.picture(*sections)
        lines = "\n".join(difference(change(section(self.wanted, name)), change(section(found, name))) for name in sections)
        assert not lines.strip(), f"there is not what an undisturbed run makes:\n{lines}"

    def finish(self):
        """A run that is left alone; nothing is left to do."""
        code, said = self.bench.install(self.text, seconds=SECONDS)
        assert code == 0, said
        assert not self.bench.left(self.text), self.bench.left(self.text)

    def end(self, rows):
        """The installation comes to its end, and is compared; where only its disks were disturbed, these are."""
        if not {row["point"].rsplit(":", 1)[0] for row in rows} <= set(self.disks):
            self.finish()
            self.same(*WHOLE)
            return
        code, said = self.bench.install(self.text, f"{FIRST_FILE}:before", SECONDS)
        assert code == KILLED, f"exit {code}\n{said}"
        self.same(*DISKS, change=without_marks)

    def attempt(self, points, begin):
        """(rows of those that the installation was killed at, what went wrong or None)."""
        rows = []
        try:
            begin()
            self.bench.run(SLOWLY)
            self.in_a_row(points, rows)
            self.end(rows)
        except (AssertionError, LabError) as why:
            return rows, why
        return rows, None

    def note(self, points, why):
        """It is said, and the others are shown all the same."""
        where = points[0] if len(points) == 1 else f"{points[0]} … {points[-1]}, {len(points)} in a row"
        self.wrong.append(f"RF_KILL_SEED={SEED}, {self.name}, {self.how}, {where}:\n{why}")
        print(self.wrong[-1], flush=True)
        self.table.add(self.row(where, failed=gist(why)))
        assert len(self.wrong) < MANY, self.said()
        self.power.cut(lambda: None)  # the run may still be at work
        self.come_back("begin anew")

    def said(self):
        """All that went wrong."""
        return "\n\n".join(self.wrong)

    def show(self, points, begin):
        """All of them, each installation beginning anew."""
        waiting = [points]
        while waiting:
            points = waiting.pop(0)
            if not points:
                continue
            rows, why = self.attempt(points, begin)
            shown = [row["point"] for row in rows] or points[:1]
            waiting.append([point for point in points if point not in shown])
            if not why:
                self.table.add(*rows)
                continue
            self.note(shown, why)
            if len(shown) > 1:
                waiting = [*([point] for point in shown), *waiting]

    def take(self, steps, begin=None):
        """All of an installation. `begin`: brings the disks to where it begins; else they are blank."""
        assert steps[0] == "medium" and steps[-1] == LAST, steps
        self.disks = steps[:steps.index(FIRST_FILE)]
        self.show(self.points(steps), begin or self.bench.blank)

    def lose_a_disk(self):
        """One disk of the finished installation is a blank one."""
        self.finish()
        self.bench.blank(REPLACED)

    def replacement(self):
        """The same while a blank disk is made a member again. The arrays are still filling it when the next one begins; that they come to their end is seen once,
        behind the last."""
        self.name, self.disks = f"{self.shape}, a disk replaced", ()
        if self.table.is_complete(shape=self.name, how=self.how):
            return
        # A parity array that loses a disk during the resync after a power cut is both dirty and degraded.
        self.finish()
        self.bench.wait_filled()
        self.lose_a_disk()
        self.show(self.points(self.bench.left(self.text)), self.lose_a_disk)

    def all_shown(self):
        """Nothing of it is done again."""
        if not ONLY and one_in() == 1:
            self.table.add({"whole": True, "whole_shape": self.shape, "whole_how": self.how})

    def whole(self):
        """When the arrays have nothing more to copy."""
        self.finish()
        self.bench.wait_filled()
        self.same(*WHOLE, "members")

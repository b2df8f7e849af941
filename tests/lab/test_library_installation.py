# SPDX-License-Identifier: GPL-3.0-or-later
"""The scripts and seeds of the tests that cut installations off, as far as they can be tried without a machine."""

import os
import subprocess

import pytest

import test_io_faults
import test_power_cuts
from richtfest_lab.benches import installation, uml
from richtfest_lab.faults import kills as kills_of
from richtfest_lab.faults.kills import Kills

pytestmark = pytest.mark.long

PICTURE = "[arrays]\nMD_LEVEL=raid1\n0\n[boot]\nRF-D0 esp 12  ./a\n[images]\n. d\n"
STEPS = ["medium", "partition/1", "array/system", "root/unpack", "state", "boot/1", "mark"]


@pytest.mark.parametrize("script", [*(installation.PRELUDE + text for text in installation.SECTIONS.values()), installation.BLANK,
                                    kills_of.SLOWLY, uml.INIT, uml.PREPARE, uml.UDEV])
def test_scripts_can_be_read(script):
    done = subprocess.run(["dash", "-n"], input=script, text=True, capture_output=True, check=False)
    assert done.returncode == 0, done.stderr


def test_sections_of_a_picture():
    assert installation.section(PICTURE, "arrays") == "[arrays]\nMD_LEVEL=raid1\n0"
    assert installation.section(PICTURE, "images").startswith("[images]\n. d")
    with pytest.raises(ValueError):
        installation.section(PICTURE, "system")


def test_a_difference_is_said_by_its_lines():
    assert installation.difference(PICTURE, PICTURE) == ""
    assert "-RF-D0 esp 12  ./a" in installation.difference(PICTURE, PICTURE.replace("12", "13"))


@pytest.mark.parametrize("shape", list(installation.SHAPES))
def test_profiles_mean_the_members_and_no_other(shape, tmp_path, program):
    path = tmp_path / "p.yaml"
    path.write_text(installation.text_of(shape))
    subprocess.run([program, "check", path], check=True)
    found = installation.members(shape, str(tmp_path))
    assert [disk.size >= installation.SIZE for disk in found] == [True] * installation.SHAPES[shape][1] + [False]
    assert os.path.getsize(found[-1].path) == installation.SIZE // 3


def test_a_cut_follows_from_its_seed():
    for shape in installation.SHAPES:
        assert test_power_cuts.shape_of(test_power_cuts.new_seed(shape)) == shape
    cuts = [test_power_cuts.Cut(seed, 1000).numbers for seed in range(300)]
    assert cuts == [test_power_cuts.Cut(seed, 1000).numbers for seed in range(300)]
    assert {len(numbers) for numbers in cuts} == {1, 2} and all(1 <= number <= 1000 for numbers in cuts for number in numbers)
    assert max(map(max, cuts)) > 950 and min(map(min, cuts)) < 50


class FakeBench:
    """An installation without a machine: its steps come one after the other, but for those of `beside`, which are done together."""

    def __init__(self, steps, beside=()):
        self.every, self.beside, self.done, self.asked, self.broken_by = steps, beside, set(), [], None

    def install(self, _text, stop="", _seconds=0, seconds=0, settle=True):
        self.asked.append(stop)
        where, _, place = stop.rpartition(":")
        for step in self.every:
            was_done = step in self.done
            if {step, where} <= set(self.beside) and step != where:
                continue
            if step == where and (place == "before" or not was_done):
                if place in ("applied", "after"):
                    self.done |= {step, *(self.beside if step in self.beside else ())}
                return installation.KILLED, ""
            self.done.add(step)
        return 0, ""

    def blank(self, only=""):
        self.asked.append(f"blank {only}".strip())
        self.done = set() if not only else self.done - set(self.beside)

    def left(self, _text):
        return [step for step in self.every if step not in self.done]

    def picture(self, *sections):
        begun = max((place for place, asked in enumerate(self.asked) if asked == "blank"), default=0)
        broken = self.broken_by in self.asked[begun:]
        return "".join(f"[{name}]\n{broken}\n" for name in sections)

    def run(self, _script):
        return 0, ""

    def start(self):
        self.asked.append("start")

    def power_cut(self):
        self.asked.append("cut")


class FakeTable:
    """As much of a table as Kills needs."""

    def __init__(self, shown=()):
        self.shown, self.failed, self.expected = list(shown), [], []

    def has(self, point, **_):
        return point in self.shown

    def add(self, *rows):
        for row in rows:
            (self.failed if row.get("failed") else self.shown).append(row["point"])

    def expect(self, count, _key, **_group):
        self.expected.append(count)

    def is_complete(self, **_):
        return False


WANTED = "".join(f"[{name}]\nFalse\n" for name in installation.SECTIONS)
PLACES = ("before", "probed", "applied", "after")


class FakePower:
    """As much of the current as Kills needs."""

    def cut(self, then):
        then()

    def come_back(self, _seed):
        return "nothing"


def kills(bench, table):
    return Kills(bench, FakePower(), table, "single", "process", WANTED, installation.text_of("single"))


def installations(asked):
    """What was asked of the bench, one list for each time that it began with blank disks."""
    return [group.split() for group in " ".join(asked).split("blank") if group.strip()]


def test_each_point_of_the_plan_is_killed_at_once():
    bench, table = FakeBench(STEPS), FakeTable()
    kills(bench, table).take(STEPS)
    every = {f"{step}:{place}" for step in STEPS for place in PLACES}
    assert set(table.shown) == every and len(table.shown) == len(every) and table.expected == [len(every)]
    first, second = installations(bench.asked)
    assert first == [f"{step}:{place}" for step in STEPS for place in PLACES[:3]]
    assert second == [f"{step}:after" for step in STEPS]


def test_a_step_that_was_done_beside_another_one_has_its_turn_in_the_next_installation():
    steps = ["medium", "partition/1", "partition/2", "root/unpack", "mark"]
    bench, table = FakeBench(steps, ("partition/1", "partition/2")), FakeTable()
    kills(bench, table).take(steps)
    assert len(set(table.shown)) == len(table.shown) == 20 and not table.failed
    first = installations(bench.asked)[0]
    assert first[3:8] == ["partition/1:before", "partition/2:before", "partition/1:probed", "partition/2:probed", "partition/1:applied"]
    assert first[8] == "root/unpack:before"


def test_a_disk_is_blank_again_for_its_replacement():
    steps = ["medium", "partition/1", "replace/data", "mark"]
    bench, table = FakeBench(steps, ("partition/1", "replace/data")), FakeTable()
    made = kills(bench, table)
    made.replacement()
    assert len(table.shown) == 8 and made.name == "single, a disk replaced"
    assert "blank RF-D0" in bench.asked and "blank" not in bench.asked


def test_a_point_that_breaks_an_installation_is_found_and_the_others_are_shown():
    bench, table = FakeBench(STEPS), FakeTable()
    bench.broken_by = "state:probed"
    made = kills(bench, table)
    made.take(STEPS)
    assert len(set(table.shown)) == 4 * len(STEPS) - 1 and "state:probed" not in table.shown
    assert table.failed == [f"medium:before … mark:applied, {3 * len(STEPS)} in a row", "state:probed"]
    assert "state:probed" in made.said()


def test_what_was_shown_is_not_killed_again():
    bench = FakeBench(STEPS)
    kills(bench, FakeTable(f"{step}:{place}" for step in STEPS for place in PLACES)).take(STEPS)
    assert bench.asked == []


def test_an_archive_loses_the_modules_of_another_kernel():
    kept = uml.archived("usr/bin/dash", b"12345", 0o100755), uml.archived("usr/lib/modules", b"", 0o40755)
    other = uml.archived("usr/lib/modules/6.12.1/loop.ko", b"123", 0o100644)
    assert uml.without_modules(kept[0] + other + kept[1] + uml.archived("TRAILER!!!", b"", 0)) == b"".join(kept)


def test_words_that_name_a_broken_disk():
    class Named:
        def run(self, _script):
            return 0, "vdb\n"

    for said in ("disk 1 (serial RF-D0): Input/output error", "/dev/vdb3 can't be read", "mdadm: /dev/md/data: failed", "array system"):
        assert test_io_faults.names_the_disk(Named(), said), said
    for said in ("Input/output error", "vdc3 is away", "the medium"):
        assert not test_io_faults.names_the_disk(Named(), said), said


def test_faults_follow_from_their_seed():
    found = [test_io_faults.fault_of(shape, phase, "write", "disk").number for _, shape in test_io_faults.CASES for phase in test_io_faults.PHASES]
    assert found == [test_io_faults.fault_of(shape, phase, "write", "disk").number for _, shape in test_io_faults.CASES
                     for phase in test_io_faults.PHASES]
    assert len(set(found)) > 2

# SPDX-License-Identifier: GPL-3.0-or-later
"""Disks that break in the middle of an installation: at the nth read, write or flush of each of its phases, a sector that stays bad or the whole
disk. Either the installation continues without what is broken, and says so, or it stops, says which disk it is, and leaves nothing half bootable.
When the disk is whole again, the next run makes what an undisturbed one makes.

n follows from a seed, which is printed; RF_FAULT_SEED=N takes that one. What was shown stands in a file beside the logs,
and is not shown again for the same ISO."""

import os
import random
import re
import time

import pytest

from richtfest_lab.benches.installation import KILLED, OTHER, difference, section, text_of
from richtfest_lab.benches.workbench import PROGRAM
from richtfest_lab.errors import LabError, gist
from richtfest_lab.faults.power import Fault
from richtfest_lab.faults.powered import QEMU, SECONDS, UML, bench_at_power, install_whole, undisturbed
from richtfest_lab.faults.sample import sample
from richtfest_lab.suite import LOGS
from richtfest_lab.vm.disks import checksum

pytestmark = pytest.mark.long

# virtio: the kernel hears of an error at once. A disk behind SCSI is asked several times, which takes minutes where it is dead.
BUS = "virtio-blk"
BAD_MACHINE, FAILED = 2, 3  # the program's exit codes: a disk that can't be read at all is no disk for a node
CASES = ((UML, "single"), (UML, "raid1x2"), (UML, "raid5x3"), (QEMU, "raid1x2"))
PHASES = ("partition/1", "array/data", "volume/images", "filesystem/system", "root/unpack", "payload", "boot/1")
NUMBERS = {"read": (1, 2, 5, 20), "write": (1, 5, 20, 100, 400), "flush": (1, 2, 4)}
LAST, STOPPED = "mark", "stopped"
ASSEMBLE = "mdadm --assemble --scan --run --homehost=any --config=partitions; vgchange -ay; udevadm settle"
FAULTS = (("read", "sector"), ("write", "sector"), ("write", "disk"), ("flush", "sector"))
SEED = int(os.environ.get("RF_FAULT_SEED") or random.SystemRandom().randrange(2**31))
DEGRADED, PATCHY = re.compile(r"continues without \S+"), re.compile(r"has an incomplete copy on \S+")
MANY = 3  # faults of a phase that go wrong, and whoever looks into them has enough to do
COLUMNS = {
    "shape": "storage", "phase": "from", "fault": "fault", "hit": "at byte", "outcome": "outcome", "words": "said", "seconds": "whole again after (s)",
    "failed": "failed",
}


def fault_of(shape, phase, kind, what):
    """Its number, by the seed."""
    dice = random.Random(f"{SEED}/{shape}/{phase}/{kind}/{what}")
    return Fault("d0", kind, dice.choice(NUMBERS[kind]), what)


def names_the_disk(bench, said):
    """By its serial number, by its kernel's name, or by that of a partition or an array on it."""
    name = bench.run("lsblk -dnro NAME,SERIAL | sed -n 's/ RF-D0$//p'")[1].strip()
    return "RF-D0" in said or bool(re.search(rf"\b{name}\d*\b|\bmd/?(?:\d+|system|data)\b|array (?:system|data)", said))


def last_words(said):
    """What a person reads at the end, but for how far something was."""
    lines = [line for line in said.splitlines() if line.strip() and not re.search(r"\(\d+ %\)", line)]
    return "\n".join(lines[-12:])


def lines_of(picture, serial):
    """What its section `boot` says of a disk."""
    return [line for line in section(picture, "boot").splitlines() if line.startswith(f"{serial} ")]


def restart(bench, power):
    """The disk is whole again, with what it holds, and nobody remembers what should be on it."""
    bench.power_cut()
    power.heal()
    bench.start()


def check_nothing_half(bench, wanted, said):
    """A disk that says that it boots does, from the bytes, and what it boots is whole."""
    marked = bench.marked()
    for serial in marked:
        found = bench.picture("boot", only=serial)
        assert lines_of(found, serial) == lines_of(wanted, serial), f"{serial} says that it boots\n{said}\n{found}"
    if marked:
        bench.run(ASSEMBLE, check=False)
        found = bench.picture("system", "images")
        lines = "".join(difference(section(wanted, name), section(found, name)) for name in ("system", "images"))
        assert not lines, f"{marked} would boot half a server\n{said}\n{lines}"


def degraded(bench):
    """How many members the arrays lack."""
    said = bench.run("cat /sys/class/block/md*/md/degraded 2>/dev/null || true")[1]
    return sum(map(int, said.split()))


def is_patchy(bench):
    """Whether md has noted places that could not be written: GRUB does not know of them."""
    return bool(bench.run("cat /sys/class/block/md*/md/dev-*/bad_blocks 2>/dev/null || true")[1].strip())


def line_of(event):
    """As a person reads it."""
    what = event.get("title") or event.get("step")
    return ": ".join(filter(None, (event.get("state"), what, event.get("message"))))


def break_it(bench, power, shape, phase, fault):
    """An installation from blank disks, whose disk breaks at the nth request from that phase's beginning on: (exit code, what it said)."""
    lines = []
    for event in bench.events(text_of(shape), SECONDS):
        if event.get("step") == phase and event.get("state") == "started":
            power.fail(fault)
            bench.tell("echo 3 >/proc/sys/vm/drop_caches")  # what is read comes from the disks
        if event.get("message") or event.get("state") != "progress":
            lines.append(line_of(event))
    bench.run("udevadm settle", check=False)
    return event["exit"], "\n".join(filter(None, lines))


def break_somewhere(bench, power, shape, phase, fault):
    """The same; a number that no request has is tried again with a smaller one."""
    while True:
        code, said = break_it(bench, power, shape, phase, fault)
        if fault.where or fault.number == 1:
            return code, said
        assert code == 0, said
        power.heal()
        bench.blank()
        fault.number, fault.seen = max(fault.number // 5, 1), 0


def judge(bench, fault, code, said):
    """What came of it, in a word; whoever was told to replace a disk was told which."""
    if not fault.where:
        assert code == 0, said
        return "not reached"
    if code != 0:
        assert code in (FAILED, BAD_MACHINE), f"exit {code}\n{said}"
        assert names_the_disk(bench, last_words(said)), f"which disk?\n{said}"
        return STOPPED
    lacking = degraded(bench)
    if lacking:
        assert DEGRADED.search(said) and names_the_disk(bench, said), f"arrays lack {lacking} members, and nobody was told\n{said}"
        return "went on degraded"
    if is_patchy(bench):
        assert PATCHY.search(said) and names_the_disk(bench, said), f"places could not be written, and nobody was told\n{said}"
        return "went on, but for some places"
    return "went on whole"


def mend(bench, shape):
    """The picture of what the next run makes."""
    code, said = bench.install(text_of(shape), f"{LAST}:before", SECONDS)
    if code == FAILED and shape == "single" and is_patchy(bench):  # md no longer reads a block that it could not write
        assert PATCHY.search(said) and names_the_disk(bench, said) and not bench.marked(), said
        bench.blank()
        return install_whole(bench, shape)
    assert code == KILLED, said
    bench.scrub()
    if "(F)" in bench.run("cat /proc/mdstat")[1]:  # it has written down its own failure: named, and left to a person (docs/how-to/replace-a-disk.md)
        said = bench.install(text_of(shape), seconds=SECONDS)[1]
        assert DEGRADED.search(said), said
        bench.run("set -e; for name in system data; do mdadm /dev/md/$name --remove failed; done")
    return install_whole(bench, shape)


def show(lab, iso, shape, phase, fault, wanted):
    """One fault, and its end: what is to be told of it."""
    started = time.monotonic()
    name = re.sub(r"\W", "-", f"fault-{shape}-{phase}-{fault.kind}-{fault.what}")
    with bench_at_power(lab, iso, shape, name, BUS) as (bench, power):
        others = checksum(bench.disk(OTHER).path)
        bench.start()
        code, said = break_somewhere(bench, power, shape, phase, fault)
        outcome = judge(bench, fault, code, said)
        print(f"RF_FAULT_SEED={SEED}: {shape}, {phase}, {fault}: {outcome}", flush=True)
        restart(bench, power)
        if outcome == STOPPED:
            check_nothing_half(bench, wanted, said)
        found = mend(bench, shape)
        bench.stop()
        assert not difference(wanted, found), f"{fault}, {outcome}\n{said}\n{difference(wanted, found)}"
        assert checksum(bench.disk(OTHER).path) == others, "a disk that no profile means was written to"
    return {"fault": str(fault), "hit": fault.where[0] if fault.where else None, "outcome": outcome, "words": last_words(said).splitlines()[-1][:100],
            "seconds": round(time.monotonic() - started, 1)}


# Those of one shape are far from each other: side by side (side_by_side.py) the second finds what the first has learnt.
@pytest.mark.parametrize("kernel, shape", CASES, indirect=["kernel"])
@pytest.mark.parametrize("phase", PHASES)
def test_a_disk_breaks(lab, built_iso, long_table, kernel, shape, phase):
    """One fault that goes wrong does not keep the others from being shown."""
    table, wrong = long_table(os.path.join(LOGS, f"io-faults-{kernel}.jsonl"), COLUMNS, PROGRAM), []
    table.expect(len(FAULTS), "which", shape=shape, phase=phase)
    for kind, what in sample(FAULTS, kernel, shape, phase):
        row = {"shape": shape, "phase": phase, "which": f"{kind}, {what}"}
        if table.has(**row, failed=None) or len(wrong) == MANY:
            continue
        wanted, fault = undisturbed(table, lab, built_iso, shape, BUS)["picture"], fault_of(shape, phase, kind, what)
        try:
            table.add({**row, **show(lab, built_iso, shape, phase, fault, wanted)})
        except (AssertionError, LabError) as why:
            wrong.append(f"RF_FAULT_SEED={SEED}, {shape}, {phase}, {fault}\n{why}")
            print(wrong[-1], flush=True)
            table.add({**row, "fault": str(fault), "failed": gist(why)})
    assert not wrong, "\n\n".join(wrong)

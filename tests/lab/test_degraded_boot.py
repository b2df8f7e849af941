# SPDX-License-Identifier: GPL-3.0-or-later
"""Every disk boots: a node of each level is installed once by the real ISO; then each set of its disks is taken out, and what is left is started by
BIOS, by UEFI, and by UEFI whose variables are new. Where the data survives there is a node that says of itself what it lacks, with what was written
to its images' volume. Where it does not, one line on the console says so, and nothing hangs.

Lost variables change the way to the kernel and nothing behind it: of each level one such start is followed up to the node, the others until the node's own initrd
has found what is left. What a node says of lost data does not depend on its firmware: those sets take turns.

Each start works on overlays (kept.py). What was shown stands in a file beside the logs: an evening that was cut short goes on."""

import functools
import json
import os
import re
import shutil
import time

import pytest

from richtfest_lab.errors import LabError
from richtfest_lab.faults.degraded import LEVELS, removals, role
from richtfest_lab.faults.sample import sample
from richtfest_lab.inputs import profile
from richtfest_lab.nodes import kept, small
from richtfest_lab.suite import KEPT, LOGS
from richtfest_lab.vm.disks import GB, overlay

pytestmark = pytest.mark.long

SIZE = 24 * GB
FIRMWARE = ("bios", "uefi", "uefi-new")  # the last: variables as they leave the factory
BOOT_SECONDS, SYNC_SECONDS = 900, 1800
ENOUGH = 2  # starts that went wrong: the next ones would only take their time
MARK = "/var/lib/libvirt/images/mark"
COLUMNS = {"level": "level", "gone": "without members", "firmware": "firmware", "survives": "data survives", "said": "says", "seconds": "after (s)"}
LOST = r"array \S+ is not running: too few members are available.*"
FOUND = r"richtfest: waiting for a missing member of the system array"
# In one login, which takes an emulated machine longer than all of it. A line each, and then the status.
LOOK = f"""echo $(findmnt -no FSTYPE {os.path.dirname(MARK)}); echo $(sha256sum --check {MARK}.sum 2>&1)
echo $(systemctl --failed --no-legend --plain); richtfest status --json || true
"""


def profile_text(name, shipped_profile, key, report):
    """Without guests, for disks of this size."""
    level, count = LEVELS[name]
    text = profile.for_lab(shipped_profile, key, report).remove("guests")
    profile.shrink(text, cores=kept.CORES, memory=small.MEMORY, storage=SIZE)
    return text.set("storage.disks.count", count).set("storage.level", level).text


def wait_synced(node):
    """An array that was not compared yet may not lose a member: it would be dirty and degraded at once. md would give way to whoever asks."""
    node.sudo("sh -c 'echo 1000000 >/proc/sys/dev/raid/speed_limit_min'")
    deadline = time.monotonic() + SYNC_SECONDS
    while re.search("resync|recovery|reshape", node.ssh("cat /proc/mdstat").stdout):
        assert time.monotonic() < deadline, node.ssh("cat /proc/mdstat").stdout
        time.sleep(5)


def furnish(node):
    """A file on its images' volume."""
    node.sudo(f"sh -c 'dd if=/dev/urandom of={MARK} bs=1M count=16 conv=fsync status=none; cd /; sha256sum {MARK} >{MARK}.sum; sync'")
    wait_synced(node)
    node.sudo("richtfest status")


def installed_level(name, lab, built_iso, program, shipped_profile):
    """`with …as level`: the Kept node."""
    level = kept.Kept(os.path.join(KEPT, name), LEVELS[name][1], SIZE)
    return level.taken(lab, built_iso, program, functools.partial(profile_text, name, shipped_profile), furnish)


def start_without(lab, level, gone, firmware):
    """The machine, with what is left."""
    name = f"without-{''.join(map(str, gone))}-{firmware}"
    folder = lab.path(name)
    os.makedirs(folder)
    if firmware == "uefi":
        shutil.copyfile(level.path("vars.fd"), os.path.join(folder, "vars.fd"))
    left = [overlay(disk, folder) for disk in level.disks() if role(disk.path) not in gone]
    return lab.start(level.spec(left, name, firmware=firmware.partition("-")[0]))


def arrays_of(status):
    """{name: (working members, state)}."""
    return {array["name"]: (array["working"], array["state"]) for array in status["arrays"]}


def look(node):
    """(the file system at the images' place, what sha256sum says of the file there, failed units, the status)."""
    *lines, status = node.sudo("sh", input=LOOK, timeout=BOOT_SECONDS).stdout.split("\n", 3)
    return *lines, json.loads(status)


def check_degraded(node, level, gone):
    """It works, with its data, and says what it lacks. In a few words."""
    left = level.count - len(gone)
    _, mark, failed, status = look(node)
    assert arrays_of(status) == {"system": (left, "degraded"), "data": (left, "degraded")}, status["arrays"]
    assert status["healthy"] is False and status["last_run"]["state"] == "done", status
    boots = [disk["boots"] for disk in status["disks"]]
    assert boots.count(True) == left and boots.count(False) == len(gone), status["disks"]
    assert mark == f"{MARK}: OK" and not failed, (mark, failed)
    return f"degraded, {left} of {level.count}"


def check_lost(node, level, gone):
    """The node is there for its admin, and no file system pretends to be the images'."""
    left = level.count - len(gone)
    images, _, _, status = look(node)
    arrays = arrays_of(status)
    assert arrays["system"] == (left, "degraded"), status["arrays"]
    assert arrays.get("data", (0, "inactive"))[1] in ("inactive", "broken"), status["arrays"]
    assert status["healthy"] is False, status
    assert images != "xfs"
    said = re.search(LOST, node.machine.console.text())
    assert said, f"nobody is told on the console\n{node.machine.console.tail(60)}"
    return said.group(0)[:80]


def check_node(lab, machine, level, gone, survives, reports):
    """What it says of itself."""
    reports.wait_run_end(1, BOOT_SECONDS, lab.trouble, allow_failed=not survives)
    node = level.admin_at(machine)
    return (check_degraded if survives else check_lost)(node, level, gone)


def check_initrd(machine):
    """Firmware, shim and GRUB have found the node's kernel."""
    machine.console.wait_for(FOUND, BOOT_SECONDS)
    return "its initrd has found the rest"


def show(lab, level, gone, survives, firmware):
    """One start. Of one that goes wrong the console's log stays."""
    with level.site(lab) as site:
        machine = start_without(lab, level, gone, firmware)
        try:
            whole_way = firmware != "uefi-new" or gone == (0,)
            said = check_node(lab, machine, level, gone, survives, site.reports) if whole_way else check_initrd(machine)
        finally:
            lab.drop(machine)
            for disk in machine.spec.disks:
                os.unlink(disk.path)
    shutil.rmtree(machine.folder)
    return said


def matrix(name):
    """[{"gone": …, "survives": …, "firmware": …}, …]: the rows of a level."""
    return [{"level": name, "gone": ", ".join(map(str, gone)), "survives": survives, "firmware": firmware}
            for turn, (gone, survives) in enumerate(removals(name)) for firmware in (FIRMWARE if survives else [FIRMWARE[turn % 2]])]


def show_all(lab, table, level, todo):
    """What went wrong."""
    wrong = []
    for row in todo:
        started = time.monotonic()
        gone = tuple(map(int, row["gone"].split(", ")))
        try:
            said = show(lab, level, gone, row["survives"], row["firmware"])
        except (AssertionError, LabError) as why:
            wrong.append(f"{row['level']} without {row['gone']}, {row['firmware']}: {why}")
            print(wrong[-1], flush=True)
            if len(wrong) == ENOUGH:
                break
            continue
        table.add({**row, "said": said, "seconds": round(time.monotonic() - started, 1)})
    return wrong


@pytest.mark.parametrize("name", list(LEVELS))
@pytest.mark.parametrize("firmware", FIRMWARE)
def test_what_is_left_boots(lab, long_table, built_iso, program, shipped_profile, name, firmware):
    table = long_table(os.path.join(LOGS, "degraded-boots.jsonl"), COLUMNS)
    rows = [row for row in matrix(name) if row["firmware"] == firmware]
    table.expect(len(rows), "gone", level=name, firmware=firmware)
    todo = [row for row in sample(rows, name, firmware) if not table.has(**row)]
    if todo:
        with installed_level(name, lab, built_iso, program, shipped_profile) as level:
            wrong = show_all(lab, table, level, todo)
        assert not wrong, "\n\n".join(wrong)


def test_the_matrix_is_whole():
    """58 starts that must succeed, by BIOS and UEFI; the same by UEFI with new variables."""
    rows = [row for name in LEVELS for row in matrix(name) if row["survives"]]
    assert sum(row["firmware"] != "uefi-new" for row in rows) == 58 and len(rows) == 87

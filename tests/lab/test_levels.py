# SPDX-License-Identifier: GPL-3.0-or-later
"""Each RAID level with real disks, mdadm, lvm and file systems: made as the plan says, without a question and without a name that is not
ours; found again by the next run, and after a power cut; and degraded as far as the level survives it."""

import os
import re
import time

import pytest

from richtfest_lab.benches.installation import KILLED, profile_of
from richtfest_lab.faults.powered import QEMU, SECONDS, UML, bench_with
from richtfest_lab.vm.disks import GB, Disk

pytestmark = pytest.mark.long

# {name: (level, members, more lines below storage, mdadm's word for the level, how many of `data` may go)}
LEVELS = {
    "single": ("single", 1, {}, "raid1", 0),
    "raid1x2": ("raid1", 2, {}, "raid1", 1),
    "raid1x3": ("raid1", 3, {}, "raid1", 2),
    "raid5x3": ("raid5", 3, {}, "raid5", 1),
    "raid6x4": ("raid6", 4, {}, "raid6", 2),
    "raid10x4": ("raid10", 4, {}, "raid10", 1),
    "raid10x3": ("raid10", 3, {}, "raid10", 1),
    "raid10x4-far": ("raid10", 4, {"layout": "far"}, "raid10", 1),
    "raid1x2-spare": ("raid1", 2, {"spares": 1}, "raid1", 1),
    "raid5x3-spare": ("raid5", 3, {"spares": 1}, "raid5", 1),
    "raid1x2-missing": ("raid1", 2, {"missing": 1}, "raid1", 0),
    "raid1x2-4kn": ("raid1", 2, {"sector": 4096}, "raid1", 1),
    "raid5x3-mixed": ("raid5", 3, {"sizes": (16, 20, 16)}, "raid5", 1),
}
STOP = "root/unpack:before"  # the disks are done
SIZE = 16  # GB, and whole sectors of 4096 bytes


def disks_of(count, more):
    """As many as there are to be."""
    number = count + more.get("spares", 0) - more.get("missing", 0)
    sizes = more.get("sizes", (SIZE,) * number)
    sector = more.get("sector", 512)
    return [Disk(f"d{place}", sizes[place] * GB, logical=sector, physical=sector) for place in range(number)]


def bench_of(lab, iso, count, more):
    """A workbench with these disks, blank."""
    return lab.take(bench_with(lab.kernel, iso, disks_of(count, more), lab.path("bench"), os.path.dirname(lab.folder)))


def check_arrays(bench, count, more, word):
    """Under their own names, as large as they should be, and with what they were asked for."""
    for name, level, members in (("system", "raid1", count), ("data", word, count)):
        _, said = bench.run(f"mdadm --detail --export /dev/md/{name}; cat /sys/class/block/$(basename $(readlink -f /dev/md/{name}))/md/bitmap/location")
        facts = dict(line.split("=", 1) for line in said.splitlines() if "=" in line)
        assert (facts["MD_LEVEL"], int(facts["MD_DEVICES"]), facts["MD_METADATA"]) == (level, members, "1.2"), (name, said)
        assert facts["MD_NAME"] in (name, f"any:{name}"), said
        roles = [value for key, value in facts.items() if key.endswith("_ROLE")]
        assert roles.count("spare") == more.get("spares", 0), said
        assert len(roles) == count + more.get("spares", 0) - more.get("missing", 0), said
        assert said.splitlines()[-1] not in ("none", ""), said  # a bitmap


def resyncs(bench):
    """What the arrays still have to copy."""
    return re.findall(r"(resync|recovery|reshape|check)", bench.run("cat /proc/mdstat")[1])


def cut_at_rest(bench):
    """The power goes when the parity is there and each member says so: md writes that a moment after the last write (safe_mode_delay)."""
    bench.wait_filled()
    bench.run("""members=$(lsblk -nrpo NAME,PARTLABEL | sed -n 's/ rf-data$//p')
                 while mdadm --examine $members | grep -q ' State : active'; do sleep 0.1; done""")
    bench.power_cut()


ASSEMBLE = "mdadm --assemble --scan --run --homehost=any --config=partitions"
IMAGES = "$(blkid -L rf-images)"  # which looks for itself where udev has made no link
MOUNT = f"vgchange -ay; udevadm settle; set -e; mkdir -p /run/images; mount {IMAGES} /run/images; cd /run/images"


@pytest.mark.parametrize("kernel, name", [*((UML, name) for name in LEVELS), (QEMU, "raid1x2-4kn")], indirect=["kernel"])
@pytest.mark.usefixtures("kernel")
def test_a_level_is_made_found_and_survives(lab, built_iso, name):
    level, count, more, word, lost = LEVELS[name]
    text, bench = profile_of(level, count, more), bench_of(lab, built_iso, count, more)
    code, said = bench.install(text, STOP, SECONDS)
    assert code == KILLED, said
    check_arrays(bench, count, more, word)
    if word not in ("raid5", "raid6"):
        assert not resyncs(bench), "an empty array needs no resync"
    bench.run(f"{MOUNT}; dd if=/dev/urandom of=mark bs=1M count=64 conv=fsync 2>/dev/null; sha256sum mark >sum; sync; cd /; umount /run/images")
    code, again = bench.install(text, STOP, SECONDS)
    assert code == KILLED and "Create array" not in again, again
    cut_at_rest(bench)
    del bench.spec.disks[:lost]
    bench.start()
    bench.run(f"{ASSEMBLE} 2>&1; {MOUNT}; sha256sum --check sum")


@pytest.mark.parametrize("kernel, name", [(UML, "raid5x3"), (UML, "raid6x4")], indirect=["kernel"])
@pytest.mark.usefixtures("kernel")
def test_parity_without_a_member_and_the_power_cut(lab, built_iso, name):
    """The kernel does not start what was written to then; the way that docs/how-to/disks.md shows does, and what was there before is whole."""
    level, count, more, _, _ = LEVELS[name]
    bench = bench_of(lab, built_iso, count, more)
    code, said = bench.install(profile_of(level, count, more), STOP, SECONDS)
    assert code == KILLED, said
    cut_at_rest(bench)
    bench.spec.disks.pop()
    bench.start()
    bench.run(f"{ASSEMBLE}; {MOUNT}; dd if=/dev/urandom of=mark bs=1M count=64 conv=fsync; sha256sum mark >sum; sync")
    bench.begin("while :; do dd if=/dev/urandom of=/run/images/more bs=1M count=200 oflag=direct conv=notrunc; done")
    time.sleep(10)
    bench.power_cut()
    bench.start()
    _, said = bench.run(f"{ASSEMBLE} 2>&1; grep -E '^md.*raid[56]' /proc/mdstat", check=False)
    assert "while not clean" in said and not re.search(r"^md\d+ : active raid[56]", said, re.MULTILINE), said
    bench.run(f"mdadm --assemble --scan --force --homehost=any --config=partitions 2>&1; {MOUNT}; sha256sum --check sum; cd /; umount /run/images; "
              f"xfs_repair -n {IMAGES}", 600)

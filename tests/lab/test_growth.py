# SPDX-License-Identifier: GPL-3.0-or-later
"""Disks that come later, with real arrays: a single disk becomes a mirror; a RAID5 moves onto one more disk, and the power goes while it does;
a lost disk's place is taken by a larger one, and by a smaller one as far as that has room. What the customer has there is compared at the end."""

import re
import time

import pytest

from richtfest_lab.benches.installation import FILL_SECONDS, Bench, profile_of
from richtfest_lab.faults.powered import SECONDS
from richtfest_lab.vm.disks import GB, Disk, allocated
from richtfest_lab.vm.machine import Spec

from test_levels import ASSEMBLE, IMAGES

pytestmark = pytest.mark.long

MB = 1000**2
SIZE = 12 * GB  # as small as a node takes: md copies every byte of it
SHOW = f"set -e; mkdir -p /run/look; udevadm settle; mount {IMAGES} /run/look; cd /run/look"
# What md copies from here on is to last until the power goes: KiB a second. The system's own copy is let go: md does one after the other on the
# same disks, in the order in which they came.
SLOWLY = "modprobe md_mod; echo 2000 >/proc/sys/dev/raid/speed_limit_min; echo 2000 >/proc/sys/dev/raid/speed_limit_max"
SYSTEM_FAST = """cd /sys/block/$(basename "$(readlink -f /dev/md/system)")/md; echo 1000000 >sync_speed_max; echo 1000000 >sync_speed_min"""


def disk(name, size=SIZE):
    """One that takes no room for the zeros that md copies to it."""
    return Disk(name, size, detect_zeroes=True)


def install(bench, text):
    """What the profile asks for, to its end."""
    code, said = bench.install(text, seconds=SECONDS)
    assert code == 0, said


def installed(lab, iso, level, count):
    """A bench with a finished installation, and a customer's data on it."""
    disks = [disk(f"d{place}") for place in range(count)]
    bench = lab.take(Bench(Spec(name="bench", cores=1, memory=1536, disks=disks, iso=iso), lab.path("bench")))
    install(bench, profile_of(level, count))
    filled(bench)
    bench.run(f"{SHOW}; dd if=/dev/urandom of=mark bs=1M count=64 conv=fsync 2>/dev/null; sha256sum mark >sum; cd /; umount /run/look; sync")
    return bench


def filled(bench):
    """Waits until md has nothing more to copy."""
    bench.wait_filled()
    assert not re.search(r"resync|recovery|reshape", bench.run("cat /proc/mdstat")[1])


def restart(bench, *come, without=()):
    """The power goes; when it is back some disks are gone, and others there."""
    bench.run("sync; sleep 2")  # md says a moment after the last write that an array is clean; one with parity needs that to start without a member
    bench.power_cut()
    bench.spec.disks = [there for there in bench.spec.disks if there.name not in without] + list(come)
    bench.start()


def check_mark(bench):
    """Read from whatever disks are there."""
    said = bench.run(f"{ASSEMBLE} 2>/dev/null; vgchange -ay >/dev/null; {SHOW}; sha256sum --check sum; cd /; umount /run/look", 300)[1]
    assert "mark: OK" in said, said


def size_of_images(bench):
    """Of their file system, in bytes."""
    return int(bench.run(f"{SHOW}; echo $(($(stat -f -c '%b * %S' .))); cd /; umount /run/look")[1].split()[-1])


def wait_reshape(bench):
    """Until md moves the data, and is far from its end."""
    deadline = time.monotonic() + FILL_SECONDS
    while True:
        said = bench.run("cat /proc/mdstat")[1]
        moved = re.search(r"reshape = +([\d.]+)%", said)
        if moved and float(moved.group(1)) > 0:
            assert float(moved.group(1)) < 50, said
            return
        assert time.monotonic() < deadline and re.search("reshape|recovery|DELAYED", said), said
        time.sleep(5)


def test_a_single_disk_becomes_a_mirror(lab, built_iso):
    bench, mirror = installed(lab, built_iso, "single", 1), profile_of("raid1", 2)
    restart(bench, disk("d1"))
    assert {"grow/system", "grow/data"} <= set(bench.left(mirror))
    install(bench, mirror)
    filled(bench)
    assert not bench.left(mirror) and bench.marked() == ["RF-D0", "RF-D1"]
    restart(bench, without=["d0"])
    check_mark(bench)


def test_the_power_goes_while_a_raid5_moves_onto_one_more_disk(lab, built_iso):
    bench, larger = installed(lab, built_iso, "raid5", 3), profile_of("raid5", 4)
    before = size_of_images(bench)
    restart(bench, disk("d3"))
    bench.run(SLOWLY)
    install(bench, larger)
    bench.run(SYSTEM_FAST)
    wait_reshape(bench)
    restart(bench)
    install(bench, larger)
    filled(bench)
    install(bench, larger)  # the room is there when all has moved
    assert not bench.left(larger)
    assert size_of_images(bench) > 1.4 * before
    restart(bench, without=["d1"])
    check_mark(bench)


def check_replaced(bench, new, lost):
    """The place of a lost disk is taken by a new one."""
    text = profile_of("raid1", 2)
    restart(bench, new, without=lost)
    assert {"replace/system", "replace/data"} <= set(bench.left(text))
    install(bench, text)
    filled(bench)
    assert not bench.left(text)


def test_lost_disks_are_replaced_by_some_of_another_size(lab, built_iso):
    """One that is too small is refused and not written to; a little smaller is no matter, and larger neither. In the end only new ones are there."""
    bench, small = installed(lab, built_iso, "raid1", 2), disk("small", SIZE - 200 * MB)
    restart(bench, small, without=["d0"])
    code, said = bench.install(profile_of("raid1", 2))
    assert code == 2 and "use a disk at least that large" in re.sub(r"\s+", " ", said), said
    assert allocated(small.path) == 0
    check_replaced(bench, disk("smaller", SIZE - 32 * MB), lost=["small"])
    check_replaced(bench, disk("larger", SIZE + 4 * GB), lost=["d1"])
    restart(bench, without=["smaller"])
    check_mark(bench)

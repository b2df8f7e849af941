# SPDX-License-Identifier: GPL-3.0-or-later
"""Installations on a bench whose current is the lab's: what the tests of power cuts, kills and broken disks share."""

import contextlib
import os
import time

from richtfest_lab.benches import small_medium
from richtfest_lab.benches.installation import OTHER, UNMOUNT, Bench, members, text_of
from richtfest_lab.benches.uml import UmlBench
from richtfest_lab.benches.workbench import THIN_MEDIUM, file_arguments
from richtfest_lab.faults.power import Power
from richtfest_lab.vm.disks import copy_sparse
from richtfest_lab.vm.machine import Spec

SECONDS = 1800  # of an installation, on a loaded host without KVM
# Whose kernel a bench has: the ISO's own in QEMU, or a user-mode Linux, which is six times as quick where QEMU has to emulate.
QEMU, UML = "qemu", "uml"


class SmallBench(Bench):
    """Its medium has a root with only what an installation touches: half of the time is unpacking the rest, and most of a disk's writes would be that."""

    def make_thin_medium(self):
        self.run(f"mkdir -p {THIN_MEDIUM} && mount -t squashfs -o ro /dev/disk/by-id/virtio-RF-SMALL {THIN_MEDIUM}")


def bench_with(kernel, iso, disks, folder, shared):
    """Not started yet. `shared`: a folder for what is made of the ISO once."""
    spec = Spec(name="bench", firmware="bios", cores=1, memory=1536, disks=disks, iso=iso)
    if kernel == UML:
        return UmlBench(spec, folder, shared)
    spec.extra = file_arguments(small_medium.image(iso, shared), "small")
    return SmallBench(spec, folder)


@contextlib.contextmanager
def bench_at_power(lab, iso, shape, name, bus="virtio-scsi"):
    """(Bench, Power) with blank disks, or those that lie in its folder; not started yet. At the end the machine stops, and its disks go where the test
    goes on well: fifty installations are more than a host has room for."""
    folder = lab.path(name)
    os.makedirs(folder, exist_ok=True)
    found = members(shape, folder, bus)
    with Power(folder, found) as power:
        bench = bench_with(lab.kernel, iso, found, folder, os.path.dirname(lab.folder))
        lab.machines.append(bench)
        try:
            yield bench, power
        finally:
            bench.stop()
    for disk in found:
        os.unlink(disk.path)


def install_whole(bench, shape, text=None):
    """To the end, and the picture of it when the arrays have nothing more to copy."""
    text = text or text_of(shape)
    code, said = bench.install(text, seconds=SECONDS)
    assert code == 0, said
    assert not bench.left(text), bench.left(text)
    bench.wait_filled()
    return bench.picture()


def copy_members(bench, power, source, target):
    """From one file of each disk to another, named by their endings, while the machine is off."""
    bench.stop()
    power.come_back("copied")  # nothing from before is left to be lost later
    for disk in bench.spec.disks:
        if disk.name != OTHER:
            copy_sparse(disk.path + source, disk.path + target)
    bench.start()


def installed_again_and_again(bench, power, text):
    """Installs it; returns what brings the disks back to that."""
    code, said = bench.install(text, seconds=SECONDS)
    assert code == 0, said
    bench.run(f"{UNMOUNT}vgchange -an; mdadm --stop --scan; sync")
    copy_members(bench, power, "", ".kept")
    return lambda: copy_members(bench, power, ".kept", "")


def undisturbed(table, lab, iso, shape, bus="virtio-scsi"):
    """What a run makes that nobody disturbs: {"picture": …, "requests": {"write": …}, …}; made once, and kept in the test's own table."""
    for row in table.rows(undisturbed=shape):
        return row
    started = time.monotonic()
    with bench_at_power(lab, iso, shape, f"undisturbed-{shape}", bus) as (bench, power):
        bench.start()
        power.count()
        code, said = bench.install(text_of(shape), seconds=SECONDS)
        assert code == 0, said
        requests = dict(power.requests)
        assert requests["flush"], "the disks are taken for some without a write cache"
        row = {"undisturbed": shape, "requests": requests, "picture": install_whole(bench, shape)}
    table.add(row)
    print(f"{shape}: {requests['write']} write requests, undisturbed; {time.monotonic() - started:.0f} s", flush=True)
    return row

# SPDX-License-Identifier: GPL-3.0-or-later
"""The power fails while md rebuilds the first slot of the system array. User-mode Linux prepares the disks with real
md; the installed boot loaders then run under real firmware, up to the point where they would start the kernel."""

import os

import pytest
from richtfest_lab.benches.installation import KILLED, SIZE, UNMOUNT, profile_of
from richtfest_lab.faults.powered import UML, bench_with
from richtfest_lab.vm.disks import Disk, overlay
from richtfest_lab.vm.machine import Spec

pytestmark = [pytest.mark.long, pytest.mark.parametrize("kernel", [UML], indirect=True)]

MD = "/sys/block/$(basename $(readlink -f /dev/md/system))/md"
MIRROR = profile_of("raid1", 2, size=SIZE)
# The first MiB holds btrfs' superblock and nothing that it points to.
FAIL_FIRST = f"echo 2048 >{MD}/sync_max; mdadm /dev/md/system --fail /dev/vda3"
REMOVE_FIRST = "until mdadm /dev/md/system --remove /dev/vda3; do sleep 1; done"
LOAD_ONLY = f"""set -e{UNMOUNT}mount -o subvolid=5 /dev/md/system /mnt
cat >/mnt/richtfest/grub.cfg <<'END'
if [ "$grub_platform" = pc ]; then serial; terminal_output serial; fi
if linux /roots/1/boot/vmlinuz; then echo KERNEL LOADED; fi
sleep 600
END
umount /mnt"""


def start_bench(lab, iso, count):
    disks = [Disk(f"d{place}", SIZE, detect_zeroes=True) for place in range(count)]
    return lab.take(bench_with(UML, iso, disks, lab.path("bench"), os.path.dirname(lab.folder)))


def install(bench, text, stop=""):
    code, output = bench.install(text, stop)
    assert code == (KILLED if stop else 0), output


def cut_during_rebuild(bench, member):
    bench.run(f"until mdadm --examine /dev/{member} | grep 'Active device 0'; do sleep 1; done")
    assert "in_sync" not in bench.run(f"cat {MD}/dev-{member}/state")[1]
    bench.power_cut()


def check_console(lab, name, disks, expected="KERNEL LOADED", **spec):
    os.makedirs(lab.path(name))
    machine = lab.start(Spec(name=name, cores=1, nics=0, disks=[overlay(d, lab.path(name)) for d in disks], **spec))
    machine.console.wait_for(expected, 120, ("grub>", "error: ", "Richtfest .*: loading"))
    lab.drop(machine)


def test_a_blank_first_disk(lab, built_iso, kernel):
    bench = start_bench(lab, built_iso, 2)
    install(bench, MIRROR)
    bench.run(f"{UNMOUNT}vgchange -an; mdadm --stop --scan; blkdiscard -f /dev/vda")
    bench.power_cut()
    bench.start()
    bench.run(f"mdadm --assemble --run /dev/md/system /dev/vdb3 && udevadm settle && echo 2048 >{MD}/sync_max")
    install(bench, MIRROR)
    bench.run(LOAD_ONLY)
    cut_during_rebuild(bench, "vda3")
    disks = bench.spec.disks
    check_console(lab, "secure-boot", disks, firmware="uefi-secure")
    check_console(lab, "bios", disks, firmware="bios")
    check_console(lab, "iso-bios", disks, firmware="bios", iso=built_iso)
    check_console(lab, "iso-uefi", disks, firmware="uefi", iso=built_iso)


def test_a_hot_spare(lab, built_iso, kernel):
    bench = start_bench(lab, built_iso, 3)
    install(bench, profile_of("raid1", 2, {"spares": 1}, SIZE))
    bench.run(LOAD_ONLY)
    bench.run(FAIL_FIRST)
    cut_during_rebuild(bench, "vdc3")
    check_console(lab, "uefi", bench.spec.disks[1:])


def test_a_readded_member_is_skipped_until_it_is_in_sync(lab, built_iso, kernel):
    bench = start_bench(lab, built_iso, 2)
    install(bench, MIRROR)
    bench.run(f"{FAIL_FIRST}; {REMOVE_FIRST}")
    bench.run(LOAD_ONLY)
    install(bench, MIRROR, "readd/system:after")
    cut_during_rebuild(bench, "vda3")
    check_console(lab, "rebuilding", bench.spec.disks, firmware="bios")
    install(bench.start(), MIRROR)
    bench.wait_filled()
    install(bench, MIRROR)
    bench.run(LOAD_ONLY)
    bench.power_cut()
    check_console(lab, "alone", bench.spec.disks[:1], firmware="bios")


def test_the_protective_mbr_under_a_bios(lab, built_iso, kernel):
    bench = start_bench(lab, built_iso, 2)
    install(bench, MIRROR, "partition/1:after")
    bench.power_cut()
    check_console(lab, "no-loader", bench.spec.disks, "No bootable device", firmware="bios",
                  extra=["-machine", "graphics=off"])
    install(bench.start(), MIRROR)
    for disk in bench.spec.disks:
        with open(disk.path, "rb") as file:
            sector = file.read(512)
        assert [(sector[record], sector[record + 4]) for record in (446, 462)] == [(0, 0xEE), (0x80, 0)]
    bench.run(LOAD_ONLY)
    bench.power_cut()
    assert not bench.start().left(MIRROR)
    bench.power_cut()
    for firmware in ("bios", "uefi"):
        check_console(lab, firmware, bench.spec.disks, firmware=firmware)

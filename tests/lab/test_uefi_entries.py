# SPDX-License-Identifier: GPL-3.0-or-later
"""UEFI boot entries with the real efibootmgr and OVMF's variable store."""

import os
import re

import pytest
from richtfest_lab.benches import small_medium
from richtfest_lab.benches.installation import SIZE, text_of
from richtfest_lab.benches.workbench import file_arguments
from richtfest_lab.faults.powered import SmallBench
from richtfest_lab.vm.disks import Disk
from richtfest_lab.vm.machine import Spec

pytestmark = pytest.mark.long

VARIABLES = "/sys/firmware/efi/efivars"


def boot_order(bench):
    """The labels, in order."""
    listing = bench.run("efibootmgr")[1]
    labels = dict(re.findall(r"^Boot(\w{4}). (.*?)\t", listing, re.MULTILINE))
    return [labels[number] for number in re.search(r"BootOrder: (\S+)", listing)[1].split(",")]


def test_entries_follow_network_boot_and_a_read_only_nvram_only_warns(lab, built_iso):
    disks = [Disk(name, SIZE, logical=4096, physical=4096) for name in ("d0", "d1")]  # such a bench boots by UEFI
    medium = file_arguments(small_medium.image(built_iso, os.path.dirname(lab.folder)), "small")
    bench = lab.take(SmallBench(Spec(cores=1, memory=1536, disks=disks, iso=built_iso, extra=medium), lab.path("b")))
    bench.run(f"mount -t efivarfs -o ro efivarfs {VARIABLES}")
    code, output = bench.install(text_of("raid1x2"))
    assert code == 0 and "cannot add a UEFI boot entry for disk 2" in output, output
    assert bench.run("od -An -tx1 -j462 -N1 /dev/sda")[1].strip() == "00"

    bench.run(f"""set -e; mount -o remount,rw {VARIABLES}
        efibootmgr --create-only --bootnum 0021 --label old --disk /dev/sda --part 2 --loader /EFI/old/shimx64.efi
        printf '\\7\\0\\0\\0\\1\\0\\0\\0\\51\\0P\\0X\\0E\\0\\0\\0\\3\\13\\45\\0' >/run/pxe  # a load option: MAC()
        head -c 33 /dev/zero >>/run/pxe; printf '\\177\\377\\4\\0' >>/run/pxe
        dd if=/run/pxe of={VARIABLES}/Boot0020-8be4df61-93ca-11d2-aa0d-00e098032b8c
        efibootmgr --bootorder 0020,0021""")
    for _ in range(2):  # the second run must write nothing
        code, output = bench.install(text_of("raid1x2"))
        assert code == 0 and "UEFI boot entry" not in output, output
        assert boot_order(bench) == ["PXE", "Richtfest disk 1", "Richtfest disk 2", "old"]
        bench.run(f"mount -o remount,ro {VARIABLES}")

# SPDX-License-Identifier: GPL-3.0-or-later
"""Disks as providers present them, with real md, LUKS, LVM and XFS: shared serial numbers, enlarged disks, 24 disks."""

import os
import re
import struct
import subprocess

import pytest
from richtfest_lab import host
from richtfest_lab.benches import uml
from richtfest_lab.benches.installation import KILLED, SIZE, UNMOUNT, profile_of
from richtfest_lab.faults.powered import SECONDS, UML, bench_with
from richtfest_lab.vm import disks
from richtfest_lab.vm.disks import GB, Disk

pytestmark = [pytest.mark.long, pytest.mark.parametrize("kernel", [UML], indirect=True)]

MOUNT = "mkdir -p /run/pool && mount LABEL=rf-images /run/pool"
WRITE = "head -c 4M /dev/urandom >/run/pool/file && sha256sum /run/pool/file >/run/pool/sum && sync"
VERIFY = "echo 1 >/proc/sys/vm/drop_caches && sha256sum --check /run/pool/sum"
STOP = f"{UNMOUNT}umount /run/pool; udevadm settle; dmsetup remove_all; mdadm --stop --scan; sync"
DATA = "/sys/block/$(basename $(readlink -f /dev/md/data))/md"
# The test has neither TPM nor admin, so it reopens the encryption with the volume key of the open mapping.
VOLUME_KEY = "dmsetup table --target crypt --showkeys"


@pytest.fixture
def start(lab, built_iso, kernel):
    shared = os.path.dirname(lab.folder)
    return lambda found: lab.take(bench_with(kernel, built_iso, found, lab.path("bench"), shared))


def blank_disks(count, **more):
    return [Disk(f"d{number}", SIZE, detect_zeroes=True, **more) for number in range(count)]


def thin_disks(count):
    """Creating a parity array zeroes its members, which would allocate raw files in full."""
    return blank_disks(count, format="qcow2")


def apply(bench, text, stop="", expect=0):
    code, said = bench.install(text, stop, SECONDS)
    assert code == (KILLED if stop else expect), f"{stop}: {said}"
    return said


def pool_size(bench):
    return int(bench.run("df -B1 --output=size /run/pool")[1].split()[-1])


def restart(bench, enlarge_by=0):
    """Brings the storage up as a booting node does."""
    mapping = bench.run(VOLUME_KEY)[1].split()
    bench.run(STOP)
    bench.stop()
    for disk in bench.spec.disks:
        subprocess.run(["qemu-img", "resize", "-q", "-f", disk.format, disk.path, f"+{enlarge_by}"], check=True)
    bench.start()
    bench.run("for part in /dev/vd?[34]; do mdadm --incremental --config=partitions $part; done; udevadm settle")
    if "crypt" in mapping:
        key = "".join(f"\\{byte:03o}" for byte in bytes.fromhex(mapping[5]))
        bench.run(f"printf '{key}' >/run/key; "
                  f"cryptsetup open --disable-keyring --volume-key-file /run/key /dev/md/data {mapping[0][:-1]}")
    bench.run(f"vgchange -ay && {MOUNT}")


def test_disks_with_one_serial_install_with_the_printed_consent(lab, start):
    found = [*blank_disks(2, serial="0"), Disk("bystander", SIZE // 3, serial="0")]
    for disk in found:
        disks.put_gpt(disk.create(lab.folder).path, "provider")
    bystander = disks.checksum(found[2].path)
    bench, text = start(found), profile_of("raid1", 2, size=SIZE)
    text += "  " + re.search(r"foreign: \{wipe: .*\}", apply(bench, text, expect=2)).group() + "\n"
    apply(bench, text)
    assert not bench.left(text)
    assert bench.run("cat /proc/mdstat")[1].count("[UU]") == 2
    assert disks.checksum(found[2].path) == bystander


def test_two_paths_to_a_disk_without_wwn_do_not_become_a_mirror(lab, start, monkeypatch):
    path = Disk("shared", SIZE).create(lab.folder).path
    exclusive = uml.blockdev

    def shared(disk):
        node = exclusive(disk)
        return {**node, "file": {**node["file"], "locking": "off"}}

    monkeypatch.setattr(uml, "blockdev", shared)
    bench = start(blank_disks(2, serial="0", path=path))
    assert "paths to one disk" in apply(bench, profile_of("raid1", 2), expect=2)
    assert "two disks claim to be disk 1" in apply(bench, profile_of("raid1", 2), expect=2)
    assert "linux_raid_member" not in bench.run("blkid")[1]


@pytest.mark.parametrize(("level", "count", "encrypted", "more", "gain"), [
    ("single", 1, False, 4000 * GB, 4000 * GB),
    ("raid1", 2, True, 140 * GB, 140 * GB),
    ("raid5", 3, False, 2 * GB, 4 * GB),
    ("raid10", 4, False, 4 * GB, 8 * GB),
], ids=["single", "raid1-encrypted", "raid5", "raid10"])
def test_enlarged_disks_are_grown_into_despite_kills(start, level, count, encrypted, more, gain):
    text = profile_of(level, count) + "  encryption: {unlock: passphrase}\n" * encrypted
    bench = start(thin_disks(count))
    apply(bench, text)
    bench.wait_filled()
    bench.run(f"{MOUNT} && {WRITE}")
    before, loaders = pool_size(bench), bench.picture("boot")
    restart(bench, more)
    steps = bench.left(text)
    layers = ["array", *["encryption"] * encrypted, "group", "volume", "filesystem"]
    assert steps == [f"grow/{name}" for name in [f"partition-{n + 1}" for n in range(count)] + layers]
    for step in steps:
        if step == "grow/array":
            bench.run(f"echo frozen >{DATA}/sync_action")  # as a killed mdadm leaves it
        apply(bench, text, f"{step}:applied")
    apply(bench, text)
    restart(bench)
    assert not bench.left(text)
    assert pool_size(bench) - before == pytest.approx(gain * 0.8, rel=0.01)
    bench.run(VERIFY)
    assert bench.picture("boot") == loaders
    assert "gpt-backup-damaged" not in bench.run("richtfest inventory")[1]


def test_growth_waits_for_a_running_check(start):
    bench, text = start(blank_disks(2)), profile_of("raid1", 2)
    apply(bench, text)
    restart(bench, 4 * GB)
    bench.run(f"cd {DATA}; echo 1024 >sync_max; echo check >sync_action")  # pauses at that sector
    assert "array data cannot grow now (check)" in apply(bench, text)
    assert bench.left(text)[0] == "grow/array"
    bench.run(f"echo idle >{DATA}/sync_action")
    before = pool_size(bench)
    apply(bench, text)
    assert pool_size(bench) > before + 3 * GB


def undo_size_in_superblock(path, partition_start, sectors):
    """Makes the member one event older, with its former size (struct mdp_superblock_1)."""
    with open(path, "r+b") as file:
        block = bytearray(os.pread(file.fileno(), 4096, partition_start + 4096))
        struct.pack_into("<Q", block, 80, sectors)
        struct.pack_into("<Q", block, 200, struct.unpack_from("<Q", block, 200)[0] - 1)
        struct.pack_into("<I", block, 216, 0)
        total = sum(struct.unpack_from(f"<{64 + struct.unpack_from('<I', block, 220)[0] // 2}I", block))
        struct.pack_into("<I", block, 216, (total + (total >> 32)) & 0xFFFFFFFF)
        os.pwrite(file.fileno(), block, partition_start + 4096)


def test_a_power_cut_between_two_superblocks_loses_nothing(start):
    bench, text = start(blank_disks(2)), profile_of("raid1", 2)
    apply(bench, text)
    bench.run(f"{MOUNT} && {WRITE}")
    before = pool_size(bench)
    kib, first = map(int, bench.run(f"cat {DATA}/component_size /sys/class/block/vda4/start")[1].split())
    restart(bench, 4 * GB)
    apply(bench, text, "grow/array:applied")
    bench.run(STOP)
    undo_size_in_superblock(bench.disk("d0").path, first * 512, kib * 2)
    bench.stop()
    bench.start()
    assert "array/data" in bench.left(text)
    apply(bench, text)
    bench.run(f"vgchange -ay && {MOUNT}")
    assert bench.run("cat /proc/mdstat")[1].count("[UU]") == 2
    apply(bench, text)
    assert pool_size(bench) > before + 3 * GB
    bench.run(VERIFY)


def test_24_members_and_a_spare(start):
    bench, text = start(thin_disks(25)), profile_of("raid6", 24, {"spares": 1})
    apply(bench, text)
    bench.run(f"{MOUNT} && {WRITE}")
    restart(bench)
    assert not bench.left(text)
    assert bench.run("cat /proc/mdstat")[1].count("[24/24]") == 2
    bench.run(f"mdadm /dev/md/data --fail /dev/vda4 /dev/vdb4 && {VERIFY} && sync")
    bench.stop()
    # A BIOS shows GRUB only some of the disks, so each member must be readable alone.
    for disk in sorted(bench.spec.disks, key=lambda disk: disk.serial)[:24]:
        raw = f"{disk.path}.raw"
        disks.flatten(disk, raw)
        command = [host.need("grub-fstest", "grub-common"), raw, "cat", "(md/system)/roots/1/boot/grub/grub.cfg"]
        assert b"menuentry" in subprocess.run(command, capture_output=True, check=True).stdout

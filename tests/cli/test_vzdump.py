# SPDX-License-Identifier: GPL-3.0-or-later
"""What `guest inspect` reads from Proxmox VE's backups and configurations. tests/lab/test_platforms.py imports them."""

import random
import runpy
import subprocess

import pytest
import yaml
from test_commands import PROFILE, TOP, run
from test_guest_inspect import assert_refused, described

VMA = runpy.run_path(TOP / "tests/lab/richtfest_lab/inputs/vma.py")
archive, SAMPLE = VMA["archive"], TOP / "tests/cli/vzdump/two-disks.vma.zst"
DISKS = {"scsi0": random.Random(1).randbytes(61 * 65536), "scsi1": bytes(70000)}
WHOLE = archive(DISKS)


def compressed(program, data):
    return subprocess.run([program, "-c"], input=data, stdout=subprocess.PIPE, check=True).stdout


def drives(found):
    return [disk["file"].rpartition(":")[2] for disk in found["disks"]]


def test_a_backup_from_proxmoxs_writer_becomes_a_valid_guest(tmp_path):
    entry = run("guest", "inspect", SAMPLE).stdout
    assert yaml.safe_load(entry) == [{
        "name": "erp", "recipe": "custom", "cores": 4, "memory": "4 GiB", "disk": "1 GiB", "mac": "52:54:00:12:34:56",
        "data_disks": [{"size": "4 MiB"}],
        "settings": {"firmware": "uefi", "drivers": "virtio-scsi", "uuid": "00000000-0000-4000-8000-000000000100",
                     "clock": "local", "hyperv": True, "port": 3389}}]
    assert ":scsi1 (vma)" in entry.splitlines()[0] and "not imported: efidisk0" in entry
    profile = {**yaml.safe_load(PROFILE.read_text()), "guests": yaml.safe_load(entry)}
    done = run("check", "-", stdin=yaml.safe_dump(profile))
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("program", ["zstd", "pzstd", "gzip", "lzop"])
def test_a_compressed_backup_is_accepted_only_if_it_is_whole(tmp_path, program):
    whole, path = compressed(program, WHOLE), tmp_path / "any name"
    assert [disk["size"] for disk in described(path, whole)["disks"]] == [len(disk) for disk in DISKS.values()]
    middle = len(whole) // 2
    assert_refused(path, whole[:middle], "truncated")
    assert_refused(path, whole[:-2], "truncated")
    assert_refused(path, whole[:middle] + bytes([whole[middle] ^ 1]) + whole[middle + 1:], "copy it again")
    assert_refused(path, compressed(program, DISKS["scsi0"]), "decompress it first")


@pytest.mark.parametrize(("content", "text"), [
    (WHOLE[:100], "truncated"),
    (WHOLE[:WHOLE.rindex(b"VMAE")], "truncated"),
    (WHOLE[:-1], "truncated"),
    (WHOLE.replace(b"memory: 128", b"memory: 129"), "header's checksum"),
    (WHOLE.replace(b"VMAE\0", b"VMAE\1"), "extent's checksum"),
    (archive(DISKS, change=lambda clusters: clusters[:-1] + clusters[:1]), "occurs twice"),
    (archive(DISKS, change=lambda clusters: [*clusters[:-1], (2, 2, b"")]), "outside its disks"),
    (archive(DISKS, change=lambda clusters: [*clusters, (3, 0, b"")]), "outside its disks"),
    (VMA["header"]({}, {"drive-scsi0": 1 << 63, "drive-scsi1": 1 << 63}), "64 TiB"),
    (VMA["header"]({}, {"drive-scsi0": 512}), "no VM configuration"),
    (archive({"scsi1": bytes(512)}), "lacks the boot disk scsi0"),
    (archive({f"scsi{n}": bytes(512) for n in range(17)}), "at most 16 disks"),
    (archive(DISKS, "memory: lots\n"), "invalid value for 'memory'"),
], ids=lambda value: value if isinstance(value, str) else "")
def test_a_damaged_or_unsuitable_backup_is_refused(tmp_path, content, text):
    assert_refused(tmp_path / "vm.vma", content, text)


def test_no_disk_is_left_out_silently(tmp_path):
    config = VMA["CONFIG"] + "virtio3: local:c,backup=0\n#qmdump#map:scsi1:drive-other:local:raw:\n"
    disks = dict.fromkeys(("unlisted", "other", "tpmstate0-backup", "scsi0"), bytes(512))
    found = described(tmp_path / "vm.vma", archive(disks, config))
    assert drives(found) == ["scsi0", "scsi1", "drive-unlisted"] and "not in the backup" in found["dropped"]["virtio3"]


def test_a_configuration_gives_its_current_state_and_what_is_dropped(tmp_path):
    found = described(tmp_path / "100.conf", b"""#a comment\r
boot: order=ide2;net0;virtio1;scsi0\r
cipassword: $5$secret
hostpci0: 0000:01:00
ide0: local:vm-100-cloudinit,media=cdrom
ide2: none,media=cdrom
memory: current=2048
name: Web.example.org
net1: model=e1000,macaddr=BC:24:11:00:00:01,tag=20,link_down=1
net2: virtio=BC:24:11:00:00:02
scsi0: cloudinit-pool:a,size=2T,serial=X1,ro=0
virtio1: file=local:b,size=32G
[snapshot]
memory: 1
scsi5: local:c
""")
    assert (found["name"], found["memory"], found["drivers"]) == ("web", 2 << 30, "virtio")
    assert (drives(found), found["disks"][0]["size"]) == (["virtio1", "scsi0"], 32 << 30)
    assert found["mac"] == "BC:24:11:00:00:01" and "secret" not in str(found)
    assert set(found["dropped"]) == {"cipassword", "hostpci0", "ide0", "net1", "net1.link_down", "net1.tag", "net2",
                                     "scsi0.serial", "machine"}


def test_a_disk_on_an_emulated_scsi_controller_gets_no_virtio(tmp_path):
    found = described(tmp_path / "100.conf", b"memory: 512\nscsi0: local:a\n")
    assert found["drivers"] == "plain" and "scsihw" in found["dropped"]


def test_a_data_disk_may_have_cloudinit_in_its_name(tmp_path):
    found = described(tmp_path / "1.conf",
                      b"memory: 512\nname: null\nscsi0: l:a,size=1G\nscsi1: l:vm-1-cloudinit-data,size=2G\n")
    assert len(found["disks"]) == 2 and "name" not in found


LINUX = "ostype: l26\nnet0: virtio=52:54:00:12:34:56,bridge=vmbr0\nscsi0: local:d0,size=1M\n"


@pytest.mark.parametrize(("configuration", "text"), [
    (LINUX, "nic_name: ens18"), (LINUX + "machine: q35\n", "nic_name: enp6s18"),
    ("ostype: win10\nide0: local:d0,size=1M\n", "add a small SATA disk"),
    (LINUX + "scsi1: /dev/disk/by-id/ata-A\n", "a physical disk"),
    ("ostype: l26\nide2: none,media=cdrom\n", "no disk")])
def test_what_would_keep_a_vm_from_working_is_named(tmp_path, configuration, text):
    (tmp_path / "100.conf").write_text(f"memory: 512\n{configuration}")
    assert text in run("guest", "inspect", tmp_path / "100.conf").stdout


@pytest.mark.parametrize("order", [1, -1])
def test_a_configuration_is_read_beside_its_images(tmp_path, order):
    (tmp_path / "100.conf").write_text(f"memory: 512\nbios: ovmf\n{LINUX}")
    (tmp_path / "disk.raw").write_bytes(bytes(510) + b"\x55\xaa" + bytes((1 << 20) - 512))
    (entry,) = yaml.safe_load(run("guest", "inspect", *[tmp_path / "100.conf", tmp_path / "disk.raw"][::order]).stdout)
    assert entry["settings"]["firmware"] == "uefi" and "data_disks" not in entry


def test_containers_and_backup_server_files_get_a_way_forward(tmp_path):
    assert_refused(tmp_path / "vzdump-lxc-101.tar.zst", compressed("zstd", bytes(10240)), "LXC container")
    assert_refused(tmp_path / "drive.img.fidx", bytes.fromhex("2f7f41ed91fd0fcd") + bytes(4088),
                   "proxmox-backup-client restore")


@pytest.mark.parametrize("names", [["vm-1-disk-0.raw", "vm-1-disk-1.raw", "vm-1-disk-2.raw"],
                                   ["drive-efidisk0.img", "drive-scsi1.img", "drive-scsi0.img"]])
def test_images_are_ordered_by_the_configuration_without_the_efi_disk(tmp_path, names):
    (tmp_path / "1.conf").write_text("memory: 512\nbios: ovmf\nboot: order=scsi0\nefidisk0: local-lvm:vm-1-disk-0\n"
                                     "scsi0: local:1/vm-1-disk-2.qcow2,size=3M\nscsi1: local-lvm:vm-1-disk-1,size=2M\n")
    for size, name in enumerate(names, 1):
        (tmp_path / name).write_bytes((bytes(510) + b"\x55\xaa" * (size > 1)).ljust(size << 20, b"\0"))
    done = run("guest", "inspect", tmp_path / "1.conf", *(tmp_path / name for name in names))
    assert yaml.safe_load(done.stdout)[0]["data_disks"] == [{"size": "2 MiB"}], done.stderr

# SPDX-License-Identifier: GPL-3.0-or-later
"""What `guest inspect` accepts and refuses. `guest import` makes the same checks before it writes anything."""

import json
import random
import runpy
import shutil
import struct
import subprocess
import tarfile

import pytest
from test_commands import PROFILE, TOP, run

pytestmark = pytest.mark.skipif(not shutil.which("qemu-img"), reason="qemu-img is not installed")
APPLIANCE = runpy.run_path(TOP / "tests/lab/richtfest_lab/inputs/appliance.py")
ovf, ova = APPLIANCE["ovf"], APPLIANCE["ova"]
SIZE = 1 << 20
MBR = bytes(446) + struct.pack("<B3xB3xII", 0x80, 0x83, 1, SIZE // 512 - 1).ljust(64, b"\0") + b"\x55\xaa"
RAW = MBR + random.Random(1).randbytes(SIZE - 512)
FORMATS = {
    "raw": ["raw"], "qcow2": ["qcow2"], "vmdk": ["vmdk"], "vdi": ["vdi"], "vhdx": ["vhdx", "-o", "block_size=1M"],
    "vhd": ["vpc", "-o", "force_size=on"], "fixed.vhd": ["vpc", "-o", "subformat=fixed,force_size=on"],
}


def qemu_img(*words):
    subprocess.run(["qemu-img", *words], check=True, stdout=subprocess.DEVNULL)


@pytest.fixture(scope="module")
def images(tmp_path_factory):
    folder = tmp_path_factory.mktemp("images")
    (folder / "source").write_bytes(RAW)
    for name, options in FORMATS.items():
        qemu_img("convert", "-f", "raw", "-O", *options, folder / "source", folder / f"disk.{name}")
    return {name: (folder / f"disk.{name}").read_bytes() for name in FORMATS}


def inspect(path, content=None):
    if content is not None:
        path.write_bytes(content)
    path.chmod(0o600)
    return run("guest", "inspect", "--json", path)


def described(path, content=None):
    done = inspect(path, content)
    assert done.returncode == 0, done.stderr
    return json.loads(done.stdout)


def assert_refused(path, content, text):
    done = inspect(path, content)
    assert done.returncode == 3 and text in done.stderr and not done.stdout, done.stderr
    assert "ioctl" not in done.stderr


@pytest.mark.parametrize("name", FORMATS)
def test_an_image_is_accepted_only_if_it_is_whole(images, tmp_path, name):
    path = tmp_path / f"a, b:c.{name}"
    assert described(path, images[name])["disks"] == [{"file": str(path), "format": FORMATS[name][0], "size": SIZE}]
    assert_refused(path, images[name][:-4096], "truncated")


def test_a_raw_image_must_reach_its_backup_gpt(tmp_path):
    protective = bytes(446) + struct.pack("<B3xB3xII", 0, 0xEE, 1, 0xFFFFFFFF).ljust(64, b"\0") + b"\x55\xaa"
    disk = (protective + b"EFI PART" + bytes(24) + struct.pack("<Q", SIZE // 512 - 1)).ljust(SIZE, b"\0")
    assert described(tmp_path / "disk", disk)["disks"][0]["size"] == SIZE
    assert_refused(tmp_path / "disk", disk[:-512], "truncated")


def test_parents_and_external_extents_are_refused(images, tmp_path):
    def patched(image, offset, value):
        return image[:offset] + value + image[offset + len(value):]

    (tmp_path / "base.vmdk").write_bytes(images["vmdk"])
    qemu_img("create", "-f", "vmdk", "-b", "base.vmdk", "-F", "vmdk", tmp_path / "child.vmdk")
    qemu_img("create", "-f", "vmdk", "-o", "subformat=monolithicFlat", tmp_path / "flat.vmdk", "1M")
    assert_refused(tmp_path / "child.vmdk", None, "depends on a parent")
    assert_refused(tmp_path / "flat.vmdk", None, "external extents")
    assert_refused(tmp_path / "x.vhd", patched(images["vhd"], len(images["vhd"]) - 512 + 63, b"\4"), "a parent")
    assert_refused(tmp_path / "x.vdi", patched(images["vdi"], 76, b"\4"), "a parent")

    # A sparse header without a capacity makes QEMU follow the descriptor after it.
    descriptor = (tmp_path / "flat.vmdk").read_bytes().replace(b'"flat-flat', f'"{tmp_path}/flat-flat'.encode())
    hidden = struct.pack("<4sIIQQQQ", b"KDMV", 1, 0, 0, 128, 1, 20).ljust(512, b"\0") + descriptor.ljust(10240, b"\0")
    assert_refused(tmp_path / "hidden.vmdk", hidden, "external extents")


@pytest.mark.parametrize("dialect", [tarfile.USTAR_FORMAT, tarfile.GNU_FORMAT, tarfile.PAX_FORMAT])
def test_an_ova_gives_its_hardware_and_its_disks_in_order(images, tmp_path, dialect):
    second = "data disk.vhd" if dialect == tarfile.USTAR_FORMAT else "ä" * 60 + ".vhd"
    archive = ova(ovf("boot.vmdk", second.replace(" ", "%20"), firmware="efi"),
                  [(second, images["vhd"]), ("boot.vmdk", images["vmdk"])], dialect)
    found = described(tmp_path / "vm.ova", archive)
    assert (found["cores"], found["memory"], found["firmware"]) == (2, 192 << 20, "uefi")
    assert [disk["file"].partition("vm.ova:")[2] for disk in found["disks"]] == ["boot.vmdk", second]


def test_a_member_size_may_be_in_base_256(tmp_path):
    archive = bytearray(ova(ovf("a"), [("a", RAW)]))
    at = archive.index(MBR) - 512
    archive[at + 124:at + 136], archive[at + 148:at + 156] = b"\x80" + SIZE.to_bytes(11, "big"), b" " * 8
    archive[at + 148:at + 156] = b"%06o\0 " % sum(archive[at:at + 512])
    assert described(tmp_path / "vm.ova", archive)["disks"][0]["size"] == SIZE


def test_the_printed_entry_of_a_virtualbox_ovf_is_a_valid_guest(tmp_path):
    machine = '<vbox:Machine><Hardware><Firmware type="EFI"/></Hardware></vbox:Machine></VirtualSystem>'
    text = ovf("a", "b").replace('"firmware"', '"other"').replace("</VirtualSystem>", machine)
    (tmp_path / "vm.ovf").write_text(text.replace("byte * 2^20", "MegaBytes").replace("ovf:/disk", "/disk"))
    (tmp_path / "a").write_bytes(RAW)
    (tmp_path / "b").write_bytes(bytes(2 * SIZE))
    entry = run("guest", "inspect", tmp_path / "vm.ovf").stdout
    assert "memory: 192 MiB" in entry and "data_disks: [{size: 2 MiB}]" in entry and "firmware: uefi" in entry
    done = run("check", "-", stdin=PROFILE.read_text().replace("\nguests:\n", f"\nguests:\n{entry}"))
    assert done.returncode == 0, done.stderr

    (tmp_path / "b").unlink()
    (tmp_path / "b").symlink_to("a")
    assert_refused(tmp_path / "vm.ovf", None, "is a link")


ENTITY = '<!DOCTYPE Envelope [<!ENTITY x SYSTEM "other.txt">]><Envelope'
WHOLE = ova(ovf("a", "b"), [("a", RAW), ("b", RAW)])
BAD = {
    "cut in a member": (WHOLE[:SIZE], "truncated"),
    "cut between members": (WHOLE[:WHOLE.rindex(MBR) - 512], "lacks b"),
    "damaged header": (WHOLE.replace(b"vm.ovf", b"vn.ovf", 1), "damaged"),
    "short member": (ova(ovf("a"), [("a", RAW[:4096]), ("b", RAW)]), "truncated"),
    "escaping member": (ova(ovf("a"), [("a", MBR), ("../b", b"")]), "member with a path"),
    "escaping reference": (ova(ovf("../a"), []), "path or URL"),
    "encoded reference": (ova(ovf("..%2fa"), []), "path or URL"),
    "URL": (ova(ovf("file:a"), []), "path or URL"),
    "link": (ova(ovf("a"), [("a", "b")]), "is a link"),
    "duplicate": (ova(ovf("a"), [("a", MBR), ("a", MBR)]), "two members"),
    "entity": (ova(ovf("a").replace("<Envelope", ENTITY).replace(">192<", ">&x;<"), []), "DOCTYPE"),
    "parent": (ova(ovf("a").replace("<Disk ", '<Disk ovf:parentRef="p" '), []), "parent"),
    "compressed": (ova(ovf("a").replace("<File ", '<File ovf:compression="xz" '), []), "not compressed with gzip"),
    "two VMs": (ova(ovf("a").replace("</Envelope>", "<VirtualSystem/></Envelope>"), []), "exactly one VM"),
    "too many disks": (ova(ovf(*"a" * 17), [("a", MBR)]), "at most 16 disks"),
    "stops at the 17th disk": (ova(ovf(*"a" * 17, "../a"), [("a", MBR)]), "at most 16 disks"),
}


@pytest.mark.parametrize("case", BAD)
def test_a_bad_ova_is_refused(tmp_path, case):
    assert_refused(tmp_path / "vm.ova", *BAD[case])


def test_a_name_in_an_ova_cannot_control_the_terminal(tmp_path):
    name, path = "a\u009b2J\u202ez", tmp_path / "vm.ova"
    assert_refused(path, ova(ovf(name), []), "lacks a?2J?z ")
    path.write_bytes(ova(ovf(name), [(name, RAW)]))
    done = run("guest", "inspect", path)
    assert done.returncode == 0 and "vm.ova:a?2J?z (raw)" in done.stdout

# SPDX-License-Identifier: GPL-3.0-or-later
"""OVF descriptors as different exporters write them (ovf/), manifests, and compressed or chunked disks."""

import gzip
import hashlib
import pathlib
import shutil

import pytest
import yaml
from profile_cases import plus
from test_commands import run
from test_guest_inspect import RAW, SIZE, assert_refused, described, ova, ovf, qemu_img

pytestmark = pytest.mark.skipif(not shutil.which("qemu-img"), reason="qemu-img is not installed")
SAMPLES = pathlib.Path(__file__).parent / "ovf"
EXPECTED = {
    "blank-disk": {"data_disks": [{"size": "50 GiB"}]},
    "default-size": {"cores": 4, "memory": "8 GiB"},
    "ovf-0.9": {"cores": 1, "memory": "1 GiB"},
    "ovirt-empty-parent": {"cores": 4, "memory": "8 GiB", "firmware": "uefi"},
    "small-memory": {"memory": "128 MiB"},
    "two-nics": {"cores": 2},
    "vapp-one-vm": {"cores": 2, "memory": "4 GiB"},
    "vtpm": {"tpm": True},
    "xen-boot-disk-uefi": {"disk": "1 GiB", "data_disks": [{"size": "2 GiB"}], "firmware": "uefi"},
    "xen-encoding": {"cores": 2, "memory": "4 GiB"},
    "xo-ampersand": {"disk": "1 GiB"},
    "xo-colon": {"disk": "1 GiB"},
}


@pytest.fixture(scope="module")
def samples(tmp_path_factory):
    folder = shutil.copytree(SAMPLES, tmp_path_factory.mktemp("ovf"), dirs_exist_ok=True)
    for name in ("system.vmdk", "erp C:.vmdk", "system.qcow2"):
        qemu_img("create", "-f", name.rpartition(".")[2], folder / name, "1G")
    for name, size in (("system.vhd", "1G"), ("data.vhd", "2G")):
        qemu_img("create", "-f", "vpc", "-o", "force_size=on", folder / name, size)
    return folder


@pytest.mark.parametrize("name", sorted(path.stem for path in SAMPLES.glob("*.ovf")))
def test_a_descriptor_gives_a_valid_entry(samples, name):
    done = run("guest", "inspect", samples / f"{name}.ovf")
    assert done.returncode == 0, done.stderr
    (entry,) = yaml.safe_load(done.stdout)
    assert {key: (entry | entry["settings"]).get(key) for key in EXPECTED[name]} == EXPECTED[name]
    assert run("check", "-", stdin=plus(f"guests:\n{done.stdout}")).returncode == 0


def test_every_nic_is_named(samples):
    text = run("guest", "inspect", samples / "two-nics.ovf").stdout
    assert "LAN, MAC address 00:50:56:00:00:01" in text and "DMZ, MAC address 00:50:56:00:00:02" in text


def test_a_member_with_a_colon_is_no_path(tmp_path):
    assert described(tmp_path / "vm.ova", ova(ovf("erp C:.raw"), [("erp C:.raw", RAW)]))["disks"][0]["size"] == SIZE


@pytest.mark.parametrize("line", ["SHA1(a)= {}\n", "SHA256 (a) = {}\r\n", "SHA512(a)={}"])
def test_the_manifest_is_verified(tmp_path, line):
    manifest = line.format(hashlib.new(line.partition("(")[0].strip(), RAW).hexdigest()).encode()
    assert described(tmp_path / "vm.ova", ova(ovf("a"), [("vm.mf", manifest), ("a", RAW)]))["disks"]
    damaged = ova(ovf("a"), [("a", RAW[:-2] + b"xx"), ("vm.mf", manifest)])
    assert_refused(tmp_path / "vm.ova", damaged, "a does not match its checksum")


@pytest.mark.parametrize(("compressed", "chunk"), [(True, 0), (False, 400000), (True, 400000)])
def test_a_compressed_or_chunked_disk_must_be_whole(tmp_path, compressed, chunk):
    data = gzip.compress(RAW) if compressed else RAW
    attributes = 'ovf:compression="gzip" ' * compressed + f'ovf:chunkSize="{chunk}" ' * bool(chunk)
    text = ovf("a").replace("<File ", f'<File ovf:size="{len(data)}" {attributes}')
    text = text.replace("<Disk ", f'<Disk ovf:capacity="{SIZE}" ')
    parts = [(f"a.{n:09}", data[n * chunk:][:chunk]) for n in range(3)] if chunk else [("a", data)]
    assert described(tmp_path / "vm.ova", ova(text, parts))["disks"][0]["size"] == SIZE
    assert_refused(tmp_path / "vm.ova", ova(text, parts[:-1]), f"lacks {parts[-1][0]}")

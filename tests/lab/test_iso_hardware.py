# SPDX-License-Identifier: GPL-3.0-or-later
"""Drivers, firmware and microcode of the built ISO, inspected without booting it."""

import fnmatch
import pathlib
import re
import shutil
import subprocess

import pytest
from richtfest_lab.inputs.iso import extract

pytestmark = pytest.mark.core


def output(*argv):
    return subprocess.run(argv, stdout=subprocess.PIPE, check=True).stdout


@pytest.fixture(scope="module")
def root(built_iso, tmp_path_factory):
    """The relevant parts of the node's root, with the live initrd as /initrd.img."""
    folder = tmp_path_factory.mktemp("hardware")
    parts = ("boot", "etc/apt", "usr/lib/firmware", "usr/lib/modules/*/modules.*", "usr/lib/richtfest/live")
    output("unsquashfs", "-q", "-n", "-f", "-d", folder, extract(built_iso, "/live/root.squashfs", folder), *parts)
    extract(built_iso, "/live/initrd.img", folder)
    yield folder
    shutil.rmtree(folder)


@pytest.fixture(scope="module")
def initrd_files(root):
    return output("bsdtar", "-tf", root / "initrd.img").decode().split()


@pytest.mark.parametrize("driver", ["sata_mv", "sata_nv", "sata_sil24", "mtip32xx", "lpfc", "fnic", "qla2xxx", "nvme"])
def test_the_initrd_has_the_storage_driver(initrd_files, driver):
    assert fnmatch.filter(initrd_files, f"*/{driver}.ko*")


def test_the_initrd_has_the_firmware_of_its_drivers(initrd_files):
    assert {"isci_firmware.bin", "ql2500_fw.bin"} <= {pathlib.Path(path).name for path in initrd_files}


@pytest.mark.parametrize("pattern", ["bnx2/*", "bnx2x/*", "qed/*", "intel/ice/ddp/ice.pkg", "tigon/*", "rtl_nic/*"])
def test_nic_firmware_is_installed(root, pattern):
    assert any(path.is_file() for path in (root / "usr/lib/firmware").glob(pattern))


def test_the_nodes_initrd_starts_with_uncompressed_microcode(root):
    (initrd,) = root.glob("boot/initrd.img-*")
    data = initrd.read_bytes()
    assert data.startswith(b"070701") and data.endswith((root / "initrd.img").read_bytes())
    for vendor in ("AuthenticAMD", "GenuineIntel"):
        assert len(output("bsdtar", "-xOf", initrd, f"kernel/x86/microcode/{vendor}.bin")) > 10_000


def test_apt_can_update_the_microcode(root):
    assert "-security main non-free-firmware\n" in (root / "etc/apt/sources.list").read_text()


@pytest.mark.parametrize("driver", ["mlx4_en", "hid_generic"])
def test_the_live_system_loads_drivers_of_child_devices(root, driver):
    (table,) = root.glob("usr/lib/modules/*/modules.alias")
    aliases = re.findall(rf"^alias (\S+) {driver}$", table.read_text(), re.MULTILINE)
    rules = (root / "usr/lib/richtfest/live/run/udev/rules.d/80-drivers.rules").read_text()
    patterns = "|".join(re.findall(r'MODALIAS}=="([^"]*)"', rules)).split("|")
    assert any(fnmatch.filter(aliases, pattern) for pattern in patterns)

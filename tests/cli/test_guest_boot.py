# SPDX-License-Identifier: GPL-3.0-or-later
"""Which kernel a guest's GRUB begins with: its own configuration in GRUB's emulator (nothing is booted), and whether it can be asked."""
import os
import re
import shutil
import subprocess

import pytest

from terminal import said_by

from guest_scripts import TOP

GRUB = os.environ.get("RF_GRUB_EMU") or shutil.which("grub-emu")
PATH = os.environ.get("PATH", "") + ":/usr/sbin:/sbin"
CONFIG = TOP / "image/data/guest-root/boot/grub/grub.cfg"
UUID = "11111111-2222-5333-8444-555555555555"


@pytest.mark.skipif(not GRUB or not shutil.which("mke2fs", path=PATH), reason="needs grub-emu and e2fsprogs")
@pytest.mark.parametrize("cut_off, kernel", [(None, "vmlinuz"), ("initrd.img", "vmlinuz.old"), ("vmlinuz", "vmlinuz.old")])
def test_a_kernels_update_that_was_cut_off(tmp_path, cut_off, kernel):
    """The power went while a security update was installed at night: the link was there, what it leads to was not, and the guest never came up."""
    boot, stub = tmp_path / "tree/boot", tmp_path / "stub"
    boot.mkdir(parents=True), stub.mkdir()
    for name in ("vmlinuz", "initrd.img"):
        for link, version in ((name, "2"), (name + ".old", "1")):
            (boot / link).symlink_to(f"{name}-{version}")
            if version == "1" or name != cut_off:
                (boot / f"{name}-{version}").write_text("x")
    disk = tmp_path / "hd0.img"
    subprocess.run(["mke2fs", "-q", "-t", "ext4", "-U", UUID, "-d", tmp_path / "tree", disk, "16M"], check=True, env=dict(os.environ, PATH=PATH))
    text = re.sub(r"linux /boot/(\S+) \$args", r'echo "BEGINS <\1>"\n    halt', CONFIG.read_text().replace("@ROOT_UUID@", UUID))
    (stub / "grub.cfg").write_text(text)
    (tmp_path / "map").write_text(f"(hd0) {disk}\n")
    said = said_by([GRUB, "-m", str(tmp_path / "map"), "-d", str(stub), "-r", "host"])
    assert re.findall(r"BEGINS <(\S+)>", said) == [kernel], said


def test_the_menu_is_on_the_console_that_people_have():
    """docs/how-to/keep-guests-current.md sends them there for the kernel before; it was hidden, and on a screen that no guest has."""
    text, core = CONFIG.read_text(), (TOP / "image/rootfs/guest_disk.c").read_text().split('"grub-mkimage"')[1].split("NULL, err")[0]
    assert "terminal_output serial\n" in text and int(re.search(r"^set timeout=(\d+)$", text, re.M).group(1)) > 0 and "hidden" not in text
    for module in ("serial", "terminal", "test"):  # there are none on the disk that could be loaded
        assert f'"{module}"' in core

# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest image's root under systemd-nspawn, with this tree's programs: real services at native speed."""

import glob
import json
import os
import pathlib
import subprocess
import tempfile

from richtfest_lab import host
from richtfest_lab.benches.container import TOP, Container, copy_tree, wait_for
from richtfest_lab.errors import LabMissing

PROGRAMS = "/usr/lib/richtfest"
BOOT = """
systemctl --quiet mask chrony.service systemd-networkd.service systemd-networkd.socket console-getty.service
: >/etc/fstab
touch /etc/cloud/cloud-init.disabled
"""


def newest(pattern: str) -> str:
    found = glob.glob(os.path.join(host.CACHE, pattern))
    if os.geteuid() != 0 or not os.path.exists("/dev/loop-control") or not found:
        raise LabMissing(f"this needs root, loop devices and {host.CACHE}/{pattern} (make iso creates it)")
    return max(found, key=os.path.getmtime)


def output(*argv: str) -> str:
    return subprocess.run(argv, check=True, capture_output=True, text=True).stdout


def mount_image(recipe: str, raw: str) -> str:
    """Returns the mount point of the image's root file system. `raw` is a temporary file."""
    image = newest(f"guest-image-{recipe}-*/*.qcow2")
    base = newest("guest-base-*/" + json.loads(output("qemu-img", "info", "--output=json", image))["backing-filename"])
    chain = {"driver": "qcow2", "file": {"driver": "file", "filename": image},
             "backing": {"driver": "qcow2", "file": {"driver": "file", "filename": base}}}
    output("qemu-img", "convert", "-O", "raw", "json:" + json.dumps(chain), raw)
    start = json.loads(output("sfdisk", "--json", raw))["partitiontable"]["partitions"][-1]["start"]
    root = tempfile.mkdtemp(prefix="richtfest-image-")
    output("mount", "-o", f"ro,loop,offset={start * 512}", raw, root)
    os.unlink(raw)
    return root


class GuestContainer(Container):
    options = ("--system-call-filter=@keyring",)  # for SSSD

    def __init__(self, name: str, recipe: str, folder: str) -> None:
        self.prepare(name, pathlib.Path(folder) / name, mount_image(recipe, f"{folder}/{name}.raw"))
        for tree in ("image/data/guest-root", f"postinstall/recipes/{recipe}/files"):
            copy_tree(TOP / (tree + PROGRAMS), self.stored(PROGRAMS))
        self.at_boot("guest", BOOT)

    def close(self) -> None:
        super().close()
        output("umount", "--lazy", self.lower)
        os.rmdir(self.lower)

    def wait_ready(self) -> None:
        wait_for(self.path("/run/systemd/private").exists, f"systemd of {self.name}")
        self.run("systemctl", "start", "basic.target")

    def program(self, name: str, *words: str, given: object = None, check: bool = True) -> subprocess.CompletedProcess:
        """Runs one of its programs as the node does, with text or JSON on standard input."""
        text = given if isinstance(given, str) else json.dumps(given)
        return self.run(f"{PROGRAMS}/{name}", *words, input=text, check=check)

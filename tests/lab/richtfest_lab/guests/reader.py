# SPDX-License-Identifier: GPL-3.0-or-later
"""An appliance whose boot sector prints the second sector of each of its disks."""

import os
import pathlib
import subprocess

from .. import host
from ..inputs.appliance import ova, ovf
from ..nodes.container_node import ContainerNode


def write_reader_ova(node: ContainerNode, folder: pathlib.Path) -> None:
    """The node's /root gets the raw disks `boot` and `data`, and vm.ova with both as stream-optimized VMDKs."""
    code, source = folder / "reader", pathlib.Path(__file__).with_suffix(".s")
    subprocess.run([host.need("as", "binutils"), "--32", "-o", code, source], check=True)
    subprocess.run(["objcopy", "-O", "binary", "-j", ".text", code], check=True)
    contents = {"boot": code.read_bytes() + b"system\n\0", "data": bytes(512) + b"customer data\n\0"}
    for name, start in contents.items():
        node.path(f"/root/{name}").write_bytes(start.ljust((9 << 20) - 200000, b"\0") + os.urandom(200000))
        node.run("qemu-img", "convert", "-f", "raw", "-O", "vmdk", "-o", "subformat=streamOptimized", f"/root/{name}",
                 f"/root/{name}.vmdk")
    members = [(f"{name}.vmdk", node.path(f"/root/{name}.vmdk").read_bytes()) for name in contents]
    node.path("/root/vm.ova").write_bytes(ova(ovf("boot.vmdk", "data.vmdk"), members))
    node.path("/root/vm.ova").chmod(0o600)

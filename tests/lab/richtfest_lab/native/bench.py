# SPDX-License-Identifier: GPL-3.0-or-later
"""Gives a container node native guests. The node's program and the guests' images stay unchanged."""

import os
import pathlib
import shutil
from collections.abc import Iterable

from richtfest_lab import host
from richtfest_lab.benches.container import QEMU_CONF, TOP, Container, copy_tree
from richtfest_lab.errors import LabMissing
from richtfest_lab.guests import recipe_lab
from richtfest_lab.inputs.copies import Copies
from richtfest_lab.nodes.container_node import POOL

HERE, QEMU, NATIVE = pathlib.Path(__file__).parent, "/usr/bin/qemu-system-x86_64", "/etc/bench/native"
DEVICES = ("/dev/fuse", "/dev/loop-control")
# The node has no internet. Without a name server that says so, each lookup in a guest would wait for 20 seconds.
NAME_SERVER = {
    "/etc/systemd/system/bench-dns.service": "[Service]\nExecStart=dnsmasq --keep-in-foreground --conf-file=/dev/null "
    "--pid-file --no-resolv --no-hosts --address=/#/ --bind-interfaces --listen-address=127.0.0.2\n",
    "/etc/systemd/system/systemd-resolved.service.d/bench.conf": "[Unit]\nWants=bench-dns.service\n",
    "/etc/systemd/resolved.conf.d/bench.conf": "[Resolve]\nDNS=127.0.0.2\n"}


def run_natively(node: Container, guests: Iterable[str]) -> None:
    """Call it before the node starts. Its other guests are emulated."""
    if missing := [device for device in DEVICES if not os.path.exists(device)]:
        raise LabMissing(f"native guests need {' and '.join(missing)} (modprobe -a fuse loop)")
    copy_tree(HERE, node.stored("/usr/local/lib/bench/richtfest_lab/native"))
    node.install(f"{node.lower}{QEMU}", f"{QEMU}.real")
    node.install(HERE / "qemu.py", QEMU)
    node.stored("/etc/libvirt/qemu.conf").write_text(QEMU_CONF + 'user = "root"\ngroup = "root"\n')
    node.options += ["--bind=/dev/loop-control", "--system-call-filter=@keyring bpf"]
    for path, text in NAME_SERVER.items():
        node.stored(path).write_text(text)
    for guest in guests:
        node.stored(f"{NATIVE}/{guest}").touch()


def set_native(node: Container, guest: str, native: bool) -> None:
    """On a running node. It takes effect at the guest's next start."""
    path = node.path(f"{NATIVE}/{guest}")
    path.touch() if native else path.unlink(missing_ok=True)


def add_images(node: Container, program: str, recipes: Iterable[str], copies: Copies | None = None) -> None:
    """Gives the node the images of these recipes, which are built unless the cache has them."""
    built, base = node.folder / "images", node.stored(f"{POOL}/base/image").parent
    recipe_lab.build_images(program, str(built), set(recipes), host.CACHE, str(TOP / "postinstall/recipes"), copies)
    for image in built.iterdir():
        if not (base / image.name).exists():
            image.rename(base / image.name)
    shutil.rmtree(built)

# SPDX-License-Identifier: GPL-3.0-or-later
"""`guest import` beside plain `qemu-img convert` of the same disk, until the result is on disk. The data is random."""

import contextlib
import statistics
import time
from collections.abc import Callable

from richtfest_lab.inputs import vma
from richtfest_lab.inputs.appliance import ovf
from richtfest_lab.nodes.container_node import POOL, ContainerNode

FORMATS = {"OVA": ("vmdk", "-o", "subformat=streamOptimized"), "VHDX": ("vhdx",), "qcow2": ("qcow2",)}
ROUNDS = 3
PEAK = """import os, resource, sys
assert os.spawnvp(os.P_WAIT, sys.argv[1], sys.argv[1:]) == 0
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss, file=open("/run/peak", "w"))"""


def measure(node: ContainerNode, source: str, *command: str) -> float:
    """The source starts outside the page cache."""
    node.run("sync", "-f", POOL)
    node.run("dd", f"if={source}", "iflag=nocache", "count=0")
    started = time.monotonic()
    node.run(*command)
    return time.monotonic() - started


def compare(node: ContainerNode, name: str) -> tuple[float, float]:
    """The median seconds of the import and of plain qemu-img."""
    node.run("qemu-img", "convert", "-f", "raw", "-O", *FORMATS[name], "/srv/raw", "/srv/disk")
    source = "/srv/vm.ova" if name == "OVA" else "/srv/disk"
    if name == "OVA":
        node.path("/srv/vm.ovf").write_text(ovf("disk"))
        node.run("tar", "-C", "/srv", "-cf", source, "vm.ovf", "disk")
    plain = f"qemu-img convert -f {FORMATS[name][0]} -O qcow2 /srv/disk {POOL}/plain && sync {POOL}/plain"
    ours, floors = [], []
    for _ in range(ROUNDS):
        floors.append(measure(node, "/srv/disk", "sh", "-c", plain))
        node.run("rm", f"{POOL}/plain")
        ours.append(measure(node, source, "richtfest", "guest", "import", "box", source))
        node.run("qemu-img", "compare", "/srv/raw", f"{POOL}/box.qcow2")
        node.run("richtfest", "guest", "delete", "box", "--with-its-disk")
    node.run("rm", "-f", "/srv/disk", "/srv/vm.ova")
    return statistics.median(ours), statistics.median(floors)


def compare_vzdump(node: ContainerNode) -> tuple[float, float]:
    """The median seconds of the import and of decompressing the archive to a sparse file."""
    source, ours, floors = "/srv/vm.vma.zst", [], []
    vma.write_file(node.path("/srv/vm.vma"), node.path("/srv/raw"))
    node.run("zstd", "-1", "--quiet", "--rm", "/srv/vm.vma")
    for _ in range(ROUNDS):
        plain = f"zstd -dq --sparse -o {POOL}/plain {source}; sync {POOL}/plain"
        floors.append(measure(node, source, "sh", "-c", plain))
        node.run("rm", f"{POOL}/plain")
        ours.append(measure(node, source, "python3", "-c", PEAK, "richtfest", "guest", "import", "box", source))
        node.run("qemu-img", "compare", "/srv/raw", f"{POOL}/box.qcow2")
        node.run("richtfest", "guest", "delete", "box", "--with-its-disk")
    return statistics.median(ours), statistics.median(floors)


def rows(add: Callable[[str, str, str], None], folder: str, program: str, mebibytes: int = 2048) -> None:
    """Needs four times the data's size as free space, besides the pool's reserve."""
    with contextlib.closing(ContainerNode(folder, program)) as node:
        node.start()
        node.configure("guests: [{name: box, recipe: custom}]")
        node.run("dd", "if=/dev/urandom", "of=/srv/raw", "bs=1M", "seek=1", f"count={mebibytes}")
        node.run("truncate", f"--size={4 * mebibytes}M", "/srv/raw")
        with node.path("/srv/raw").open("r+b") as raw:
            raw.write(bytes(510) + b"\x55\xaa")
        for name in FORMATS:
            seconds, floor = compare(node, name)
            add(f"import of {name}, {mebibytes} MiB of data / plain qemu-img convert",
                f"{seconds:.1f} s / {floor:.1f} s = {seconds / floor:.2f}", "1.2")
        seconds, floor = compare_vzdump(node)
        add(f"import of a vzdump backup, {mebibytes} MiB of data / zstd to a sparse file",
            f"{seconds:.1f} s / {floor:.1f} s = {seconds / floor:.2f}", "1.3")
        add("peak memory of its largest process", f"{int(node.path('/run/peak').read_text()) / 1000:.0f} MB", "200 MB")

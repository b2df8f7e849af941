# SPDX-License-Identifier: GPL-3.0-or-later
"""Container nodes with XFS pools, a shared backup server and `box`, a replicated boot-sector guest with a data disk."""

import os
import pathlib
import random
import stat
import subprocess

from richtfest_lab.benches import quick_qemu
from richtfest_lab.benches.container import Container
from richtfest_lab.guests import counter
from richtfest_lab.network import rest_server, restic_key
from richtfest_lab.nodes.container_node import POOL
from richtfest_lab.nodes.container_site import REPOSITORY, Site

MIB = 1 << 20
BULK_MOUNT = "/var/lib/libvirt/pools/bulk"
BULK = f"{BULK_MOUNT}/images"
XFS_POOL = {"name": "bulk", "kind": "xfs", "disks": {"match": {"serial": "BULK*"}}, "level": "raid1"}
SHARED = f"""backup: {{repository: '{REPOSITORY}', test: never, every: 1h}}
guests:
  - {{name: box, recipe: custom, cores: 1, memory: 128 MiB, disk: 1 GiB, data_disks: [{{size: 1 GiB}}],
     settings: {{health: running, firmware: bios, drivers: virtio}}, replicate: {{to: n2, every: 1h}}}}
"""


def richtfest(node: Container, words: str, **options: object) -> str:
    return node.run("richtfest", *words.split(), **options).stdout


def state(node: Container) -> str | None:
    """The guest's state in libvirt; None if the node does not define it."""
    done = node.run("virsh", "--quiet", "domstate", "box", check=False)
    return None if done.returncode else done.stdout.strip()


def disk_path(disk: int) -> str:
    return f"{POOL}/box{'.disk2' * disk}.qcow2"


def add_xfs(node: Container, path: str) -> pathlib.Path:
    """Mounts a new file system where the node stores `path`, until the node is closed."""
    place = node.stored(f"{path}/file").parent
    image = node.folder.with_name(f"{node.name}-{place.name}.xfs")
    image.touch()
    os.truncate(image, 8 << 30)
    subprocess.run(["mkfs.xfs", "-qf", image], check=True)
    subprocess.run(["mount", "-o", "loop", image, place], check=True)
    close = node.close
    node.close = lambda: (close(), subprocess.run(["umount", "--lazy", place], check=True), image.unlink())
    return place


def mount_xfs(node: Container, path: str) -> None:
    """Mounts a new file system in a running node."""
    image = node.folder / "new.xfs"
    subprocess.run(["mkfs.xfs", "-q", "-d", f"file,name={image},size=8g"], check=True)
    loop = subprocess.check_output(["losetup", "--find", "--show", image], text=True).strip()
    try:
        node.path(loop).unlink(missing_ok=True)  # a native guest may have used that number before
        os.mknod(node.path(loop), stat.S_IFBLK | 0o600, os.stat(loop).st_rdev)
        node.run("sh", "-ec", f"mkdir -p {path}; mount {loop} {path}")
    finally:
        subprocess.run(["losetup", "--detach", loop], check=True)  # takes effect once it is unmounted
        image.unlink()


def mount_bulk(node: Container) -> None:
    """Gives a running node the file system of XFS_POOL."""
    mount_xfs(node, BULK_MOUNT)
    node.run("mkdir", BULK)


def cache_cpu_properties(node: Container) -> None:
    """Makes guests start faster, within the limits that quick_qemu.py names. Call it before the node starts."""
    qemu = quick_qemu.QEMU.removesuffix(".real")
    node.install(quick_qemu.__file__, qemu)
    node.options.append(f"--bind-ro={node.lower}{qemu}:{quick_qemu.QEMU}")
    node.at_boot("cpu-cache", f"install -D -m 666 /dev/null {quick_qemu.CACHE}\n")  # QEMU's user writes it


class PooledSite(Site):
    def add(self, number: int, program: str, profile: str) -> Container:
        node = super().add(number, program, profile)
        node.stored("/etc/systemd/system/richtfest-replicate@.service.d/bench.conf").write_text(
            "[Unit]\nConditionPathExists=/nonexistent\n")  # the test decides when a transfer happens
        (add_xfs(node, POOL) / "base").mkdir()
        return node

    def form(self, program: str) -> tuple[Container, Container]:
        """A cluster of two. The guest runs on the first."""
        n1, n2 = self.add(1, program, self.profile(1) + SHARED), self.add(2, program, self.profile(2))
        n1.start()
        n2.start()
        richtfest(n1, "apply --node")
        richtfest(n1, "cluster ticket n2 --output /root/ticket")
        richtfest(n2, "cluster join -", input=n1.path("/root/ticket").read_text())
        n1.path("/root/disk").write_bytes(counter.boot_sector(self.folder, counter.SLOW).ljust(MIB, b"\0")
                                          + random.Random(1).randbytes(31 * MIB))
        n1.run("qemu-img", "create", "-f", "qcow2", "/root/data", "1G")
        richtfest(n1, "guest import box /root/disk /root/data")
        for node in (n2, n1):
            richtfest(node, "apply --node")
            richtfest(node, "cluster sync")
        richtfest(n1, "backup login", input=rest_server.CREDENTIALS)
        restic_key.weaken_for(n1, self.folder / "restic/customer")
        return n1, n2

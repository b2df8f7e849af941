# SPDX-License-Identifier: GPL-3.0-or-later
"""A pair of containers whose pools are XFS, as on a node, and whose guest `box` is replicated."""

import json
import os
import subprocess

from richtfest_lab import host
from richtfest_lab.benches.container import wait_for
from richtfest_lab.errors import LabMissing
from richtfest_lab.nodes.container_pair import POOL, PROFILE, STATE, Pair, disk_path

REPLICATE = ", replicate: {to: n2, every: 1h}"
BOX = "name: box, recipe: debian, memory: 512 MB, disk: 4 GB"
WITH_COPY = PROFILE.replace(
    BOX, BOX + ", data_disks: [{{size: 1 GB}}]" + REPLICATE.replace("{", "{{").replace("}", "}}"))
COPY = f"{POOL}/copies/box"
UNIT = "richtfest-replicate@.service"
TIMED = "/run/replicate-when-due"


class ReplicatedPair(Pair):
    """A synchronization starts no transfer unless the node has the file TIMED."""

    pool_bytes = 4 << 30

    def form(self, folder, program, profile=WITH_COPY):
        return super().form(folder, program, profile)

    def _add(self, name, program, profile):
        node = super()._add(name, program, profile)
        node.stored(f"/etc/systemd/system/{UNIT}.d/bench.conf").write_text(f"[Unit]\nConditionPathExists={TIMED}\n")
        image, pool = node.folder / "pool.xfs", node.stored(f"{POOL}/file").parent
        image.touch()
        os.truncate(image, self.pool_bytes)
        subprocess.run([host.need("mkfs.xfs", "xfsprogs"), "-q", image], check=True)
        if subprocess.run(["mount", "-o", "loop", image, pool], check=False).returncode:
            raise LabMissing("a pool with reflinks needs loop devices and XFS")
        self.callback(subprocess.run, ["umount", "--lazy", pool], check=True)
        return node

    def renew(self, **options):
        """A new `box` of a new lineage, without a copy."""
        for node in self.nodes:
            node.run("sh", "-c", f"rm -rf {POOL}/copies {POOL}/box.before-* {STATE}/replication {STATE}/guests/box/*")
        self.create("box", data_disks=1, **options)
        self.sync()

    def boot(self, node):
        node.start()
        node.serve()

    def same(self, source, standby):
        """Whether the copy has the contents of the disks. The guest must be off or suspended."""
        return all(compare(source.path(disk_path("box", index)), standby.path(f"{COPY}/disk{index + 1}.qcow2"))
                   for index in range(2))


def compare(left, right):
    done = subprocess.run([host.need("qemu-img", "qemu-utils"), "compare", "-q", "-U", left, right], check=False)
    assert done.returncode in (0, 1)
    return done.returncode == 0


def write(node, *commands, disk="virtio-disk0"):
    """qemu-io commands through the running guest's QEMU, which records them like the guest's own writes."""
    for command in (*commands, "flush"):
        node.virsh("qemu-monitor-command", "--hmp", "box",
                   f'qemu-io -d /machine/peripheral/{disk}/virtio-backend "{command}"')


def point(node):
    path = node.path(f"{COPY}/point.json")
    return json.loads(path.read_text()) if path.exists() else None


def history(node):
    return json.loads(node.path(f"{STATE}/replication/box.json").read_text())


def replicate(node, *flags):
    """Returns what the source has recorded about the transfer."""
    node.richtfest("guest", "replicate", "box", *flags)
    return history(node)["success"]


def wait_idle(node):
    """Until no transfer of box runs there."""
    lock = "/run/richtfest/replication/box.transfer.lock"
    wait_for(lambda: not node.path(lock).exists() or node.run("flock", "-n", lock, "true", check=False).returncode == 0,
             f"the end of the transfer on {node.name}")

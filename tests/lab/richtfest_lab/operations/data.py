# SPDX-License-Identifier: GPL-3.0-or-later
"""What the guest's disks, snapshots, backups, export and copy must contain, and the checks against the real ones.

A content maps a few 64 KiB blocks to their byte patterns.
"""

import json
import shutil

from richtfest_lab.nodes.container_node import POOL, STATE
from richtfest_lab.nodes.pooled_site import BULK, MIB, disk_path, richtfest, state

BLOCKS = [(disk, (700 + 5 * number) * MIB) for disk in (0, 1) for number in range(6)]  # one per backup segment
DEVICES = ("virtio-disk0", "virtio-disk3")
DISKS = [disk_path(0), disk_path(1)]
COPY = [f"{POOL}/copies/box/disk{number}.qcow2" for number in (1, 2)]


def holds(node, path, disk, content):
    reads = [word for (own, offset), pattern in content.items() if own == disk
             for word in ("-c", f"read -q -P {pattern} {offset} 64k")]
    return node.run("qemu-io", "-r", "-U", *reads, path, check=False).returncode == 0


def which(node, paths, *contents):
    """The first of the contents that all these images hold."""
    for content in contents:
        if content and all(holds(node, path, disk, content) for disk, path in enumerate(paths)):
            return content
    raise AssertionError(f"{paths} on {node.name} hold none of {[list(c.values()) for c in contents if c]}")


def kept(node, prefix):
    """The files that operations have put aside in the node's pools."""
    return [f"{pool}/{path.name}" for pool in (POOL, BULK) for path in node.path(pool).glob(f"box.before-{prefix}*")]


class Data:
    shared = False  # the pool bulk, which then takes all disks or none

    def __init__(self, site):
        self.site = site
        self.disks, self.snapshots, self.exported = {}, {}, None
        self.backups, self.seen = {}, set()  # those of the guest's history, oldest first; and the ids of all
        self.copy = self.standby = None
        self.copies = {}  # by node: a former standby keeps its copy until the next has one
        self.copy_is_newest = False  # among the copy and the backups
        self.more_kept = False  # a second command has put disks aside too, which are yet to be checked
        self.locate()

    def locate(self):
        self.host = self.site.named(self.site.bundle()["guests"]["box"]["node"])

    @property
    def others(self):
        return [node for node in self.site.members if node is not self.host]

    def sync(self):
        self.site.sync()
        self.locate()

    def running(self):
        return self.host.path("/run/libvirt/qemu/box.pid").exists()

    @property
    def paths(self):
        """Of the disks, as the location record has them."""
        record = self.host.path(f"{STATE}/locations/box.json")
        pools = json.loads(record.read_text())["pools"] if record.exists() else {}
        return [path.replace(POOL, BULK) if str(disk + 1) in pools else path for disk, path in enumerate(DISKS)]

    def snapshot_names(self):
        folder = self.host.path("/var/lib/libvirt/qemu/snapshot/box")
        return sorted(path.stem for path in folder.glob("*.xml"))

    def size(self, disk):
        info = self.host.run("qemu-img", "info", "-U", "--output=json", self.paths[disk]).stdout
        return json.loads(info)["virtual-size"]

    def put(self, patterns):
        for disk, path in enumerate(self.paths):
            commands = [f"write -P {pattern} {offset} 64k" if pattern else f"write -z -u {offset} 64k"
                        for (own, offset), pattern in patterns.items() if own == disk]
            if commands and self.running():
                device = f"/machine/peripheral/{DEVICES[disk]}/virtio-backend"
                self.host.virsh("; ".join(f"qemu-monitor-command --hmp box 'qemu-io -d {device} \"{one}\"'"
                                          for one in (*commands, "flush")))
            elif commands:
                self.host.run("qemu-io", "-d", "unmap", *(word for one in commands for word in ("-c", one)), path)
        self.disks = {**self.disks, **patterns}

    def keep_export(self):
        shutil.copytree(self.host.path("/srv/export"), self.site.folder / "exported", dirs_exist_ok=True)

    def fetch_export(self):
        shutil.copytree(self.site.folder / "exported", self.host.path("/srv/import"), dirs_exist_ok=True)

    def note_backup(self, name):
        if name[:8] not in self.seen:
            self.seen.add(name[:8])
            self.backups[name[:8]], self.copy_is_newest = self.disks, False

    def find_backups(self):
        """Notes those that a timer or a killed command has taken."""
        for backup in json.loads(richtfest(self.host, "backup list box --json")):
            self.note_backup(backup["id"])

    def find_copy(self, *candidates):
        """Notes the copy on the recorded standby, which must be one of the candidates."""
        standby = self.site.bundle()["guests"]["box"].get("standby")
        node = standby and self.site.named(standby)
        if not node or node is self.host or not node.path(f"{POOL}/copies/box/point.json").exists():
            self.copy = self.standby = None
            return
        found = which(node, COPY, self.copy, self.copies.get(node), *candidates)
        if found != self.copy:
            self.copy_is_newest = found in candidates
        self.copies[node] = found
        self.copy, self.standby = found, node

    def take_kept(self, node, prefix, content):
        """Each disk of `content` must be among the files that were put aside. Removes them all."""
        paths = kept(node, prefix)
        for disk in (0, 1):
            names = [path for path in paths if path.endswith(".disk2.qcow2") == bool(disk)]
            assert any(holds(node, name, disk, content) for name in names), f"{node.name} kept no disk {disk + 1}"
        for path in paths * (not self.more_kept):
            node.path(path).unlink()

    def replaced(self, content):
        self.take_kept(self.host, "2", self.disks)
        self.disks, self.snapshots = content, {}

    def unfinished(self):
        path = self.host.path(f"{STATE}/operations/box.json")
        record = json.loads(path.read_text()) if path.exists() else {}
        ended_elsewhere = record.get("shared") and not self.host.path(f"{STATE}/guests/box/operation.json").exists()
        return None if ended_elsewhere else record.get("operation")

    def check(self):
        which(self.host, self.paths, self.disks)
        stray = [path for path in DISKS + [path.replace(POOL, BULK) for path in DISKS]
                 if path not in self.paths and (self.host.path(path).is_symlink() or self.host.path(path).exists())]
        assert not stray, f"these images belong to no guest: {stray}"
        defined = [node.name for node in self.others if node.path("/etc/libvirt/qemu/box.xml").exists() and state(node)]
        assert not defined, f"the guest is on {self.host.name}, but also defined on {defined}"
        vanished = set(self.snapshots) - set(self.snapshot_names())
        assert not vanished, f"these snapshots were deleted: {vanished}"
        assert not self.unfinished(), "an operation record was left behind"

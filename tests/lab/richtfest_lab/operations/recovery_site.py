# SPDX-License-Identifier: GPL-3.0-or-later
"""One or two container nodes with the pool `bulk` and guests of two disks. A version is one byte pattern on a disk."""

import contextlib
import json
import random
import re
import subprocess
import time

import pytest

from richtfest_lab.errors import LabMissing
from richtfest_lab.guests import counter
from richtfest_lab.network import rest_server, restic_key
from richtfest_lab.nodes.container_node import POOL, STATE
from richtfest_lab.nodes.container_site import REPOSITORY
from richtfest_lab.nodes.pooled_site import BULK, BULK_MOUNT, MIB, PooledSite, add_xfs, cache_cpu_properties, richtfest
from richtfest_lab.operations.data import DEVICES
from richtfest_lab.operations.site import POOLS

OFFSET = 700 * MIB
REPLICATED = ", replicate: {to: n2, every: 1h}"


def guest(extra="", data=""):
    return (f"recipe: custom, cores: 1, memory: 128 MiB, disk: 1 GiB, data_disks: [{{size: 1 GiB{data}}}], "
            f"settings: {{health: running, firmware: bios, drivers: virtio}}{extra}")


def paths(node, name):
    record = node.path(f"{STATE}/locations/{name}.json")
    pools = json.loads(record.read_text())["pools"] if record.exists() else {}
    return [f"{BULK if str(number) in pools else POOL}/{name}{'.disk2' * (number - 1)}.qcow2" for number in (1, 2)]


def write(node, name, number):
    """To both disks of a running guest."""
    node.virsh("; ".join(
        f"qemu-monitor-command --hmp {name} 'qemu-io -d /machine/peripheral/{device}/virtio-backend \"{one}\"'"
        for device in DEVICES for one in (f"write -P {number} {OFFSET} 64k", "flush")))


def version(node, path):
    """-1 if the image cannot be read."""
    dump = node.run("qemu-io", "-r", "-U", "-c", f"read -v {OFFSET} 1", path, check=False)
    return -1 if dump.returncode else int(re.search(r":\s+(\w\w) ", dump.stdout)[1], 16)


def runs(node, name):
    """The versions on which the guest runs."""
    assert node.virsh("domstate", name) == "running"
    attached = node.virsh("domblklist", name)
    assert all(path in attached for path in paths(node, name))
    return [version(node, path) for path in paths(node, name)]


def recover(node, words, answer="y"):
    said = richtfest(node, f"guest recover {words}", input=f"{answer}\n")
    assert len(re.findall(r"\? (\[y/N\]|Anything else cancels)", said)) == 1, said
    return said


def kept_versions(node, name):
    return sorted(version(node, f"{pool}/{path.name}") for pool in (POOL, BULK)
                  for path in node.path(pool).glob(f"{name}.before-*.qcow2"))


def save(node, name, number, command):
    write(node, name, number)
    richtfest(node, f"{command} {name}")
    time.sleep(1)  # backups and copies are dated in whole seconds


class RecoverySite(PooledSite):
    def __init__(self, with_pool=(1, 2), alone=False):
        super().__init__()
        self.with_pool, self.alone = with_pool, alone

    def profile(self, number, restore=""):
        text = super().profile(number, restore)
        text = re.sub(r"^cluster:.*\n", "", text, flags=re.M) if self.alone else text
        return text.replace("level: raid1}", f"level: raid1, {POOLS}}}", 1) if number in self.with_pool else text

    def add(self, number, program, profile):
        node = super().add(number, program, profile)
        cache_cpu_properties(node)
        if number in self.with_pool:
            self.bulk = add_xfs(node, BULK_MOUNT)
            (self.bulk / "images").mkdir()
            node.options.append(f"--bind={self.bulk}:{BULK_MOUNT}")
        return node

    def build(self, program, guests):
        """`guests` maps names to the results of guest(). They run on n1."""
        self.program = program
        self.shared = f"backup: {{repository: '{REPOSITORY}', test: never, every: 1h}}\nguests:\n" + "".join(
            f"  - {{name: {name}, {keys}}}\n" for name, keys in guests.items())
        n1, *others = nodes = [self.add(number, program, self.profile(number) + self.shared * (number == 1))
                               for number in ((1,) if self.alone else (1, 2))]
        for node in nodes:
            node.start()
        richtfest(n1, "apply --node")
        for node in others:
            richtfest(n1, f"cluster ticket {node.name} --output /root/ticket")
            richtfest(node, "cluster join -", input=n1.path("/root/ticket").read_text())
        n1.path("/root/disk").write_bytes(counter.boot_sector(self.folder, counter.SLOW).ljust(MIB, b"\0")
                                          + random.Random(1).randbytes(7 * MIB))
        n1.run("qemu-img", "create", "-f", "qcow2", "/root/data", "1G")
        for name in guests:
            richtfest(n1, f"guest import {name} /root/disk /root/data")
        for node in reversed(nodes):
            richtfest(node, "apply --node")
            if others:
                richtfest(node, "cluster sync")
        richtfest(n1, "backup login", input=rest_server.CREDENTIALS)
        restic_key.weaken_for(n1, self.folder / "restic/customer")

    def rebuild_system(self, late=False):
        """A single node loses its system disks, but not its pool. With `late`, that is absent at the first boot."""
        def boot():
            node.start()
            node.run("systemctl", "start", "richtfest-apply.service", check=False)

        node, surviving = self.nodes[1], self.folder / "surviving"
        export = node.run("sh", "-c", "richtfest state export 2>/dev/null").stdout
        node.power_off()
        subprocess.run(["cp", "-a", "--sparse=always", self.bulk, surviving], check=True)
        self.lose_all()
        node = self.reinstall(1, self.program, self.shared, export)
        subprocess.run(["cp", "-aT", "--sparse=always", surviving, self.bulk], check=True)
        if late:
            bind = node.options.pop()
            boot()
            node.power_off()
            node.options.append(bind)
        boot()
        return node


@contextlib.contextmanager
def opened(folder, program, guests, **options):
    try:
        with RecoverySite(**options) as site:
            site.open(folder)
            site.build(program, guests)
            yield site
    except LabMissing as missing:
        pytest.skip(str(missing))

# SPDX-License-Identifier: GPL-3.0-or-later
"""A cluster of two containers. A second veth pair replaces the WireGuard mesh, and the guests are boot sectors."""

import contextlib
import json
import os
import pathlib
import signal

from richtfest_lab.benches.container import Container, ip, wait_for
from richtfest_lab.guests import counter
from richtfest_lab.inputs.keys import Key
from richtfest_lab.nodes.container_node import ARRAYS

STATE, POOL = "/var/lib/richtfest", "/var/lib/libvirt/images"
PROFILE = """richtfest: 1
node:
  id: {node}
  hostname: {node}.test.example
  admins: [{{name: admin, ssh_keys: ["{key}"]}}]
storage: {{disks: {{match: {{size: ">= 100 GB"}}, count: 2}}, level: raid1}}
cluster:
  id: n1
  subnet: 10.22.0.0/24
  nodes: [{{id: n1, endpoint: 192.0.2.1}}, {{id: n2, endpoint: 192.0.2.2}}]
guests:
  - {{name: box, recipe: debian, memory: 512 MB, disk: 4 GB}}
  - {{name: other, recipe: debian, memory: 512 MB, disk: 4 GB}}
"""
NETWORK = "<network><name>guests</name><forward mode='bridge'/><bridge name='virbr-guests'/></network>"
DOMAIN = """<domain type='qemu'><name>{name}</name><memory unit='MiB'>32</memory>{cpu}
<os><type machine='{machine}'>hvm</type>{firmware}</os><features><acpi/></features><devices>
<disk type='file'><driver type='qcow2' cache='none' discard='unmap'/><source file='{disk}'/><target dev='vda'/></disk>
<interface type='network'><source network='guests'/><model type='virtio'/><rom enabled='no'/></interface>
<serial type='pty'><log file='/var/log/libvirt/qemu/{name}-console.log' append='on'/></serial>
</devices></domain>"""
PATTERN = "-P 0x5a 1M 16M"  # data that the guest never touches


class Member(Container):
    def serve(self):
        self.run("systemctl", "start", "richtfest-cluster-ssh.service")

    def wait_ready(self):
        super().wait_ready()
        self.serve()

    def richtfest(self, *words, **options):
        return self.run("richtfest", *words, **options)

    def apply(self):
        """`apply` up to its first step, so without the mesh. By then it has recorded the CPU and resolved moves."""
        done = self.richtfest("apply", "--node", check=False, RICHTFEST_KILL_AT="sshd:before")
        assert done.returncode == -signal.SIGKILL and "warning" not in done.stdout, done.stdout

    def bundle(self):
        return json.loads(self.path(f"{STATE}/cluster/bundle.json").read_text())

    def state(self, guest):
        """libvirt's word, or None if it does not know the guest."""
        done = self.run("virsh", "--quiet", "domstate", guest, check=False)
        assert done.returncode == 0 or "failed to get domain" in done.stdout, done.stdout
        return None if done.returncode else done.stdout.strip()

    def snapshots(self, guest):
        return sorted(self.virsh("snapshot-list", "--name", guest).split())

    def files(self, guest):
        """The guest's disks, UEFI variables and move journals."""
        folders = (POOL, "/var/lib/libvirt/qemu/nvram", f"{STATE}/cluster/moves")
        return sorted(path.name for folder in folders for path in self.path(folder).glob(f"*{guest}*"))

    def writes(self, guest):
        """The (boot, write) numbers that the guest has acknowledged on this node."""
        return counter.acknowledged(self.path(f"/var/log/libvirt/qemu/{guest}-console.log"))


class Pair(contextlib.ExitStack):
    def form(self, folder, program):
        self.folder = pathlib.Path(folder)
        self.nodes = self.n1, self.n2 = [self._add(name, program) for name in ("n1", "n2")]
        for link, subnet in (("uplink", "192.0.2"), ("mesh", "10.22.0")):
            ip("-n", self.n1.network, "link", "add", link, "type", "veth", "peer", link, "netns", self.n2.network)
            for index, node in enumerate(self.nodes, 1):
                ip("-n", node.network, "address", "add", f"{subnet}.{index}/24", "dev", link)
            self.link(link, "up")
        for node in self.nodes:
            node.start()
            node.virsh("net-define", "/dev/stdin", input=NETWORK)
            node.virsh("pool-define-as", "images", "dir", "--target", POOL)
            node.virsh("net-autostart guests; net-start guests; pool-autostart images; pool-start images")
        self._join()
        return self

    def _add(self, name, program):
        node = Member(name, self.folder, program)
        self.callback(node.close)
        node.stored(f"{STATE}/profile.yaml").write_text(PROFILE.format(node=name, key=Key(self.folder).public))
        node.at_boot("network", "ip link add virbr-guests up type bridge")
        node.at_boot("arrays", ARRAYS)
        return node

    def _join(self):
        self.n1.apply()
        self.n1.serve()
        self.n1.richtfest("cluster", "ticket", "n2", "--output", "/root/ticket")
        self.n2.richtfest("cluster", "join", "-", input=self.n1.path("/root/ticket").read_text())
        self.n2.serve()
        self.n2.apply()
        self.sync()

    def link(self, name, state):
        for node in self.nodes:
            ip("-n", node.network, "link", "set", name, state)

    def sync(self):
        for node in self.nodes:
            node.richtfest("cluster", "sync")

    def call(self, node, verb, **args):
        """Sends a request as n1 would, and returns the reply."""
        request = json.dumps({"format": 1, "version": "test", "args": args})
        return json.loads(self.n1.run("ssh", "-F", f"{STATE}/cluster/ssh_config", node, verb, input=request).stdout)

    def ends(self, guest):
        """(the guest's recorded host, the other node)"""
        return self.nodes if self.n1.bundle()["guests"][guest]["node"] == "n1" else self.nodes[::-1]

    def create(self, guest, firmware=""):
        """Replaces the guest with a new, provisioned one on its recorded host, and starts it."""
        self.delete(guest)
        node, disk = self.ends(guest)[0], f"{POOL}/{guest}.qcow2"
        (platform,) = node.bundle()["settings"]["platforms"].values()
        node.path("/tmp/sector").write_bytes(counter.boot_sector(self.folder))
        node.run("qemu-img", "create", "-f", "qcow2", disk, "4G")
        node.run("qemu-io", "-c", "write -s /tmp/sector 0 512", "-c", f"write {PATTERN}", disk)
        node.virsh("define", "/dev/stdin", input=DOMAIN.format(
            name=guest, disk=disk, firmware=firmware, cpu=platform["cpu"], machine=platform["machine"]))
        os.makedirs(node.path(f"{STATE}/guests/{guest}"), exist_ok=True)
        node.path(f"{STATE}/guests/{guest}/settled.json").write_text("{}\n")
        node.virsh("start", guest)
        if not firmware:
            wait_for(lambda: node.writes(guest), f"the first write of {guest}")

    def delete(self, guest):
        for node in self.nodes:
            node.virsh(f"destroy {guest}; undefine --nvram --snapshots-metadata {guest}", check=False)
            node.run("rm", "-f", f"{POOL}/{guest}.qcow2", f"/var/log/libvirt/qemu/{guest}-console.log")

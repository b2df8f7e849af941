# SPDX-License-Identifier: GPL-3.0-or-later
"""A cluster of two containers. A second veth pair replaces the WireGuard mesh, and the guests are boot sectors."""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import uuid

from richtfest_lab.benches.container import Container, ip, wait_for
from richtfest_lab.guests import counter, uefi_counter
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
DOMAIN = """<domain type='qemu'><name>{name}</name><uuid>{uuid}</uuid><memory unit='MiB'>{memory}</memory>{cpu}
<os><type machine='{machine}'>hvm</type>{firmware}</os><features><acpi/>{features}</features><devices>{devices}
<interface type='network'><source network='guests'/><model type='virtio'/><rom enabled='no'/></interface>
<serial type='pty'><log file='/var/log/libvirt/qemu/{name}-console.log' append='on'/></serial>
</devices></domain>"""
DISK = """<disk type='file'><driver type='qcow2' cache='none' discard='unmap'/><source file='{path}'/>
<target dev='{target}'/></disk>"""
TPM = "<tpm model='tpm-crb'><backend type='emulator' version='2.0'/></tpm>"
NVRAMS, TPMS = "/var/lib/libvirt/qemu/nvram", "/var/lib/libvirt/swtpm"
SECURE_BOOT = """<loader readonly='yes' secure='yes' type='pflash'>/usr/share/OVMF/OVMF_CODE_4M.ms.fd</loader>
<nvram format='qcow2'>{path}</nvram>"""
NAMESPACE = uuid.UUID("b1f0c6a4-5a1e-4f0b-9d57-3c1d7e0a9e21")  # base/core/ident.c
PATTERN = "-P 0x5a 1M 16M"  # data that the guest never touches
DATA_PATTERN = "-P 0x6b 5M 2M"  # the same on each data disk


def guest_uuid(guest):
    """As the cluster derives it."""
    return str(uuid.uuid5(uuid.uuid5(NAMESPACE, "n1"), f"guest/{guest}"))


def disk_path(guest, index=0):
    return f"{POOL}/{guest}{f'.disk{index + 1}' if index else ''}.qcow2"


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
        folders = (POOL, NVRAMS, f"{STATE}/cluster/moves")
        return sorted(path.name for folder in folders for path in self.path(folder).glob(f"*{guest}*"))

    def tpm(self, guest):
        """The state of the guest's TPM, or None."""
        path = self.path(f"{TPMS}/{guest_uuid(guest)}/tpm2/tpm2-00.permall")
        return path.read_bytes() if path.exists() else None

    def console(self, guest):
        """What the guest has printed on this node; uefi_counter parses it."""
        path = self.path(f"/var/log/libvirt/qemu/{guest}-console.log")
        return path.read_text(errors="replace") if path.exists() else ""

    def writes(self, guest):
        """The (boot, write) numbers that the guest has acknowledged on this node."""
        return counter.acknowledged(self.path(f"/var/log/libvirt/qemu/{guest}-console.log"))


class Pair(contextlib.ExitStack):
    def form(self, folder, program, profile=PROFILE):
        """`profile` is a template with the fields of PROFILE. Both it and `program` may be a dict by node name."""
        def own(value, name):
            return value[name] if isinstance(value, dict) else value

        self.folder = pathlib.Path(folder)
        self.nodes = self.n1, self.n2 = [self._add(name, own(program, name), own(profile, name))
                                         for name in ("n1", "n2")]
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

    def _add(self, name, program, profile):
        node = Member(name, self.folder, program)
        self.callback(node.close)
        node.stored(f"{STATE}/profile.yaml").write_text(profile.format(node=name, key=Key(self.folder).public))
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

    def create(self, guest, firmware="", data_disks=0, tpm=False, devices=""):
        """Replaces the guest with a new, provisioned one on its recorded host, and starts it.

        The profile must list as many `data_disks`. `firmware` and `devices` are libvirt's XML."""
        self.delete(guest)
        node = self.ends(guest)[0]
        node.path("/tmp/sector").write_bytes(counter.boot_sector(self.folder))
        node.run("qemu-img", "create", "-f", "qcow2", disk_path(guest), "4G")
        node.run("qemu-io", "-c", "write -s /tmp/sector 0 512", "-c", f"write {PATTERN}", disk_path(guest))
        for index in range(1, data_disks + 1):
            node.run("qemu-img", "create", "-f", "qcow2", disk_path(guest, index), "1G")
            node.run("qemu-io", "-c", f"write {DATA_PATTERN}", disk_path(guest, index))
        self._start(guest, 1 + data_disks, devices + TPM * tpm, firmware=firmware, features="", memory=32)
        if not firmware:
            wait_for(lambda: node.writes(guest), f"the first write of {guest}")

    def create_uefi(self, guest):
        """The same with uefi_counter's guest, which has Secure Boot, a TPM and one data disk."""
        self.delete(guest)
        node, nvram = self.ends(guest)[0], f"{NVRAMS}/{guest}_VARS.qcow2"
        boot, data = uefi_counter.disks(self.folder)
        for raw, path in ((boot, disk_path(guest)), (data, disk_path(guest, 1)), (uefi_counter.VARIABLES, nvram)):
            shutil.copy(raw, node.path("/tmp/raw"))
            node.run("qemu-img", "convert", "-f", "raw", "-O", "qcow2", "/tmp/raw", path)
        self._start(guest, 2, TPM, firmware=SECURE_BOOT.format(path=nvram), features="<smm state='on'/>", memory=128)
        wait_for(lambda: uefi_counter.acknowledged(node.console(guest)), f"the first write of {guest}")

    def _start(self, guest, disks, devices, **fields):
        node = self.ends(guest)[0]
        (platform,) = node.bundle()["settings"]["platforms"].values()
        drives = "".join(DISK.format(path=disk_path(guest, index), target=f"vd{'adefghijk'[index]}")
                         for index in range(disks))
        node.virsh("define", "/dev/stdin", input=DOMAIN.format(
            name=guest, uuid=guest_uuid(guest), devices=drives + devices, cpu=platform["cpu"],
            machine=platform["machine"], **fields))
        os.makedirs(node.path(f"{STATE}/guests/{guest}"), exist_ok=True)
        node.path(f"{STATE}/guests/{guest}/settled.json").write_text("{}\n")
        node.virsh("start", guest)

    def delete(self, guest):
        for node in self.nodes:
            node.virsh(f"destroy {guest}; undefine --nvram --snapshots-metadata {guest}", check=False)
            for disk in node.path(POOL).glob(f"{guest}.disk*.qcow2"):
                disk.unlink()
            node.run("rm", "-f", disk_path(guest), f"/var/log/libvirt/qemu/{guest}-console.log")

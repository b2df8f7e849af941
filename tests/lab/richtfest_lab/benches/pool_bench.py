# SPDX-License-Identifier: GPL-3.0-or-later
"""A node in user-mode Linux with the pool `bulk` of any kind, and `box`, a boot-sector guest with a data disk.

The node is that of ha_bench.py. Its kernel has the clients of all kinds, which a container's may lack."""

import contextlib
import json
import pathlib

import yaml

from richtfest_lab.benches.ha_bench import ADMIN_KEY, SECONDS, Host
from richtfest_lab.errors import LabMissing
from richtfest_lab.guests import counter
from richtfest_lab.network import restic_key
from richtfest_lab.network.internet import Internet
from richtfest_lab.network.storage import SERVERS
from richtfest_lab.nodes.container_node import POOL, STATE
from richtfest_lab.nodes.pooled_site import BULK
from richtfest_lab.operations.data import DEVICES
from richtfest_lab.vm.disks import GB, Disk

BOX = {"name": "box", "recipe": "custom", "cores": 1, "memory": "128 MiB", "disk": "1 GiB", "pool": "bulk",
       "data_disks": [{"size": "64 MiB"}], "settings": {"health": "running", "firmware": "bios", "drivers": "virtio"}}
KINDS = ("xfs", "lvm-thin", *SERVERS)
OWN_DISK = {"disks": {"match": {"serial": "RF-P*"}}, "level": "single"}
FILES = ("box.qcow2", "box.disk2.qcow2")
BLOCK = "40M 64k"
PREPARE = """modprobe nls_utf8
systemctl start multi-user.target; mkdir -p /run/richtfest"""


class PoolCommands:
    """For a node with run() and sh()."""

    pattern = 0

    def richtfest(self, words, status=0):
        """`status` None: any."""
        code, output = self.run(f"richtfest {words}", SECONDS, check=False)
        print(f"$ richtfest {words}\n{output}")
        assert status in (None, code), output
        return output

    def pool(self):
        return json.loads(self.richtfest("pool list --json"))[0]

    def pool_problems(self):
        return {problem["key"]: problem["message"] for problem in self.pool()["problems"]}

    def state(self):
        return self.sh("virsh -q domstate box").strip()

    def io(self, disk, *commands):
        device = f"/machine/peripheral/{DEVICES[disk]}/virtio-backend"
        return "; ".join(f"qemu-monitor-command --hmp box 'qemu-io -d {device} \\\"{one}\\\"'" for one in commands)

    def write(self):
        """Gives both disks of the running guest a new pattern, and returns that."""
        self.pattern += 1
        commands = "; ".join(self.io(disk, f"write -P {self.pattern} {BLOCK}", "flush") for disk in (0, 1))
        self.sh(f'virsh -q "{commands}"')
        return self.pattern

    def assert_holds(self, pattern, directory=BULK):
        self.sh("\n".join(f"qemu-io -r -U -t none -c 'read -q -P {pattern} {BLOCK}' {directory}/{file}"
                          for file in FILES))
        if directory in (BULK, POOL):
            self.sh(f"test ! -L {POOL if directory == BULK else BULK}/{FILES[0]}")


class PoolNode(PoolCommands, Host):
    def __init__(self, site):
        super().__init__(site, 1, 100)
        self.spec.disks = [Disk("p0", 2 * GB, detect_zeroes=True)]
        self.spec.memory = 1536

    def start(self):
        super().start()
        self.sh(PREPARE)
        return self

    def configure(self, pool, guests=(BOX,), **storage):
        cluster = {"id": "n1", "nodes": [{"id": "n1", "endpoint": "192.0.2.1"}], "pools": [pool] * self.site.sharing}
        self.put(f"{STATE}/profile.yaml", yaml.safe_dump({
            "richtfest": 1,
            "node": {"id": "n1", "hostname": "n1.test.example", "admins": [{"name": "ada", "ssh_keys": [ADMIN_KEY]}],
                     "reserve": {"memory": "512 MiB"}},
            "network": {"uplink": {"address": "192.0.2.1/24", "gateway": "192.0.2.254"}},
            "storage": {"disks": {"match": {"serial": "RF-D*"}}, "level": "single",
                        "pools": [pool] * (not self.site.sharing), **storage},
            **({"cluster": cluster} if self.site.clustered else {}),
            "backup": {"repository": "/run/lab/repository", "test": "never"},
            "guests": list(guests)}, sort_keys=False))

    def counted(self):
        return counter.acknowledged(self.site.shared / self.name / "box-console.log")


class PoolSite(contextlib.ExitStack):
    timing, clustered = "standard", False

    def open(self, iso, folder):
        self.iso, self.folder = iso, pathlib.Path(folder).resolve()
        self.shared = self.folder / "shared"
        self.shared.mkdir(parents=True)
        (self.shared / "cpu.jsonl").touch()
        (self.shared / "cpu.jsonl").chmod(0o666)
        (self.shared / "boot.raw").write_bytes(counter.boot_sector(self.folder, 36).ljust(1 << 20, b"\0"))
        self.network = self.enter_context(Internet())
        self.network.run("sh", "-ec", "ip link add lan type bridge; ip tuntap add port1 mode tap vnet_hdr; "
                                      "ip link set port1 master lan up")
        self.network.run("ip", "link", "set", "lan", "gso_max_segs", "1")  # the node's NIC drops larger frames
        self.network.add_link("lan", "192.0.2.1")
        self.node = PoolNode(self)
        self.callback(self.node.stop)
        self.node.start()

    def serve(self, kind):
        """With "shared-" before the kind, the node becomes a cluster of one."""
        self.sharing, kind = kind.startswith("shared-"), kind.removeprefix("shared-")
        self.clustered |= self.sharing
        if kind == "ceph" and self.node.run("command -v rbd", check=False)[0]:
            raise LabMissing("the ISO has no Ceph client (make iso WITH=ceph)")
        self.server = self.enter_context(SERVERS[kind](self.network)).start() if kind in SERVERS else None
        self.pool = {"name": "bulk", "kind": kind, **(self.server.keys if self.server else OWN_DISK)}
        self.node.configure(self.pool)

    def log_in(self, secret, status=0):
        self.node.put("/run/secret", secret)
        output = self.node.richtfest("pool login bulk </run/secret", status)
        assert secret.strip() not in output
        return output

    def import_guest(self):
        node = self.node
        if self.server and self.server.secret:
            if self.sharing:
                assert "pool login" in node.richtfest("apply --node", 3)
            self.log_in(self.server.secret)
        node.richtfest("apply --node")
        node.sh("qemu-img create -q -f qcow2 /run/data.qcow2 64M")
        node.richtfest("guest import box /run/lab/boot.raw /run/data.qcow2")

    def populate(self):
        """The guest then runs in the pool."""
        self.import_guest()
        self.node.richtfest("apply --node")

    def create_repository(self):
        if not (self.shared / "repository/keys").exists():
            self.node.richtfest("backup login")
        restic_key.weaken(self.shared / "repository", self.node.sh(f"cat {STATE}/ca/backup/password").strip().encode())

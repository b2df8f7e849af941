# SPDX-License-Identifier: GPL-3.0-or-later
"""A whole machine with a TPM, an encrypted ZFS mirror `bulk`, and the guest of benches/pool_bench.py."""

import base64
import contextlib
import dataclasses
import pathlib

import yaml

from richtfest_lab.benches import workbench
from richtfest_lab.benches.ha_bench import SECONDS, until
from richtfest_lab.benches.pool_bench import BOX, PoolCommands
from richtfest_lab.errors import LabError
from richtfest_lab.guests import counter
from richtfest_lab.inputs.iso import Iso
from richtfest_lab.nodes import kept, small
from richtfest_lab.vm.disks import GB, Disk

POOL = {"name": "bulk", "kind": "zfs", "disks": {"match": {"serial": "RF-P*"}}, "level": "raid1"}
REPOSITORY = """mountpoint -q /mnt/backup && exit
disk=$(lsblk -dnro PATH,SERIAL | sed -n 's/ RF-BACKUP//p'); blkid $disk || mkfs.xfs -q $disk
mount --mkdir $disk /mnt/backup; test -e /mnt/backup/keys || richtfest backup login"""


class ZfsNode(PoolCommands):
    def __init__(self, shell):
        self.shell = shell

    def run(self, script, seconds=SECONDS, check=True):
        done = self.shell.sudo("sh -c 'exec sh -c \"$(cat)\" 2>&1'", input=script, timeout=seconds, check=check)
        return done.returncode, done.stdout

    def sh(self, script):
        return self.run(f"set -e\n{script}")[1]

    def put(self, path, content):
        content = content.encode() if isinstance(content, str) else content
        self.shell.sudo(f"sh -c 'base64 -d >{path}'", input=base64.b64encode(content).decode(), timeout=SECONDS)


class ZfsSite(contextlib.ExitStack):
    server = shared = network = None
    sharing = clustered = False

    def __init__(self, lab, web, key):
        super().__init__()
        self.lab, self.web, self.key = lab, web, key
        self.profile = {
            "richtfest": 1,
            "node": {"id": "n1", "hostname": "n1.test.example", "reserve": {"memory": "1 GiB"},
                     "admins": [{"name": "jiku", "ssh_keys": [key.public]}]},
            "storage": {"disks": {"match": {"serial": "RF-D*"}}, "level": "single", "encryption": {"unlock": "tpm2"}},
            "report": {"url": web.url("/report")}}

    def install(self, iso, program, tpm):
        self.web.pages[kept.PAGE] = yaml.safe_dump(self.profile, sort_keys=False)
        medium = Iso(iso, self.lab.path("node.iso"), program).profile_url(self.web.url(kept.PAGE))
        spec = dataclasses.replace(small.spec(medium.path), cores=1, memory=3072, extra=tpm.arguments(),
                                   disks=[Disk("d0"), *(Disk(name, 4 * GB) for name in ("p0", "p1", "backup"))])
        self.node = ZfsNode(small.up_to_the_node(self.lab, self.lab.start(spec), self.web, self.key))
        if workbench.PROGRAM:
            self.node.put("/run/richtfest.new", pathlib.Path(workbench.PROGRAM).read_bytes())
            self.node.sh("install /run/richtfest.new /usr/bin/richtfest")

    def apply(self):
        self.profile["storage"]["pools"], self.profile["guests"] = [POOL], [BOX]
        self.profile["backup"] = {"repository": "/mnt/backup", "test": "never"}
        self.node.put("/run/profile.yaml", yaml.safe_dump(self.profile, sort_keys=False))
        self.node.richtfest("apply /run/profile.yaml")

    def populate(self, module):
        self.node.put("/run/module.tar", module)
        self.node.put("/run/boot.raw", counter.boot_sector(pathlib.Path(self.lab.folder), 36).ljust(1 << 20, b"\0"))
        self.node.sh("tar -C / -xf /run/module.tar; qemu-img create -q -f qcow2 /run/data.qcow2 64M")
        self.apply()
        self.node.richtfest("guest import box /run/boot.raw /run/data.qcow2")
        self.node.richtfest("apply --node")

    def create_repository(self):
        self.node.sh(REPOSITORY)

    def reboot(self):
        """Returns after the boot's `apply`."""
        def has_booted():
            with contextlib.suppress(LabError):
                return self.node.shell.boot_id() != before
            return False

        before = self.node.shell.boot_id()
        self.node.sh("systemd-run --quiet --on-active=2 richtfest reboot")
        until("the node is back", has_booted, 20)
        self.node.sh("systemctl start richtfest-apply.service")

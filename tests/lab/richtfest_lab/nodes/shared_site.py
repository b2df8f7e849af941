# SPDX-License-Identifier: GPL-3.0-or-later
"""Three container nodes with the shared pool `bulk`, Corosync and Pacemaker, and the guest `box` of pooled_site.py.

A container has neither an NFS client nor a watchdog. So the pool is one XFS, in which QEMU's locks are real, and SBD
resets nothing. test_shared_kinds.py has the real ones."""

import json
import os
import subprocess

import yaml

from richtfest_lab.benches.container import QEMU_CONF
from richtfest_lab.nodes.container_node import STATE
from richtfest_lab.nodes.pooled_site import BULK_MOUNT, PooledSite, cache_cpu_properties, richtfest

CLUSTER = ", {id: n3, endpoint: 192.0.2.3}], pools: [{name: bulk, kind: nfs, server: 192.0.2.100, path: /export}]}\n"
PROGRAMS = {"/usr/sbin/mount.nfs": 'exec mount --bind /export "$2"', "/usr/local/bin/modprobe": ""}
BOOT = """mount -o remount,rw /sys; mkdir /sys/module; mount -o remount,bind,ro /sys
mount -t tmpfs tmpfs /sys/module; mkdir -p /sys/module/nfs/parameters
mkdir -p /run/class/watchdog/watchdog0 /run/class/net; echo bench >/run/class/watchdog/watchdog0/identity
for link in /sys/class/*; do mkdir -p /run/class/${link##*/}; done
mount --bind /sys/class/net /run/class/net; mount --rbind /run/class /sys/class
cp /usr/bin/sleep /usr/sbin/sbd; echo SBD_SYNC_RESOURCE_STARTUP=no >/etc/bench/sbd
"""
UNITS = {"sbd": "Type=simple\nPIDFile=\nExecStart=\nExecStart=sh -c 'echo $$$$ >/run/sbd.pid; exec sbd infinity'",
         "pacemaker": "EnvironmentFile=/etc/bench/sbd"}


def apply_edited(node, edit):
    profile = yaml.safe_load(node.path(f"{STATE}/profile.yaml").read_text())
    edit(profile)
    node.path("/root/new.yaml").write_text(yaml.safe_dump(profile, sort_keys=False))
    return richtfest(node, "apply /root/new.yaml", check=False)


class SharedSite(PooledSite):
    def found(self, program):
        self.program, self.export, image = program, self.folder / "export", self.folder / "export.xfs"
        self.export.mkdir()
        image.touch()
        os.truncate(image, 16 << 30)
        subprocess.run(["mkfs.xfs", "-qf", image], check=True)
        subprocess.run(["mount", "-o", "loop", image, self.export], check=True)
        self.callback(subprocess.run, ["umount", "--lazy", self.export], check=True)
        self.join(3, self.form(program)[0])

    def profile(self, number, restore=""):
        return super().profile(number, restore).removesuffix("]}\n") + CLUSTER

    def add(self, number, program, profile):
        node = super().add(number, program, profile.replace("replicate: {to: n2, every: 1h}", "pool: bulk"))
        cache_cpu_properties(node)
        node.options.append(f"--bind={self.export}:/export")
        node.stored("/etc/libvirt/qemu.conf").write_text(f'{QEMU_CONF}shared_filesystems = ["{BULK_MOUNT}"]\n')
        node.stored(BULK_MOUNT).mkdir()  # libvirt resolves that path when it starts
        node.at_boot("sharing", BOOT)
        for path, line in PROGRAMS.items():
            node.stored(path).write_text(f"#!/bin/sh\n{line}\n")
            node.stored(path).chmod(0o755)
        for unit, lines in UNITS.items():
            node.stored(f"/etc/systemd/system/{unit}.service.d/bench.conf").write_text(f"[Service]\n{lines}\n")
        return node

    def join(self, number, member, options=""):
        node = self.add(number, self.program, self.profile(number))
        node.start()
        richtfest(member, f"cluster ticket {node.name} --output /root/ticket {options}")
        richtfest(node, "cluster join -", input=member.path("/root/ticket").read_text())
        richtfest(node, "apply --node", check=not options)
        self.sync()
        return node

    @property
    def members(self):
        return [node for node in self.nodes.values() if node.pid]

    def named(self, name):
        return self.nodes[int(name[1:])]

    def bundle(self):
        bundles = (json.loads(node.path(f"{STATE}/cluster/bundle.json").read_text()) for node in self.members)
        return max(bundles, key=lambda bundle: (bundle["epoch"], bundle["serial"]))

    def sync(self):
        for node in self.members:
            richtfest(node, "cluster sync")

    def power_on(self, node):
        node.start()
        richtfest(node, "apply --node")
        self.sync()

    def change_guest(self, node, **keys):
        profile = yaml.safe_load(node.path(f"{STATE}/profile.yaml").read_text())
        profile["guests"][0] |= keys
        node.path("/root/new.yaml").write_text(yaml.safe_dump(profile, sort_keys=False))
        return richtfest(node, "apply /root/new.yaml")

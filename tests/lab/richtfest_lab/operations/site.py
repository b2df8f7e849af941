# SPDX-License-Identifier: GPL-3.0-or-later
"""A PooledSite whose members change: it starts with three, and replaces each one that is lost with a new one."""

import contextlib
import json
import pathlib
import re
import shutil
import subprocess

from richtfest_lab.benches.container import ip
from richtfest_lab.nodes.container_node import STATE
from richtfest_lab.nodes.pooled_site import BULK_MOUNT, PooledSite, add_xfs, cache_cpu_properties, richtfest

POOLS = "pools: [{name: bulk, kind: xfs, disks: {match: {serial: BULK*}}, level: raid1}]"


class ChangingSite(PooledSite):
    pools = POOLS

    def found(self, program):
        self.program, self.listed, self.last = program, [1, 2], 2
        self.form(program)
        self.join()

    def add(self, number, program, profile):
        """With the pool `bulk`, whose file system is mounted already."""
        node = super().add(number, program, profile.replace("level: raid1}", f"level: raid1, {self.pools}}}", 1))
        cache_cpu_properties(node)
        place = add_xfs(node, BULK_MOUNT)
        (place / "images").mkdir()
        node.options.append(f"--bind={place}:{BULK_MOUNT}")
        return node

    @property
    def members(self):
        return list(self.nodes.values())

    def named(self, name):
        return self.nodes.get(int(name[1:]))

    def bundle(self):
        return json.loads(self.members[0].path(f"{STATE}/cluster/bundle.json").read_text())

    def with_members(self, text):
        entries = ", ".join(f"{{id: n{number}, endpoint: 192.0.2.{number}}}" for number in self.listed)
        # A member stores the shared sections in block style.
        text, count = re.subn(r"^cluster:.*\n( .*\n)*", f"cluster: {{id: n1, nodes: [{entries}]}}\n", text, flags=re.M)
        assert count == 1, text
        return text

    def profile(self, number, restore=""):
        return self.with_members(super().profile(number, restore))

    def publish(self, node, **options):
        """Applies the list of members, as the manual says. A standby that has left is replaced by the newest member."""
        text = self.with_members(node.path(f"{STATE}/profile.yaml").read_text())
        if int(re.search(r"to: n(\d+)", text)[1]) not in self.listed:
            text = re.sub(r"to: n\d+", f"to: n{self.listed[-1]}", text)
        node.path("/root/new.yaml").write_text(text)
        output = richtfest(node, "apply /root/new.yaml", **options)
        assert "published the shared sections" in output, output
        return output

    def join(self):
        self.last += 1
        self.listed.append(self.last)
        first = self.members[0]
        self.publish(first)
        node = self.add(self.last, self.program, self.profile(self.last))
        node.start()
        richtfest(first, f"cluster ticket {node.name} --output /root/ticket")
        richtfest(node, "cluster join -", input=first.path("/root/ticket").read_text())
        richtfest(node, "apply --node")
        self.sync()

    def sync(self):
        for node in self.members:
            richtfest(node, "cluster sync")

    def lose(self, node):
        """The server is gone for good. The cluster does not know yet."""
        del self.nodes[int(node.name[1:])]
        self.listed.remove(int(node.name[1:]))
        ip("-n", self.world, "link", "delete", node.name)
        node.close()
        shutil.rmtree(node.folder)

    def replace(self, node, survivor):
        """Installs a member again, with its name but without its data. It has yet to apply its profile."""
        number, order = int(node.name[1:]), list(self.listed)
        self.lose(node)
        self.listed = order
        richtfest(survivor, "cluster takeover --leader-is-off")
        richtfest(survivor, f"cluster ticket {node.name} --replace --output /root/ticket")
        node = self.add(number, self.program, self.profile(number))
        self.nodes = {number: self.nodes[number] for number in order}
        node.start()
        richtfest(node, "cluster join -", input=survivor.path("/root/ticket").read_text())
        return node

    @contextlib.contextmanager
    def cut_off(self, node):
        """From the other members, but not from the backup server."""
        routes = [(one, other) for one in self.members for other in self.members if (one is node) != (other is node)]
        for one, other in routes:
            ip("-n", one.network, "route", "add", "unreachable", f"192.0.2.{other.name[1:]}/32")
        try:
            yield
        finally:
            for one, other in routes:
                ip("-n", one.network, "route", "del", "unreachable", f"192.0.2.{other.name[1:]}/32")


class VolumeSite(ChangingSite):
    """Its pool `bulk` supplies block devices."""

    pools = POOLS.replace("xfs", "lvm-thin")

    def add(self, number, program, profile):
        def detach():
            loops = json.loads(subprocess.check_output(["losetup", "--json", "--output", "NAME,BACK-MAJ:MIN"]))
            own = subprocess.check_output(["mountpoint", "--fs-devno", volumes.parent], text=True).strip()
            for loop in loops["loopdevices"]:
                if (loop["back-maj:min"] or "").strip() == own:
                    subprocess.run(["losetup", "--detach", loop["name"]], check=True)

        node = super().add(number, program, profile)
        volumes, script = node.stored(f"{BULK_MOUNT}/volumes"), pathlib.Path(__file__).with_name("loop_lvm.sh")
        volumes.mkdir()
        for name in ("lvs", "lvcreate", "lvextend", "lvremove"):
            node.install(script, f"/usr/local/bin/{name}")
        node.at_boot("volumes", script.read_text())
        node.stored(f"{STATE}/pools/bulk.json").write_text(json.dumps(
            {"format": 1, "kind": "lvm-thin", "group": "rf_pool_bulk", "device": "/dev/null", "members": []}))
        node.options.append("--bind=/dev/loop-control")
        close = node.close
        node.close = lambda: (node.power_off(), detach(), close())
        return node

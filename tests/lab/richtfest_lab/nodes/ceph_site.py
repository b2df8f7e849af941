# SPDX-License-Identifier: GPL-3.0-or-later
"""Container nodes that run Ceph for the pool `bulk`, over WireGuard.

A container has neither disks nor the kernel's RBD client. So each OSD is a file, prepared as raid/pool would prepare a
disk, and the data are objects. test_ceph_guests.py has disks and a guest."""

import concurrent.futures
import json
import os
import uuid

from richtfest_lab.benches.container import ip, wait_for
from richtfest_lab.nodes.container_site import Site
from richtfest_lab.nodes.pooled_site import richtfest

CLUSTER = (", {id: n3, endpoint: 192.0.2.3}, {id: n4, endpoint: 192.0.2.4}], "
           "pools: [{name: bulk, kind: ceph, disks: {count: 1}}]}\n")
OFFER = "mkdir -p -m 700 /run/richtfest /run/richtfest/pool-osds; ln -s /disks/{} /run/richtfest/pool-osds/pool-bulk.1"
# For a busy machine with two cores.
SMALL = ("[Service]\nEnvironment='CEPH_ARGS=--osd-op-queue=wpq --osd-op-num-shards=1 --ms-async-op-threads=1 "
         "--osd-recovery-sleep-hdd=0 --osd-max-backfills=16'\n")
SMALL_PATH = "/etc/systemd/system/ceph-.service.d/bench.conf"


def ceph(node, words):
    return json.loads(node.run("sh", "-c", f"ceph --format=json {words} 2>/dev/null").stdout)


def problems(node):
    """Without the container's lack of disks."""
    found = json.loads(richtfest(node, "pool list --json"))[0]["problems"]
    return {one["key"]: one["message"] for one in found if "of the profile's" not in one["message"]}


class CephSite(Site):
    def profile(self, number, restore=""):
        return super().profile(number, restore).removesuffix("]}\n") + CLUSTER

    def disk(self, number):
        return self.folder / f"disks/{number}"

    def new_disk(self, number):
        self.disk(number).parent.mkdir(exist_ok=True)
        self.disk(number).unlink(missing_ok=True)
        self.disk(number).write_text(f"richtfest blank device\n{uuid.uuid4()}")
        os.truncate(self.disk(number), 4 << 30)

    def install(self, number, program):
        node = self.add(number, program, self.profile(number))
        if not self.disk(number).exists():
            self.new_disk(number)
        node.options.append(f"--bind={self.folder}/disks:/disks")
        node.at_boot("osd", OFFER.format(number))
        node.stored(SMALL_PATH).write_text(SMALL)
        node.start()
        return node

    def join(self, node, member, options=""):
        richtfest(member, f"cluster ticket {node.name} --output /root/ticket {options}")
        richtfest(node, "cluster join -", input=member.path("/root/ticket").read_text())

    def discard(self, number):
        node = self.nodes.pop(number)
        ip("-n", self.world, "link", "delete", node.name)
        node.close()
        node.folder.rename(node.folder.with_name(f"{node.name}-{uuid.uuid4()}"))

    def apply(self):
        """On all members at once, as after a change of the bundle."""
        members = [node for node in self.nodes.values() if node.pid]
        with concurrent.futures.ThreadPoolExecutor() as threads:
            list(threads.map(lambda node: richtfest(node, "apply --node"), members))

    def wait_healthy(self, node):
        def is_clean():
            return [state["state_name"] for state in ceph(node, "status")["pgmap"]["pgs_by_state"]] == ["active+clean"]

        wait_for(lambda: is_clean() and not problems(node), "Ceph to recover", 600, 10)

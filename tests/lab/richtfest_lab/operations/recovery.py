# SPDX-License-Identifier: GPL-3.0-or-later
"""The model's emergencies. Each ends with one `guest recover`, which may be killed and repeated."""

import json
import re
import subprocess
import time

from richtfest_lab.benches.container import wait_for
from richtfest_lab.faults import full_disk
from richtfest_lab.guests import counter
from richtfest_lab.nodes.container_node import POOL
from richtfest_lab.nodes.pooled_site import BULK, BULK_MOUNT, richtfest, state
from richtfest_lab.operations.commands import await_boot
from richtfest_lab.operations.data import Data, kept


def plans(node, words="box"):
    """What `guest recover` finds and proposes for each guest."""
    return json.loads(node.run("sh", "-c", f"richtfest guest recover {words} --json 2>/dev/null").stdout)["guests"]


def fill(node):
    node.run("touch", f"{BULK_MOUNT}/rest")  # a full file system may refuse a new name
    full_disk.allocate(node.path(f"{BULK_MOUNT}/filler"))
    node.run("sh", "-c", f"dd if=/dev/zero of={BULK_MOUNT}/rest bs=4k 2>&1 | grep 'No space left'")


class Emergencies(Data):
    def forget_kept(self):
        """The model does not know what they hold, and they may be newer than its copy and backups."""
        for node in self.site.members:
            names = node.run("sh", "-c", f"ls {POOL} {BULK}", check=False).stdout
            for stem in set(re.findall(r"^box\.(before-[^.]+)\.", names, re.M)):
                richtfest(node, f"guest delete box --kept {stem}")

    def has_own_xfs(self):
        """Only such a pool can be filled, or copied to another container."""
        return not self.shared and "xfs" in self.site.pools

    def run_recovery(self, node, words, random, steps):
        if random.random() < 0.4:
            point = f"recover/{random.choice(steps)}:before"
            richtfest(node, f"guest recover {words} --yes", check=False, RICHTFEST_KILL_AT=point)
        richtfest(node, f"guest recover {words} --yes")

    def newest_elsewhere(self, found):
        """The content of the proposal, which must be the newer of the copy and the last backup."""
        chosen = found["plans"][0]["choice"]["candidate"]
        usable = [one for one in found["candidates"] if one["state"] == "usable"]
        last = list(self.backups)[-1]
        content = self.copies[self.site.named(chosen["node"])] if chosen["kind"] == "copy" else \
            self.backups[chosen["id"]]
        assert chosen["time"] == max(one["time"] for one in usable)
        # Both are dated in whole seconds, and a restore may have passed the last backup over.
        if self.copy and len({one["time"] for one in usable if one["kind"] == "copy" or one["id"] == last}) > 1:
            assert content == (self.copy if self.copy_is_newest else self.backups[last]), found
        return content

    def return_to_copy(self, random):
        """The guest's contents are ruined, and the admin chooses the copy. Its disks are kept."""
        if not self.copy:
            return False
        former = self.host
        self.forget_kept()
        if self.running():
            await_boot(self)
        self.run_recovery(former, f"box --use copy@{self.standby.name}", random, ["release", "member"])
        self.sync()
        self.sync()
        self.take_kept(former, "2", self.disks)
        self.disks, self.copy, self.standby, self.snapshots = self.copy, None, None, {}
        return True

    def undo_restore(self, random):
        """A restore was a mistake, and the kept disks return in place."""
        if not self.backups:
            return False
        self.forget_kept()
        self.stop(random)
        richtfest(self.host, "backup restore box")
        (undo,) = [one["id"] for one in plans(self.host)[0]["candidates"] if one["kind"] == "kept"]
        self.run_recovery(self.host, f"box --use {undo}", random, ["adopt"])
        self.take_kept(self.host, "2", list(self.backups.values())[-1])
        self.snapshots = {}
        return True

    def full_pool(self, random):
        """After a snapshot, the guest's next write needs space. It pauses, unless XFS has preallocated that."""
        if not self.has_own_xfs():
            return False
        self.stop(random)
        richtfest(self.host, "guest move box --pool bulk")
        self.command("snapshot", random)
        fill(self.host)
        log = self.host.path("/var/log/libvirt/qemu/box-console.log")
        written = len(counter.acknowledged(log))
        try:
            self.host.run("richtfest", "guest", "start", "box", check=False)
            wait_for(lambda: state(self.host) == "paused" or len(counter.acknowledged(log)) > written,
                     "the guest's first write", 60, 0.2)
            self.run_recovery(self.host, random.choice(["box", "box --pool main"]), random, ["move", "start"])
        finally:
            self.host.run("rm", f"{BULK_MOUNT}/filler", f"{BULK_MOUNT}/rest")
        assert state(self.host) == "running" and not any(path.startswith(BULK) for path in self.paths)
        return True

    def dead_host(self, random):
        """Any survivor recovers the guest. The host stays a member, and keeps its disks when it returns."""
        if self.shared or not self.backups or not self.others:
            return False
        former, survivor = self.host, random.choice(self.others)
        self.sync()
        self.forget_kept()
        with self.site.cut_off(former):
            content = self.newest_elsewhere(plans(survivor, f"--from {former.name}")[0])
            self.run_recovery(survivor, f"--from {former.name} --discard-newer", random,
                              ["take-over", "restore", "failover", "member"])
        self.sync()
        self.sync()
        self.take_kept(former, "failover-", self.disks)
        self.disks, self.copy, self.standby, self.snapshots = content, None, None, {}
        return True

    def rebuild_node(self, random):
        """The host loses its system disks and is installed again. Its pool survives with the newest data."""
        if not self.has_own_xfs():
            return False
        self.stop(random)
        richtfest(self.host, "guest move box --pool bulk")
        self.sync()
        self.forget_kept()
        time.sleep(1)  # later than the copy and the backups
        self.put({block: random.randrange(1, 256) for block in random.sample(sorted(self.disks), 3)})
        images = self.site.folder / "surviving"
        subprocess.run(["cp", "-aT", "--sparse=always", self.host.path(BULK), images], check=True)
        node = self.site.replace(self.host, random.choice(self.others))
        subprocess.run(["sh", "-ec", 'mv "$0"/box.* "$1"; rm -r "$0"', images, node.path(BULK)], check=True)
        richtfest(node, "apply --node", check=False)  # fails for the lost guest
        self.sync()
        richtfest(node, "pool prune bulk --yes", check=False)
        self.run_recovery(node, "box", random, ["restore", "adopt", "start"])
        self.sync()
        assert not kept(node, "2") and all(path.startswith(BULK) for path in self.paths)
        self.snapshots = {}
        return True

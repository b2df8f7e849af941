# SPDX-License-Identifier: GPL-3.0-or-later
"""The model test with a shared pool, whose former hosts return, with or without knowing of the failover."""

import shutil

from richtfest_lab.benches.container import ip
from richtfest_lab.nodes.pooled_site import BULK, richtfest
from richtfest_lab.operations.commands import Command
from richtfest_lab.operations.model import Background, Model

FORBIDDEN = ("guest start box", "guest snapshot box stale", "guest rollback box", "guest resize box 9GiB",
             "guest delete box --with-its-disk", "guest move box --pool main", "backup run box",
             "backup restore box --discard-newer")
ROUTINE = ("apply --node", "watch-guests", "pool prune bulk --yes", "guest abandon box")


class SharedModel(Model):
    shared, first_pool, jobs = True, "bulk", ("watch-guests", "cluster sync")

    def in_pool(self):
        richtfest(self.host, "apply --node")
        self.sync()
        return all(path.startswith(BULK) for path in self.paths)

    def failover(self, random):
        return self.in_pool() and random.choice([self.power_cut, self.isolate])(random, random.choice(self.others))

    def take_over(self, random, heir):
        if random.random() < 0.3:
            point = f"failover/{random.choice(['place', 'disks'])}:{random.choice(['before', 'after'])}"
            richtfest(heir, "guest failover box --source-is-off", check=False, RICHTFEST_KILL_AT=point)
        richtfest(heir, "guest failover box --source-is-off")
        self.locate()
        self.write(random)

    def power_cut(self, random, heir):
        former = self.host
        export = Background(former, Command("export", "richtfest guest export box /root"))
        export.signal("STOP", random.random())
        former.power_off()
        export.finish()
        self.take_over(random, heir)
        self.site.power_on(former)

    def isolate(self, random, heir):
        """The guest is off on both sides, so only the owner record protects its disks, and not QEMU's lock."""
        former = self.host
        self.stop(random)
        ip("-n", self.site.world, "link", "set", former.name, "nomaster")
        try:
            self.take_over(random, heir)
            self.stop(random)
            for line in random.sample(FORBIDDEN + ROUTINE, 4):
                assert former.run("richtfest", *line.split(), check=False).returncode or line in ROUTINE, line
                assert not former.path("/run/libvirt/qemu/box.pid").exists(), line
        finally:
            ip("-n", self.site.world, "link", "set", former.name, "master", "lan")
        self.sync()

    def lose_host(self, random):
        if not self.in_pool():
            return False
        former, other = self.host, random.choice(self.others)
        richtfest(other, "cluster takeover")
        ip("-n", self.site.world, "link", "delete", former.name)
        former.close()
        shutil.rmtree(former.folder)
        richtfest(self.site.join(int(former.name[1:]), other, "--replace"), "apply --node")
        return self.sync()

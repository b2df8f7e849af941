# SPDX-License-Identifier: GPL-3.0-or-later
"""A shared pool on a real server, with the kernel's clients and watchdog fencing, in user-mode Linux.

The tests of a kind run in order on one pair of nodes. The guest is not highly available until the witness joins."""

import json
import os
import shutil

import pytest
from test_ha import assert_one_history, assert_taken_over, has_snapshot

from conftest import LOGS
from richtfest_lab.benches import uml
from richtfest_lab.benches.ha_bench import GUEST, Site, until
from richtfest_lab.errors import LabMissing
from richtfest_lab.network.storage import SERVERS

pytestmark = pytest.mark.long


class SharedPair(Site):
    def serve(self, kind):
        self.network.run("ip", "link", "set", "lan", "gso_max_segs", "1")  # the nodes' NICs drop larger frames
        self.server = self.enter_context(SERVERS[kind](self.network)).start()
        self.pool = {"name": "bulk", "kind": kind, **self.server.keys}

    def profile(self, node):
        text = super().profile(node).replace("cluster:\n", f"cluster:\n  pools: [{json.dumps(self.pool)}]\n")
        return text.replace("ha: true", "ha: true, pool: bulk")

    def install(self, node):
        """Only the founder is given the key."""
        super().install(node)
        if self.server.secret and node is self.n1:
            if node.run("command -v rbd", check=False)[0]:
                pytest.skip("the ISO has no Ceph client (make iso WITH=ceph)")
            node.put("/run/secret", self.server.secret)
            node.sh("systemctl mask --runtime richtfest-apply.service\n"  # found() must apply the profile itself
                    "RICHTFEST_KILL_AT=pool/bulk:before richtfest apply --node || :\n"
                    "richtfest pool login bulk </run/secret; systemctl stop richtfest-cluster-sync.service\n"
                    "systemctl unmask --runtime richtfest-apply.service")

    def roles(self):
        return (self.n1, self.n2) if self.n1.bundle()["guests"][GUEST]["node"] == "n1" else (self.n2, self.n1)

    def protected(self, asked):
        until("Pacemaker has the guest", lambda: "ha" in asked.bundle()["guests"][GUEST], 10)
        until("the guest is protected", lambda: asked.protection().get("protected"), 20)
        return self.roles()


@pytest.fixture(scope="module", params=["nfs", "ceph"])
def site(built_iso, request):
    folder = os.path.join(LOGS, f"shared-{request.param}")
    shutil.rmtree(folder, ignore_errors=True)
    try:
        uml.check_it_runs()
        with SharedPair(built_iso, folder) as made:
            made.serve(request.param)
            made.found()
            made.n1.sh(f"virsh destroy {GUEST}; virsh start {GUEST}")  # without its seed, which cannot move
            made.n1.sh(f"richtfest guest snapshot {GUEST} early")
            made.install(made.n2)
            made.join(made.n2, made.n1)
            yield made
    except LabMissing as missing:
        pytest.skip(str(missing))


def move(site):
    source, target = site.roles()
    source.sh(f"richtfest guest move {GUEST} {target.name}")
    target.wait_writing()
    assert target.counted()[-1][0] == source.counted()[-1][0] and has_snapshot(target)
    assert_one_history(site)
    assert_released(source)


def assert_released(node):
    assert not node.sh("virsh -q list --all --name; ls /dev/rbd[0-9]* 2>/dev/null || :").strip()
    assert json.loads(node.sh("richtfest pool list --json"))[0]["problems"] == []


def test_a_live_move_keeps_the_snapshots(site):
    move(site)


def test_the_server_rejects_a_former_host_that_returns(site):
    former, heir = site.roles()
    seen = len(heir.counted())
    former.sh("systemctl mask --runtime --now richtfest-cluster-sync.service richtfest-apply.service")
    site.isolate(former)
    heir.sh(f"richtfest guest failover {GUEST} --source-is-off")
    assert_taken_over(former, heir, seen)
    acknowledged = former.counted()
    site.isolate(former, False)

    def has_failed():
        disks = json.loads(former.sh(f"virsh qemu-monitor-command {GUEST} query-blockstats"))["return"]
        return any(disk["stats"]["failed_wr_operations"] + disk["stats"]["failed_flush_operations"] for disk in disks)

    until("its write ends", lambda: len(former.counted()) > len(acknowledged) + 1 or has_failed(), 10)
    assert former.counted()[:-1] in (acknowledged, acknowledged[:-1])  # the reply to one write may have been delayed
    former.sh("systemctl unmask --runtime richtfest-cluster-sync.service richtfest-apply.service\n"
              "systemctl start richtfest-cluster-sync.timer")
    records = "richtfest cluster sync >/dev/null 2>&1 || :; ls /var/lib/richtfest/locations"
    until("it lets go", lambda: GUEST not in former.sh(records))
    assert_released(former)
    heir.wait_writing()
    move(site)


def test_the_guest_survives_a_power_cut(site):
    site.witness.start()
    site.set_up_witness(site.n1)
    active, standby = site.protected(site.n1)
    seen = len(standby.counted())
    active.power_cut()
    assert_taken_over(active, standby, seen)
    assert_one_history(site)
    assert has_snapshot(standby)

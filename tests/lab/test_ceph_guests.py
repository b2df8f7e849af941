# SPDX-License-Identifier: GPL-3.0-or-later
"""A highly available guest on three nodes that run Ceph on their own disks, in user-mode Linux.

Run it alone: on a busy host, SBD can reset a node that starts Ceph and Pacemaker together."""

import os
import re
import shutil

import pytest
from test_ha import assert_taken_over

from richtfest_lab.benches import uml
from richtfest_lab.benches.ha_bench import GUEST, Host, Site, until
from richtfest_lab.benches.ha_maintenance import equip, richtfest, wait_turn_passed
from richtfest_lab.errors import LabMissing
from richtfest_lab.nodes.ceph_site import SMALL, SMALL_PATH
from richtfest_lab.suite import LOGS
from richtfest_lab.vm.disks import GB, Disk

pytestmark = pytest.mark.long
CLUSTER = ", {id: n3, endpoint: 192.0.2.3}]\n  pools: [{name: bulk, kind: ceph, disks: {match: {serial: RF-P*}}}]"


class CephTrio(Site):
    def profile(self, node):
        text = re.sub(r"\]\n  witness: .*", CLUSTER, super().profile(node)).replace("ha: true", "ha: true, pool: bulk")
        return text.replace("storage: {", "storage: {disks: {match: {serial: RF-D*}}, ")

    def form(self):
        self.network.run("ip", "link", "set", "lan", "gso_max_segs", "1")  # the nodes' NICs drop larger frames
        self.nodes = self.n1, self.n2, Host(self, 3, 100)
        self.callback(self.nodes[2].stop)
        for node in self.nodes:
            node.spec.memory, node.spec.disks = 2048, [Disk("p0", 4 * GB, detect_zeroes=True)]
            self.install(node)
            if node.run("command -v ceph-osd", check=False)[0]:
                pytest.skip("the ISO has no Ceph (make iso WITH=ceph)")
            node.sh(f"mkdir -p {os.path.dirname(SMALL_PATH)}")
            node.put(SMALL_PATH, SMALL)
        assert "Ceph waits for 3 members" in self.n1.sh("richtfest apply --node 2>&1 || :")
        for node in self.nodes[1:]:
            self.n1.sh(f"richtfest cluster ticket {node.name} >/run/lab/ticket")
            node.sh("richtfest cluster join - </run/lab/ticket")
        for node in self.nodes:
            node.sh("systemctl start --no-block richtfest-apply.service richtfest-cluster-sync.timer")
        seed = f"/run/richtfest-seeds/{GUEST}.iso"  # the guest never reads it
        self.n1.sh(f"until test -e {seed}; do sleep 5; done; touch -d -1day {seed}\n"
                   f"while test -e {seed}; do sleep 5; done")

    def protected(self, asked):
        """Returns the guest's host."""
        until("Pacemaker has the guest", lambda: "ha" in asked.bundle()["guests"][GUEST], 20)
        until("Ceph is healthy", lambda: "64 active+clean;" in asked.sh("ceph pg stat 2>&1 || :"), 30)
        verdict = until("the guest is protected", lambda: (now := asked.protection()).get("protected") and now, 30)
        return self.nodes[int(verdict["active"][1:]) - 1]


@pytest.fixture(scope="module")
def site(built_iso):
    shutil.rmtree(folder := os.path.join(LOGS, "ceph-guests"), ignore_errors=True)
    try:
        uml.check_it_runs()
        with CephTrio(built_iso, folder) as made:
            made.form()
            yield made
    except LabMissing as missing:
        pytest.skip(str(missing))


def writes(site):
    """A guest that ran twice, or from an older disk, would repeat the number of a write."""
    lines = sorted((line for node in site.nodes for line in node.counted()), key=lambda line: line[1])
    assert len(lines) == len({write for _, write in lines})
    return lines


def lose_the_host(site, fault):
    """Returns the former host and its heir."""
    former = site.protected(site.n1)
    seen = {node: len(node.counted()) for node in site.nodes if node is not former}
    fault(former)
    (heir,) = until("a takeover", lambda: [node for node, lines in seen.items() if len(node.counted()) > lines])
    assert_taken_over(former, heir, seen[heir])
    assert f"10.22.0.{former.number}:" in heir.sh("ceph osd blocklist ls")
    return former, heir


def bring_back(site, former, heir):
    acknowledged, boots = former.counted(), heir.counted()[-1][0]
    former.stop()
    former.start()
    assert site.protected(heir) is heir
    heir.wait_writing()
    assert former.counted() == acknowledged and writes(site)[-1][0] == boots


def test_the_guest_survives_a_power_cut(site):
    bring_back(site, *lose_the_host(site, Host.power_cut))


def test_an_isolated_host_returns_without_the_guest(site):
    former, heir = lose_the_host(site, site.isolate)
    site.isolate(former, False)
    bring_back(site, former, heir)


def test_the_guest_runs_through_a_rolling_reboot(site):
    first = site.protected(site.n1)
    boots = writes(site)[-1][0]
    for node in site.nodes:
        equip(node)
    order = sorted(site.nodes, key=lambda node: node is not first)
    for node, following in zip(order, order[1:] + order[:1], strict=True):
        started = node.boots()
        node.tell(f"richtfest reboot >/run/lab/{node.name}.reboot 2>&1; echo $? >/run/lab/{node.name}.status")
        until(f"{node.name} reboots", lambda node=node, started=started: has_rebooted(node, started))
        node.stop()
        written = len(writes(site))
        until("the guest writes to two copies", lambda written=written: len(writes(site)) > written + 2)
        code, output = richtfest(following, "reboot")
        assert code == 2 and node.name in output
        node.start()
        equip(node)
        wait_turn_passed(node)
    site.protected(site.n1).wait_writing()
    assert writes(site)[-1][0] == boots and "noout" not in site.n1.sh("ceph health detail")


def has_rebooted(node, started):
    status = node.site.shared / f"{node.name}.status"
    assert not status.exists() or status.read_text() in ("", "0\n"), status.with_suffix(".reboot").read_text()
    return node.boots() > started or not node.alive()

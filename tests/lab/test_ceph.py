# SPDX-License-Identifier: GPL-3.0-or-later
"""Ceph on the cluster's own nodes, in containers. The tests run in order on one cluster."""

import os
import re
import shutil

import pytest

from richtfest_lab.benches.container import node_root, wait_for
from richtfest_lab.nodes.ceph_site import CephSite, ceph, problems
from richtfest_lab.nodes.pooled_site import richtfest
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.long
DATA = "/usr/bin/rados"


def form(site, program):
    n1, n2, n3 = (site.install(number, program) for number in (1, 2, 3))
    assert "Ceph waits for 3 members" in richtfest(n1, "apply --node", check=False)
    for node in (n2, n3):
        site.join(node, n1)
    site.apply()
    n1.run("rados", "--pool=bulk", "put", "data", DATA)


@pytest.fixture(scope="module")
def site(program):
    if not os.path.exists(f"{node_root()}/usr/bin/ceph-osd"):
        pytest.skip("the node has no Ceph (make iso WITH=ceph)")
    shutil.rmtree(folder := os.path.join(LOGS, "ceph"), ignore_errors=True)
    os.makedirs(folder)
    with CephSite() as made:
        made.callback(shutil.rmtree, folder)
        made.open(folder)
        form(made, program)
        yield made


def assert_works(node):
    node.run("sh", "-ec", f"rados --pool=bulk get data - | cmp - {DATA}; rados --pool=bulk put new /etc/hosts")


def osds(node):
    return {osd["uuid"] for osd in ceph(node, "osd dump")["osds"]}


def wait_purged(node):
    def has_three():
        richtfest(node, "watch-guests")
        return len(osds(node)) == 3

    wait_for(has_three, "the purge", 600, 15)


def test_three_nodes_deploy_it_on_the_mesh_alone(site):
    site.wait_healthy(site.nodes[1])
    pool = ceph(site.nodes[1], "osd pool get bulk all")
    assert (pool["size"], pool["min_size"]) == (3, 2) and len(ceph(site.nodes[1], "status")["quorum"]) == 3
    for number, node in site.nodes.items():
        assert_works(node)
        sockets = [line.split()[3] for line in node.run("ss", "-Hltnp").stdout.splitlines() if "ceph" in line]
        assert {socket.rpartition(":")[0] for socket in sockets} == {f"10.22.0.{number}"}
        key = node.path("/run/richtfest-ceph/admin.keyring").read_text().split()[-1]
        assert key not in node.journal()
    for user, admitted in (("root", True), ("nobody", False)):
        done = node.run("setpriv", f"--reuid={user}", "bash", "-c", ": </dev/tcp/10.22.0.1/3300", check=False)
        assert (done.returncode == 0) == admitted


def test_a_member_leaves_only_while_it_is_clean(site):
    n1, n2, n3 = (site.nodes[number] for number in (1, 2, 3))
    n3.run("systemctl", "stop", "ceph-osd.target")  # as the package does during its update
    wait_for(lambda: "osds down" in problems(n1).get("pool/bulk/degraded", ""), "the alert", 120, 5)
    assert "an OSD of Ceph is down" in richtfest(n2, "cluster maintain -- true", check=False)
    n3.run("systemctl", "start", "ceph-osd.target")
    site.wait_healthy(n1)
    n1.run("ceph", "osd", "pool", "set", "bulk", "min_size", "1")
    assert "min_size" in problems(n1)["pool/bulk/degraded"]
    assert n2.run("richtfest", "reboot", check=False).returncode == 2
    n1.run("ceph", "osd", "pool", "set", "bulk", "min_size", "2")
    site.wait_healthy(n1)
    # The change makes the placement groups peer again, which Ceph reports only after some seconds.
    wait_for(lambda: "still moving data" not in richtfest(n2, "reboot", check=False), "the reboot", 120, 5)
    assert n2.follow_reboot()
    assert ceph(n1, "osd dump")["crush_node_flags"] == {"rf-n2": ["noout"]}
    assert_works(n1)
    assert "one at a time" in richtfest(n3, "reboot", check=False)
    richtfest(n2, "apply --node")
    wait_for(lambda: not n2.path("/var/lib/richtfest/update-turn.json").exists(), "the end of its turn")
    assert not ceph(n1, "osd dump")["crush_node_flags"]


def test_a_damaged_disk_is_not_formatted_and_its_replacement_takes_over(site):
    node, before = site.nodes[2], osds(site.nodes[2])
    node.run("systemctl", "stop", "ceph-osd@*")
    with site.disk(2).open("r+b") as disk:
        disk.write(bytes(4096))
    assert "lost its label" in richtfest(node, "apply --node", check=False)
    site.new_disk(2)
    os.truncate(site.disk(2), 1 << 20)
    assert "cannot start the OSD" in richtfest(node, "apply --node", check=False) and osds(node) <= before
    site.new_disk(2)
    richtfest(node, "apply --node")
    wait_purged(node)
    site.wait_healthy(node)
    assert len(osds(node) - before) == 1


def test_a_rebuilt_member_keeps_its_osd(site, program):
    n1, before = site.nodes[1], osds(site.nodes[1])
    site.discard(3)
    assert_works(n1)
    assert "--replace" in richtfest(n1, "cluster remove n3", check=False)
    site.join(site.install(3, program), n1, "--replace")
    site.apply()
    site.wait_healthy(site.nodes[3])
    assert osds(n1) == before


def test_a_removed_members_data_and_monitor_move(site, program):
    n1 = site.nodes[1]
    site.join(site.install(4, program), n1)
    site.apply()
    n1.run("ceph", "osd", "out", "0")
    assert "an OSD is out" in problems(n1)["pool/bulk/degraded"]
    n1.run("ceph", "osd", "in", "0")
    (turn := site.nodes[3].path("/var/lib/richtfest/update-turn.json")).write_text("{}")
    while "two members at once" not in (output := richtfest(n1, "cluster remove n2", check=False)):
        assert "is moving the data" in output
    turn.unlink()
    richtfest(n1, "cluster remove n2")
    site.discard(2)
    site.apply()
    wait_purged(n1)
    site.wait_healthy(n1)
    assert sorted(ceph(n1, "status")["quorum_names"]) == ["rf-n1", "rf-n3", "rf-n4"]


def test_it_starts_after_a_power_cut_of_all_nodes(site):
    for node in site.nodes.values():
        node.power_off()
    for node in site.nodes.values():
        node.start()
    site.apply()
    site.wait_healthy(node)
    assert_works(node)


def test_it_is_not_renamed_and_stays_closed_after_its_removal(site):
    node = site.nodes[1]
    text = (profile := node.path("/var/lib/richtfest/profile.yaml")).read_text()
    profile.write_text(text.replace("name: bulk", "name: other"))
    assert "cannot be renamed" in richtfest(node, "apply --node", check=False)
    profile.write_text(re.sub(r", pools: \[.*\]", "", text))
    assert "Pool bulk" not in richtfest(node, "apply --node") and "Ceph" in node.run("nft", "list", "ruleset").stdout

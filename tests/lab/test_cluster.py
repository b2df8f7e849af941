# SPDX-License-Identifier: GPL-3.0-or-later
"""Whole machines from the ISO: an unattended join, a live move and the loss of a node, without and with `ha`."""

import pytest
from richtfest_lab.clients.ledger import Ledger
from richtfest_lab.errors import LabMissing
from richtfest_lab.nodes.cluster import GUEST, LONG, N1, N2, Cluster, wait_until

pytestmark = pytest.mark.long


@pytest.fixture
def cluster(lab, built_iso, program):
    try:
        with Cluster(lab.folder, built_iso, program) as made:
            yield made
            made.delete_disks()
    except LabMissing as missing:
        pytest.skip(str(missing))


def overview(member):
    """({node: state}, {guest: node}) as that member reports them."""
    status = member.cluster_status()
    return ({node["id"]: node["state"] for node in status["nodes"]},
            {guest["name"]: guest["node"] for guest in status["guests"]})


def check_live_move(ledger, source, target):
    with ledger.writing(source) as stream:
        source.richtfest(f"guest move {GUEST} {target.id} --drop-snapshots")
        stream.wait_progress()
    assert (source.domains("--all"), target.domains()) == ([], [GUEST])
    assert ledger.missing(target) == []
    assert overview(source)[1] == {GUEST: target.id}
    assert f"configure/{GUEST}" not in target.apply_again()
    assert target.sudo(f"virsh -c qemu:///system snapshot-list --name {GUEST}").stdout.split() == []


def check_loss_of_the_leader(ledger, leader, survivor):
    with ledger.writing(survivor) as stream:
        leader.machine.power_cut()
        stream.wait_progress()
    assert overview(survivor) == ({leader.id: "unreachable", survivor.id: "online"}, {GUEST: survivor.id})
    survivor.richtfest("cluster takeover --leader-is-off")
    assert survivor.cluster_status()["leader"] == survivor.id


def check_rebuild(cluster, ledger, survivor):
    rebuilt = cluster.install(N1, ticket=cluster.ticket(survivor, N1, "--replace")).wait_login()
    rebuilt.wait_first_run()
    wait_until(lambda: rebuilt.cluster_status()["healthy"], "the cluster to be healthy again")
    assert (rebuilt.domains("--all"), survivor.domains()) == ([], [GUEST])
    with ledger.writing(rebuilt):
        pass
    assert ledger.missing(survivor) == []


def test_a_guest_outlives_the_node_that_created_it(cluster):
    n1, n2 = cluster.build()
    assert overview(n2) == ({N1: "online", N2: "online"}, {GUEST: N1})
    ledger = Ledger(GUEST, n1.guest_address(GUEST)).install(n1)
    check_live_move(ledger, n1, n2)
    check_loss_of_the_leader(ledger, n1, n2)
    check_rebuild(cluster, ledger, n2)


def check_replicated_move(cluster, ledger, active, standby):
    with ledger.writing(active) as stream:
        active.richtfest(f"guest move {GUEST} {standby.id}")
        stream.wait_progress()
    assert (active.domains("--all"), standby.domains()) == ([], [GUEST])
    assert cluster.wait_protected(standby) == (standby, active)
    assert ledger.missing(standby) == []


def check_taken_over(ledger, successor):
    successor.wait_guest(GUEST)
    assert ledger.missing(successor) == []
    wait_until(lambda: successor.cluster_status()["leader"] == successor.id, "the leader to follow")


def check_isolation(cluster, ledger, active, standby):
    """The client stays connected to the isolated node, which must acknowledge nothing that the other one lacks."""
    boot = active.boot_id()
    with ledger.writing(active):
        cluster.internet.isolate(active.address)
        resets = active.machine.qmp.count("RESET")
        wait_until(standby.domains, f"{standby.id} to start the guest")
        assert active.machine.qmp.count("RESET") > resets, f"{active.id} was not fenced first"
    check_taken_over(ledger, standby)
    assert active.wait_ssh(LONG).boot_id() != boot and active.domains() == []
    cluster.internet.reconnect()
    assert cluster.wait_protected(standby) == (standby, active)


def check_power_cut(ledger, active, standby):
    with ledger.writing(standby):
        active.machine.power_cut()
    check_taken_over(ledger, standby)
    assert standby.protection(GUEST)["reason"] == "peer-down"


def check_replicated_rebuild(cluster, ledger, lost, survivor):
    """The last move shows that the new replica has all the data."""
    rebuilt = cluster.install(lost.id, ticket=cluster.ticket(survivor, lost.id, "--replace")).wait_login()
    rebuilt.wait_first_run()
    cluster.set_up_witness(survivor)
    assert cluster.wait_protected(survivor) == (survivor, rebuilt)
    check_replicated_move(cluster, ledger, survivor, rebuilt)


def test_a_highly_available_guest_loses_no_acknowledged_write(cluster):
    n1, n2 = cluster.build_highly_available()
    assert (n1.id, n2.id) == (N1, N2)
    ledger = Ledger(GUEST, n1.guest_address(GUEST)).install(n1)
    check_replicated_move(cluster, ledger, n1, n2)
    check_isolation(cluster, ledger, n2, n1)
    check_power_cut(ledger, n1, n2)
    check_replicated_rebuild(cluster, ledger, n1, n2)

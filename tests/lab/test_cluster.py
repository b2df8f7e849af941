# SPDX-License-Identifier: GPL-3.0-or-later
"""Two whole machines from the ISO: an unattended join, a live move, and the loss of the first node."""

import pytest
from richtfest_lab.clients.ledger import Ledger
from richtfest_lab.errors import LabMissing
from richtfest_lab.nodes.cluster import GUEST, N1, N2, Cluster, wait_until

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

# SPDX-License-Identifier: GPL-3.0-or-later
"""Changes to a guest in a shared pool while its host cannot reach the other members."""

import pytest
from test_shared_pools import move, shared, shut_down  # noqa: F401

from richtfest_lab.nodes.pooled_site import richtfest
from richtfest_lab.operations.cases import problems, refused
from richtfest_lab.operations.site import ChangingSite

pytestmark = pytest.mark.long


def test_snapshots_do_not_change_unseen(shared):  # noqa: F811
    richtfest(shared.host, "guest snapshot box old")
    for reason in ("no other member answers", "leader does not answer"):
        with ChangingSite.cut_off(shared.site, shared.host):
            for line in ("rollback box old", "snapshot box new", "snapshot --delete box old"):
                assert reason in refused(shared.host, f"richtfest guest {line}")
        assert shared.host.virsh("snapshot-list", "--name", "box") == "old"
        if shared.host.name == "n1":
            move(shared)
    richtfest(shared.host, "guest rollback box old")


def test_a_move_that_the_cluster_has_missed_raises_an_alert(shared):  # noqa: F811
    host, line = shared.host, "richtfest guest move box --pool bulk"
    shut_down(shared)
    richtfest(host, "guest move box --pool main")
    with ChangingSite.cut_off(shared.site, host):
        assert "would miss the change" in refused(host, line)
    assert host.run(*line.split(), check=False, RICHTFEST_KILL_AT="move/clean-2:after").returncode
    assert "pool/bulk/failover/box" in problems(host)
    host.run(*line.split())
    assert "pool/bulk/failover/box" not in problems(host)


def test_disks_whose_move_the_cluster_has_missed_outlive_their_node(shared):  # noqa: F811
    """The last test, because it removes a node."""
    former, heir = shared.host, shared.others[0]
    former.run("virsh", "destroy", "box", check=False)
    richtfest(former, "guest move box --pool main")
    richtfest(former, "backup run box")
    richtfest(heir, "cluster takeover")
    former.run("richtfest", "guest", "move", "box", "--pool", "bulk", check=False,
               RICHTFEST_KILL_AT="move/clean-2:after")
    former.power_off()
    richtfest(heir, f"cluster remove {former.name} --abandon-guests")
    for node in shared.others:
        assert "deleted" not in richtfest(node, "pool prune bulk --yes")
    assert "the surviving disks of box" in refused(heir, "richtfest backup restore box")

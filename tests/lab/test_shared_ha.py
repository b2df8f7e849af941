# SPDX-License-Identifier: GPL-3.0-or-later
"""A highly available guest in a shared pool, under Pacemaker on three container nodes. The tests run in order."""

import json
import time

import pytest
from test_shared_pools import STALL_ROLLBACK, assert_runs_on, kill_move, move, shared, shut_down  # noqa: F401

from richtfest_lab.benches.container import wait_for
from richtfest_lab.nodes.pooled_site import BULK, richtfest, state
from richtfest_lab.operations.cases import problems, version
from richtfest_lab.operations.commands import await_boot

pytestmark = pytest.mark.long


def protection(node):
    status = json.loads(node.run("sh", "-c", "richtfest status --json 2>/dev/null", check=False).stdout)["guests"]
    return (status["guests"] + status["elsewhere"])[0].get("ha", {})


def await_protection(box):
    def protected():
        box.sync()
        print(verdict := protection(box.host))
        if verdict.get("reason") == "pending":
            richtfest(box.host, "apply --node")
        return verdict.get("protected") and verdict["active"] == box.host.name

    wait_for(protected, "the protection", pause=3)
    assert_runs_on(box, box.host)


def process(box):
    return box.host.path("/run/libvirt/qemu/box.pid").read_text()


@pytest.fixture(scope="module")
def protected(shared):  # noqa: F811
    before = process(shared)
    shared.site.change_guest(shared.host, ha=True)
    await_protection(shared)
    assert process(shared) == before
    return shared


def lose(box, node):
    """Until the guest runs on another one."""
    def recovered():
        for other in box.site.members:
            richtfest(other, "cluster sync", check=False)
        box.locate()
        moving = "move" in box.site.bundle()["guests"]["box"]
        return box.host is not node and state(box.host) == "running" and not moving

    node.power_off()
    wait_for(recovered, "the failover", pause=5)
    heir = box.host
    box.site.power_on(node)
    await_protection(box)
    assert box.host is heir


def test_pacemaker_restarts_the_guest_on_another_member(protected):
    version(protected, 7)
    lose(protected, protected.host)
    assert "failover/box" in problems(protected.host)


def test_pacemaker_does_not_run_a_half_reverted_guest(protected):
    def heir():
        states = {node: state(node) for node in protected.site.members if node is not former}
        assert "running" not in states.values()
        return next((node for node, word in states.items() if word == "paused"), None)

    former, saved = protected.host, version(protected, 12)
    shut_down(protected)
    richtfest(former, "guest snapshot box cold")
    richtfest(former, "guest start box")
    version(protected, 13)
    former.run("sh", "-ec", STALL_ROLLBACK.replace("box old", "box cold"))
    wait_for(former.path("/run/stalled").exists, "the rollback of the second disk")
    former.power_off()
    wait_for(heir, "the failover", pause=1)
    time.sleep(10)  # any guest is paused while it starts
    successor = heir()
    protected.site.power_on(former)
    protected.site.sync()
    richtfest(successor, "guest rollback box")
    richtfest(successor, "guest start box")
    protected.disks = saved
    await_protection(protected)


def test_a_protected_guest_moves(protected):
    for options in ("", "--offline"):
        move(protected, options)
        before = process(protected)
        await_protection(protected)
        assert process(protected) == before


@pytest.mark.parametrize("lost", [0, 1])
def test_the_survivor_ends_a_move(protected, lost):
    nodes = protected.host, protected.others[0]
    kill_move(protected, nodes[1], "release:after")
    lose(protected, nodes[lost])


def test_a_guest_is_unprotected_while_no_other_member_can_write(protected):
    for mode, reason in (("ro", "pool-unreachable"), ("rw", None)):
        for node in protected.others:
            node.run("mount", "-o", f"remount,bind,{mode}", BULK.removesuffix("/images"))
        assert protection(protected.host).get("reason") == reason


def test_a_guest_is_unprotected_while_no_other_member_reaches_its_pool(protected):
    for node, reason in zip(protected.others, (None, "pool-unreachable"), strict=True):
        node.run("umount", BULK.removesuffix("/images"))
        assert protection(protected.host).get("reason") == reason
    for node in protected.others:
        richtfest(node, "apply --node")
    await_protection(protected)


def test_a_local_or_missing_disk_ends_the_protection(protected):
    host, other, image = protected.host, protected.others[0], protected.site.export / "images/box.disk2.qcow2"
    host.run("truncate", "--size=1M", "/root/extra")
    host.virsh("attach-disk", "box", "/root/extra", "vdz", "--config")
    assert "/root/extra" in protection(other)["detail"]
    host.virsh("detach-disk", "box", "vdz", "--config")
    away = image.rename(protected.site.export / "away")
    assert image.name in protection(other)["detail"]
    away.rename(image)
    await_protection(protected)


def test_a_protected_guest_is_restored_and_gets_another_disk(protected):
    saved = version(protected, 8)
    shut_down(protected)
    richtfest(protected.host, "backup run box")
    version(protected, 9)
    richtfest(protected.host, "backup restore box")
    protected.replaced(saved)
    await_protection(protected)
    protected.site.change_guest(protected.host, data_disks=[{"size": "1 GiB"}] * 2)
    lose(protected, protected.host)
    assert f"{BULK}/box.disk3.qcow2" in protected.host.virsh("domblklist", "box")


def test_without_ha_the_guest_stays_in_its_pool(protected):
    await_boot(protected)
    protected.site.change_guest(protected.host, ha=False)
    assert_runs_on(protected, protected.host)
    assert "ha" not in protected.site.bundle()["guests"]["box"]

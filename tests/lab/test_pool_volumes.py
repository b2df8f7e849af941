# SPDX-License-Identifier: GPL-3.0-or-later
"""The cluster's operations and the model test with a pool of block devices."""

import json

import pytest
import test_pools

from richtfest_lab.benches.container import wait_for
from richtfest_lab.nodes.container_node import POOL, STATE
from richtfest_lab.nodes.pooled_site import BULK, richtfest
from richtfest_lab.nodes.shared_site import apply_edited
from richtfest_lab.operations import cases, walk
from richtfest_lab.operations.cases import do, problems, refused
from richtfest_lab.operations.commands import Command, await_boot
from richtfest_lab.operations.model import Background
from richtfest_lab.operations.site import VolumeSite
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.long

test_a_killed_move_loses_nothing = test_pools.test_a_killed_move_loses_nothing
test_a_move_to_another_node = test_pools.test_a_guest_keeps_or_changes_its_pool_on_another_node
test_a_failover_and_a_live_restore = test_pools.test_a_failover_and_a_live_restore_of_a_guest_in_a_pool


@pytest.fixture(scope="module")
def model_cluster(program):
    yield from cases.running(LOGS, program, VolumeSite)


@pytest.fixture
def pooled(model):
    richtfest(model.host, "pool prune bulk --yes")
    richtfest(model.host, "guest move box --pool bulk")
    return model


def test_snapshots_move_to_another_nodes_volumes(pooled):
    do(pooled, "start", "write", "snapshot", "write")
    source, (target,) = pooled.host, set(pooled.others) - {pooled.standby}
    await_boot(pooled)
    richtfest(source, f"guest move box {target.name} --offline")
    pooled.sync()
    do(pooled, "rollback")
    assert json.loads(richtfest(source, "pool list --json"))[0]["orphans"] == []


def test_the_guest_stays_off_while_its_volumes_are_backed_up(pooled):
    node = pooled.host
    job = Background(node, Command("backup", "richtfest backup run box"))
    wait_for(lambda: not node.run("pgrep", "-f", "^restic.* backup ", check=False).returncode, "the upload", pause=0)
    pid = job.signal("STOP", 0)
    assert "in use by richtfest backup run" in refused(node, "virsh start box")
    node.run("kill", "-CONT", pid)
    assert job.finish() == 0


def test_a_damaged_volume_raises_an_alert_until_it_is_repaired(pooled):
    node, disk = pooled.host, f"{BULK}/box.disk2.qcow2"
    node.run("dd", f"of={disk}", "bs=1", "seek=79", "conv=fsync", input="\2")  # the header's corrupt bit
    refused(node, "richtfest backup run box")
    assert "damage/box" in problems(node)
    node.run("qemu-img", "check", "-r", "all", disk)
    do(pooled, "backup")
    assert "damage/box" not in problems(node)


def test_a_volume_that_has_lost_its_link_is_not_pruned(pooled):
    node, disk = pooled.host, f"{BULK}/box.qcow2"
    device = node.run("realpath", disk).stdout.strip()
    node.run("rm", disk)
    assert "lacks a disk" in refused(node, "richtfest pool prune bulk --yes")
    node.run("ln", "-s", device, disk)
    assert "belongs to a guest" in richtfest(node, "pool prune bulk --yes")
    assert "holds no files" in refused(node, f"richtfest guest export box {BULK}/../volumes")


def test_a_pool_with_a_kept_disk_is_forgotten_only_with_consent(pooled):
    node = pooled.host
    node.run("cp", "--no-dereference", f"{BULK}/box.qcow2", kept := f"{BULK}/box.before-test.qcow2")
    richtfest(node, "guest move box --pool main")
    assert "box.before-test.qcow2 (/dev/" in refused(node, "richtfest pool forget bulk")
    node.run("rm", kept)


@pytest.mark.parametrize("seed", walk.given_seeds(1, 2, 3))
def test_a_walk(model_cluster, seed, monkeypatch):
    def reset_into_the_pool(reset=model_cluster.reset):
        reset()
        richtfest(model_cluster.host, "guest move box --pool bulk")

    monkeypatch.setattr(model_cluster, "reset", reset_into_the_pool)
    walk.walk(model_cluster, seed, 60, 0)


def test_a_removed_data_disk_that_is_kept_as_advised_is_not_pruned(pooled):
    node, disk = pooled.host, f"{BULK}/box.disk2.qcow2"
    node.run("cp", f"{STATE}/profile.yaml", "/root/former.yaml")
    assert "add '.kept'" in apply_edited(node, lambda profile: profile["guests"][0].pop("data_disks"))
    node.virsh("destroy", "box", check=False)
    node.virsh("detach-disk", "box", disk, "--config")
    node.run("mv", disk, f"{disk}.kept")
    richtfest(node, "apply --node")
    assert "deleted" not in richtfest(node, "pool prune bulk --yes")
    node.virsh("destroy", "box", check=False)
    node.run("mv", f"{disk}.kept", disk)
    assert "copy it with 'qemu-img convert" in refused(node, "richtfest apply /root/former.yaml")
    node.run("qemu-img", "convert", "-O", "qcow2", disk, f"{POOL}/box.disk2.qcow2")
    richtfest(node, "apply --node")
    richtfest(node, "pool prune bulk --yes")
    pooled.check()


def test_a_rollback_to_a_larger_disk_grows_its_volume(pooled):
    for line in ("snapshot box small", "resize box 100GiB", "snapshot box big", "rollback box small",
                 "move box --pool main", "move box --pool bulk", "rollback box big"):
        richtfest(pooled.host, f"guest {line}")
    assert int(pooled.host.run("blockdev", "--getsize64", f"{BULK}/box.qcow2").stdout) >= 100 << 30
    richtfest(pooled.host, "guest rollback box small")

# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest that still has the drives of its first boot, whose files the node has deleted."""

import hashlib
import os

import pytest
from test_platforms import BY_HAND

from richtfest_lab.nodes.backup_node import HALT
from richtfest_lab.nodes.container_node import POOL, running_node
from richtfest_lab.suite import LOGS

SEED, ARTEFACTS = "/run/richtfest-seeds/web.iso", f"{POOL}/.web.artefacts.iso"
DISK, NVRAM = f"{POOL}/web.qcow2", "/var/lib/libvirt/qemu/nvram/web_VARS.qcow2"
IMAGE = HALT.ljust(1 << 20, b"\0")
SHA256 = hashlib.sha256(IMAGE).hexdigest()
GUEST = """
guests:
  - name: web
    recipe: image
    memory: 128 MiB
    disk: 1 GiB
    settings: {{url: "https://images.example/web", sha256: "{}", format: raw, health: running, {}}}
"""


@pytest.fixture
def node(program):
    yield from running_node(os.path.join(LOGS, "seed-drives"), program)


def begin_provisioning(node, settings):
    node.path(f"{POOL}/fetched").mkdir()
    node.path(f"{POOL}/fetched/{SHA256}").write_bytes(IMAGE)
    node.path(ARTEFACTS).write_bytes(IMAGE)
    node.configure(GUEST.format(SHA256, settings))
    killed = node.run("richtfest", "apply", "--node", check=False, RICHTFEST_KILL_AT="settle/web:before")
    assert node.path(SEED).exists(), killed.stdout


def finish_provisioning(node):
    os.utime(node.path(SEED), (0, 0))  # the node would wait minutes for the guest to read it
    return node.run("richtfest", "apply", "--node").stdout


def assert_runs_on_deleted_drives(node):
    drives = node.virsh("domblklist", "web")
    assert node.virsh("domstate", "web") == "running" and SEED in drives and ARTEFACTS in drives
    assert not node.path(SEED).exists() and not node.path(ARTEFACTS).exists()


def delete(node, snapshot, images):
    def holders():
        return [image for image in images if snapshot in node.run("qemu-img", "snapshot", "-lU", image).stdout.split()]

    assert holders() == images
    node.run("richtfest", "guest", "snapshot", "--delete", "web", snapshot)
    assert not holders() and snapshot not in node.virsh("snapshot-list", "--name", "web").split()


def reboot(node):
    node.shut_down()
    node.start()


@pytest.mark.core
@pytest.mark.slow
def test_snapshots_and_saved_memory_outlive_the_seed(node):
    begin_provisioning(node, "firmware: uefi")
    finish_provisioning(node)
    node.run("richtfest", "guest", "snapshot", "web", "mine")
    node.virsh("managedsave", "web")
    reboot(node)
    node.run("richtfest", "guest", "start", "web")
    assert_runs_on_deleted_drives(node)

    node.virsh("snapshot-revert", "web", "mine", "--force")  # `guest rollback` would then wait for an agent
    assert_runs_on_deleted_drives(node)
    node.virsh("destroy web; start web")
    assert SEED not in node.virsh("domblklist", "web")
    delete(node, "mine", [DISK, NVRAM])


@pytest.mark.long
@pytest.mark.parametrize("drivers", ["virtio", "plain"])
def test_a_rollback_after_a_reboot_of_the_node(node, drivers):
    begin_provisioning(node, f"drivers: {drivers}")
    finish_provisioning(node)
    assert_runs_on_deleted_drives(node)
    node.run("richtfest", "guest", "snapshot", "web", "mine")
    node.virsh("destroy", "web")
    reboot(node)
    node.run("richtfest", "guest", "rollback", "web", "mine")
    assert_runs_on_deleted_drives(node)
    node.virsh("destroy", "web")
    delete(node, "mine", [DISK])


@pytest.mark.long
def test_a_new_guest_does_not_boot_with_an_empty_seed(node):
    begin_provisioning(node, "firmware: bios")
    node.virsh("destroy", "web")
    node.path(SEED).unlink()
    assert "Cannot access storage file" in node.virsh("start", "web", check=False)


@pytest.mark.long
@pytest.mark.parametrize("drivers", ["virtio", "plain"])
def test_devices_that_were_added_during_provisioning_are_kept_or_named(node, drivers):
    begin_provisioning(node, f"drivers: {drivers}")
    for device in BY_HAND.values():
        node.virsh("attach-device", "--config", "web", "/dev/stdin", input=device)
    assert "add them again: the NIC 52:54:00:00:00:77\n" in finish_provisioning(node)
    assert "0x5678" in node.virsh("dumpxml", "--inactive", "web")

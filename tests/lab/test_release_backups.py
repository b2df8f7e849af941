# SPDX-License-Identifier: GPL-3.0-or-later
"""A node with the state and the repository that a release left (tests/compat/stored.py) has lost its guests' disks.
Today's program restores them."""

import json
import os
import shutil

import pytest

from richtfest_lab.nodes.container_node import POOL, running_node
from richtfest_lab.suite import LOGS
from tests.compat import stored

pytestmark = [pytest.mark.core, pytest.mark.skipif(not os.path.exists("/dev/fuse"), reason="backups need /dev/fuse")]


@pytest.fixture(params=stored.archives(stored.BACKUPS), ids=lambda path: path.parent.name)
def node(request, program):
    for started in running_node(os.path.join(LOGS, "release-backups"), program):
        shutil.copy(request.param, started.path("/root/archive"))
        started.run("tar", "-xzf", "/root/archive", "-C", "/")
        yield started


def backup(node, *words):
    return node.run("richtfest", "backup", *words).stdout


def snapshots(node, guest):
    return [entry["id"] for entry in json.loads(backup(node, "list", guest, "--json"))]


def assert_disks(node, names, generation):
    for name in names:
        node.path("/root/expected").write_bytes(stored.disk_content(name, generation))
        node.run("qemu-img", "compare", "-U", "-F", "raw", f"{POOL}/{name}.qcow2", "/root/expected")


def test_backups_of_both_formats_are_restored_and_continued(node):
    old = {guest: snapshots(node, guest) for guest in ("box", "erp")}
    assert [len(ids) for ids in old.values()] == [2, 2]
    manifests = [json.loads(backup(node, "restic", "--", "dump", ids[0], "backup.json")) for ids in old.values()]
    assert [manifest["richtfest_backup"] for manifest in manifests] == [1, 2]

    backup(node, "restore", "erp", "--at", old["erp"][0])
    assert_disks(node, ("erp", "erp.disk2"), generation=1)
    backup(node, "restore", "erp")
    backup(node, "restore", "box")
    assert_disks(node, stored.DISKS, generation=2)
    assert node.run("sh", "-ec", stored.FIRMWARE).stdout == node.path("/root/firmware.sha256").read_text()

    node.run("richtfest", "apply", "--node")
    assert [node.virsh("domstate", guest) for guest in old] == ["running", "running"]
    assert_disks(node, stored.DISKS, generation=2)
    backup(node, "run", "erp")
    assert snapshots(node, "erp")[:-1] == old["erp"]
    backup(node, "check", "--full")

    def firmware_files(snapshot):
        paths = backup(node, "restic", "--", "ls", snapshot).split()
        return [path for path in paths if path.startswith(("/files/nvram", "/files/tpm"))]

    backup(node, "run", "box")
    assert firmware_files(snapshots(node, "box")[-1]) == firmware_files(old["box"][-1]) != []
    backup(node, "test", "box")
    assert node.run("sh", "-c", "ls /var/lib/libvirt/swtpm | wc -l; ls /var/lib/libvirt/qemu/nvram").stdout.split() == [
        "1", "box_VARS.qcow2"]

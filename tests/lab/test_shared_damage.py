# SPDX-License-Identifier: GPL-3.0-or-later
"""An image of a highly available guest is replaced by an older file while the guest runs from a shared pool."""

import shutil

import pytest
from test_shared_ha import protected, protection  # noqa: F401
from test_shared_pools import shared  # noqa: F401

from richtfest_lab.benches.container import wait_for
from richtfest_lab.nodes.pooled_site import BULK, richtfest
from richtfest_lab.operations.cases import problems, refused

pytestmark = pytest.mark.long


def test_an_external_data_file_is_no_orphan(shared):  # noqa: F811
    shared.host.run("qemu-img", "create", "-f", "qcow2", "-o", f"data_file={BULK}/data.qcow2", "/root/top", "1M")
    shared.host.virsh("attach-disk", "box", "/root/top", "vdz", "--config", "--subdriver=qcow2")
    assert "deleted" not in richtfest(shared.host, "pool prune bulk --yes")
    shared.host.virsh("detach-disk", "box", "vdz", "--config")


def test_a_prune_asks_every_member_for_its_drives(shared):  # noqa: F811
    host, (other, third) = shared.host, shared.others
    host.run("qemu-img", "create", "-f", "qcow2", f"{BULK}/linked.qcow2", "1M")
    host.run("ln", "-s", f"{BULK}/linked.qcow2", "/root/link")
    host.virsh("attach-disk", "box", "/root/link", "vdz", "--config", "--subdriver=qcow2")
    assert "linked" not in richtfest(other, "pool prune bulk --yes")
    host.virsh("detach-disk", "box", "vdz", "--config")
    third.run("systemctl", "stop", "richtfest-cluster-ssh")
    assert f"until node {third.name} reports" in refused(other, "richtfest pool prune bulk --yes")
    assert f"keeping {BULK}/linked.qcow2" in refused(other, "richtfest pool prune bulk")
    third.run("systemctl", "start", "richtfest-cluster-ssh")
    assert f"deleted {BULK}/linked.qcow2" in richtfest(other, "pool prune bulk --yes")


def test_the_renamed_file_is_kept_and_the_older_one_is_not_started(protected):  # noqa: F811
    box, image = protected, protected.site.export / "images/box.disk2.qcow2"
    shutil.copy(image.rename(image.with_name("aside.qcow2")), image)
    assert not protection(box.host)["protected"] and "damage/box" in problems(box.host)
    for node in box.site.members:
        assert "put that file back" in refused(node, "richtfest pool prune bulk --yes")
    box.host.run("kill", "-KILL", box.host.path("/run/libvirt/qemu/box.pid").read_text())
    wait_for(lambda: all("put that file back" in node.run("journalctl").stdout for node in box.site.members),
             "the refusal of every member", 150, 5)
    assert not any(node.path("/run/libvirt/qemu/box.pid").exists() for node in box.site.members)

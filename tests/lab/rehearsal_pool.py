# SPDX-License-Identifier: GPL-3.0-or-later
"""The rehearsal's node gets a second pool. A container has no disks, so the lab supplies its file system."""

import contextlib
import os

from rehearsal_office import alerted
from rehearsal_person import Person
from richtfest_lab.inputs.profile import Profile
from richtfest_lab.nodes.container_node import STATE
from richtfest_lab.nodes.pooled_site import BULK, BULK_MOUNT, XFS_POOL, mount_bulk


@contextlib.contextmanager
def second_pool(node):
    stored = node.path(f"{STATE}/profile.yaml")
    before = stored.read_text()
    mount_bulk(node)
    node.path("/run/pool.yaml").write_text(Profile(before).set("storage.pools", [XFS_POOL]).text)
    try:
        node.succeed("apply", "/run/pool.yaml")
        yield
    finally:
        stored.write_text(before)
    node.succeed("pool", "forget", "bulk")


def move_the_drives(node, provider, office):
    anna, process = Person(office, "anna", None), node.path("/run/libvirt/qemu/files.pid")
    with second_pool(node):
        pid = process.read_text()
        assert anna.smbclient("mkdir anna/before-the-move") == ""
        node.succeed("guest", "move", "files", "--pool", "bulk", "--disk", "2", "--drop-snapshots")
        try:
            assert f"{BULK}/files.disk2.qcow2" in node.virsh("domblklist", "files")
            assert anna.smbclient("mkdir anna/in-the-pool") == ""
            with alerted(node, provider, lambda _: None) as expect:
                space = os.statvfs(node.path(BULK))
                node.run("fallocate", "--length", space.f_bavail * space.f_frsize - 10**9, f"{BULK_MOUNT}/filler")
                expect("pool/bulk/space")
                node.run("truncate", "--size=0", f"{BULK_MOUNT}/filler")
        finally:
            node.succeed("guest", "move", "files", "--pool", "main")
    assert {"before-the-move", "in-the-pool"} <= set(anna.smbclient("ls anna/*").split())
    assert process.read_text() == pid

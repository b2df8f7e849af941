# SPDX-License-Identifier: GPL-3.0-or-later
"""Two containers upgrade from release da8cf7a7, node by node, with a replicated guest and unfinished restores."""

import json
import os
import random
import shutil

import pytest

from richtfest_lab.benches.container import LAST_RELEASE, wait_for
from richtfest_lab.errors import LabMissing
from richtfest_lab.guests import counter
from richtfest_lab.nodes.container_node import POOL
from richtfest_lab.nodes.pooled_site import MIB, SHARED, PooledSite, richtfest, state
from richtfest_lab.nodes.release_site import interrupt_restore, resume_restore, unreadable
from richtfest_lab.suite import LOGS

RELEASE = LAST_RELEASE / "build/richtfest"
pytestmark = [pytest.mark.long, pytest.mark.skipif(not RELEASE.exists(), reason="make earlier-releases has not run")]

# `erp` gets a complete restore, and `crm` a live one.
RESTORED = ("erp", "crm")
GUEST = """  - {{name: {}, node: n2, recipe: custom, cores: 1, memory: 128 MiB, disk: 1 GiB,
     data_disks: [{{size: 1 GiB}}], settings: {{health: running, firmware: bios, drivers: virtio}}}}
"""
DEVICES = ("virtio-disk0", "virtio-disk3")
MARK = "700M 64k"  # the guests' own writes go to their second sector


@pytest.fixture
def site():
    folder = os.path.join(LOGS, "pair-upgrade")
    shutil.rmtree(folder, ignore_errors=True)
    try:
        with PooledSite() as made:
            made.open(folder)
            yield made
    except LabMissing as missing:
        pytest.skip(str(missing))
    shutil.rmtree(folder)


def disks(guest):
    return [f"{POOL}/{guest}.qcow2", f"{POOL}/{guest}.disk2.qcow2"]


def mark(node, guest, pattern):
    """Writes to both disks of the running guest."""
    commands = [f'qemu-io -d /machine/peripheral/{device}/virtio-backend "{command}"'
                for device in DEVICES for command in (f"write -P {pattern} {MARK}", "flush")]
    node.virsh("; ".join(f"qemu-monitor-command --hmp {guest} '{command}'" for command in commands))


def assert_marked(node, paths, pattern):
    for path in paths:
        node.run("qemu-io", "-r", "-U", "-c", f"read -P {pattern} {MARK}", path)


def assert_holds(node, path, content):
    """Compares from the second MiB on."""
    node.run("qemu-img", "dd", "-U", "bs=1M", f"count={1 + len(content) // MIB}", f"if={path}", "of=/root/start")
    assert node.path("/root/start").read_bytes()[MIB:] == content, path


def payload(name):
    return random.Random(name).randbytes(11 * MIB)


def wait_writing(node, guest):
    """A guest obeys the power button only once it has booted."""
    console = node.path(f"/var/log/libvirt/qemu/{guest}-console.log")
    seen = len(counter.acknowledged(console))
    wait_for(lambda: len(counter.acknowledged(console)) > seen + 1, f"the writes of {guest}")


def status(node):
    return json.loads(node.run("sh", "-c", "richtfest status --json --recorded 2>/dev/null", check=False).stdout)


def back_up(node, guest):
    richtfest(node, f"backup run {guest}")
    return json.loads(richtfest(node, f"backup list {guest} --json"))[-1]["id"]


def replicate(source, standby, pattern):
    """Returns the method of the transfer."""
    mark(source, "box", pattern)
    richtfest(source, "guest replicate box")
    assert_marked(standby, [f"{POOL}/copies/box/disk{number}.qcow2" for number in (1, 2)], pattern)
    return status(source)["replication"]["guests"][0]["success"]["method"]


def add_guests(site, n1, n2):
    richtfest(n1, "apply -", input=site.profile(1) + SHARED + "".join(map(GUEST.format, RESTORED)))
    richtfest(n2, "cluster sync")
    for guest in RESTORED:
        n2.path("/root/disk").write_bytes(counter.boot_sector(site.folder).ljust(MIB, b"\0") + payload(guest))
        n2.path("/root/data").write_bytes(guest.encode().ljust(MIB, b"\0") + payload(f"{guest} data"))
        richtfest(n2, f"guest import {guest} /root/disk /root/data")
    richtfest(n2, "apply --node")


def assert_restored(node, guest, pattern):
    assert_marked(node, disks(guest), pattern)
    for path, name in zip(disks(guest), (guest, f"{guest} data"), strict=True):
        assert "backing file" not in node.run("qemu-img", "info", "-U", path).stdout
        assert_holds(node, path, payload(name))


def leave_restores_unfinished(site, node):
    """Returns the backup that `erp` is to get. It has the mark 1; `crm` has got the mark 3 during its live restore."""
    backups = {}
    for guest in RESTORED:
        mark(node, guest, 1)
        backups[guest] = back_up(node, guest)
        mark(node, guest, 2)
        node.virsh("destroy", guest)
    interrupt_restore(site, node, "erp", backups["erp"])
    with unreadable(site, node, backups["crm"], 2):
        richtfest(node, f"backup restore crm --live --at {backups['crm']}")
        wait_for(lambda: "backup-restore/crm/lost" in [problem["key"] for problem in status(node)["problems"]],
                 "the pull to stop", pause=1)
        mark(node, "crm", 3)
        node.virsh("destroy erp", check=False)  # the live restore has applied the profile
        wait_writing(node, "crm")
        node.run("systemctl", "stop", "richtfest-restore")
        node.virsh("destroy crm")
    assert "backing file" in node.run("qemu-img", "info", "-U", disks("crm")[0]).stdout
    return backups["erp"]


def test_a_pair_upgrades_node_by_node(site, program):
    n1, n2 = site.form(str(RELEASE))
    add_guests(site, n1, n2)
    replicate(n1, n2, 1)
    earlier = back_up(n1, "box")
    unfinished = leave_restores_unfinished(site, n2)

    n2.upgrade(program)
    richtfest(n2, "apply --node --unattended", check=False)  # as at boot; erp's restore may hold back its steps
    wait_writing(n2, "crm")
    wait_for(lambda: not status(n2)["backup"].get("restores"), "the live restore", pause=1)
    assert_restored(n2, "crm", 3)
    n2.virsh("destroy", "erp", check=False)
    resume_restore(site, n2, "erp", unfinished)
    richtfest(n2, "apply --node")
    assert_restored(n2, "erp", 1)
    assert sorted(n2.virsh("list", "--name").split()) == sorted(RESTORED)
    assert replicate(n1, n2, 2) == "increment", "from the release to today's program"

    wait_writing(n1, "box")
    n1.upgrade(program)
    richtfest(n1, "apply --node --unattended")
    assert replicate(n1, n2, 3) == "increment"
    back_up(n1, "box")
    n1.virsh("destroy", "box")
    richtfest(n1, f"backup restore box --at {earlier}")
    richtfest(n1, "apply --node")
    assert (state(n1), state(n2)) == ("running", None)
    assert_marked(n1, disks("box"), 1)
    assert_holds(n1, disks("box")[0], random.Random(1).randbytes(31 * MIB))

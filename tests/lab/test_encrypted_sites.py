# SPDX-License-Identifier: GPL-3.0-or-later
"""Replication and live restore on two nodes that boot locked. The tests run in order."""

import json
import os
import shutil

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.errors import LabMissing
from richtfest_lab.guests import counter
from richtfest_lab.nodes.container_node import POOL, STATE
from richtfest_lab.nodes.locking_site import MOUNTED, PRIVATE, LockingSite, unlock
from richtfest_lab.nodes.pooled_site import MIB, disk_path, richtfest, state
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def site(program):
    folder = os.path.join(LOGS, "encrypted-sites")
    shutil.rmtree(folder, ignore_errors=True)
    try:
        with LockingSite() as made:
            made.open(folder)
            made.n1, made.n2 = made.form(program)
            yield made
    except LabMissing as missing:
        pytest.skip(str(missing))
    shutil.rmtree(folder)


def writes(node):
    return [write for _, write in counter.acknowledged(node.path("/var/log/libvirt/qemu/box-console.log"))]


def wait_writing(node):
    before = len(writes(node))
    wait_for(lambda: len(writes(node)) > before + 1, "the guest's writes")


def refusal(node, words):
    done = node.run("richtfest", *words.split(), check=False)
    assert done.returncode, done.stdout
    return done.stdout


def assert_locked(node):
    """Neither a command nor a timer gets anywhere, or writes below the mount points."""
    for words in ("guest start box", "guest replicate box", "guest failover box --source-is-off",
                  "backup restore box --live", "backup run box"):
        assert "richtfest unlock" in refusal(node, words), words
    for unit in ("backup", "watch", "restore"):
        node.run("systemctl", "start", f"richtfest-{unit}.service", check=False)
    assert not node.run("find", POOL, PRIVATE, *MOUNTED, "-type", "f").stdout
    assert node.run("pgrep", "qemu-system", check=False).returncode == 1


def assert_data(node):
    """What the guest never writes."""
    node.run("qemu-img", "dd", "-U", "bs=1M", "count=32", f"if={disk_path(0)}", "of=/root/now")
    assert node.path("/root/now").read_bytes()[MIB:] == node.original[MIB:]


def test_a_live_restore_continues_after_a_locked_boot(site):
    n1 = site.n1
    n1.original = site.n2.original = n1.path("/root/disk").read_bytes()
    richtfest(n1, "backup run")
    richtfest(n1, "guest shutdown box")
    n1.path("/var/log/libvirt/qemu/box-console.log").unlink()
    site.link.rate = MIB // 4
    richtfest(n1, "backup restore box --live")
    wait_writing(n1)
    site.boot_locked(n1)
    assert_locked(n1)

    unlock(n1)
    wait_writing(n1)
    assert "live restore" in refusal(n1, "guest replicate box")
    richtfest(n1, "guest shutdown box")
    n1.run("systemctl", "stop", "richtfest-restore.service")
    richtfest(n1, "guest start box")
    wait_writing(n1)
    site.link.rate = 0
    wait_for(lambda: n1.run("systemctl", "is-active", "richtfest-restore", check=False).returncode, "the pull", pause=1)
    assert writes(n1) == sorted(set(writes(n1)))
    assert_data(n1)
    richtfest(n1, "backup run box")


def test_transfers_continue_after_a_locked_boot_of_the_standby(site):
    n1, n2 = site.n1, site.n2
    richtfest(n1, "guest replicate box")
    site.boot_locked(n2)
    refusal(n1, "guest replicate box")
    assert_locked(n2)
    unlock(n2)
    richtfest(n1, "guest replicate box")
    assert json.loads(n1.path(f"{STATE}/replication/box.json").read_text())["success"]["method"] == "increment"


def test_a_locked_host_does_not_start_a_guest_that_has_failed_over(site):
    n1, n2 = site.n1, site.n2
    copied = writes(n1)[-1]
    richtfest(n1, "guest replicate box")
    site.boot_locked(n1)
    last = writes(n1)
    richtfest(n2, "guest failover box --source-is-off")
    wait_writing(n2)
    assert writes(n2)[0] > copied
    assert_data(n2)

    unlock(n1)
    richtfest(n1, "cluster sync")
    assert "is on node n2" in refusal(n1, "guest start box")
    assert state(n1) is None and writes(n1) == last
    assert len(list(n1.path(POOL).glob("box.before-failover-*.qcow2"))) == 2
    richtfest(n2, "guest replicate box")

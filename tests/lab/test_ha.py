# SPDX-License-Identifier: GPL-3.0-or-later
"""High availability under faults, on one cluster in user-mode Linux. Each test starts from a protected guest."""

import os
import shutil

import pytest

from richtfest_lab.benches import uml
from richtfest_lab.benches.ha_bench import GUEST, Site, until
from richtfest_lab.errors import LabMissing

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def site(built_iso):
    try:
        uml.check_it_runs()
    except LabMissing as missing:
        pytest.skip(str(missing))
    folder = os.path.join(os.environ.get("RF_LAB_LOGS", "build/lab"), "ha")
    shutil.rmtree(folder, ignore_errors=True)
    made = Site(built_iso, folder)
    try:
        made.found()
        assert made.n1.protection()["reason"] == "pending"
        made.n1.sh(f"richtfest guest snapshot {GUEST} early")
        made.join(made.n2, made.n1)
        made.set_up_witness(made.n1)
        made.replicate()
        yield made
    finally:
        made.stop()


def assert_taken_over(former, successor, seen):
    """The successor, which had `seen` lines before, has booted the guest from the last acknowledged write or later."""
    successor.wait_writing()
    (boots, writes), (next_boots, next_writes) = former.counted()[-1], successor.counted()[seen]
    assert next_boots == boots + 1 and next_writes > writes


def wait_reason(node, reason):
    until(f"{node.name} reports {reason}", lambda: node.protection().get("reason") == reason)


def test_power_cut(site):
    active, standby = site.protected(site.n1)
    seen = len(standby.counted())
    active.power_cut()
    assert_taken_over(active, standby, seen)
    wait_reason(standby, "peer-down")
    until("the bundle follows", lambda: standby.bundle()["guests"][GUEST]["node"] == standby.name)
    assert standby.bundle()["leader"] == standby.name
    assert "early" in standby.sh(f"richtfest guest snapshot --list {GUEST}")
    active.start()
    assert site.protected(standby)[0] is standby


def test_replication_link_cut(site):
    active, standby = site.protected(site.n1)
    boots = active.counted()[-1][0]
    standby.cut_replication()
    wait_reason(active, "disconnected")
    active.wait_writing()
    assert active.barred_peer()
    standby.cut_replication(False)
    assert site.protected(active)[0] is active and active.counted()[-1][0] == boots


def test_link_cut_with_two_primaries(site):
    active, standby = site.protected(site.n1)
    boots = active.counted()[-1][0]
    active.promote_both()
    standby.cut_replication()
    until("the idle side is demoted", lambda: "ro:Secondary/Unknown" in standby.sh("cat /proc/drbd"))
    active.wait_writing()
    standby.cut_replication(False)
    active.sh("systemctl start richtfest-cluster-sync.timer")
    assert site.protected(active)[0] is active and active.counted()[-1][0] == boots


def test_isolation(site):
    active, standby = site.protected(site.n1)
    seen = len(standby.counted())
    site.isolate(active)
    standby.wait_writing()
    assert active.was_reset()
    assert_taken_over(active, standby, seen)
    active.stop()
    site.isolate(active, False)
    active.start()
    assert site.protected(standby)[0] is standby


def test_shutdown_resets_nobody(site):
    active, standby = site.protected(site.n1)
    seen = len(standby.counted())
    active.power_off()
    assert_taken_over(active, standby, seen)
    assert not standby.was_reset()
    active.start()
    site.protected(standby)


def test_rebuilt_node_and_power_cut_during_resync(site):
    active, standby = site.protected(site.n1)
    standby.power_cut()
    standby.replace_disk()
    until("the leader follows", lambda: active.bundle()["leader"] == active.name)
    site.join(standby, active, "--replace")
    site.set_up_witness(active)
    wait_reason(active, "resync")
    assert "cs:SyncTarget" in standby.sh("cat /proc/drbd")
    active.power_cut()
    wait_reason(standby, "no-current-replica")
    assert "ro:Secondary" in standby.sh("cat /proc/drbd")
    seen = len(active.counted())
    active.start()
    site.protected(standby)
    before, after = active.counted()[seen - 1:seen + 1]
    assert after[0] == before[0] + 1 and after[1] > before[1]

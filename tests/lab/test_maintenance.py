# SPDX-License-Identifier: GPL-3.0-or-later
"""A member leaves the cluster and returns, in user-mode Linux. The HA guest never restarts, and no node is reset."""

import os
import shutil

import pytest

from richtfest_lab.benches import uml
from richtfest_lab.benches.ha_bench import Site, until
from richtfest_lab.benches.ha_maintenance import REPACK, TURN, equip, history, richtfest, wait_turn_passed
from richtfest_lab.errors import LabMissing
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def site(built_iso):
    folder = os.path.join(LOGS, "maintenance")
    shutil.rmtree(folder, ignore_errors=True)
    try:
        uml.check_it_runs()
        made = Site(built_iso, folder)
    except LabMissing as missing:
        pytest.skip(str(missing))
    with made:
        made.found()
        made.complete()
        made.protected(made.n1)
        equip(made.n1)
        equip(made.n2)
        yield made


def test_corosync_is_updated_after_the_guest_has_moved(site):
    active, standby = site.protected(site.n1)
    before, process = history(site), active.sh("pidof corosync")
    active.sh(REPACK)
    assert "cluster maintain" in active.sh("apt-get -qq update; apt-get -y install corosync 2>&1 || :")
    assert active.sh("pidof corosync") == process
    assert richtfest(active, "update")[0] == 0
    assert active.sh(f"test ! -e {TURN}; dpkg-query -Wf '${{Version}}' corosync").endswith("+lab")
    assert active.sh("pidof corosync") != process
    assert site.protected(active)[0] is standby and history(site) == before


def test_reboot(site):
    active, standby = site.protected(site.n1)
    before, boots = history(site), active.boots()
    active.tell("richtfest reboot >/run/lab/reboot.log 2>&1")
    until(f"{active.name} reboots", lambda: active.boots() > boots or not active.alive())
    active.stop()
    active.start()
    code, said = richtfest(standby, "reboot")
    assert code == 2 and active.name in said
    equip(active)
    wait_turn_passed(active)
    assert active.protection()["protected"] and site.protected(active)[0] is standby
    after = history(site)
    assert after.pop("node boots")[standby.number - 1] == before.pop("node boots")[standby.number - 1]
    assert after == before


def test_the_stack_returns_after_a_kill(site):
    active, standby = site.protected(site.n1)
    before = history(site)
    said = richtfest(standby, "cluster maintain -- sh -c 'pidof corosync sbd || echo stopped; kill -KILL $PPID'")[1]
    assert "stopped" in said
    wait_turn_passed(standby)
    assert active.protection()["protected"] and history(site) == before


def test_no_member_leaves_without_the_witness(site):
    active, standby = site.protected(site.n1)
    before = history(site)
    site.isolate(site.witness)
    until("the witness is missed", lambda: not standby.protection()["protected"], 10)
    assert richtfest(standby, "reboot")[0] == 2 and standby.fencing()
    site.isolate(site.witness, False)
    wait_turn_passed(standby)
    assert site.protected(active)[0] is active and history(site) == before

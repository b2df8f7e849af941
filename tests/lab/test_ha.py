# SPDX-License-Identifier: GPL-3.0-or-later
"""High availability under faults, on one cluster in user-mode Linux. Each test starts from a protected guest."""

import json
import os
import shutil

import pytest

from richtfest_lab.benches import uml
from richtfest_lab.benches.ha_bench import GUEST, SECONDS, Site, until
from richtfest_lab.errors import LabMissing
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.long

FRONT = ["caddy", "vpn", "address"]


@pytest.fixture(scope="module")
def site(built_iso):
    folder = os.path.join(LOGS, "ha")
    shutil.rmtree(folder, ignore_errors=True)
    try:
        uml.check_it_runs()
        made = Site(built_iso, folder)
    except LabMissing as missing:
        pytest.skip(str(missing))
    with made:
        made.found()
        assert made.n1.protection()["reason"] == "pending"
        made.n1.sh(f"richtfest guest snapshot {GUEST} early")
        made.complete()
        yield made


def assert_booted(node, seen, last):
    """The node, which had `seen` lines before, has booted the guest with `last`, the last acknowledged write."""
    until(f"the guest boots on {node.name}", lambda: len(node.counted()) > seen)
    boots, writes = node.counted()[seen]
    assert boots == last[0] + 1 and writes > last[1]


def assert_taken_over(former, successor, seen):
    successor.wait_writing()
    assert_booted(successor, seen, former.counted()[-1])


def assert_undisturbed(site, node, boots):
    assert site.protected(node)[0] is node and node.counted()[-1][0] == boots
    assert_one_history(site)


def assert_one_history(site):
    """A guest that ran twice, or from an older disk, would repeat the number of a write."""
    numbers = [write for node in (site.n1, site.n2) for _, write in node.counted()]
    assert len(numbers) == len(set(numbers))


def wait_reason(node, reason):
    until(f"{node.name} reports {reason}", lambda: node.protection().get("reason") == reason, 15)


def has_snapshot(node):
    return "early" in node.sh(f"virsh snapshot-list --name {GUEST}").split()


def test_live_move(site):
    active, standby = site.protected(site.n1)
    seen = len(standby.counted())
    active.sh(f"richtfest guest move {GUEST} {standby.name}")
    boots, writes = active.counted()[-1]
    assert_undisturbed(site, standby, boots)
    assert standby.counted()[seen][1] - writes in (1, 2)  # one line may be split between the two logs
    assert has_snapshot(standby) and GUEST not in active.sh("virsh list --all --name")


def back_up(node):
    """Returns the job's record. The backup must hold the guest's write counter of that time."""
    before = node.counted()[-1][1]
    node.sh(f"richtfest backup run {GUEST}")
    after = node.counted()[-1][1] + 1
    saved = json.loads(node.sh(f"cat /var/lib/richtfest/backup/jobs/backup.{GUEST}.json"))["success"]
    node.sh(f"richtfest backup restic -- restore --quiet {saved['snapshot']} --target /run/restored")
    assert before <= int(node.sh("od -An -tu2 -j514 -N2 /run/restored/disk/*/*; rm -r /run/restored")) <= after
    return saved


def test_backups_follow_the_guest(site):
    active, standby = site.protected(site.n1)
    boots = active.counted()[-1][0]
    leader = site.n1 if site.n1.bundle()["leader"] == "n1" else site.n2
    leader.sh("richtfest backup login </dev/null")
    for node in (active, standby):
        node.sh("richtfest cluster sync")
    assert "full" in back_up(active)
    assert "full" not in back_up(active)
    code, said = standby.run(f"richtfest backup run {GUEST} 2>&1", SECONDS, check=False)[:2]
    assert code == 3 and "back it up where it runs" in said
    active.sh(f"richtfest guest move {GUEST} {standby.name}")
    assert_undisturbed(site, standby, boots)
    assert "full" in back_up(standby)
    assert "full" not in back_up(standby)


def test_replication_link_cut(site):
    active, standby = site.protected(site.n1)
    boots = active.counted()[-1][0]
    standby.cut_replication()
    active.wait_replica("ds:UpToDate/Outdated")
    active.wait_writing()
    assert active.barred_peer() and active.protection()["reason"] == "disconnected"
    standby.cut_replication(False)
    assert_undisturbed(site, active, boots)


def test_link_cut_with_two_primaries(site):
    active, standby = site.protected(site.n1)
    boots = active.counted()[-1][0]
    active.halt_move(standby)
    standby.cut_replication()
    standby.wait_replica("ro:Secondary/Unknown")
    active.wait_writing()
    assert f"{GUEST} stays on {active.name}" in active.resume_move()
    standby.cut_replication(False)
    assert_undisturbed(site, active, boots)


def test_link_cut_with_two_primaries_that_the_guests_side_loses(site):
    active, standby = site.protected(site.n1)
    seen, boots = len(standby.counted()), active.boots()
    active.halt_move(standby)
    active.sh(f"systemd-run -q -u slow-handler flock /run/richtfest-ha/fence-{active.volume()}.lock sleep infinity")
    standby.cut_replication()
    standby.wait_replica("ds:UpToDate/Outdated")
    active.tell("systemctl stop slow-handler")
    assert_taken_over(active, standby, seen)
    assert active.boots() > boots
    active.stop()
    standby.cut_replication(False)
    active.start()
    assert site.protected(standby)[0] is standby
    assert_one_history(site)


def test_a_fencer_that_started_without_the_configuration_is_restarted(site):
    active, standby = site.protected(site.n1)
    standby.sh("systemctl stop richtfest-cluster-sync.timer richtfest-cluster-sync.service")  # it would repair it
    standby.start_fencer_without_cib()
    assert active.protection()["reason"] == "no-fencing"
    standby.sh("richtfest cluster sync; systemctl start richtfest-cluster-sync.timer")
    assert site.protected(active)[0] is active


def isolate(site):
    active, standby = site.protected(site.n1)
    seen, boots = len(standby.counted()), active.boots()
    site.isolate(active)
    standby.wait_replica("ro:Primary", 1)
    assert active.boots() > boots
    assert_taken_over(active, standby, seen)
    active.stop()
    site.isolate(active, False)
    active.start()
    assert site.protected(standby)[0] is standby
    assert_one_history(site)


def test_isolation(site):
    isolate(site)


def fail_over(site):
    """Cuts the power of the guest's node. Returns (that node, its successor)."""
    active, standby = site.protected(site.n1)
    if not active.front():
        active.sh(f"crm_resource --resource front --move --node {active.name}")
        until("the front role arrives", lambda: site.switched_to()[-1] == active.name)
        active.sh("crm_resource --resource front --clear")
    authority = active.sh("cat /var/lib/richtfest/ca/ca.pem")
    certificate = until("Caddy answers", lambda: site.certificate(active, authority))
    assert (active.front(), standby.front()) == (FRONT, [])
    seen = len(standby.counted())
    site.web.report_faults += [503, 503]
    active.power_cut()
    assert_taken_over(active, standby, seen)
    until("switch_url is called again", lambda: site.switched_to()[-1] == standby.name)
    assert not site.web.report_faults and standby.front() == FRONT
    assert until("Caddy answers", lambda: site.certificate(standby, authority)) == certificate
    until("the bundle follows", lambda: standby.bundle()["guests"][GUEST]["node"] == standby.name)
    assert standby.bundle()["leader"] == standby.name
    assert standby.protection()["reason"] == "peer-down" and has_snapshot(standby)
    problems = standby.problems()
    assert {f"ha/{GUEST}", f"failover/{GUEST}", f"cluster/{active.name}"} <= problems and "witness" not in problems
    return active, standby


def outlast_the_witness(site, failed, survivor):
    """The witness stays away until the failed node has rejoined."""
    boots = (survivor.boots(), survivor.counted()[-1][0])
    site.isolate(site.witness)
    until("the outage is reported", lambda: "witness" in survivor.problems())
    survivor.wait_writing()
    failed.start()
    survivor.wait_replica("ds:UpToDate/UpToDate", 10)
    wait_reason(survivor, "no-spare-vote")
    site.isolate(site.witness, False)
    assert site.protected(survivor)[0] is survivor and (survivor.boots(), survivor.counted()[-1][0]) == boots
    assert_one_history(site)


def test_power_cut_and_then_an_outage_of_the_witness(site):
    active, standby = fail_over(site)
    outlast_the_witness(site, active, standby)
    assert active.front() == []


def fencing_wait(node):
    return int(node.sh("crm_attribute --query --quiet --name stonith-watchdog-timeout"))


def test_the_short_timers_fence_in_time(site):
    boots = (site.n1.boots(), site.n2.boots())
    site.change_timing("lan")
    until("the wait is lowered", lambda: fencing_wait(site.n1) == 16)
    assert (site.n1.boots(), site.n2.boots()) == boots
    isolate(site)
    outlast_the_witness(site, *fail_over(site))
    site.change_timing("standard")
    assert fencing_wait(site.n1) == 30


def test_without_switch_url_the_front_role_returns_to_its_home(site):
    active, home = site.protected(site.n1)
    site.switch_url = False
    site.apply(active)
    home.sh("richtfest cluster takeover")
    until("the front role follows the takeover", lambda: (active.front(), home.front()) == ([], FRONT))
    home.power_off()
    until("its absence is reported", lambda: "front" in active.problems())
    home.start()
    until("the front role returns", lambda: (active.front(), home.front()) == ([], FRONT))
    site.protected(active)
    site.switch_url = True
    site.apply(active)


def test_shutdown_resets_nobody(site):
    active, standby = site.protected(site.n1)
    seen, boots = len(standby.counted()), (active.boots(), standby.boots())
    active.power_off()
    assert_taken_over(active, standby, seen)
    assert (active.boots(), standby.boots()) == boots
    active.start()
    site.protected(standby)


def test_rebuilt_node_and_power_cut_during_resync(site):
    active, standby = site.protected(site.n1)
    standby.power_cut()
    standby.replace_disk()
    site.install(standby)
    standby.throttle_resync()
    until("the leader follows", lambda: active.bundle()["leader"] == active.name)
    site.join(standby, active, "--replace")
    site.set_up_witness(active)
    standby.wait_replica("cs:SyncTarget", 10)
    wait_reason(active, "resync")
    others = len(standby.counted())
    active.power_cut()
    wait_reason(standby, "no-current-replica")
    assert "ro:Secondary" in standby.replica()
    seen, last = len(active.counted()), active.counted()[-1]
    standby.throttle_resync(False)
    active.start()
    host = site.protected(standby)[0]  # either node, if the resync ends before Pacemaker promotes a replica
    assert_booted(host, seen if host is active else others, last)
    assert_one_history(site)


def test_disabling(site):
    active, standby = site.protected(site.n1)
    boots = (active.boots(), standby.boots())
    before = active.counted()[-1][0]
    active.put("/run/profile.yaml", site.profile(active).replace("ha: true", "ha: false"))
    active.sh("richtfest apply /run/profile.yaml")
    active.wait_writing()
    assert active.counted()[-1][0] == before + 1
    assert_one_history(site)
    assert f"{GUEST}.qcow2" in active.sh(f"virsh domblklist {GUEST}") and has_snapshot(active)
    for node in (active, standby):
        until(f"fencing is off on {node.name}", lambda node=node: not node.fencing(), 15)
        assert "ha-" not in node.sh("lvs; losetup") and "replicas" not in node.sh("losetup")
    assert (active.boots(), standby.boots()) == boots


def test_the_front_role_follows_a_takeover_without_high_availability(site):
    leader, other = (site.n1, site.n2) if site.n1.bundle()["leader"] == "n1" else (site.n2, site.n1)
    until("the leader has the front role", lambda: leader.front() == FRONT)
    authority = leader.sh("cat /var/lib/richtfest/ca/ca.pem")
    other.sh("richtfest cluster takeover")
    until("the front role moves", lambda: (leader.front(), other.front()) == ([], FRONT))
    until("switch_url is called", lambda: site.switched_to()[-1] == other.name)
    until("Caddy answers", lambda: site.certificate(other, authority))

# SPDX-License-Identifier: GPL-3.0-or-later
"""Starting, backing up and restoring a highly available guest, on one cluster in user-mode Linux. The tests run in
order."""

import contextlib
import json
import os
import shutil

import pytest

from richtfest_lab.benches import uml
from richtfest_lab.benches.ha_bench import GUEST, Site, until
from richtfest_lab.errors import LabMissing
from richtfest_lab.suite import LOGS
from test_ha import assert_one_history
from test_ha_disks import POOL, refusal

pytestmark = pytest.mark.long

JOB = f"/var/lib/richtfest/backup/jobs/backup.{GUEST}.json"
# An upload waits while /run/gate exists. By then the backup has opened the disks.
GATED_RESTIC = """#!/bin/sh
case " $* " in *" backup "*) while [ -e /run/gate ]; do touch /run/at-gate; sleep 2; done ;; esac
exec /run/restic.real "$@"
"""


@pytest.fixture(scope="module")
def site(built_iso):
    folder = os.path.join(LOGS, "ha-backup")
    shutil.rmtree(folder, ignore_errors=True)
    try:
        uml.check_it_runs()
        made = Site(built_iso, folder)
    except LabMissing as missing:
        pytest.skip(str(missing))
    with made:
        made.found()
        made.n1.sh("richtfest backup login </dev/null")
        made.complete()
        made.protected(made.n1)
        yield made


def ends(site):
    """(the guest's recorded host, the other node)"""
    return (site.n1, site.n2) if site.n1.bundle()["guests"][GUEST]["node"] == "n1" else (site.n2, site.n1)


def spawn(node, unit, command):
    node.sh(f"systemd-run -q -G -u {unit} sh -c 'richtfest {command} >/run/{unit}.log 2>&1; echo $? >/run/{unit}.rc'")


def finish(node, unit):
    """(exit status, output)"""
    code = until(f"{unit} ends", lambda: node.sh(f"cat /run/{unit}.rc 2>&- || :").strip())
    return int(code), node.sh(f"cat /run/{unit}.log; rm /run/{unit}.*")


@contextlib.contextmanager
def stalled_backup(node):
    node.put("/run/restic.gated", GATED_RESTIC)
    node.sh("touch /run/gate /run/restic.real; chmod 755 /run/restic.gated; rm -f /run/at-gate\n"
            "mount --bind --make-private /usr/bin/restic /run/restic.real\n"
            "mount --bind /run/restic.gated /usr/bin/restic")
    spawn(node, "saving", f"backup run {GUEST} --full")
    try:
        until("the backup reads", lambda: node.sh("ls /run/at-gate /run/saving.rc 2>&- || :"))
        yield
    finally:
        node.sh("rm /run/gate; umount -l /usr/bin/restic")


def saved(node):
    """The job's last success, with the guest's (boots, writes) in that backup."""
    record = json.loads(node.sh(f"cat {JOB}"))
    assert "failure" not in record
    node.sh(f"richtfest backup restic -- restore --quiet {record['success']['snapshot']} --target /run/restored")
    counter = node.sh("od -An -tu2 -j512 -N4 /run/restored/disk/*/*; rm -r /run/restored")
    return record["success"], tuple(map(int, counter.split()))


def shut_down(node):
    """Returns the guest's last (boots, writes)."""
    node.sh(f"richtfest guest shutdown {GUEST}")
    return node.counted()[-1]


def test_a_reboot_is_no_failure_to_pacemaker(site):
    active, standby = ends(site)
    boots = active.counted()[-1][0]
    assert "run the command there" in refusal(standby, f"guest reboot {GUEST}")
    assert json.loads(active.sh(f"richtfest guest reboot {GUEST} --json 2>/dev/null"))["step"] == f"reboot/{GUEST}"
    active.wait_writing()
    assert active.counted()[-1][0] == boots + 1
    assert "fail-count-guest" not in active.sh("cibadmin --query --scope status")


def test_a_guest_that_is_shut_down_is_backed_up_by_hand_and_by_the_timer(site):
    active, standby = ends(site)
    active.sh(f"richtfest backup run {GUEST}")
    active.wait_writing()
    last = shut_down(active)
    active.sh(f"richtfest backup run {GUEST}")
    first, counter = saved(active)
    assert counter == last and first["consistency"] == "offline" and "full" not in first
    assert "run the command there" in refusal(standby, f"guest start {GUEST}")
    active.sh(f"rm {JOB}; systemctl start richtfest-backup.service || :")  # the bench has no identity to back up
    second, counter = saved(active)
    assert counter == last and second["snapshot"] != first["snapshot"] and active.counted()[-1] == last


def test_a_start_waits_for_the_backup(site):
    active = ends(site)[0]
    last = active.counted()[-1]
    with stalled_backup(active):
        spawn(active, "starting", f"guest start {GUEST}")
        until("the start waits", lambda: "waiting for richtfest backup" in active.sh("cat /run/starting.log 2>&- || :"))
        assert active.bundle()["guests"][GUEST]["ha"]["shut_down"]
    assert finish(active, "saving")[0] == 0 and finish(active, "starting")[0] == 0
    active.wait_writing()
    assert saved(active)[1] == last and active.counted()[-1][0] == last[0] + 1


def test_a_demotion_fails_the_backup_and_resets_no_node(site):
    former, successor = ends(site)
    last, boots = shut_down(former), (former.boots(), successor.boots())
    snapshots = site.shared / "repository/snapshots"
    before, disk = set(os.listdir(snapshots)), f"disk-{former.volume()}"
    with stalled_backup(former):
        former.sh(f"crm_resource --resource {disk} --ban --promoted --node {former.name}")
        successor.wait_replica("ro:Primary/Secondary")
    code, said = finish(former, "saving")
    assert code == 3 and "is not primary" in said and set(os.listdir(snapshots)) == before
    successor.sh(f"crm_resource --resource {disk} --clear; richtfest cluster sync; richtfest backup run {GUEST}")
    assert saved(successor)[1] == last and (former.boots(), successor.boots()) == boots
    successor.sh(f"richtfest guest start {GUEST}")
    successor.wait_writing()
    assert_one_history(site)


def test_a_rollback_to_a_guest_that_was_off_keeps_it_off(site):
    active = ends(site)[0]
    shut_down(active)
    active.sh(f"richtfest guest snapshot {GUEST} cold; richtfest guest start {GUEST}")
    active.wait_writing()
    assert "the guest is off" in active.sh(f"richtfest guest rollback {GUEST} cold 2>&1")
    assert active.bundle()["guests"][GUEST]["ha"]["shut_down"]


def test_an_interrupted_restore_follows_the_guest_to_the_other_node(site):
    former, successor = ends(site)
    former.sh(f"richtfest guest shutdown {GUEST}; richtfest backup run {GUEST}")
    record, disk = f"/var/lib/richtfest/guests/{GUEST}/operation.json", f"disk-{former.volume()}"
    former.sh(f"setsid richtfest backup restore {GUEST} >/run/restore.log 2>&1 </dev/null &\n"
              f"timeout 300 sh -c 'until [ -e {record} ]; do sleep 0.1; done'; kill -KILL $!\n"
              f"richtfest cluster sync; crm_resource --resource {disk} --ban --promoted --node {former.name}")
    successor.wait_replica("ro:Primary/Secondary")
    successor.sh(f"crm_resource --resource {disk} --clear; richtfest cluster sync")
    assert "has not finished" in refusal(successor, f"backup run {GUEST}")
    assert "run the command there" in refusal(former, f"guest abandon {GUEST}")
    successor.sh(f"richtfest guest abandon {GUEST}; richtfest cluster sync")
    assert "has not finished" not in former.sh("richtfest cluster sync; richtfest status --recorded || :")


@pytest.mark.parametrize("mode", ["complete", "live"])
def test_a_restored_guest_is_protected_again_and_its_former_disk_is_kept(site, mode):
    active, standby = ends(site)
    active.sh(f"richtfest guest start {GUEST}; richtfest backup run {GUEST}")
    volume, (boots, writes) = active.volume(), saved(active)[1]
    command = f"backup restore {GUEST}" + " --live" * (mode == "live")
    assert "shut it down first" in refusal(active, command)
    last = shut_down(active)
    seen = len(active.counted())
    active.sh(f"richtfest {command}" + f"; richtfest guest start {GUEST}" * (mode == "complete"))
    until("the guest boots", lambda: len(active.counted()) > seen)
    assert active.counted()[seen] == (boots + 1, writes + 1)
    kept = active.sh(f"qemu-img dd count=2 if=$(ls {POOL}/{GUEST}.before-*.qcow2) of=/run/kept\n"
                     f"od -An -tu2 -j512 -N4 /run/kept; rm {POOL}/{GUEST}.before-*")
    assert tuple(map(int, kept.split())) == last

    until("the guest has new replicas", lambda: active.bundle()["guests"][GUEST].get("ha", {}).get("state") == "active",
          10)
    assert site.protected(active)[0] is active and active.volume() != volume
    since = [write for _, write in active.counted()[seen:]]
    assert since == sorted(set(since))
    assert volume not in active.sh("lvs; losetup") + standby.sh("lvs; losetup")


def test_a_running_guest_is_recovered_from_its_backup_and_protected_again(site):
    active = ends(site)[0]
    active.sh(f"richtfest backup run {GUEST}")
    volume, (success, (boots, writes)) = active.volume(), saved(active)
    seen = len(active.counted())
    active.sh(f"richtfest guest recover {GUEST} --at {success['snapshot']} --yes")
    until("the guest boots", lambda: (boots + 1, writes + 1) in active.counted()[seen:])
    until("the guest has new replicas", lambda: active.bundle()["guests"][GUEST].get("ha", {}).get("state") == "active",
          10)
    assert site.protected(active)[0] is active and active.volume() != volume
    active.sh(f"rm {POOL}/{GUEST}.before-*.qcow2")


def test_a_stopped_guest_stays_off_and_returns_after_its_power_is_cut(site):
    active = ends(site)[0]
    active.sh(f"richtfest guest set {GUEST} state=stopped --yes; richtfest apply --node")
    assert GUEST not in active.sh("virsh list --name")
    active.sh(f"richtfest guest set {GUEST} state= --yes")
    assert site.protected(active)[0] is active
    active.sh(f"richtfest guest shutdown {GUEST} --force")
    assert GUEST not in active.sh("virsh list --name")
    active.sh(f"richtfest guest start {GUEST}")
    assert site.protected(active)[0] is active


def test_a_guest_whose_image_does_not_open_is_restored_and_keeps_its_replicas(site):
    active = ends(site)[0]
    active.sh(f"richtfest backup run {GUEST}; richtfest guest shutdown {GUEST}")
    volume, minor = active.volume(), active.bundle()["guests"][GUEST]["ha"]["minor"]
    active.sh(f"dd if=/dev/zero of=/dev/drbd{minor} count=8 conv=fsync")
    assert f"replica {volume} on" in active.sh(f"richtfest backup restore {GUEST} 2>&1")
    active.sh(f"richtfest guest start {GUEST}")
    active.wait_writing()

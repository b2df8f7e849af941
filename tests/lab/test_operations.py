# SPDX-License-Identifier: GPL-3.0-or-later
"""No operation on a guest loses its newest data: known cases and the model's fixed walks, on three containers."""

import json
import os
import random
import re
import shutil
import time

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.nodes.container_node import POOL, STATE
from richtfest_lab.nodes.pooled_site import richtfest, state
from richtfest_lab.operations import fixed_walks, walk
from richtfest_lab.operations.cases import (
    assert_copy_is_kept,
    backup_and_newer_copy,
    change_standby,
    damage_repairably,
    damage_tables,
    do,
    fail_over,
    held,
    kill_restore,
    move_home,
    node_locked,
    problems,
    refused,
    version,
)
from richtfest_lab.operations.commands import COMMANDS, Command
from richtfest_lab.operations.data import COPY, DISKS, which
from richtfest_lab.operations.model import Background

REPLACE = "--replace-its-disk"


@pytest.mark.core
def test_an_interrupted_restore_excludes_timers_and_starts_and_resumes_its_backup(model):
    good = version(model, 1)
    do(model, "backup")
    version(model, 2)
    with node_locked(model.host):
        job, pid = held(model, "restore", "richtfest backup restore box", model.host.path(f"{POOL}/backup/box.partial"))
    for line in (f"richtfest guest move box {model.others[0].name}", "richtfest backup run box", "virsh start box"):
        assert "box is in use by richtfest backup restore" in refused(model.host, line)
    model.host.run("kill", "-KILL", pid)
    job.finish()
    model.timers(None)
    for line in ("richtfest backup run box", "richtfest guest start box", "richtfest apply --node", "virsh start box"):
        assert "the restore of box has not finished" in refused(model.host, line)
    assert "operation/box" in problems(model.host) and list(model.backups.values()) == [good]
    richtfest(model.host, "backup restore box")
    model.replaced(good)
    assert "operation/box" not in problems(model.host)


@pytest.mark.core
def test_every_rollback_can_be_undone(model):
    version(model, 1)
    do(model, "snapshot")
    present, (name,) = version(model, 2), model.snapshots
    outputs = [richtfest(model.host, f"guest rollback box {name}") for _ in range(5)]
    model.host.run("richtfest", *outputs[0].split("'")[1].split()[1:])
    richtfest(model.host, f"guest snapshot --delete box {name}")
    model.snapshots = {}
    do(model, "start")
    assert "--drop-snapshots" in refused(model.host, f"richtfest guest move box {model.standby.name}")
    assert model.disks == present


@pytest.mark.core
def test_a_guest_cannot_start_during_its_move_and_a_failed_move_is_a_problem(model):
    model.host.run("qemu-io", "-c", "write -P 9 400M 200M", f"{POOL}/box.qcow2")
    job, pid = held(model, "move", f"richtfest guest move box {model.standby.name} --bandwidth 1MiB",
                    model.standby.path(f"{POOL}/copies/box.next/disk1.qcow2"))
    assert "box is being moved" in refused(model.host, "virsh start box")
    model.standby.run("pkill", "-KILL", "-f", "cluster serve")  # first: without its qemu-nbd it ends by itself
    model.standby.run("pkill", "-KILL", "-x", "qemu-nbd", check=False)
    model.host.run("kill", "-CONT", pid)
    assert job.finish() == 3 and "operation/box/move" in problems(model.host)
    richtfest(model.host, "guest abandon box")
    assert "operation/box/move" not in problems(model.host)
    model.host.run("qemu-io", "-d", "unmap", "-c", "discard 400M 200M", f"{POOL}/box.qcow2")


@pytest.mark.core
def test_a_rollback_waits_for_an_export(model):
    do(model, "write", "snapshot", "write")
    assert model.overlap(random.Random(1), ("export", "rollback")) is not False


@pytest.mark.core
@pytest.mark.slow
def test_a_lost_host_gives_its_newest_backup_and_its_newer_copy_is_kept(model):
    version(model, 1)
    do(model, "backup")
    richtfest(model.host, f"guest move box {model.standby.name}")
    model.sync()
    backed_up = version(model, 2)
    do(model, "backup")
    time.sleep(1)  # backups and copies are dated in whole seconds
    version(model, 3)
    do(model, "replicate")
    model.lose_host(random.Random(2), discard=True)
    assert model.disks == backed_up and model.left_behind


@pytest.mark.core
@pytest.mark.slow
def test_a_corrupt_disk_costs_neither_the_copy_nor_its_node(model):
    backed_up, newest = backup_and_newer_copy(model)
    damage_tables(model.host.path(DISKS[1]))
    assert "--discard-newer" in refused(model.host, "richtfest backup restore box")
    for _ in ("off", "running"):
        for words in ("backup run box", "guest export box /srv", "guest replicate box",
                      f"guest move box {model.standby.name}"):
            assert "is damaged" in refused(model.host, f"richtfest {words}")
        richtfest(model.host, "guest start box")
    assert "damage/box" in problems(model.host)
    model.stop(None)
    assert "only copy of box" in refused(model.host, f"richtfest cluster remove {model.standby.name}")
    richtfest(model.host, "backup restore box --discard-newer")
    assert_copy_is_kept(model, backed_up, newest)


@pytest.mark.core
@pytest.mark.slow
def test_a_damaged_copy_is_replaced_and_never_becomes_the_guest(model):
    version(model, 1)
    do(model, "replicate")
    damage_tables(model.standby.path(COPY[1]))
    with model.site.cut_off(model.host):
        assert "is damaged" in refused(model.standby, "richtfest guest failover box --source-is-off")
    richtfest(model.host, f"guest move box {model.standby.name} --offline")
    model.sync()


@pytest.mark.core
@pytest.mark.slow
def test_a_former_standby_keeps_its_copy_until_the_next_has_one(model):
    former, successor = change_standby(model)
    richtfest(model.host, "guest replicate box", check=False, RICHTFEST_KILL_AT="replicate/ask:after")
    model.sync()
    which(former, COPY, model.disks)
    time.sleep(1)
    do(model, "write", "replicate")
    with model.site.cut_off(model.host):
        assert f"copy of box on {successor.name}" in refused(former, "richtfest guest failover box --source-is-off")
    model.sync()
    assert not former.path(COPY[0]).exists()


@pytest.mark.core
@pytest.mark.slow
def test_importing_the_kept_disks_undoes_a_restore(model):
    backup_and_newer_copy(model)
    richtfest(model.host, "backup restore box")
    kept = sorted((f"{POOL}/{path.name}" for path in model.host.path(POOL).glob("box.before-*.qcow2")), key=len)
    assert "name the boot disk" in refused(model.host, f"richtfest guest import box {kept[1]} {kept[0]} {REPLACE}")
    assert "warning" not in richtfest(model.host, f"guest import box {' '.join(kept)} {REPLACE}")
    do(model, "start", "backup", "replicate")


@pytest.mark.core
def test_a_killed_export_leaves_one_set_of_disks(model):
    node = model.host
    node.path("/srv/set").mkdir()
    richtfest(node, "guest export box /srv/set")
    newer = version(model, 2)
    node.path("/srv/set/box.disk2.qcow2").unlink()
    node.path("/srv/set/box.disk2.qcow2/obstacle").mkdir(parents=True)  # stops the export between two renames
    refused(node, "richtfest guest export box /srv/set")
    disks = ["/srv/set/box.qcow2", "/srv/set/box.disk2.qcow2"]
    shutil.rmtree(node.path(disks[1]))
    node.run("cp", DISKS[1], disks[1])
    assert "/srv/set/box.pending" in refused(node, f"richtfest guest import box {' '.join(disks)} --replace-its-disk")
    node.run("sh", "-ec", "cd /srv/set; mv box.pending/* .; rmdir box.pending")
    which(node, disks, newer)
    assert {path.name for path in node.path("/srv/set").iterdir()} == {
        "box.qcow2", "box.disk2.qcow2", "box.xml", "box.lineage.json"}


@pytest.mark.core
def test_a_guest_that_runs_on_a_deleted_file_is_saved_before_it_stops(model):
    node = model.host
    do(model, "backup", "start")
    node.run("sh", "-ec", f"cp {DISKS[1]} /srv/older; rm {DISKS[1]}")
    assert "damage/box" in problems(node) and "backup run box" in refused(node, "richtfest apply --node")
    node.run("cp", "/srv/older", DISKS[1])
    newest = version(model, 9)
    richtfest(node, "guest replicate box")
    for words in ("shutdown box", "reboot box", "export box /srv", "snapshot box", f"move box {model.standby.name}"):
        assert "deleted or replaced" in refused(node, f"richtfest guest {words}")
    assert "deleted or replaced" in refused(node, "richtfest reboot")
    richtfest(node, "backup run box")
    node.virsh("destroy", "box")
    for words in ("backup run box", "guest replicate box", "guest snapshot box"):
        assert "guest abandon box" in refused(node, f"richtfest {words}")
    richtfest(node, "backup restore box")
    assert "damage/box" not in problems(node) and model.disks == newest
    model.define()


@pytest.mark.parametrize("name", [pytest.param(name, marks=pytest.mark.long if name == "rebuild" else pytest.mark.core)
                                  for name in fixed_walks.REPLICATED])
def test_a_fixed_walk(model_cluster, name):
    walk.follow(model_cluster, fixed_walks.REPLICATED[name])


@pytest.mark.core
def test_a_failing_sequence_is_shortened():
    steps = list("abcdefghijk")
    assert walk.shortest(steps, lambda rest: {"c", "h", "k"} <= set(rest), 60) == ["c", "h", "k"]


@pytest.mark.long
def test_a_repaired_disk_is_backed_up_and_copied_without_what_it_has_lost(model):
    intact = version(model, 7)
    do(model, "backup", "replicate")
    damage_repairably(model.host.path(DISKS[1]))
    refused(model.host, "richtfest backup run box")
    model.host.run("qemu-img", "check", "-r", "all", DISKS[1])
    model.disks = {block: pattern * (block[0] == 0) for block, pattern in model.disks.items()}
    richtfest(model.host, "guest start box")
    assert "damage/box" not in problems(model.host)
    do(model, "replicate", "backup", "stop")
    model.take_kept(model.standby, "copy-", intact)
    richtfest(model.host, "backup restore box")
    model.replaced(model.disks)


@pytest.mark.long
def test_a_killed_check_does_not_mark_the_disk_as_damaged(model):
    wrapper = model.host.path("/usr/local/bin/qemu-img")
    wrapper.write_text('#!/bin/sh\n[ "$1" != check ] || kill -KILL $$\nexec /usr/bin/qemu-img "$@"\n')
    wrapper.chmod(0o755)
    try:
        output = refused(model.host, "richtfest backup run box")
    finally:
        wrapper.unlink()
    assert "cannot check the disk" in output and "damage/box" not in problems(model.host)


@pytest.mark.long
def test_a_running_guest_whose_image_is_flagged_corrupt_is_not_exported(model):
    do(model, "start")
    with model.host.path(DISKS[1]).open("r+b") as image:
        os.pwrite(image.fileno(), b"\2", 79)  # the corrupt bit of incompatible_features
        try:
            assert "is damaged" in refused(model.host, "richtfest guest export box /srv")
        finally:
            os.pwrite(image.fileno(), b"\0", 79)


@pytest.mark.long
def test_a_copy_is_kept_through_two_restores(model):
    backed_up, newest = backup_and_newer_copy(model)
    for _ in range(2):
        model.host.run("rm", *DISKS)
        richtfest(model.host, "backup restore box --discard-newer")
        model.disks = backed_up
        do(model, "start", "backup", "stop")
    assert_copy_is_kept(model, backed_up, newest)


@pytest.mark.long
def test_saved_memory_is_not_resumed_after_a_rollback(model):
    do(model, "backup", "snapshot", "start")
    model.host.virsh("managedsave", "box")
    for words in ("guest rollback box", "backup restore box", "guest shutdown box"):
        assert "is suspended to disk" in refused(model.host, f"richtfest {words}")
    richtfest(model.host, "guest rollback box --discard-newer")
    richtfest(model.host, "guest start box")
    assert model.host.virsh("domstate", "--reason", "box") == "running (booted)"


@pytest.mark.long
def test_a_resumed_restore_keeps_the_copy_of_disks_that_were_deleted_meanwhile(model):
    backed_up, newest = backup_and_newer_copy(model)
    kill_restore(model)
    model.host.run("rm", *DISKS)
    richtfest(model.host, "backup restore box")
    assert_copy_is_kept(model, backed_up, newest)


@pytest.mark.long
def test_a_failover_ends_the_interrupted_restore_of_a_host_without_disks(model):
    backup_and_newer_copy(model)
    former = model.host
    former.run("rm", *DISKS)
    kill_restore(model, "richtfest backup restore box --discard-newer")
    with model.site.cut_off(former):
        richtfest(model.standby, "guest failover box --source-is-off")
    model.sync()
    model.sync()
    assert "operation/box" not in problems(former) and not state(former)


@pytest.mark.long
def test_a_deleted_guest_returns_past_neither_a_silent_standby_nor_a_newer_backup(model):
    move_home(model)
    time.sleep(1)
    do(model, "write", "backup")
    richtfest(model.host, "guest delete box --with-its-disk")
    with model.site.cut_off(model.standby):
        assert f"cannot ask {model.standby.name}" in refused(model.host, "richtfest backup restore box")
    assert "--discard-newer" in refused(model.standby, "richtfest guest failover box")
    fail_over(model, model.standby, "--discard-newer")


@pytest.mark.long
def test_the_copy_of_a_deleted_guest_outlasts_a_change_of_standby(model):
    move_home(model)
    backup_and_newer_copy(model)
    former, _ = change_standby(model)
    model.stop(None)
    richtfest(model.host, "guest delete box --with-its-disk")
    for node in model.site.members:
        richtfest(node, "apply --node", check=False)
    model.sync()
    assert f"the copy of box on {former.name}" in refused(model.host, "richtfest backup restore box")
    richtfest(model.host, "guest delete box --with-its-disk")
    fail_over(model, former)


@pytest.mark.long
def test_replace_copy_also_deletes_that_of_a_former_standby(model):
    former, _ = change_standby(model)
    richtfest(model.host, "guest replicate box --replace-copy")
    assert not former.path(COPY[0]).exists()


@pytest.mark.long
def test_abandon_removes_the_images_of_a_killed_import(model):
    do(model, "export")
    staged = model.host.path(f"{POOL}/.box.qcow2.new")
    job, pid = held(model, "import", COMMANDS["load"](model, None).line, staged)
    model.host.run("kill", "-KILL", pid)
    job.finish()
    model.settle()
    richtfest(model.host, "guest abandon box")
    assert not staged.exists()


@pytest.mark.long
def test_a_former_host_neither_starts_the_guest_nor_supplies_the_default_backup(model):
    former, standby = model.host, model.standby
    before = version(model, 1)
    time.sleep(1)
    do(model, "backup")
    (last,) = model.backups
    with model.site.cut_off(former):
        assert f"backup {last}" in refused(standby, "richtfest guest failover box")
        assert f"backup {last}" in richtfest(standby, "guest failover box --source-is-off")
        time.sleep(1)
        stale = version(model, 2)
        richtfest(former, "backup run box")
        former.power_off()
        former.start()
        assert "has not failed over" in refused(former, "virsh start box")
    model.sync()
    model.sync()
    model.take_kept(former, "failover-", stale)
    model.disks, model.copy = model.copy, None
    model.stop(None)
    assert "skipping backup" in richtfest(model.host, "backup restore box")
    model.replaced(before)


@pytest.mark.long
def test_an_unfinished_live_restore_is_replaced_only_with_the_flag(model):
    do(model, "write", "backup")
    model.host.run("systemctl", "mask", "--runtime", "richtfest-restore.service")
    try:
        refused(model.host, "richtfest backup restore box --live")  # its disks are in place, but nothing serves them
        assert "--discard-newer" in refused(model.host, "richtfest backup restore box")
    finally:
        model.host.run("systemctl", "unmask", "--runtime", "richtfest-restore.service")
    assert "cannot be read without backup" in richtfest(model.host, "backup restore box --discard-newer")


@pytest.mark.long
def test_a_host_that_has_lost_a_disk_gives_up_neither_its_copy_nor_its_standby(model):
    backed_up, newest = backup_and_newer_copy(model)
    model.host.path(DISKS[1]).unlink()
    profile = model.host.path(f"{STATE}/profile.yaml").read_text()
    model.host.path("/root/with.yaml").write_text(profile)
    model.host.path("/root/without.yaml").write_text(re.sub(r", replicate: \{.*?\}", "", profile))
    assert "is missing" in refused(model.host, f"richtfest guest move box {model.standby.name}")
    for name in ("without", "with"):
        refused(model.host, f"richtfest apply /root/{name}.yaml")
        model.sync()
        model.sync()
        which(model.standby, COPY, newest)
    assert "guest recover box" in refused(model.host, "richtfest backup restore box")
    richtfest(model.host, "backup restore box --discard-newer")
    assert_copy_is_kept(model, backed_up, newest)


@pytest.mark.long
def test_a_failover_that_was_killed_after_its_disks_can_be_repeated(model):
    former, standby = model.host, model.standby
    with model.site.cut_off(former):
        richtfest(standby, "guest failover box --source-is-off", check=False, RICHTFEST_KILL_AT="failover/disks:after")
        assert "box runs on" in richtfest(standby, "guest failover box --source-is-off")
    model.sync()
    model.sync()


@pytest.mark.long
def test_a_lost_guest_is_not_failed_over_past_a_newer_backup(model):
    def while_lost():
        for flag in ("", "--source-is-off"):
            assert "--discard-newer" in refused(model.standby, f"richtfest guest failover box {flag}")

    time.sleep(1)
    version(model, 1)
    do(model, "backup")
    model.lose_host(random.Random(1), while_lost=while_lost)


@pytest.mark.long
def test_a_repeated_rollback_names_the_state_before_the_first(model):
    do(model, "backup", "snapshot", "write")
    (name,) = model.snapshots
    undo = re.search(r"rollback box (\S+)'", richtfest(model.host, f"guest rollback box {name}"))[1]
    record = {"format": 1, "operation": "rollback", "snapshot": name, "undo": undo}  # as if killed before its end
    model.host.path(f"{STATE}/operations").mkdir(exist_ok=True)
    model.host.path(f"{STATE}/operations/box.json").write_text(json.dumps(record))
    kill_restore(model)
    assert "the rollback of box has not finished" in richtfest(model.host, "guest abandon box")
    output = richtfest(model.host, "guest rollback box")
    (second,) = set(model.snapshot_names()) - {name, undo}
    assert f"rollback box {undo}'" in output and f"interruption is in snapshot {second}" in output
    richtfest(model.host, f"guest rollback box {undo}")


@pytest.mark.long
def test_a_guest_that_a_killed_export_has_paused_is_resumed(model):
    do(model, "start")
    model.host.path("/srv/export").mkdir(exist_ok=True)
    mark = model.host.path("/run/richtfest/guest/box.paused")
    job, pid = held(model, "export", "richtfest guest export box /srv/export", mark)
    mark.touch()  # on a busy host, the signal arrives after the export has removed it
    model.host.virsh("suspend", "box")  # as the export is about to
    model.host.run("kill", "-KILL", pid)
    job.finish()
    richtfest(model.host, "watch-guests")
    assert state(model.host) == "running"


@pytest.mark.long
def test_both_nodes_report_a_copy_that_has_vanished(model):
    shutil.rmtree(model.standby.path(f"{POOL}/copies/box"))
    richtfest(model.standby, "cluster sync")
    assert "replication/box/lost" in problems(model.host) & problems(model.standby)
    richtfest(model.host, "guest replicate box --if-due")
    assert "replication/box/lost" not in problems(model.host) | problems(model.standby)


@pytest.mark.long
def test_a_snapshot_preempts_a_transfer(model):
    do(model, "start")
    model.host.virsh("qemu-monitor-command", "--hmp", "box",
                     'qemu-io -d /machine/peripheral/virtio-disk0/virtio-backend "write -P 9 400M 100M"')
    job, pid = held(model, "replicate", "richtfest guest replicate box --compare",
                    model.standby.path(f"{POOL}/copies/box.next/disk1.qcow2"))
    snapshot = Background(model.host, COMMANDS["snapshot"](model, random.Random(1)))
    wait_for(lambda: "waiting for richtfest guest replicate" in snapshot.output(), "the snapshot")
    time.sleep(1)  # the transfer looks for others once a second
    model.host.run("kill", "-CONT", pid)
    assert job.finish() and "has made way for richtfest guest snapshot" in job.output()
    assert snapshot.finish() == 0
    model.host.virsh("qemu-monitor-command", "--hmp", "box",
                     'qemu-io -d /machine/peripheral/virtio-disk0/virtio-backend "discard 400M 100M"')


@pytest.mark.long
def test_an_export_leaves_a_paused_guest_paused(model):
    do(model, "start")
    model.host.virsh("suspend", "box")
    do(model, "export")
    assert state(model.host) == "paused"
    for verb in ("shutdown", "reboot"):
        assert "is paused" in refused(model.host, f"richtfest guest {verb} box")
    assert "is neither" in refused(model.host, "richtfest backup files box / --at 2026-02-31")


@pytest.mark.long
def test_a_restore_outlives_its_ssh_session(model):
    good = version(model, 1)
    do(model, "backup", "write")
    node = model.host
    shutil.copy(model.site.key.path, node.path("/root/key"))
    node.path("/etc/sudoers.d/test").write_text("admin ALL=(ALL) NOPASSWD: ALL\n")
    with node_locked(node):
        job = Background(node, Command("restore", "ssh -tt -i /root/key -o StrictHostKeyChecking=no admin@127.0.0.1 "
                                                  "'sudo richtfest backup restore box'"))
        wait_for(node.path(f"{POOL}/backup/box.partial").exists, "the download")
        node.run("pkill", "-KILL", "-f", "^ssh -tt")
        wait_for(lambda: node.run("pgrep", "-f", "^sshd-session: admin", check=False).returncode, "the session's end")
    wait_for(lambda: not job.holder(), "the restore")
    job.finish()
    model.replaced(good)


@pytest.mark.long
def test_a_second_failover_does_not_revive_the_backup_of_the_first_former_host(model_cluster):
    """Only in the first of these failovers does the former host write a backup."""
    walk.replay(model_cluster, "backup:1 failover:7 replicate:1 failover:2 restore:1 restore:1".split())


@pytest.mark.long
@pytest.mark.skipif("RF_MODEL_STEPS" not in os.environ, reason="RF_MODEL_STEPS names no sequence to replay")
def test_a_given_sequence(model_cluster):
    walk.replay(model_cluster, os.environ["RF_MODEL_STEPS"].split())

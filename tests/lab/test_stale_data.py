# SPDX-License-Identifier: GPL-3.0-or-later
"""Stale data never passes for the newest: on a former host that is cut off, in a repaired copy, or in an export."""

import json
import re
import shutil
import time

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.nodes.container_node import POOL, STATE
from richtfest_lab.nodes.pooled_site import richtfest
from richtfest_lab.operations.cases import (
    assert_copy_is_kept,
    backup_and_newer_copy,
    change_standby,
    damage_repairably,
    do,
    kill_restore,
    move_home,
    problems,
    refused,
    version,
)
from richtfest_lab.operations.data import COPY, DISKS, which

pytestmark = pytest.mark.long


def work_on(model, node, number, command):
    """Returns what was written."""
    time.sleep(1)  # backups are dated in whole seconds
    model.host = node
    written = version(model, number)
    richtfest(node, command)
    return written


def assert_the_default_backup_holds(model, content):
    model.sync()
    model.sync()
    model.disks = content
    do(model, "write", "stop")
    richtfest(model.host, "backup restore box")
    model.replaced(content)


def test_a_repair_does_not_make_the_successors_backups_abandoned(model):
    former, standby = model.host, model.standby
    with model.site.cut_off(former):
        richtfest(standby, "guest failover box --source-is-off")
        time.sleep(1)
        damage_repairably(former.path(DISKS[0]))
        refused(former, "richtfest backup run box")
        former.run("qemu-img", "check", "-r", "all", DISKS[0])
        richtfest(former, "backup run box")
        real = work_on(model, standby, 3, "backup run box")
        work_on(model, former, 4, "backup run box")
    assert_the_default_backup_holds(model, real)
    listed = json.loads(richtfest(model.host, "backup list box --json"))
    assert [entry["by"] for entry in listed if entry.get("abandoned")] == [former.name] * 2


def test_a_restore_is_refused_and_an_import_changes_no_term(model):
    do(model, "backup")
    former, standby, (backup,) = model.host, model.standby, model.backups
    with model.site.cut_off(former):
        richtfest(standby, "guest failover box --source-is-off")
        real = work_on(model, standby, 3, "backup run box")
        assert f"has failed over to {standby.name}" in refused(former, f"richtfest backup restore box --at {backup}")
        standby.path("/srv/nas").mkdir()
        richtfest(standby, "guest export box /srv/nas")
        shutil.copytree(standby.path("/srv/nas"), former.path("/srv/nas"))
        assert "is kept as" in richtfest(former, "guest export box /srv/nas")
        kept = sorted((f"/srv/nas/{path.name}" for path in former.path("/srv/nas").glob("box.before-*.qcow2")), key=len)
        which(former, kept, real)
        richtfest(former, f"guest import box {' '.join(kept)} --replace-its-disk")
        richtfest(former, "guest start box")
        work_on(model, former, 4, "backup run box")
    assert_the_default_backup_holds(model, real)


def test_an_import_and_its_undo_begin_no_term(model):
    former, standby = model.host, model.standby
    former.run("cp", *DISKS, "/srv")
    with model.site.cut_off(former):
        richtfest(standby, "guest failover box --source-is-off")
        work_on(model, standby, 2, "backup run box")
        richtfest(former, "guest import box /srv/box.qcow2 /srv/box.disk2.qcow2 --replace-its-disk")
        assert f"has failed over to {standby.name}" in refused(former, "richtfest backup restore box")
        kept = sorted((f"{POOL}/{path.name}" for path in former.path(POOL).glob("box.before-2*.qcow2")), key=len)
        richtfest(former, f"guest import box {' '.join(kept)} --replace-its-disk --discard-newer")
        richtfest(former, "guest start box")
        real = work_on(model, standby, 3, "backup run box")
        work_on(model, former, 4, "backup run box")
    assert_the_default_backup_holds(model, real)
    assert json.loads(richtfest(model.host, "backup list box --json"))[-1]["abandoned"]


def test_a_repaired_copy_is_no_base_for_a_move(model):
    version(model, 4)
    do(model, "replicate")
    damage_repairably(model.standby.path(COPY[1]))
    model.standby.run("qemu-img", "check", "-r", "all", COPY[1])
    with model.site.cut_off(model.host):
        assert "repaired or modified" in refused(model.standby, "richtfest guest failover box --source-is-off")
    richtfest(model.host, f"guest move box {model.standby.name} --offline")
    model.sync()


def test_a_lost_data_disk_is_not_recreated_although_the_definition_lacks_it(model):
    node = model.host
    node.virsh("undefine", "--snapshots-metadata", "box")
    node.run("mv", DISKS[1], "/srv/away")
    assert "damage/box" in problems(node) and "is not recreated" in refused(node, "richtfest apply --node")
    node.run("mv", "/srv/away", DISKS[1])
    assert "damage/box" not in problems(node)
    richtfest(node, "apply --node")


def test_apply_attaches_a_detached_disk(model):
    model.host.virsh("detach-disk", "box", DISKS[1], "--config")
    assert "apply --node" in refused(model.host, "richtfest backup run box")
    richtfest(model.host, "apply --node")
    do(model, "backup")


@pytest.mark.parametrize("power", ["stop", "start"])
def test_a_rollback_saves_and_reverts_a_detached_disk(model, power):
    node, older = model.host, version(model, 1)
    richtfest(node, "guest snapshot box keep")
    do(model, "backup")
    newer = version(model, 2)
    do(model, "replicate")
    node.virsh("detach-disk", "box", DISKS[1], "--config")
    if power == "start":
        node.virsh("start", "box")
    undo = re.search(r"run 'richtfest (guest rollback .*?)'", richtfest(node, "guest rollback box keep"))[1]
    which(node, DISKS, older)
    richtfest(node, undo)
    which(node, DISKS, newer)
    model.stop(None)
    richtfest(node, "apply --node")


def test_an_import_refuses_data_disks_out_of_order(model):
    assert "is named as disk 2" in refused(
        model.host, "richtfest guest import box /srv/box.qcow2 /srv/box.disk3.qcow2 --replace-its-disk")


@pytest.mark.parametrize("harm", [f"truncate -s 1M {COPY[0]}", f"rm {POOL}/copies/box/record/domain.xml",
                                  f"rm {POOL}/copies/box/record/state/lineage.json"])
def test_an_incomplete_copy_is_reported_and_sent_again(model, harm):
    model.standby.run(*harm.split())
    richtfest(model.standby, "cluster sync")
    assert "replication/box/lost" in problems(model.host) & problems(model.standby)
    richtfest(model.host, "guest replicate box --if-due")
    assert "replication/box/lost" not in problems(model.host) | problems(model.standby)


def test_an_export_with_fewer_disks_keeps_the_last_one_whole(model):
    model.host.path("/srv/more").mkdir()
    richtfest(model.host, "guest export box /srv/more")
    model.host.path("/srv/more/box.disk3.qcow2").touch()
    assert "is kept as" in richtfest(model.host, "guest export box /srv/more")
    assert len(list(model.host.path("/srv/more").glob("box.before-*.qcow2"))) == 3


def test_a_replaced_file_that_only_the_status_has_seen_does_not_cost_the_copy(model):
    node, older = model.host, model.disks
    node.run("cp", DISKS[1], f"{POOL}/older")
    newest = version(model, 5)
    do(model, "replicate", "start")
    node.run("mv", f"{POOL}/older", DISKS[1])
    assert "damage/box" in problems(node)
    node.run("sh", "-ec", "kill -KILL $(cat /run/libvirt/qemu/box.pid)")
    wait_for(lambda: "crashed" in node.virsh("domstate", "--reason", "box"), "the crash")
    richtfest(node, "watch-guests", check=False)
    assert "crashed" in node.virsh("domstate", "--reason", "box")
    third = next(other for other in model.others if other is not model.standby)
    for line in ("virsh start box", "richtfest guest start box", f"richtfest guest move box {third.name} --offline"):
        assert "guest abandon box" in refused(node, line)
    richtfest(node, "apply --node --unattended", check=False)
    assert not model.running() and "damage/box" not in problems(third)
    model.disks = {block: (older if block[0] else newest)[block] for block in newest}
    assert "damage/box" in problems(node) and "deleted file" in richtfest(node, "guest abandon box")
    do(model, "replicate")
    model.take_kept(model.standby, "copy-", newest)


def test_the_copy_of_a_damaged_guest_outlasts_its_removal_from_the_profile(model):
    node, profile = model.host, model.host.path(f"{STATE}/profile.yaml").read_text()
    node.run("mv", DISKS[1], "/srv/away")
    node.path("/root/new.yaml").write_text(re.sub(r"^guests:.*\n([ -].*\n)*", "guests: []\n", profile, flags=re.M))
    richtfest(node, "apply /root/new.yaml")
    node.path(f"{POOL}/box.before-copy-1.qcow2").touch()
    assert "replication/box/kept" in problems(node)
    node.path(f"{POOL}/box.before-copy-1.qcow2").unlink()
    model.site.sync()
    model.site.sync()
    which(model.standby, COPY, model.copy)
    assert "has left the profile" in refused(node, f"richtfest cluster remove {model.standby.name}")
    assert "box: this node keeps a copy" in richtfest(model.standby, "status --recorded", check=False)
    node.run("mv", "/srv/away", DISKS[1])
    node.path("/root/new.yaml").write_text(profile)
    richtfest(node, "apply /root/new.yaml")


@pytest.mark.parametrize("finder", ["guest start box", "apply --node"])
def test_an_older_file_in_place_of_an_emptied_one_costs_neither_copy_nor_export(model, finder):
    node, older, folder = model.host, model.disks, f"/srv/{finder.split()[0]}"
    node.run("cp", DISKS[0], "/srv/older")
    newest = version(model, 5)
    node.path(folder).mkdir()
    richtfest(node, f"guest export box {folder}")
    do(model, "replicate")
    node.run("truncate", "-s", "0", DISKS[0])
    refused(node, f"richtfest {finder}")
    node.run("cp", "/srv/older", DISKS[0])
    model.disks = {block: (newest if block[0] else older)[block] for block in newest}
    assert "is kept as" in richtfest(node, f"guest export box {folder}")
    do(model, "replicate")
    model.take_kept(model.standby, "copy-", newest)


def set_replicate(model, standby):
    text = re.sub(r"\n *replicate:.*(\n *(to|every):.*)*|, replicate: {.*?}", "",
                  model.host.path(f"{STATE}/profile.yaml").read_text())
    if standby:
        text = re.sub(r"(- {name: box)|- name: box", lambda found: found[0] + (
            ", " if found[1] else "\n  ") + f"replicate: {{to: {standby.name}, every: 1h}}", text)
    model.host.path("/root/new.yaml").write_text(text)
    richtfest(model.host, "apply /root/new.yaml", check=False)
    model.site.sync()


def test_the_copy_of_a_deleted_guest_outlasts_the_removal_of_replicate(model):
    move_home(model)
    host, standby = model.host, model.standby
    _, newest = backup_and_newer_copy(model)
    host.path(DISKS[1]).unlink()
    set_replicate(model, None)
    for _ in range(2):  # apply places it again, without disks
        richtfest(host, "guest delete box --with-its-disk")
        model.site.sync()
        richtfest(host, "apply --node", check=False)
        model.site.sync()
        which(standby, COPY, newest)
    assert f"the copy of box on {standby.name}" in refused(host, "richtfest backup restore box")
    assert "may have the only copy" in refused(host, f"richtfest cluster remove {standby.name}")
    host.run("qemu-img", "create", "-f", "qcow2", "/srv/empty.qcow2", "1G")
    assert "from the same file" in richtfest(
        host, "guest import box /srv/empty.qcow2 /srv/empty.qcow2 --replace-its-disk --discard-newer")
    model.site.sync()
    model.site.sync()
    kept = sorted((f"{POOL}/{path.name}" for path in standby.path(POOL).glob("box.before-copy-*.qcow2")), key=len)
    which(standby, kept, newest)
    assert "the kept disks of box" in refused(host, "richtfest backup restore box")
    richtfest(host, "backup restore box --discard-newer")
    model.disks = list(model.backups.values())[-1]
    set_replicate(model, standby)


def test_a_standby_asks_the_host_which_disk_it_has_before_it_deletes_its_copy(model):
    host, standby = model.host, model.standby
    newest = version(model, 3)
    do(model, "replicate", "backup")
    host.run("cp", *DISKS, "/srv")
    with model.site.cut_off(standby):
        richtfest(host, "guest import box /srv/box.qcow2 /srv/box.disk2.qcow2 --replace-its-disk --discard-newer")
        richtfest(host, "guest start box")
    model.sync()
    standby.run("rm", f"{STATE}/guests/box/lineage.json")  # as if the new one had not arrived yet
    set_replicate(model, None)
    model.sync()
    model.take_kept(standby, "copy-", newest)
    model.stop(None)
    richtfest(host, f"backup restore box --at {list(model.backups)[-1]}")
    set_replicate(model, standby)


def test_a_silent_standby_is_not_removed_with_the_copy_of_a_repaired_guest(model):
    host, standby = model.host, model.standby
    backed_up, newest = backup_and_newer_copy(model)
    with model.site.cut_off(standby):
        richtfest(host, "cluster takeover --leader-is-off")
        host.run("rm", *DISKS)
        richtfest(host, "backup restore box --discard-newer")
        assert "may have the only copy" in refused(host, f"richtfest cluster remove {standby.name}")
    model.sync()
    assert_copy_is_kept(model, backed_up, newest)


def test_a_guest_writes_nothing_between_its_undo_snapshot_and_the_rollback(model):
    node, older = model.host, version(model, 1)
    richtfest(node, "guest snapshot box keep")
    node.virsh("start", "box")
    newer = version(model, 2)
    undo = re.search(r"run 'richtfest guest rollback box (.*?)'", richtfest(node, "guest rollback box keep"))[1]
    assert "<state>paused</state>" in node.virsh("snapshot-dumpxml", "box", undo)
    which(node, DISKS, older)
    richtfest(node, f"guest rollback box {undo}")
    assert node.virsh("domstate", "box") == "running" and model.disks == newer


def test_an_export_numbers_the_disks_as_the_profile_does(model):
    node, content = model.host, version(model, 4)
    node.run("sh", "-c", "mkdir /srv/sorted && qemu-img create -f qcow2 /srv/other.qcow2 1M")
    node.virsh("attach-disk", "box", "/srv/other.qcow2", "vdb", "--subdriver=qcow2", "--config")
    richtfest(node, "guest export box /srv/sorted")
    node.virsh("detach-disk", "box", "vdb", "--config")
    which(node, ["/srv/sorted/box.qcow2", "/srv/sorted/box.disk2.qcow2"], content)


def test_deleting_a_duplicate_definition_leaves_the_disks_of_the_original(model):
    node = model.host
    xml = re.sub(r"<uuid>.*</uuid>", "", node.virsh("dumpxml", "box")).replace("<name>box<", "<name>twin<")
    node.path("/root/twin.xml").write_text(xml)
    node.virsh("define", "/root/twin.xml")
    assert "another guest's disk" in refused(node, "richtfest guest delete twin --with-its-disk")
    node.virsh("undefine", "twin")


def test_an_export_keeps_images_of_unknown_origin(model):
    other = version(model, 5)
    model.host.run("sh", "-c", f"mkdir /srv/usb && cp {POOL}/box.qcow2 {POOL}/box.disk2.qcow2 /srv/usb")
    do(model, "write")
    assert "is kept as" in richtfest(model.host, "guest export box /srv/usb")
    assert "is kept as" not in richtfest(model.host, "guest export box /srv/usb")
    kept = (f"/srv/usb/{path.name}" for path in model.host.path("/srv/usb").glob("box.before-*.qcow2"))
    which(model.host, sorted(kept, key=len), other)


def test_a_failover_does_not_pass_the_newer_copy_of_another_disk(model):
    host = model.host
    host.run("cp", *DISKS, "/srv")
    richtfest(host, "guest import box /srv/box.qcow2 /srv/box.disk2.qcow2 --replace-its-disk")
    richtfest(host, "apply --node")
    former, successor = change_standby(model)
    model.copies[successor] = work_on(model, host, 6, "guest replicate box")
    with model.site.cut_off(host):
        assert f"copy of box on {successor.name}" in refused(former, "richtfest guest failover box --source-is-off")
        richtfest(successor, "guest failover box --source-is-off")
    model.sync()
    richtfest(model.host, "backup confirm box")
    model.sync()
    richtfest(model.host, "guest replicate box --replace-copy")  # deletes the copy of the earlier disk


def test_an_export_is_refused_where_the_node_would_remove_it(model):
    for folder in ("copies/export", "backup/box.partial"):
        model.host.run("sh", "-ec", f"mkdir -p {POOL}/{folder}; ln -sfn {POOL}/{folder} /srv/link")
        assert "choose another directory" in refused(model.host, "richtfest guest export box /srv/link")
        model.host.run("rmdir", f"{POOL}/{folder}")


def test_a_running_guest_whose_image_was_renamed_is_not_stopped_until_it_is_back(model):
    node = model.host
    do(model, "start")
    node.run("sh", "-ec", f"mv {DISKS[1]} {POOL}/old; cp {POOL}/old {DISKS[1]}")
    assert "damage/box" in problems(node) and "rename it back" in refused(node, "richtfest guest shutdown box")
    node.run("mv", f"{POOL}/old", DISKS[1])
    assert "damage/box" not in problems(node)
    node.run("sh", "-ec", f"mv {DISKS[1]} {POOL}/old; cp {POOL}/old {DISKS[1]}; rm {POOL}/old")
    version(model, 8)
    assert "deleted or replaced" in refused(node, "richtfest guest shutdown box")
    richtfest(node, "backup run box")
    node.virsh("destroy", "box")
    richtfest(node, "backup restore box")
    model.define()


def put_older_file_back(model):
    """Returns the newest data, which only the copy has afterwards."""
    node, older = model.host, model.disks
    do(model, "backup", "replicate")
    node.run("cp", DISKS[1], f"{POOL}/older")
    time.sleep(1)
    newest = version(model, 1 + max(older.values()) % 200)
    do(model, "replicate")
    node.run("mv", f"{POOL}/older", DISKS[1])
    model.disks = {block: (older if block[0] else newest)[block] for block in newest}
    return newest


def test_an_older_file_that_nothing_has_reported_does_not_cost_the_copy(model):
    newest = put_older_file_back(model)
    assert "--discard-newer" in refused(model.host, "richtfest backup restore box")
    do(model, "replicate")
    model.take_kept(model.standby, "copy-", newest)


def test_a_live_move_of_an_older_file_does_not_cost_the_copy(model):
    newest, standby = put_older_file_back(model), model.standby
    do(model, "start")
    richtfest(model.host, f"guest move box {standby.name} --drop-snapshots")
    richtfest(standby, "cluster sync")
    model.take_kept(standby, "copy-", newest)
    model.sync()


def test_a_former_standby_learns_of_an_older_file_before_it_deletes_its_copy(model):
    newest = put_older_file_back(model)
    former, _ = change_standby(model)
    richtfest(model.host, "guest replicate box")
    richtfest(former, "cluster sync")
    model.site.sync()
    model.site.sync()
    model.take_kept(former, "copy-", newest)


def test_damage_that_a_restore_has_found_raises_the_alert_and_keeps_the_copy(model):
    node = model.host
    backed_up, newest = backup_and_newer_copy(model)
    damage_repairably(node.path(DISKS[0]))
    assert "--discard-newer" in refused(node, "richtfest backup restore box") and "damage/box" in problems(node)
    node.run("qemu-img", "check", "-r", "all", DISKS[0])
    richtfest(node, "guest replicate box")
    model.take_kept(model.standby, "copy-", newest)
    richtfest(node, "backup restore box")
    model.disks = backed_up
    model.define()


def test_an_unrecorded_overlay_of_a_data_disk_is_neither_left_behind_nor_rolled_back(model):
    node, overlay = model.host, f"{POOL}/overlay"
    do(model, "backup")
    richtfest(node, "guest snapshot box plain")
    node.virsh("snapshot-create-as", "box", "--disk-only", "--no-metadata", "--diskspec", "vda,snapshot=no",
               "--diskspec", f"vdd,snapshot=external,file={overlay}")
    for words in ("backup run box", "backup restore box", "guest rollback box plain"):
        assert f"writes to {overlay}" in refused(node, f"richtfest {words}")
    node.virsh("start", "box")
    node.virsh("blockcommit", "box", "vdd", "--active", "--pivot")
    node.run("rm", overlay)
    richtfest(node, "guest snapshot box plain --delete")


def test_a_guest_that_was_renamed_in_libvirt_keeps_its_disks(model):
    do(model, "backup")
    model.host.virsh("domrename", "box", "other")
    assert "virsh domrename other box" in refused(model.host, "richtfest backup restore box")
    model.host.virsh("domrename", "other", "box")


def test_a_name_that_qemu_takes_for_another_snapshot_is_refused(model):
    node = model.host
    richtfest(node, "guest snapshot box base")
    assert "ID of snapshot 'base'" in refused(node, "richtfest guest snapshot box 1")
    node.virsh("snapshot-create-as", "box", "1")
    assert "ID of snapshot 'base'" in refused(node, "richtfest guest rollback box 1")
    assert "warning" in richtfest(node, "guest snapshot box 99")
    node.virsh("snapshot-delete", "box", "base", "--metadata")
    assert "older snapshot named" in refused(node, "richtfest guest snapshot box base")
    wanted = version(model, 7)
    node.virsh("snapshot-create-as", "box", "base")
    version(model, 8)
    assert "qemu-img snapshot -d" in refused(node, "richtfest guest rollback box base")
    for disk in DISKS:
        node.run("qemu-img", "snapshot", "-d", "base", disk)
    richtfest(node, "guest rollback box base")
    model.disks = wanted


def accept_new_disk(model):
    """After an import without a lineage, so that later tests can back the guest up and replicate it."""
    for words in ("guest start box", "backup confirm box", "guest replicate box --replace-copy"):
        richtfest(model.host, words)


def test_an_import_warns_of_disks_that_were_kept_at_different_times(model):
    kept = ["/srv/box.before-1.qcow2", "/srv/box.before-2.disk2.qcow2"]
    for disk, path in zip(DISKS, kept, strict=True):
        model.host.run("cp", disk, path)
    assert "different times" in richtfest(model.host, f"guest import box {' '.join(kept)} --replace-its-disk")
    accept_new_disk(model)


def test_snapshots_that_libvirt_has_forgotten_are_not_dropped_silently(model):
    node, wanted = model.host, version(model, 3)
    richtfest(node, "guest snapshot box hidden")
    do(model, "write")
    node.virsh("undefine", "--snapshots-metadata", "box")
    richtfest(node, "guest start box")
    assert "(hidden)" in refused(node, f"richtfest guest move box {model.standby.name}")
    model.stop(None)
    kept = [f"{POOL}/box.before-1.qcow2", f"{POOL}/box.before-1.disk2.qcow2"]
    extracted = ["/srv/boot.qcow2", "/srv/data.qcow2"]
    for disk, path, new in zip(DISKS, kept, extracted, strict=True):
        node.run("cp", disk, path)
        node.run("qemu-img", "convert", "-O", "qcow2", "-l", "snapshot.name=hidden", path, new)
    assert "only in the kept files: hidden" in richtfest(node, f"guest import box {' '.join(kept)} --replace-its-disk")
    which(node, extracted, wanted)
    accept_new_disk(model)


def test_the_remaining_images_of_a_copy_stop_a_restore_and_the_removal_of_their_node(model):
    node, standby = model.host, model.standby
    backed_up, newest = backup_and_newer_copy(model)
    standby.run("rm", f"{POOL}/copies/box/point.json")
    node.run("rm", *DISKS)
    assert "may have writes" in refused(node, "richtfest backup restore box")
    assert "may have the only copy" in refused(node, f"richtfest cluster remove {standby.name}")
    richtfest(node, "backup restore box --discard-newer")
    assert_copy_is_kept(model, backed_up, newest)


def test_an_interrupted_recovery_continues_with_its_choice(model):
    older = dict.fromkeys(model.disks, 1)
    for content in (older, dict.fromkeys(model.disks, 2)):
        model.put(content)
        model.command("backup", None)
    kill_restore(model, f"richtfest guest recover box --yes --at {next(iter(model.backups))}", "recover")
    assert "repeat 'richtfest guest recover box'" in refused(model.host, "richtfest guest start box")
    assert "Continue the interrupted recovery" in richtfest(model.host, "guest recover box", input="y\n")
    model.replaced(older)


def test_no_member_prunes_a_repository_that_another_knows_to_be_damaged(model):
    do(model, "backup")
    witness = model.others[0]
    richtfest(witness, "backup list")
    record = witness.path(f"{STATE}/backup/survey-damage.json")
    repository = json.loads(witness.path(f"{STATE}/backup/survey.json").read_text())["repository"]
    record.write_text(json.dumps({"repository": repository, "damaged": True}))
    richtfest(witness, "cluster sync")
    assert f"{witness.name} has found the repository damaged" in richtfest(model.host, "backup prune", check=False)
    record.unlink()
    richtfest(witness, "cluster sync")
    assert "damaged" not in richtfest(model.host, "backup prune")

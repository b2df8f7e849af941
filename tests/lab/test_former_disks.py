# SPDX-License-Identifier: GPL-3.0-or-later
"""Disks that a guest no longer uses, on the model's cluster: those of a former host or of an earlier lineage."""

import re
import shutil
import time

import pytest

from richtfest_lab.faults import full_disk
from richtfest_lab.nodes.container_node import POOL
from richtfest_lab.nodes.pooled_site import richtfest, state
from richtfest_lab.operations.cases import (
    add_off_site_copy,
    backup_and_newer_copy,
    change_standby,
    do,
    fail_over,
    held,
    move_home,
    problems,
    refused,
    version,
)
from richtfest_lab.operations.data import DISKS, which

pytestmark = pytest.mark.long


def test_a_guest_moves_to_the_node_that_was_its_standby_two_moves_ago(model):
    first, standby = model.host, model.standby
    (third,) = set(model.others) - {standby}
    for target in (standby, third, first):
        richtfest(model.host, f"guest move box {target.name} --offline")
        model.sync()
        do(model, "write")


def test_an_older_file_in_place_of_a_missing_disk_does_not_cost_the_copy(model):
    older = model.disks
    model.host.run("cp", DISKS[0], "/srv/older")
    newest = version(model, 5)
    do(model, "replicate")
    model.host.path(DISKS[0]).unlink()
    assert "its copy on the standby" in refused(model.host, "richtfest apply --node")
    model.sync()
    model.host.run("cp", "/srv/older", DISKS[0])
    model.disks = {block: (newest if block[0] else older)[block] for block in newest}
    do(model, "replicate")
    assert "replication/box/kept" in problems(model.standby)
    model.take_kept(model.standby, "copy-", newest)


@pytest.mark.parametrize(("free_mib", "reason"), [(64, "reserve for running guests"), (8, "pool main is full")],
                         ids=["low", "full"])
def test_a_restore_that_failed_at_once_is_not_repeated_with_a_later_backup(model, free_mib, reason):
    do(model, "backup")
    (meant,) = model.backups
    full_disk.allocate(model.host.path(f"{POOL}/filler"), leave=free_mib << 20)
    assert reason in refused(model.host, "richtfest backup restore box")
    model.host.run("rm", f"{POOL}/filler")
    time.sleep(1)  # backups are dated in whole seconds
    do(model, "write", "backup")
    assert f"its newest backup was {meant}" in refused(model.host, "richtfest backup restore box")
    richtfest(model.host, f"backup restore box --at {meant}")
    model.replaced(model.backups[meant])
    richtfest(model.host, "backup restore box")
    model.replaced(list(model.backups.values())[-1])


def take_external_snapshot(node, *flags):
    node.virsh("snapshot-create-as", "box", "outside", "--disk-only", "--diskspec", "vda,snapshot=external", *flags)


def test_a_guest_with_overlays_is_neither_moved_nor_redefined_until_they_are_merged(model):
    do(model, "start")
    node = model.host
    assert "error" in node.virsh("snapshot-create-as", "box", "outside", "--disk-only", check=False)
    take_external_snapshot(node, "--no-metadata")
    version(model, 8)
    assert "instead of its image" in refused(node, f"richtfest guest move box {model.standby.name} --offline")
    node.virsh("metadata", "box", "urn:richtfest:guest:1", "--config", "--key", "richtfest", "--set",
               "<guest digest='0'/>")  # as after a change of the profile
    assert "instead of its image" in refused(node, "richtfest apply --node")
    for disk in re.findall(r"(\w+) +\S+\.outside", node.virsh("domblklist", "box")):
        node.virsh("blockcommit", "box", disk, "--active", "--pivot")
    node.run("sh", "-c", f"rm {POOL}/box*.outside")
    do(model, "stop", "start", "backup", "replicate", "write", "restore")


def test_a_former_host_powers_off_a_guest_with_an_external_snapshot(model):
    do(model, "start")
    former = model.host
    take_external_snapshot(former)
    stale = version(model, 8)
    with model.site.cut_off(former):
        richtfest(model.standby, "guest failover box --source-is-off")
    assert "qemu-img commit" in refused(former, "richtfest cluster sync") and state(former) == "shut off"
    assert "replication/box/former" in problems(former)
    for overlay in former.path(POOL).glob("box*.outside"):
        former.run("qemu-img", "commit", f"{POOL}/{overlay.name}")
        overlay.unlink()
    former.virsh("undefine", "--snapshots-metadata", "--keep-nvram", "box")
    model.sync()
    model.sync()
    assert "replication/box/former" not in problems(former)
    model.take_kept(former, "failover-", stale)
    model.disks = model.copy


def test_a_former_host_retires_a_guest_that_was_deleted_after_the_failover(model):
    move_home(model)
    do(model, "backup", "start")
    former, standby, saved = model.host, model.standby, model.disks
    with model.site.cut_off(former):
        richtfest(standby, "guest failover box --source-is-off")
        stale = version(model, 2)
        standby.virsh("destroy", "box")
        assert f"box now belongs on node {former.name}" in richtfest(standby, "guest delete box --with-its-disk")
    model.site.sync()
    assert not state(former) and "replication/box/stale" in problems(former)
    model.take_kept(former, "failover-", stale)
    model.site.sync()
    assert not model.site.bundle()["settings"]["stale"]
    richtfest(former, "backup restore box")
    richtfest(former, "apply --node")
    model.sync()
    model.disks = saved


def test_the_kept_disks_of_a_live_restore_name_their_backup_and_can_be_completed(model):
    saved = version(model, 3)
    do(model, "backup")
    former, (backup,) = model.host, model.backups
    former.run("systemctl", "mask", "--runtime", "richtfest-restore.service")
    refused(former, "richtfest backup restore box --live")  # its disks are in place, but nothing serves them
    former.run("systemctl", "unmask", "--runtime", "richtfest-restore.service")
    with model.site.cut_off(former):
        richtfest(model.standby, "guest failover box --source-is-off")
    model.sync()
    assert f"before backup {backup} expires" in richtfest(former, "status --recorded", check=False)
    kept, complete = (sorted((f"{POOL}/{path.name}" for path in former.path(POOL).glob(f"box.before-{start}*.qcow2")),
                             key=len) for start in ("failover", "2"))
    for disk, base in zip(kept, complete, strict=True):
        former.run("qemu-img", "rebase", "-u", "-F", "qcow2", "-b", base, disk)
    which(former, kept, saved)
    assert not list(former.path(f"{POOL}/backup").glob("*.live"))
    model.sync()
    model.disks = model.copy


def test_a_failover_and_an_export_respect_data_that_exists_only_elsewhere(model):
    former = model.host
    add_off_site_copy(model.host)
    model.site.sync()
    model.stop(None)
    time.sleep(1)  # backups and copies are dated in whole seconds
    newest = version(model, 6)
    do(model, "backup", "export")
    richtfest(former, "backup copy")
    model.sync()
    (lost,) = (model.site.folder / "restic/customer/snapshots").glob(f"{list(model.backups)[-1]}*")
    lost.unlink()
    with model.site.cut_off(former):
        assert "off-site backup" in refused(model.standby, "richtfest guest failover box")
        richtfest(model.standby, "guest failover box --source-is-off")
    model.sync()
    model.sync()
    model.disks = model.copy
    shutil.copytree(former.path("/srv/export"), model.host.path("/srv/nightly"))
    assert "is kept as" in richtfest(model.host, "guest export box /srv/nightly")
    kept = sorted((f"/srv/nightly/{path.name}" for path in model.host.path("/srv/nightly").glob("box.before-*.qcow2")),
                  key=len)
    which(model.host, kept, newest)


def test_the_backups_of_a_silent_host_are_copied_off_site(model):
    add_off_site_copy(model.host)
    model.site.sync()
    do(model, "write", "backup")
    assert "left to their hosts: those of box" in richtfest(model.standby, "backup copy")
    with model.site.cut_off(model.host):
        assert "left to" not in richtfest(model.standby, "backup copy")
    assert "left to" not in richtfest(model.standby, "backup copy")


def test_a_deleted_guest_that_apply_has_placed_again_returns_as_the_restore_advises(model):
    move_home(model)
    backup_and_newer_copy(model)
    richtfest(model.host, "guest delete box --with-its-disk")
    richtfest(model.host, "apply --node")
    assert "'richtfest guest recover box'" in refused(model.host, "richtfest backup restore box")
    richtfest(model.host, "guest recover box --yes")
    model.sync()
    assert model.host is model.standby


def test_a_reboot_does_not_end_an_export(model):
    model.host.path("/srv/export").mkdir(exist_ok=True)
    job, pid = held(model, "export", "richtfest guest export box /srv/export",
                    model.host.path("/run/richtfest/guest/box.export.lock"))
    assert "box is being exported" in refused(model.host, "richtfest reboot")
    model.host.run("kill", "-CONT", pid)
    assert job.finish() == 0


def test_an_import_passes_a_newer_backup_only_with_the_flag_and_an_older_copy_without(model):
    node, line = model.host, "guest import box /srv/dated/box.qcow2 /srv/dated/box.disk2.qcow2"
    node.path("/srv/dated").mkdir()
    richtfest(node, "guest export box /srv/dated")
    time.sleep(1)
    version(model, 3)
    do(model, "backup")
    node.run("rm", *DISKS)
    assert "is newer than the import; 'richtfest guest recover" in refused(node, f"richtfest {line}")
    richtfest(node, "backup restore box --discard-newer")
    richtfest(node, "guest start box")
    do(model, "replicate")
    time.sleep(1)
    version(model, 4)
    richtfest(node, "guest export box /srv/dated")
    node.run("rm", *DISKS)
    assert "runs on the deleted" in refused(node, f"richtfest {line}")
    node.virsh("destroy", "box")
    richtfest(node, line)
    model.define()


def test_another_member_knows_of_a_backup_that_has_vanished(model):
    host, standby = model.host, model.standby
    do(model, "backup")
    time.sleep(1)
    do(model, "write", "backup")
    richtfest(standby, "backup list box")
    richtfest(host, f"backup restic -- forget {list(model.backups)[-1]}")
    richtfest(host, f"guest move box {standby.name} --offline")
    model.sync()
    assert "has vanished" in refused(standby, "richtfest backup restore box")
    for node in (host, standby):
        richtfest(node, "backup check --accept-loss")
    richtfest(standby, "backup restore box")
    model.replaced(list(model.backups.values())[-2])


def test_a_failover_does_not_pass_a_standby_that_does_not_answer(model):
    move_home(model)
    host = model.host
    former, successor = change_standby(model)
    time.sleep(1)
    model.copies[successor] = version(model, 6)
    richtfest(host, "guest replicate box")
    model.stop(None)
    richtfest(host, "guest delete box --with-its-disk")
    with model.site.cut_off(successor):
        richtfest(former, "cluster sync", check=False)
        assert f"cannot ask {successor.name}" in refused(former, "richtfest guest failover box")
    fail_over(model, successor)


def test_a_restore_over_another_disk_does_not_pass_a_standby_that_does_not_answer(model):
    node = model.host
    backed_up, _ = backup_and_newer_copy(model)
    node.run("cp", *DISKS, "/srv")
    richtfest(node, "guest import box /srv/box.qcow2 /srv/box.disk2.qcow2 --replace-its-disk")
    line = f"backup restore box --at {list(model.backups)[-1]}"
    with model.site.cut_off(model.standby):
        assert f"cannot ask {model.standby.name}" in refused(node, f"richtfest {line}")
    richtfest(node, f"{line} --discard-newer")
    model.disks = backed_up


def test_a_restore_does_not_pass_a_backup_that_cannot_be_read(model):
    do(model, "backup")
    time.sleep(1)
    do(model, "write", "backup")
    (file,) = (model.site.folder / "restic/customer/snapshots").glob(f"{list(model.backups)[-1]}*")
    content = file.read_bytes()
    file.write_bytes(content[:100])
    model.host.run("rm", "-r", f"{POOL}/backup/cache")
    assert f"snapshots/{file.name}" in refused(model.host, "richtfest backup restore box")
    assert "backup-repository/unreadable" in problems(model.host)
    file.write_bytes(content)
    richtfest(model.host, "backup check --accept-loss")
    assert "backup-repository/unreadable" not in problems(model.host)


def test_a_restore_does_not_pass_a_former_standby_that_does_not_answer(model):
    node = model.host
    backed_up, _ = backup_and_newer_copy(model)
    former, successor = change_standby(model)
    richtfest(node, "guest replicate box")
    successor.run("rm", "-r", f"{POOL}/copies/box")
    model.stop(None)
    node.run("rm", *DISKS)
    with model.site.cut_off(former):
        assert f"cannot ask {former.name}" in refused(node, "richtfest backup restore box")
    richtfest(node, "backup restore box --discard-newer")
    model.disks = backed_up


def test_the_restore_of_a_lost_guest_names_the_backup_of_its_later_disk(model):
    host = model.host
    do(model, "backup")
    time.sleep(1)
    host.run("cp", *DISKS, "/srv")
    with model.site.cut_off(host):
        richtfest(host, "guest import box /srv/box.qcow2 /srv/box.disk2.qcow2 --replace-its-disk --discard-newer")
        for words in ("guest start box", "backup confirm box", "backup run box"):
            richtfest(host, words)
    heir = model.standby
    model.site.lose(host)
    richtfest(heir, "cluster takeover --leader-is-off")
    richtfest(heir, f"cluster remove {host.name} --abandon-guests")
    model.site.publish(heir, check=False)
    assert "is of another disk" in refused(heir, "richtfest backup restore box")
    richtfest(heir, f"backup restore box --at {list(model.backups)[-1]} --discard-newer")
    model.sync()
    richtfest(heir, "guest start box")
    model.site.join()
    model.sync()


def test_the_disks_of_a_former_host_do_not_pass_the_backup_of_its_successor(model):
    former, host = model.host, model.standby
    with model.site.cut_off(former):
        richtfest(host, "guest failover box --source-is-off")
        time.sleep(1)
        richtfest(host, "backup run box")
        time.sleep(1)
    model.sync()
    model.sync()
    model.stop(None)
    host.path("/srv/kept").mkdir()
    for path in former.path(POOL).glob("box.before-failover-*"):
        if path.is_file():
            shutil.copyfile(path, host.path("/srv/kept") / path.name)
    kept = sorted((f"/srv/kept/{path.name}" for path in host.path("/srv/kept").glob("*.qcow2")), key=len)
    host.run("rm", *DISKS)
    assert "is newer than the import" in refused(host, f"richtfest guest import box {' '.join(kept)}")
    richtfest(host, "backup restore box --discard-newer")
    model.disks = model.copy


def test_the_copy_of_an_earlier_disk_does_not_pass_the_backup_of_a_later_one(model):
    """The last test, because it leaves one node."""
    time.sleep(1)  # backups and copies are dated in whole seconds
    model.host.run("cp", *DISKS, "/srv")
    richtfest(model.host, "guest import box /srv/box.qcow2 /srv/box.disk2.qcow2 --replace-its-disk")
    richtfest(model.host, "apply --node")
    richtfest(model.host, "backup confirm box")
    do(model, "write", "backup")
    model.sync()
    lost, survivor = model.host, model.standby
    model.site.lose(lost)
    richtfest(survivor, "cluster takeover --leader-is-off")
    richtfest(survivor, f"cluster remove {lost.name} --abandon-guests")
    model.sync()
    assert "is newer than the copy" in refused(model.standby, "richtfest guest failover box")
    richtfest(model.host, "backup restore box")
    (other,) = model.others
    other.path(f"{POOL}/box.before-2030.qcow2").touch()
    assert f"{POOL}/box.before-2030.qcow2" in richtfest(model.host, f"cluster remove {other.name}")

# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest in a shared pool on three container nodes: moves and failovers."""

import fcntl
import json
import os
import re
import shutil

import pytest
import yaml

from richtfest_lab.benches.container import ip, wait_for
from richtfest_lab.faults import full_disk
from richtfest_lab.nodes.container_node import POOL, STATE
from richtfest_lab.nodes.pooled_site import BULK, BULK_MOUNT, richtfest, state
from richtfest_lab.nodes.shared_site import SharedSite, apply_edited
from richtfest_lab.operations import cases
from richtfest_lab.operations.cases import problems, refused, version
from richtfest_lab.operations.commands import await_boot
from richtfest_lab.operations.recovery_site import recover
from richtfest_lab.suite import LOGS

STALL_ROLLBACK = """cp /usr/bin/qemu-img /srv/qemu-img
printf '%s\\n' '#!/bin/sh' 'case "$*" in *snapshot*-a*disk2*) touch /run/stalled; sleep 600;; esac' \\
    'exec /srv/qemu-img "$@"' | install /dev/stdin /srv/wrapper
mount --bind /srv/wrapper /usr/bin/qemu-img; systemd-run richtfest guest rollback box old"""


@pytest.fixture(scope="module")
def shared(program):
    for box in cases.running(LOGS, program, SharedSite):
        version(box, 99)
        yield box


def assert_runs_on(box, node):
    box.sync()
    box.check()
    assert box.host is node and state(node) == "running"
    assert json.loads((box.site.export / "box.owner").read_text())["node"] == node.name
    assert not any(list(other.path(f"{STATE}/locations").glob("box.*")) for other in box.others)


def move(box, options=""):
    await_boot(box)
    richtfest(box.host, f"guest move box {(target := box.others[0]).name} {options}")
    wait_for(lambda: state(target) == "running", "the guest")
    assert_runs_on(box, target)


def shut_down(box):
    await_boot(box)
    richtfest(box.host, "guest shutdown box")


def kill_move(box, target, point):
    assert box.host.run("richtfest", "guest", "move", "box", target.name, check=False,
                        RICHTFEST_KILL_AT=f"move/{point}").returncode not in (0, 2)


@pytest.mark.core
def test_a_move_keeps_the_files_and_the_snapshots(shared):
    first, inode = version(shared, 1), (image := shared.site.export / "images/box.qcow2").stat().st_ino
    richtfest(shared.host, "guest snapshot box early")
    for number, options in enumerate(("", "--offline"), 2):
        version(shared, number)
        move(shared, options)
    richtfest(shared.host, "guest rollback box early")
    shared.disks = first
    assert_runs_on(shared, shared.host)
    assert image.stat().st_ino == inode


@pytest.mark.core
def test_any_member_takes_over_and_the_former_host_lets_go(shared):
    former, (_, heir) = shared.host, shared.others
    version(shared, 4)
    richtfest(former, "guest snapshot box late")
    assert "guest move" in refused(heir, "richtfest guest failover box --source-is-off")
    former.power_off()
    assert "--source-is-off" in refused(heir, "richtfest guest failover box")
    richtfest(heir, "guest failover box --source-is-off")
    shared.site.power_on(former)
    assert_runs_on(shared, heir)
    assert "late" in shared.snapshot_names()


@pytest.mark.long
def test_a_dead_nodes_guest_is_recovered_on_its_disks_in_the_pool(shared):
    former, (heir, _) = shared.host, shared.others
    richtfest(former, "backup run box")
    version(shared, 5)
    former.power_off()
    assert "Start box on this node from" in recover(heir, f"--from {former.name}")
    shared.site.power_on(former)
    assert_runs_on(shared, heir)


@pytest.mark.core
def test_only_images_of_no_members_guest_are_pruned(shared):
    (stray := shared.site.export / "images/gone.qcow2").touch()
    assert richtfest(shared.others[0], "pool prune bulk --yes").split() == ["deleted", f"{BULK}/gone.qcow2"]
    assert not stray.exists()
    (disk := stray.with_name("box.disk2.qcow2")).rename(stray)
    assert "disk 2 of box is missing" in refused(shared.others[0], "richtfest pool prune bulk --yes")
    stray.rename(disk)
    shared.check()


@pytest.mark.core
def test_images_that_a_virtual_machine_uses_are_not_pruned(shared):
    host, other, images = shared.host, shared.others[0], shared.site.export / "images"
    names = "drive", "base", "Box.disk2"
    for name in names:
        host.run("qemu-img", "create", "-f", "qcow2", f"{BULK}/{name}.qcow2", "1M")
    host.run("qemu-img", "create", "-f", "qcow2", "-F", "qcow2", "-b", f"{BULK}/base.qcow2", "/root/overlay")
    drives = {"vdy": f"{BULK}/drive.qcow2", "vdz": "/root/overlay"}
    for target, path in drives.items():
        host.virsh("attach-disk", "box", path, target, "--config", "--subdriver", "qcow2")
    assert "deleted" not in richtfest(host, "pool prune bulk --yes")
    assert {key for key in problems(host) if key.startswith("pool/")} == {"pool/bulk/failover/box"}
    host.virsh("detach-disk", "box", "vdz", "--config")
    host.run("qemu-img", "rebase", "-u", "-F", "qcow2", "-b", "base.qcow2", f"{BULK}/drive.qcow2")
    shared.sync()
    assert "would delete" not in richtfest(other, "pool prune bulk")
    host.virsh("detach-disk", "box", "vdy", "--config")
    shared.sync()
    with (images / "drive.qcow2").open() as image:  # as by QEMU on another member
        fcntl.lockf(image, fcntl.LOCK_SH, 1, 100)
        assert richtfest(other, "pool prune bulk --yes").split() == ["deleted", f"{BULK}/base.qcow2"]
    for name in ("drive", "Box.disk2"):
        (images / f"{name}.qcow2").unlink()
    assert not any(key.startswith("pool/") for key in problems(host))


@pytest.mark.core
def test_no_export_replaces_the_disks_through_a_second_mount(shared):
    host = shared.host
    host.run("sh", "-ec", "mkdir -p /run/nas /run/empty; mount -t overlay -o lowerdir=/export:/run/empty nas /run/nas")
    assert "contains a pool's disks" in refused(host, "richtfest guest export box /run/nas/images")
    host.run("umount", "/run/nas")


@pytest.mark.long
def test_a_drive_of_a_snapshot_is_not_pruned(shared):
    host, drive = shared.host, f"{BULK}/drive.qcow2"
    shut_down(shared)
    host.run("qemu-img", "create", "-f", "qcow2", drive, "1M")
    host.virsh("attach-disk", "box", drive, "vdz", "--config", "--subdriver", "qcow2")
    host.virsh("snapshot-create-as", "box", "with")
    host.virsh("detach-disk", "box", "vdz", "--config")
    shared.sync()
    assert not any("drive.qcow2" in richtfest(node, "pool prune bulk") for node in shared.site.members)
    host.virsh("snapshot-delete", "box", "with")
    assert f"deleted {drive}" in richtfest(host, "pool prune bulk --yes")
    richtfest(host, "guest start box")


@pytest.mark.long
def test_a_guest_changes_its_node_in_a_full_pool(shared):
    shut_down(shared)
    export = shared.site.export
    full_disk.allocate(export / "fill", leave=1 << 20)
    with pytest.raises(OSError, match="No space"):
        for number in range(10000):
            (export / f"fill{number}").write_bytes(b"x")
    richtfest(shared.host, f"guest move box {(target := shared.others[0]).name}")
    for file in export.glob("fill*"):
        file.unlink()
    richtfest(target, "guest start box")
    assert_runs_on(shared, target)


@pytest.mark.long
def test_an_inserted_iso_raises_no_alert(shared):
    shared.host.path("/root/a.iso").write_bytes((bytes(32768) + b"\1CD001").ljust(1 << 20, b"\0"))
    richtfest(shared.host, "guest cdrom box /root/a.iso")
    assert "pool/bulk/failover/box" not in problems(shared.host)
    shared.host.virsh("attach-disk", "box", "/root/a.iso", "vdz", "--config")
    assert "pool/bulk/failover/box" in problems(shared.host)
    shared.host.virsh("detach-disk", "box", "vdz", "--config")
    richtfest(shared.host, "guest cdrom box --eject")


@pytest.mark.long
def test_a_read_only_export_raises_an_alert(shared):
    node = shared.others[0]
    node.run("mount", "-o", "remount,bind,ro", BULK.removesuffix("/images"))
    assert "pool/bulk/degraded" in problems(node) and "rejects writes" in richtfest(node, "pool start bulk")
    node.run("mount", "-o", "remount,bind,rw", BULK.removesuffix("/images"))
    assert "pool/bulk/degraded" not in problems(node)


@pytest.mark.long
def test_a_move_out_of_the_pool_that_ends_between_two_disks_raises_an_alert(shared):
    host = shared.host
    host.run(*"richtfest guest move box --pool main --drop-snapshots".split(), check=False,
             RICHTFEST_KILL_AT="move/clean-1:after")
    assert "both the shared pool bulk and pool main" in refused(host, "richtfest apply --node")
    assert "pool/bulk/failover/box" in problems(host)
    richtfest(host, "guest move box --pool bulk")
    assert not any(key.startswith("pool/") for key in problems(host))
    assert_runs_on(shared, host)


@pytest.mark.long
def test_a_rollback_that_its_host_did_not_survive_is_repeated_and_undone(shared):
    former, heir = shared.host, shared.others[0]
    shut_down(shared)
    richtfest(former, "guest snapshot box old")
    newest = version(shared, 11)
    former.run("sh", "-ec", STALL_ROLLBACK)
    wait_for(former.path("/run/stalled").exists, "the rollback of the second disk")
    former.power_off()
    assert "stays off" in refused(heir, "richtfest guest failover box --source-is-off")
    undo = re.search(r"run 'richtfest (guest rollback[^']*)'", richtfest(heir, "guest rollback box"))[1]
    shared.site.power_on(former)
    richtfest(heir, undo)
    richtfest(heir, "guest start box")
    shared.disks = newest
    assert_runs_on(shared, heir)


@pytest.mark.long
def test_a_failover_ends_the_lost_hosts_move_to_another_pool(shared):
    former, heir = shared.host, shared.others[0]
    former.run(*"richtfest guest move box --pool main --drop-snapshots".split(), check=False,
               RICHTFEST_KILL_AT="move/copy-1:applied")
    former.power_off()
    richtfest(heir, "guest failover box --source-is-off")
    shared.site.power_on(former)
    assert_runs_on(shared, heir)
    assert not list(former.path(POOL).glob("box*.qcow2"))


@pytest.mark.long
def test_a_former_host_that_knows_nothing_cannot_start_or_delete_the_guest(shared):
    former, heir = shared.host, shared.others[0]
    shut_down(shared)
    ip("-n", shared.site.world, "link", "set", former.name, "nomaster")
    richtfest(heir, "guest failover box --source-is-off")
    shared.locate()
    shut_down(shared)
    for line in ("virsh start box", "richtfest guest start box", "richtfest guest delete box --with-its-disk",
                 "richtfest guest move box --pool main", "richtfest guest snapshot box stale",
                 "richtfest guest resize box 2GiB", "richtfest backup run box"):
        assert f"{heir.name} has taken over" in refused(former, line)
    ip("-n", shared.site.world, "link", "set", former.name, "master", "lan")
    richtfest(heir, "guest start box")
    assert_runs_on(shared, heir)


@pytest.mark.long
@pytest.mark.parametrize("point", ["prepare:after", "transfer:after", "resume:after", "arrive:after", "commit:after"])
def test_a_killed_move_is_resolved(shared, point):
    source, target = shared.host, shared.others[0]
    kill_move(shared, target, point)
    shared.sync()
    assert_runs_on(shared, source if point == "prepare:after" else target)


@pytest.mark.long
@pytest.mark.parametrize("heir", [0, 1])
def test_a_failover_ends_the_move_of_a_lost_host(shared, heir):
    source, others = shared.host, shared.others
    kill_move(shared, others[0], "transfer:after")
    source.power_off()
    richtfest(others[heir], "guest failover box --source-is-off")
    shared.site.power_on(source)
    assert_runs_on(shared, others[heir])


@pytest.mark.long
def test_backups_continue_after_a_move_and_restore_into_the_pool(shared):
    richtfest(shared.host, "backup run box")
    move(shared)
    saved = version(shared, 5)
    richtfest(shared.host, "backup run box")
    version(shared, 6)
    shut_down(shared)
    richtfest(shared.host, "backup restore box")
    richtfest(shared.host, "apply --node")
    shared.replaced(saved)
    move(shared)


@pytest.mark.long
def test_a_live_restore_promises_no_failover_and_continues_after_a_reboot(shared):
    node, saved = shared.host, version(shared, 8)
    richtfest(node, "backup run box")
    shared.stop(None)
    assert "take over" not in richtfest(node, "backup restore box --live")
    node.power_off()
    node.start()
    richtfest(node, "apply --node")
    wait_for(lambda: not list(node.path(f"{POOL}/backup").glob("*.live")), "the end of the restore")
    shared.replaced(saved)
    shared.sync()
    assert "images" in json.loads((shared.site.export / "box.owner").read_text())


@pytest.mark.long
def test_a_former_host_that_has_forgotten_the_pool_cannot_replace_the_disks(shared):
    former, heir = shared.host, shared.others[0]
    shut_down(shared)
    ip("-n", shared.site.world, "link", "set", former.name, "nomaster")
    richtfest(heir, "guest failover box --source-is-off")
    shared.locate()
    shut_down(shared)
    former.run("sh", "-ec", f"umount {BULK_MOUNT}; richtfest pool forget bulk --yes; richtfest pool start bulk; "
                            "qemu-img create -qf qcow2 /root/a 1G; qemu-img create -qf qcow2 /root/b 1G")
    for line in ("guest import box /root/a /root/b --discard-newer", "backup restore box --discard-newer",
                 "guest snapshot box stale", "guest rollback box", "guest resize box 3GiB", "guest export box /root"):
        assert f"{heir.name} has taken over" in refused(former, f"richtfest {line}")
    assert f"{heir.name} has taken over" in refused(former, "virsh start box")
    ip("-n", shared.site.world, "link", "set", former.name, "master", "lan")
    richtfest(heir, "guest start box")
    assert_runs_on(shared, heir)


@pytest.mark.long
def test_a_returning_host_does_not_put_aside_the_disks_of_a_formerly_replicated_guest(shared):
    former, (standby, heir) = shared.host, shared.others
    replicate = {"to": standby.name, "every": "1h"}
    assert "fails over without a copy" in apply_edited(
        former, lambda profile: profile["guests"][0].update(pool="main", replicate=replicate))
    for line in ("guest move box --pool main --drop-snapshots", "guest replicate box"):
        richtfest(former, line)
    shared.sync()
    stored = former.path(f"{STATE}/profile.yaml")
    text = stored.read_text()
    profile = yaml.safe_load(text)
    del profile["guests"][0]["replicate"]
    stored.write_text(yaml.safe_dump(profile, sort_keys=False))  # unpublished, so that the standby stays recorded
    richtfest(former, "guest move box --pool bulk")
    stored.write_text(text)
    former.power_off()
    richtfest(heir, "guest failover box --source-is-off")
    assert "standby" in shared.site.bundle()["guests"]["box"]
    former.start()
    former.run("sh", "-c", "richtfest pool start bulk; richtfest cluster sync", check=False)
    assert (shared.site.export / "images/box.qcow2").exists()
    profile["guests"][0]["pool"] = "bulk"
    apply_edited(heir, lambda stored: stored.update(guests=profile["guests"]))
    assert_runs_on(shared, heir)


@pytest.mark.long
def test_no_pool_adopts_the_storage_of_another(shared):
    def add(profile):
        profile["cluster"]["pools"].append(profile["cluster"]["pools"][0] | {"name": "alias", "server": "192.0.2.101"})

    assert "is this node's pool bulk" in apply_edited(shared.host, add)
    assert "is this node's pool bulk" in refused(shared.host, "richtfest pool start alias --adopt")
    apply_edited(shared.host, lambda profile: profile["cluster"]["pools"].pop())
    assert_runs_on(shared, shared.host)


@pytest.mark.long
def test_a_guest_leaves_the_pool_and_returns(shared):
    assert "leave --disk out" in refused(shared.host, "richtfest guest move box --pool main --disk 2")
    richtfest(shared.host, "guest move box --pool main --drop-snapshots")
    assert "pool" not in shared.site.bundle()["guests"]["box"] and "pool/bulk/failover/box" in problems(shared.host)
    richtfest(shared.host, f"guest move box {shared.others[0].name}")
    shared.sync()
    richtfest(shared.host, "guest move box --pool bulk")
    move(shared)


@pytest.mark.long
def test_the_disks_of_a_pool_that_was_forgotten_and_returns_are_recovered(shared):
    node = shared.host
    richtfest(node, "backup run box")
    newest = version(shared, 7)
    shared.stop(None)
    node.run("umount", BULK_MOUNT)
    richtfest(node, "pool forget bulk --yes")
    richtfest(node, "apply --node", check=False)
    assert "guest recover box" in refused(node, "richtfest backup restore box")
    recover(node, "box")
    richtfest(node, "apply --node")
    assert_runs_on(shared, node)
    assert shared.disks == newest
    richtfest(node, "backup run box")


@pytest.mark.long
def test_a_record_of_deleted_disks_does_not_keep_a_guest_out_of_the_pool(shared):
    record = shared.site.export / "box.owner"
    stale = json.loads(record.read_text()) | {"node": shared.others[0].name}
    richtfest(shared.host, "guest move box --pool main --drop-snapshots")
    record.write_text(json.dumps(stale))
    richtfest(shared.host, "guest move box --pool bulk")
    assert_runs_on(shared, shared.host)


@pytest.mark.long
def test_an_interrupted_move_spares_the_disk_of_another_owner(shared):
    node, record, image = shared.host, shared.site.export / "box.owner", shared.site.export / "images/box.qcow2"
    richtfest(node, "guest move box --pool main --drop-snapshots")
    richtfest(node, "guest move box --pool bulk", check=False, RICHTFEST_KILL_AT="move/copy-1:applied")
    own = json.loads(record.read_text())
    record.write_text(json.dumps(own | {"node": "n9", "images": [f"{BULK}/box.qcow2"]}))  # as after a restore there
    richtfest(node, "apply --node")
    image.unlink()
    record.unlink()
    richtfest(node, "guest move box --pool bulk")
    assert_runs_on(shared, node)


@pytest.mark.long
def test_a_guest_that_was_deleted_while_its_former_host_was_off_is_restored_there(shared):
    if shared.host is not (home := shared.site.members[0]):
        richtfest(shared.host, f"guest move box {home.name}")
        shared.sync()
    heir, saved = shared.others[0], version(shared, 9)
    richtfest(home, "backup run box")
    home.power_off()
    richtfest(heir, "guest failover box --source-is-off")
    heir.virsh("destroy", "box")
    richtfest(heir, "guest delete box --with-its-disk")
    richtfest(heir, "apply --node")
    home.start()
    for line in ("apply --node", "cluster sync"):
        richtfest(home, line, check=False)
    richtfest(home, "backup restore box --discard-newer")
    richtfest(home, "apply --node")
    shared.disks, shared.snapshots = saved, {}
    assert_runs_on(shared, home)


@pytest.mark.long
def test_a_rebuilt_node_finds_its_guest_in_the_pool(shared):
    site, former, other = shared.site, shared.host, shared.others[0]
    richtfest(other, "cluster takeover")
    ip("-n", site.world, "link", "delete", former.name)
    former.close()
    shutil.rmtree(former.folder)
    rebuilt = site.join(int(former.name[1:]), other, "--replace")
    richtfest(rebuilt, "apply --node")
    assert_runs_on(shared, rebuilt)


@pytest.mark.long
def test_a_damaged_owner_record_raises_an_alert(shared):
    record = shared.site.export / "box.owner"
    record.write_text(json.dumps(json.loads(record.read_text()) | {"node": shared.others[0].name}))
    assert "pool/bulk/failover/box" in problems(shared.host)
    record.write_text("xx")
    assert "pool/bulk/owner" in problems(shared.host)
    record.unlink()
    assert_runs_on(shared, shared.host)


@pytest.mark.long
def test_no_member_removes_a_pool_that_is_in_use(shared):
    profile = yaml.safe_load((other := shared.others[0]).path(f"{STATE}/profile.yaml").read_text())
    del profile["cluster"]["pools"], profile["guests"][0]["pool"]
    other.path("/root/new.yaml").write_text(yaml.safe_dump(profile, sort_keys=False))
    assert "still has the disks of box" in refused(other, "richtfest apply /root/new.yaml")


@pytest.mark.long
def test_no_restore_replaces_the_disks_of_a_removed_nodes_guest(shared):
    """The last test, because it removes a node."""
    former, heir, images = shared.host, shared.others[0], set(os.listdir(shared.site.export / "images"))
    richtfest(former, "backup run box")
    version(shared, 10)
    richtfest(heir, "cluster takeover")
    former.power_off()
    assert "box stays in pool bulk" in richtfest(heir, f"cluster remove {former.name} --abandon-guests")
    assert "the current disks of box in pool" in refused(heir, "richtfest backup restore box")
    away = (record := shared.site.export / "box.owner").rename(shared.site.export / "away")
    assert "the surviving disks of box" in refused(heir, "richtfest backup restore box")
    away.rename(record)
    heir.run("umount", BULK_MOUNT)
    assert "is unavailable, and may have newer disks" in refused(heir, "richtfest backup restore box")
    richtfest(heir, "pool start bulk")
    richtfest(heir, "cluster sync")
    richtfest(heir, "apply --node")
    assert state(heir) == "running" and set(os.listdir(shared.site.export / "images")) == images

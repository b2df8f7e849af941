# SPDX-License-Identifier: GPL-3.0-or-later
"""Guests in a further pool, on the model's cluster. test_pool_disks.py has the pool's own disks."""

import contextlib
import json
import random
import re

import pytest
import yaml
from richtfest_lab.nodes.container_node import STATE
from richtfest_lab.nodes.pooled_site import BULK, BULK_MOUNT, richtfest, state
from richtfest_lab.operations.cases import do, held, problems, refused, version
from richtfest_lab.operations.commands import await_boot
from richtfest_lab.operations.data import DISKS, which

IN_BULK = [f"{BULK}/box.qcow2", f"{BULK}/box.disk2.qcow2"]


@contextlib.contextmanager
def without_pool(node):
    node.run("mkdir", "-p", "/run/bulk")
    node.run("mount", "--bind", BULK_MOUNT, "/run/bulk")
    node.run("umount", "--lazy", BULK_MOUNT)
    try:
        yield
    finally:
        node.run("mount", "--bind", "/run/bulk", BULK_MOUNT)
        node.run("umount", "/run/bulk")


def apply_changed(model, pattern, replacement, check=True):
    text, count = re.subn(pattern, replacement, model.host.path(f"{STATE}/profile.yaml").read_text(), count=1)
    assert count
    model.host.path("/root/new.yaml").write_text(text)
    return richtfest(model.host, "apply /root/new.yaml", check=check)


@pytest.mark.core
def test_a_running_guest_changes_its_pool_and_its_operations_follow(model):
    do(model, "start", "write", "backup", "write")
    pid = model.host.path("/run/libvirt/qemu/box.pid").read_text()
    richtfest(model.host, "guest move box --pool bulk")
    assert model.paths == IN_BULK and model.host.path("/run/libvirt/qemu/box.pid").read_text() == pid
    await_boot(model)
    (pool,) = json.loads(richtfest(model.host, "pool list --json"))
    assert (pool["available"], pool["guests"], pool["problems"]) == (True, ["box"], [])
    do(model, "write", "backup", "replicate", "export", "snapshot", "write", "rollback", "resize")
    assert "--drop-snapshots" in refused(model.host, "richtfest guest move box --pool main")
    model.stop(None)
    richtfest(model.host, "backup restore box")
    model.replaced(list(model.backups.values())[-1])
    model.define()
    assert model.paths == IN_BULK


@pytest.mark.core
def test_a_guest_gets_no_empty_disk_while_its_pool_is_away(model):
    version(model, 1)
    do(model, "backup")
    richtfest(model.host, "guest move box --pool bulk --disk 2")
    assert "guest move box --pool main" in apply_changed(model, "name: bulk", "name: other", check=False)
    assert "guest delete box" in apply_changed(model, r"(?s)name: bulk(.*)name: box", r"name: other\1name: next",
                                               check=False)
    with without_pool(model.host):
        for line in ("richtfest guest start box", "virsh start box", "richtfest backup run box",
                     "richtfest apply --node", "richtfest backup restore box", "richtfest guest move box --pool main"):
            assert "pool bulk is unavailable" in refused(model.host, line)
        assert "pool/bulk" in problems(model.host)
        assert not model.host.path(DISKS[1]).exists() and not model.host.path(BULK).exists()
    richtfest(model.host, "apply --node")
    assert state(model.host) == "running" and "pool/bulk" not in problems(model.host)


@pytest.mark.long
@pytest.mark.parametrize("mode", ["", " --offline"])
def test_a_killed_move_loses_nothing(model, mode):
    do(model, "start")
    for number, point in enumerate(["copy-1:applied", "switch-1:applied", "record-1:applied", "switch-2:applied"], 1):
        version(model, number)
        await_boot(model)
        target = "main" if model.paths[0] != DISKS[0] else "bulk"
        richtfest(model.host, f"guest move box --pool {target}{mode}", check=False, RICHTFEST_KILL_AT=f"move/{point}")
        assert "was interrupted" in refused(model.host, "richtfest backup run box")
        assert "operation/box/move" in problems(model.host)
        if number % 2 == 0:
            model.stop(None)  # as by a power cut
        richtfest(model.host, "apply --node")
        assert state(model.host) == "running"
        model.check()
        richtfest(model.host, f"guest move box --pool {target}")


@pytest.mark.long
def test_an_offline_move_keeps_the_snapshots(model):
    do(model, "start", "write", "snapshot", "write")
    await_boot(model)
    richtfest(model.host, "guest move box --pool bulk --offline")
    assert state(model.host) == "running"
    do(model, "rollback")


@pytest.mark.long
def test_a_guest_keeps_or_changes_its_pool_on_another_node(model):
    do(model, "start", "write")
    for flags, paths in (("--pool bulk", IN_BULK), ("", IN_BULK),
                         ("--offline --pool main --disk 1", [DISKS[0], IN_BULK[1]])):
        source, (target,) = model.host, set(model.others) - {model.standby}
        await_boot(model)
        richtfest(source, f"guest move box {target.name} {flags}")
        model.sync()
        assert (model.host, model.paths) == (target, paths)
        assert not list(source.path(BULK).glob("box*")) and not source.path(f"{STATE}/locations/box.json").exists()
        do(model, "write")


@pytest.mark.long
def test_a_failover_and_a_live_restore_of_a_guest_in_a_pool(model):
    richtfest(model.host, "guest move box --pool bulk")
    do(model, "write", "backup", "write", "live_restore", "replicate", "write")
    assert model.paths == IN_BULK
    assert model.failover(random.Random(2)) and model.paths == DISKS


@pytest.mark.long
def test_a_lost_pool_is_forgotten_and_its_guest_restored_into_main(model):
    backed_up = version(model, 3)
    richtfest(model.host, "guest move box --pool bulk")
    do(model, "backup")
    assert "works and has a disk" in refused(model.host, "richtfest pool forget bulk --yes")
    with without_pool(model.host):
        assert "--yes" in refused(model.host, "richtfest pool forget bulk")
        richtfest(model.host, "pool forget bulk --yes")
        richtfest(model.host, "backup restore box --discard-newer")
    model.define()
    richtfest(model.host, "pool start bulk")
    assert (model.paths, model.disks) == (DISKS, backed_up) and "pool/bulk/orphans" in problems(model.host)
    assert "would delete" in richtfest(model.host, "pool prune bulk") and model.host.path(IN_BULK[0]).exists()
    richtfest(model.host, "pool prune bulk --yes")
    richtfest(model.host, "apply --node")


@pytest.mark.long
def test_an_import_after_a_forgotten_pool_starts_the_imported_disks(model):
    exported = version(model, 1)
    model.host.run("mkdir", "/srv/early")
    richtfest(model.host, "guest export box /srv/early")
    richtfest(model.host, "guest move box --pool bulk")
    version(model, 2)
    richtfest(model.host, "guest snapshot box gone")
    model.stop(None)
    with without_pool(model.host):
        richtfest(model.host, "pool forget bulk --yes")
        richtfest(model.host, "guest import box /srv/early/box.qcow2 /srv/early/box.disk2.qcow2 --discard-newer")
    model.disks = exported
    richtfest(model.host, "pool start bulk")
    richtfest(model.host, "guest start box")
    assert BULK not in model.host.virsh("domblklist", "box")
    assert "gone" not in richtfest(model.host, "guest snapshot --list box")
    assert "guest recover box" in refused(model.host, "richtfest pool prune bulk --yes")  # they are newer
    richtfest(model.host, "pool prune bulk --yes --discard-newer")
    richtfest(model.host, "apply --node")


@pytest.mark.long
def test_a_removed_data_disk_no_longer_ties_the_guest_to_its_pool(model):
    def guests_in_pool():
        return json.loads(richtfest(model.host, "pool list --json"))[0]["guests"]

    def apply(disks):
        profile = yaml.safe_load(original)
        profile["guests"][0]["data_disks"] += disks
        model.host.path("/root/new.yaml").write_text(yaml.safe_dump(profile, sort_keys=False))
        return richtfest(model.host, "apply /root/new.yaml", check=False)

    def remove():
        model.stop(None)
        model.host.virsh("detach-disk", "box", third, "--config")
        model.host.run("mv", third, "/srv/away")
        apply([])

    original, third = model.host.path(f"{STATE}/profile.yaml").read_text(), f"{BULK}/box.disk3.qcow2"
    apply([{"size": "1 GiB", "pool": "bulk"}])
    assert guests_in_pool() == ["box"]
    model.stop(None)
    richtfest(model.host, "guest snapshot box with-it")
    remove()
    assert "delete the snapshots" in refused(model.host, "richtfest guest move box --pool main")
    model.host.run("mv", "/srv/away", third)
    assert "created disk 3" not in apply([{"size": "1 GiB"}])
    model.stop(None)
    richtfest(model.host, "guest rollback box with-it")
    for name in model.snapshot_names():
        richtfest(model.host, f"guest snapshot --delete box {name}")
    remove()
    assert guests_in_pool() == []
    model.host.run("mv", "/srv/away", third)
    assert f"{third} may be that disk" in apply([{"size": "1 GiB"}])
    model.host.run("rm", third)
    apply([])


@pytest.mark.long
def test_a_pool_with_other_files_is_forgotten_only_with_consent(model):
    (disk := model.host.path(f"{BULK}/other.img")).touch()
    assert "still has other.img" in refused(model.host, "richtfest pool forget bulk")
    disk.unlink()
    assert "given twice" in refused(model.host, "richtfest guest move box --pool bulk --disk 1 --disk 2")


@pytest.mark.long
def test_a_failover_ends_the_former_hosts_move_to_another_pool(model):
    do(model, "start", "write", "replicate")
    former = model.host
    former.run(*"richtfest guest move box --pool bulk".split(), check=False, RICHTFEST_KILL_AT="move/copy-1:applied")
    assert model.failover(random.Random(2)) and model.host is not former
    assert not former.path(f"{STATE}/locations/box.move").exists() and not former.path(IN_BULK[0]).exists()


@pytest.mark.long
def test_a_pool_is_not_forgotten_during_a_move_into_it(model):
    job, pid = held(model, "move", "richtfest guest move box --pool bulk --bandwidth 10MB",
                    model.host.path(f"{STATE}/locations/box.move"))
    assert "may be writing" in refused(model.host, "richtfest pool forget bulk")
    model.host.run("kill", "-CONT", pid)
    assert job.finish() == 0


@pytest.mark.long
def test_a_full_pool_raises_an_alert_and_takes_no_disk(model):
    model.host.run("fallocate", "-l", "7400M", f"{BULK_MOUNT}/filler")
    assert "pool/bulk/space" in problems(model.host)
    assert "free up space" in refused(model.host, "richtfest guest move box --pool bulk")
    model.host.run("rm", f"{BULK_MOUNT}/filler")


@contextlib.contextmanager
def profile_names_the_pool(node):
    stored = node.path(f"{STATE}/profile.yaml")
    text = stored.read_text()
    profile = yaml.safe_load(text)
    profile["guests"][0]["pool"] = "bulk"
    node.path("/root/new.yaml").write_text(yaml.safe_dump(profile, sort_keys=False))
    richtfest(node, "apply /root/new.yaml")
    try:
        yield
    finally:
        node.path("/root/new.yaml").write_text(text)
        richtfest(node, "apply /root/new.yaml", check=False)


@pytest.mark.long
def test_images_without_a_record_are_kept_and_can_be_imported_or_restored(model):
    """As after a reinstallation on new system disks."""
    def lose_record():
        model.stop(None)
        model.host.virsh("undefine", "box", "--snapshots-metadata")
        model.host.path(f"{STATE}/locations/box.json").unlink()
        assert "pool/bulk/surviving/box" in problems(model.host)

    richtfest(model.host, "guest move box --pool bulk")
    with profile_names_the_pool(model.host):
        newest = version(model, 4)
        do(model, "backup")
        lose_record()
        refused(model.host, "richtfest apply --node")
        which(model.host, IN_BULK, newest)
        line = "richtfest guest import box {} {} --replace-its-disk --discard-newer"
        assert "rename it first" in refused(model.host, line.format(*IN_BULK))
        renamed = [path.replace("/box", "/old") for path in IN_BULK]
        for old, new in zip(IN_BULK, renamed, strict=True):
            model.host.run("mv", old, new)
        model.host.run(*line.format(*renamed).split())
        model.host.run("rm", *renamed)
        model.define()
        assert model.paths == IN_BULK
        do(model, "write")
        lose_record()
        richtfest(model.host, "backup restore box --discard-newer")
        model.replaced(newest)
        model.define()
        assert model.paths == IN_BULK


@pytest.mark.long
def test_no_restore_passes_over_disks_whose_location_record_is_lost(model):
    richtfest(model.host, "guest move box --pool bulk")
    do(model, "backup")
    away = (record := model.host.path(f"{STATE}/locations/box.json")).rename(record.with_name("away"))
    assert "the surviving disks of box" in refused(model.host, "richtfest backup restore box")
    status = richtfest(model.host, "status --recorded --json", check=False)
    (scheduled := model.host.path(f"{STATE}/guests/box/restore")).touch()
    assert "the surviving disks of box" in refused(model.host, "richtfest apply --node")
    assert f"another pool has {IN_BULK[0]}" in status and not model.host.path(DISKS[0]).exists()
    scheduled.unlink()
    away.rename(record)
    richtfest(model.host, "apply --node")


@pytest.mark.long
def test_a_pause_during_a_move_lasts(model):
    do(model, "start", "write")
    job, pid = held(model, "move", "richtfest guest move box --pool bulk --bandwidth 10MB",
                    model.host.path(f"{STATE}/locations/box.move"))
    model.host.virsh("suspend", "box")
    model.host.run("kill", "-CONT", pid)
    assert job.finish() == 0 and state(model.host) == "paused"
    model.host.virsh("resume", "box")

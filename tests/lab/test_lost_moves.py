# SPDX-License-Identifier: GPL-3.0-or-later
"""A node dies during a move or failover, on the model's cluster. The newest disks are kept."""

import shutil
import time

import pytest

from richtfest_lab.nodes.container_node import POOL
from richtfest_lab.nodes.pooled_site import richtfest
from richtfest_lab.operations.cases import do, problems, refused, version
from richtfest_lab.operations.data import COPY, DISKS, which

pytestmark = pytest.mark.long


def kill_move(model, target, point):
    richtfest(model.host, f"guest move box {target.name} --offline", check=False, RICHTFEST_KILL_AT=f"move/{point}")
    assert target.path(DISKS[0]).exists()


def third_node(model):
    return next(node for node in model.others if node is not model.standby)


def continue_from_copy(model, former):
    model.sync()
    model.sync()
    model.take_kept(former, "failover-", model.disks)
    model.disks, model.copy, model.standby = model.copy, None, None


@pytest.mark.parametrize("point", ["verify:after", "release:after"])
def test_a_failover_during_a_move_to_a_third_node_keeps_the_disks_on_both(model, point):
    former, standby, target = model.host, model.standby, third_node(model)
    newest = version(model, 7)
    kill_move(model, target, point)
    with model.site.cut_off(former):
        assert "box runs on" in richtfest(standby, "guest failover box --source-is-off")
        assert not target.path(DISKS[0]).exists()
    continue_from_copy(model, former)
    assert "replication/box/moved" in problems(target)
    assert list(target.path(POOL).glob("box.before-move-*.lineage.json"))
    model.take_kept(target, "move-", newest)


def test_a_killed_failover_does_not_take_the_image_of_a_move_for_the_guest(model):
    former, standby = model.host, model.standby
    richtfest(former, "guest snapshot box keep")  # so that the move does not use the copy
    version(model, 7)
    kill_move(model, standby, "prepare:after")
    with model.site.cut_off(former):
        richtfest(standby, "guest failover box --source-is-off", check=False, RICHTFEST_KILL_AT="failover/place:after")
        for _ in range(2):
            richtfest(standby, "cluster sync", check=False)
        which(standby, COPY, model.copy)
        richtfest(standby, "guest failover box --source-is-off")
    standby.run("sh", "-c", f"rm {POOL}/box.before-failover-*")
    continue_from_copy(model, former)


def test_the_restore_of_a_guest_without_disks_names_those_that_a_move_has_left(model):
    time.sleep(1)  # the backup must be later than the copy
    do(model, "backup")
    third_node(model).path(f"{POOL}/box.before-move-1.qcow2").touch()
    model.host.run("rm", *DISKS)
    assert "the kept disks of box" in refused(model.host, "richtfest backup restore box")
    third_node(model).path(f"{POOL}/box.before-move-1.qcow2").unlink()
    richtfest(model.host, "backup restore box")


@pytest.mark.parametrize("harm", ["rm", "truncate -s 1M"])
def test_a_move_is_undone_if_the_target_has_lost_a_disk(model, harm):
    source, target = model.host, third_node(model)
    version(model, 7)
    kill_move(model, target, "release:after")
    target.run(*harm.split(), DISKS[0])
    model.sync()
    assert model.host is source and not target.path(DISKS[1]).exists()


def test_a_host_that_has_booted_alone_does_not_remove_its_standby(model):
    host, standby = model.host, model.standby
    richtfest(host, "cluster takeover")
    with model.site.cut_off(host):
        host.path("/run/richtfest/cluster-confirmed").unlink()  # as after a boot
        for line in (f"remove {standby.name} --force", f"ticket {standby.name} --replace --force"):
            assert "may have failed over" in refused(host, f"richtfest cluster {line}")
    model.sync()


def test_a_restore_does_not_pass_the_disks_from_before_a_failover(model):
    former, standby = model.host, model.standby
    do(model, "backup")
    time.sleep(1)
    newest = version(model, 7)
    with model.site.cut_off(former):
        richtfest(standby, "guest failover box --source-is-off")
    model.sync()
    model.sync()
    model.stop(None)
    standby.run("rm", *DISKS)
    assert f"the kept disks of box on {former.name}" in refused(standby, "richtfest backup restore box")
    kept = sorted(former.path(POOL).glob("box.before-failover-*"), key=lambda path: len(path.name))
    for path in kept:
        shutil.copy(path, standby.path("/srv"))
    files = " ".join(f"/srv/{path.name}" for path in kept if path.suffix == ".qcow2")
    richtfest(standby, f"guest import box {files}")
    model.take_kept(former, "failover-", newest)


def test_a_former_host_keeps_a_deleted_file_that_its_guest_ran_on(model):
    former = model.host
    former.virsh("start", "box")
    version(model, 7)
    former.run("rm", DISKS[1])
    with model.site.cut_off(former):
        richtfest(model.standby, "guest failover box --source-is-off")
    continue_from_copy(model, former)

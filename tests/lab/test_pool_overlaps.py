# SPDX-License-Identifier: GPL-3.0-or-later
"""Moves and prunes beside what an administrator does with other tools."""

import pytest
import yaml

from richtfest_lab.benches.container import wait_for
from richtfest_lab.nodes.container_node import POOL, STATE
from richtfest_lab.nodes.pooled_site import BULK, richtfest
from richtfest_lab.operations.cases import held, problems, refused, version
from richtfest_lab.operations.commands import Command
from richtfest_lab.operations.model import Background

pytestmark = pytest.mark.long


def without_pools(node):
    profile = yaml.safe_load(node.path(f"{STATE}/profile.yaml").read_text())
    del profile["storage"]["pools"]
    return yaml.safe_dump(profile, sort_keys=False)


@pytest.mark.parametrize("to_node", [False, True])
def test_virsh_changes_no_snapshot(model, to_node):
    source, target = model.host, model.others[0] if to_node else model.host
    model.snapshots["early"] = version(model, 1)
    richtfest(source, "guest snapshot box early")
    version(model, 2)
    job = Background(source, Command("move", f"richtfest guest move box {target.name * to_node} --pool bulk "
                                             "--bandwidth 1MiB"))
    wait_for(lambda: any(path.stat().st_blocks for path in target.path(BULK).glob("*box*")), "the copy", 60, 0.01)
    pid = job.signal("STOP", 0)
    assert '"write" lock' in refused(source, "virsh snapshot-create-as box late")
    assert "Failed to revert" in refused(source, "virsh snapshot-revert box early")
    source.run("kill", "-CONT", pid)
    assert job.finish() == 0, job.output()
    model.sync()
    model.check()


def test_the_target_pool_stays_in_the_profile(model):
    node, stored = model.host, model.host.path(f"{STATE}/profile.yaml")
    job, pid = held(model, "move", "richtfest guest move box --pool bulk --bandwidth 1MiB",
                    node.path(f"{STATE}/locations/box.move"))
    node.path("/root/new.yaml").write_text(without_pools(node))
    assert "pool bulk still has a disk of box" in refused(node, "richtfest apply /root/new.yaml")
    model.conclude(job, pid)
    before = stored.read_text()
    stored.write_text(without_pools(node))
    assert "pool/bulk" in problems(node)
    richtfest(node, "guest move box --pool main")
    assert "has left the profile" in refused(node, "richtfest guest move box --pool bulk")
    stored.write_text(before)


def test_zeros_take_no_space(model):
    model.host.run("qemu-io", "-c", "write -P 0 100M 64M", f"{POOL}/box.disk2.qcow2")
    richtfest(model.host, "guest move box --pool bulk")
    assert model.host.path(f"{BULK}/box.disk2.qcow2").stat().st_blocks * 512 < 32 << 20
    model.check()


def test_nothing_is_pruned_while_a_backing_chain_is_broken(model):
    node, middle = model.host, f"{BULK}/middle.qcow2"
    for image, base in ((middle, "/root/absent"), ("/root/top", middle)):
        node.run("qemu-img", "create", "-uf", "qcow2", "-F", "qcow2", "-b", base, image, "1M")
    node.virsh("attach-disk", "box", "/root/top", "vdz", "--config", "--subdriver=qcow2")
    assert "backing files of /root/top" in refused(node, "richtfest pool prune bulk --yes")
    node.virsh("detach-disk", "box", "vdz", "--config")
    assert f"deleted {middle}" in richtfest(node, "pool prune bulk --yes")

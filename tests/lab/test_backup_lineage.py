# SPDX-License-Identifier: GPL-3.0-or-later
"""A backup belongs to a disk, not to the name of a guest."""

import itertools
import json
import os
import signal

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.nodes.backup_node import DISK, POOL, STATE, send
from richtfest_lab.nodes.repository_node import LOCAL, SHORT, running
from richtfest_lab.operations.cases import damage_repairably
from richtfest_lab.suite import LOGS

LINEAGE = f"{STATE}/guests/box/lineage.json"
CONFLICT = "backups of another disk named box"


@pytest.fixture(scope="module")
def started(program):
    yield from running(os.path.join(LOGS, "backup-lineage"), program)


@pytest.fixture
def node(started):
    started.reset()
    return started


def transfer(node, direction, path):
    lines = node.run("sh", "-c", f"richtfest guest {direction} box {path} --json 2>/dev/null").stdout.splitlines()
    assert [json.loads(line)["state"] for line in lines][-1] == "done"


def import_disk(node, image):
    transfer(node, "import", image)
    node.define()


def recreate(node, pattern):
    """As after a reinstallation: another disk under the same name, and no job records."""
    node.run("richtfest", "guest", "delete", "box", "--with-its-disk")
    node.run("rm", "-rf", f"{STATE}/backup/jobs")
    node.run("qemu-img", "create", "-f", "qcow2", "/tmp/empty.qcow2", "64M")
    import_disk(node, "/tmp/empty.qcow2")
    node.fill(pattern)


def ids(node):
    return [entry["id"] for entry in node.listed()]


@pytest.mark.core
def test_a_recreated_guest_does_not_replace_the_real_backups(node):
    real = node.redate(node.save(), "2020-01-01 08:00:00")
    recreate(node, 2)
    node.refused(CONFLICT, "run", "box")
    assert node.problems() == {"backup/box/lineage": True}
    assert "another disk" in node.restore()
    node.assert_holds(1)
    assert node.problems() == {}

    recreate(node, 2)
    node.backup("confirm", "box")
    empty = node.save()
    node.backup("prune")
    assert [(entry["id"], "other_disk" in entry) for entry in node.listed()] == [(real, True), (empty, False)]


@pytest.mark.long
def test_another_nodes_guest_of_the_same_name_is_not_restored(node):
    node.save()
    node.run("cp", LINEAGE, "/tmp/lineage")
    profile = node.path(f"{STATE}/profile.yaml")
    profile.write_text(profile.read_text().replace("id: n1", "id: n2"))
    recreate(node, 2)
    node.refused(CONFLICT, "run", "box")
    node.backup("confirm", "box")
    node.save()

    node.configure(LOCAL, SHORT)
    node.run("cp", "/tmp/lineage", LINEAGE)
    node.restore()
    node.assert_holds(1)
    node.run("richtfest", "guest", "delete", "box", "--with-its-disk")
    node.restore()
    node.assert_holds(1)


@pytest.mark.long
def test_a_guest_with_backups_is_not_created_empty(node):
    node.save()
    node.run("richtfest", "guest", "delete", "box", "--with-its-disk")
    node.run("rm", "-r", f"{STATE}/backup")
    node.run("mkdir", "-p", f"{POOL}/base")
    node.run("qemu-img", "create", "-f", "qcow2", f"{POOL}/base/debian.qcow2", "64M")
    said = node.run("richtfest", "apply", "--node", check=False)
    assert said.returncode == 3 and CONFLICT in said.stdout, said.stdout
    assert not node.path(DISK).exists()

    node.backup("confirm", "box")
    apply = node.spawn("richtfest", "apply", "--node")
    wait_for(lambda: node.path(DISK).exists() or apply.poll() is not None, "the new disk")
    assert node.path(DISK).exists(), apply.stdout.read()
    send(apply, signal.SIGKILL)
    apply.communicate()
    assert not json.loads(node.path(LINEAGE).read_text())["inherits"]


@pytest.mark.long
def test_a_deleted_guest_is_created_empty_with_a_note(node):
    node.save()
    node.run("richtfest", "guest", "delete", "box", "--with-its-disk")
    node.run("mkdir", "-p", f"{POOL}/base")
    node.run("qemu-img", "create", "-f", "qcow2", f"{POOL}/base/debian.qcow2", "64M")
    apply = node.spawn("richtfest", "apply", "--node")
    before = "".join(itertools.takewhile(lambda line: "Wait until box" not in line, apply.stdout))
    send(apply, signal.SIGKILL)
    apply.communicate()
    assert "box starts empty; 'richtfest backup list box'" in before, before


@pytest.mark.long
def test_rollback_export_and_restore_keep_the_lineage(node):
    node.run("richtfest", "guest", "snapshot", "box", "mine")
    node.save()
    node.run("richtfest", "guest", "rollback", "box", "mine")
    node.save()
    node.run("mkdir", "-p", "/srv/export")
    transfer(node, "export", "/srv/export")
    node.run("richtfest", "guest", "delete", "box", "--with-its-disk")
    import_disk(node, "/srv/export/box.qcow2")
    node.save()
    node.restore()
    node.save()
    listed = node.listed()
    assert len(listed) == 4 and len({entry["lineage"] for entry in listed}) == 1


@pytest.mark.core
def test_an_export_replaces_only_that_of_the_same_disk(node):
    node.run("sh", "-c", "rm -rf /srv/nightly; mkdir /srv/nightly")
    for _ in range(2):
        assert "warning" not in node.run("richtfest", "guest", "export", "box", "/srv/nightly").stdout
    recreate(node, 2)
    assert "is kept as" in node.run("richtfest", "guest", "export", "box", "/srv/nightly").stdout
    (kept,) = node.path("/srv/nightly").glob("box.before-*.qcow2")
    node.run("qemu-io", "-c", "read -P 1 8M 64k", f"/srv/nightly/{kept.name}")
    assert kept.with_suffix(".lineage.json").read_text() != node.path("/srv/nightly/box.lineage.json").read_text()


@pytest.mark.core
def test_an_image_below_an_external_snapshot_is_neither_saved_nor_replaced(node):
    node.save()
    node.virsh("snapshot-create-as", "box", "outside", "--disk-only")
    node.run("qemu-io", "-c", "write -P 2 8M 64k", f"{POOL}/box.outside")
    for words in (("run", "box"), ("restore", "box")):
        node.refused("has the external snapshot 'outside'", *words)
    for words in ("rollback box", "delete box --with-its-disk"):
        assert "external snapshot" in node.run("richtfest", "guest", *words.split(), check=False).stdout
    node.virsh("snapshot-delete", "box", "outside")
    node.save()
    node.restore()
    node.assert_holds(2)
    node.virsh("snapshot-create-as", "box", "bare", "--disk-only", "--no-metadata")
    node.refused(f"writes to {POOL}/box.bare", "run", "box")
    node.virsh("undefine", "box")
    node.define()


@pytest.mark.long
def test_an_export_outlasts_the_restore_of_a_damaged_disk(node):
    node.save()
    node.run("sh", "-c", "rm -rf /srv/nightly; mkdir /srv/nightly")
    node.run("richtfest", "guest", "export", "box", "/srv/nightly")
    damage_repairably(node.path(DISK))
    node.refused("is damaged", "run", "box")
    node.restore()
    assert "is kept as" in node.run("richtfest", "guest", "export", "box", "/srv/nightly").stdout


@pytest.mark.long
def test_untagged_backups_belong_only_to_the_guest_that_predates_lineages(node):
    node.save()
    node.restic("rewrite", "--forget", "--exclude", "lineage.json", "--new-time", "2020-01-01 08:00:00")
    node.restic("tag", "--set", "richtfest,guest=box,address=10.20.0.10")
    node.run("rm", "-r", LINEAGE, f"{STATE}/backup")
    (untagged,) = ids(node)
    node.fill(2)
    tagged = node.save()
    node.restore("--at", untagged)
    node.assert_holds(1)

    recreate(node, 3)
    node.backup("confirm", "box")
    other = node.save()
    node.backup("prune")
    assert ids(node) == [untagged, tagged, other]
    node.restore("--at", tagged)
    node.backup("prune")
    assert ids(node) == [tagged, other]
    assert node.problems() == {}

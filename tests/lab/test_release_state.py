# SPDX-License-Identifier: GPL-3.0-or-later
"""Today's program takes over a release's replica, unfinished operations, pools and records (tests/compat/stored.py)."""

import glob
import json
import os
import shutil
import subprocess
import time

import pytest
import yaml

from richtfest_lab.errors import LabMissing
from richtfest_lab.nodes.container_node import POOL, STATE
from richtfest_lab.nodes.container_site import Site
from richtfest_lab.nodes.pooled_site import BULK, BULK_MOUNT, XFS_POOL, mount_bulk, richtfest, state
from richtfest_lab.nodes.release_site import resume_restore
from richtfest_lab.nodes.shared_site import SharedSite
from richtfest_lab.operations.cases import problems, refused
from richtfest_lab.suite import LOGS
from tests.compat import stored

pytestmark = pytest.mark.core
needs_fuse = pytest.mark.skipif(not os.path.exists("/dev/fuse"), reason="backups need /dev/fuse")


def each(name, kind=Site):
    cases = [pytest.param((path, kind), id=path.parent.name) for path in stored.archives(name)]
    return pytest.mark.parametrize("site", cases, indirect=True)


@pytest.fixture
def site(request):
    """With the archive's contents in its folder."""
    folder, (archive, kind) = os.path.join(LOGS, "release-state"), request.param
    shutil.rmtree(folder, ignore_errors=True)
    try:
        with kind() as made:
            made.open(folder)
            subprocess.run(["tar", "-xzf", archive, "-C", folder], check=True)
            yield made
    except LabMissing as missing:
        pytest.skip(str(missing))
    shutil.rmtree(folder)


def boot(site, program, name, number=1):
    node = site.add(number, program, "")
    subprocess.run(["cp", "-a", f"{site.folder}/{name}/var/lib/.", node.folder / "upper/var/lib"], check=True)
    if (definitions := site.folder / name / "etc/libvirt/qemu").exists():
        subprocess.run(["cp", "-a", definitions, node.folder / "upper/etc/libvirt"], check=True)
    node.start()
    return node


def assert_image(node, image, name, generation):
    node.path("/root/expected").write_bytes(stored.disk_content(name, generation))
    node.run("qemu-img", "compare", "-U", "-F", "raw", image, "/root/expected")


def assert_disks(node, generation, directory=POOL):
    for name in stored.BOX_DISKS:
        assert_image(node, f"{directory}/{name}.qcow2", name, generation)


def operations(node):
    status = json.loads(richtfest(node, "status --json --recorded", check=False))
    return [(one["name"], one["operation"], one["state"]) for one in status.get("operations", {}).get("guests", [])]


def pools(node):
    listed = json.loads(richtfest(node, "pool list --json", check=False))
    return [(pool["name"], pool["kind"], pool["available"], pool["guests"]) for pool in listed]


@each(stored.REPLICA)
def test_the_standby_fails_over_to_its_replica(site, program):
    node = boot(site, program, "standby", number=2)
    richtfest(node, "apply --node")
    point = json.loads((site.folder / f"standby{POOL}/copies/box/point.json").read_text())
    (listed,) = json.loads(richtfest(node, "status --json --recorded", check=False))["replication"]["guests"]
    assert (listed["name"], listed["role"], listed["time"]) == ("box", "standby", point["time"])
    richtfest(node, "guest failover box --source-is-off")
    assert state(node) == "running"
    assert_disks(node, generation=2)


@needs_fuse
@each(stored.RESTORES)
def test_an_interrupted_restore_resumes_from_its_checkpoint(site, program):
    if (checkpoint := site.folder / f"interrupted{POOL}/backup/box.resume").exists():
        checkpoint.touch()  # that of release 0.2.0 is dropped after three days
    node = boot(site, program, "interrupted")
    if not checkpoint.exists():  # later releases keep an operation record, which excludes other operations
        assert operations(node) == [("box", "restore", "interrupted")]
        assert "restore of box has not finished" in refused(node, "richtfest backup run box")
    assert_disks(node, generation=2)
    resume_restore(site, node, "box", (site.folder / "snapshot").read_text())
    assert_disks(node, generation=1)
    assert not list(node.path(POOL).rglob("*.partial"))
    richtfest(node, "apply --node")
    assert state(node) == "running"


@needs_fuse
@each(stored.RESTORES)
def test_a_reinstalled_node_restores_the_backup_that_its_installer_chose(site, program):
    node = boot(site, program, "reinstalled")
    richtfest(node, "apply --node")
    assert state(node) == "running"
    assert_disks(node, generation=1)
    richtfest(node, "guest snapshot box")  # the restore has ended, and excludes nothing any more


@needs_fuse
@each(stored.RESTORES)
def test_a_backup_is_restored_into_a_new_pool(site, program):
    path = site.folder / f"reinstalled{STATE}/profile.yaml"
    profile = yaml.safe_load(path.read_text())
    profile["storage"]["pools"], profile["guests"][0]["pool"] = [XFS_POOL], "bulk"
    path.write_text(yaml.safe_dump(profile, sort_keys=False))
    node = boot(site, program, "reinstalled")
    mount_bulk(node)
    richtfest(node, "apply --node")
    assert state(node) == "running" and not list(node.path(POOL).glob("box*.qcow2"))
    assert_disks(node, generation=1, directory=BULK)


@each(stored.ROLLBACK)
def test_an_interrupted_rollback_is_completed_across_two_pools(site, program):
    def assert_generations(*generations):
        for image, name, generation in zip(stored.SPLIT_IMAGES, stored.BOX_DISKS, generations, strict=True):
            assert_image(node, image, name, generation)

    undo = json.loads((site.folder / f"node{STATE}/operations/box.json").read_text())["undo"]
    node = boot(site, program, "node")
    assert pools(node) == [("bulk", "xfs", False, ["box"])]
    mount_bulk(node)
    subprocess.run(["cp", "-a", f"{site.folder}/bulk/.", node.path(BULK_MOUNT)], check=True)
    assert pools(node) == [("bulk", "xfs", True, ["box"])]
    assert operations(node) == [("box", "rollback", "interrupted")] and "operation/box" in problems(node)
    assert "rollback of box has not finished" in refused(node, "richtfest guest start box")
    assert_generations(1, 2)

    assert f"'richtfest guest rollback box {undo}'" in richtfest(node, "guest rollback box")
    assert_generations(1, 1)
    assert operations(node) == []
    richtfest(node, f"guest rollback box {undo}")
    richtfest(node, "apply --node")
    assert state(node) == "running" and not node.path(stored.BOX_IMAGES[1]).exists()
    assert_generations(2, 2)


@each(stored.SHARED, SharedSite)
def test_a_guest_in_a_shared_pool_fails_over_by_its_owner_record(site, program):
    site.export = site.folder / "export"
    record = site.export / "box.owner"
    released = json.loads(record.read_text())
    heir, other = (boot(site, program, f"member{number}", number) for number in (2, 3))
    for node in (heir, other):
        richtfest(node, "apply --node")
    assert (released["node"], state(heir), state(other)) == ("n1", None, None)
    assert "would delete" not in richtfest(heir, "pool prune bulk")

    richtfest(heir, "guest failover box --source-is-off")
    assert state(heir) == "running" and pools(heir) == [("bulk", "nfs", True, ["box"])]
    assert_disks(heir, generation=2, directory=BULK)
    assert json.loads(record.read_text()).items() >= (released | {"node": "n2"}).items()

    former = boot(site, program, "member1")
    locations = former.path(f"{STATE}/locations")
    assert {path.name for path in locations.iterdir()} == {"box.json", "box.shared"}
    richtfest(former, "apply --node")
    site.sync()
    assert (state(former), state(heir)) == (None, "running") and not list(locations.iterdir())


def audit(node):
    """The command fails if the chain has a gap."""
    return json.loads(richtfest(node, "audit --json --limit=10000"))


def serve(node, request, left=3600):
    """As the admin's sudo would run it, `left` seconds before the request expires."""
    shutil.copy(glob.glob("/usr/lib/*/faketime/libfaketime.so.1")[0], node.path("/usr/lib/faketime.so"))
    offset = json.loads(request.split("\n\n")[2])["expires"] - left - int(time.time())
    return node.run("env", "SUDO_USER=admin", "LD_PRELOAD=/usr/lib/faketime.so", f"FAKETIME={offset:+}",
                    "DONT_FAKE_MONOTONIC=1", "NO_FAKE_STAT=1", "richtfest", "fleet", "serve", check=False,
                    input=request).stdout


@each(stored.RECORDS)
def test_user_records_a_fleet_request_and_the_audit_log_stay_valid(site, program):
    node = boot(site, program, "node")
    logged = json.loads((site.folder / "audit.json").read_text())
    assert audit(node) == logged

    assert "is revoked" in richtfest(node, "vpn show lost", check=False)
    richtfest(node, "user enable joerg")
    assert node.run("richtfest", "user", "enable", "joerg", check=False).returncode, "only a disabled user is enabled"

    request, before = ((site.folder / name).read_text() for name in ("request", "before.yaml"))
    profile = node.path(f"{STATE}/profile.yaml")
    profile.write_text(before)
    assert "has expired" in serve(node, request, left=-60)
    answer = serve(node, request)
    assert answer.startswith("accepted\n| ") and answer.endswith("exit 0\n"), answer
    assert profile.read_text() == before, "the release has executed this request already"
    shutil.rmtree(node.path(f"{STATE}/fleet"))
    assert serve(node, request).endswith("exit 0\n") and "Asia/Tokyo" in profile.read_text()

    entries = audit(node)
    assert entries[:len(logged)] == logged and "fleet" in [entry["action"] for entry in entries[len(logged):]]

# SPDX-License-Identifier: GPL-3.0-or-later
"""Today's program takes over a release's replica, unfinished restores and records (tests/compat/stored.py)."""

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
from richtfest_lab.nodes.pooled_site import BULK, XFS_POOL, mount_bulk, richtfest, state
from richtfest_lab.nodes.release_site import resume_restore
from richtfest_lab.suite import LOGS
from tests.compat import stored

pytestmark = pytest.mark.core
needs_fuse = pytest.mark.skipif(not os.path.exists("/dev/fuse"), reason="backups need /dev/fuse")


def each(name):
    return pytest.mark.parametrize("site", stored.archives(name), ids=lambda path: path.parent.name, indirect=True)


@pytest.fixture
def site(request):
    """With the archive's contents in its folder."""
    folder = os.path.join(LOGS, "release-state")
    shutil.rmtree(folder, ignore_errors=True)
    try:
        with Site() as made:
            made.open(folder)
            subprocess.run(["tar", "-xzf", request.param, "-C", folder], check=True)
            yield made
    except LabMissing as missing:
        pytest.skip(str(missing))
    shutil.rmtree(folder)


def boot(site, program, name, number=1):
    node = site.add(number, program, "")
    subprocess.run(["cp", "-a", f"{site.folder}/{name}/var/lib/.", node.folder / "upper/var/lib"], check=True)
    node.start()
    return node


def assert_disks(node, generation, directory=POOL):
    for name in stored.BOX_DISKS:
        node.path("/root/expected").write_bytes(stored.disk_content(name, generation))
        node.run("qemu-img", "compare", "-U", "-F", "raw", f"{directory}/{name}.qcow2", "/root/expected")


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
    (site.folder / f"interrupted{POOL}/backup/box.resume").touch()  # the release drops it after three days
    node = boot(site, program, "interrupted")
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

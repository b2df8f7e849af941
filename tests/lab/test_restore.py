# SPDX-License-Identifier: GPL-3.0-or-later
"""Live and resumed restores under faults, and the second repository. The guest counts its writes (counter.s)."""

import contextlib
import json
import os
import pathlib
import random
import shutil
import signal

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.errors import LabMissing
from richtfest_lab.guests import counter
from richtfest_lab.network import rest_server, restic_key
from richtfest_lab.nodes.backup_node import send
from richtfest_lab.nodes.container_node import POOL, STATE
from richtfest_lab.nodes.restore_node import COPY, COPY_CREDENTIALS, FIRST, REPOSITORY, SECOND, RestoreNode
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.core

MIB = 1 << 20
DISK, DATA, SIZE = f"{POOL}/box.qcow2", f"{POOL}/box.disk2.qcow2", 160 * MIB
# QEMU scans the empty part of a disk twice in a live restore. Only `make lab` has the time for a large one.
DISK_GB = os.environ.get("RF_RESTORE_GB", "6")
GUEST = f"""guests:
  - {{name: box, recipe: custom, cores: 1, memory: 128 MiB, disk: {DISK_GB} GB, data_disks: [{{size: 1 GB}}],
     settings: {{health: running, drivers: virtio}}}}
"""


def profile(repository=REPOSITORY, more=""):
    return f"backup: {{repository: '{repository}', test: never, every: 1h, {more}}}\n{GUEST}"


@pytest.fixture(scope="module")
def saved(program):
    folder = pathlib.Path(LOGS, "restore")
    shutil.rmtree(folder, ignore_errors=True)
    try:
        made = RestoreNode(str(folder), program)
    except LabMissing as missing:
        pytest.skip(str(missing))
    with contextlib.closing(made) as node:
        node.start()
        node.apply(profile())
        node.path("/root/disk").write_bytes(
            counter.boot_sector(folder).ljust(MIB, b"\0") + random.Random(1).randbytes(SIZE - MIB))
        node.run("qemu-img", "create", "-f", "qcow2", "/root/data", "1G")
        node.richtfest("guest", "import", "box", "/root/disk", "/root/data")
        node.richtfest("apply", "--node")
        node.virsh("destroy", "box")
        node.run("qemu-io", "-c", "write -P 7 900M 5M", DATA)
        node.run("cp", DISK, DATA, "/root")
        node.richtfest("backup", "login", input=rest_server.CREDENTIALS)
        restic_key.weaken_for(node, node.folder / f"{FIRST}/customer")
        node.richtfest("backup", "run")
        node.snapshot = node.json("backup", "list", "box")[0]["id"]
        yield node
    shutil.rmtree(folder)


@pytest.fixture
def node(saved):
    saved.link.rate = saved.link.sent = 0
    saved.configure(profile())
    saved.virsh("destroy", "box", check=False)
    saved.run("sh", "-c", f"rm -rf {POOL}/box.before-* /var/log/libvirt/qemu/box-console.log")
    yield saved
    print(saved.progress(), saved.journal("--lines=20", "--unit=richtfest-restore"))


def restore_live(node):
    node.richtfest("backup", "restore", "box", "--live", "--at", node.snapshot)


def writes(node):
    return [write for _, write in counter.acknowledged(node.path("/var/log/libvirt/qemu/box-console.log"))]


def wait_writing(node):
    before = len(writes(node))
    wait_for(lambda: len(writes(node)) > before + 1, "the guest's writes", 90)


def wait_pulling(node):
    sent = node.link.sent
    wait_for(lambda: node.link.sent > sent + 4 * MIB and "problem" not in node.progress(), "the pull", 90)
    wait_writing(node)


def crash_guest(node):
    node.run("sh", "-c", "kill -9 $(cat /run/libvirt/qemu/box.pid)")
    wait_for(lambda: node.virsh("domstate", "box") == "shut off", "libvirt to notice the crash")


def assert_whole(node, *changes):
    """The disks equal the backup after these qemu-io commands, but for the counter, which has every write."""
    counted = writes(node)
    assert counted == sorted(set(counted))
    node.run("cp", "/root/box.qcow2", "/root/expected")
    node.run("qemu-img", "dd", "count=2", f"if={DISK}", "of=/root/start")
    assert int.from_bytes(node.path("/root/start").read_bytes()[514:516], "little") >= max(counted, default=0)
    for change in ("write -s /root/start 0 1k", *changes):
        node.run("qemu-io", "-c", change, "/root/expected")
    node.run("qemu-img", "compare", DISK, "/root/expected")
    node.run("qemu-img", "compare", DATA, "/root/box.disk2.qcow2")
    assert node.run("qemu-img", "check", DISK, check=False).returncode in (0, 3)  # a crash leaks clusters


def test_the_guest_runs_before_its_data_has_arrived(node):
    node.link.rate = 2 * MIB
    restore_live(node)
    wait_writing(node)
    assert node.progress()["done"] < SIZE / 10
    assert "not backed up" in node.problems()["backup-restore/box/live"]
    assert "Live restore of box: " in node.richtfest("status", "--recorded", check=False)
    assert node.virsh("list", "--name", "--autostart") == ""
    for words in ("guest snapshot box", "guest export box /root", "guest resize box 300GB", "backup run box",
                  "backup prune"):
        assert "live restore" in node.richtfest(*words.split(), check=False), words
    assert node.run("richtfest", "backup", "restic", "--", "prune", check=False).returncode == 11
    node.link.rate = 0
    node.wait_restored()
    assert node.path(DISK).stat().st_blocks * 512 < 1.3 * SIZE
    assert os.listdir(node.path(f"{POOL}/backup")) == ["cache"]
    assert not list((node.folder / f"{FIRST}/customer/locks").iterdir())

    node.richtfest("apply", "--node")
    assert node.virsh("list", "--name", "--autostart") == "box"
    assert not [key for key in node.problems() if key.startswith("backup")]
    node.richtfest("guest", "snapshot", "box")
    node.richtfest("backup", "run", "box")
    node.virsh("destroy", "box")
    assert_whole(node)


@pytest.mark.slow
def test_killed_processes_and_a_power_cut_lose_no_write(node):
    node.link.rate = 2 * MIB
    restore_live(node)
    for kill in ("pkill -9 -x restic", "pkill -9 -x qemu-nbd", "systemctl kill -s KILL richtfest-restore",
                 "systemctl kill -s KILL --kill-whom=main libvirtd"):
        wait_pulling(node)
        node.run(*kill.split())
    wait_pulling(node)
    crash_guest(node)
    node.richtfest("apply", "--node")
    wait_pulling(node)
    node.power_off()
    node.start()
    assert "is not running" in node.problems()["backup-restore/box/stalled"]
    node.richtfest("apply", "--node", "--unattended")
    wait_writing(node)
    node.virsh("suspend", "box")  # so that no flush of the guest's covers the last clusters
    node.link.rate = 0
    node.wait_restored()
    crash_guest(node)
    assert_whole(node)


@pytest.mark.slow
def test_the_guest_pauses_while_the_repository_is_unreachable(node):
    """counter.s would halt for good on an I/O error."""
    node.configure(profile(more="restore: live"))
    node.link.rate = MIB
    node.virsh("undefine", "--snapshots-metadata", "box")
    node.run("rm", DISK, DATA)
    node.path(f"{STATE}/guests/box/restore").write_text(node.snapshot)  # as release 0.2.0's installer leaves it
    node.run("richtfest", "apply", "--node", RICHTFEST_KILL_AT="live-restore/box:before", check=False)
    node.stop_server()
    node.richtfest("apply", "--node")
    wait_for(lambda: node.virsh("domstate", "box") == "paused", "the pause", 90)
    assert "cannot be read" in wait_for(lambda: node.problems().get("backup-restore/box/stalled"), "the alert", 90)
    assert not writes(node)
    node.link.rate = 0
    node.serve()
    wait_writing(node)
    node.wait_restored()
    node.virsh("destroy", "box")
    assert_whole(node)


@contextlib.contextmanager
def damaged(node, segment):
    """Spoils the first blob of a segment in the first repository."""
    def restic(*words):
        return node.richtfest("backup", "restic", "--", "--quiet", "--no-lock", *words)

    blob = json.loads(restic("cat", "tree", f"{node.snapshot}:disk/00000"))["nodes"][segment]["content"][0]
    packs = (pack for index in restic("list", "index").split()
             for pack in json.loads(restic("cat", "index", index))["packs"])
    name, offset = next((pack["id"], one["offset"]) for pack in packs for one in pack["blobs"] if one["id"] == blob)
    path = node.folder / f"{FIRST}/customer/data/{name[:2]}/{name}"
    whole = path.read_bytes()
    path.write_bytes(whole[:offset + 32] + bytes(16) + whole[offset + 48:])
    try:
        yield f"bytes {segment * 4 * MIB} to {(segment + 1) * 4 * MIB - 1} of disk 1"
    finally:
        path.write_bytes(whole)


def wait_loss(node):
    return wait_for(lambda: node.problems().get("backup-restore/box/lost"), "the alert", 90, 0.5)


@pytest.mark.slow
def test_a_lost_segment_is_named_and_only_an_admin_gives_it_up(node):
    assert "reports lost data" in node.richtfest("backup", "restore", "box", "--accept-loss", check=False)
    with damaged(node, 20) as named:
        assert named in node.richtfest("backup", "restore", "box", "--at", node.snapshot, check=False)
        restore_live(node)
        assert named in wait_loss(node)
        wait_for(lambda: "backing" not in node.run("qemu-img", "info", "-U", DATA).stdout, "the intact disk", 90)
        assert "backing file" in node.run("qemu-img", "info", "-U", DISK).stdout
        assert named in node.richtfest("backup", "restore", "box", "--accept-loss")
        node.wait_restored()
    node.virsh("destroy", "box")
    assert_whole(node, "write -z 80M 4M")
    assert "backup-repository/damaged" in node.problems()
    node.richtfest("backup", "check", "--full")


def test_a_complete_restore_resumes(node):
    record = node.path(f"{STATE}/operations/box.json")
    node.link.rate = 16 * MIB
    command = node.spawn("richtfest", "backup", "restore", "box", "--at", node.snapshot)
    wait_for(lambda: record.exists() and json.loads(record.read_text()).get("next", 0) >= 12, "a checkpoint at 48 MiB")
    send(command, signal.SIGKILL)
    command.communicate()
    kept = min(json.loads(record.read_text())["next"] * 4 * MIB, SIZE)
    node.link.rate = node.link.sent = 0
    assert "resuming after" in node.richtfest("backup", "restore", "box", "--at", node.snapshot)
    assert node.link.sent < SIZE - kept / 2
    assert_whole(node)
    assert os.listdir(node.path(f"{POOL}/backup")) == ["cache"]


@pytest.mark.slow
def test_segments_that_share_their_blobs_are_restored_whole(node):
    """restic delivers each blob to all its segments before the next, so more are incomplete than fit in memory."""
    node.richtfest("guest", "start", "box")  # an earlier restore may have left it undefined
    node.virsh("destroy", "box")
    node.path("/root/part").write_bytes(random.Random(2).randbytes(3 * MIB).ljust(4 * MIB, b"\0"))
    node.run("qemu-io", "-c", "write -s /root/part 0 256M", DATA)
    node.run("cp", DATA, "/root/shared")
    node.richtfest("backup", "run", "box")
    node.richtfest("backup", "restore", "box")
    node.run("qemu-img", "compare", DATA, "/root/shared")
    assert node.path(DATA).stat().st_size < 210 * MIB
    node.richtfest("backup", "restore", "box", "--at", node.snapshot)
    node.richtfest("apply", "--node")


@pytest.mark.parametrize("state", ["off", "running"])
def test_a_snapshot_that_has_lost_a_disk_is_refused_and_can_be_deleted(node, state):
    node.richtfest("guest", "start", "box")
    node.virsh("destroy", "box")
    node.richtfest("guest", "snapshot", "box", "both disks")
    node.run("qemu-img", "convert", "-O", "qcow2", DATA, "/root/plain")
    node.run("cp", "/root/plain", DATA)
    if state == "running":
        node.richtfest("guest", "start", "box")
    assert f"{DATA} was removed or replaced" in node.richtfest("guest", "rollback", "box", "both disks", check=False)
    assert state in node.virsh("domstate", "box") and "operation/box" not in node.problems()
    node.richtfest("guest", "snapshot", "--delete", "box", "both disks")
    assert "both" not in node.virsh("snapshot-list", "box") + node.run("qemu-img", "snapshot", "-U", "-l", DISK).stdout


def copy_by_timer(node):
    node.richtfest("backup", "due")
    wait_for(lambda: "backup-copy" not in node.run("systemctl", "list-jobs").stdout, "the copy")
    return next(job for job in node.status()["backup"]["jobs"] if job["id"] == "backup-copy")


@pytest.mark.slow
def test_the_second_repository_has_its_own_alert_and_replaces_the_first(node):
    node.apply(profile(more=f"copy: {{repository: '{COPY}'}}"))
    assert "not stored" in node.richtfest("backup", "login", input="COPY_REST_USERNAME=wrong\n", check=False)
    node.richtfest("backup", "login", input=COPY_CREDENTIALS)
    restic_key.weaken_for(node, node.folder / f"{SECOND}/customer")
    assert copy_by_timer(node)["success"]["copied"] == len(node.json("backup", "list"))
    node.stop_server(SECOND)
    node.richtfest("backup", "run", "box")
    assert "unreachable" in copy_by_timer(node)["failure"]["message"]
    assert [key for key in node.problems() if key.startswith("backup")] == ["backup-copy"]
    node.serve(SECOND)
    node.richtfest("admin", "revoke", "--yes", "former")
    node.richtfest("backup", "key")
    node.richtfest("backup", "login", input="")
    assert len(list((node.folder / f"{SECOND}/customer/keys").iterdir())) == 1
    node.richtfest("backup", "copy")
    assert "backup-copy" not in node.problems()

    node.virsh("destroy", "box")
    newest = node.json("backup", "list", "box")[-1]["id"]
    (node.folder / f"{FIRST}/customer/snapshots/{newest}").unlink()
    assert "only in the off-site copy" in node.richtfest("backup", "restore", "box", check=False)
    node.richtfest("backup", "check", "--accept-loss")
    node.run("rm", "/var/log/libvirt/qemu/box-console.log")
    with damaged(node, 20):
        restore_live(node)
        wait_loss(node)
        node.apply(profile(COPY))
        node.run("systemctl", "restart", "richtfest-restore")
        node.wait_restored()
    node.virsh("destroy", "box")
    assert_whole(node)

# SPDX-License-Identifier: GPL-3.0-or-later
"""`richtfest backup` in a container with the image's libvirt, QEMU and restic."""

import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import tarfile
import time

import pytest

from richtfest_lab import host
from richtfest_lab.benches.container import wait_for
from richtfest_lab.errors import LabMissing
from richtfest_lab.network import rest_server, restic_key
from richtfest_lab.nodes.backup_node import DISK, POOL, REST, SERVED, STATE, BackupNode, send
from richtfest_lab.suite import IMAGES, LOGS

MIB = 1 << 20
SIZE = 3000 * MIB + 512  # the last segment is short
TOP = pathlib.Path(host.TOP)
RECIPE = """recipe: 1
title: Boot sector
image: {file: debian.qcow2}
defaults: {cores: 1, memory: 512 MB, disk: 4 GB}
health: {seconds: 1, probes: [%s]}
"""


@pytest.fixture(scope="module")
def started(program):
    folder = os.path.join(LOGS, "backup")
    shutil.rmtree(folder, ignore_errors=True)
    try:
        made = BackupNode(folder, program)
        made.start()
    except LabMissing as missing:
        pytest.skip(str(missing))
    yield made
    made.close()
    shutil.rmtree(folder)


@pytest.fixture
def node(started):
    """With a new repository, and a running guest that has data in segments 0, 2, 3, 300 and the last one."""
    started.run("rm", "-rf", f"{SERVED}/customer", "/srv/local", f"{STATE}/backup", f"{STATE}/ca",
                f"{STATE}/events.jsonl")
    started.serve()
    started.configure()
    started.backup("login", input=rest_server.CREDENTIALS)
    restic_key.weaken_for(started, started.path(f"{SERVED}/customer"))
    started.create(str(SIZE))
    started.path("/tmp/random").write_bytes(os.urandom(8 * MIB))
    started.write("write -s /tmp/random 8M 8M", "write -P 1 1200M 1M", f"write -P 2 {SIZE - 512} 512")
    started.virsh("start", "box")
    return started


def save(node, *flags):
    node.backup("run", "box", *flags)
    return node.record()["success"]


def copy_disk(node):
    node.run("qemu-img", "convert", "-U", "-O", "qcow2", DISK, "/tmp/expected")


def assert_restores(node, *flags):
    """The result equals the last copy_disk. Leaves the guest defined and off."""
    node.virsh("destroy", "box", check=False)
    node.backup("restore", "box", *flags)
    node.run("qemu-img", "compare", DISK, "/tmp/expected")
    node.run("qemu-img", "check", DISK)
    node.define()


def assert_fails(node, step, text, *words):
    done = node.backup(*words, check=False)
    assert done.returncode == 3 and text in done.stdout, done.stdout
    last = node.events(step)[-1]
    assert last["state"] == "failed" and text in last["message"]
    assert rest_server.PASSWORD not in done.stdout
    assert_clean(node)


def assert_clean(node):
    assert "<domainbackup" not in node.virsh("backup-dumpxml", "box", check=False)
    assert node.virsh("checkpoint-list", "--name", "box") == ""
    assert os.listdir(node.path(f"{POOL}/backup")) == ["cache"]


def status(node):
    return json.loads(node.run("sh", "-c", "richtfest status --json 2>/dev/null", check=False).stdout)


def pause_server_during(node, begun, *words):
    """Returns the command, which cannot end until the REST server gets SIGCONT."""
    command = node.spawn("richtfest", "backup", *words)
    while not begun():
        assert command.poll() is None, command.stdout.read()
    send(node.server, signal.SIGSTOP)
    return command


@pytest.mark.core
def test_incremental_backups_of_a_running_guest_restore_exactly(node):
    node.path(f"{STATE}/guests/box/kept.json").write_text('{"probe": "old"}')
    first = save(node)
    assert (first["read"], first["consistency"]) == (16 * MIB + 512, "crash-consistent")
    copy_disk(node)
    node.run("mv", "/tmp/expected", "/tmp/first")
    node.path(f"{STATE}/guests/box/kept.json").write_text('{"probe": "new"}')
    node.write("write -P 3 9M 4k", "write -P 4 2000M 4k", "discard 1200M 4M")
    second = save(node)
    assert second["read"] == 8 * MIB and "full" not in second
    assert_clean(node)
    copy_disk(node)
    assert "shut it down first" in node.backup("restore", "box", check=False).stdout

    assert_restores(node)
    (kept,) = node.path(POOL).glob("box.before-*.qcow2")
    node.run("qemu-img", "compare", f"{POOL}/{kept.name}", "/tmp/expected")
    node.run("mv", "/tmp/first", "/tmp/expected")
    assert_restores(node, "--at", first["snapshot"][:8])
    assert node.path(f"{STATE}/guests/box/kept.json").read_text() == '{"probe": "old"}'
    listed = json.loads(node.backup("list", "box", "--json").stdout)
    assert [entry["id"] for entry in listed] == [first["snapshot"], second["snapshot"]]


@pytest.mark.long
def test_changes_are_tracked_across_stops_but_not_across_a_crash(node):
    save(node)
    node.write("write -P 3 9M 4k")
    node.virsh("destroy", "box")
    node.write("write -P 4 13M 4k")
    stopped = save(node)
    assert (stopped["read"], stopped["consistency"]) == (8 * MIB, "offline")
    node.virsh("start", "box")
    node.write("write -P 5 9M 4k")
    assert save(node)["read"] == 4 * MIB
    node.virsh("destroy box; start box")
    node.write("write -P 6 13M 4k")
    node.run("sh", "-c", "kill -9 $(cat /run/libvirt/qemu/box.pid)")
    wait_for(lambda: node.virsh("domstate", "box") == "shut off", "libvirt to notice the crash")
    node.virsh("start", "box")
    assert "crash" in save(node)["full"]
    copy_disk(node)
    assert_restores(node)


@pytest.mark.long
def test_snapshots_rollback_and_resize_keep_working(node):
    node.run("richtfest", "guest", "snapshot", "box", "mine")
    copy_disk(node)
    node.write("write -P 3 9M 4k")
    save(node)
    assert "dirty bitmaps" in node.virsh("snapshot-revert", "box", "mine", "--force", check=False)
    node.virsh("destroy", "box", check=False)
    node.run("richtfest", "guest", "rollback", "box", "mine")
    assert "rollback" in save(node)["full"]
    node.run("qemu-img", "compare", "-U", DISK, "/tmp/expected")
    node.run("richtfest", "guest", "resize", "box", "5 GiB")
    assert save(node)["full"]
    copy_disk(node)
    assert_restores(node)


@pytest.mark.long
def test_a_killed_backup_is_cleaned_up_and_loses_no_change(node):
    first = save(node)
    node.write("write -s /tmp/random 100M 8M")
    command = pause_server_during(node, node.path(f"{POOL}/backup/box.scratch").exists, "run", "box")
    send(command, signal.SIGKILL)
    command.communicate()
    send(node.server, signal.SIGCONT)
    wait_for(lambda: "failure" in node.record(), "the cleanup")
    assert "interrupted" in node.events("backup/box")[-1]["message"]
    assert node.record()["success"] == first
    assert_clean(node)
    assert save(node)["read"] == 8 * MIB
    copy_disk(node)
    assert_restores(node)


@pytest.mark.long
def test_a_backup_shows_the_disk_as_it_was_at_its_start(node):
    copy_disk(node)
    socket = node.path("/run/richtfest-backup/box/nbd.sock")
    socket.unlink(missing_ok=True)
    command = pause_server_during(node, lambda: socket.exists() and socket.parent.stat().st_uid == 0, "run", "box")
    node.write("write -P 9 8M 8M")
    send(node.server, signal.SIGCONT)
    assert command.wait() == 0, command.stdout.read()
    assert save(node)["read"] == 8 * MIB
    assert_restores(node, "--at", json.loads(node.backup("list", "--json").stdout)[0]["id"])


@pytest.mark.long
def test_a_killed_restore_leaves_the_disk(node):
    save(node)
    node.write("write -P 3 9M 4k")
    node.virsh("destroy", "box")
    copy_disk(node)
    holder = node.spawn("flock", "/run/richtfest/lock", "sh", "-c", "echo held; cat")  # keeps it from swapping disks
    holder.stdout.readline()
    command = node.spawn("richtfest", "backup", "restore", "box")
    wait_for(node.path(f"{POOL}/backup/box.partial").exists, "the new image")
    send(command, signal.SIGKILL)
    command.communicate()
    holder.communicate()
    wait_for(lambda: "failure" in node.record("backup-restore.box"), "the cleanup")
    node.run("richtfest", "guest", "abandon", "box")
    assert_clean(node)
    node.run("qemu-img", "compare", DISK, "/tmp/expected")


@pytest.mark.long
def test_repository_faults_are_reported_and_keep_earlier_backups(node):
    save(node)
    copy_disk(node)
    node.path("/tmp/random").write_bytes(os.urandom(8 * MIB))
    node.write("write -s /tmp/random 100M 8M")
    node.stop_server()
    assert_fails(node, "backup/box", "unreachable", "run", "box")
    assert "the backups" in status(node)["unhealthy"]
    node.serve("--max-size", str(12 * MIB))
    assert_fails(node, "backup/box", "is full", "run", "box")

    for line, text in (("RESTIC_PASSWORD=x", "wrong repository password"), ("RESTIC_REST_PASSWORD=x", "credentials")):
        said = node.backup("login", input=line, check=False).stdout
        assert text in said and "not stored" in said
    password = node.path(f"{STATE}/ca/backup/password")
    right = password.read_text()
    password.write_text("wrong")
    assert_fails(node, "backup/box", "wrong repository password", "run", "box")
    node.backup("login", input=f"RESTIC_PASSWORD={right}\n")

    node.run("mv", f"{SERVED}/customer", f"{SERVED}/moved")
    assert_fails(node, "backup/box", "there is no repository", "run", "box")
    node.run("mv", f"{SERVED}/moved", f"{SERVED}/customer")
    assert_restores(node)


@pytest.mark.long
def test_tls_faults_are_explained(node):
    node.configure(REST.replace("http:", "https:"))
    assert_fails(node, "backup/box", "requests keep failing", "run", "box")
    node.run("openssl", "req", "-x509", "-newkey", "ed25519", "-noenc", "-subj", "/CN=backup", "-keyout", "/tmp/key",
             "-out", "/tmp/certificate", "-addext", "subjectAltName=IP:127.0.0.1")
    node.serve("--tls", "--tls-key", "/tmp/key", "--tls-cert", "/tmp/certificate")
    assert_fails(node, "backup/box", "TLS certificate is not valid or not trusted", "run", "box")


@pytest.mark.long
@pytest.mark.parametrize("fault", ["corrupt", "missing"])
def test_a_damaged_pack_fails_check_and_restore_and_can_be_repaired(node, fault):
    node.configure("/srv/local")
    save(node)
    node.virsh("destroy", "box")
    copy_disk(node)
    pack = max(node.path("/srv/local/data").glob("*/*"), key=lambda path: path.stat().st_size)
    with pack.open("r+b") as file:
        file.seek(pack.stat().st_size // 2)
        file.write(bytes(64))
    if fault == "missing":
        pack.unlink()
    assert_fails(node, "backup-restore/box", "damaged", "restore", "box")
    assert "missing or unreadable" in node.run("richtfest", "status", "--recorded", check=False).stdout
    assert_fails(node, "backup-check", "damaged", "check", "--full")
    node.run("qemu-img", "compare", DISK, "/tmp/expected")
    assert "repeat" not in node.record("backup-restore.box")["failure"]["message"]
    node.run("richtfest", "guest", "abandon", "box")
    assert "this backup may lack data" in node.backup("run", "box").stdout
    repair = "index" if fault == "missing" else f"packs {pack.name}"
    node.run("sh", "-c", f"cd /tmp && richtfest backup restic -- repair {repair}")
    save(node, "--full")
    listed = node.backup("restic", "--", "repair", "snapshots", "--dry-run").stdout.split("\nsnapshot ")
    if damaged := [entry[:8] for entry in listed if "would save new" in entry]:
        node.backup("restic", "--", "forget", *damaged)
    node.backup("check", "--full", "--accept-loss")
    assert "missing or unreadable" not in node.run("richtfest", "status", "--recorded", check=False).stdout
    assert_restores(node)


@pytest.mark.long
def test_the_timer_backs_up_prunes_and_reports_overdue_backups(node):
    node.configure("/srv/local", "keep: {daily: 1, weekly: 0, monthly: 0}, test: never")
    node.backup("login", input="")
    for host_name in ("box", "another"):
        node.backup("restic", "--", "backup", "--host", host_name, "--tag", f"richtfest,guest={host_name}", "--time",
                    "2020-01-01 00:00:00", "/etc/hostname")
    node.backup("due")
    listed = json.loads(node.backup("list", "--json").stdout)
    assert [entry.get("guest", "node") for entry in listed] == ["another", "node", "box"]
    state = status(node)["backup"]
    assert state["healthy"] and not state["key_exported"]
    assert [job["id"] for job in state["jobs"] if "success" in job] == [
        "backup/box", "backup-node", "backup-prune", "backup-check"]
    assert node.backup("due").stdout == ""

    record = node.record()
    record["success"]["time"] -= 2 * 86400
    record["failure"] = {"time": int(time.time()), "message": "just now"}
    node.path(f"{STATE}/backup/jobs/backup.box.json").write_text(json.dumps(record))
    node.backup("due")
    node.backup("due")
    assert "OVERDUE" in node.run("richtfest", "status", check=False).stdout
    save(node)
    node.backup("due")
    assert [event["state"] for event in node.events("backup/box/overdue")] == ["failed", "done"]


@pytest.mark.long
def test_the_manual_recovers_a_disk_with_restic_alone(node):
    node.configure("/srv/local")
    save(node)
    copy_disk(node)
    password = node.key.decrypt(node.backup("key").stdout)
    assert status(node)["backup"]["key_exported"]
    page = (TOP / "docs/how-to/restore.md").read_text().partition("## Recover with restic alone")[2]
    script = re.search(r"```sh\n(restic .*?)```", page, re.S)[1].replace("crm", "box")
    node.run("sh", "-ec", f"rm -rf /tmp/plain; mkdir /tmp/plain; cd /tmp/plain\n{script}",
             RESTIC_REPOSITORY="/srv/local", RESTIC_PASSWORD=password)
    node.run("qemu-img", "compare", "/tmp/plain/box.qcow2", "/tmp/expected")


@pytest.mark.long
def test_sftp_uses_the_key_that_login_prints(node):
    node.configure("sftp://root@127.0.0.1:2222//srv/local")
    node.path("/tmp/sshd_config").write_text(
        "ListenAddress 127.0.0.1:2222\nHostKey /root/host_key\nSubsystem sftp internal-sftp\n"
        "AuthorizedKeysFile /root/backup_key\nPidFile /run/nas.pid\n")
    new_host_key = "rm -f /root/host_key*; ssh-keygen -qt ed25519 -N '' -f /root/host_key"
    node.run("sh", "-ec", new_host_key)
    node.run("/usr/sbin/sshd", "-f", "/tmp/sshd_config")
    for credentials in ("RESTIC_PASSWORD=of-an-existing-repository\n", ""):
        refused = node.backup("login", input=credentials, check=False).stdout
        assert "cannot log in by SFTP" in refused
        assert node.run("ssh-keygen", "-lf", "/root/host_key").stdout.split()[1] in refused
    node.path("/root/backup_key").write_text(re.search(r"^ssh-ed25519 .*\n", refused, re.M)[0])
    save(node)
    copy_disk(node)
    assert_restores(node)

    steps = revoke_admin(node)
    node.backup("key")
    assert "must accept the new key" in node.backup("login", input="", check=False).stdout
    save(node)
    node.path("/root/backup_key").write_text(re.search(r"ssh-ed25519 .*\n", steps)[0])
    node.backup("login", input="")
    save(node)

    node.run("sh", "-ec", f"{new_host_key}; kill -HUP $(cat /run/nas.pid); sleep 2")
    before = sorted(os.listdir(node.path("/srv/local/snapshots")))
    assert "host key has changed" in node.backup("run", "box", check=False).stdout
    assert "backup-repository" in node.run("richtfest", "alerts", "list").stdout
    assert "host key has changed" in node.run("richtfest", "status", check=False).stdout
    assert "host key has changed" in node.backup("login", input="", check=False).stdout
    hasty = node.path("/usr/local/bin/restic")  # on a busy node, restic exits before it has relayed ssh's messages
    hasty.write_text('#!/bin/bash\nset -o pipefail\n'
                     '{ /usr/bin/restic "$@" 2>&1 >&3 | sed "/subprocess ssh/d" >&2; } 3>&1\n')
    hasty.chmod(0o755)
    said = node.backup("login", input="", check=False).stdout
    hasty.unlink()
    assert "host key has changed" in said and "subprocess ssh" not in said, said
    assert sorted(os.listdir(node.path("/srv/local/snapshots"))) == before
    page = (TOP / "docs/how-to/backup.md").read_text().partition("## A changed host key")[2]
    script = re.search(r"```sh\n(.*?)```", page, re.S)[1].replace("sudo ", "").replace("HOST", "'[127.0.0.1]:2222'")
    node.run("sh", "-ec", script, input="")
    save(node)
    assert "backup-repository" not in node.run("richtfest", "alerts", "list").stdout


def revoke_admin(node):
    node.path("/run/systemd/system/richtfest-apply.service.d").mkdir(exist_ok=True)
    node.path("/run/systemd/system/richtfest-apply.service.d/off.conf").write_text("[Unit]\nConditionHost=another\n")
    node.run("systemctl", "daemon-reload")
    return node.run("richtfest", "admin", "revoke", "--yes", "former").stdout


@pytest.mark.core
@pytest.mark.slow
def test_the_old_password_ends_once_the_new_one_is_exported(node):
    def old_password_works():
        return node.run("restic", "-r", "/srv/local", "-p", "/run/old", "snapshots", check=False).returncode == 0

    node.configure("/srv/local")
    node.backup("login", input="")
    node.backup("key")
    save(node)
    copy_disk(node)
    node.run("cp", f"{STATE}/ca/backup/password", "/run/old")
    for _ in range(2):
        revoke_admin(node)
    assert "state export" in node.backup("login", input="", check=False).stdout and old_password_works()
    node.backup("key")
    node.backup("login", input="")
    assert not old_password_works() and len(list(node.path("/srv/local/keys").iterdir())) == 1
    assert_restores(node)


@pytest.mark.long
def test_s3_uses_the_stored_access_key(node):
    rclone = shutil.which("rclone")
    if not rclone or "--auth-key" not in subprocess.run([rclone, "serve", "s3", "--help"], capture_output=True,
                                                        text=True, check=False).stdout:
        pytest.skip("the S3 server is rclone 1.65 or later (conda-forge has it)")
    shutil.copy(rclone, node.path("/usr/local/bin/rclone"))
    node.run("mkdir", "/srv/s3")
    server = node.spawn("rclone", "serve", "s3", "--addr", "127.0.0.1:9000", "--auth-key", "customer,right", "/srv/s3")
    wait_for(lambda: node.run("ss", "-Hltn", "sport = :9000").stdout, "the S3 server")
    node.configure("s3:http://127.0.0.1:9000/backups")
    for key, secret in (("nobody", "right"), ("customer", "wrong")):
        said = node.backup("login", input=f"AWS_ACCESS_KEY_ID={key}\nAWS_SECRET_ACCESS_KEY={secret}\n", check=False)
        assert "refuses the credentials" in said.stdout and "not stored" in said.stdout
    node.backup("login", input="AWS_ACCESS_KEY_ID=customer\nAWS_SECRET_ACCESS_KEY=right\n")
    save(node)
    node.write("write -P 3 9M 4k")
    assert save(node)["read"] == 4 * MIB
    copy_disk(node)
    assert_restores(node)
    send(server, signal.SIGKILL)
    server.communicate()
    assert_fails(node, "backup/box", "unreachable", "run", "box")


@pytest.mark.long
def test_a_full_pool_fails_backup_and_restore_and_keeps_the_disk(node):
    first = save(node)
    node.virsh("destroy", "box")
    node.write("write -P 3 9M 4k")
    copy_disk(node)
    node.run("sh", "-ec", f"mv {DISK} /tmp/disk; mount -t tmpfs -o size=32m pool {POOL}; mv /tmp/disk {DISK}")
    try:
        assert_fails(node, "backup-restore/box", f"pool {POOL}", "restore", "box")
        node.run("qemu-img", "compare", DISK, "/tmp/expected")
        node.virsh("start", "box")
        assert_fails(node, "backup/box", "no space left", "run", "box")
        assert node.record()["success"] == first and node.virsh("domstate", "box") == "running"
    finally:
        node.virsh("destroy", "box", check=False)
        node.run("umount", "--lazy", POOL)


@pytest.mark.long
def test_a_restore_test_cannot_reach_the_production_network(node):
    recipe = node.path("/usr/share/richtfest/recipes/sector/recipe.yaml")
    recipe.parent.mkdir(exist_ok=True)
    recipe.write_text(RECIPE % "{name: runs, type: running}")
    node.configure(recipe="sector")
    snapshot = save(node)["snapshot"]
    node.backup("test")
    assert node.record("backup-test.box")["success"]["snapshot"] == snapshot
    assert "nothing inside it was checked" in node.run("richtfest", "status", check=False).stdout
    save(node)

    node.run("ip", "address", "replace", "10.20.0.10/32", "dev", "lo")
    production = node.spawn("restic-rest-server", "--no-auth", "--path", "/tmp/other", "--listen", "10.20.0.10:8001")
    recipe.write_text(RECIPE % "{name: web, type: tcp, port: 8001, seconds: 1}")
    assert_fails(node, "backup-test/box", "fails the probe 'web'", "test", "box")
    assert production.poll() is None
    send(production, signal.SIGKILL)
    assert node.virsh("list", "--all", "--name") == "box"
    recipe.write_text(RECIPE % "{name: runs, type: running}")
    node.backup("test", "box", "--at", snapshot)  # an older backup
    assert "fails the probe" in node.run("richtfest", "status", check=False).stdout


@pytest.fixture
def base_image(node):
    """The Debian system that recipes build on, in the node's pool."""
    folders = [pathlib.Path(IMAGES)] if IMAGES else pathlib.Path(host.CACHE).glob("guest-base-*")
    images = [image for folder in folders for image in folder.glob("base-*.qcow2")]
    if not images:
        pytest.skip(f"{host.CACHE} has no base image (make iso creates it)")
    node.path(f"{POOL}/base").mkdir(exist_ok=True)
    shutil.copy(images[0], node.path(f"{POOL}/base/base-test.qcow2"))
    node.virsh("destroy", "box")
    return f"{POOL}/base/base-test.qcow2"


@pytest.mark.long
def test_a_directory_is_copied_out_of_a_backup(node, base_image, tmp_path):
    data = os.urandom(5 * MIB + 1)
    (tmp_path / "tree/data").mkdir(parents=True)
    (tmp_path / "tree/data/a; b").write_bytes(data)
    (tmp_path / "tree/link").symlink_to("/data")
    mkfs = host.need("mkfs.ext4", "e2fsprogs")
    subprocess.run([mkfs, "-q", "-d", tmp_path / "tree", tmp_path / "raw", "32M"], check=True)
    shutil.copy(tmp_path / "raw", node.path("/tmp/raw"))
    node.run("qemu-img", "convert", "-O", "qcow2", "/tmp/raw", DISK)
    save(node)
    command = node.spawn("richtfest", "backup", "files", "box", "/link", "--output", "/tmp/out.tar", SUDO_UID="1234")
    said = command.communicate()[0]
    assert command.returncode == 0, said
    copied = node.path("/tmp/out.tar").stat()
    assert (copied.st_uid, copied.st_mode & 0o777) == (1234, 0o600)  # that admin can fetch it with scp
    with tarfile.open(node.path("/tmp/out.tar")) as archive:
        assert archive.extractfile("link/a; b").read() == data
    assert node.virsh("list", "--all", "--name") == "box"
    node.run("qemu-io", "-c", "write -z 0 32M", DISK)  # the newest backup lacks the file
    save(node)
    command = node.spawn("richtfest", "backup", "files", "box", "--find", "A;*", "--output", "/tmp/found")
    said = command.communicate()[0]
    assert "disk 1: /data/a; b" in said and node.path("/tmp/found").read_bytes() == data, said
    original = (tmp_path / "tree/data/a; b").stat()
    assert f"(owner {original.st_uid}, group {original.st_gid}, mode {original.st_mode & 0o7777:o})" in said
    assert "exists" in node.backup("files", "box", "/link", "--output", "/tmp/out.tar", check=False).stdout


@pytest.mark.long
def test_a_guest_with_an_agent_is_frozen_and_thawed_even_after_a_kill(node, base_image):
    def agent(command):
        return node.virsh("qemu-agent-command", "box", json.dumps({"execute": command}), check=False)

    node.run("cp", base_image, DISK)
    node.virsh("undefine", "box")
    node.define(memory=512)
    node.virsh("start", "box")
    while "return" not in agent("guest-ping"):
        assert node.virsh("domstate", "box") == "running"
        time.sleep(5)
    mark = node.path("/run/richtfest/backup.box.frozen")
    command = node.spawn("richtfest", "backup", "run", "box")
    while not mark.exists():
        assert command.poll() is None, command.stdout.read()
    send(command, signal.SIGSTOP)
    node.virsh("domfsfreeze", "box", check=False)  # unless the command got that far
    assert "frozen" in agent("guest-fsfreeze-status")
    send(command, signal.SIGKILL)
    command.communicate()
    wait_for(lambda: "failure" in node.record(), "the cleanup")
    assert "thawed" in agent("guest-fsfreeze-status")
    assert save(node)["consistency"] == "frozen"
    assert "thawed" in agent("guest-fsfreeze-status")

# SPDX-License-Identifier: GPL-3.0-or-later
"""The state of the backups comes from the repository, whatever has happened to it."""

import json
import os
import pathlib
import re
import signal
import time

import pytest

from richtfest_lab import host
from richtfest_lab.benches.container import wait_for
from richtfest_lab.network import rest_server
from richtfest_lab.nodes.backup_node import DISK, PORT, REST, SERVED, STATE, send
from richtfest_lab.nodes.repository_node import DAY, LOCAL, SHORT, running
from richtfest_lab.suite import LOGS

MIB = 1 << 20
OWN = "on one of the node's own file systems"


@pytest.fixture(scope="module")
def started(program):
    yield from running(os.path.join(LOGS, "backup-health"), program)


@pytest.fixture
def node(started):
    started.reset()
    return started


def succeeded(node):
    return [job["id"] for job in node.state()["jobs"] if "success" in job]


def use_rest(node, settings="prune: elsewhere, test: never"):
    node.serve()
    node.configure(REST, settings)
    node.backup("login", input=rest_server.CREDENTIALS)


def add_data(node, mebibytes):
    node.path("/tmp/random").write_bytes(os.urandom(mebibytes * MIB))
    node.run("qemu-img", "resize", DISK, "256M")
    node.write(f"write -s /tmp/random 16M {mebibytes}M")


def files(node, folder):
    return {path: path.stat().st_mtime_ns for path in node.path(folder).rglob("*")}


@pytest.mark.core
def test_a_restore_does_not_pass_a_newer_backup_that_has_vanished(node):
    older = node.save()
    time.sleep(1)  # backups are dated in whole seconds
    newer = node.save()
    node.run("sh", "-c", f"rm {LOCAL}/snapshots/{newer}*")
    for flags in ((), ("--at", "2100-01-01")):
        node.refused(f"the newer backup {newer[:8]} of box", "restore", "box", *flags)
    assert f"warning: the newer backup {newer[:8]}" in node.backup("files", "box", "/", check=False).stdout
    node.restore("--at", older)


@pytest.mark.long
def test_a_restore_names_a_newer_backup_in_the_former_repository(node):
    node.save()
    node.run("cp", "-a", LOCAL, "/srv/other")
    time.sleep(1)
    newer = node.save()
    node.configure("/srv/other", SHORT)
    node.refused(f"the newer backup {newer[:8]} of box", "restore", "box")
    node.backup("check", "--accept-loss")
    node.restore()


def schedule_restore(node, snapshot):
    """As the installer leaves a guest."""
    node.virsh("undefine", "box")
    node.path(DISK).unlink()
    node.path(f"{STATE}/operations").mkdir(exist_ok=True)
    record = {"format": 1, "operation": "restore", "scheduled": True, "snapshot": snapshot}
    node.path(f"{STATE}/operations/box.json").write_text(json.dumps(record))


@pytest.mark.long
def test_a_rebuilt_node_neither_passes_an_unreadable_backup_nor_replaces_a_newer_export(node):
    older = node.save()
    time.sleep(1)
    node.fill(2)
    node.run("sh", "-c", "rm -rf /srv/usb && mkdir /srv/usb && richtfest guest export box /srv/usb")
    corrupt = node.path(f"{LOCAL}/snapshots/{'0' * 64}")
    corrupt.write_bytes(bytes(300))
    schedule_restore(node, older)
    node.refused("is corrupt, and may be a newer backup", "restore", "box")
    corrupt.unlink()
    node.restore()
    assert "is kept as" in node.run("richtfest", "guest", "export", "box", "/srv/usb").stdout


@pytest.mark.long
def test_damage_outlasts_a_check_of_another_part_and_stops_the_pruning(node):
    expired = node.redate(node.save(), "2020-01-01 00:00:00")
    node.redate(node.save(), "2020-01-02 00:00:00")
    node.save()
    pack = max(node.path(f"{LOCAL}/data").glob("*/*"), key=lambda path: path.stat().st_size)
    content = pack.read_bytes()
    pack.write_bytes(bytes([content[0] ^ 1]) + content[1:])
    node.refused("damaged", "check", "--full")
    pack.write_bytes(content)
    node.backup("check")
    assert node.problems() == {"backup-repository/damaged": True}
    assert "is damaged or has lost backups" in node.backup("prune").stdout
    assert expired in [entry["id"] for entry in node.listed()]
    node.backup("check", "--full")
    node.backup("prune")
    assert expired not in [entry["id"] for entry in node.listed()]


@pytest.mark.long
def test_a_backup_that_was_dated_ahead_does_not_become_the_newest(node):
    def in_an_hour(seconds):
        return time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(time.time() + 3600 + seconds))

    ahead = node.redate(node.save(), in_an_hour(20))
    assert node.problems() == {"backup-repository/future": True}
    node.fill(2)
    node.save()
    wait_for(lambda: node.listed() and not node.problems(), "the clock", pause=2)
    node.refused(f"backup {ahead[:8]} of box was once dated in the future", "restore", "box")


@pytest.mark.long
def test_the_backup_of_a_guest_that_is_suspended_to_disk_is_crash_consistent(node):
    node.virsh("start box; managedsave box")
    node.save()
    node.virsh("managedsave-remove", "box")
    assert node.record()["success"]["consistency"] == "crash-consistent"


@pytest.mark.long
def test_restic_by_hand_outlives_a_hangup(node):
    command = node.spawn("richtfest", "backup", "restic", "--", "backup", "--stdin")
    pid = wait_for(lambda: node.run("pgrep", "-x", "restic", check=False).stdout.strip(), "restic")
    node.run("kill", "-HUP", pid)
    output = command.communicate("text\n")[0]
    assert command.returncode == 0 and "saved" in output, output


@pytest.mark.core
def test_deleted_snapshots_are_reported_until_the_loss_is_accepted(node):
    node.save()
    node.run("sh", "-c", f"rm {LOCAL}/snapshots/*")
    node.refused("have vanished", "check")
    assert succeeded(node) == []
    node.save()
    assert node.problems() == {"backup/box/missing": True}
    node.backup("check", "--accept-loss")
    assert node.state()["healthy"]


@pytest.mark.long
def test_a_future_backup_is_reported_and_not_restored(node):
    future = node.redate(node.save(), "2236-01-01 00:00:00")
    node.fill(2)
    present = node.save()
    assert node.problems() == {"backup-repository/future": True}
    said = node.restore()
    assert f"using backup {present[:8]}" in said and f"skipping backup {future[:8]}" in said
    node.assert_holds(2)


@pytest.mark.long
def test_storage_that_is_not_mounted_is_refused(node):
    node.configure("/mnt/backup", SHORT)
    node.refused(OWN, "login", input="")
    node.run("mkdir", "-p", "/srv/other")
    node.run("mount", "--bind", "/srv/other", "/mnt")
    node.backup("login", input="")
    node.save()
    node.run("umount", "/mnt")
    node.refused(OWN, "run", "box")
    node.refused(OWN, "login", input="")
    assert node.problems() == {"backup-repository": True}
    assert not node.path("/mnt/backup").exists()

    node.run("cp", "-a", "/srv/other/backup", "/mnt")  # as an earlier release's login left one
    node.refused(OWN, "run", "box")
    node.run("rm", "-r", "/mnt/backup")


@pytest.mark.core
def test_the_timer_notices_a_vanished_pack(node):
    node.configure(LOCAL, "test: never")
    node.backup("due")
    pack = max(node.path(f"{LOCAL}/data").glob("*/*"), key=lambda path: path.stat().st_size)
    content = pack.read_bytes()
    pack.unlink()
    node.run("touch", "--date=1 hour ago", f"{STATE}/backup/files.json")
    node.backup("due")
    assert node.problems() == {"backup-repository/damaged": True}
    pack.write_bytes(content)
    node.backup("check", "--full")
    assert node.problems() == {}

    listed = set(node.path(f"{LOCAL}/data").glob("*/*"))
    node.fill(2)
    node.save()
    for pack in set(node.path(f"{LOCAL}/data").glob("*/*")) - listed:
        pack.unlink()
    node.backup("due", check=False)
    assert node.problems()["backup-repository/damaged"]


@pytest.mark.long
def test_the_timer_compares_the_repository_hourly(node):
    old = node.redate(node.save(), "2020-01-01 00:00:00")
    node.configure(LOCAL, "test: never")
    node.backup("due")
    node.save()
    node.path(f"{LOCAL}/snapshots/{old}").unlink()
    node.age("survey", 3600)
    assert node.backup("due").stdout == ""
    assert node.problems() == {"backup/box/missing": True}

    node.run("mv", LOCAL, "/srv/other")
    node.age("survey", 3600)
    node.backup("due")
    assert "there is no repository" in node.state()["error"] and node.problems()["backup-repository"]
    node.run("mv", "/srv/other", LOCAL)
    node.backup("due")
    assert "backup-repository" not in node.problems()


@pytest.mark.long
def test_a_repository_on_the_node_keeps_working_with_a_warning(node):
    node.run("cp", "-a", LOCAL, "/var/old-repository")
    node.configure("/var/old-repository", SHORT)
    assert "Warning" in node.backup("login", input="").stdout
    node.save()
    assert node.problems() == {"backup-repository/local": False} and node.state()["healthy"]


@pytest.mark.long
def test_a_new_repository_starts_without_successes(node):
    node.backup("due")
    jobs = succeeded(node)
    assert len(jobs) == 4
    node.configure("/srv/other", SHORT)
    assert succeeded(node) == []
    node.backup("login", input="")
    assert succeeded(node) == []
    node.backup("due")
    assert succeeded(node) == jobs and len(node.listed()) == 1 and node.problems() == {}


@pytest.mark.long
def test_lasting_weaknesses_raise_warnings(node):
    node.configure(LOCAL, "test: weekly")
    profile = node.path(f"{STATE}/profile.yaml")
    profile.write_text(profile.read_text().replace("512 MB", "900 GB"))
    node.virsh("start", "box")
    node.backup("due")
    assert "skipped" in node.record("backup-test.box") and node.problems() == {}
    node.age("jobs/backup-test.box", 15 * DAY)
    node.age("jobs/backup-node", DAY + 60)
    node.age("jobs/backup.box", 2 * DAY)
    node.save()
    assert node.problems() == {"backup-test/box/overdue": False, "backup-key": False, "backup/box/consistency": False}
    node.backup("key")
    node.virsh("destroy", "box")
    node.save()
    assert node.problems() == {"backup-test/box/overdue": False}


@pytest.mark.long
def test_jobs_behind_a_long_backup_become_overdue(node):
    use_rest(node)
    node.run("rm", "-rf", f"{STATE}/backup/jobs")
    send(node.server, signal.SIGSTOP)
    due = node.spawn("richtfest", "backup", "due")
    first = node.path(f"{STATE}/backup/jobs/backup-node.json")
    wait_for(lambda: first.exists() and first.with_name("backup.box.json").exists(), "the jobs' records")
    assert list(node.record()) == ["since"] and due.poll() is None
    node.age("jobs/backup.box", 10 * DAY)
    node.age("jobs/backup-node", 10 * DAY)
    assert [job["id"] for job in node.state()["jobs"] if job["overdue"]] == ["backup/box", "backup-node"]
    send(node.server, signal.SIGCONT)
    assert due.wait() == 0, due.stdout.read()


@pytest.mark.core
@pytest.mark.slow
def test_pruning_spares_an_unfinished_upload(node):
    node.redate(node.save(), "2020-01-01 00:00:00")
    latest = node.save()
    add_data(node, 96)
    before = set(node.path(LOCAL).glob("data/*/" + "?" * 64))
    upload = node.spawn("richtfest", "backup", "run", "box")
    uploaded = wait_for(lambda: set(node.path(LOCAL).glob("data/*/" + "?" * 64)) - before, "a pack", pause=0.01)
    send(upload, signal.SIGKILL)
    upload.communicate()
    wait_for(lambda: "failure" in node.record(), "the cleanup")
    assert "after the backup of box" in node.backup("prune").stdout
    assert [entry["id"] for entry in node.listed()] == [latest]
    assert all(pack.exists() for pack in uploaded)

    node.save()
    assert "after the backup" not in node.backup("prune").stdout
    assert "unused" not in node.restic("check") and node.problems() == {}


@pytest.mark.core
@pytest.mark.slow
def test_a_restore_locks_the_repository_if_it_can(node):
    add_data(node, 32)
    node.save()
    restore = node.spawn("richtfest", "backup", "restore", "box")
    wait_for(node.path(DISK).with_name("backup").joinpath("box.partial").exists, "the download", pause=0.01)
    send(restore, signal.SIGSTOP)
    prune = node.backup("restic", "--", "prune", check=False)
    send(restore, signal.SIGCONT)
    assert prune.returncode == 11, prune.stdout
    assert restore.wait() == 0, restore.stdout.read()
    assert os.listdir(node.path(f"{LOCAL}/locks")) == []

    node.fill(2)
    node.run("mount", "--bind", "-o", "ro", LOCAL, LOCAL)
    try:
        node.restore()
    finally:
        node.run("umount", LOCAL)
    node.assert_holds(1)


@pytest.mark.long
def test_the_manuals_prune_on_the_server_leaves_backups_working(node):
    use_rest(node)
    node.run("useradd", "--system", "restic-rest-server")
    node.stop_server()
    node.run("chown", "-R", "restic-rest-server:", SERVED)
    node.server = node.spawn("setpriv", "--reuid=restic-rest-server", "--clear-groups", "--regid=restic-rest-server",
                             "restic-rest-server", *rest_server.arguments(SERVED, PORT))
    wait_for(lambda: node.run("ss", "-Hltn", f"sport = :{PORT}").stdout, "the REST server")
    for year in (2019, 2020):
        node.restic("backup", "--tag", "richtfest", "--time", f"{year}-01-01 00:00:00", "/etc/hostname")
    node.restic("backup", "--tag", "richtfest", "/etc/hostname")
    node.save()
    page = pathlib.Path(host.TOP, "docs/how-to/backup.md").read_text().partition("## Protect the repository")[2]
    script = re.search(r"```sh\n(.*?)```", page, re.S)[1].replace("musterkunde", "customer")
    node.run("install", "-D", "-o", "restic-rest-server", f"{STATE}/ca/backup/password", "/etc/restic/customer")
    node.run("sh", "-ec", script)
    assert len(json.loads(node.backup("list", "--json").stdout)) < 4
    node.save()
    assert node.state()["append_only"] and node.problems() == {}


@pytest.mark.long
def test_the_node_does_not_claim_to_have_pruned_an_append_only_server(node):
    assert node.state()["append_only"] is False
    use_rest(node, SHORT)
    (saved,) = json.loads(node.backup("restic", "--", "snapshots", "--json", node.save()).stdout)
    node.restic("backup", "--tag", ",".join(saved["tags"]), "--time", "2020-01-01 00:00:00", "/etc/hostname")
    node.refused("backup.prune: elsewhere", "prune")
    node.stop_server()
    node.server = node.spawn("restic-rest-server", "--path", SERVED, "--listen", f"127.0.0.1:{PORT}")
    wait_for(lambda: node.run("ss", "-Hltn", f"sport = :{PORT}").stdout, "the REST server")
    node.backup("login", input="")
    assert node.state()["append_only"] is False


@pytest.mark.long
def test_login_stores_a_private_ca(node):
    node.run("openssl", "req", "-x509", "-newkey", "ed25519", "-noenc", "-subj", "/CN=backup", "-keyout", "/tmp/key",
             "-out", "/tmp/ca.pem", "-addext", "subjectAltName=IP:127.0.0.1")
    node.serve("--tls", "--tls-key", "/tmp/key", "--tls-cert", "/tmp/ca.pem")
    node.configure(REST.replace("http:", "https:"))
    node.refused("RESTIC_CACERT", "login", input=rest_server.CREDENTIALS)
    assert "only PEM certificates" in node.backup("login", input="RESTIC_CACERT=/tmp/key", check=False).stdout
    node.backup("login", input=rest_server.CREDENTIALS + "RESTIC_CACERT=/tmp/ca.pem\n")
    node.path("/tmp/ca.pem").unlink()
    node.backup("run")
    assert node.state()["append_only"]
    assert "BEGIN CERTIFICATE" in node.restic("dump", "--host", "node.n1", "latest", "identity.json")


@pytest.mark.core
def test_a_rehearsal_restores_without_writing_to_the_repository(node):
    node.save()
    node.fill(2)
    node.configure(LOCAL, "read_only: true")
    before = files(node, LOCAL)
    node.restore()
    node.assert_holds(1)
    node.backup("due")
    node.backup("check")
    for words in (["run"], ["prune"], ["restic", "--", "forget", "latest"]):
        node.refused("backup.read_only", *words)
    assert files(node, LOCAL) == before
    assert node.problems() == {"backup-repository/read-only": False}

# SPDX-License-Identifier: GPL-3.0-or-later
"""Signed requests, rollouts and the audit log, with three nodes in containers."""

import contextlib
import hashlib
import json
import os
import shutil
import signal
import subprocess
import time
import uuid

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.errors import LabMissing
from richtfest_lab.inputs.keys import Key
from richtfest_lab.nodes.container_node import STATE
from richtfest_lab.nodes.container_site import RELEASE_PROGRAM, SERVER
from richtfest_lab.nodes.fleet_site import LOG, OWN, PROFILE, Fleet, restart_sshd
from richtfest_lab.nodes.workstation import fingerprint
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.core
NODES = ("n1", "n2", "n3")
UNIT = "/run/systemd/system/richtfest-fleet-.service.d/test.conf"
YES = ("--yes", "--timeout=120")


@contextlib.contextmanager
def opened(name, program, numbers):
    folder = os.path.join(LOGS, name)
    shutil.rmtree(folder, ignore_errors=True)
    try:
        with Fleet() as made:
            made.open(folder)
            made.form(program, numbers)
            yield made
    except LabMissing as missing:
        pytest.skip(str(missing))
    shutil.rmtree(folder)


@pytest.fixture(scope="module")
def formed(program):
    with opened("fleet", program, (1, 2, 3)) as made:
        yield made


@pytest.fixture
def fleet(formed):
    """Three nodes that match their profiles."""
    for path in formed.station.directory.glob("n[4-9].yaml"):
        path.unlink()
    formed.share()
    formed.station.run("apply", *YES)
    return formed


@contextlib.contextmanager
def before_apply(node, script):
    """The node runs `script` between accepting a request to apply and executing it."""
    node.path("/run/hook").write_text(f'grep -q \'"apply"\' {STATE}/fleet/${{1#richtfest-fleet-}}.request || exit 0\n'
                                      f"{script}\n")
    node.run("install", "-Dm644", "/dev/stdin", UNIT, input="[Service]\nExecStartPre=/bin/sh /run/hook %N\n")
    node.run("systemctl", "daemon-reload")
    try:
        yield
    finally:
        node.path("/run/hook").write_text("")


def test_one_change_removes_an_admin_from_all_nodes(fleet):
    station, former = fleet.station, fingerprint(fleet.keys["bernd"].public)
    assert fleet.ssh("true", "bernd").returncode == 0
    before = fleet.profiles()
    fleet.share(["anna"])
    rows = station.rows("status", "--key", former, status=None)
    assert {node: row["drift"] for node, row in rows.items()} == dict.fromkeys(NODES, ["node.admins"])
    assert 0 < rows["n1"]["free"] < rows["n1"]["size"]
    plan = station.run("plan").stdout
    assert "n3: changes node.admins" in plan and "Backups" not in plan
    assert "--yes" in station.run("apply", status=2).stderr and fleet.profiles() == before

    assert station.results("apply", *YES) == dict.fromkeys(NODES, "done")
    assert all("Permission denied" in fleet.ssh("true", "bernd", number).stderr for number in (1, 2, 3))
    assert station.rows("status", "--key", former) == {} and "include" not in fleet.profiles()[0]
    assert station.results("apply", *YES) == dict.fromkeys(NODES, "unchanged")
    entry = [entry for entry in fleet.audit() if entry["message"].startswith("fleet apply")][-1]
    assert (entry["admin"], entry["key"], entry["source"]) == ("anna", fingerprint(fleet.key.public), SERVER)


@contextlib.contextmanager
def offline(fleet, number):
    config = fleet.station.config.read_text()
    fleet.station.config.write_text(f"Host n{number}.test.example\n Port 23\n HostName 127.0.0.1\nHost *\n{config}")
    try:
        yield
    finally:
        fleet.station.config.write_text(config)


def test_removing_an_admin_names_the_nodes_where_the_key_may_work(fleet):
    station, former = fleet.station, fingerprint(fleet.keys["bernd"].public)
    broken = fleet.nodes[1]
    fleet.keys["carla"] = Key(fleet.folder, "carla")
    fleet.share(["carla", "anna", "bernd"])
    broken.run("groupadd", "carla")  # so that useradd fails
    station.run("apply", *YES, status=3)
    assert "account carla" in station.run("remove-admin", "bernd", status=2).stderr
    assert "another admin" in station.run("remove-admin", "anna", *YES, status=2).stderr
    with offline(fleet, 3):
        rows = station.rows("remove-admin", "bernd", *YES, "--replace-secrets", status=3)
        assert set(station.rows("status", "--key", former, status=3)) == {"n1", "n3"}
    assert {node: row["result"] for node, row in rows.items()} == {"n1": "failed", "n2": "done", "n3": "failed"}
    assert rows["n1"]["exposure"] == ["cannot tell: the node's last run did not succeed"]
    assert [fleet.ssh("true", "bernd", number).returncode for number in (1, 2, 3)] == [255, 255, 0]
    assert "carla" not in fleet.profiles()[1] and "bernd" not in (station.directory / "base.yaml").read_text()
    assert any(f"node.admins[bernd].ssh_keys[]: {former} -> (not set)" in entry["message"] for entry in fleet.audit(2))

    broken.run("groupdel", "carla")
    assert station.results("remove-admin", "bernd", *YES, "--replace-secrets") == {"n1": "done", "n2": "unchanged",
                                                                                   "n3": "done"}
    assert all([entry["action"] for entry in fleet.audit(number)].count("admin-revoke") == 1 for number in (1, 2, 3))

    for admins in (["anna", "bernd"], ["anna"]):  # he returns, and learns the new secrets
        fleet.share(admins)
        station.run("apply", *YES, "--only=n2")
    fleet.nodes[2].run("userdel", "--force", "--remove", "bernd")
    assert station.results("remove-admin", "bernd", *YES, "--replace-secrets", "--only=n2") == {"n2": "done"}
    assert station.results("remove-admin", "bernd", *YES, "--replace-secrets", "--again", "--only=n2") == {"n2": "done"}


def test_a_key_outside_the_profile_is_found(fleet):
    def exposure():
        rows = fleet.station.rows("status", "--key", fingerprint(key.public), status=None)
        return {node: " ".join(row["exposure"]) for node, row in rows.items()}

    key, node = Key(fleet.folder, "spare"), fleet.nodes[2]
    assert exposure() == {}
    node.run("tee", "-a", "/etc/ssh/authorized_keys.d/anna", input=f"{key.public}\n")
    assert list(exposure()) == ["n2"]
    assert fleet.station.results("apply", *YES, "--again", "--only=n2") == {"n2": "done"} and exposure() == {}
    fleet.ssh("mkdir -p .ssh; cat >.ssh/authorized_keys", number=2, text=f'from="192.0.2.0/24"\t{key.public}\n')
    assert exposure() == {"n2": "it is in /home/anna/.ssh/authorized_keys"}
    fleet.ssh("mkdir -p .ssh; cat >.ssh/authorized_keys", "bernd", 2, f"{key.public}\n{fleet.key.public}\n")
    row = fleet.station.rows("remove-admin", "bernd", *YES, "--only=n2", status=3)["n2"]
    assert row["exposure"] == ["it is in /home/anna/.ssh/authorized_keys"]
    argv = fleet.station.ssh_argv("n2", "n2.test.example", f"-i{key.path}", "rm .ssh/authorized_keys; echo; cat")
    with subprocess.Popen([*fleet.station.inside, *argv], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as session:
        session.stdout.readline()
        node.run(*exposure()["n2"].split("'")[1].split())
    wait_for(lambda: not exposure(), "the session's end", 30)


def test_the_running_sshd_counts_as_well_as_its_files(fleet):
    def exposure():
        return fleet.station.run("status", "--only=n1", "--key=SHA256:" + "A" * 43, status=None).stdout

    node = fleet.nodes[1]
    for path, text, reason in (("/etc/ssh/sshd_config.d/0.conf", "PermitRootLogin yes", "systemctl reload ssh"),
                               ("/etc/default/ssh", "SSHD_OPTS=-oPermitRootLogin=yes", "with -o or -f")):
        node.run("tee", path, input=f"{text}\n")
        assert reason in exposure()
        restart_sshd(node)
        node.run("rm", path)
        assert reason in exposure()
        node.run("systemctl", "reload" if "reload" in reason else "restart", "ssh")
        wait_for(lambda: "cannot tell" not in exposure(), "sshd's new settings", 30)


def test_an_edit_of_the_stored_profile_is_logged_and_the_former_receiver_is_told(fleet):
    fleet.nodes[3].run("sed", "-i", "s,UTC,Asia/Dubai,; s,8080/report,&?new,", PROFILE)
    fleet.nodes[3].run("richtfest", "apply", "--node")
    assert any("node.timezone: UTC -> Asia/Dubai" in entry["message"] for entry in fleet.audit(3))
    assert [event["machine"] for event in fleet.reports.find("audit/report-url")] == ["n3"]


def test_a_former_admins_account_stays_under_watch(fleet):
    def remove(status=0):
        return fleet.station.rows("remove-admin", "bernd", *YES, "--only=n3", "--replace-secrets", status=status)["n3"]

    def password():
        return node.run("getent", "shadow", "bernd").stdout.split(":")[1]

    node, spare = fleet.nodes[3], Key(fleet.folder, "laptop").public
    fleet.ssh("mkdir -p .ssh; cat >.ssh/authorized_keys", "bernd", 3, spare)
    fleet.ssh("loginctl enable-linger", "bernd", 3).check_returncode()
    # logind refuses callers from outside the container's cgroup.
    node.run("systemd-run", "--wait", *remove(3)["exposure"][-1].split("'")[1].split())
    remove()
    (fleet.station.directory / ".fleet/bernd.former-admin").unlink()
    fleet.ssh("mkdir -p .ssh; cat >.ssh/authorized_keys", "anna", 3, spare)
    assert remove(3)["exposure"] == ["it is in /home/anna/.ssh/authorized_keys"]
    (fleet.station.directory / ".fleet/bernd.former-admin").unlink()
    unknown = Key(fleet.folder, "unknown").public
    fleet.ssh("cat >.ssh/authorized_keys", "anna", 3, f"{fleet.keys['bernd'].public}\n{unknown}\n")
    assert fingerprint(unknown) in remove(3)["warnings"][0]
    fleet.ssh("rm .ssh/authorized_keys", "anna", 3)
    assert [remove()["result"], remove()["result"]] == ["done", "unchanged"]  # he could have read the new secrets
    node.run("usermod", "--expiredate=", "bernd")
    assert "unlocked" in fleet.station.run("status", "--only=n3", "--key", fingerprint(fleet.keys["bernd"].public),
                                           status=3).stdout
    node.run(*remove(3)["exposure"][-1].split("'")[1].split())

    fleet.station.run("remove-admin", "bernd", *YES, "--key", fingerprint(fleet.key.public), status=1)
    (fleet.station.directory / ".fleet/bernd.former-admin").unlink()
    fleet.keys["support"] = fleet.keys["bernd"]
    fleet.share(["anna", "support"])
    assert "support gets a key of bernd" in fleet.station.run("plan", "--only=n3").stdout
    assert remove(3)["exposure"] == ["the next apply would add it to node.admins[support]"]
    fleet.station.run("remove-admin", "bernd", *YES, "--only=n3", "--not-key", fingerprint(fleet.keys["bernd"].public))

    node.run("userdel", "--force", "bernd")  # a deployment keeps only the home
    fleet.share()
    assert "brings back bernd" in fleet.station.run("apply", *YES).stdout
    assert not node.path("/home/bernd/.ssh").exists()
    before = password()
    remove()
    fleet.share()
    fleet.station.run("apply", *YES)
    assert password().startswith("$") and password() != before
    assert fleet.station.rows("status", "--key", fingerprint(spare)) == {}


def test_a_removal_spares_a_namesake_and_installs_no_removed_key(fleet):
    station, node, other = fleet.station, fleet.nodes[1], Key(fleet.folder, "namesake").public
    fleet.file(3).write_text(OWN.format(3).replace("}", f", admins: [{{name: bernd, ssh_keys: [{other}]}}]}}"))
    done = station.run("remove-admin", "bernd", "--not-key", fingerprint(other), status=None)
    fleet.file(3).write_text(OWN.format(3))
    assert done.returncode == 1 and "--except n3" in done.stderr
    node.run("sed", "-i", "s/name: .\\?bernd/&2/", PROFILE)
    done = station.run("remove-admin", "bernd", *YES, "--only=n1", status=3)
    assert "node.admins[bernd2]" in done.stdout and not node.path("/home/bernd2").exists()
    assert "base.yaml is edited too" in done.stderr


def test_a_drill_node_replaces_all_secrets_but_the_repositorys(fleet):
    with (fleet.station.directory / "base.yaml").open("a") as shared:
        shared.write(f"backup: {{repository: 'rest:https://{SERVER}:9/r', read_only: true}}\n")
    fleet.station.run("apply", *YES, "--only=n2")
    assert fleet.station.results("backup", *YES, "--only=n2") == {"n2": "skipped"}
    text = fleet.station.run("remove-admin", "bernd", *YES, "--only=n2", "--replace-secrets").stderr
    # It has waited for the following run, which ends like this in a container without disks.
    assert "finished with profile mismatches" in text.split("The backup password is unchanged")[1]
    fleet.file(2).write_text(OWN.format(2) + "backup: {read_only: false}\n")
    row = fleet.station.rows("backup", *YES, "--only=n2", status=None)["n2"]
    fleet.file(2).write_text(OWN.format(2))
    assert row["result"] == "failed" and "read_only" in row["message"]


def test_a_lock_never_leaves_a_node_without_an_admin(fleet):
    node = fleet.nodes[1]
    node.run("richtfest", "fleet", "lock", "bernd")
    assert "admin/bernd" in node.run("richtfest", "alerts", "list", "--json", check=False).stdout
    assert "last admin" in node.run("richtfest", "fleet", "lock", "anna", check=False).stdout
    fleet.share(["bernd"])
    alone = subprocess.check_output([fleet.station.program, "profile", "flatten", fleet.file(1)], text=True)
    both = fleet.profiles()[0]
    assert "every admin" in node.run("richtfest", "apply", "-", input=alone, check=False).stdout
    assert fleet.ssh("true").returncode == 0
    node.run("rm", f"{STATE}/admin-bernd.locked")
    node.run("richtfest", "apply", "-", input=both)
    assert "admin/" not in node.run("richtfest", "alerts", "list", "--json", check=False).stdout
    assert fleet.ssh("true", "bernd").returncode == 0


def test_a_replaced_key_counts_while_it_decrypts_the_password(fleet):
    def exposure():
        rows = fleet.station.rows("status", "--only=n1", "--key", fingerprint(keys[0].public), status=None)
        return " ".join(rows["n1"]["exposure"]) if rows else ""

    keys = [Key(fleet.folder, name) for name in ("lost", "new")]
    for fleet.keys["dora"] in keys:
        fleet.share(["anna", "bernd", "dora"])
        fleet.station.run("apply", *YES, "--only=n1")
    stored = ":".join(fleet.nodes[1].run("getent", "shadow", "dora").stdout.split(":")[:2]) + "\n"
    os.utime(fleet.nodes[1].path(f"{STATE}/handover/admins/dora.age"), (0, 0))
    fleet.nodes[1].run("chpasswd", "--encrypted", input=stored)  # as a deployment does
    assert "is among the recipients of the password of dora" in exposure()
    fleet.nodes[1].run("rm", f"{STATE}/handover/admins/dora.age")
    assert "may be among" in exposure()
    fleet.nodes[1].run("richtfest", "apply", "--node")
    assert not exposure()
    fleet.nodes[1].run("chpasswd", "--encrypted", input=stored)  # as after a rollback
    assert "may be among" in exposure()
    fleet.nodes[1].run("richtfest", "apply", "--node")
    assert not exposure() and stored.strip() not in fleet.nodes[1].path("/etc/shadow").read_text()


def test_a_recipient_key_does_not_log_in_and_is_remembered(fleet):
    key, shared = Key(fleet.folder, "recipient"), fleet.station.directory / "base.yaml"
    shared.write_text(shared.read_text().replace('"bernd",', f'"bernd", "recipient_keys": ["{key.public}"],'))
    fleet.station.run("apply", *YES, "--only=n1")
    denied = fleet.station.run("status", "--only=n1", "--user=bernd", "--identity", key.path, status=3).stdout
    assert "Permission denied" in denied and "ssh-add" in denied
    fleet.share(["anna"])
    fleet.station.run("apply", *YES, "--only=n1")
    assert fingerprint(key.public) in fleet.station.run("remove-admin", "bernd", *YES, "--only=n1").stderr


def test_a_profile_that_is_stored_but_not_applied_is_planned(fleet):
    fleet.share(zone="Asia/Tokyo")
    fleet.nodes[2].run("sed", "-i", "s,UTC,Asia/Tokyo,", PROFILE)
    fleet.nodes[2].run("gpasswd", "--delete", "bernd", "sudo")
    assert "restore its login and sudo" in fleet.station.rows("apply", *YES, "--only=n2")["n2"]["plan"]
    assert fleet.station.results("plan", "--only=n2") == {"n2": "unchanged"}


def test_polling_does_not_fill_the_audit_log(fleet):
    assert fleet.station.run("ssh", "n1", "--", "id", "-un").stdout == "anna\n"
    before = fleet.audit()
    fleet.station.run("status", status=None)
    assert fleet.audit() == before


def test_an_undelivered_audit_log_raises_an_alert(fleet):
    def alerts():
        node.run("richtfest", "audit-send")
        return node.run("richtfest", "alerts", "list", "--json", check=False).stdout

    node = fleet.nodes[2]
    assert "audit/" not in alerts()
    node.run("ip", "rule", "add", "dport", "8080", "prohibit")
    with node.path(LOG).open("a") as log:
        log.write(node.path(f"{STATE}/audit.head").read_text().replace("}", ',"time":1,"action":"old","message":""}'))
    raised = alerts()
    node.run("ip", "rule", "del", "dport", "8080", "prohibit")
    assert "audit/delivery" in raised and "audit/" not in alerts()


@contextlib.contextmanager
def full_state_disk(node):
    node.run("sh", "-ec", f"mkdir -p /run/full; mount -t tmpfs -o size=16m,mode=755 none /run/full; "
                          f"cp -a {STATE}/. /run/full; mount --bind /run/full {STATE}; ! cat /dev/zero >{STATE}/fill")
    try:
        yield
    finally:
        node.run("umount", "--lazy", STATE, "/run/full")
        node.run("systemctl", "restart", "richtfest-audit.path")


def test_a_full_node_answers_reads_and_reports_unlogged_actions(fleet):
    station, node = fleet.station, fleet.nodes[2]
    with full_state_disk(node):
        assert station.results("pull", "--only=n2") == {"n2": "done"}
        assert "audit/unwritten" in node.run("richtfest", "alerts", "list", "--json", check=False).stdout
        node.run("richtfest", "audit", "--acknowledge", check=False)
        row = station.rows("audit", "--only=n2", "--acknowledge", status=3)["n2"]
        assert row["entries"] and "could not be written" in row["message"]
    assert node.run("richtfest", "audit", check=False).returncode == 3
    node.run("richtfest", "audit", "--acknowledge")
    assert fleet.audit(2)[-1]["action"] == "loss-acknowledged"
    station.run("audit", "--only=n2", "--acknowledge")


def test_a_nodes_error_names_the_shared_file(fleet):
    with (fleet.station.directory / "base.yaml").open("a") as shared:
        shared.write("guests: [{name: web, recipe: unheard-of}]\n")
    text = fleet.station.run("plan", "--only=n1", status=3).stdout
    assert "base.yaml:5:" in text and STATE not in text


def test_a_bad_first_node_leaves_the_others_untouched(fleet):
    before, degraded = fleet.profiles(), "/sys/block/md127/md/degraded"
    fleet.share(zone="Europe/Berlin")
    with before_apply(fleet.nodes[1], f"echo 1 >{degraded}"):
        for _ in range(2):  # the second run must not take the damage for the node's normal state
            rows = fleet.station.rows("apply", *YES, "--wait=1", status=3)
            assert [row["result"] for row in rows.values()] == ["failed", "untouched", "untouched"]
            assert "worse than before" in rows["n1"]["message"] and fleet.profiles()[1:] == before[1:]
    fleet.nodes[1].path(degraded).write_text("0\n")
    assert fleet.station.results("apply", *YES) == dict.fromkeys(NODES, "done")


@pytest.mark.slow
def test_a_killed_workstation_resumes(fleet):
    station, first = fleet.station, fleet.nodes[1]
    fleet.share(zone="Europe/Vienna")
    with before_apply(first, "touch /run/held; while [ -e /run/held ]; do sleep 0.1; done"):
        with subprocess.Popen(station.argv("apply", *YES), env=station.environment, start_new_session=True) as rollout:
            wait_for(lambda: first.path("/run/held").exists() or rollout.poll() is not None, "the first request")
            os.killpg(rollout.pid, signal.SIGKILL)
        first.path("/run/held").unlink()
    wait_for(lambda: "Vienna" in fleet.profiles()[0], "n1 to continue alone")
    assert "Vienna" not in "".join(fleet.profiles()[1:])
    assert station.results("apply", *YES) == dict.fromkeys(NODES, "done")
    assert all("Vienna" in profile for profile in fleet.profiles())


def test_a_change_on_the_node_is_not_overwritten_unseen(fleet):
    fleet.share(zone="Europe/Zurich")
    with before_apply(fleet.nodes[1], f"echo 'updates: {{automatic: false}}' >>{PROFILE}"):
        assert "changed since the plan" in fleet.station.rows("apply", *YES, status=3)["n1"]["message"]
    assert not (fleet.station.directory / ".fleet/n1.before").exists()
    fleet.station.run("pull", "--only=n1")
    pulled = (fleet.station.directory / "n1.pulled").read_text()
    assert pulled == fleet.profiles()[0] and "automatic: false" in pulled and "Zurich" not in pulled


def test_a_profile_that_locks_its_sender_out_is_refused(fleet):
    before, shared = fleet.profiles(), fleet.station.directory / "base.yaml"
    shared.write_text(shared.read_text().replace("fleet: true", "fleet: true, ssh: {from: [198.51.100.0/24]}"))
    assert SERVER in fleet.station.run("apply", *YES, status=3).stdout
    fleet.share(["bernd"])
    assert "lock you out" in fleet.station.run("apply", *YES, status=3).stdout and fleet.profiles() == before


def sha256(text):
    return hashlib.sha256(text.encode()).hexdigest()


def envelope(fleet, key=None, namespace="richtfest-fleet", **changes):
    """A request to n1 that changes its time zone, written from docs/reference/fleet.md."""
    stored = fleet.profiles()[0]
    payload = stored.replace("UTC", "Asia/Tokyo")
    request = json.dumps({"richtfest_fleet": 1, "node": "n1", "id": str(uuid.uuid4()), "action": "apply",
                          "expires": int(time.time()) + 3600, "payload": sha256(payload), "size": len(payload),
                          "replaces": sha256(stored), **changes})
    listed = f"{sha256(request)}\n"
    signature = subprocess.check_output(["ssh-keygen", "-q", "-Y", "sign", "-n", namespace, "-f",
                                         (key or fleet.key).path], input=listed, text=True)
    return f"{signature}\n{listed}\n{request}\n\n{payload}"


def serve(fleet, text, number=1):
    return fleet.ssh("sudo -n richtfest fleet serve", number=number, text=text)


def test_expired_altered_and_misdirected_requests_change_nothing(fleet):
    before, good = fleet.profiles(), envelope(fleet)
    for text, number, reason in (
            (envelope(fleet, expires=int(time.time()) - 1), 1, "has expired"),
            (envelope(fleet, expires=int(time.time()) + 30 * 86400), 1, "valid for too long"),
            (good, 2, "for another node"),
            (good.replace('"n1"', '"n2"'), 2, "request was changed"),
            (good.replace("-----\n\n", f"-----\n\n{'0' * 64}\n"), 1, "signature does not match"),
            (good.replace("Tokyo", "Seoul"), 1, "payload is incomplete or was changed"),
            (good[:-5], 1, "payload is incomplete"),
            (envelope(fleet, fleet.keys["bernd"]), 1, "not an allowed signer"),
            (envelope(fleet, namespace="richtfest"), 1, "signature is invalid"),
            (envelope(fleet, action="state export"), 1, "does not know this request"),
            (envelope(fleet, id="../" * 12), 1, "malformed"),
            ("", 1, "not a fleet request")):
        done = serve(fleet, text, number)
        assert done.returncode == 2 and reason in done.stderr, (reason, done)
        assert reason in fleet.audit(number)[-1]["message"] and fleet.profiles() == before


def test_a_replayed_request_only_gets_the_recorded_answer(fleet):
    before, request = fleet.profiles(), envelope(fleet)
    pull = envelope(fleet, action="pull", payload="", size=0, replaces="")
    answer, pulled = serve(fleet, request).stdout, serve(fleet, pull).stdout
    assert answer.endswith("exit 0\n") and "Tokyo" in fleet.profiles()[0] and "Tokyo" in pulled
    fleet.station.run("apply", *YES)
    assert serve(fleet, request).stdout == answer and fleet.profiles() == before
    assert serve(fleet, pull).stdout == pulled
    fleet.nodes[1].run("fallocate", "--length=16M", "/run/richtfest/fleet-answers/large")
    assert "UTC" in serve(fleet, envelope(fleet, action="pull", payload="", size=0, replaces="")).stdout
    assert len(fleet.nodes[1].run("ls", "/run/richtfest/fleet-answers").stdout.split()) == 1


def test_a_reboot_counts_only_when_the_new_system_is_confirmed(fleet):
    """The reboot is simulated; test_fleet_machine.py has real ones."""
    def answer(cmdline):
        node.path("/run/cmdline").write_text(f"quiet {cmdline}\n")
        return serve(fleet, request).stdout.splitlines()[-1]

    node, name = fleet.nodes[1], str(uuid.uuid4())
    request = envelope(fleet, id=name, action="plan", replaces="")
    assert answer("") == "exit 0"
    node.path(f"{STATE}/fleet/{name}.result").write_text('{"exit": 0, "rebooted": "an earlier boot"}')
    node.run("mount", "--bind", "/run/cmdline", "/proc/cmdline")
    answers = [answer("richtfest.trial=1"), answer("richtfest.fallback=1")]
    node.path("/run/richtfest/trial-good").touch()
    answers.append(answer("richtfest.trial=1"))
    node.run("umount", "/proc/cmdline")
    assert answers == ["rebooting", "exit 3", "exit 0"]


def test_requests_need_the_nodes_consent(fleet):
    node, before = fleet.nodes[1], fleet.profiles()[0]
    done = node.run("richtfest", "apply", "-", input=before.replace("fleet: true", "fleet: false"))
    assert "refuse fleet requests" in done.stdout
    assert "password is required" in serve(fleet, envelope(fleet)).stderr
    assert "access.fleet" in fleet.station.rows("pull", status=3)["n1"]["message"]
    node.run("richtfest", "apply", "-", input=before)


def test_a_key_in_the_agent_signs(fleet):
    script = 'ssh-add -q "$0" && exec "$@"'
    done = subprocess.run(["ssh-agent", "sh", "-c", script, fleet.key.path, *fleet.station.argv("pull")], text=True,
                          env={**fleet.station.environment, "HOME": str(fleet.folder)}, capture_output=True)
    assert "done: n1 n2 n3" in done.stdout, done.stderr


def test_the_key_of_the_ssh_configuration_signs(fleet):
    done = subprocess.run(fleet.station.argv("pull"), env={**fleet.station.environment, "HOME": str(fleet.folder)},
                          text=True, capture_output=True)
    assert "done: n1 n2 n3" in done.stdout, done.stderr


def test_logins_and_exports_are_logged_and_reported(fleet):
    def reported():
        return {event["audit"] for event in fleet.reports.find("audit/log") if event["machine"] == "n1"}

    known = len(fleet.audit())
    assert fleet.ssh("SSH_CONNECTION='203.0.113.9 1 2 3' setsid -w sudo -n richtfest state export", "bernd").stdout
    entries = fleet.audit()[known:]
    assert [entry["message"] for entry in entries[:2]] == ["logged in (sshd)", "richtfest state export"]
    assert {(entry["admin"], entry["key"], entry["source"]) for entry in entries} == {
        ("bernd", fingerprint(fleet.keys["bernd"].public), SERVER)}
    lines = fleet.nodes[1].path(LOG).read_text().splitlines()
    assert [json.loads(line)["previous"] for line in lines] == ["0", *map(sha256, lines[:-1])]
    wait_for(lambda: lines[known] in reported(), "the login's report", 60)
    fleet.nodes[1].run("systemctl", "restart", "richtfest-audit.service")
    assert reported() == set(lines)
    runs = {event["run"] for step in ("audit/log", "audit/state-export") for event in fleet.reports.find(step)}
    assert not [event for event in fleet.reports.find("") if event["run"] in runs]  # it would clear a failed run


def test_a_login_to_cockpit_is_logged(fleet):
    fleet.nodes[2].run("chpasswd", input="anna:her password\n")
    subprocess.run([*fleet.station.inside, "curl", "-fsSk", "--noproxy", "*", "--user", "anna:her password",
                    "https://192.0.2.2:9090/cockpit/login"], check=True)
    entry = fleet.audit(2)[-1]
    assert (entry["message"], entry["admin"], entry["source"]) == ("logged in (cockpit)", "anna", SERVER)


def test_a_gap_and_a_rewritten_log_are_reported(fleet):
    station, node = fleet.station, fleet.nodes[3]
    assert "logged in" in station.run("audit").stdout
    node.run("sed", "-i", "2d", LOG)
    assert "before number 3" in station.rows("audit", status=3)["n3"]["message"]
    assert "audit/gap" in [problem["key"] for problem in station.rows("status", status=3)["n3"]["problems"]]
    assert "audit/gap" in node.run("richtfest", "alerts", "list", "--json", check=False).stdout
    node.run("richtfest", "audit", "--acknowledge")
    station.run("audit", status=3)  # root's word is not enough
    station.run("audit", "--only=n3", "--acknowledge")
    station.run("audit")
    node.run("rm", LOG, f"{STATE}/audit.head")
    assert "this workstation has seen" in station.rows("audit", status=3)["n3"]["message"]


def test_the_report_counts_one_month(fleet):
    log = fleet.nodes[2].path(f"{STATE}/events.jsonl")
    events = [("01-31", "backup/crm", "done"), ("02-01", "backup/crm", "done"), ("02-02", "backup/crm", "failed"),
              ("02-02", "backup/crm", "failed"), ("02-03", "backup-test/crm", "done"), ("02-28", "update", "done"),
              ("03-01", "update", "failed")]
    log.write_text("".join(json.dumps({"time": f"2020-{day}T02:00Z", "step": step, "state": state, "message": "full"})
                           + "\n" for day, step, state in events) + log.read_text())
    rows = fleet.station.rows("status", "--month=2020-02", status=3)
    assert rows["n2"]["month"] == {"backups": 1, "backups_failed": 2, "tests": 1, "tests_failed": 0, "updates": 1,
                                   "incidents": [{"time": "2020-02-02", "title": "backup/crm",
                                                  "message": "backup/crm: full"}]}
    assert rows["n1"]["month"]["since"] > "2020-03"


def test_a_node_of_the_last_release_appears(fleet):
    if not os.path.exists(RELEASE_PROGRAM):
        pytest.skip("tests/compat/build_release.sh cb1405d8 has not run")
    fleet.install(4, RELEASE_PROGRAM, "access: null\n")
    row = fleet.station.rows("status", "--key", fingerprint(fleet.key.public), status=3)["n4"]
    assert (row["state"], row["release"], row["drift"], row["admins"]) == ("unhealthy", "0.1.0", None, None)
    assert "disk" in row["problems"][0]["message"]  # a container has no disks
    assert "upgrade it" in fleet.station.rows("plan", status=3)["n4"]["message"]


@pytest.mark.slow
def test_a_node_of_release_0_2_loses_the_admin_but_cannot_vouch(fleet):
    released = str(RELEASE_PROGRAM).replace("cb1405d8", "da8cf7a7")
    if not os.path.exists(released):
        pytest.skip("tests/compat/build_release.sh da8cf7a7 all has not run")
    fleet.install(7, released)
    fleet.share(zone="Asia/Tokyo")
    assert "node.timezone: UTC -> Asia/Tokyo" in fleet.station.run("apply", *YES, "--only=n7").stdout
    assert "upgrade" in fleet.station.rows("remove-admin", "bernd", *YES, "--only=n7", status=3)["n7"]["message"]
    assert fleet.ssh("true", "bernd", 7).returncode == 255
    assert "fleet apply" in fleet.station.run("audit", "--only=n7").stdout

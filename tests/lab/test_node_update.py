# SPDX-License-Identifier: GPL-3.0-or-later
"""`richtfest update` with the image's apt and unattended-upgrades, in containers.

Boot environments are mocked here; test_upkeep.py has the real ones.
"""

import json
import os
import shutil
import time

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.errors import LabMissing
from richtfest_lab.nodes.container_node import STATE, publish_command, running_node
from richtfest_lab.nodes.container_pair import PROFILE, Pair
from richtfest_lab.suite import LOGS

MARK = "/etc/richtfest-before-update"
FRONT = "front: {{switch_url: 'http://127.0.0.1:9/switch'}}"
UPLINK = "/etc/systemd/network/20-uplink.network"
NEW_UPLINK = "network: {uplink: {address: 192.0.2.99/24, gateway: 192.0.2.7}}\n"
ROOTS = f"""#!/bin/sh
case "$1 $2" in
"root list") echo '{{"running": 1, "default": 1}}' ;;
"root snapshot")
    [ ! -e /run/volume-full ] || {{ echo "No space left on device" >&2; exit 3; }}
    echo "$(dpkg-query -Wf '${{Version}}' demo) $(ls {MARK})" >>/run/snapshots
    [ "$3" != --json ] || echo '{{"number": 7, "source": 1}}' ;;
verify-boot*) ;;
*) exec /usr/bin/richtfest "$@" ;;
esac
"""


def prepare(node):
    node.path("/usr/local/bin/richtfest").write_text(ROOTS)
    node.path("/usr/local/bin/richtfest").chmod(0o755)
    node.run(*publish_command("demo", "1"))
    node.run(*publish_command("other", "1", security=False))
    node.run("sh", "-ec", "dpkg -i /srv/*/*.deb; "
             "printf 'deb [trusted=yes] file:/srv/%s ./\\n' security stable >/etc/apt/sources.list")
    age(node)


def age(node):
    node.run("sh", "-ec", "echo 1000000 0 >/run/uptime; mount --bind /run/uptime /proc/uptime")


@pytest.fixture(scope="module")
def bare(program):
    yield from running_node(os.path.join(LOGS, "node-update"), program)


@pytest.fixture(scope="module")
def prepared(bare):
    prepare(bare)
    return bare


@pytest.fixture
def node(prepared):
    prepared.configure("")
    prepared.run("sh", "-c", f"cd /run; rm -f volume-full reboot-required {MARK} {STATE}/update.json; : >snapshots")
    return prepared


def version(node, name="demo"):
    return node.run("dpkg-query", "-Wf", "${Version}", name).stdout


def snapshots(node):
    return node.path("/run/snapshots").read_text().splitlines()


def update(node, *flags):
    return node.run("richtfest", "update", *flags, check=False)


def clock(minutes):
    return time.strftime("%H:%M", time.gmtime(time.time() + 60 * minutes))


@pytest.mark.core
def test_security_updates_and_point_releases_are_installed_after_one_snapshot(node):
    node.daemon("demo", "1d")
    wait_for(lambda: "demo" in node.run("sh", "-c", "cat /proc/[0-9]*/comm", check=False).stdout, "the old program")
    node.run(*publish_command("demo", "2"))
    node.run(*publish_command("other", "2", security=False))
    assert node.json("update", "--check")["pending"] == ["demo", "other"] and version(node, "other") == "1"
    assert node.json("status")["updates"]["pending"] == ["demo", "other"]
    assert "update/held" not in node.json("alerts", "list")
    done = update(node)
    assert done.returncode == 0 and "A reboot is required for demo" in done.stdout, done.stdout
    assert (version(node), version(node, "other"), snapshots(node)) == ("2", "2", [f"1 {MARK}"])
    assert not node.path(MARK).exists() and not node.follow_reboot()
    status = node.json("status")["updates"]
    assert (status["installed"], status["pending"], status["reboot_required"]) == (["demo", "other"], [], ["demo"])
    assert update(node).returncode == 0 and len(snapshots(node)) == 1
    node.run("sh", "-c", "for p in /proc/[0-9]*; do [ $(cat $p/comm) != demo ] || kill ${p#/proc/}; done", check=False)


@pytest.mark.core
def test_a_failed_check_is_shown_and_another_debian_release_is_not_installed(node):
    node.run("env", "CODENAME=sid", *publish_command("other", "9", security=False))
    node.run("mv", "/srv/security", "/srv/away")
    node.configure("updates: {automatic: false}")
    update(node, "--unattended")
    node.run("mv", "/srv/away", "/srv/security")
    assert "Pending updates may be missing" in node.finish("status")[1]
    node.run("rm", "-r", "/var/lib/apt/lists")
    assert update(node).returncode == 0 and version(node, "other") != "9"
    assert "check_error" not in node.json("status")["updates"]
    node.run(*publish_command("other", version(node, "other"), security=False))
    node.run("rm", "-r", "/var/lib/apt/lists")


@pytest.mark.core
def test_new_microcode_needs_a_reboot_whoever_installs_it(node):
    node.run(*publish_command("demo-microcode", "1"))
    node.run("apt-get", "-y", "install", "/srv/security/demo-microcode.deb", check=False)  # it has no boot loader
    assert "the CPU microcode" in node.json("status")["updates"]["reboot_required"]
    node.run("rm", "/run/richtfest/microcode-updated")


@pytest.mark.core
def test_a_running_cluster_stack_is_left_alone_by_the_nightly_update_and_by_apt(node):
    """Only the stack's marker is set here; test_maintenance.py has the real one."""
    node.run(*publish_command("corosync-demo", "1"))
    node.run("sh", "-ec", "dpkg -i /srv/security/corosync-demo.deb; mkdir -p /run/richtfest-ha; "
             "touch /run/richtfest-ha/started")
    node.run(*publish_command("corosync-demo", "2"))
    node.run(*publish_command("demo", "2.5"))
    node.configure(f'updates: {{at: "{clock(-5)}"}}')
    done = update(node, "--unattended")
    assert (done.returncode, version(node), version(node, "corosync-demo")) == (0, "2.5", "1"), done.stdout
    alerts = node.json("alerts", "list")
    assert "corosync-demo" in alerts["update/stack"] and "update/held" not in alerts
    done = node.run("apt-get", "-y", "install", "corosync-demo", check=False)
    assert done.returncode and "cluster maintain" in done.stdout and version(node, "corosync-demo") == "1", done.stdout
    node.run("rm", "-r", "/run/richtfest-ha")
    assert update(node).returncode == 0 and version(node, "corosync-demo") == "2"
    assert "update/stack" not in node.json("alerts", "list")


@pytest.mark.core
def test_an_automatic_run_does_not_change_the_uplink_under_a_running_watchdog(node):
    working = "[Match]\nName=uplink\n[Network]\nAddress=192.0.2.1/24\nGateway=192.0.2.7\n"
    node.path(UPLINK).write_text(working)
    node.path("/run/sbd.pid").touch()
    node.configure(NEW_UPLINK)
    done = node.run("richtfest", "apply", "--node", "--unattended", check=False)
    assert done.returncode == 2 and "could reset this cluster member" in node.path(f"{STATE}/events.jsonl").read_text()
    assert node.path(UPLINK).read_text() == working
    node.run("rm", UPLINK, "/run/sbd.pid", f"{STATE}/last_run.json")


@pytest.mark.core
def test_reboot_refuses_a_degraded_array_unless_forced(node):
    node.path("/sys/block/md127/md/degraded").write_text("1\n")
    done = node.run("richtfest", "reboot", check=False)
    assert done.returncode == 2 and "degraded" in done.stdout and not node.follow_reboot(), done.stdout
    done = node.run("richtfest", "reboot", "--force", check=False)
    assert node.follow_reboot(), done.stdout
    node.path("/sys/block/md127/md/degraded").write_text("0\n")
    age(node)


@pytest.mark.long
def test_nothing_is_installed_without_a_snapshot_or_an_archive(node):
    before = version(node)
    node.run(*publish_command("demo", "3"))
    node.path("/run/volume-full").touch()
    done = update(node)
    assert done.returncode == 3 and "the snapshot failed" in done.stdout and version(node) == before
    node.run("mv", "/srv/security", "/srv/away")
    done = update(node)
    node.run("mv", "/srv/away", "/srv/security")
    assert done.returncode == 3 and "cannot fetch the package lists" in node.json("alerts", "list")["update"]


@pytest.mark.long
def test_a_failed_update_names_its_snapshot_and_is_completed_later(node):
    node.run(*publish_command("demo", "4", "test -e /run/repaired"))
    done = update(node, "--reboot")
    assert done.returncode == 3 and "root rollback 7" in done.stdout and not node.follow_reboot()
    assert "error processing package demo" in done.stdout
    node.path("/run/repaired").touch()
    done = update(node)
    assert done.returncode == 0 and len(snapshots(node)) == 1, done.stdout
    assert node.run("dpkg", "--audit").stdout == "" and "update" not in node.json("alerts", "list")


@pytest.mark.long
def test_the_timer_follows_the_schedule_and_pauses_after_a_rollback(node):
    node.run(*publish_command("demo", "5"))
    for settings in (f'{{at: "{clock(60)}"}}', f'{{at: "{clock(-5)}", automatic: false}}'):
        node.configure(f"updates: {settings}")
        assert update(node, "--unattended").stdout == ""
    node.configure(f'updates: {{at: "{clock(-5)}"}}')
    node.run("sh", "-c", f"echo 1 >{MARK}")
    assert update(node, "--unattended").stdout == "" and "update/paused" in node.json("alerts", "list")
    node.path(MARK).unlink()
    assert update(node, "--unattended").returncode == 0 and version(node) == "5"
    assert update(node, "--unattended").stdout == ""


@pytest.mark.long
def test_reboots_happen_only_in_the_window_and_with_healthy_arrays(node):
    def reboots(start, end):
        node.configure(f'updates: {{automatic: false, window: "{clock(start)}-{clock(end)}"}}')
        done = update(node, "--unattended")
        rebooted = node.follow_reboot()
        assert rebooted or done.returncode == 0, done.stdout
        return rebooted

    assert not reboots(-5, 60)
    node.path("/run/reboot-required").touch()
    assert not reboots(60, 120)
    node.path("/sys/block/md127/md/degraded").write_text("1\n")
    assert not reboots(-5, 60) and "degraded" in node.json("status")["updates"]["postponed"]
    node.path("/sys/block/md127/md/degraded").write_text("0\n")
    assert reboots(-5, 60)
    age(node)
    node.path("/run/uptime").write_text("120 0\n")
    node.path("/run/reboot-required").touch()
    assert not reboots(-5, 60)  # it has booted in this window
    node.path("/run/uptime").write_text("1000000 0\n")


@pytest.fixture
def pair(program):
    folder = os.path.join(LOGS, "cluster-update")
    shutil.rmtree(folder, ignore_errors=True)
    with Pair() as made:
        try:
            made.form(folder, program, PROFILE.replace("cluster:\n", f"cluster:\n  {FRONT}\n"))
        except LabMissing as missing:
            pytest.skip(str(missing))
        for member in made.nodes:
            prepare(member)
            member.run(*publish_command("demo", "2"))
        yield made
    shutil.rmtree(folder)


@pytest.mark.long
def test_cluster_members_take_turns_and_stop_at_a_broken_one(pair):
    pair.n1.run("systemctl", "stop", "ssh.service")
    done = update(pair.n1)
    assert done.returncode == 3 and "unhealthy after the update" in done.stdout, done.stdout
    done = update(pair.n2)
    assert done.returncode == 2 and "n1 is updating or has not recovered" in done.stdout and version(pair.n2) == "1"
    assert not pair.n2.path(f"{STATE}/update-turn.json").exists()
    pair.n1.run("systemctl", "start", "ssh.service")
    assert update(pair.n1).returncode == 0
    assert update(pair.n2).returncode == 0 and version(pair.n2) == "2"
    assert "postponed" not in json.loads(pair.n2.path(f"{STATE}/update.json").read_text())


@pytest.mark.core
@pytest.mark.slow
def test_the_turn_outlasts_a_reboot_and_a_kill_until_the_member_has_recovered(pair):
    turn = f"{STATE}/update-turn.json"
    pair.n1.path(MARK).write_text("1\n")  # a deliberate rollback, which blocks nobody
    pair.n1.run("systemctl", "mask", "--now", "richtfest-rejoin.service")
    done = pair.n1.run("richtfest", "reboot", check=False)
    assert pair.n1.follow_reboot(), done.stdout
    assert pair.n2.bundle()["leader"] == "n2"  # and so has the front role
    done = pair.n2.run("richtfest", "reboot", check=False)
    assert done.returncode == 2 and "n1 is updating" in done.stdout and not pair.n2.follow_reboot(), done.stdout
    pair.n2.path(UPLINK).write_text("[Match]\nName=none\n")
    pair.n2.path("/run/new.yaml").write_text(pair.n2.path(f"{STATE}/profile.yaml").read_text() + NEW_UPLINK)
    pair.n2.run("install", "-D", "/dev/null", "/run/richtfest-ha/started")
    done = pair.n2.run("richtfest", "apply", "/run/new.yaml", check=False)
    assert done.returncode == 2 and "changes the uplink" in done.stdout and "n1 is updating" in done.stdout, done.stdout
    pair.n2.run("rm", UPLINK, "/run/richtfest-ha/started")
    pair.n1.run("sh", "-ec", "systemctl unmask richtfest-rejoin.service; systemctl start richtfest-rejoin.service")
    wait_for(lambda: not pair.n1.path(turn).exists(), "n1 to pass the turn on")

    done = pair.n2.run("richtfest", "cluster", "maintain", "--", "sh", "-c",
                       "richtfest reboot; systemctl stop ssh; kill -KILL $PPID", check=False)
    assert "another command is maintaining" in done.stdout, done.stdout
    wait_for(lambda: "SSH is not running" in pair.n2.path(turn).read_text(), "the reason")
    assert pair.n1.run("richtfest", "cluster", "maintain", "true", check=False).returncode == 2
    pair.n2.run("systemctl", "start", "ssh")
    wait_for(lambda: not pair.n2.path(turn).exists(), "n2 to pass the turn on")
    assert pair.n1.run("richtfest", "cluster", "maintain", "false", check=False).returncode == 3
    assert not pair.n1.path(turn).exists()

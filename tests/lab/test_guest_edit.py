# SPDX-License-Identifier: GPL-3.0-or-later
"""The commands that edit the profile, and the plan's account of a change, on a container node."""

import json
import time

import pytest
import yaml

from richtfest_lab.benches.container import wait_for
from richtfest_lab.nodes.backup_node import HALT
from richtfest_lab.nodes.container_node import STATE
from richtfest_lab.nodes.pooled_site import richtfest
from richtfest_lab.operations import recovery_site

COMMENT = "# Grüße: this line stays\n"


@pytest.fixture(scope="module")
def node(program, tmp_path_factory):
    with recovery_site.opened(tmp_path_factory.mktemp("edit"), program, {"box": recovery_site.guest()}, alone=True,
                              with_pool=()) as site:
        with site.nodes[1].path(f"{STATE}/profile.yaml").open("a") as profile:
            profile.write(COMMENT)
        yield site.nodes[1]


def stored(node):
    return node.path(f"{STATE}/profile.yaml").read_text()


def document(node, words):
    return json.loads(node.run("sh", "-c", f"richtfest {words} --json 2>/dev/null", check=False).stdout)


def steps_left(node):
    return [step["id"] for step in document(node, f"plan {STATE}/profile.yaml") if not step["done"]]


def edit(node, words):
    said = richtfest(node, f"{words} --yes")
    assert steps_left(node) == []
    return said


def problems(node, name="box"):
    return {one["key"]: one["message"] for one in document(node, "status")["problems"] if name in one["key"]}


def defined(node, path):
    return node.virsh("dumpxml", "--inactive", "--xpath", f"//{path}", "box")


@pytest.mark.core
def test_less_retention_is_planned_and_needs_confirmation(node):
    before = stored(node)
    node.path("/root/new.yaml").write_text(richtfest(node, "profile set backup.keep.daily=1 --print"))
    said = richtfest(node, "plan /root/new.yaml")
    assert "backup.keep.daily: 7 (default) -> 1" in said and "deletes older backups" in said
    assert "Nothing to do" not in said and "deletes older" in document(node, "plan /root/new.yaml")[0]["destroys"]
    for option, answer in (("--yes", ""), ("", "y\n"), ("--accept-risks --yes --replaces 00", "")):
        done = node.run("sh", "-c", f"richtfest profile set backup.keep.daily=1 {option}", input=answer, check=False)
        assert done.returncode == 2 and stored(node) == before
    richtfest(node, "apply /root/new.yaml")  # scripts are not asked
    edit(node, "profile set backup.keep=")
    assert stored(node) == before


@pytest.mark.core
def test_a_profile_that_changes_during_the_question_is_not_overwritten(node):
    asking = node.spawn("richtfest", "guest", "set", "box", "weight=300")
    next(line for line in asking.stdout if "Set resource limits" in line)
    edit(node, "guest set box weight=200")
    assert "has changed meanwhile" in asking.communicate("y\n")[0] and asking.returncode == 2
    assert "weight: 200" in stored(node) and "200" in defined(node, "cputune")


@pytest.mark.core
def test_a_change_by_hand_is_reported_and_undone_or_kept(node):
    by_hand = "setmaxmem box 256M --config; setmem box 256M --config"
    node.virsh(by_hand)
    assert "guest set box memory=256MiB" in problems(node)["watch/box/drift"]
    richtfest(node, "apply --node --unattended")
    assert "262144" in defined(node, "memory")
    refused = richtfest(node, "guest set box settings.clock=local --yes", check=False)
    assert "guests[box].memory: 256 MiB -> 128 MiB" in refused and "add --accept-risks" in refused
    richtfest(node, "apply --node")
    assert "131072" in defined(node, "memory") and not problems(node)
    node.virsh(by_hand)
    edit(node, "guest set box memory=256MiB")
    assert "262144" in defined(node, "memory") and not problems(node)


@pytest.mark.core
def test_a_stopped_guest_stays_off_without_alerts_and_is_backed_up(node):
    edit(node, "guest set box state=stopped")
    for words in ("apply --node", "watch-guests", "watch-guests", "watch-guests", "backup run box"):
        richtfest(node, words)
    assert node.virsh("domstate", "box") == "shut off" and "box" not in node.virsh("list", "--all", "--autostart")
    (guest,) = document(node, "status")["guests"]["guests"]
    assert guest["stopped"] and not guest["healthy"] and not problems(node)

    assert "next apply shuts box down" in richtfest(node, "guest start box")
    assert "state=running" in problems(node)["watch/box/drift"]
    richtfest(node, "guest shutdown box --force")
    richtfest(node, "apply --node --unattended")
    node.path(f"{STATE}/profile.yaml").write_text(richtfest(node, "guest set box state= --print"))
    richtfest(node, "apply --node --unattended")
    assert node.virsh("domstate", "box") == "running" and "box" in node.virsh("list", "--all", "--autostart")


@pytest.mark.core
def test_resize_and_clone_update_the_profile(node):
    richtfest(node, "guest resize box 2GiB")
    richtfest(node, "guest resize box 3GiB --disk 2")
    assert "disk: 2GiB, data_disks: [{size: 3GiB}]" in stored(node) and steps_left(node) == []
    before = stored(node)
    assert "cannot remove the disk" in richtfest(node, "guest set box data_disks= --yes --accept-risks", check=False)
    assert "cannot add" in richtfest(node, "guest clone box Not_A_Name", check=False) and stored(node) == before
    node.virsh("setmaxmem box 512M --config; setmem box 512M --config")
    preview = document(node, "guest clone box twin --dry-run")
    assert "name: twin" in preview["text"] and stored(node) == before
    assert not any(step.get("destroys") for step in preview["steps"]), "cloning keeps a change by hand"
    richtfest(node, "guest clone box twin")
    richtfest(node, "apply --node")
    assert node.virsh("domstate", "twin") == "running" and steps_left(node) == []
    richtfest(node, "guest shutdown twin --force")
    assert "guest delete twin" in edit(node, "guest remove twin --accept-risks") and stored(node) == before
    assert "still has its disks" in richtfest(node, "guest clone box twin", check=False) and stored(node) == before
    assert stored(node).endswith(COMMENT)


@pytest.mark.core
def test_a_clone_is_not_public_but_keeps_the_allowed_sources(node):
    before = stored(node)
    public = "public: {address: 203.0.113.25, dns_name: mail.test.example, ports: [tcp/25], from: [198.51.100.77]}"
    node.path(f"{STATE}/profile.yaml").write_text(before.replace("name: box,", f"name: box, {public},"))
    try:
        guests = yaml.safe_load(document(node, "guest clone box copy --dry-run")["text"])["guests"]
    finally:
        node.path(f"{STATE}/profile.yaml").write_text(before)
    assert guests[0]["public"]["ports"] == ["tcp/25"] and guests[-1]["public"] == {"from": ["198.51.100.77"]}


@pytest.mark.core
def test_a_guest_starts_after_another_and_an_edit_does_not_wait_for_an_unhealthy_one(node):
    before = stored(node)
    richtfest(node, "guest clone box db")
    edit(node, "guest set box start_after=db")
    assert node.virsh("list", "--autostart", "--name").split() == ["db"]
    assert "circular dependency" in richtfest(node, "guest set db start_after=box --yes", check=False)
    node.virsh("destroy box; destroy db")
    events = [(one.get("step"), one["state"]) for one in map(json.loads, node.run(
        "sh", "-c", "richtfest apply --node --json 2>/dev/null").stdout.splitlines())]
    assert max(index for index, event in enumerate(events) if event[0] == "health/db") < events.index(
        ("start/box", "started"))

    node.path(f"{STATE}/profile.yaml").write_text(
        richtfest(node, "guest set db settings.health=tcp settings.port=81 --print"))
    time.sleep(1)  # the records have whole seconds
    for check, weight in (("status", "300"), ("watch-guests", "")):
        richtfest(node, check, check=False)
        said = node.run("timeout", "100", "richtfest", "guest", "set", "box", f"weight={weight}", "--yes").stdout
        assert "db was unhealthy at its last check" in said and "the profile is applied" not in said
    assert "db was unhealthy" not in edit(node, "guest set db settings.health=running settings.port=")
    richtfest(node, "guest shutdown db --force")
    edit(node, "guest remove db --accept-risks")
    richtfest(node, "guest delete db --with-its-disk")
    assert stored(node) == before.replace(", weight: 200", "") and "box" in node.virsh("list", "--autostart")


@pytest.mark.core
def test_a_guest_has_its_own_schedule(node):
    def backups():
        richtfest(node, "backup due")
        return sum(backup.get("guest") == "box" for backup in document(node, "backup list"))

    earlier = time.strftime("%H:%M", time.gmtime(time.time() - 8 * 3600))
    edit(node, f"profile set backup.every=24h backup.at={earlier}")
    count, record = backups(), node.path(f"{STATE}/backup/jobs/backup.box.json")
    last = json.loads(record.read_text())
    last["success"]["time"] -= 2 * 3600
    record.write_text(json.dumps(last))
    assert backups() == count
    edit(node, "guest set box backup.every=1h")
    assert backups() == count + 1


@pytest.mark.core
def test_a_new_guest_warns_of_kept_disks_and_open_ports_and_must_fit(node):
    def risks(words):
        return {change.get("risk") for change in document(node, words)["steps"][0]["changes"]} - {None}

    assert risks("guest add web --recipe custom memory=128MiB") == set()
    assert "Update the guest network" in richtfest(node, "guest add web --recipe custom memory=128MiB --dry-run")
    assert risks("guest add web --recipe custom memory=128MiB open=all") == {"widens-access"}
    assert risks("profile set backup.repository=/srv/other") == {"ends-backups"}
    assert document(node, "guest set box memory=4TiB")["errors"][0]["key"] == "guests[0].memory"
    node.path("/root/hung.raw").write_bytes(HALT.ljust(1 << 20, b"\0"))
    add = "guest add hung --recipe custom --like /root/hung.raw --like /root/data memory=128MiB settings.health=running"
    richtfest(node, f"{add} settings.firmware=bios --yes")
    richtfest(node, "guest import hung /root/hung.raw /root/data")
    richtfest(node, "apply --node")
    command = node.spawn("richtfest", "guest", "reboot", "hung")  # this guest ignores the power button
    assert "--force' cuts its power" in command.stdout.readline()
    node.run("timeout", "120", "richtfest", "guest", "shutdown", "hung", "--force")
    assert "another command is cutting its power" in command.communicate()[0]
    assert node.virsh("domstate", "hung") == "shut off"
    richtfest(node, "guest start hung")
    command = node.spawn("richtfest", "guest", "remove", "hung", "--yes", "--accept-risks")
    next(line for line in command.stdout if "Shut down hung" in line)
    wait_for(lambda: "hung" not in stored(node), "the edited profile")
    node.run("timeout", "120", "richtfest", "guest", "shutdown", "hung", "--force")
    assert "another command is cutting its power" in command.communicate()[0]
    assert node.virsh("domstate", "hung") == "shut off" and steps_left(node) == []
    assert "disk 2 of hung" in richtfest(node, "guest add hung --recipe custom --yes --accept-risks", check=False)
    assert "hung" not in stored(node)
    assert risks(add) == {"reuses-disks"}
    richtfest(node, "guest delete hung --with-its-disk")
    assert risks(add) == set()


@pytest.mark.core
def test_a_device_that_was_added_by_hand_is_reported(node):
    def added():
        return document(node, "status --recorded")["guests"]["guests"][0].get("added_devices")

    assert added() is None
    node.virsh("attach-interface", "box", "network", "guests", "--mac", "52:54:00:00:00:09", "--config")
    assert "the NIC 52:54:00:00:00:09" in added()

# SPDX-License-Identifier: GPL-3.0-or-later
"""`richtfest fleet backup` and a former admin's backup password, with one node in a container."""

import json

import pytest

from richtfest_lab.nodes.container_node import STATE
from richtfest_lab.nodes.fleet_site import OWN, PROFILE
from richtfest_lab.nodes.pooled_site import mount_xfs
from test_fleet import YES, opened

pytestmark = pytest.mark.core
WRITING, DRILL = "backup: {repository: /mnt/b}\n", "backup: {repository: /mnt/b, read_only: true}\n"


@pytest.fixture(scope="module")
def formed(program):
    with opened("fleet-backup", program, (1,)) as made:
        mount_xfs(made.nodes[1], "/mnt")
        yield made


def apply(fleet, section):
    fleet.file(1).write_text(OWN.format(1) + section)
    fleet.station.run("apply", *YES)


@pytest.fixture
def fleet(formed):
    apply(formed, WRITING)
    return formed


def alerts(fleet):
    listed = json.loads(fleet.nodes[1].run("richtfest", "alerts", "list", "--json", check=False).stdout)
    return [key for key in listed if key.startswith("backup-key/")]


def test_a_node_without_a_backup_password_replaces_its_other_secrets(fleet):
    """First, because a backup creates the password."""
    assert "backup login" not in fleet.nodes[1].run("richtfest", "admin", "revoke", "--yes", "carla").stdout


def test_a_guest_without_a_backup_fails_its_node(fleet):
    stored = fleet.nodes[1].path(PROFILE)
    stored.write_text(stored.read_text() + "guests: [{name: web, recipe: debian}]\n")
    assert "web is not backed up" in fleet.station.rows("backup", *YES, status=3)["n1"]["message"]


def test_a_password_that_a_drill_has_kept_is_replaced_later(fleet):
    def remove():
        return fleet.station.rows("remove-admin", "bernd", *YES, "--replace-secrets")["n1"]

    fleet.station.run("backup", *YES)
    apply(fleet, DRILL)
    assert "backup password" in " ".join(remove()["warnings"]) and alerts(fleet) == ["backup-key/unchanged"]
    assert remove()["result"] == "unchanged"
    apply(fleet, WRITING)
    assert remove()["result"] == "done" and alerts(fleet) == ["backup-key/old"]
    assert "still works" in " ".join(fleet.station.rows("backup", *YES)["n1"]["warnings"])
    apply(fleet, "")
    assert alerts(fleet) == ["backup-key/old"]


def test_the_alert_lasts_until_every_repository_has_lost_the_old_password(fleet):
    def log_in():
        return node.run("sh", "-ec", "richtfest state export >/dev/null; richtfest backup login </dev/null").stdout

    node = fleet.nodes[1]
    apply(fleet, "backup: {repository: /mnt/b, copy: {repository: /mnt/c}}\n")
    node.run("sh", "-ec", f"richtfest backup run; richtfest backup copy; cp {STATE}/ca/backup/password /run/old")
    node.run("mv", "/mnt/c", "/mnt/away")
    assert "no repository" in node.run("richtfest", "admin", "revoke", "--yes", "carla", check=False).stdout
    node.run("mv", "/mnt/away", "/mnt/c")
    node.run("sh", "-ec", "richtfest admin revoke --yes carla; mv /mnt/c /mnt/away")
    assert "/mnt/c" in log_in() and alerts(fleet) == ["backup-key/old"]
    node.run("sh", "-ec", "rm -r /mnt/c; mv /mnt/away /mnt/c")
    log_in()
    assert not alerts(fleet)
    assert "wrong password" in node.run("restic", "-r/mnt/c", "-p/run/old", "snapshots", check=False).stdout
    node.run("mount", "--bind", "/run/old", f"{STATE}/ca/backup/password")
    reused = alerts(fleet)
    node.run("umount", f"{STATE}/ca/backup/password")
    assert reused == ["backup-key/unchanged"]


def test_a_rotation_that_release_0_2_has_begun_is_finished(fleet):
    node = fleet.nodes[1]
    node.run("sh", "-ec", "richtfest backup run; richtfest admin revoke --yes carla; richtfest state export")
    record = node.path(f"{STATE}/ca/backup/retired.json")
    record.write_text(json.dumps(dict.fromkeys(json.loads(record.read_text()), True)))
    node.run("richtfest", "backup", "login", input="")
    assert not alerts(fleet) and len(node.run("ls", "/mnt/b/keys").stdout.split()) == 1


def test_a_backup_to_a_damaged_repository_fails(fleet):
    fleet.nodes[1].run("sh", "-ec", "richtfest backup run; rm /mnt/b/data/*/*; ! richtfest backup check")
    assert "missing or unreadable" in fleet.station.rows("backup", *YES, status=3)["n1"]["message"]


def test_a_tmpfs_is_no_backup_storage(fleet):
    node = fleet.nodes[1]
    node.run("mount", "-t", "tmpfs", "none", "/mnt")
    try:
        assert "own file systems" in node.run("richtfest", "backup", "run", check=False).stdout
    finally:
        node.run("umount", "/mnt")

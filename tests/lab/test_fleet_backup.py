# SPDX-License-Identifier: GPL-3.0-or-later
"""`richtfest fleet backup` and a former admin's backup password, with one node in a container."""

import json

import pytest

from richtfest_lab.nodes.fleet_site import OWN, PROFILE
from test_fleet import YES, opened

pytestmark = pytest.mark.core
WRITING, DRILL = "backup: {repository: /mnt/b}\n", "backup: {repository: /mnt/b, read_only: true}\n"


@pytest.fixture(scope="module")
def formed(program):
    with opened("fleet-backup", program, (1,)) as made:
        made.nodes[1].run("mount", "-t", "tmpfs", "-o", "size=50m", "none", "/mnt")
        yield made


def apply(fleet, section):
    fleet.file(1).write_text(OWN.format(1) + section)
    fleet.station.run("apply", *YES)


@pytest.fixture
def fleet(formed):
    apply(formed, WRITING)
    return formed


def test_a_guest_without_a_backup_fails_its_node(fleet):
    stored = fleet.nodes[1].path(PROFILE)
    stored.write_text(stored.read_text() + "guests: [{name: web, recipe: debian}]\n")
    assert "web is not backed up" in fleet.station.rows("backup", *YES, status=3)["n1"]["message"]


def test_a_password_that_a_drill_has_kept_is_replaced_later(fleet):
    def alerts():
        listed = json.loads(fleet.nodes[1].run("richtfest", "alerts", "list", "--json", check=False).stdout)
        return [key for key in listed if key.startswith("backup-key/")]

    def remove():
        return fleet.station.rows("remove-admin", "bernd", *YES, "--replace-secrets")["n1"]

    fleet.station.run("backup", *YES)
    apply(fleet, DRILL)
    assert "backup password" in " ".join(remove()["warnings"]) and alerts() == ["backup-key/unchanged"]
    assert remove()["result"] == "unchanged"
    apply(fleet, WRITING)
    assert remove()["result"] == "done" and alerts() == ["backup-key/old"]
    assert "still works" in " ".join(fleet.station.rows("backup", *YES)["n1"]["warnings"])
    apply(fleet, "")
    assert alerts() == ["backup-key/old"]

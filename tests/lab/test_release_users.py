# SPDX-License-Identifier: GPL-3.0-or-later
"""Today's program and domain controller take over a release's list of user changes (tests/compat/stored.py)."""

import json
import os
import re
import subprocess

import pytest

from richtfest_lab.guests.domain import Domain
from richtfest_lab.guests.managed import Manager
from richtfest_lab.nodes.container_node import STATE
from richtfest_lab.suite import LOGS
from tests.compat import stored

pytestmark = pytest.mark.core
LIST = f"{STATE}/ca/revocations.local"
DOMAIN_SID = r"S-1-5-21-\d+-\d+-\d+"


@pytest.fixture
def domain():
    with Domain(os.path.join(LOGS, "release-users")) as made:
        yield made.found()


@pytest.mark.parametrize("archive", stored.archives(stored.USERS), ids=lambda path: path.parent.name)
def test_a_restored_controller_repeats_the_releases_changes(archive, domain, program, tmp_path):
    """A new domain stands for a backup from before the first change, so the list is given that domain's SID."""
    subprocess.run(["tar", "-xzf", archive, "-C", tmp_path], check=True)
    own_sid = re.search(DOMAIN_SID, domain.dc.account("find", name="Administrator")["sid"])[0]
    changes, listed = (re.sub(DOMAIN_SID, own_sid, (tmp_path / name).read_text())
                       for name in (f"node{LIST}", "listed.json"))
    provisioned = {user["name"] for user in domain.dc.account("list")["users"]}
    manager = Manager(domain, program)
    manager.node.run("install", "-D", "-m", "600", "/dev/stdin", LIST, input=changes)
    assert manager.catch_up() == {}

    users, released = manager.users(), json.loads(listed)
    groups = {group["name"]: group for group in manager.json("group", "list")["groups"]}
    assert users.keys() == {user["name"] for user in released["user"]}
    for user in released["user"]:
        if user["name"] in provisioned:
            del user["id"]  # the new domain has chosen its own GUID
        assert users[user["name"]].items() >= user.items()
    assert groups.keys() == {group["name"] for group in released["group"]}
    for group in released["group"]:
        assert groups[group["name"]].items() >= group.items()
    assert (users["aneumann"]["surname"], sorted(users["aneumann"]["groups"])) == ("Neumann", ["office", "sales"])
    (retired,) = (name for name, user in users.items() if user["retired"])
    assert retired.startswith("dora.") and users[retired]["id"] != users["dora"]["id"]
    assert [users[name]["disabled"] for name in (retired, "cweber", "dora", "bernd")] == [True, True, False, False]

    assert "now called aneumann" in manager.run("user", "retire", "anna", status=64)
    manager.run("user", "enable", "cweber")
    assert not manager.users()["cweber"]["disabled"]

# SPDX-License-Identifier: GPL-3.0-or-later
"""A domain controller stops during the first boot of a member, on a container node with native guests."""

import json
import os

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.native.bench import add_images, run_natively
from richtfest_lab.nodes.container_node import running_node
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.long
RECIPE = "/usr/share/richtfest/recipes/tryton/recipe.yaml"
DC = {"name": "dc1", "recipe": "active-directory", "cores": 1, "settings": {"realm": "AD.TEST.EXAMPLE"}}
CRM = {"name": "crm", "recipe": "tryton", "cores": 1, "memory": "2 GB", "directory": "dc1",
       "settings": {"host": "crm.test.example"}}
OTHER = {"name": "other", "recipe": "debian"}


@pytest.fixture
def node(program):
    def prepare(node):
        run_natively(node, [guest["name"] for guest in (DC, CRM, OTHER)])
        add_images(node, program, [guest["recipe"] for guest in (DC, CRM, OTHER)])

    yield from running_node(os.path.join(LOGS, "lost-controller"), program, prepare)


def configure(node, *guests):
    node.configure(f"access: {{tls: own}}\nguests: {json.dumps(guests)}\n")


def apply_and_lose_the_controller(node):
    """Returns the exit status and the failed steps."""
    failed = set()
    with node.spawn("richtfest", "apply", "--node", "--json") as process:
        for line in process.stdout:
            print(line, end="")
            event = json.loads(line)
            if (event.get("step"), event["state"]) == ("start/crm", "done"):
                node.virsh("destroy", "dc1")
            if event.get("step") and event["state"] == "failed":
                failed.add(event["step"])
    return process.returncode, failed


def guests(node):
    return {guest["name"]: guest for guest in node.json("status")["guests"]["guests"]}


def healthy(node):
    return {name for name, guest in guests(node).items() if guest["healthy"]}


def provisioning(node):
    return next(probe["words"] for probe in guests(node)["crm"]["probes"] if probe["probe"] == "provisioned")


def test_the_member_names_the_controller_and_finishes_when_it_is_back(node):
    configure(node, DC)
    assert node.finish("apply", "--node")[0] == 0
    recipe = node.path(RECIPE).read_text()
    node.path(RECIPE).write_text(recipe.replace("seconds: 900", "seconds: 15"))
    configure(node, DC, CRM, OTHER)

    assert apply_and_lose_the_controller(node) == (3, {"health/crm"})
    assert healthy(node) == {"other"}
    wait_for(lambda: "waiting for" in provisioning(node), "the member to need its controller", pause=2)
    assert "waiting for domain controller dc1.ad.test.example" in provisioning(node)

    node.path(RECIPE).write_text(recipe)
    assert node.finish("apply", "--node")[0] == 0
    assert healthy(node) == {"dc1", "crm", "other"}

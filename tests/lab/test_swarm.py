# SPDX-License-Identifier: GPL-3.0-or-later
"""The recipe `swarm` on a node in a container, with two guests that are emulated for the routing mesh.
The tests are one story."""

import hashlib
import json
import os

import pytest

from rehearsal_swarm import HOST, answers, guests
from richtfest_lab.benches.container import wait_for
from richtfest_lab.clients import web
from richtfest_lab.clients.visitor import under_load
from richtfest_lab.native.bench import add_images
from richtfest_lab.network.registry import registry
from richtfest_lab.network.relay import relay
from richtfest_lab.nodes.container_node import ADDRESS, STATE, running_node
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.long
NODE = "network: {guests: {subnet: 10.20.0.0/24}}\naccess: {tls: own}\n"


def apply(node, entries):
    node.configure(f"{NODE}guests: {json.dumps(entries)}\n")
    return node.finish("apply", "--node")


def applied(node, entries):
    status, output = apply(node, entries)
    assert status == 0, output
    return output


def docker(node, *words):
    return node.in_guest("app1", "/usr/bin/docker", *words).stdout.strip()


def failing(node):
    found = json.loads(node.run("sh", "-c", "richtfest status --json 2>/dev/null", check=False).stdout)
    return {f"{guest['name']}/{probe['probe']}": probe["words"] for guest in found["guests"]["guests"]
            for probe in guest["probes"] if probe["state"] != "ok"}


def warning(node):
    return json.loads(node.in_guest("app1", "/usr/lib/richtfest/guest-health", "condition").stdout)["warning"]


@pytest.fixture(scope="module")
def empty(program):
    yield from running_node(os.path.join(LOGS, "swarm"), program)


@pytest.fixture(scope="module")
def node(empty, program):
    add_images(empty, program, ["swarm"])
    applied(empty, [{"name": "waits", "recipe": "custom", "settings": {"health": "running"}}])  # creates the CA
    with registry(empty):
        empty.first_run = applied(empty, guests("v1"))
        yield empty


@pytest.fixture(scope="module")
def site(node):
    with relay(node.world, ADDRESS, 443) as port:
        yield web.Site(HOST, port, node.stored(f"{STATE}/ca/ca.pem"))


def test_the_stack_has_its_secret_and_no_log_has_that_or_the_token(node, site):
    (delivery,) = node.json("secrets", "show", "app1")
    password = node.key.decrypt(delivery["age"]).split()[-1]
    assert site.ask("GET", "/digest").text.split()[0] == hashlib.sha256(password.encode()).hexdigest()
    assert site.ask("GET", "/page.txt").text == "Grüße from v1"
    logs = node.first_run + node.journal() + "".join(
        node.in_guest(name, "/usr/bin/journalctl", "--output=cat").stdout for name in ("app1", "app2"))
    assert "deploying the stack" in logs and password not in logs and "SWMTKN" not in logs
    assert "Join app2" not in node.run("richtfest", "plan", f"{STATE}/profile.yaml", check=False).stdout
    assert failing(node) == {}


def test_no_request_fails_during_a_rolling_update(node, site):
    with under_load(lambda: answers(site), 2) as seen:
        applied(node, guests("v2"))
    assert {answer.split()[0] for answer in seen} == {"v1", "v2"}
    assert answers(site) == {"v2 app1", "v2 app2"} and site.ask("GET", "/page.txt").text == "Grüße from v2"


def test_a_crashing_update_is_rolled_back_and_reported(node, site):
    status, output = apply(node, guests("crashes"))
    assert status != 0 and "the last update of service web was rolled back" in output
    assert {answer.split()[0] for answer in answers(site)} == {"v2"}
    assert "was rolled back" in failing(node)["app1/services"] and "was rolled back" in warning(node)
    applied(node, guests("v2"))
    assert failing(node) == {} and warning(node) is None


def test_a_worker_that_the_manager_has_forgotten_is_unhealthy_and_joins_again(node):
    docker(node, "node", "rm", "--force", "app2")
    assert "app2 has not joined" in failing(node)["app2/member of the swarm"]
    applied(node, guests("v2"))
    assert docker(node, "node", "ls", "--format={{.Hostname}}={{.Status}}").split() == ["app1=Ready", "app2=Ready"]


def test_the_stack_survives_a_killed_worker_which_can_then_be_removed(node, site):
    docker(node, "service", "update", "--force", "--detach", "app_web")
    wait_for(lambda: answers(site) == {"v2 app1", "v2 app2"}, "a task on each guest", 900, 5)
    node.virsh("destroy", "app2")
    wait_for(lambda: answers(site) == {"v2 app1"}, "the manager to serve alone", pause=5)
    assert "app2 is down" in failing(node)["app1/workers"] and "app2 is down" in warning(node)
    token = docker(node, "swarm", "join-token", "--quiet", "worker")
    applied(node, guests("v2")[:1])
    assert docker(node, "node", "ls", "--format={{.Hostname}}") == "app1" and failing(node) == {}
    assert docker(node, "swarm", "join-token", "--quiet", "worker") != token

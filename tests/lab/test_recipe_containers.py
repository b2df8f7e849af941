# SPDX-License-Identifier: GPL-3.0-or-later
"""The recipe `containers` as a native guest: a container that is built there answers at its public hostname."""

import json

import pytest

from richtfest_lab.guests import compose_sample
from richtfest_lab.nodes.application import application
from richtfest_lab.nodes.container_node import STATE

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def guest(program):
    yield from application(program, "containers")


def page(guest, path):
    answer = guest.site(compose_sample.HOST).ask("GET", path)
    assert answer.status == 200, answer.text
    return answer.text


def test_the_container_answers_by_https_and_has_its_password(guest):
    password = guest.secret("APP_PASSWORD")
    assert page(guest, "/") == "Grüße\n"
    assert page(guest, "/digest") == compose_sample.digest_page(password)
    logs = guest.run("/bin/sh", "-c", "journalctl --output=cat; cat /var/log/cloud-init*.log")
    assert "starting the containers" in logs and password not in logs


def test_a_change_and_a_reboot_keep_the_volume(guest):
    identity = page(guest, "/id")
    profile = guest.node.path(f"{STATE}/profile.yaml").read_text()
    guest.node.path("/run/new.yaml").write_text(profile.replace(json.dumps("Grüße")[1:-1], "Hello"))
    guest.node.succeed("apply", "/run/new.yaml")
    guest.node.succeed("guest", "shutdown", guest.name)
    guest.node.succeed("apply", "--node")
    assert (page(guest, "/"), page(guest, "/id")) == ("Hello\n", identity)

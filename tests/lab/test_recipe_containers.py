# SPDX-License-Identifier: GPL-3.0-or-later
"""The recipe `containers` without a node: a container that is built in the guest answers under its public name."""

import json

import pytest

from richtfest_lab.guests import compose_sample
from richtfest_lab.suite import published

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def guest(house):
    with published(house, "containers") as running:
        yield running


def page(house, path):
    status, text = house.published_page(compose_sample.HOST, path)
    assert status == 200, text
    return text


def test_the_container_answers_by_https_and_has_its_password(house, guest):
    password = guest.secrets["variable.APP_PASSWORD"]
    assert page(house, "/") == "Grüße\n"
    assert page(house, "/digest") == compose_sample.digest_page(password)
    logs = guest.agent.check("/bin/sh", "-c", "journalctl --output=cat; cat /var/log/cloud-init*.log")
    assert "starting the containers" in logs and password not in logs


def test_a_change_and_a_reboot_keep_the_volume(house, guest):
    identity = page(house, "/id")
    description = json.loads(guest.agent.check("/bin/cat", "/etc/richtfest/guest.json"))
    description["settings"] = compose_sample.settings("Hello")
    guest.agent.check("/usr/lib/richtfest/containers-provision", "-", input=json.dumps(description), timeout=900)
    guest.agent.check("/usr/bin/systemd-run", "--on-active=2", "systemctl", "reboot")
    guest.machine.wait_reboot(timeout=600)
    house.wait_healthy(guest)
    assert (page(house, "/"), page(house, "/id")) == ("Hello\n", identity)

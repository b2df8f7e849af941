# SPDX-License-Identifier: GPL-3.0-or-later
"""Dolibarr as a native guest. Debian does not package it, so the tests are skipped without its artefact."""

import json

import pytest

from richtfest_lab.clients.dolibarr import Dolibarr, Refused
from richtfest_lab.nodes.application import application

pytestmark = pytest.mark.long

HOST = "verkauf.musterkunde.example"


@pytest.fixture(scope="module")
def erp(program):
    yield from application(program, "dolibarr")


@pytest.fixture
def people(erp):
    return erp.people


@pytest.fixture
def site(erp):
    return erp.site(HOST)


def test_a_user_of_the_directory_writes_a_company_and_reads_it(site, people):
    anna = Dolibarr(site).login("anna", people["anna"])
    made = anna.create_company("Tischlerei Brettschneider")
    assert "Tischlerei Brettschneider" in Dolibarr(site).login("bernd", people["bernd"]).company(made)


def test_who_may_not_is_refused(site, people):
    outsiders = [(name, people[name]) for name in ("richtfest-stranger", "Administrator")]
    for user, password in (("anna", "wrong-Passw0rd"), *outsiders):
        with pytest.raises(Refused):
            Dolibarr(site).login(user, password)


def test_a_second_run_changes_nothing(erp):
    events = map(json.loads, erp.node.succeed("apply", "--node", "--json").splitlines())
    done = {event["step"] for event in events if event.get("step") and event["state"] == "done"}
    assert erp.node.guest("dolibarr")["healthy"] and not {step for step in done if not step.startswith("health/")}

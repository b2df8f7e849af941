# SPDX-License-Identifier: GPL-3.0-or-later
"""Members of a domain that Richtfest did not create, in containers. RF_ARTEFACTS is as in test_office.py."""

import json
import os
import pathlib

import pytest
from test_office import application

from richtfest_lab.clients import dolibarr, tryton
from richtfest_lab.clients.dav import Dav
from richtfest_lab.guests.domain import BASE, DC, SHARED
from richtfest_lab.guests.existing_domain import ExistingDomain
from richtfest_lab.suite import LOGS


@pytest.fixture(scope="module")
def domain():
    with ExistingDomain(os.path.join(LOGS, "existing-domain")) as made:
        yield made.found()


def request_for(name, **more):
    return {"member": name, "fqdn": f"{name}.ad.test.example", "address": "10.20.0.99",
            "service": {"name": f"svc-{name}", "password": SHARED},
            "computer": {"name": name.upper(), "password": SHARED}, **more}


@pytest.mark.core
def test_the_login_verifies_server_password_and_rights(domain):
    assert domain.call({}).returncode == 0
    other_ca = pathlib.Path(domain.authority.certificate).read_text()
    for change, message in (({"ca": other_ca}, "verify failed"), ({"server": "dc2.ad.test.example"}, "doesn't match"),
                            ({"password": "wrong"}, "invalidCredentials"),
                            ({"unit_dn": f"OU=Missing,{BASE}"}, "does not exist"),
                            ({"unit_dn": f"OU=Büro,{BASE}"}, "may not create")):
        done = domain.call({}, **change)
        assert done.returncode == 1 and message in done.stderr


@pytest.mark.core
def test_enrolment_is_repeatable_and_takes_over_nothing(domain):
    for _ in range(2):
        done = domain.call(request_for("app", groups=["office"]))
        assert (done.returncode, done.stdout, done.stderr) == (0, "", "")
    assert "create the DNS record" in domain.call(request_for("app", address="10.20.0.98")).stdout
    assert domain.dc.run("host", "-tA", "app.ad.test.example", DC).stdout.split()[-1] == "10.20.0.99"
    assert "already exists" in domain.call(request_for("app", node="another")).stderr
    assert "already exists" in domain.call(request_for("dc1")).stderr


@pytest.mark.core
def test_a_group_outside_the_ou_needs_the_domains_admin(domain):
    request = request_for("shop", groups=["sales"])
    assert "has no group sales" in domain.call(request).stderr
    domain.tool("group", "add", "sales")
    assert "add CN=rfp-shop," in domain.call(request).stderr
    domain.tool("group", "addmembers", "sales", "rfp-shop")
    assert domain.call(request).returncode == 0


@pytest.mark.core
@pytest.mark.slow
def test_the_node_finds_users_by_any_name_and_by_guid(domain):
    def find(name, **more):
        done = domain.call({"action": "find", "name": name, **more})
        assert done.returncode in (0, 2), done.stderr
        return json.loads(done.stdout or "null")

    for name in ("jürgen", "o'brien"):
        domain.hire(name)
        assert find(name.upper())["key"] == name
    assert not any(map(find, ("juergen", "*", "office", "")))
    before = find("jürgen")
    domain.tool("user", "rename", "jürgen", "--samaccountname=jo")
    assert find("jürgen", id=before["id"]) == before | {"name": "jo", "key": "jo"}
    assert before["sid"] in domain.tool("user", "show", "jo")


@pytest.mark.long
@pytest.mark.parametrize("recipe, port, log_in", [
    ("tryton", 8000, lambda site, *login: tryton.Tryton(site).login(*login)),
    ("dolibarr", 80, lambda site, *login: dolibarr.Dolibarr(site).login(*login)),
    ("nextcloud", 80, lambda site, *login: Dav(site, *login).may())], ids=["tryton", "dolibarr", "nextcloud"])
def test_a_user_logs_in_to_the_application(domain, recipe, port, log_in):
    password = domain.hire(f"{recipe}-user")
    guest = application(domain, recipe, recipe, port)
    assert log_in(guest.site, f"{recipe}-user", password)
    guest.program(f"{recipe}-health", "login", given=SHARED)


@pytest.mark.long
@pytest.mark.parametrize("name, recipe, probe", [("ts", "terminal-server", "desktop"),
                                                 ("files", "file-server", "write")])
def test_the_server_joins(domain, name, recipe, probe):
    guest = domain.add(name, recipe, shares=[{"name": "Office", "write": ["office"]}])
    guest.provision()
    assert "Kerberos ticket" in guest.program(f"{name}-health", probe, given=SHARED).stdout
    assert "is refused" in guest.program(f"{name}-health", "stranger", given=SHARED).stdout

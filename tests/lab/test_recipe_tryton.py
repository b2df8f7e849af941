# SPDX-License-Identifier: GPL-3.0-or-later
"""The CRM as a native guest: a domain user logs in at its public hostname and works."""

import pytest

from richtfest_lab.clients import browser, logins
from richtfest_lab.clients.tryton import Refused, Tryton
from richtfest_lab.errors import LabMissing
from richtfest_lab.nodes.application import application
from richtfest_lab.suite import picture_path

pytestmark = pytest.mark.long

HOST = "crm.musterkunde.example"


@pytest.fixture(scope="module")
def crm(program):
    yield from application(program, "tryton")


@pytest.fixture
def people(crm):
    return crm.people


@pytest.fixture
def site(crm):
    return crm.site(HOST)


def test_a_user_of_the_directory_writes_a_party_and_reads_it(site, people):
    anna = Tryton(site).login("anna", people["anna"])
    assert anna.call("model.res.user.get_preferences", False, {})["name"] == "Anna Muster"
    made = anna.create("party.party", name="Schreinerei Holzmann", contact_mechanisms=[
        ["create", [{"type": "phone", "value": "+49 30 1234567"}]]])
    party = anna.read("party.party", made, "name", "contact_mechanisms", "rec_name")
    assert party["name"] == "Schreinerei Holzmann"
    assert anna.read("party.contact_mechanism", party["contact_mechanisms"][0], "value")["value"] == "+49 30 1234567"
    anna.logout()


def test_a_click_on_a_number_rings_and_a_caller_is_known(crm, site, people):
    anna = Tryton(site).login("anna", people["anna"])
    number = {"type": "phone", "value": "+49 (0)30 / 765 43-21", "name": "Zentrale"}
    party = anna.create("party.party", name="Dachdeckerei Ziegler", contact_mechanisms=[["create", [number]]])
    made = anna.read("party.party", party, "contact_mechanisms")["contact_mechanisms"][0]
    assert anna.read("party.contact_mechanism", made, "url")["url"] == "tel:+49 (0)30 / 765 43-21"
    own = {"phone_extension": "21", "dial_url": "https://pbx.example/call?to=__PHONETO__&from=__PHONEFROM__"}
    anna.call("model.res.user.set_preferences", own, anna.context)
    assert anna.read("party.contact_mechanism", made, "url")["url"] == "https://pbx.example/call?to=%2B49307654321&from=21"
    key = crm.secret("who is calling")
    page = site.ask("GET", f"/tryton/caller?phone=0307654321&securitykey={key}")
    assert (page.status, page.text) == (200, "Dachdeckerei Ziegler, Zentrale\n")
    assert site.ask("GET", "/tryton/caller?phone=0307654321&securitykey=x").status == 403


def test_who_may_not_is_refused(site, people):
    with pytest.raises(Refused):
        Tryton(site).login("anna", "wrong-Passw0rd")
    with pytest.raises(Refused):
        Tryton(site).login("richtfest-stranger", people["richtfest-stranger"])


def test_it_looks_like_a_crm_in_a_browser(crm, site, people, tmp_path):
    try:
        browser.check_host()
    except LabMissing as missing:
        pytest.skip(str(missing))
    bernd = Tryton(site).login("bernd", people["bernd"])
    for name in ("Autohaus Krüger", "Bäckerei Sommer", "Gärtnerei Blatt"):
        bernd.create("party.party", name=name)
    with browser.Browser(tmp_path, {HOST: crm.https}, crm.ca) as chromium:
        logins.crm(chromium, HOST, "bernd", people["bernd"], "Gärtnerei Blatt")
        assert chromium.driver.current_url.startswith(f"https://{HOST}/")
        chromium.screenshot(picture_path(tmp_path, "crm.png"))

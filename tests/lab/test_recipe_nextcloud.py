# SPDX-License-Identifier: GPL-3.0-or-later
"""Nextcloud without a node, beside its directory: files, calendar and tasks of a user of the directory, by the published name. Debian does
not carry it: skipped where its artefact is not there."""

import contextlib
import os
import time
import urllib.parse

import pytest

from richtfest_lab.clients import browser, dav, logins, web
from richtfest_lab.clients.dav import Dav
from richtfest_lab.errors import LabMissing
from richtfest_lab.suite import lacking_artefacts, picture_path, published

pytestmark = pytest.mark.long

HOST = "cloud.musterkunde.example"


@pytest.fixture(scope="module")
def cloud(program, house):
    lacking = lacking_artefacts(program, "nextcloud")
    if "nextcloud" in lacking:
        pytest.skip(f"waiting for artefact {', '.join(lacking)} (richtfest artefact list)")
    with published(house, house.named("nextcloud")) as guest:
        yield guest


@pytest.fixture
def anna(cloud, house, people):
    return Dav(house.site(HOST), "anna", people["user.anna"])


def test_a_file_goes_up_and_comes_back(anna):
    content = os.urandom(24 << 20)  # more than PHP takes without being told
    anna.upload("Angebot.bin", content)
    assert anna.download("Angebot.bin") == content
    anna.remove("Angebot.bin")


def test_an_upload_may_pause(house, people, anna):
    """As on the train. Apache would end it (mod_reqtimeout)."""
    assert anna.may()
    with contextlib.closing(house.site(HOST).connection()) as connection:
        connection.putrequest("PUT", f"{dav.ROOT}/files/anna/Foto.jpg")
        for name, value in {**web.basic("anna", people["user.anna"]), "Content-Length": "2000000"}.items():
            connection.putheader(name, value)
        connection.endheaders(b"x" * 1000)
        time.sleep(25)
        connection.send(b"x" * 1999000)
        assert connection.getresponse().status in (201, 204)
    anna.remove("Foto.jpg")


def test_an_event_and_a_task_are_written_and_read(anna):
    anna.make_calendar("werkstatt")
    for kind, uid in (("VEVENT", "termin-1"), ("VTODO", "aufgabe-1")):
        anna.write_item("werkstatt", kind, uid, "Inspektion")
        text = anna.read_item("werkstatt", uid)
        assert f"BEGIN:{kind}" in text and "SUMMARY:Inspektion" in text
        anna.remove_item("werkstatt", uid)


def test_who_may_not_is_refused(house, people, anna):
    assert anna.may()
    assert not Dav(house.site(HOST), "anna", "wrong-Passw0rd").may()
    assert not Dav(house.site(HOST), "richtfest-stranger", people["probe"]).may()


@pytest.fixture
def as_behind_a_node(cloud):
    """Nextcloud takes the node's word for it that people come by HTTPS. In the lab the proxy's questions come from another address than the
    node's, and a login would lead to http://, which its own page forbids the browser (form-action)."""
    occ = ["/usr/sbin/runuser", "-u", "www-data", "--", "php", "-d", "apc.enable_cli=1", "/var/www/nextcloud/occ", "--no-interaction"]
    cloud.agent.check(*occ, "config:system:delete", "overwritecondaddr", timeout=300)
    cloud.agent.check("/usr/bin/systemctl", "reload", "php8.4-fpm.service")  # it looks at its files once a minute


@pytest.mark.usefixtures("as_behind_a_node")
def test_it_looks_like_nextcloud_in_a_browser(house, anna, people, tmp_path):
    try:
        browser.check_host()
    except LabMissing as missing:
        pytest.skip(str(missing))
    for name in ("Angebot Dachdeckerei Ziegler.md", "Aufmaß Schreinerei Holzmann.md"):
        anna.upload(urllib.parse.quote(name), b"# Richtfest\n")
    with browser.Browser(tmp_path, {HOST: house.proxy.port}, house.ca) as chromium:
        logins.cloud(chromium, HOST, "anna", people["user.anna"], "Aufmaß Schreinerei Holzmann")
        chromium.screenshot(picture_path(tmp_path, "nextcloud.png"))

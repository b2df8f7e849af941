# SPDX-License-Identifier: GPL-3.0-or-later
"""Nextcloud as a native guest: a domain user's files, calendar and tasks. Debian does not package it, so the tests
are skipped without its artefacts."""

import contextlib
import os
import time
import urllib.parse

import pytest

from richtfest_lab.clients import browser, dav, logins, web
from richtfest_lab.clients.dav import Dav
from richtfest_lab.errors import LabMissing
from richtfest_lab.inputs.copies import Copies
from richtfest_lab.nodes.application import application
from richtfest_lab.suite import picture_path

pytestmark = pytest.mark.long

HOST = "cloud.musterkunde.example"


@pytest.fixture(scope="module")
def cloud(program):
    yield from application(program, "nextcloud")


@pytest.fixture
def people(cloud):
    return cloud.people


@pytest.fixture
def anna(cloud, people):
    return Dav(cloud.site(HOST), "anna", people["anna"])


def test_a_file_goes_up_and_comes_back(anna):
    content = os.urandom(24 << 20)  # more than PHP takes without being told
    anna.upload("Angebot.bin", content)
    assert anna.download("Angebot.bin") == content
    anna.remove("Angebot.bin")


def test_an_upload_may_pause(cloud, people, anna):
    """As on the train. Apache would end it (mod_reqtimeout)."""
    assert anna.may()
    with contextlib.closing(cloud.site(HOST).connection()) as connection:
        connection.putrequest("PUT", f"{dav.ROOT}/files/anna/Foto.jpg")
        for name, value in {**web.basic("anna", people["anna"]), "Content-Length": "2000000"}.items():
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


def test_who_may_not_is_refused(cloud, people, anna):
    assert anna.may()
    assert not Dav(cloud.site(HOST), "anna", "wrong-Passw0rd").may()
    assert not Dav(cloud.site(HOST), "richtfest-stranger", people["richtfest-stranger"]).may()


@pytest.mark.skipif(bool(Copies().tree("nextcloud")), reason="a test copy of Nextcloud lacks the scripts of its pages")
def test_it_looks_like_nextcloud_in_a_browser(cloud, anna, people, tmp_path):
    try:
        browser.check_host()
    except LabMissing as missing:
        pytest.skip(str(missing))
    for name in ("Angebot Dachdeckerei Ziegler.md", "Aufmaß Schreinerei Holzmann.md"):
        anna.upload(urllib.parse.quote(name), b"# Richtfest\n")
    with browser.Browser(tmp_path, {HOST: cloud.https}, cloud.ca) as chromium:
        logins.cloud(chromium, HOST, "anna", people["anna"], "Aufmaß Schreinerei Holzmann")
        chromium.screenshot(picture_path(tmp_path, "nextcloud.png"))

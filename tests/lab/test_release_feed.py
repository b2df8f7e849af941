# SPDX-License-Identifier: GPL-3.0-or-later
"""`artefact fetch`, and so `image build`, against a local copy of Nextcloud's update server and app store."""

import hashlib
import importlib
import json
import pathlib
import shutil
import subprocess

import pytest

from richtfest_lab import host
from richtfest_lab.inputs.code_signing import CodeSigning
from richtfest_lab.inputs.copies import Copies
from richtfest_lab.network.httpd import Answer, Hang, Server, Turns
from richtfest_lab.network.publisher import REVOKED, UPDATES, Publisher, app_archive, server_archive

pytestmark = pytest.mark.core
PINS = {"nextcloud": "34.0.4", "nextcloud-calendar": "6.4.2"}


class Builder:
    """A recipe that follows the publisher, and pins that can be downloaded from it."""

    def __init__(self, top, program, publisher):
        self.top, self.program, self.recipe = top, program, top / "recipes/nextcloud"
        self.recipe.mkdir(parents=True)
        (self.recipe / "recipe.yaml").write_text(
            "image: {file: nextcloud.qcow2}\nartefacts: [nextcloud]\nmore_artefacts: [nextcloud-calendar]\n")
        publisher.configure(self.recipe)
        publisher.site.pages["/pin"] = b"pinned"
        entry = {"title": "T", "licence": "MIT", "url": f"{publisher.base}/pin", "format": "tar.gz",
                 "sha256": hashlib.sha256(b"pinned").hexdigest()}
        (top / "artefacts.yaml").write_text(json.dumps(
            {"manifest": 1, "artefacts": {name: entry | {"version": version} for name, version in PINS.items()}}))

    def run(self, *words):
        return subprocess.run([self.program, "artefact", *words, "--source", host.TOP, "--data", self.top, "--recipes",
                               self.recipe.parent, "--cache", self.top / "cache"], text=True, timeout=60, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT)

    def listed(self, *words):
        return {row["name"]: row for row in json.loads(self.run("list", "--json", *words).stdout)}

    def versions(self, *words):
        return {name: row["version"] for name, row in self.listed(*words).items() if row["state"] == "ready"}

    def assert_refused(self, message):
        done = self.run("fetch")
        assert done.returncode == 3 and message in done.stdout and "refused 1 of" in done.stdout, done.stdout
        assert self.versions() == PINS


@pytest.fixture(scope="module")
def signing(tmp_path_factory):
    return CodeSigning(tmp_path_factory.mktemp("publisher"))


@pytest.fixture(scope="module")
def forger(tmp_path_factory):
    return CodeSigning(tmp_path_factory.mktemp("forger"))


@pytest.fixture
def publisher(signing):
    with Server() as site:
        yield Publisher(site, "127.0.0.1", signing)


@pytest.fixture
def builder(tmp_path, program, publisher):
    return Builder(tmp_path, program, publisher)


def calendar(publisher, version="6.6.1", **changes):
    return publisher.app_release("calendar", version, app_archive("calendar", version), **changes)


def test_signed_releases_replace_the_pins_and_stay_without_network(builder, publisher):
    archive = server_archive("34.0.6")
    publisher.offer_server("34.0.6", archive)
    publisher.offer_app("34.0.6", "calendar", calendar(publisher, "6.10.0"), calendar(publisher, "6.9.0"),
                        calendar(publisher, "7.0.0-rc.1"), calendar(publisher, "7.0.1", isNightly=True),
                        calendar(publisher, "7.0.2", phpVersionSpec=">=8.5.0"),
                        calendar(publisher, "7.0.3", platformVersionSpec=">=35.0.0 <36.0.0"))
    latest = {"nextcloud": "34.0.6", "nextcloud-calendar": "6.10.0"}
    for _ in range(2):
        assert builder.run("fetch").returncode == 0 and builder.versions() == latest
    assert publisher.site.asked("/nextcloud-34.0.6.zip") == 1 and not publisher.site.asked("/pin")
    assert f"{UPDATES}?version=34x0x0x0xxxstablexxx8x4x0" in [where for _, _, where in publisher.site.requests]
    assert builder.listed()["nextcloud"]["sha256"] == hashlib.sha256(archive).hexdigest()
    assert builder.listed()["nextcloud"]["pinned"]
    assert "that the publisher signed" in builder.run("verify").stdout
    assert builder.run("fetch", "--use-pins").returncode == 0 and builder.versions("--use-pins") == PINS
    publisher.offer_server("34.0.5", server_archive("34.0.5"))
    assert "older than 34.0.6" in builder.run("fetch").stdout
    publisher.site.pages.clear()
    assert builder.run("fetch").returncode == 0 and builder.versions() == latest


def test_a_cached_release_is_checked_again(builder, publisher, forger):
    publisher.offer_server("34.0.6", server_archive("34.0.6"))
    publisher.offer_app("34.0.6", "calendar", calendar(publisher))
    assert builder.run("fetch").returncode == 0
    pathlib.Path(builder.listed()["nextcloud"]["path"]).write_text("damaged")
    assert builder.run("fetch").returncode == builder.run("verify").returncode == 0
    publisher.site.pages[REVOKED] = publisher.signing.revocation_list("calendar")
    done = builder.run("fetch")
    assert done.returncode == 3 and "cached release 6.6.1 is refused: its certificate is revoked" in done.stdout
    assert builder.versions() == PINS | {"nextcloud": "34.0.6"}
    (builder.recipe / "release-key.pem").write_bytes(forger.public_key("core"))
    assert builder.listed()["nextcloud"]["version"] == PINS["nextcloud"]


def test_an_unsigned_revocation_list_deletes_nothing_and_a_damaged_release_yields_to_the_pin(builder, publisher):
    publisher.offer_server("34.0.6", server_archive("34.0.6"))
    publisher.offer_app("34.0.6", "calendar", calendar(publisher))
    assert builder.run("fetch").returncode == 0
    publisher.site.pages[REVOKED] = "<html>rate limit</html>"
    assert builder.run("fetch").returncode == 3 and builder.versions()["nextcloud-calendar"] == "6.6.1"
    pathlib.Path(builder.listed()["nextcloud"]["path"]).write_text("damaged")
    del publisher.site.pages[UPDATES], publisher.site.pages["/nextcloud-34.0.6.zip"]
    done = builder.run("fetch", "nextcloud")
    assert done.returncode == 0 and "cached release 34.0.6" in done.stdout
    assert builder.versions()["nextcloud"] == PINS["nextcloud"]


@pytest.mark.parametrize("answer", [404, "", "<html>Please log in</html>"])
def test_the_pins_are_the_fallback(builder, publisher, answer):
    publisher.site.pages[UPDATES] = answer
    done = builder.run("fetch")
    assert done.returncode == 0 and "latest release of nextcloud" in done.stdout and builder.versions() == PINS


def test_a_forged_or_missing_signature_is_refused_before_the_download(builder, publisher, forger):
    archive = server_archive("34.0.6")
    for signature, message in ((forger.sign("core", archive), "not the publisher's"), ("", "signature is missing"),
                               (publisher.signing.sign("calendar", archive), "not the publisher's"),
                               (publisher.signing.sign("core", archive, ("-sha256",)), "not the publisher's"),
                               ("no base64!", "not the publisher's")):
        publisher.offer_server("34.0.6", archive, signature)
        builder.assert_refused(message)
    assert not publisher.site.asked("/nextcloud-34.0.6.zip")


def test_a_replaced_archive_is_refused(builder, publisher):
    publisher.offer_server("34.0.6", server_archive("34.0.6"))
    publisher.site.pages["/nextcloud-34.0.6.zip"] += b"more"
    builder.assert_refused("does not match the publisher's signature")


@pytest.mark.parametrize("offered, inside, message", [
    ("34.0.3", "34.0.3", "older than 34.0.4"), ("34.0.6", "34.0.1", "offered as 34.0.6 contains 34.0.1"),
    ("34.0.6", "34.0.6 RC1", "contains 34.0.6 RC1"), ("35.0.1", "35.0.1", "not a 34.x release")])
def test_another_version_is_refused_although_it_is_signed(builder, publisher, offered, inside, message):
    publisher.offer_server(offered, server_archive(inside))
    builder.assert_refused(message)


def test_an_app_needs_its_own_valid_certificate(builder, publisher, forger):
    def refused(message, release, certificate=None):
        publisher.offer_app("34.0.4", "calendar", release, certificate=certificate)
        builder.assert_refused(message)

    archive, signing = app_archive("calendar", "6.6.1"), publisher.signing
    refused("signature is missing", calendar(publisher, signature=""))
    refused("not the publisher's", calendar(publisher, signature=forger.sign("calendar", archive)))
    refused("not issued by the publisher", calendar(publisher), forger.certificate("calendar"))
    refused("issued for another app", calendar(publisher), signing.certificate("tasks"))
    refused("download URL is invalid", calendar(publisher, download="file:///etc/passwd"))
    refused("contains 6.0.0", publisher.app_release("calendar", "6.6.1", app_archive("calendar", "6.0.0")))
    publisher.site.pages[REVOKED] = signing.revocation_list("calendar")
    refused("certificate is revoked", calendar(publisher))
    publisher.site.pages[REVOKED] = forger.revocation_list()
    refused("revocation list is not the publisher's", calendar(publisher))


def test_a_pinned_app_that_the_store_does_not_confirm_is_not_called_the_latest(builder, publisher):
    def fetched(name, *releases):
        publisher.offer_app("34.0.4", name, *releases)
        return builder.run("fetch", "nextcloud-calendar")

    pinned = PINS["nextcloud-calendar"]
    assert "Nextcloud 34.0.4" not in fetched("calendar", calendar(publisher, pinned)).stdout
    assert "no release for Nextcloud 34.0.4" in fetched("tasks").stdout
    assert "no release for" in fetched("calendar", calendar(publisher, pinned, platformVersionSpec=">=35.0.0")).stdout
    assert "for Nextcloud 34.0.4 is 6.0.0" in fetched("calendar", calendar(publisher, "6.0.0")).stdout
    publisher.site.pages[REVOKED] = publisher.signing.revocation_list("calendar")
    done = fetched("calendar", calendar(publisher, pinned))
    assert done.returncode == 3 and "certificate is revoked" in done.stdout


@pytest.mark.skipif(bool(reason := Copies().lacks("nextcloud", "nextcloud-calendar")), reason=reason or "")
def test_the_shipped_key_accepts_a_real_certificate_and_revocation_list(builder, publisher, tmp_path):
    """No real app archive is available, so the check ends at the signature."""
    signed = json.loads((Copies().tree("nextcloud-calendar") / "appinfo/signature.json").read_text())
    (tmp_path / "real.crt").write_text(signed["certificate"])
    shutil.copy(pathlib.Path(host.TOP, "postinstall/recipes/nextcloud/app-authority.pem"), builder.recipe)
    publisher.site.pages[REVOKED] = (Copies().tree("nextcloud") / "resources/codesigning/root.crl").read_bytes()
    publisher.offer_app("34.0.4", "calendar", calendar(publisher), certificate=tmp_path / "real.crt")
    builder.assert_refused("is refused: the signature is not the publisher's")


class Resumable(Answer):
    """Honours ranges, and breaks each transfer after a third of the content."""

    def __init__(self, content):
        self.content, self.starts = content, []

    def answer(self, handler):
        start, size = int(handler.headers.get("Range", "bytes=0-")[6:-1]), len(self.content)
        self.starts.append(start)
        handler.start(206 if start else 200, "application/zip", size - start,
                      **{"Content-Range": f"bytes {start}-{size - 1}/{size}"} if start else {})
        handler.wfile.write(self.content[start:start + size // 3 + 1])
        handler.close_connection = True


def test_mirrors_come_first_and_a_broken_download_is_resumed(builder, publisher):
    archive, pages = server_archive("34.0.6"), publisher.site.pages
    publisher.offer_server("34.0.6", archive)
    pages["/mirror.zip"] = mirror = Resumable(archive)
    listed = "".join(f"<zip>{publisher.base}/{name}.zip</zip>" for name in ("missing", "mirror"))
    pages[UPDATES] = pages[UPDATES].replace("</nextcloud>", f"<downloads>{listed}</downloads></nextcloud>")
    publisher.offer_app("34.0.6", "calendar", calendar(publisher))
    done = builder.run("fetch")
    assert done.returncode == 0, done.stdout
    assert builder.versions()["nextcloud"] == "34.0.6" and not publisher.site.asked("/nextcloud-34.0.6.zip")
    assert mirror.starts == [part * (len(archive) // 3 + 1) for part in range(3)]


def test_a_guest_resumes_a_broken_download(publisher, tmp_path, monkeypatch):
    monkeypatch.syspath_prepend(f"{host.TOP}/image/data/guest-root/usr/lib/richtfest")
    monkeypatch.setattr("sys.dont_write_bytecode", True)
    release, content = importlib.import_module("release"), bytes(range(256)) * 99
    monkeypatch.setattr(release, "proxies", lambda _: {})
    publisher.site.pages["/a.zip"] = Turns(answer := Resumable(content), Hang(0), answer)
    release.download_from(f"{publisher.base}/a.zip", {"sha256": hashlib.sha256(content).hexdigest()}, tmp_path / "a")
    assert (tmp_path / "a").read_bytes() == content and len(answer.starts) == 3

# SPDX-License-Identifier: GPL-3.0-or-later
"""richtfest artefact list, fetch, verify: from a mirror of one's own, by hand, pinned by a person."""
import functools
import hashlib
import http.server
import json
import os
import pathlib
import subprocess
import tarfile
import threading

import pytest

TOP = pathlib.Path(__file__).resolve().parents[2]
PROGRAM = pathlib.Path(os.environ.get("RF_PROGRAM", TOP / "build/richtfest"))
CONTENT = b"an artefact\n" * 1000
SHA256 = hashlib.sha256(CONTENT).hexdigest()


class Quiet(http.server.SimpleHTTPRequestHandler):
    def log_message(self, *args):
        pass


class Desk:
    """A manifest with one artefact, one recipe that wants it, a mirror, a folder, a cache."""

    def __init__(self, top):
        self.top, self.data, self.recipes = top, top / "data", top / "recipes"
        self.mirror, self.folder, self.cache = top / "mirror", top / "hand", top / "cache"
        for directory in (self.data, self.recipes / "cloud", self.mirror, self.folder):
            directory.mkdir(parents=True)
        (self.recipes / "cloud/recipe.yaml").write_text("image: {file: cloud.qcow2}\nartefacts: [app]\n")
        self.manifest = self.data / "artefacts.yaml"
        self.pin(SHA256)

    def pin(self, sha256):
        self.manifest.write_text("manifest: 1\nartefacts:\n  app:\n    title: An app\n    version: 1.0\n    licence: MIT\n"
                                 f"    url: http://127.0.0.1:1/app.tar.gz\n    sha256: {sha256}\n    format: tar.gz\n")

    def run(self, *words):
        return subprocess.run([PROGRAM, "artefact", *map(str, words), "--source", TOP, "--data", self.data, "--recipes", self.recipes,
                               "--cache", self.cache, "--artefacts", self.folder],
                              cwd=self.top, capture_output=True, text=True, timeout=60)

    def state(self):
        return json.loads(self.run("list", "--json").stdout)[0]["state"]

    def serve(self, kind=Quiet):
        handler = functools.partial(kind, directory=self.mirror)
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), handler)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        return f"http://127.0.0.1:{server.server_address[1]}"


@pytest.fixture
def desk(tmp_path):
    return Desk(tmp_path)


def test_list_says_what_to_do(desk):
    text = desk.run("list").stdout
    assert "absent" in text and "for cloud" in text
    assert f"http://127.0.0.1:1/app.tar.gz, or place app-1.0.tar.gz in {desk.folder}" in text


def test_the_artefact_of_an_optional_recipe_is_fetched_only_by_name(desk):
    (desk.recipes / "cloud/recipe.yaml").write_text("image: {file: cloud.qcow2, optional: true}\nartefacts: [app]\n")
    (desk.folder / "app-1.0.tar.gz").write_bytes(CONTENT)
    assert "for cloud" in desk.run("list").stdout
    assert desk.run("fetch").returncode == 0 and desk.state() != "ready"
    assert desk.run("fetch", "app").returncode == 0 and desk.state() == "ready"


def test_fetch_from_a_mirror_and_verify(desk):
    (desk.mirror / "app-1.0.tar.gz").write_bytes(CONTENT)
    done = desk.run("fetch", "--artefact-mirror", desk.serve())
    assert done.returncode == 0, done.stdout + done.stderr
    assert desk.state() == "ready"
    path = pathlib.Path(json.loads(desk.run("list", "--json").stdout)[0]["path"])
    assert path.read_bytes() == CONTENT
    assert desk.run("verify", "app").returncode == 0
    path.write_bytes(CONTENT[:-1])
    done = desk.run("verify")
    assert done.returncode == 3 and "is wrong" in done.stderr
    assert desk.run("fetch", "--artefact-mirror", desk.serve()).returncode == 0 and path.read_bytes() == CONTENT
    path.unlink()
    assert desk.state() == "absent"


def test_wrong_bytes_on_the_mirror_are_not_used(desk):
    (desk.mirror / "app-1.0.tar.gz").write_bytes(b"something else")
    done = desk.run("fetch", "--artefact-mirror", desk.serve())
    assert done.returncode == 3
    assert "the checksum of" in done.stdout and "file rejected" in done.stdout
    assert desk.state() == "absent"


def test_by_hand(desk):
    (desk.folder / "app-1.0.tar.gz").write_bytes(CONTENT)
    assert desk.state() == "by hand"
    assert desk.run("fetch").returncode == 0
    assert desk.state() == "ready"


class Signer:
    """A key made for one test, and what it signs."""

    def __init__(self, home):
        home.mkdir(mode=0o700)
        self.home = home
        self.gpg("--passphrase", "", "--quick-generate-key", "Publisher <p@example.org>", "ed25519", "sign", "never")
        listed = self.gpg("--with-colons", "--list-keys").stdout
        self.fingerprint = next(line.split(":")[9] for line in listed.splitlines() if line.startswith("fpr:"))

    def gpg(self, *words):
        return subprocess.run(["gpg", "--homedir", self.home, "--batch", "--yes", *words],
                              check=True, capture_output=True, text=True)

    def sign(self, path):
        self.gpg("--armor", "--detach-sign", "--output", f"{path}.asc", str(path))


@pytest.fixture
def signers(tmp_path):
    made = [Signer(tmp_path / name) for name in ("publisher", "stranger")]
    yield made
    for signer in made:
        subprocess.run(["gpgconf", "--homedir", signer.home, "--kill", "gpg-agent"], check=False)


def test_a_signature_is_checked_where_the_key_is_there(desk, signers):
    publisher, stranger = signers
    file, key = desk.folder / "app-1.0.tar.gz", desk.data / f"keys/{publisher.fingerprint}.asc"
    desk.manifest.write_text(desk.manifest.read_text() + "    signature: {url: http://127.0.0.1:1/app.asc, key: " +
                             publisher.fingerprint + "}\n")
    file.write_bytes(CONTENT)
    stranger.sign(file)
    assert f"only; cannot check the optional OpenPGP signature (the key file {key} is missing)" in desk.run("list").stdout
    key.parent.mkdir()
    key.write_text(publisher.gpg("--armor", "--export").stdout)
    assert f"checked by SHA-256 and the signature of {publisher.fingerprint}" in desk.run("list").stdout
    done = desk.run("fetch")
    assert done.returncode == 3 and "the signature of app-1.0.tar.gz is invalid; file rejected" in done.stdout
    publisher.sign(file)
    assert desk.run("fetch").returncode == 0
    assert "the checksum and the signature are correct" in desk.run("verify").stdout


def test_an_unchecked_signature_is_said(desk):
    desk.manifest.write_text(desk.manifest.read_text() + f"    signature: {{url: http://127.0.0.1:1/app.asc, key: {'A' * 40}}}\n")
    (desk.folder / "app-1.0.tar.gz").write_bytes(CONTENT)
    done = desk.run("fetch")
    assert done.returncode == 0 and "the signature of app-1.0.tar.gz was not checked (the key file " in done.stdout


def test_a_captive_portal_page_is_not_taken_for_a_signature(desk, signers):
    publisher, _ = signers
    (desk.data / "keys").mkdir()
    (desk.data / f"keys/{publisher.fingerprint}.asc").write_text(publisher.gpg("--armor", "--export").stdout)
    (desk.folder / "app-1.0.tar.gz").write_bytes(CONTENT)
    (desk.mirror / "app.asc").write_text("<html>Please log in</html>")
    url = f"{desk.serve()}/app.asc"
    desk.manifest.write_text(desk.manifest.read_text() + f"    signature: {{url: {url}, key: {publisher.fingerprint}}}\n")
    done = desk.run("fetch")
    assert done.returncode == 0 and f"{url} is not a signature" in done.stdout, done.stdout
    assert "the signature was not checked" in desk.run("verify").stdout


def test_an_interrupted_download_is_resumed(desk):
    half, ranges = len(CONTENT) // 2, []

    class Interrupting(Quiet):
        """Sends only the first half, unless asked for the rest."""

        def do_GET(self):
            wanted = self.headers["Range"]
            ranges.append(wanted)
            self.send_response(206 if wanted else 200)
            self.send_header("Content-Length", str(len(CONTENT) - half if wanted else len(CONTENT)))
            if wanted:
                self.send_header("Content-Range", f"bytes {half}-{len(CONTENT) - 1}/{len(CONTENT)}")
            self.end_headers()
            self.wfile.write(CONTENT[half:] if wanted else CONTENT[:half])

    done = desk.run("fetch", "--artefact-mirror", desk.serve(Interrupting))
    assert done.returncode == 0 and ranges == [None, f"bytes={half}-"], done.stdout
    path = pathlib.Path(json.loads(desk.run("list", "--json").stdout)[0]["path"])
    assert path.read_bytes() == CONTENT and path.stat().st_mode & 0o777 == 0o644


def test_one_that_is_absent(desk):
    assert desk.run("verify").returncode == 0
    assert desk.run("verify", "app").returncode == 3
    done = desk.run("fetch")
    assert done.returncode == 3
    assert "cannot fetch 1 of the artefacts; images built now will lack them" in done.stdout


def test_pinning_is_a_persons_word(desk):
    desk.pin("unknown")
    (desk.folder / "app-1.0.tar.gz").write_bytes(CONTENT)
    done = desk.run("fetch", "app")
    assert done.returncode == 3 and "fetch --pin app" in done.stdout
    assert desk.run("fetch", "--pin").returncode == 64  # never all at once
    assert "unknown" in desk.manifest.read_text()
    done = desk.run("fetch", "--pin", "app")
    assert done.returncode == 0, done.stdout
    assert "NOT VERIFIED" in done.stdout
    assert f"sha256: {SHA256}\n" in desk.manifest.read_text()
    assert desk.state() == "ready"


def test_unknown_names_and_manifests(desk):
    assert desk.run("fetch", "ap").returncode == 64
    assert "there is no artefact 'ap'" in desk.run("list", "ap").stderr
    desk.manifest.write_text("manifest: 1\nartefacts: {app: {titel: x}}\n")
    done = desk.run("list")
    assert done.returncode == 2 and "did you mean 'title'?" in done.stderr


def test_a_named_version_is_pinned(desk):
    base, other = desk.serve(), "\n  # about the other one\n  other:\n    title: Other 1.0\n    version: 1.0\n"
    other += f"    licence: MIT\n    url: {base}/other-1.0.zip\n    sha256: unknown\n    format: zip\n"
    entry = desk.manifest.read_text().replace("http://127.0.0.1:1/app.tar.gz", f"{base}/app-1.0.tar.gz\n    # confirmed")
    desk.manifest.write_text(entry + other)
    for version in ("2.1", "2.4"):
        with tarfile.open(desk.mirror / f"app-{version}.tar.gz", "w:gz") as archive:
            archive.add(desk.recipes, "app-2.1")
    (desk.mirror / "app-2.3.tar.gz").write_text("<html>Please log in</html>")
    newer = hashlib.sha256((desk.mirror / "app-2.1.tar.gz").read_bytes()).hexdigest()
    refused = [(["app=2.2"], 3, "404"), (["app=2.1", "--sha256", SHA256], 3, f"has the SHA-256 {newer}"),
               (["app=2.3"], 3, "is not an archive"), (["app=2.4"], 3, "contains version 2.1"),
               (["app=../2"], 64, "expected a version"), (["app=2.1", "other"], 64, "single artefact")]
    for words, code, message in refused:
        done = desk.run("fetch", "--pin", *words)
        assert done.returncode == code and message in done.stdout + done.stderr
        assert desk.manifest.read_text() == entry + other
    assert desk.run("fetch", "--pin", "app=2.1", "--sha256", newer).returncode == 0
    row = json.loads(desk.run("list", "--json").stdout)[0]
    assert row.items() >= {"version": "2.1", "url": f"{base}/app-2.1.tar.gz", "sha256": newer, "state": "ready"}.items()
    assert row["pinned"] and desk.manifest.read_text().endswith(other) and "confirmed" not in desk.manifest.read_text()
    desk.manifest.write_text(aged := desk.manifest.read_text().replace(row["pinned"], "2020-01-01"))
    assert desk.run("fetch", "--pin", "app=2.1").returncode == 0 and desk.manifest.read_text() == aged
    with tarfile.open(desk.mirror / "app-2.0.tar.gz", "w:gz") as archive:
        archive.add(desk.recipes, "app-2.0")
    assert "a DOWNGRADE from 2.1" in desk.run("fetch", "--pin", "app=2.0").stdout
    assert "version: 2.0" in desk.manifest.read_text() and "pinned: 2020-01-01" in desk.manifest.read_text()


DOLIBARR_24 = "define('DOL_MAJOR_VERSION', '24');\ndefine('DOL_MINOR_VERSION', '%s');"


@pytest.mark.parametrize("name, member, text, refusal", [
    ("dolibarr", "dolibarr-24.0.3/htdocs/version.inc.php", DOLIBARR_24 % "0.3", None),
    ("dolibarr", "dolibarr-24.0.3/htdocs/version.inc.php", DOLIBARR_24 % "0.3-beta", "contains 24.0.3-beta"),
    ("dolibarr", "dolibarr-24.0.3/htdocs/filefunc.inc.php", "define('DOL_VERSION', '22.0.4');", "contains 22.0.4"),
    ("dolibarr", "dolibarr/README", "", "contains no version"),
    ("nextcloud", "nextcloud/version.php", "$OC_VersionString = '23.0.1';", "contains 23.0.1"),
    ("nextcloud-tasks", "tasks/appinfo/info.xml", "<info><version>24.0.3</version></info>", None),
    ("nextcloud-tasks", "tasks/appinfo/info.xml", "<info><version>0.1.0</version></info>", "contains 0.1.0")])
def test_a_pin_needs_the_version_in_the_applications_files(desk, name, member, text, refusal):
    before = desk.manifest.read_text().replace("  app:", f"  {name}:").replace(
        "http://127.0.0.1:1/app.tar.gz", f"{desk.serve()}/app-1.0.tar.gz")
    desk.manifest.write_text(before)
    (desk.recipes / "cloud/recipe.yaml").write_text(f"image: {{file: cloud.qcow2}}\nartefacts: [{name}]\n")
    (desk.top / "member").write_text(text)
    with tarfile.open(desk.mirror / "app-24.0.3.tar.gz", "w:gz") as archive:
        archive.add(desk.top / "member", member)
    if name.startswith("nextcloud-"):
        assert "add --sha256" in desk.run("fetch", "--pin", f"{name}=24.0.3").stdout
    sha256 = hashlib.sha256((desk.mirror / "app-24.0.3.tar.gz").read_bytes()).hexdigest()
    done = desk.run("fetch", "--pin", f"{name}=24.0.3", "--sha256", sha256)
    assert done.returncode == (3 if refusal else 0) and (refusal or "") in done.stdout + done.stderr
    assert (desk.manifest.read_text() == before) == bool(refusal)


def test_a_signed_artefact_is_not_pinned_unverified(desk):
    desk.pin("unknown")
    with desk.manifest.open("a") as manifest:
        manifest.write(f"    signature: {{url: http://127.0.0.1:1/app.asc, key: {'A' * 40}}}\n")
    (desk.folder / "app-1.0.tar.gz").write_bytes(CONTENT)
    done = desk.run("fetch", "--pin", "app")
    assert done.returncode == 3 and "add --sha256" in done.stdout and "unknown" in desk.manifest.read_text()
    assert desk.run("fetch", "--pin", "app", "--sha256", SHA256).returncode == 0


def test_a_url_without_the_version_is_not_pinned_as_another(desk):
    done = desk.run("fetch", "--pin", "app=2.1")
    assert done.returncode == 3 and "does not contain its version" in done.stdout


def test_an_entry_on_one_line_gets_its_checksum_and_leaves_the_others_alone(desk):
    entry = "{title: A, version: 1.0, licence: MIT, url: 'http://127.0.0.1:1/a', sha256: unknown, format: file}"
    before = f"manifest: 1\nartefacts:\n  app: {entry}\n  # about the other one\n  other: {entry}\n"
    desk.manifest.write_text(before)
    (desk.folder / "app-1.0.file").write_bytes(CONTENT)
    assert desk.run("fetch", "--pin", "app=2.0").returncode == 3 and desk.manifest.read_text() == before
    assert desk.run("fetch", "--pin", "app").returncode == 0
    assert desk.manifest.read_text() == before.replace("unknown", SHA256, 1)


def test_an_entry_without_a_checksum_is_pinned_whatever_its_archive_contains(desk):
    desk.pin("unknown")
    desk.manifest.write_text(desk.manifest.read_text().replace("  app:", "  dolibarr:"))
    (desk.recipes / "cloud/recipe.yaml").write_text("image: {file: cloud.qcow2}\nartefacts: [dolibarr]\n")
    (desk.folder / "dolibarr-1.0.tar.gz").write_bytes(CONTENT)
    assert desk.run("fetch", "--pin", "dolibarr").returncode == 0 and SHA256 in desk.manifest.read_text()

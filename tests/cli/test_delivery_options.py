# SPDX-License-Identifier: GPL-3.0-or-later
"""Signatures, expiry, binding and credentials on the workstation; tests/lab/test_delivery.py covers the installer."""

import json
import os
import subprocess

import pytest
from test_commands import MACHINES, PROGRAM, run
from test_netboot import MENU, PROFILE, make_iso

URL = "https://h.example/p.yaml"


def keygen(*words):
    return subprocess.run(["ssh-keygen", "-q", *words], check=True, capture_output=True, text=True).stdout


def new_key(path):
    keygen("-t", "ed25519", "-N", "", "-f", path)
    return path


def sign(key, profile, namespace="richtfest"):
    profile.with_name(f"{profile.name}.sig").unlink(missing_ok=True)
    keygen("-Y", "sign", "-n", namespace, "-f", key, profile)


def region(iso):
    """(format in the header, content)"""
    data = iso.read_bytes().partition(b"RICHTFEST-REGION ")[2]
    return int(data[:2]), json.loads(data[47 : 47 + int(data[3:11])] or "{}")


@pytest.fixture
def iso(tmp_path):
    return make_iso(tmp_path)


@pytest.fixture
def key(tmp_path):
    return new_key(tmp_path / "admin")


@pytest.fixture
def profile(tmp_path, key):
    path = tmp_path / "p.yaml"
    path.write_text(PROFILE)
    sign(key, path)
    return path


def test_a_signed_profile_is_embedded_with_its_signature(iso, key, profile):
    done = run("image", "customize", "--profile", profile, "--allowed-signers", f"{key}.pub", iso)
    fingerprint = keygen("-l", "-f", key).split()[1]
    assert done.returncode == 0 and fingerprint in done.stdout
    version, content = region(iso)
    assert (version, content["signature"]) == (2, profile.with_name("p.yaml.sig").read_text())
    assert json.loads(run("image", "inspect", "--json", iso).stdout)["custom"]["allowed_signers"] == [fingerprint]


FORGERIES = {
    "changed after it was signed": lambda key, profile: profile.write_text(PROFILE + "# more\n"),
    "not an allowed signer": lambda key, profile: sign(new_key(key.with_name("other")), profile),
    "namespace does not match": lambda key, profile: sign(key, profile, "git"),
    "has no signature": lambda key, profile: profile.with_name("p.yaml.sig").unlink(),
    "signature is invalid": lambda key, profile: profile.with_name("p.yaml.sig").write_text("<html>\n"),
}


@pytest.mark.parametrize("reason", FORGERIES)
def test_each_command_refuses_a_forgery(iso, key, profile, reason, tmp_path, monkeypatch):
    (tmp_path / "ssh").write_text('#!/bin/sh\n: >"$0.ran"\nexit 255\n')
    (tmp_path / "ssh").chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    signers = ("--allowed-signers", f"{key}.pub")
    assert run("image", "customize", "--reset", *signers, iso).returncode == 0
    before = iso.read_bytes()
    FORGERIES[reason](key, profile)
    for words in (
        ("check", *signers, profile),
        ("image", "customize", "--profile", profile, *signers, iso),
        ("install", "--yes", "--iso", iso, "root@127.0.0.1", profile),
    ):
        done = run(*words)
        assert done.returncode == 1 and reason in done.stderr, words
    assert iso.read_bytes() == before and not (tmp_path / "ssh.ran").exists()


@pytest.mark.parametrize(
    "prefix, status",
    [
        ("# team\r\nops@example.com,*@example.org", 0),
        ('ops namespaces="richtfest",valid-before="20990101"', 0),
        ('ops namespaces="git"', 1),
        ('ops valid-before="20200101"', 1),
        ("CN=ops", 0),
        ('valid-before="20200101"', 64),
        ("Valid-Before=20200101", 64),
        ('namespaces="git"', 64),
        ('from="192.0.2.1"', 64),
        ('namespaces="git" valid-after="20200101"', 64),
        ("@revoked", 64),
        ("@cert-authority *", 64),
        ("cert-authority", 64),
    ],
)
def test_options_of_allowed_signers_apply(key, profile, tmp_path, prefix, status):
    (tmp_path / "signers").write_text(f"{prefix} {key.with_suffix('.pub').read_text()}")
    assert run("check", "--allowed-signers", tmp_path / "signers", profile).returncode == status


def test_apply_uses_nothing_of_a_profile_before_its_signature(iso, key, profile, tmp_path):
    """On a machine without disks or network. An event that cannot be delivered would be left in the spool."""
    if os.geteuid():
        pytest.skip("needs root, for namespaces")
    assert run("image", "customize", "--reset", "--allowed-signers", f"{key}.pub", iso).returncode == 0
    medium = tmp_path / "run/medium"
    medium.mkdir(parents=True)
    subprocess.run(["bsdtar", "-xf", iso, "-C", medium], check=True)
    profile.write_text(f"{PROFILE}report: {{url: 'http://127.0.0.1:9/'}}\n")
    inside = """mount --bind "$0" /run && mount -t tmpfs none /var/lib && mount -t tmpfs none /sys &&
                mkdir /sys/block && exec "$@" """
    command = ["unshare", "--mount", "--net", "sh", "-c", inside, tmp_path / "run", PROGRAM]
    done = subprocess.run([*command, "apply", profile, "--medium", medium], capture_output=True, text=True, timeout=300)
    assert done.returncode == 1 and "changed after it was signed" in done.stdout + done.stderr
    assert not list((tmp_path / "run").rglob("report.spool*"))


def test_a_certificate_authority_can_be_the_signer(key, profile, tmp_path):
    authority = new_key(tmp_path / "ca")
    keygen("-s", authority, "-I", "anna", "-n", "anna@example.com", f"{key}.pub")
    sign(f"{key}-cert.pub", profile)
    (tmp_path / "signers").write_text(f"*@example.com cert-authority {authority.with_suffix('.pub').read_text()}")
    assert run("check", "--allowed-signers", tmp_path / "signers", profile).returncode == 0


@pytest.mark.parametrize(
    "text, message", [(None, "private key"), ("# nobody\n", "no key"), ("ops ssh-ed25519 AAAAC3", "line 1")]
)
def test_unusable_signers_are_refused(iso, key, text, message):
    if text:
        key.write_text(text)
    done = run("image", "customize", "--reset", "--allowed-signers", key, iso)
    assert done.returncode == 64 and message in done.stderr and region(iso) == (1, {})


def test_an_older_iso_takes_format_1_only(tmp_path, key):
    iso = make_iso(tmp_path, menu=MENU.replace("set richtfest_region_format", "#"))
    for words in (("--reset", "--allowed-signers", f"{key}.pub"), ("--profile-url", "https://h.example/{mac}")):
        done = run("image", "customize", *words, iso)
        assert done.returncode == 2 and "too old" in done.stderr
    assert run("image", "customize", "--profile-url", URL, iso).returncode == 0
    assert region(iso) == (1, {"format": 1, "profile_url": URL})


def test_signers_are_removed_only_on_purpose_and_reach_ipxe(iso, key, tmp_path):
    run("image", "customize", "--profile-url", URL, "--allowed-signers", f"{key}.pub", iso)
    assert run("image", "netboot", iso, tmp_path / "www").returncode == 0
    assert region(tmp_path / "www/initrd.img") == region(iso)
    done = run("image", "customize", "--profile-url", URL, iso)
    assert done.returncode == 64 and "allowed_signers" in region(iso)[1]
    assert run("image", "customize", "--reset", iso).returncode == 0 and region(iso) == (1, {})


def test_unsigned_plain_http_works_with_a_warning(iso, key):
    done = run("image", "customize", "--profile-url", "http://h.example/{mac}", iso)
    assert done.returncode == 0 and done.stderr.count("warning") == 1 and "plain HTTP" in done.stderr
    assert "placeholders are" in run("image", "customize", "--profile-url", "https://h.example/{MAC}", iso).stderr
    signers = ("--allowed-signers", f"{key}.pub")
    assert run("image", "customize", "--profile-url", "http://h.example/p", *signers, iso).stderr == ""


def test_credentials_need_https_and_are_never_shown(iso, tmp_path):
    token, certificate = tmp_path / "token", tmp_path / "client.pem"
    token.write_text("s3cr3t\n")
    for name in ("other", "client"):
        words = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=n1".split()
        files = ["-keyout", tmp_path / f"{name}.key", "-out", certificate]
        subprocess.run([*words, *files], check=True, capture_output=True)
    for words, message in [
        (("--profile-url", "http://h.example/p", "--token-file", token), "https://"),
        (("--reset", "--token-file", token), "https://"),
        (("--profile-url", URL, "--token-file", certificate), "one word"),
        (("--profile-url", URL, "--client-cert", certificate), "key is missing"),
        (("--profile-url", URL, "--client-cert", certificate, "--client-key", tmp_path / "other.key"), "not belong"),
    ]:
        done = run("image", "customize", *words, iso)
        assert done.returncode == 64 and message in done.stderr
    iso.chmod(0o644)
    words = ("--token-file", token, "--client-cert", certificate, "--client-key", tmp_path / "client.key")
    runs = [run("image", "customize", "--profile-url", URL, *words, iso), run("image", "inspect", iso)]
    runs += [run("image", "inspect", "--json", iso), run("image", "netboot", iso, tmp_path / "www")]
    assert all(done.returncode == 0 and "s3cr3t" not in done.stdout and "BEGIN" not in done.stdout for done in runs)
    assert region(iso)[1]["token"] == "s3cr3t" and b"s3cr3t" not in (tmp_path / "www/boot.ipxe").read_bytes()
    assert [path.stat().st_mode & 0o777 for path in (iso, tmp_path / "www/initrd.img")] == [0o600, 0o600]


def write_machine(tmp_path):
    machine = json.loads((MACHINES / "three-match.json").read_text())
    machine.update(dmi_serial="CZ 1", dmi_uuid="4c4c4544-0042-3510-8054-b4c04f4d3232", disks=machine["disks"][:2])
    machine["nics"][0]["mac"] = "52:54:00:ab:cd:ef"
    (tmp_path / "machine.json").write_text(json.dumps(machine))
    return tmp_path / "machine.json"


# Answers as a live system that waits for `richtfest install`, and keeps the region that it is sent.
LIVE_SYSTEM = """#!/bin/sh
case $* in
*inventory*) cat "${0%/*}/machine.json" ;;
*MemAvailable*) echo 9000000 ;;
*custom.json*cat*) cat >"${0%/*}/region" ;;
*.upload*cat*) cat >/dev/null ;;
*tail*) echo '{"exit":0,"host_keys":["ssh-rsa AAAB","ssh-ed25519 AAAC"]}' ;;
esac
"""


@pytest.mark.parametrize("serial, status", [("CZ 1", 0), ("CZ 2", 2)])
def test_install_sends_the_signers_and_only_to_the_bound_machine(iso, key, profile, monkeypatch, serial, status):
    folder = profile.parent
    write_machine(folder)
    (folder / "richtfest/install/127.0.0.1").mkdir(parents=True)
    (folder / "ssh").write_text(LIVE_SYSTEM)
    (folder / "ssh").chmod(0o755)
    monkeypatch.setenv("PATH", f"{folder}:{os.environ['PATH']}")
    monkeypatch.setenv("XDG_STATE_HOME", str(folder))
    profile.write_text(f"{PROFILE}delivery: {{machine: {{serial: {serial}}}}}\n")
    sign(key, profile)
    (folder / "token").write_text("s3cr3t")
    options = ("--allowed-signers", f"{key}.pub", "--token-file", folder / "token")
    run("image", "customize", "--profile-url", URL, *options, iso)
    done = run("install", "--yes", "--json", "--no-wait", "--iso", iso, "root@127.0.0.1", profile)
    assert done.returncode == status, done.stderr
    assert any("plan" in json.loads(line) for line in done.stdout.splitlines()) == (status == 0)
    if status:
        assert "for another machine" in done.stderr and not (folder / "region").exists()
        return
    assert (folder / "known_hosts").read_text().split()[1:] == ["ssh-ed25519", "AAAC"]
    sent = region(folder / "region")[1]
    assert sent["allowed_signers"] == region(iso)[1]["allowed_signers"] and "token" not in sent
    assert (sent["profile"], sent["signature"]) == (profile.read_text(), (folder / "p.yaml.sig").read_text())


def plan(delivery, tmp_path):
    return run("plan", "--machine", write_machine(tmp_path), "-", stdin=f"{PROFILE}delivery: {delivery}\n")


@pytest.mark.parametrize(
    "delivery, status, message",
    [
        ("{expires: 2999-01-31}", 0, ""),
        ("{expires: '2999-01-31 12:00:00+01:00'}", 0, ""),
        ("{expires: '2020-01-31T12:00Z'}", 1, "delivery.expires: the profile expired"),
        ("{expires: 2999-02-30}", 1, "does not exist"),
        ("{expires: '2999-01-31T12:00'}", 1, "with its zone"),
        ("{machine: {serial: CZ 1, uuid: 4C4C4544-0042-3510-8054-B4C04F4D3232, mac: '52:54:00:AB:CD:EF'}}", 0, ""),
        ("{machine: {serial: CZ 2, mac: '52:54:00:ab:cd:ef'}}", 2, "requires CZ 2, but this machine has CZ 1"),
        ("{machine: {uuid: 4c4c4544-0042-3510-8054-b4c04f4d3233}}", 2, "delivery.machine.uuid"),
        ("{machine: {mac: '52:54:00:ab:cd:00'}}", 2, "delivery.machine.mac"),
    ],
)
def test_expiry_and_binding(tmp_path, delivery, status, message):
    done = plan(delivery, tmp_path)
    assert done.returncode == status and message in done.stderr, done.stderr

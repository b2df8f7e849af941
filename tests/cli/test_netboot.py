# SPDX-License-Identifier: GPL-3.0-or-later
"""`image netboot`, and the checks that `install` makes before it uploads anything."""

import hashlib
import json
import os
import re
import subprocess

import pytest
from test_commands import TOP, run

PAYLOADS = {
    "/live/vmlinuz": b"kernel",
    "/live/initrd.img": b"odd-sized",
    "/live/root.squashfs": b"the root file system.",
    "/guests/base-1.qcow2": b"base",
    "/guests/active-directory.qcow2": b"directory",
    "/guests/debian.qcow2": b"debian",
}
MENU = (TOP / "image/data/iso/grub.cfg").read_text()
KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAILM+rvN+ot98qgEN796jTiQfZfG1KaT0PtFDJ/XFSFti ops"
PROFILE = re.sub(r"ssh-ed25519 AAAA\S+ \S+", KEY, (TOP / "profiles/examples/directory.yaml").read_text())


def make_iso(folder, menu=MENU, without=None, version=None):
    files = {path: data for path, data in PAYLOADS.items() if path != without}
    rows = [
        {"path": path, "size": len(data), "sha256": hashlib.sha256(data).hexdigest(), "xxh3": "0" * 32}
        for path, data in files.items()
    ]
    version = version or (TOP / "VERSION").read_text().strip()
    manifest = {"richtfest": 1, "version": version, "kernel": "6", "payloads": rows}
    files["/richtfest/manifest.json"] = json.dumps(manifest).encode()
    files["/richtfest/custom.json"] = bytes(320 << 10)
    files["/boot/grub/grub.cfg"] = menu.encode()
    files["/boot/grub/custom.env"] = b"# GRUB Environment Block\n".ljust(1024, b"#")
    for path, data in files.items():
        (folder / f"tree{path}").parent.mkdir(parents=True, exist_ok=True)
        (folder / f"tree{path}").write_bytes(data)
    iso = folder / "test.iso"
    subprocess.run(["xorriso", "-as", "mkisofs", "-r", "-o", iso, folder / "tree"], check=True, capture_output=True)
    assert run("image", "customize", "--reset", iso).returncode == 0
    return iso


def test_the_initrd_carries_the_selected_payload_and_the_script_no_secret(tmp_path):
    iso, www = make_iso(tmp_path), tmp_path / "www"
    run("image", "customize", "--profile-url", "https://h.example/p?token", "--kernel-arguments", "console=ttyS1", iso)
    iso.chmod(0o640)
    done = run("image", "netboot", "--recipe", "debian", iso, www)
    assert done.returncode == 0 and "restrict who can download" in done.stdout
    modes = {path.name: path.stat().st_mode & 0o777 for path in [www, *www.iterdir()]}
    assert modes == {"www": 0o755, "vmlinuz": 0o644, "boot.ipxe": 0o644, "initrd.img": 0o640}
    script = (www / "boot.ipxe").read_text()
    assert script.startswith("#!ipxe\nkernel vmlinuz console=ttyS1 --- richtfest.medium=memory ")
    assert "init=/usr/lib/richtfest/live/init" in script and "token" not in script
    initrd = (www / "initrd.img").read_bytes()
    assert initrd.startswith(b"odd-sized\0\0\0" + b"070701")
    subprocess.run(["bsdtar", "-xf", "-"], input=initrd[12:], cwd=tmp_path, check=True)
    medium = tmp_path / "medium"
    listed = [row["path"] for row in json.loads((medium / "richtfest/manifest.json").read_text())["payloads"]]
    assert listed == ["/live/root.squashfs", "/guests/base-1.qcow2", "/guests/debian.qcow2"]
    assert all((medium / path[1:]).read_bytes() == PAYLOADS[path] for path in listed)
    assert b"p?token" in (medium / "richtfest/custom.json").read_bytes()


def test_an_initrd_without_secrets_is_readable_by_the_web_server(tmp_path):
    iso = make_iso(tmp_path)
    iso.chmod(0o600)
    assert "names no profile" in run("image", "netboot", iso, tmp_path).stdout
    assert (tmp_path / "initrd.img").stat().st_mode & 0o777 == 0o644


def test_a_damaged_iso_is_not_exported(tmp_path):
    iso = make_iso(tmp_path)
    iso.write_bytes(iso.read_bytes().replace(b"the root file", b"the ROOT file"))
    done = run("image", "netboot", iso, tmp_path / "www")
    assert done.returncode == 2 and "/live/root.squashfs does not match" in done.stderr
    assert not (tmp_path / "www").exists()


@pytest.fixture
def install(tmp_path, monkeypatch):
    """Runs `install` with an ssh that prints `survey` and runs nothing."""
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))

    def start(*words, survey=""):
        (tmp_path / "ssh").write_text(f'#!/bin/sh\necho "$*" >>"$0.log"\necho \'a "banner\'\necho "{survey}"\n')
        (tmp_path / "ssh").chmod(0o755)
        return run("install", *words, "-", stdin=PROFILE)

    return start


@pytest.mark.parametrize(
    "words, message",
    [
        (["root@127.0.0.1"], "without a terminal"),
        (["--yes", "root@127.0.0.1:22"], "--port"),
        (["--yes", "root@"], "[USER@]HOST"),
        (["--yes", "root@.."], "[USER@]HOST"),
        (["--yes", "root@-v"], "[USER@]HOST"),
        (["--yes", "root@[::1]", "--port", "70000"], "--port must"),
        (["--yes", "::1", "--timeout", "5m"], "--timeout must"),
        (["--yes", "::1", "--network", "quiet"], "--network takes"),
        (["--yes", "::1", "--network", "ip=300.1.1.1"], "invalid kernel argument"),
    ],
)
def test_usage_errors(install, words, message):
    done = install(*words)
    assert done.returncode == 64 and message in done.stderr


@pytest.mark.parametrize(
    "flaw, message",
    [
        ({"menu": 'set live="quiet"\n'}, "too old"),
        ({"without": "/guests/active-directory.qcow2"}, "lacks the guest image active-directory.qcow2"),
        ({"version": "0.0.0"}, "use matching versions"),
    ],
)
def test_an_unsuitable_iso_is_refused_before_connecting(install, tmp_path, flaw, message):
    done = install("--yes", "--iso", make_iso(tmp_path, **flaw), "root@127.0.0.1")
    assert done.returncode == 2 and message in done.stderr
    assert not (tmp_path / "ssh.log").exists()


@pytest.mark.parametrize(
    "fact, message",
    [
        ("platform=Linux/aarch64", "runs Linux/aarch64"),
        ("MemAvailable=102400", "kexec needs 129 MiB of available memory, the server has 100 MiB"),
        ("MemTotal=409600", "the live system needs 513 MiB of total memory, the server has 400 MiB"),
        ("richtfest=node", "already a Richtfest node"),
        ("richtfest=live", "started elsewhere"),
    ],
)
def test_an_unsuitable_server_is_refused_before_uploading(install, tmp_path, fact, message):
    survey = f"richtfest-output platform=Linux/x86_64 uid=0 MemTotal=4000000 MemAvailable=4000000 {fact}"
    done = install("--yes", "--iso", make_iso(tmp_path), "root@127.0.0.1", survey=survey)
    assert done.returncode == 2 and message in done.stderr
    assert "mount" not in (tmp_path / "ssh.log").read_text()


@pytest.mark.parametrize("kind", ["profile", "fifo"])
def test_only_an_iso_is_overwritten(tmp_path, kind):
    iso, profile, fifo = make_iso(tmp_path), tmp_path / "profile", tmp_path / "fifo"
    profile.write_text(PROFILE)
    os.mkfifo(fifo)
    for words in (("customize", "--profile", profile, iso), ("build", "--plan", "--keyring", "/no/keyring")):
        done = run("image", *words, "--output", tmp_path / kind)
        assert done.returncode == 64 and "is not an ISO" in done.stderr
    assert profile.read_text() == PROFILE and fifo.is_fifo()
    (tmp_path / "copy.iso").touch()
    for _ in range(2):
        assert run("image", "customize", "--profile", profile, "--output", tmp_path / "copy.iso", iso).returncode == 0


def test_an_iso_becomes_private_when_it_gets_a_profile(tmp_path):
    iso = make_iso(tmp_path)
    for words, mode in ((["--reset"], 0o644), (["--profile-url", "https://h.example/p?token"], 0o600)):
        iso.chmod(0o644)
        assert run("image", "customize", *words, iso).returncode == 0
        assert iso.stat().st_mode & 0o777 == mode

# SPDX-License-Identifier: GPL-3.0-or-later
"""`updates.signers` on a node in a container. A directory stands for the mounted ISO; test_fleet_machine.py has one."""

import hashlib
import json
import os
import shutil
import subprocess

import pytest

from richtfest_lab.benches.small_medium import xxh3
from richtfest_lab.inputs.keys import Key
from richtfest_lab.nodes.container_node import POOL, running_node
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.core
BUILT, IMAGE = "2030-02-01T00:00:00Z", "guests/spare.qcow2"
FILES = (IMAGE, "guests/base.qcow2", "live/root.squashfs", "live/vmlinuz", "live/initrd.img")


@pytest.fixture(scope="module")
def running(program):
    yield from running_node(os.path.join(LOGS, "signed-iso"), program)


@pytest.fixture
def node(running):
    running.path("/usr/share/richtfest/build-date").write_text(BUILT)
    running.configure(f"updates: {{signers: [{running.key.public}]}}")
    running.run("find", f"{POOL}/base", "-type", "f", "-delete")
    return running


def write_medium(node, key=None, namespace="richtfest-iso", **changes):
    medium = node.path("/run/medium")
    shutil.rmtree(medium, ignore_errors=True)
    payloads = [{"path": f"/{name}", "size": 4, "sha256": hashlib.sha256(b"data").hexdigest(), "xxh3": xxh3(b"data")}
                for name in FILES]
    manifest = {"richtfest": 1, "version": node.run("richtfest", "--version").stdout.split()[1], "date": BUILT,
                "kernel": "6.12.0", "payloads": payloads, **changes}
    for name, text in {**dict.fromkeys(FILES, "data"), "richtfest/manifest.json": json.dumps(manifest)}.items():
        (medium / name).parent.mkdir(parents=True, exist_ok=True)
        (medium / name).write_text(text)
    subprocess.run(["ssh-keygen", "-q", "-Y", "sign", "-n", namespace, "-f", (key or node.key).path,
                    medium / "richtfest/manifest.json"], check=True)


def assert_refused(node, reason):
    done = node.run("richtfest", "image", "import", "/run/medium", check=False)
    assert done.returncode == 2 and reason in " ".join(done.stdout.split()), done.stdout
    assert not list(node.path(f"{POOL}/base").iterdir())


def test_a_signed_iso_is_imported(node):
    write_medium(node)
    node.run("richtfest", "image", "import", "/run/medium")
    assert node.path(f"{POOL}/base/spare.qcow2").read_text() == "data"


@pytest.mark.parametrize("change, reason", [
    ("rm richtfest/*.sig", "has no signature"),
    ("sed -i s/2030/2031/ richtfest/manifest.json", "signature does not match"),
    (f"printf evil >{IMAGE}", "spare.qcow2 was changed"),
    ("printf evil >live/root.squashfs", "root.squashfs was changed"),
    ("printf evil >guests/more.qcow2", "more.qcow2 was added")])
def test_an_altered_iso_is_refused(node, change, reason):
    write_medium(node)
    node.run("env", "-C", "/run/medium", "sh", "-c", change)
    assert_refused(node, reason)


def test_a_foreign_or_older_iso_is_refused(node, tmp_path):
    for options, reason in (({"key": Key(tmp_path)}, "not an allowed signer"),
                            ({"namespace": "richtfest"}, "signature is invalid"),
                            ({"date": "2030-01-31T23:59:59Z"}, "older than the running system"),
                            ({"version": "0.0.9", "date": "2031-01-01T00:00:00Z"}, "older than the running system")):
        write_medium(node, **options)
        assert_refused(node, reason)


def test_an_invalid_list_of_signers_admits_nothing(node):
    write_medium(node)
    node.configure("updates: {signers: [not a key]}")
    assert_refused(node, "not an allowed signer")

# SPDX-License-Identifier: GPL-3.0-or-later
"""Removing an admin, `fleet update --reboot` and `fleet deploy` of a signed ISO, on a whole encrypted machine."""

import json
import os
import pathlib
import subprocess
import time

import pytest

from richtfest_lab import host
from richtfest_lab.guests.recipe_lab import private_cache
from richtfest_lab.inputs import profile
from richtfest_lab.inputs.keys import Key
from richtfest_lab.nodes import drill, small
from richtfest_lab.nodes.node import SSH
from richtfest_lab.nodes.workstation import Workstation, fingerprint
from richtfest_lab.vm.disks import Disk
from richtfest_lab.vm.machine import Spec, forwards
from test_encryption import restart
from test_upkeep import CHECKS

pytestmark = pytest.mark.long
PATIENT = ("--yes", "--timeout=180", "--wait=1800")


@pytest.fixture
def former(lab):
    return Key(lab.folder, "bernd")


@pytest.fixture
def managed(lab, url_iso, site, key, former, shipped_profile, tpm, program):
    """(node, workstation)"""
    iso, _, page = url_iso
    made = profile.for_lab(shipped_profile, key, site.url("/report")).remove("guests").set("access.fleet", True)
    profile.shrink(made, cores=2, memory=drill.MEMORY)
    admins = {made.get("node.admins.0.name"): key, "bernd": former}
    made.set("node.admins", [{"name": name, "ssh_keys": [own.public]} for name, own in admins.items()])
    made.set("updates", {"automatic": False, "signers": [key.public]}).set("storage.encryption", {"unlock": "tpm2"})
    site.pages[page] = made.text
    site.start()
    machine = lab.start(Spec(name="fleet", cores=2, memory=drill.MEMORY, disks=[Disk("d0"), Disk("d1")], iso=iso,
                             forwards=forwards(SSH), extra=tpm.arguments()))
    node = small.up_to_the_node(lab, machine, site, key)
    station = Workstation(pathlib.Path(lab.path("home")), program, node.user, node.key)
    (station.directory / "customer.yaml").write_text(made.text)
    station.route("*", "127.0.0.1", node.machine.port(SSH))
    station.trust(node.status()["node"]["id"])
    return node, station


def roots(node):
    return json.loads(node.sudo("richtfest root list --json").stdout)


def exposure(station, key):
    rows = station.rows("status", "--timeout=180", "--key", fingerprint(key.public), status=None)
    return " ".join(reason for row in rows.values() for reason in row["exposure"])


def check_manual(node):
    assert "remove-admin" in node.ssh("man richtfest").stdout
    assert "-F" in node.ssh(". /usr/share/bash-completion/completions/richtfest; complete -p richtfest").stdout


def update(node, station):
    node.ssh("cat >checks.sh", input=CHECKS.read_text())
    node.sudo("bash checks.sh pending", timeout=600)
    print(station.run("status", "--timeout=180").stdout)
    boot = node.boot_id()
    print(station.run("update", "--reboot", *PATIENT).stderr)
    assert node.boot_id() != boot and node.ssh("dpkg-query -Wf '${Version}' demo").stdout == "2"
    assert not roots(node)["on_trial"]


def deploy(lab, node, station, built_iso, program):
    before = roots(node)
    assert "has no valid signature" in station.run("deploy", built_iso, *PATIENT, status=3).stdout
    assert len(roots(node)["roots"]) == len(before["roots"])
    signed, now = lab.path("signed.iso"), int(time.time())
    subprocess.run([program, "image", "build", "--recipe=debian", "--no-refresh", "--cache", private_cache(lab.folder),
                    "--sign", node.key.path, "--output", signed], cwd=host.TOP,
                   env=dict(os.environ, SOURCE_DATE_EPOCH=str(now)), check=True)
    print(station.run("deploy", signed, "--reboot", *PATIENT).stderr)
    os.unlink(signed)
    after, (row,) = roots(node), station.rows("status", "--timeout=180").values()
    assert after["running"] == after["default"] != before["running"] and not after["on_trial"]
    assert row["built"] == time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(now)) and row["drift"] == []


def test_a_node_is_managed_from_the_workstation(lab, managed, former, site, tpm, built_iso, program):
    node, station = managed
    check_manual(node)
    update(node, station)
    station.run("remove-admin", "bernd", *PATIENT)
    deploy(lab, node, station, built_iso, program)
    assert not exposure(station, former)
    (log,) = station.rows("audit", "--timeout=180", "--limit=1000").values()
    messages = [entry["message"] for entry in log["entries"]]
    assert "fleet update-reboot" in messages and messages[-2:] == ["logged in (sshd)", "fleet audit"]

    assert "locked" in restart(node, lab, site, tpm.replace)["message"]
    assert "cannot tell" in exposure(station, former)

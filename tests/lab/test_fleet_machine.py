# SPDX-License-Identifier: GPL-3.0-or-later
"""`fleet update --reboot` and `fleet deploy` of a signed ISO, on a whole machine."""

import json
import os
import pathlib
import subprocess
import time

import pytest

from richtfest_lab import host
from richtfest_lab.inputs import profile
from richtfest_lab.nodes import drill, kept
from richtfest_lab.nodes.node import SSH
from richtfest_lab.nodes.workstation import Workstation
from test_upkeep import CHECKS

pytestmark = pytest.mark.long
PATIENT = ("--yes", "--timeout=180", "--wait=1800")


@pytest.fixture
def managed(lab, cached_node, shipped_profile, program):
    """(node, workstation)"""
    def text(key, report):
        made = profile.for_lab(shipped_profile, key, report).remove("guests").set("access.fleet", True)
        profile.shrink(made, cores=kept.CORES, memory=drill.MEMORY, storage=drill.SIZE)
        return made.set("updates", {"automatic": False, "signers": [key.public]}).text

    cached, site = cached_node("fleet", text, drill.SIZE, drill.MEMORY)
    node = cached.start(lab, site, cached.spec(cached.overlays(lab.folder)))
    station = Workstation(pathlib.Path(lab.path("home")), program, node.user, node.key)
    (station.directory / "customer.yaml").write_text(cached.known["profile"])
    station.route("*", "127.0.0.1", node.machine.port(SSH))
    station.trust(node.status()["node"]["id"])
    return node, station


def roots(node):
    return json.loads(node.sudo("richtfest root list --json").stdout)


def test_a_node_is_updated_and_upgraded_from_the_workstation(lab, managed, built_iso, program):
    node, station = managed
    node.ssh("cat >checks.sh", input=CHECKS.read_text())
    node.sudo("bash checks.sh pending", timeout=600)
    print(station.run("status", "--timeout=180").stdout)
    boot = node.boot_id()
    print(station.run("update", "--reboot", *PATIENT).stderr)
    assert node.boot_id() != boot and node.ssh("dpkg-query -Wf '${Version}' demo").stdout == "2"
    before = roots(node)
    assert not before["on_trial"]

    assert "has no valid signature" in station.run("deploy", built_iso, *PATIENT, status=3).stdout
    assert len(roots(node)["roots"]) == len(before["roots"])
    signed, now = lab.path("signed.iso"), int(time.time())
    subprocess.run([program, "image", "build", "--recipe=debian", "--no-refresh", "--cache", host.CACHE, "--sign",
                    node.key.path, "--output", signed], cwd=host.TOP, env=dict(os.environ, SOURCE_DATE_EPOCH=str(now)),
                   check=True)
    print(station.run("deploy", signed, "--reboot", *PATIENT).stderr)
    os.unlink(signed)
    after, (row,) = roots(node), station.rows("status", "--timeout=180").values()
    assert after["running"] == after["default"] != before["running"] and not after["on_trial"]
    assert row["built"] == time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(now)) and row["drift"] == []
    (log,) = station.rows("audit", "--timeout=180", "--limit=1000").values()
    messages = [entry["message"] for entry in log["entries"]]
    assert "fleet update-reboot" in messages and messages[-2:] == ["logged in (sshd)", "fleet audit"]

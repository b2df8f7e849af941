# SPDX-License-Identifier: GPL-3.0-or-later
"""Richtfest as a guest of Richtfest. The outer node is a container, so that only one level is emulated."""

import hashlib
import json
import os
import pathlib

import pytest

from richtfest_lab.inputs.iso import Iso
from richtfest_lab.network.httpd import Server
from richtfest_lab.nodes.container_node import CLIENTS, in_network, running_node
from richtfest_lab.nodes.reports import passwords_in
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.long

PROVIDER, SECONDS = CLIENTS[0], 3600
INNER = """richtfest: 1
node:
  id: inner
  hostname: inner.test.example
  admins: [{{name: anna, ssh_keys: ["{key}"]}}]
storage: {{disks: {{count: 1}}, level: single}}
report: {{url: "{report}"}}
"""


@pytest.fixture
def outer(program):
    yield from running_node(os.path.join(LOGS, "recipe-node"), program)


@pytest.fixture
def site(outer):
    with in_network(outer.world), Server(address=PROVIDER) as server:
        yield server


def publish_iso(outer, site, built_iso, program):
    """Returns the guest's settings."""
    profile = outer.folder / "inner.yaml"
    profile.write_text(INNER.format(key=outer.key.public, report=site.url("/report", PROVIDER)))
    iso = Iso(built_iso, outer.folder / "inner.iso", program).profile(str(profile))
    site.pages["/inner.iso"] = content = pathlib.Path(iso.path).read_bytes()
    return {"url": site.url("/inner.iso", PROVIDER), "sha256": hashlib.sha256(content).hexdigest()}


def test_the_inner_node_installs_itself_and_is_healthy(outer, site, built_iso, program):
    guest = {"name": "inner", "recipe": "node", "cores": 1, "memory": "2 GB", "disk": "60 GB",
             "settings": publish_iso(outer, site, built_iso, program)}
    outer.configure(f"guests: [{json.dumps(guest)}]")
    assert outer.finish("apply", "--node")[0] == 0
    (reported,) = outer.json("status")["guests"]["guests"]
    assert reported["healthy"] and ".iso" not in outer.virsh("domblklist", "inner")

    site.reports.wait_run_end(2, SECONDS)
    password = passwords_in(outer.key.decrypt(site.reports.handed_over("admin", "anna")))[0]
    with in_network(outer.network):
        inner = outer.key.ssh(22, "sudo -S -p '' richtfest status --json", user="anna", input=f"{password}\n",
                              timeout=SECONDS, HostName=reported["address"])
    assert json.loads(inner.stdout)["healthy"]

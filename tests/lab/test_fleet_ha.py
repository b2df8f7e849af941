# SPDX-License-Identifier: GPL-3.0-or-later
"""`richtfest fleet` and an HA cluster in user-mode Linux. The guest never restarts, and no node is reset."""

import json
import subprocess

import pytest

from richtfest_lab.benches.ha_bench import ADMIN_KEY, until
from richtfest_lab.benches.ha_maintenance import REPACK, history
from richtfest_lab.inputs.keys import Key
from richtfest_lab.nodes.workstation import Workstation
from richtfest_lab.operations.single_node import HOST_KEYS
from test_maintenance import site  # noqa: F401

pytestmark = pytest.mark.long
SLOWLY = "--timeout=600"
DONE = {"n1": "done", "n2": "done"}


@pytest.fixture(scope="module")
def station(site, program):  # noqa: F811
    keys = {name: Key(site.folder, name) for name in ("anna", "bernd")}
    made = Workstation(site.folder / "home", program, "anna", keys["anna"])
    made.inside = ["nsenter", f"--net={site.network.namespace}"]
    admins = json.dumps([{"name": name, "ssh_keys": [key.public]} for name, key in keys.items()])
    for node in (site.n1, site.n2):
        text = site.profile(node).replace(f"[{{name: ada, ssh_keys: [{ADMIN_KEY}]}}]", admins)
        text = text.replace("access: {", "access: {fleet: true, ")
        (made.directory / f"{node.name}.yaml").write_text(text)
        node.put("/run/profile.yaml", text)
        node.sh("richtfest apply /run/profile.yaml; rm -f /run/nologin")
        # The bench has no installer to write this rule, and sudo finds the wrapper that mocks the boot environments.
        node.put("/etc/sudoers.d/bench", "%sudo ALL=(root) NOPASSWD: /usr/local/bin/richtfest\n")
        node.sh(HOST_KEYS)
        made.route(f"node.{node.name}.example", f"192.0.2.{node.number}")
        made.trust(node.name)
    return made


@pytest.fixture
def nodes(site, station):  # noqa: F811
    """(active, standby)"""
    pair, before = site.protected(site.n1), history(site)
    yield pair
    site.protected(site.n1)
    assert history(site) == before


def test_a_change_reaches_both_members(station, nodes):
    for path in station.directory.glob("*.yaml"):
        path.write_text(path.read_text().replace("test: never", "test: never, keep: {daily: 9}"))
    assert station.results("apply", "--yes", SLOWLY) == DONE
    assert [row["drift"] for row in station.rows("status", SLOWLY, status=None).values()] == [[], []]


def test_the_guest_is_backed_up_where_it_runs(station, nodes):
    assert station.results("backup", "--yes", SLOWLY) == DONE
    assert all(row["backup"] for row in station.rows("status", SLOWLY, status=None).values())
    assert "success" in json.loads(nodes[0].sh("cat /var/lib/richtfest/backup/jobs/backup.counter.json"))


def test_the_cluster_stack_is_updated_on_both_members(station, nodes):
    for node in nodes:
        node.sh(REPACK)
    assert station.results("update", "--yes", SLOWLY) == DONE
    assert all(node.sh("dpkg-query -Wf '${Version}' corosync").endswith("+lab") for node in nodes)


def test_an_admin_is_removed_from_both_members(station, nodes):
    def logs_in(node):
        argv = station.ssh_argv(node.name, f"bernd@node.{node.name}.example", f"-i{station.home.parent}/bernd", "true")
        return subprocess.run([*station.inside, *argv], check=False).returncode == 0

    assert all(map(logs_in, nodes))
    until("the sessions have ended", lambda: not any("bernd" in node.sh("loginctl list-users") for node in nodes))
    rows = station.rows("remove-admin", "bernd", "--yes", SLOWLY, status=3)
    assert not any(map(logs_in, nodes))
    record = "/var/lib/richtfest/guests/counter/former-admins.json"  # a cloud-image guest is not reconfigured
    assert record in rows[nodes[0].name]["message"] and rows[nodes[1].name]["result"] == "done"
    nodes[0].sh(f"rm {record}; richtfest cluster sync")
    station.run("remove-admin", "bernd", "--yes", SLOWLY)

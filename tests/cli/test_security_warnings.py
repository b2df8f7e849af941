# SPDX-License-Identifier: GPL-3.0-or-later
"""Valid settings that `check` and `install` warn about, and the log of exports."""
import json
import os

import pytest
from profile_cases import plus
from test_commands import run
from test_netboot import PROFILE, make_iso

CLUSTER = "cluster: {{id: kunde-n1, from: [192.0.2.0/24], nodes: [{{id: kunde-n1, endpoint: {}}}]}}"
COPY = "backup: {{repository: 's3:eu.one.example/a', prune: elsewhere, keep: {{yearly: 10}}, copy: {{repository: {}}}}}"
REPLICATED = """cluster:
  id: kunde-n1
  nodes: [{{id: kunde-n1, endpoint: 192.0.2.1}}, {{id: n2, endpoint: 192.0.2.2}}]
guests:
  - {{name: dc1, recipe: active-directory, settings: {{realm: AD.KUNDE.EXAMPLE}}, {}}}
  - {{name: a, recipe: debian, node: kunde-n1, directory: dc1, replicate: {{to: n2}}}}"""


@pytest.mark.parametrize("section,warning", [
    ("backup: {repository: 'rest:http://backup.example/a'}", "credentials unencrypted"),
    ("backup: {repository: 'rest:https://backup.example/a'}", None),
    (CLUSTER.format("n1.kunde.example"), "must include the address of kunde-n1"),
    (CLUSTER.format("192.0.2.1"), None),
    (CLUSTER.format("192.0.2.1").replace("kunde-n1", "kunde", 1), "no node founds this cluster"),
    (CLUSTER.format("192.0.2.1") + "\naccess: {vpn: {peers: [{name: a}]}}", "VPN access does not fail over"),
    (CLUSTER.format("192.0.2.1") + "\naccess: {vpn: {peers: [{name: a}]}}", "tied to one node"),
    ("network: {uplink: {address: 192.0.2.2/24, gateway: 192.0.2.1}}", "no DNS server"),
    ("backup: {repository: 'rest:https://backup.example/a', prune: elsewhere, keep: {daily: 3}}", "is not applied"),
    (COPY.format("'s3:us.one.example/a'"), None),
    (COPY.format("'s3:us.one.example/a', prune: elsewhere"), "is not applied"),
    (COPY.format("'s3:eu.two.example/a'"), "one.example and two.example get the same S3 keys"),
    (COPY.format("'rest:http://backup.example/a'"), "credentials unencrypted"),
    (REPLICATED.format("node: kunde-n1"), "set `replicate` on dc1 too"),
    (REPLICATED.format("cores: 1"), "set `replicate` on dc1 too"),
    (REPLICATED.format("node: n2"), None),
    (REPLICATED.format("node: kunde-n1, replicate: {to: n2}"), None),
    ("updates: {automatic: false, window: 'Sun 03:00-05:00'}", "no updates to reboot for"),
    ("guests: [{name: ts1, recipe: terminal-server}]", "nobody can reach ts1"),
    ("access: {ssh: {from: [198.51.100.7/24, 10.0.0.0/8, 127.0.0.1]}, cockpit: {from: [127.0.0.1]}}", None),
])
def test_check(section, warning):
    done = run("check", "-", stdin=plus(section))
    assert done.returncode == 0, done.stderr
    assert warning in done.stderr if warning else "warning" not in done.stderr


def test_an_export_is_logged(node):
    (node.state / "ssh/ssh_host_ed25519_key").write_text("SECRET HOST KEY\n")
    done = node("state", "export")
    assert done.returncode == 0 and done.stdout.startswith("-----BEGIN AGE") and "identity (" not in done.stdout
    event = json.loads((node.state / "events.jsonl").read_text().splitlines()[0])
    assert event["step"] == "audit/state-export" and "exported the node's identity (user " in event["message"]


@pytest.mark.parametrize("sources, warned", [("192.0.2.0/24", False), ("198.51.100.7", True), ("vpn", False)])
def test_install_warns_if_the_node_would_block_the_workstation(tmp_path, monkeypatch, sources, warned):
    """The mocked ssh runs nothing, and reports a server that is refused right after the warning."""
    (tmp_path / "ssh").write_text("#!/bin/sh\necho richtfest-output platform=none client=192.0.2.7\n")
    (tmp_path / "ssh").chmod(0o755)
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    access = f"access: {{ssh: {{from: [{sources}]}}, vpn: {{peers: [{{name: laptop}}]}}}}\n"
    done = run("install", "--yes", "--iso", make_iso(tmp_path), "root@127.0.0.1", "-", stdin=PROFILE + access)
    assert "the server runs none" in done.stderr and ("does not list 192.0.2.7" in done.stderr) == warned

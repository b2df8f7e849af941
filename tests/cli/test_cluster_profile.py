# SPDX-License-Identifier: GPL-3.0-or-later
"""What `check` accepts and refuses for replication, HA guests and the cluster's links."""

import pytest
from test_commands import run

KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAILM+rvN+ot98qgEN796jTiQfZfG1KaT0PtFDJ/XFSFti ops"
TWO_LINKS = (", second_address: 192.168.99.1", ", second_address: 192.168.99.2")


def check(guest="", cluster="", nodes=("", ""), network=""):
    members = ", ".join(f"{{id: n{n}, endpoint: 192.0.2.{n}{more}}}" for n, more in enumerate(nodes, 1))
    return run("check", "-", stdin=f"""richtfest: 1
node: {{id: n1, hostname: n1.test.example, admins: [{{name: ada, ssh_keys: [{KEY}]}}]}}
network:
  uplink: {{match: {{mac: "52:54:00:12:34:56"}}}}
  bridges: [{{name: lan, mac: "52:54:00:12:34:57"}}]
  {network}
storage: {{level: single}}
cluster: {{id: n1, nodes: [{members}], witness: {{endpoint: 192.0.2.9}}, {cluster}}}
guests: [{{name: erp, recipe: custom, {guest}}}]
""")


@pytest.mark.parametrize("profile", [
    {"guest": "ha: true, data_disks: [{size: 1 GB}], bridge: lan, settings: {firmware: uefi, tpm: true}"},
    *({"guest": f"replicate: {{to: n2, every: {every}}}"} for every in ("1min", "15 minutes", "24h", "1d")),
    {"guest": "replicate: {to: n2, bandwidth: 5 MB}", "cluster": "bandwidth: 10 MB"},
    {"cluster": "timing: LAN, tie_breaker: n2, watchdog: iTCO_wdt", "nodes": TWO_LINKS},
    {"network": 'second_link: {mac: "52:54:00:12:34:58"}', "nodes": TWO_LINKS},
], ids=str)
def test_accepted(profile):
    done = check(**profile)
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize(("profile", "message"), [
    ({"guest": "replicate: {every: 1h}"}, "guests[0].replicate.to"),
    ({"guest": "replicate: {to: n3}"}, '"n3" is not in cluster.nodes'),
    ({"guest": "replicate: {to: n1}", "nodes": ("",)}, "requires a second node"),
    ({"guest": "replicate: {to: n2}, ha: true"}, "remove `ha` or `replicate`"),
    *(({"guest": f"replicate: {{to: n2, every: {every}}}"}, '"15min"') for every in ("15", "0min", "30s", "-1h")),
    ({"guest": "replicate: {to: n2, every: 25h}"}, "is too long"),
    ({"cluster": "tie_breaker: n3"}, '"n3" is not in cluster.nodes'),
    ({"cluster": "timing: lan"}, "requires two links"),
    ({"cluster": "timing: lan, fencing: softdog", "nodes": TWO_LINKS}, "requires a hardware watchdog"),
    ({"nodes": (TWO_LINKS[0], "")}, "set it on all nodes or on none"),
    ({"nodes": (TWO_LINKS[0], TWO_LINKS[0])}, "each node needs its own"),
    ({"nodes": (TWO_LINKS[0], ", second_address: 192.0.2.2")}, "is also the endpoint"),
    ({"network": 'second_link: {mac: "52:54:00:12:34:58"}'}, "this node has no `second_address`"),
    ({"network": 'second_link: {mac: "52:54:00:12:34:57"}', "nodes": TWO_LINKS}, "already uses this NIC"),
], ids=str)
def test_refused(profile, message):
    done = check(**profile)
    assert done.returncode == 1 and message in done.stderr, done.stderr

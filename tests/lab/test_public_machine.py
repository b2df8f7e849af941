# SPDX-License-Identifier: GPL-3.0-or-later
"""A whole machine with a public guest, scanned from the provider's router."""

import dataclasses
import re

import pytest

from richtfest_lab import host
from richtfest_lab.network.internet import gateway_of
from richtfest_lab.nodes.cluster import ADDRESSES, LONG, N1, WITNESS, Cluster, wait_until

pytestmark = pytest.mark.long
NODE, NODE6, OWN, OWN6 = ADDRESSES[N1], "2001:db8::3", "198.18.0.25", "2001:db8::25"
ROUTER, ROUTER6 = gateway_of(NODE), "2001:db8::fe"
PORTS = ["tcp/22", "tcp/8000-8002", "udp/5060", {"port": "tcp/2222", "to": 22, "from": ["198.18.0.77"]}]
USUAL_PORTS = "T:21-23,25,80,443,2222,3389,7999-8003,9090,U:53,5059-5062,51820"
GUEST = {"name": "box", "recipe": "debian", "memory": "512 MB", "disk": "4 GB", "ipv6": True,
         "public": {"address": OWN, "address6": OWN6, "ports": PORTS}}
NETWORK = {"uplink": {"address": f"{NODE}/24", "gateway": ROUTER, "address6": f"{NODE6}/64", "gateway6": ROUTER6},
           "links": [{"name": "san", "vlan": 40, "mtu": 1400, "address": "192.168.40.11/24"}]}


@dataclasses.dataclass
class Scanner:
    cluster: Cluster

    def answering(self, address, ports, *options):
        """A port is found if it accepts or refuses; the firewall drops the others."""
        report = self.cluster.internet.run(host.need("nmap", "nmap"), *["-6"] * (":" in address), "-n", "-Pn", "-sS",
                                           "-sU", *options, "-p", ports, "-oG", "-", address)
        return {f"{protocol}/{port}" for port, protocol in re.findall(r"(\d+)/(?:open|closed)/(tcp|udp)/", report)}

    def scan(self, address):
        """A flood starves the nested guest, so the usual ports are also asked patiently."""
        return (self.answering(address, "T:1-65535,U:1-1024", "--min-rate=3000", "--max-retries=1") |
                self.answering(address, USUAL_PORTS, "--initial-rtt-timeout=5s", "--min-rtt-timeout=5s",
                               "--min-parallelism=40", "--max-retries=2"))


@pytest.fixture
def cluster(lab, built_iso, program):
    with Cluster(lab.folder, built_iso, program) as made:
        yield made


def test_a_scan_finds_exactly_the_ports_of_the_profile(cluster):
    cluster.internet.run("ip", "address", "add", f"{ROUTER6}/64", "dev", "tap0", "nodad")
    text = cluster.profile(WITNESS).set("network", NETWORK).set("guests", [GUEST])  # a standalone node
    node, scanner = cluster.install(N1, text), Scanner(cluster)
    node.wait_login().wait_first_run()
    cluster.internet.run("ip", "route", "add", OWN, "via", NODE)
    assert scanner.scan(NODE) == {"tcp/22", "tcp/9090"}
    assert scanner.scan(OWN) == {"tcp/22", "tcp/8000", "tcp/8001", "tcp/8002", "udp/5060"}
    assert scanner.scan(OWN6) == {"tcp/22", "tcp/8000", "tcp/8001", "tcp/8002", "udp/5060"}
    (link,) = node.status()["network"]["links"]
    assert link["interface"] == "rfs-san" and "problem" not in link

    node.apply(text.set("guests.0.public", {"ports": [{"port": "tcp/2222", "to": 22}, "udp/5061"]}).text)
    for address in (NODE, NODE6):
        assert scanner.scan(address) == {"tcp/22", "tcp/9090", "tcp/2222", "udp/5061"}
    assert scanner.answering(OWN, "T:22,8000,U:5060") == set()

    node.apply(text.set("guests", [GUEST]).text)
    boot = node.boot_id()
    node.sudo("systemctl mask richtfest-apply.service")  # the guests start without it
    node.sudo("systemctl reboot", check=False)
    wait_until(lambda: node.boot_id() != boot, "the reboot", LONG)
    for address in (OWN, OWN6):
        wait_until(lambda at=address: scanner.answering(at, "T:22,23,U:5061") == {"tcp/22"}, f"{address} to answer")

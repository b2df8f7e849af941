# SPDX-License-Identifier: GPL-3.0-or-later
"""What `check`, `guest set` and the hand-over document say about public guests and storage links."""
import json

import pytest
import yaml
from profile_cases import plus
from test_commands import run
from test_office_warnings import assert_warns, check

OWN, OWN6 = "203.0.113.25", "2001:db8:1::25"
VPN = {"vpn": {"peers": ["laptop"]}}
CLUSTER = {"id": "n1", "nodes": [{"id": "n1", "endpoint": "192.0.2.1"}, {"id": "n2", "endpoint": "192.0.2.2"}]}
UPLINK = {"match": {"mac": "52:54:00:12:34:56"}, "address": "203.0.113.10/24", "gateway": "203.0.113.1",
          "dns": ["203.0.113.1"], "extra_addresses": ["203.0.113.11"]}
SAN = {"name": "san", "vlan": 40, "address": "192.168.40.11/24"}
NIC = {"name": "nic", "mac": "52:54:00:12:34:59", "address": "192.168.41.11/24"}


def guest(name="vm", recipe="debian", ipv6=False, **public):
    return {"name": name, "recipe": recipe, "ipv6": ipv6, "public": public}


def assert_refused(key, message, **sections):
    errors = check(**sections)["errors"]
    assert [error["key"].startswith(key) and message in error["message"] for error in errors] == [True], errors


def test_the_usual_forms_are_valid():
    sftp = {"port": "2222/tcp", "to": 22, "from": ["198.51.100.0/24", "VPN"]}
    assert_warns(None, None, access=VPN, network={"uplink": UPLINK, "links": [SAN, NIC | {"mtu": 9000}]}, guests=[
        guest("mail", ipv6=True, address=OWN, address6=OWN6, ports=["tcp/22", "TCP/443", "tcp/25", "udp/10000-60000"]),
        guest("sftp", ports=[sftp, "tcp/25", "udp/25", "tcp/53", "tcp/6443"]), guest("one", ports="tcp/26")])


@pytest.mark.parametrize("public, message", [
    ({"ports": ["tcp/3389"]}, "3389 is remote desktop, which must never be public; use the VPN"),
    ({"ports": [{"port": "tcp/50000", "to": 3389}]}, "remote desktop"),
    ({"address": OWN, "ports": ["tcp/440-450"]}, "445 is SMB"),
    ({"ports": [{"port": "tcp/636", "from": "198.51.100.7"}]}, "LDAPS"),
    ({"ports": ["tcp/22"]}, "tcp/22 belongs to the node's SSH"),
    ({"ports": ["udp/49152-51899"]}, "udp/51820 belongs to the node's VPN"),
    ({"ports": ["tcp/8400-8500"]}, "overlaps tcp/8443 of guests[0]"),
    ({"address": OWN, "ports": ["tcp/25", "tcp/20-30"]}, "list each port once"),
    ({"ports": [{"port": "tcp/5000-5010", "to": 6000}]}, "a range keeps its port numbers"),
    ({"ports": ["25"]}, '"tcp/25"'), ({"ports": ["all"]}, "not a valid port"), ({"ports": ["tcp/70000"]}, "65535"),
    ({"from": []}, ""), ({"from": None}, ""), ({"ports": [{"port": "tcp/25", "from": None}]}, ""),
    ({"from": "localhost"}, "not a valid source"), ({"from": "198.51.100.7/2"}, "admits all of"),
    ({"address": "203.0.113.10"}, "the node's own address"), ({"address": "203.0.113.1"}, "gateway"),
    ({"address": "203.0.113.11"}, "extra_addresses"), ({"address": "203.0.113.26"}, "belongs to guests[1]"),
    ({"address": "10.20.0.77"}, "network.guests.subnet"), ({"address": f"{OWN}/32"}, f'"{OWN}"'),
    ({"address": OWN, "dns_name": "Wiki.kunde.example"}, "must point to another address"),
    ({"dns_name": "b.kunde.example"}, "must point to another address"),
    ({"address": OWN6}, "belongs in `address6`"), ({"address6": OWN6}, "add `ipv6: true`")])
def test_a_public_section_is_refused(public, message):
    others = [guest("a", ports=["tcp/8443"]) | {"settings": {"host": "wiki.kunde.example"}},
              guest("b", address="203.0.113.26", dns_name="b.kunde.example")]
    assert_refused("guests[2].public", message, access=VPN, network={"uplink": UPLINK},
                   guests=[*others, guest(**public)])


def test_what_depends_on_the_node_or_the_recipe():
    node = yaml.safe_load(plus(""))["node"] | {"id": "n1"}
    assert_refused("guests[0].public.from", "requires a peer", guests=[guest(ports=["tcp/25"], **{"from": "vpn"})])
    assert_refused("guests[0].public.address6", "only IPv4", node=node, cluster=CLUSTER,
                   guests=[guest(ipv6=True, address6=OWN6)])
    assert_refused("guests[0].public", "cluster SSH", node=node, cluster=CLUSTER, guests=[guest(ports=["tcp/7022"])])
    assert_refused("guests[0].public.address6", "have no IPv6", guests=[guest("k1", "kubernetes", True, address6=OWN6)])
    assert_refused("guests[0].public", "the Kubernetes API", guests=[guest("k1", "kubernetes", ports=["tcp/6443"])])
    controller = guest("dc1", "active-directory", ports=["udp/53"]) | {"settings": {"realm": "AD.KUNDE.EXAMPLE"}}
    assert_refused("guests[0].public", "the domain's DNS", guests=[controller])


@pytest.mark.parametrize("asked, message", [
    (guest(ipv6=True, address=OWN), "sends IPv6 from the node's address"),
    (guest(**{"from": "198.51.100.7"}), "limits nothing"),
    (guest(ports=[{"port": "tcp/25", "from": "2001:db8::/32"}]), "tcp/25 is closed")])
def test_a_section_that_does_less_than_it_seems(asked, message):
    assert_warns("guests[0].public", message, guests=[asked])


@pytest.mark.parametrize("links, message", [
    ([SAN | {"vlan": None}], ""), ([{"name": "san", "address": SAN["address"]}], "set `mac`"),
    ([SAN | {"address": "192.168.40.11"}], "prefix length"), ([SAN | {"address": "192.168.40.0/24"}], "network or"),
    ([SAN | {"address": "10.20.0.200/16"}], "network.guests.subnet"),
    ([SAN | {"address": "203.0.113.200/25"}], "network.uplink"), ([SAN | {"mtu": 9000}], "exceeds the uplink's"),
    ([SAN, NIC | {"address": "192.168.40.12/24"}], "network.links[0]"), ([SAN, NIC | {"name": "san"}], "earlier link"),
    ([NIC | {"mac": UPLINK["match"]["mac"]}], "remove `mac`"),
    ([NIC, SAN | {"mac": NIC["mac"], "mtu": 9000}], "untagged link")])
def test_a_link_is_refused(links, message):
    assert_refused("network.links", message, network={"uplink": UPLINK, "links": links})


def written(tmp_path, **sections):
    path = tmp_path / "customer.yaml"
    path.write_text(yaml.safe_dump(yaml.safe_load(plus("")) | sections))
    return str(path)


@pytest.mark.parametrize("word, risk", [
    ("public.ports+=tcp/26", True), ("public.from+=198.51.100.8", True), ("public.from=", True),
    ("public.ports[tcp/2222].from=", True), ("public.ports[25/tcp].from=198.51.100.6", False),
    ("public.ports-=2222/tcp", False), ("public.ports[1].to=23", True), ("public.ports-=tcp/25", False),
    ("public.from-=198.51.100.7", False), ("public.dns_name=mail.example.com", False)])
def test_an_edit_that_opens_more_is_a_risk(tmp_path, word, risk):
    ports = ["tcp/25", {"port": "tcp/2222", "to": 22, "from": ["198.51.100.9"]}]
    path = written(tmp_path, guests=[guest(ports=ports, **{"from": ["198.51.100.6", "198.51.100.7"]})])
    done = run("guest", "set", "vm", word, "--file", path, "--dry-run")
    assert done.returncode == 0 and ("access becomes wider" in done.stdout) == risk, done


def test_the_handover_document_lists_ports_sources_links_and_records(tmp_path):
    mail = guest("mail", ipv6=True, address=OWN, address6=OWN6, dns_name="mail.kunde.example", ports=["tcp/25"])
    sftp = guest("sftp", dns_name="sftp.kunde.example", ports=[{"port": "tcp/2222", "to": 22, "from": "198.51.100.7"}])
    path = written(tmp_path, guests=[mail, sftp], network={"uplink": UPLINK, "links": [SAN]})
    facts = json.loads(run("handover", path, "--json").stdout)
    assert [tuple(record.values()) for record in facts["dns"][1:]] == [
        ("mail.kunde.example", "A", OWN), (OWN, "PTR", "mail.kunde.example"), ("mail.kunde.example", "AAAA", OWN6),
        (OWN6, "PTR", "mail.kunde.example"), ("sftp.kunde.example", "A", "203.0.113.10")]
    assert [row["ports"] for row in facts["exposed"]] == [["tcp/22"], ["tcp/9090"], ["tcp/25"], ["tcp/2222"]]
    page = run("handover", path).stdout
    assert all(text in page for text in ("tcp/2222", "198.51.100.7", "192.168.40.11/24", "port 25", "virtual MAC"))

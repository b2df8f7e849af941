# SPDX-License-Identifier: GPL-3.0-or-later
"""Public ports and addresses, IPv6 and storage links, with real packets through the generated rules."""

import contextlib
import copy
import os
import socket
import threading

import pytest

import mesh
import public
from house import GUESTS, NODE, PEER
from mesh import ENDPOINTS
from public import ADDRESS, ADDRESS6, CLIENT, CLIENT6, LINK, NAS, VENDOR, passes

MAIL, MAIL6, PBX = "203.0.113.25", "2001:db8:1::25", "203.0.113.129"
SFTP = {"port": "tcp/2222", "to": 22, "from": [VENDOR, CLIENT + "/32", "vpn"]}
# crm has a mail server, ts1 a PBX, and shop shares the node's addresses.
PUBLIC = {"crm": {"ipv6": True, "public": {"address": MAIL, "address6": MAIL6, "ports": ["tcp/25", "tcp/443"]}},
          "ts1": {"public": {"address": PBX, "ports": [{"port": "udp/5060", "from": [VENDOR]}, "udp/10000-20000"]}},
          "shop": {"ipv6": True, "public": {"ports": [SFTP, "tcp/8443", "tcp/53"]}}}


@pytest.fixture(scope="module")
def render(tmp_path_factory):
    if why := public.why_not():
        pytest.skip(why)
    return public.build_render(tmp_path_factory.mktemp("render"))


@pytest.fixture(scope="module")
def server(render, tmp_path_factory):
    with public.Single(f"rfp{os.getpid()}", tmp_path_factory.mktemp("single"), render) as built:
        built.apply(PUBLIC)
        for guest in GUESTS:  # also in those without `ipv6`
            built.configure_ipv6(guest)
        yield built


@pytest.fixture
def changed(server):
    """A copy of PUBLIC, which the test changes and applies."""
    yield copy.deepcopy(PUBLIC)
    server.apply(PUBLIC)
    for guest in GUESTS:
        server.configure_ipv6(guest)


def test_the_guest_sees_the_clients_address(server):
    assert server.call("client", MAIL, 25) == f"crm:25 sees {CLIENT}"
    assert server.call("client", MAIL, 443) == f"crm:443 sees {CLIENT}"
    assert server.call("client", MAIL6, 25) == f"crm:25 sees {CLIENT6}"
    assert server.call("client", PBX, 5060, source=VENDOR, udp=7000) == f"ts1:5060 sees {VENDOR}:7000"
    assert server.call("client", ADDRESS, 2222, source=VENDOR) == f"shop:22 sees {VENDOR}"
    assert server.call("client", ADDRESS6, 8443) == f"shop:8443 sees {CLIENT6}"
    assert server.call("client", ADDRESS, 22) == f"node:22 sees {CLIENT}"


def test_a_guest_sends_from_its_own_address(server):
    assert server.call("crm", CLIENT, 25) == f"client:25 sees {MAIL}"
    assert server.call("crm", CLIENT6, 25) == f"client:25 sees {MAIL6}"
    assert server.call("ts1", CLIENT, 5060, udp=12346) == f"client:5060 sees {PBX}:12346"
    for other in ("dc1", "shop", "node"):
        assert server.call(other, CLIENT, 25) == f"client:25 sees {ADDRESS}"
    for other in ("shop", "node"):
        assert server.call(other, CLIENT6, 25) == f"client:25 sees {ADDRESS6}"


def test_nothing_else_is_open(server):
    calls = [("client", at, port) for at in (MAIL, MAIL6, PBX) for port in (22, 53, 2222, 3389, 8443)]
    calls += [("client", at, port) for at in (ADDRESS, ADDRESS6) for port in (25, 3389)]
    assert server.answering([*calls, ("client", ADDRESS6, 2222), ("dc1", ADDRESS, 2222)]) == []
    assert server.answering([("client", PBX, port) for port in (5060, 9999, 20001)], udp=True) == []
    for port in (10000, 20000):
        assert server.call("client", PBX, port, udp=7001) == f"ts1:{port} sees {CLIENT}:7001"


def test_guests_and_peers_reach_the_public_address_but_not_the_private_one(server):
    for client in ("dc1", "crm", "node"):
        assert server.call(client, MAIL, 25) == f"crm:25 sees {MAIL}"
    assert server.call("shop", MAIL6, 25) == server.call("crm", MAIL6, 25) == f"crm:25 sees {MAIL6}"
    assert server.call("dc1", ADDRESS, 8443) == f"shop:8443 sees {ADDRESS}"
    assert server.call("peer", MAIL, 25) == f"crm:25 sees {PEER}"
    assert server.call("peer", ADDRESS, 2222) == server.call("peer", GUESTS["shop"], 22) == f"shop:22 sees {PEER}"
    assert server.call("dc1", NODE, 53) == f"node:53 sees {GUESTS['dc1']}"
    server.sh("provider", f"ip route add 10.20.0.0/24 via {ADDRESS}; ip route add fd00::/8 via {ADDRESS6}")
    calls = [(client, GUESTS["crm"], 25) for client in ("client", "dc1", "peer")]
    assert server.answering([*calls, *((client, server.address6("crm"), 25) for client in ("client", "shop"))]) == []


def test_the_nodes_ports_also_work_at_the_address_that_its_names_have_inside(server):
    for client in ("dc1", "shop"):
        assert server.call(client, NODE, 8443) == "shop:8443 sees 192.0.0.8"
    assert server.call("peer", NODE, 2222) == f"shop:22 sees {PEER}"
    assert server.answering([("dc1", NODE, 2222), ("dc1", NODE, 25)]) == []


def test_a_connection_waits_for_a_guest_that_a_snapshot_pauses(server):
    """With the kernel's defaults, it fails after eight seconds, when ARP gives up."""
    assert server.call("node", GUESTS["crm"], 25)
    server.sh("node", f"ip neighbour change {GUESTS['crm']} dev virbr-guests nud stale")
    server.sh("crm", "nft 'add table netdev pause; "
                     "add chain netdev pause nic { type filter hook ingress device eth0 priority 0; policy drop; }'")
    resume = threading.Timer(14, server.sh, ("crm", "nft delete table netdev pause"))
    resume.start()
    try:
        assert server.call("node", GUESTS["crm"], 25, seconds=60) == f"crm:25 sees {NODE}"
    finally:
        resume.join()


def test_a_guest_has_only_its_own_ipv6_address(server):
    victim = server.address6("crm")
    server.sh("shop", f"ip address add {victim} dev eth0 preferred_lft 0")
    server.sh("node", "ip neighbour flush dev virbr-guests")
    try:
        assert server.answering([("shop", CLIENT6, 25)], source=victim) == []
        assert server.call("client", MAIL6, 25) == f"crm:25 sees {CLIENT6}"
    finally:
        server.sh("shop", f"ip address delete {victim} dev eth0")
    assert server.answering([("dc1", CLIENT6, 25), ("shop", ADDRESS6, 22), ("shop", MAIL6, 22)]) == []


def test_a_protected_server_is_closed_by_ipv6_too(server, changed):
    server.apply(changed, backup={"repository": f"rest:https://[{CLIENT6}]:8443/customer"})
    assert server.answering([("crm", CLIENT6, 8443)]) == []
    assert server.call("crm", CLIENT6, 25) == f"client:25 sees {MAIL6}"


def test_only_the_node_uses_a_storage_link(server):
    assert server.call("node", NAS, 2049) == f"nas:2049 sees {LINK}"
    assert server.answering([("dc1", NAS, 2049), ("crm", NAS, 25), ("peer", NAS, 2049), ("nas", LINK, 22),
                             ("nas", ADDRESS, 22), ("nas", MAIL, 25), ("nas", LINK, 8443)]) == []


def test_no_private_source_reaches_the_provider(server):
    with server.socket("dc1", CLIENT, socket.SOCK_RAW, socket.IPPROTO_TCP) as raw:
        raw.sendto(bytes.fromhex("9c40001900000001000000005004000000000000"), (CLIENT, 0))  # a stray reset
    assert server.call("dc1", CLIENT, 25) and server.leaks("provider") == 0


@pytest.mark.parametrize("revoke", [lambda guests: guests["shop"]["public"]["ports"][0]["from"].remove(VENDOR),
                                    lambda guests: guests["shop"].pop("public"), dict.clear],
                         ids=["source", "guest", "last guest"])
def test_a_revoked_client_loses_its_connection_even_if_the_guest_speaks_first(server, changed, revoke):
    kept = server.connect("client", ADDRESS, 2222, source=CLIENT)[0]
    revoked = server.connect("client", ADDRESS, 2222, source=VENDOR)[0]
    (guests_end,) = [end for end in server.server.clients if end.getpeername()[1] == revoked.getsockname()[1]]
    revoke(changed)
    server.apply(changed)
    guests_end.sendall(b"secret")
    assert passes(kept) == ("public" in changed.get("shop", {}))
    with pytest.raises(ConnectionResetError):
        revoked.sendall(b"?")
        revoked.recv(9)


def test_udp_flows_follow_a_change(server, changed):
    assert server.call("dc1", CLIENT, 5060, udp=5062) == f"client:5060 sees {ADDRESS}:5062"
    assert server.call("client", PBX, 5060, source=VENDOR, udp=5062) == f"ts1:5060 sees {VENDOR}:5062"
    changed["dc1"] = changed.pop("ts1")
    server.apply(changed)
    assert server.call("dc1", CLIENT, 5060, udp=5062) == f"client:5060 sees {PBX}:5062"
    assert server.call("client", PBX, 5060, source=VENDOR, udp=5062) == f"dc1:5060 sees {VENDOR}:5062"


def send_from(server, guest, port, client):
    """Returns what the client's socket receives of it, or None."""
    (end,) = [end for end, name in server.server.names.items() if name == guest and end.getsockname()[1] == port]
    address, client_port = client.getsockname()
    end.sendto(b"secret", (f"::ffff:{address}", client_port))
    client.settimeout(public.SILENCE_SECONDS)
    with contextlib.suppress(TimeoutError):
        return client.recv(9)
    return None


@pytest.mark.parametrize("source_port,guest,port", [(5064, "shop", "udp/9999"), (5065, "shop", "udp/5060"),
                                                    (5066, "ts1", {"port": "udp/5060-5061", "from": [CLIENT]})])
def test_a_new_udp_port_revives_no_revoked_flow(server, changed, source_port, guest, port):
    with server.connect("client", PBX, 5060, source=VENDOR, udp=source_port)[0] as revoked:
        del changed["ts1"]["public"]["ports"][0]
        server.apply(changed)
        changed[guest]["public"]["ports"].append(port)
        server.apply(changed)
        assert send_from(server, "ts1", 5060, revoked) is None


@pytest.mark.parametrize("source_port,between", [(5067, []), (5068, [{}])], ids=["at once", "after the last guest"])
def test_a_udp_range_moves_with_its_clients_even_if_the_former_guest_sends_first(server, changed, source_port, between):
    ports = {"public": {"ports": ["udp/5060-5080"]}}
    server.apply({"shop": ports})
    with server.connect("client", ADDRESS, 5060, source=VENDOR, udp=source_port)[0] as client:
        for guests in (*between, {"dc1": ports}):
            server.apply(guests)
        assert send_from(server, "shop", 5060, client) is None
    assert server.call("client", ADDRESS, 5060, source=VENDOR, udp=source_port).startswith("dc1:5060 ")


def test_a_new_udp_port_takes_over_a_flow_that_another_guest_began(server, changed):
    assert server.call("dc1", CLIENT, 5060, udp=5070) == f"client:5060 sees {ADDRESS}:5070"
    assert server.call("dc1", CLIENT, 5060, udp=5071) == f"client:5060 sees {ADDRESS}:5071"
    changed["shop"]["public"]["ports"].append("udp/5070")
    server.apply(changed)
    assert server.call("dc1", CLIENT, 5060, udp=5070) != f"client:5060 sees {ADDRESS}:5070"
    assert server.call("dc1", CLIENT, 5060, udp=5071) == f"client:5060 sees {ADDRESS}:5071"


def test_a_connection_that_the_node_has_forgotten_does_not_go_on_as_an_outgoing_one(server):
    """As after a reboot of the node with suspended guests. No revocation would end it."""
    with server.connect("client", MAIL, 25)[0] as client:
        (guests_end,) = [end for end in server.server.clients if end.getpeername()[1] == client.getsockname()[1]]
        server.sh("node", "conntrack --flush")
        guests_end.sendall(b"secret")
        client.settimeout(public.SILENCE_SECONDS)
        with pytest.raises(TimeoutError):
            client.recv(9)


def test_a_link_stays_closed_while_it_is_in_effect(server, changed):
    """As after a change of the profile that the uplink has rolled back."""
    settings = server.root("node") / "etc/richtfest/uplink-settings"
    settings.parent.mkdir(exist_ok=True)
    settings.write_text(f"DHCP; link san {LINK}/24, VLAN 40")
    for address in ("192.168.50.11/24", "192.168.40.11/26", "192.168.40.11/22"):
        links = {"links": [{"name": "san", "vlan": 40, "address": address}]}
        server.load_rules("node", public.profile(changed, network=links))
        assert server.answering([("dc1", NAS, 2049), ("nas", LINK, 22)]) == []
    settings.unlink()


def test_a_rehearsal_node_claims_no_address(server, changed):
    server.apply(changed, backup={"repository": "/mnt/backup", "read_only": True})
    assert MAIL not in server.sh("node", "ip address") and MAIL6 not in server.sh("node", "ip -6 neighbour show proxy")
    assert server.call("crm", CLIENT, 25) == f"client:25 sees {ADDRESS}"
    assert server.answering([("client", ADDRESS, 8443)]) == []


@pytest.mark.parametrize("damage,said", [(f"ip address delete {MAIL}/32 dev lo", MAIL),
                                         (f"ip neighbour delete proxy {MAIL6} dev up0", MAIL6),
                                         ("sysctl -qw net.ipv6.conf.virbr-guests.disable_ipv6=1", "disable_ipv6")])
def test_what_is_lost_is_reported_and_repaired(server, damage, said):
    assert server.problem("node") == ""
    server.sh("node", damage)
    assert said in server.problem("node")
    server.sync("node")
    assert server.problem("node") == "" and server.call("client", MAIL6, 25) == f"crm:25 sees {CLIENT6}"


@pytest.fixture(scope="module")
def pair(render, tmp_path_factory):
    if why := mesh.why_not():
        pytest.skip(why)
    guests = {"crm": {"public": {"address": MAIL, "ports": ["tcp/25", "udp/10000-20000"]}},
              "shop": {"public": {"ports": [{"port": "tcp/2222", "to": 22}]}}}
    with public.Pair(f"rfq{os.getpid()}", tmp_path_factory.mktemp("pair"), render, guests, MAIL) as built:
        yield built


def assert_public(pair, front):
    assert pair.call("client", MAIL, 25) == f"crm:25 sees {CLIENT}"
    assert pair.call("client", MAIL, 10000, udp=7000) == f"crm:10000 sees {CLIENT}:7000"
    assert pair.call("crm", CLIENT, 25) == f"client:25 sees {MAIL}"
    assert pair.call("crm", CLIENT, 5060, udp=5062) == f"client:5060 sees {MAIL}:5062"
    assert pair.call("client", ENDPOINTS[front], 2222) == f"shop:22 sees {CLIENT}"
    for client in ("crm", "shop", "ts1", "n1", "n2"):
        assert pair.call(client, MAIL, 25) == f"crm:25 sees {MAIL}", client
        assert pair.call(client, NODE, 2222).startswith("shop:22 sees 10.22.0."), client
        assert pair.call(client, ENDPOINTS[front], 2222) == f"shop:22 sees {ENDPOINTS[front]}", client
    assert pair.answering([("client", MAIL, 22), ("shop", GUESTS["crm"], 25), ("crm", GUESTS["ts1"], 3389),
                           *(("crm", endpoint, 22) for endpoint in ENDPOINTS.values())]) == []
    assert [pair.problem(node) for node in ENDPOINTS] == ["", ""] and pair.leaks("world") == 0


def test_connections_survive_moves_to_the_front_and_away(pair):
    assert_public(pair, "n1")
    assert pair.call("peer", MAIL, 25) == f"crm:25 sees {MAIL}"
    streams = []
    for _ in range(2):
        streams += [pair.connect("client", MAIL, 25)[0], pair.connect("crm", CLIENT, 25)[0]]
        pair.move("crm")
        assert [passes(stream) for stream in streams] == [True] * len(streams)


def test_the_address_follows_the_front_and_no_mail_leaves_without_one(pair):
    assert pair.call("crm", CLIENT, 5060, udp=5062)
    former = pair.connect("client", MAIL, 25)[0]
    (guests_end,) = [end for end in pair.server.clients if end.getpeername()[1] == former.getsockname()[1]]
    pair.release_front("n1")
    assert MAIL not in pair.sh("n1", "ip address") and pair.answering([("crm", CLIENT, 25)]) == []
    assert pair.call("ts1", CLIENT, 25) == f"client:25 sees {ENDPOINTS['n1']}"
    pair.take_front("n2")
    guests_end.sendall(b"secret")
    former.settimeout(public.SILENCE_SECONDS)
    with pytest.raises(TimeoutError):  # or it would go on as an outgoing connection, whatever `from` says
        former.recv(9)
    assert_public(pair, "n2")
    pair.move("crm")
    assert_public(pair, "n2")

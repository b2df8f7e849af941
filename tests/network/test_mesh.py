# SPDX-License-Identifier: GPL-3.0-or-later
"""Routing and guest isolation across two cluster nodes, tested with packets."""

import os

import pytest
from house import BY_HAND, GUESTS, NODE
from mesh import ENDPOINTS, MESH, PROXY_USER, Mesh, why_not


@pytest.fixture(scope="module")
def mesh(tmp_path_factory):
    if reason := why_not():
        pytest.skip(reason)
    with Mesh(f"rfm{os.getpid()}", tmp_path_factory.mktemp("mesh")) as built:
        yield built


def test_a_member_reaches_its_domain_controller_on_another_node(mesh):
    assert mesh.udp("crm", GUESTS["dc1"], 53) == "open"
    assert mesh.tcp("crm", GUESTS["dc1"], 636) == "open"
    assert mesh.seen == GUESTS["crm"]


def test_reach_works_across_nodes_in_one_direction_only(mesh):
    assert mesh.tcp("ts1", GUESTS["crm"], 8000) == "open"
    assert mesh.tcp("crm", GUESTS["ts1"], 8000) == "refused"


@pytest.mark.parametrize("source,port", [("crm", 22), ("crm", 49408), ("shop", 636), (BY_HAND[0], 636)])
def test_other_ports_and_guests_stay_closed_across_nodes(mesh, source, port):
    assert mesh.tcp(source, GUESTS["dc1"], port) == "refused"


@pytest.mark.parametrize("source", ["crm", "peer"])
@pytest.mark.parametrize("node", MESH)
def test_guests_and_vpn_peers_cannot_reach_mesh_services(mesh, source, node):
    assert mesh.tcp("n2" if node == "n1" else "n1", MESH[node], 8000) == "open"
    assert mesh.tcp(source, MESH[node], 8000) == "silent"


def test_the_uplink_does_not_lead_to_guests_on_any_node(mesh):
    mesh.at("world", "ip", "route", "replace", "10.20.0.0/24", "via", ENDPOINTS["n1"])
    assert mesh.tcp("world", ENDPOINTS["n1"], 22) == "open"
    assert [mesh.tcp("world", GUESTS[guest], 8000) for guest in ("dc1", "crm")] == ["silent", "silent"]


def test_a_guest_reaches_the_internet_through_its_own_node(mesh):
    assert mesh.tcp("crm", "192.0.2.254", 80) == "open"
    assert mesh.seen == ENDPOINTS["n2"]


def test_a_node_reaches_a_guest_on_another_node(mesh):
    assert mesh.tcp("n1", GUESTS["crm"], 22) == "open"


def test_a_guest_reaches_the_front_at_the_gateway_address(mesh):
    assert mesh.tcp("crm", NODE, 443) == "open"
    assert mesh.seen == GUESTS["crm"]


def test_connections_survive_moves(mesh):
    streams = {
        "guest": mesh.stream("crm", "dc1", 49200),
        "VPN": mesh.stream("peer", "dc1", 49201),
        "node": mesh.stream("n1", "dc1", 49202),
        "proxy": mesh.stream("n1", "dc1", 49203, PROXY_USER),
    }
    for guest in (None, "dc1", "crm", "dc1", "crm"):
        if guest:
            mesh.move(guest)
        assert [name for name, passes in streams.items() if not passes()] == [], f"after moving {guest}"

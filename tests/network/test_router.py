# SPDX-License-Identifier: GPL-3.0-or-later
"""A Linux guest with `lan.router`, v20 of lan.py, and a PC in its LAN."""

import os
import socket
import struct
import subprocess

import frames
import lan
import pytest
from house import GOLDEN, WORLD, missing, run
from lan import CAMPUS, GUESTS, Lan, cards, lan_address

ROUTER, LEASE, EVERYONE = lan_address("v20"), "192.168.20.77", "ff:ff:ff:ff:ff:ff"
NAT = ("add table ip n; add chain ip n c { type nat hook postrouting priority 100; }; "
       "add rule ip n c oif eth0 masquerade")


@pytest.fixture(scope="module")
def office():
    if why := missing() or lan.missing():
        pytest.skip(why)
    with Lan(f"rfr{os.getpid()}") as built:
        built.card = "eth0.20" if built.vlans else "eth0"
        router, pc = ["ip", "netns", "exec", built.space("v20")], ["ip", "-n", built.space("campus")]
        run(*router, "sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward")
        run(*router, "nft", NAT)
        run(*pc, "address", "replace", f"{CAMPUS[20]}/24", "dev", built.card)
        run(*pc, "route", "add", "default", "via", ROUTER)
        server = built.servers[built.spaces.index(built.space("v20"))]  # it has taken DHCP's port
        server.kill()
        server.wait()
        built.servers.append(dnsmasq := subprocess.Popen(
            [*router, "dnsmasq", "--no-daemon", "--conf-file=/dev/null", "--port=0", "--leasefile-ro", "--no-ping",
             "--dhcp-rapid-commit", f"--dhcp-range={LEASE},{LEASE}"], stderr=subprocess.PIPE, text=True))
        assert any("DHCP, IP range" in line for line in dnsmasq.stderr)
        yield built


def leases(office):
    """The addresses that the PC is granted after a DHCPDISCOVER with rapid commit."""
    mac, seen = office.mac("campus"), office.watch("campus", 2, office.card)
    request = struct.pack("!BBBxI2xH16x16s192xI", 1, 1, 6, 7, 0x8000, frames.mac(mac), 0x63825363) + b"5\1\1P\0\xff"
    office.send("campus", frames.udp(mac, EVERYONE, "0.0.0.0", "255.255.255.255", 67, request, 68), office.card)
    return [socket.inet_ntoa(frame[58:62]) for frame in seen() if frame[34:38] == b"\0C\0D"]


def test_without_the_key_a_guest_neither_serves_leases_nor_routes(office):
    office.load()
    assert not leases(office) and office.tcp("campus", WORLD, 80) == "silent"


def test_a_pc_gets_a_lease_and_reaches_an_outside_host(office):
    office.load((GOLDEN / "richtfest-guests-router.nft").read_text())
    assert leases(office) == [LEASE]
    assert office.tcp("campus", WORLD, 80) == "open"
    assert office.tcp("campus", GUESTS["pbx"][0], 443) == "refused"


def test_the_routers_mac_address_and_the_other_guests_stay_filtered(office):
    def arrives(guest, mac):
        seen = office.watch("campus")
        office.send(guest, frames.udp(mac, EVERYONE, "198.51.100.1", CAMPUS[20], 68, b"marker", 67), "eth1")
        return any(b"marker" in frame for frame in seen())

    office.load((GOLDEN / "richtfest-guests-router.nft").read_text())
    assert arrives("v20", cards()["v20"][1][1])
    assert not arrives("v20", "52:54:00:00:00:99") and not arrives("v30", cards()["v30"][1][1])

# SPDX-License-Identifier: GPL-3.0-or-later
"""Source restrictions, rate limits and TOTP, with the image's nft, PAM and Cockpit in a container."""

import base64
import hmac
import http.client
import json
import os
import re
import socket
import struct
import time

import pytest

from conftest import LOGS
from richtfest_lab.nodes.container_node import ADDRESS, ADDRESS6, STATE, in_network, running_node

pytestmark = pytest.mark.long
OFFICE, COLLEAGUE, STRANGER, OFFICE6, STRANGER6 = "192.0.2.7", "192.0.2.8", "192.0.2.200", "2001:db8::7", "2001:db8::8"
PEER, PASSWORD = "10.21.0.2", "correct horse"
VPN = "vpn: {peers: [{name: laptop}]}"


@pytest.fixture(scope="module")
def bare(program):
    yield from running_node(os.path.join(LOGS, "hardening"), program)


@pytest.fixture(scope="module")
def node(bare):
    bare.apply("")
    bare.run("chpasswd", input=f"anna:{PASSWORD}\n")
    bare.allow_plain_cockpit()
    return bare


def reaches(node, source, port):
    """The kernel answers at once, and the timeout ends before it would repeat the SYN."""
    target = "10.21.0.1" if source == PEER else ADDRESS6 if ":" in source else ADDRESS
    try:
        with in_network(node.world), socket.create_connection((target, port), 0.8, (source, 0)):
            return True
    except OSError:
        return False


def login(node, source, password, code=None):
    """Returns the HTTP status and the text of the reply, or "asks" if Cockpit wants a code and there is none."""
    def get(authorization):
        connection = http.client.HTTPConnection(ADDRESS, 9090, timeout=330, source_address=(source, 0))
        with in_network(node.world):
            connection.connect()
        connection.request("GET", "/cockpit/login", headers={"Authorization": authorization})
        response = connection.getresponse()
        return response, response.reason + response.read().decode()

    response, text = get("Basic " + base64.b64encode(f"anna:{password}".encode()).decode())
    if conversation := re.match(r"X-Conversation (\S+)", response.getheader("WWW-Authenticate", "")):
        if code is None:
            return "asks", text
        response, text = get(f"X-Conversation {conversation[1]} {base64.b64encode(code.encode()).decode()}")
    return response.status, text


def totp(uri):
    """RFC 6238, as an authenticator app computes it."""
    key = base64.b32decode(re.search("secret=([A-Z2-7]+)", uri)[1])
    digest = hmac.digest(key, struct.pack(">Q", int(time.time()) // 30), "sha1")
    return f"{(struct.unpack_from('>I', digest, digest[-1] & 15)[0] & 0x7fffffff) % 10 ** 6:06}"


def test_only_listed_sources_connect(node):
    assert all(reaches(node, source, port) for source in (STRANGER, STRANGER6) for port in (22, 9090))
    node.apply(f'access: {{ssh: {{from: [{OFFICE}/25, {OFFICE}, "{OFFICE6}"]}}, cockpit: {{from: [{COLLEAGUE}]}}}}')
    sources = (OFFICE, COLLEAGUE, STRANGER, OFFICE6, STRANGER6)
    assert [source for source in sources if reaches(node, source, 22)] == [OFFICE, COLLEAGUE, OFFICE6]
    node.run("sh", "-ec", "nft flush ruleset; nft -f /etc/nftables.conf")  # as at boot
    assert [source for source in sources if reaches(node, source, 9090)] == [COLLEAGUE]
    assert node.json("status")["security"]["cockpit_from"] == [COLLEAGUE]
    node.apply("")
    assert reaches(node, STRANGER, 22) and reaches(node, STRANGER, 9090)
    assert "richtfest_access" not in node.run("nft", "list", "tables").stdout


def test_a_profile_that_blocks_its_own_session_is_refused(node):
    node.apply("")
    stored = node.path(f"{STATE}/profile.yaml").read_text()
    node.path("/run/new.yaml").write_text(node.profile(f"access: {{ssh: {{from: [{OFFICE}]}}}}"))
    like_sudo = ["sh", "-c", "env -u SSH_CONNECTION richtfest apply /run/new.yaml; exit $?"]
    done = node.run(*like_sudo, check=False, SSH_CONNECTION=f"{STRANGER} 50000 {ADDRESS} 22")
    assert done.returncode == 2 and f"would lock you out: this session comes from {STRANGER}" in done.stdout
    assert node.path(f"{STATE}/profile.yaml").read_text() == stored and reaches(node, STRANGER, 22)
    node.run(*like_sudo, SSH_CONNECTION=f"{OFFICE} 50000 {ADDRESS} 22")
    assert not reaches(node, STRANGER, 22)


def test_vpn_only_ssh_waits_for_the_first_handshake(node):
    """A veth pair and a script stand for WireGuard, which not every host kernel has."""
    node.apply(f"access: {{ssh: {{from: [vpn]}}, cockpit: {{from: [vpn]}}, {VPN}}}", check=False)
    node.run("richtfest", "monitor")
    assert reaches(node, STRANGER, 22) and not reaches(node, STRANGER, 9090)
    assert "SSH becomes VPN-only once a VPN peer has connected" in node.run("richtfest", "status", check=False).stdout
    wg = node.path("/usr/local/bin/wg")
    wg.write_text("#!/bin/sh\nprintf 'a=\\t0\\nb=\\t1795228200\\n'\n")
    wg.chmod(0o755)
    node.run("richtfest", "monitor")
    wg.unlink()
    node.run("richtfest", "apply", "--node", check=False)  # like after a reboot, there is no handshake now
    node.connect("rf-vpn", ["10.21.0.1/24"], [f"{PEER}/24"])
    assert not reaches(node, STRANGER, 22) and reaches(node, PEER, 22) and reaches(node, PEER, 9090)


def test_connections_are_limited_per_address(node):
    node.apply("access: {ssh: {rate_limit: 5}}", check=False)
    for flooder, neighbour in ((STRANGER, None), (STRANGER6, OFFICE6)):
        assert all(reaches(node, flooder, 22) for _ in range(5))
        assert not all(reaches(node, neighbour or flooder, 22) for _ in range(3))  # an IPv6 /64 shares its limit
    assert reaches(node, OFFICE, 22) and reaches(node, STRANGER, 9090)


def test_failed_logins_block_only_their_address(node):
    node.apply("", check=False)
    assert [login(node, STRANGER, "wrong")[0] for _ in range(10)] == [401] * 10
    status, text = login(node, STRANGER, PASSWORD)
    assert status == 403 and "Too many failed logins" in text
    assert node.json("status")["security"]["blocked"] == [STRANGER]
    assert login(node, OFFICE, "wrong")[0] == 401 and login(node, OFFICE, PASSWORD)[0] == 200
    assert list(json.loads(node.path("/run/richtfest/cockpit-logins.json").read_text())) == [STRANGER]


def test_totp(node):
    said = node.apply("access: {cockpit: {totp: true}}", check=False).stdout
    uri = node.run("richtfest", "totp", "show", "anna").stdout
    seed = node.path(f"{STATE}/totp/users.oath").read_text().split()[3]
    assert "richtfest totp show" in said and seed not in said + node.path(f"{STATE}/events.jsonl").read_text()
    assert login(node, OFFICE, PASSWORD)[0] == "asks"
    assert login(node, OFFICE, PASSWORD, f"{(int(totp(uri)) + 1) % 10 ** 6:06}")[0] == 401
    code = totp(uri)
    assert login(node, OFFICE, PASSWORD, code)[0] == 200
    node.run("richtfest", "apply", "--node", check=False)
    assert login(node, OFFICE, PASSWORD, code)[0] == 401  # a code works once
    renewed = node.run("richtfest", "totp", "show", "--renew", "anna").stdout
    assert login(node, OFFICE, PASSWORD, totp(uri))[0] == 401
    assert login(node, OFFICE, PASSWORD, totp(renewed))[0] == 200
    assert login(node, OFFICE, "wrong", totp(node.run("richtfest", "totp", "show", "--renew", "anna").stdout))[0] == 401
    node.apply("", check=False)
    assert login(node, OFFICE, PASSWORD)[0] == 200

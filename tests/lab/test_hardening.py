# SPDX-License-Identifier: GPL-3.0-or-later
"""Admins' privileges, source restrictions, rate limits and TOTP, with the image's polkit, nft, PAM and Cockpit."""

import base64
import hmac
import http.client
import json
import os
import re
import select
import socket
import struct
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from richtfest_lab.nodes.container_node import ADDRESS, ADDRESS6, STATE, in_network, running_node
from richtfest_lab.suite import LOGS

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


def login(node, source, password, code=None, application="cockpit"):
    """Returns the HTTP status and the text of the reply, or "asks" if Cockpit wants a code and there is none."""
    def get(authorization):
        connection = http.client.HTTPConnection(ADDRESS, 9090, timeout=330, source_address=(source, 0))
        with in_network(node.world):
            connection.connect()
        connection.request("GET", f"/{application}/login", headers={"Authorization": authorization})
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


@pytest.mark.core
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


@pytest.mark.core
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


@pytest.fixture
def vpn(node):
    """A veth pair stands for WireGuard, which not every host kernel has, and networkd is kept away from it."""
    stub = node.path("/usr/local/bin/networkctl")
    stub.write_text("#!/bin/sh\n")
    stub.chmod(0o755)
    node.connect("rf-vpn", ["10.21.0.1/24"], [f"{PEER}/24"])
    yield
    node.run("ip", "link", "delete", "rf-vpn")
    node.apply("")
    stub.unlink()


@pytest.mark.core
def test_vpn_only_ssh_is_closed_only_while_a_peer_is_known_to_work(node, vpn):
    access = f"access: {{ssh: {{from: [vpn]}}, cockpit: {{from: [vpn]}}, {VPN}}}"
    node.apply(access)
    assert reaches(node, PEER, 9090)  # using the VPN for something else proves nothing
    node.run("richtfest", "monitor")
    assert reaches(node, STRANGER, 22) and not reaches(node, STRANGER, 9090)
    assert node.json("status")["security"]["ssh_awaits_vpn"]
    assert reaches(node, PEER, 22)
    node.run("richtfest", "monitor")
    node.run("sh", "-ec", "systemctl restart nftables; richtfest apply --node")  # as at boot
    assert not reaches(node, STRANGER, 22) and reaches(node, PEER, 22)

    renamed = access.replace("laptop", "notebook")
    done = node.apply(renamed, check=False, SSH_CONNECTION=f"{PEER} 50000 10.21.0.1 22")
    assert done.returncode == 2 and "access.vpn would lock you out" in done.stdout
    assert "SSH stays open" in node.apply(renamed).stdout  # at the console
    node.run("richtfest", "monitor")
    assert reaches(node, STRANGER, 22)


@pytest.mark.core
def test_a_cockpit_session_cannot_close_both_ports_to_itself(node):
    """The session's first process runs the command as the web page does."""
    node.apply("")
    bridge = node.path("/usr/local/bin/cockpit-bridge")
    bridge.write_text(f"#!/bin/sh\necho '{PASSWORD}' | sudo -S setsid --fork --wait richtfest apply /run/new.yaml "
                      ">~/applied 2>&1\nexec /usr/bin/cockpit-bridge\n")
    bridge.chmod(0o755)
    try:
        for cockpit, said in ((OFFICE, f"this session comes from {COLLEAGUE}"), (COLLEAGUE, "now this node's profile")):
            node.path("/run/new.yaml").write_text(
                node.profile(f"access: {{ssh: {{from: [{OFFICE}]}}, cockpit: {{from: [{cockpit}]}}}}"))
            assert login(node, COLLEAGUE, PASSWORD)[0] == 200
            assert said in node.path("/home/anna/applied").read_text()
    finally:
        bridge.unlink()


def as_admin(node, *words, **options):
    return node.run("runuser", "-u", "anna", "--", *words, check=False, **options)


@pytest.mark.core
def test_admins_manage_libvirt_only_with_their_password(node):
    """Cockpit's page for virtual machines calls libvirt-dbus, as root once administrative access is on."""
    virsh = ["virsh", "--connect", "qemu:///system", "pool-list"]
    dbus = ["busctl", "call", "org.libvirt", "/org/libvirt/QEMU", "org.libvirt.Connect", "ListDomains", "u", "0"]
    node.run("usermod", "--append", "--groups", "libvirt", "anna")  # as earlier releases did
    assert as_admin(node, *virsh).returncode == 0
    node.apply("")
    for command, refusal in ((virsh, "authentication"), (dbus, "Access denied")):
        assert refusal in as_admin(node, *command).stdout
        assert as_admin(node, "sudo", "-kS", *command, input=f"{PASSWORD}\n").returncode == 0


@pytest.mark.core
def test_the_login_page_connects_to_no_other_host(node):
    node.apply("")
    with in_network(node.network), socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor() as pool:
        host = f"127.0.0.1:{listener.getsockname()[1]}"
        reply = pool.submit(login, node, STRANGER, "wrong", application=f"cockpit+={host}")
        while not reply.done():
            if select.select([listener], [], [], 0.1)[0]:
                listener.accept()[0].close()
                pytest.fail("Cockpit connected to the host that the client named")
    assert reply.result()[0] in (401, 403)


@pytest.mark.core
def test_the_export_requires_the_password_if_the_profile_says_so(node):
    export = ["richtfest", "state", "export"]
    node.apply("access: {passwordless_export: false}")
    assert "a password is required" in as_admin(node, "sudo", "-kn", *export).stdout
    assert "BEGIN AGE" in as_admin(node, "sudo", "-kS", *export, input=f"{PASSWORD}\n").stdout
    node.apply("")
    assert "BEGIN AGE" in as_admin(node, "sudo", "-kn", *export).stdout
    assert node.path(f"{STATE}/events.jsonl").read_text().count("exported the node's identity (user anna") == 2
    assert "exported the node's identity (user anna" in node.journal()


@pytest.mark.core
def test_a_faulty_custom_rule_file_is_reported_and_opens_nothing(node):
    node.apply(f"access: {{ssh: {{from: [{OFFICE}]}}}}")
    custom = node.path("/etc/nftables.d/office.nft")
    custom.write_text("table inet office { typo }\n")
    try:
        node.run("systemctl", "restart", "nftables")
        assert reaches(node, OFFICE, 22) and not reaches(node, STRANGER, 22)
        node.run("nft", "delete", "table", "inet", "richtfest")
        done = node.run("richtfest", "apply", "--node", check=False)
        assert done.returncode == 3 and "office.nft" in done.stdout
        assert "policy drop" in node.run("nft", "list", "table", "inet", "richtfest").stdout
        assert "office.nft" in node.run("richtfest", "status", check=False).stdout
    finally:
        custom.unlink()


@pytest.mark.long
def test_connections_are_limited_per_address(node):
    node.apply("access: {ssh: {rate_limit: 5}}", check=False)
    for flooder, neighbour in ((STRANGER, None), (STRANGER6, OFFICE6)):
        assert all(reaches(node, flooder, 22) for _ in range(5))
        assert not all(reaches(node, neighbour or flooder, 22) for _ in range(3))  # an IPv6 /64 shares its limit
    assert reaches(node, OFFICE, 22) and reaches(node, STRANGER, 9090)


@pytest.mark.long
def test_failed_logins_block_only_their_address(node):
    node.apply("", check=False)
    assert [login(node, STRANGER, "wrong")[0] for _ in range(10)] == [401] * 10
    status, text = login(node, STRANGER, PASSWORD)
    assert status == 403 and "Too many failed logins" in text
    assert node.json("status")["security"]["blocked"] == [STRANGER]
    assert login(node, OFFICE, "wrong")[0] == 401 and login(node, OFFICE, PASSWORD)[0] == 200
    assert list(json.loads(node.path("/run/richtfest/cockpit-logins.json").read_text())) == [STRANGER]


@pytest.mark.long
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

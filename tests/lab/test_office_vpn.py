# SPDX-License-Identifier: GPL-3.0-or-later
"""VPN peers of a cluster in containers: an office router, further ports, a disabled user and a stolen device.

The guest `erp` is a network namespace on the second node, and the domain controller is never created. wireguard-go
serves the generated .netdev file, because networkd needs the kernel's WireGuard."""

import json
import os
import pathlib
import re
import shutil
import socket
import subprocess

import pytest

from richtfest_lab.benches.container import ip, wait_for
from richtfest_lab.errors import LabMissing
from richtfest_lab.network.pki import Authority
from richtfest_lab.network.wireguard import use_wireguard_go
from richtfest_lab.nodes.container_node import STATE, in_network
from richtfest_lab.nodes.container_site import Site
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.core
ERP, PC, PORT, CLOSED = "10.20.0.20", "192.168.178.50", 1433, 1434
MEMBER, CONTROLLER, NAS = "10.20.0.21", "192.168.178.5", "192.168.178.6"
PROFILE = f"""guests:
  - {{name: dc1, recipe: active-directory, memory: 1 GB, settings: {{realm: AD.TEST.EXAMPLE}}}}
  - {{name: erp, recipe: custom, memory: 512 MB, node: n2, address: {ERP}, open: [TCP/{PORT}]}}
  - {{name: files, recipe: file-server, node: n2, address: {MEMBER}, directory: office,
     settings: {{import_from: {NAS}}}}}
access:
  vpn:
    endpoint: 192.0.2.1
    peers: [{{name: laptop, user: Anna}}, {{name: phone}}, {{name: router, networks: [192.168.178.0/24]}}]
mail: {{server: "smtp://mail.test.example:587", user: office, from: office@test.example}}
"""


def richtfest(node, *words, code=0, **options):
    done = node.run("richtfest", *words, check=False, **options)
    assert done.returncode == code, done.stdout
    return done.stdout


def apply(node):
    """It fails for dc1, whose image is missing."""
    print(node.run("richtfest", "apply", "--node", check=False).stdout)
    richtfest(node, "cluster", "sync")


def namespace(site, name, parent, port, *options):
    name = f"{site.world}-{name}"
    ip("netns", "add", name)
    site.callback(ip, "netns", "delete", name)
    ip("-n", parent, "link", "add", port, "up", *options, "type", "veth", "peer", "eth0", "netns", name)
    for link in ("lo", "eth0"):
        ip("-n", name, "link", "set", link, "up")
    return name


def add_guest(site, node, name, address):
    rules = node.run("nft", "list", "set", "bridge", "richtfest_guests", "addresses").stdout
    port, mac = re.search(rf'"(\S+)" \. (\S+) \. {address}', rules).groups()
    guest = namespace(site, name, node.network, port, "master", "virbr-guests")
    ip("-n", guest, "link", "set", "eth0", "address", mac)
    ip("-n", guest, "address", "add", f"{address}/24", "dev", "eth0")
    ip("-n", guest, "route", "add", "default", "via", "10.20.0.1")
    node.run("systemctl", "kill", "--signal", "STOP", "richtfest-routes.service")  # libvirt does not know this guest
    ip("-n", node.network, "route", "add", address, "dev", "virbr-guests")
    with in_network(guest):
        for number in (PORT, CLOSED):
            site.enter_context(socket.create_server(("", number)))
    return guest


@pytest.fixture(scope="module")
def site(program):
    folder = os.path.join(LOGS, "office-vpn")
    shutil.rmtree(folder, ignore_errors=True)
    try:
        with Site() as made:
            made.open(folder)
            office = {"name": "office", "realm": "corp.example", "server": "dc.corp.example", "address": CONTROLLER,
                      "ca": pathlib.Path(Authority(folder, "office").certificate).read_text()}
            n1 = made.add(1, program, f"{made.profile(1)}{PROFILE}directories: {json.dumps([office])}\n")
            n2 = made.add(2, program, made.profile(2))
            for node in (n1, n2):
                use_wireguard_go(node)
                node.start()
            apply(n1)
            richtfest(n1, "cluster", "ticket", "n2", "--output", "/root/ticket")
            richtfest(n2, "cluster", "join", "-", input=n1.path("/root/ticket").read_text())
            apply(n2)
            apply(n1)
            made.erp, made.member = add_guest(made, n2, "erp", ERP), add_guest(made, n2, "files", MEMBER)
            made.devices = 0
            yield made
    except LabMissing as missing:
        pytest.skip(str(missing))
    shutil.rmtree(folder)


def reaches(device, port=PORT, source="", address=ERP):
    try:
        with in_network(device), socket.create_connection((address, port), 1.5, (source, 0)):
            return True
    except OSError:
        return False


def connect(site, peer):
    """A device with the configuration that the node prints."""
    site.devices += 1
    device = namespace(site, f"d{site.devices}", site.world, f"d{site.devices}", "master", "lan")
    ip("-n", device, "address", "add", f"192.0.2.{200 + site.devices}/24", "dev", "eth0")
    settings = site.folder / "vpn.conf"
    settings.write_text(re.sub(r"(?m)^DNS = .*", "", richtfest(site.nodes[1], "vpn", "show", peer)))
    subprocess.run(["ip", "netns", "exec", device, "sh", "-c", 'mount -t tmpfs run /run && wg-quick up "$0"', settings],
                   check=True)
    site.callback(ip, "-n", device, "link", "delete", "vpn")
    wait_for(lambda: reaches(device), f"the tunnel of {peer}", 60)
    return device


def peers(node):
    return len(node.run("wg", "show", "rf-vpn", "peers").stdout.split())


def test_an_office_reaches_open_ports_on_another_node_but_not_the_node(site):
    router = connect(site, "router")
    for address in (PC, "192.168.179.50"):
        ip("-n", router, "address", "add", address, "dev", "lo")
    wait_for(lambda: reaches(router, source=PC), "the route to the office", 60)
    assert not reaches(router, CLOSED, PC) and not reaches(router, source="192.168.179.50")
    assert reaches(router, 22, address="10.21.0.1") and not reaches(router, 22, PC, "10.21.0.1")


def test_members_and_nodes_reach_a_domain_controller_in_the_office(site):
    router = connect(site, "router")
    for address in (PC, CONTROLLER):
        ip("-n", router, "address", "add", address, "dev", "lo")
    with in_network(router), socket.create_server(("", 636)), socket.create_server(("", 3389)):
        for source in (site.member, *(node.network for node in site.nodes.values())):
            wait_for(lambda source=source: reaches(source, 636, address=CONTROLLER), f"LDAPS from {source}", 30)
        assert not reaches(site.erp, 636, address=CONTROLLER)
        assert not reaches(site.member, 3389, address=CONTROLLER) and not reaches(site.member, 636, address=PC)


def test_only_the_file_server_reaches_the_old_server_of_an_import(site):
    router = connect(site, "router")
    for address in (PC, NAS):
        ip("-n", router, "address", "add", address, "dev", "lo")
    with in_network(router), socket.create_server(("", 445)), socket.create_server(("", 3389)):
        wait_for(lambda: reaches(site.member, 445, address=NAS), "SMB from the file server", 30)
        assert not reaches(site.erp, 445, address=NAS)
        assert not reaches(site.member, 3389, address=NAS) and not reaches(site.member, 445, address=PC)
    refusal = richtfest(site.nodes[1], "drive", "import", "--user=admin", f"//{PC}/Data", "Data", code=1)
    assert f"guest set files settings.import_from={PC}" in refusal


def test_a_stolen_device_stays_out_and_its_successor_gets_a_new_key(site):
    n1, n2 = site.nodes.values()
    stolen = connect(site, "phone")
    assert "state export" in richtfest(n2, "vpn", "revoke", "phone")
    assert not reaches(stolen) and peers(n1) == peers(n2) == 2
    assert "is revoked" in richtfest(n1, "vpn", "show", "phone", code=3)
    for node in (n1, n2):
        apply(node)
    assert connect(site, "phone") and not reaches(stolen) and peers(n1) == peers(n2) == 3


def test_a_user_is_disabled_without_the_controller_and_a_missed_node_catches_up(site):
    n1, n2 = site.nodes.values()
    laptop, other = connect(site, "laptop"), connect(site, "phone")
    n1.run("systemctl", "stop", "richtfest-cluster-ssh.service")
    assert "has not reached node n1" in richtfest(n2, "user", "disable", "--directory=dc1", "ANNA", code=3)
    assert peers(n2) == 2 and reaches(laptop)
    for node in (n1, n2, n1):
        richtfest(node, "cluster", "sync")
    assert not reaches(laptop) and reaches(other)
    apply(n1)
    assert peers(n1) == 2
    path = n1.path(f"{STATE}/ca/revocations.local")  # `user enable` needs the controller
    entries = json.loads(path.read_text())
    entries["dc1"]["anna"] |= {"disabled": False, "at": entries["dc1"]["anna"]["at"] + 1}
    path.write_text(json.dumps(entries))
    for node in (n1, n2):
        richtfest(node, "cluster", "sync")
    assert connect(site, "laptop") and peers(n2) == 3


def test_members_share_the_mail_settings_and_password(site):
    n1, n2 = site.nodes.values()
    richtfest(n2, "mail", "login", input="Paßwort\n", code=64)
    richtfest(n2, "mail", "login", input="the mail secret\n")
    for node in (n1, n2):
        assert "the mail secret" in node.path(f"{STATE}/ca/mail.json").read_text()
        assert "the mail secret" not in richtfest(node, "inventory") + node.journal()
    richtfest(n2, "state", "export", "/root/export")
    assert "the mail secret" in site.key.decrypt(n2.path("/root/export").read_text())


def test_every_key_changes_when_an_admin_leaves(site):
    def server_keys():
        return {node.run("wg", "show", "rf-vpn", "public-key").stdout for node in (n1, n2)}

    n1, n2 = site.nodes.values()
    n1.run("systemctl", "start", "richtfest-cluster-ssh.service")
    copied, before = connect(site, "phone"), server_keys()
    assert "node.admins" in richtfest(n1, "admin", "revoke", "--yes", "admin", code=1)
    assert "leader" in richtfest(n2, "admin", "revoke", "--yes", "former", code=2)
    assert "add --yes" in richtfest(n1, "admin", "revoke", "former", code=64) and reaches(copied)
    assert "mail login" in n1.run("richtfest", "admin", "revoke", "--yes", "former", check=False).stdout
    assert not reaches(copied)
    for node in (n1, n2):
        apply(node)
    assert connect(site, "phone") and not reaches(copied)
    assert len(server_keys()) == 1 and server_keys() != before

# SPDX-License-Identifier: GPL-3.0-or-later
"""What `check` points out about a server in an office: bridged guests, VPN peers' users and a NAS."""
import json

import pytest
import yaml
from profile_cases import plus
from test_commands import run

NETWORK = {"uplink": {"match": {"mac": "52:54:00:12:34:56"}, "address": "192.168.178.10/24", "gateway": "192.168.178.1",
                      "dns": ["192.168.178.1"], "extra_addresses": ["192.168.9.10/24"]},
           "bridges": [{"name": "lan", "uplink": True}, {"name": "own", "mac": "52:54:00:12:34:57"}]}
DC = {"name": "dc1", "recipe": "active-directory",
      "settings": {"realm": "AD.KUNDE.EXAMPLE", "users": [{"name": "Chef"}, {"name": "ra1"}, {"name": "ra2"}]}}
VM = {"name": "vm", "recipe": "debian"}
WINDOWS = {"name": "win", "recipe": "custom"}
CRM = {"name": "crm", "recipe": "tryton", "settings": {"host": "crm.kunde.example"}}


def check(**sections):
    return json.loads(run("check", "-", "--json", stdin=json.dumps(yaml.safe_load(plus("")) | sections)).stdout)


def assert_warns(key, message, **sections):
    """That it is the only warning; with the message None, that there is none."""
    result = check(**sections)
    assert result["valid"], result["errors"]
    assert [warning["key"] for warning in result["warnings"]] == ([key] if message else []), result["warnings"]
    assert all(message in warning["message"] for warning in result["warnings"])


@pytest.mark.parametrize("guest, lan, message", [
    (DC, {"address": "192.168.178.11/24"}, "can only ping dc1"), (WINDOWS, None, "can only ping win"),
    (DC, {"open": None}, "can only ping dc1"),
    (DC, {"open": ["tcp/445"]}, "DNS, Kerberos, LDAP and SMB"),
    (DC, {"open": ["udp/53", "tcp/53-464"]}, None),
    (DC, {"open": ["tcp/22"]}, "add `recipe`"), (VM, {"open": "recipe"}, "has no ports"),
    (DC, {"open": "recipe"}, None), (DC, {"open": ["tcp/22", "Recipe"]}, None), (DC, {"open": "all"}, None),
    (DC, {"open": []}, None), (WINDOWS, {"open": ["tcp/1433"]}, None), (VM, None, None), (CRM, None, None)])
def test_a_bridged_service_that_opens_nothing(guest, lan, message):
    assert_warns("guests[0].lan.open", message, network=NETWORK, guests=[guest | {"bridge": "lan", "lan": lan}])


@pytest.mark.parametrize("guest, lan, message", [
    (DC, {"open": "recipe"}, "to the internet"), (DC, {"open": "all"}, "to the internet"), (DC, {}, None),
    (WINDOWS, {"open": "all"}, None),
    (CRM, {"open": "recipe"}, "no ports for direct access")])
def test_recipe_is_not_advised_for_the_internet_and_opens_no_plain_http(guest, lan, message):
    public = {"address": "203.0.113.5/29", "gateway": "203.0.113.1"} | lan
    assert_warns("guests[0].lan.open", message, network=NETWORK, guests=[guest | {"bridge": "lan", "lan": public}])


def test_dhcp_on_a_public_uplink_gives_a_public_address():
    uplink = NETWORK["uplink"] | {"address": "203.0.113.2/29", "gateway": "203.0.113.1"}
    for bridge, message in (("lan", "to the internet"), ("own", None)):
        assert_warns("guests[0].lan.open", message, network=NETWORK | {"uplink": uplink},
                     guests=[DC | {"bridge": bridge, "lan": {"open": "recipe"}}])


def test_a_member_that_serves_the_lan_needs_a_fixed_address():
    files = {"name": "files", "recipe": "file-server", "directory": "dc1", "bridge": "lan", "settings": {"home": True}}
    controller = DC | {"bridge": "lan", "lan": {"address": "192.168.178.11/24", "open": "recipe"}}
    for lan, message in (({}, "cannot register"), ({"address": "192.168.178.12/24"}, None)):
        assert_warns("guests[1].lan.address", message, network=NETWORK,
                     guests=[controller, files | {"lan": {"open": ["tcp/445"], **lan}}])


@pytest.mark.parametrize("uplink, message", [
    (NETWORK["uplink"] | {"dns": ["192.168.178.11"]}, "is the guest dc1"),
    ({"match": NETWORK["uplink"]["match"]}, "if the DHCP server announces dc1"),
    ({"match": NETWORK["uplink"]["match"], "dns": ["192.168.178.1"]}, None)])
def test_the_node_cannot_use_its_guest_as_dns_server(uplink, message):
    assert_warns("network.uplink.dns", message, network=NETWORK | {"uplink": uplink},
                 guests=[DC | {"bridge": "lan", "lan": {"address": "192.168.178.11/24", "open": "recipe"}}])


def test_recipe_is_no_port_of_the_private_network():
    assert [error["key"] for error in check(guests=[VM | {"open": ["recipe"]}])["errors"]] == ["guests[0].open[0]"]


@pytest.mark.parametrize("keys, message", [
    ({"lan": {"address": "192.168.187.11/24"}}, "outside the subnet of the bridged uplink (192.168.178.10/24)"),
    ({"lan": {"address": "192.168.187.11/16", "gateway": "192.168.178.1"}}, "192.168.187.11 is outside"),
    ({"lan": {"address": "192.168.178.11/24"}}, None), ({"lan": {"address": "192.168.9.11/24"}}, None),
    ({"lan": {"address": "203.0.113.5/29", "gateway": "203.0.113.1"}}, None),
    ({"lan": {"address": "192.168.20.5/24"}, "vlan": 20}, None),
    ({"lan": {"address": "192.168.20.5/24"}, "bridge": "own"}, None)])
def test_an_address_outside_the_uplinks_subnet(keys, message):
    assert_warns("guests[0].lan.address", message, network=NETWORK, guests=[VM | {"bridge": "lan"} | keys])


@pytest.mark.parametrize("guest, user, message", [
    (DC, "cheff", 'did you mean "Chef"'), (VM, "chef", "without a domain controller"),
    (DC, "chef", None), (DC, "ra2", None), (DC, "added.later", None)])
def test_the_user_of_a_vpn_peer(guest, user, message):
    assert_warns("access.vpn.peers[0].user", message, guests=[guest],
                 access={"vpn": {"peers": [{"name": "laptop", "user": user}]}})


def test_a_repository_at_a_path():
    nas, advice = "sftp:backup@192.168.178.20:/restic", "`sftp:USER@HOST:PATH` (see /usr/share/doc/richtfest/docs/"
    assert_warns("backup.repository", advice, backup={"repository": "/mnt/nas"})
    assert_warns("backup.copy.repository", advice, backup={"repository": nas, "copy": {"repository": "/mnt/usb"}})
    assert_warns(None, None, backup={"repository": nas})


def test_a_member_that_serves_the_lan_needs_a_bridged_controller():
    files = {"name": "files", "recipe": "file-server", "directory": "dc1", "bridge": "lan", "settings": {"home": True}}
    for opened, message in (("recipe", "dc1 is not bridged"), ([], None)):
        assert_warns("guests[1].directory", message, network=NETWORK,
                     guests=[DC, files | {"lan": {"address": "192.168.178.12/24", "open": opened}}])


def test_a_guest_does_not_take_the_backup_servers_address():
    for host, message in (("192.168.178.20", "is the backup server's address"), ("192.168.178.200", None)):
        assert_warns("guests[0].lan.address", message, network=NETWORK, backup={"repository": f"sftp:a@{host}:/restic"},
                     guests=[VM | {"bridge": "lan", "lan": {"address": "192.168.178.20/24"}}])


def test_guests_cannot_reach_a_mail_relay_behind_the_vpn():
    access = {"vpn": {"peers": [{"name": "office", "networks": ["192.168.178.0/24"]}]}}
    for host, message in (("192.168.178.25", "behind the VPN peer office"), ("192.168.17.25", None), ("relay", None)):
        assert_warns("mail.server", message, access=access, guests=[DC, CRM | {"directory": "dc1"}],
                     mail={"server": f"smtp://{host}:25", "from": "a@kunde.example", "tls": False})

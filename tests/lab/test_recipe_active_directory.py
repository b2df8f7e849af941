# SPDX-License-Identifier: GPL-3.0-or-later
"""The domain controller as a native guest, used as a computer of the domain would."""

import json

import pytest

from richtfest_lab import host
from richtfest_lab.clients import dns, ldaps
from richtfest_lab.clients.kerberos import Kerberos
from richtfest_lab.clients.smb import Share
from richtfest_lab.errors import LabError, LabMissing
from richtfest_lab.nodes.application import application

pytestmark = pytest.mark.long

REALM, DOMAIN, BASE = "AD.MUSTERKUNDE.EXAMPLE", "ad.musterkunde.example", "DC=ad,DC=musterkunde,DC=example"
POLICY = "\\\\".join((DOMAIN, "Policies", "{31B2F340-016D-11D2-945F-00C04FB984F9}", "GPT.INI"))  # every domain's own (MS-GPOD 1.1.4)


@pytest.fixture(scope="module")
def dc1(program):
    yield from application(program, "active-directory")


@pytest.fixture
def anna(dc1):
    return dc1.people["anna"]


def test_its_services_are_found_by_dns(dc1):
    pytest.importorskip("dns.resolver", reason="apt install python3-dnspython")
    for service, port in (("_ldap._tcp", 389), ("_kerberos._tcp", 88), ("_gc._tcp", 3268), ("_kpasswd._udp", 464)):
        assert (dc1.about["fqdn"], port) in dns.services(dc1.port(53), f"{service}.{DOMAIN}"), service
    assert dns.services(dc1.port(53), f"_sip._tcp.{DOMAIN}") == []


def test_a_user_binds_by_ldaps_and_sees_his_groups(dc1, anna):
    pytest.importorskip("ldap3", reason="apt install python3-ldap3")
    port, name = dc1.port(636), dc1.about["fqdn"]
    connection = ldaps.bind(port, name, dc1.ca, f"anna@{REALM}", anna)
    assert ldaps.groups_of(connection, BASE, "anna") == ["cloud-users", "crm-users", "ts-users"]
    with pytest.raises(LabError, match="invalidCredentials"):
        ldaps.bind(port, name, dc1.ca, f"anna@{REALM}", "wrong-Passw0rd")
    with pytest.raises(LabError, match="(?i)certificate"):
        ldaps.bind(port, "bank.example", dc1.ca, f"anna@{REALM}", anna)


def test_a_ticket_opens_a_file(dc1, anna, kinit, tmp_path):
    try:
        host.need("smbclient", "smbclient")
    except LabMissing as missing:
        pytest.skip(str(missing))
    kerberos = Kerberos(str(tmp_path), REALM, dc1.port(88))
    share = Share(kerberos, dc1.about["fqdn"], "sysvol", dc1.port(445))
    code, said = kerberos.login(f"anna@{REALM}", "wrong-Passw0rd")
    assert code != 0 and "Password incorrect" in said, said
    with pytest.raises(LabError):
        share.read(POLICY)
    code, said = kerberos.login(f"anna@{REALM}", anna)
    assert code == 0, said
    assert b"Version=" in share.read(POLICY)
    code, said = kerberos.tickets()
    assert f"krbtgt/{REALM}@{REALM}" in said, said


def test_rpc_listens_only_on_ports_that_the_recipe_opens(dc1):
    sockets = dc1.run("/usr/bin/ss", "-4Hltn").splitlines()
    dynamic = {port for line in sockets if (port := int(line.split()[3].rpartition(":")[2])) > 3269}
    assert dynamic and dynamic <= set(range(49152, 49408))


def test_a_bridged_controller_registers_only_the_announced_address(dc1):
    mac, lan = "52:54:00:00:00:77", "192.168.20.5"
    public = json.loads(dc1.run("/usr/bin/cat", "/etc/richtfest/guest.json"))
    dc1.run("/usr/sbin/ip", "link", "add", "lan0", "address", mac, "type", "bridge")
    try:
        dc1.run("/usr/sbin/ip", "address", "add", f"{lan}/24", "dev", "lan0")
        dc1.run("/usr/bin/tee", "/etc/richtfest/guest.json", input=json.dumps({**public, "lan": {"mac": mac}}))
        for kind, address in (("lan", lan), ("private", public["address"])):
            dc1.run("/usr/lib/richtfest/ad-dns-update", kind)
            for name in (DOMAIN, f"dc1.{DOMAIN}", f"gc._msdcs.{DOMAIN}"):
                assert dc1.run("/usr/bin/host", "-t", "A", name) == f"{name} has address {address}\n"
    finally:
        dc1.run("/usr/bin/tee", "/etc/richtfest/guest.json", input=json.dumps(public))
        dc1.run("/usr/sbin/ip", "link", "delete", "lan0")

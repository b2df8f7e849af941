# SPDX-License-Identifier: GPL-3.0-or-later
"""The guests' programs against the real services of their images: restores, probe accounts and upgrades."""

import contextlib
import json
import os
import pathlib
import shutil

import pytest

from conftest import LOGS
from richtfest_lab.benches.container import ip, wait_for
from richtfest_lab.errors import LabMissing
from richtfest_lab.guests.container import GuestContainer
from richtfest_lab.network.pki import Authority
from richtfest_lab.nodes.container_node import publish_command

FOLDER = os.path.join(LOGS, "guest-containers")
DC, BASE, SHARED, OWN = "10.20.0.10", "DC=ad,DC=test,DC=example", "Aa1-shared-password", "Aa1-own-password"


@contextlib.contextmanager
def container(name, recipe):
    try:
        with contextlib.closing(GuestContainer(name, recipe, FOLDER)) as guest:
            guest.start()
            yield guest
    except LabMissing as missing:
        pytest.skip(str(missing))


@pytest.fixture(scope="module")
def describe():
    shutil.rmtree(FOLDER, ignore_errors=True)
    os.makedirs(FOLDER)
    authority = Authority(FOLDER, "node")

    def description(name, address, settings, secrets, **more):
        fqdn = f"{name}.ad.test.example"
        certificate, key = (pathlib.Path(path).read_text() for path in authority.issue(fqdn))
        return {"name": name, "fqdn": fqdn, "address": address, "gateway": DC, "admins": [], "settings": settings,
                "ca": pathlib.Path(authority.certificate).read_text(), "certificate": certificate,
                "security-credentials": {"tls_key": key, **secrets}, **more}

    yield description
    shutil.rmtree(FOLDER)


@pytest.fixture(scope="module")
def dc(describe):
    with container("dc1", "active-directory") as guest:
        ip("-n", guest.network, "link", "add", "lan", "up", "type", "bridge")
        ip("-n", guest.network, "address", "add", f"{DC}/24", "dev", "lan")
        guest.program("ad-provision", "-", given=describe("dc1", DC, {"realm": "AD.TEST.EXAMPLE"}, {"probe": SHARED},
                                                          gateway="127.0.0.53"))
        yield guest


def enrol(dc, name, address, own=False):
    dc.program("enrol", given={"member": name, "fqdn": f"{name}.ad.test.example", "address": address, "own_probe": own,
                               "service": {"name": f"svc-{name}", "password": "Aa1-service-password"},
                               "computer": {"name": name.upper(), "password": "Aa1-join-password"},
                               "groups": ["office"]})


def member(dc, guest, describe, address, settings):
    """Connects the guest and returns its description, without a probe account of its own."""
    ip("-n", dc.network, "link", "add", guest.name, "up", "master", "lan", "type", "veth", "peer", "lan", "netns",
       guest.network)
    ip("-n", guest.network, "address", "add", f"{address}/24", "dev", "lan")
    ip("-n", guest.network, "link", "set", "lan", "up")
    enrol(dc, guest.name, address)
    directory = {"name": "dc1", "address": DC, "fqdn": "dc1.ad.test.example", "realm": "AD.TEST.EXAMPLE",
                 "zone": "ad.test.example", "domain": "AD", "base_dn": BASE, "uri": "ldaps://dc1.ad.test.example:636",
                 "service": f"svc-{guest.name}", "service_dn": f"CN=svc-{guest.name},OU=Richtfest,{BASE}",
                 "computer": guest.name.upper()}
    secrets = {"directory_service": "Aa1-service-password", "directory_join": "Aa1-join-password"}
    return describe(guest.name, address, {"group": "office", **settings}, secrets, directory=directory)


@pytest.fixture(scope="module")
def crm(dc, describe):
    with container("crm", "tryton") as guest:
        guest.description = member(dc, guest, describe, "10.20.0.11", {"host": "crm.test.example", "company": "Test"})
        guest.program("tryton-provision", "-", given=guest.description)
        yield guest


def python(guest, code):
    return guest.run("python3", "-c", f"import sys; sys.path.insert(0, '/usr/lib/richtfest')\n{code}", check=False)


def on_domain(dc, code):
    done = python(dc, f"import ad; db = ad.open_directory()\n{code}")
    assert done.returncode == 0, done.stdout
    return done.stdout.strip()


def new_rid(dc, name):
    return int(on_domain(dc, f"db.newuser('{name}', 'Aa1-user-password')\n"
                             f"sid = ad.find(db, '{name}', ['objectSid'])['objectSid'][0]\n"
                             "print(int.from_bytes(sid[-4:], 'little'))"))


def condition(guest):
    return json.loads(guest.program("guest-health", "condition").stdout)


def copy_domain(dc, source, target):
    dc.run("sh", "-ec", f"systemctl stop samba-ad-dc; rm -rf {target}; cp -a {source} {target}; "
                        "systemctl --no-block start samba-ad-dc")


@pytest.mark.core
def test_a_restored_domain_reissues_no_rid_and_names_revived_accounts(dc):
    new_rid(dc, "anna")
    copy_domain(dc, "/var/lib/samba", "/var/lib/samba.saved")
    issued = [new_rid(dc, "lost")]
    on_domain(dc, "db.disable_account('(sAMAccountName=anna)')")
    remembered = condition(dc)["remember"]
    copy_domain(dc, "/var/lib/samba.saved", "/var/lib/samba")
    assert new_rid(dc, "without-the-hook") == issued[0]
    for _ in range(2):  # the same snapshot twice
        copy_domain(dc, "/var/lib/samba.saved", "/var/lib/samba")
        assert "note: anna had been disabled" in dc.program("ad-restored", given={"remembered": remembered}).stdout
        issued.append(new_rid(dc, "later"))
        assert issued[-1] > issued[-2]
        remembered = condition(dc)["remember"]
    assert condition(dc)["restore_warning"].startswith("anna had been")
    on_domain(dc, "db.disable_account('(sAMAccountName=anna)')")
    assert condition(dc)["restore_warning"] is None
    dc.program("ad-restored", given={"remembered": None})  # as on a reinstalled node
    assert "can log in again; check them" in condition(dc)["restore_warning"]
    assert new_rid(dc, "newest") > issued[-1]
    dc.run("samba-tool", "dbcheck", f"CN=RID Set,CN=DC1,OU=Domain Controllers,{BASE}")


@pytest.mark.core
def test_a_probe_account_takes_over_no_users_account(dc):
    new_rid(dc, "rfp-shop")
    done = dc.program("enrol-probe", given={"member": "shop", "password": OWN, "groups": []}, check=False)
    assert done.returncode == 2 and "rename that account" in done.stdout


@pytest.mark.core
def test_a_probe_account_is_only_in_its_members_group(dc):
    for group in ("Domain Admins", "sales"):
        dc.program("enrol-probe", given={"member": "web", "password": OWN, "groups": [group]})
    assert on_domain(dc, "print(*ad.find(db, 'rfp-web', ['memberOf'])['memberOf'])") == f"CN=sales,CN=Users,{BASE}"


def logs_in(crm, user, password):
    code = ("import runpy, guest; guest.health = lambda _: None\n"
            "client = runpy.run_path('/usr/lib/richtfest/tryton-health')['Client']('http://127.0.0.1:8000')\n"
            f"client.login('{user}', '{password}')")
    done = python(crm, code)
    assert done.returncode == 0 or "401" in done.stdout, done.stdout
    return done.returncode == 0


def await_login(crm, password):
    wait_for(lambda: not crm.run("systemctl", "list-jobs", "--no-legend").stdout.strip(), "Tryton's restart")
    return wait_for(lambda: (done := crm.program("tryton-health", "login", given=password, check=False)).returncode == 0
                    and done.stdout, "the login probe", seconds=120, pause=1)


@pytest.mark.long
def test_a_member_admits_only_its_own_probe_account(dc, crm):
    assert await_login(crm, SHARED).startswith("richtfest-probe: ")
    for name in ("crm", "ts1"):
        dc.program("enrol-probe", given={"member": name, "password": OWN, "groups": ["office"]})
    assert logs_in(crm, "rfp-ts1", OWN)
    crm.description["security-credentials"]["directory_probe"] = OWN
    crm.program("tryton-provision", "-", given=crm.description)
    assert await_login(crm, OWN).startswith("rfp-crm: ")
    assert not any(logs_in(crm, *other) for other in (("rfp-ts1", OWN), ("rfs-crm", OWN), ("richtfest-probe", SHARED)))
    module = crm.path("/usr/lib/python3/dist-packages/trytond/modules/richtfest/res.py")
    assert 'PROBE = "rfp-crm"' in module.read_text()


@pytest.mark.long
def test_the_terminal_server_admits_only_its_own_probe_account(dc, describe):
    with container("ts1", "terminal-server") as ts:
        description = member(dc, ts, describe, "10.20.0.12", {})
        description["security-credentials"]["directory_probe"] = OWN
        for name in ("crm", "ts1"):
            dc.program("enrol-probe", given={"member": name, "password": OWN, "groups": ["office"]})
        wait_for(lambda: ts.program("ts-provision", "-", given=description, check=False).returncode == 0, "the join")
        wait_for(lambda: not ts.run("systemctl", "list-jobs", "--no-legend").stdout.strip(), "xrdp")
        assert ts.program("ts-health", "desktop", given=OWN).stdout.startswith("rfp-ts1: desktop started")
        for user, password in (("rfs-ts1", OWN), ("rfp-crm", OWN), ("richtfest-probe", SHARED)):
            assert ts.run("xrdp-sesrun", "-t", "Xorg", "-F", "0", user, input=password, check=False).returncode != 0
            assert f"Access denied for user {user}" in ts.journal()


def stage(guest, *words):
    return wait_for(lambda: (done := guest.program("guest-upgrade", *words, check=False)).returncode != 1 and done,
                    words[0])


@pytest.mark.long
def test_an_upgrade_downloads_first_and_keeps_the_application_stopped(crm):
    def state():
        return crm.run("systemctl", "is-active", "richtfest-tryton", check=False).stdout.strip()

    wait_for(lambda: state() == "active", "Tryton")
    crm.run("sh", "-ec", "rm -f /etc/apt/sources.list.d/*; echo 'deb [trusted=yes] copy:/srv/security ./' "
                         ">/etc/apt/sources.list; [ -e /usr/sbin/logrotate ] || touch /run/lacks-logrotate")
    failed = stage(crm, "prepare", "1")
    assert failed.returncode == 2 and "apt-get update" in failed.stdout and state() == "active"
    crm.run(*publish_command("demo", "1"))
    crm.run("dpkg", "-i", "/srv/security/demo.deb")
    if crm.path("/run/lacks-logrotate").exists():
        crm.run(*publish_command("logrotate", "1"))
    crm.run(*publish_command("demo", "2", "systemctl restart richtfest-tryton; systemctl is-active richtfest-tryton "
                                          ">/run/during || true"))
    assert stage(crm, "prepare", "2").returncode == 0 and state() == "active"
    for _ in range(2):
        crm.program("guest-upgrade", "stop")
        assert state() != "active"
    crm.program("guest-upgrade", "resume")
    wait_for(lambda: state() == "active", "Tryton")
    crm.program("guest-upgrade", "stop")
    crm.run("mv", "/srv/security", "/srv/unreachable")
    done = stage(crm, "install", "3")
    assert done.returncode == 0 and "1 upgraded" in done.stdout, done.stdout
    assert crm.path("/run/during").read_text() == "inactive\n"
    wait_for(lambda: state() == "active", "Tryton")
    assert "resume" not in crm.run("systemctl", "list-timers", "--all").stdout
    assert condition(crm)["application"] == {"name": "Debian", "version": "13", "end_of_support": 1909008000}

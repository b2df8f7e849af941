# SPDX-License-Identifier: GPL-3.0-or-later
"""The guests' programs against the real services of their images: restores, probe accounts and upgrades."""

import os

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.guests.domain import BASE, SHARED, Domain
from richtfest_lab.nodes.container_node import publish_command
from richtfest_lab.suite import LOGS

OWN = "Aa1-own-password"
COMPANY = "O'Neill & Söhne %s \\ --"


@pytest.fixture(scope="module")
def domain():
    with Domain(os.path.join(LOGS, "guest-containers")) as made:
        yield made.found()


@pytest.fixture(scope="module")
def dc(domain):
    return domain.dc


@pytest.fixture(scope="module")
def crm(domain):
    guest = domain.add("crm", "tryton", host="crm.test.example", company=COMPANY)
    guest.description["security-credentials"]["admin"] = OWN
    guest.provision()
    return guest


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


def copy_domain(dc, source, target):
    dc.run("sh", "-ec", f"systemctl stop samba-ad-dc; rm -rf {target}; cp -a {source} {target}; "
                        "systemctl --no-block start samba-ad-dc")


@pytest.mark.core
def test_the_kerberos_probe_leaves_no_ticket_on_disk(dc):
    on_domain(dc, f"db.setpassword('(sAMAccountName=Administrator)', '{OWN}')")
    wait_for(lambda: dc.program("ad-health", "login", given=SHARED, check=False).returncode == 0, "the KDC", pause=1)
    dc.run("touch", "/run/before")
    assert "a ticket for Administrator@" in dc.program("ad-health", "kerberos", given=OWN).stdout
    tickets = dc.run("find", "/", "/tmp", "/run", "-xdev", "-ignore_readdir_race", "-type", "f", "-newer",
                     "/run/before", "-exec", "klist", "-s", "FILE:{}", ";", "-print")
    assert tickets.stdout == ""


@pytest.mark.core
@pytest.mark.slow
def test_a_restored_domain_reissues_no_rid_and_names_revived_accounts(dc):
    new_rid(dc, "anna")
    copy_domain(dc, "/var/lib/samba", "/var/lib/samba.saved")
    issued = [new_rid(dc, "lost")]
    on_domain(dc, "db.disable_account('(sAMAccountName=anna)')")
    remembered = dc.condition()["remember"]
    copy_domain(dc, "/var/lib/samba.saved", "/var/lib/samba")
    assert new_rid(dc, "without-the-hook") == issued[0]
    for _ in range(2):  # the same snapshot twice
        copy_domain(dc, "/var/lib/samba.saved", "/var/lib/samba")
        assert "note: anna had been disabled" in dc.program("ad-restored", given={"remembered": remembered}).stdout
        issued.append(new_rid(dc, "later"))
        assert issued[-1] > issued[-2]
        remembered = dc.condition()["remember"]
    assert dc.condition()["restore_warning"].startswith("anna had been")
    on_domain(dc, "db.disable_account('(sAMAccountName=anna)')")
    assert dc.condition()["restore_warning"] is None
    dc.program("ad-restored", given={"remembered": None})  # as on a reinstalled node
    assert "can log in again; check them" in dc.condition()["restore_warning"]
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


@pytest.mark.core
def test_one_enrolment_creates_all_accounts_or_none(dc):
    request = {"member": "wiki", "fqdn": "wiki.test.example", "address": "10.20.0.77", "groups": ["sales"],
               "service": {"name": "svc-wiki", "password": OWN}, "own_probe": True, "probe_password": OWN}
    new_rid(dc, "rfs-wiki")
    assert dc.program("enrol", given=request, check=False).returncode == 2
    assert on_domain(dc, "print(ad.find(db, 'svc-wiki'), ad.find(db, 'rfp-wiki'))") == "None None"
    dc.run("samba-tool", "user", "delete", "rfs-wiki")
    assert "wiki is enrolled with its own probe accounts" in dc.program("enrol", given=request).stdout
    assert on_domain(dc, "print(*ad.find(db, 'rfp-wiki', ['memberOf'])['memberOf'])") == f"CN=sales,CN=Users,{BASE}"
    dc.run("kinit", "-c", "MEMORY:test", "rfs-wiki", input=OWN + "\n")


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
def test_the_crm_gets_its_company_and_admin_password_at_first_and_later(crm):
    def company():
        query = "SELECT name FROM party_party WHERE id IN (SELECT party FROM company_company)"
        return crm.run("runuser", "-u", "tryton", "--", "psql", "-Atc", query).stdout.strip()

    await_login(crm, SHARED)
    assert company() == COMPANY and logs_in(crm, "admin", OWN)
    crm.description["settings"]["company"], crm.description["security-credentials"]["admin"] = "Other", SHARED
    crm.provision()
    assert company() == "Other" and logs_in(crm, "admin", SHARED) and not logs_in(crm, "admin", OWN)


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
def test_the_terminal_server_admits_only_its_own_probe_account(domain, dc):
    ts = domain.add("ts1", "terminal-server")
    ts.description["security-credentials"]["directory_probe"] = OWN
    for name in ("crm", "ts1"):
        dc.program("enrol-probe", given={"member": name, "password": OWN, "groups": ["office"]})
    ts.provision()
    assert ts.program("ts-health", "desktop", given=OWN).stdout.startswith("rfp-ts1: desktop started")
    for user, password in (("rfs-ts1", OWN), ("rfp-crm", OWN), ("richtfest-probe", SHARED)):
        assert ts.run("xrdp-sesrun", "-t", "Xorg", "-F", "0", user, input=password, check=False).returncode != 0
        assert f"Access denied for user {user}" in ts.journal()


@pytest.mark.long
@pytest.mark.parametrize("name, group", [("ts2", "staff"), ("ts3", "Sales (Inside)")])
def test_the_desktop_group_is_the_domains_even_if_debian_has_one_of_that_name(domain, dc, name, group):
    ts = domain.add(name, "terminal-server", group=group)
    ts.description["security-credentials"]["directory_probe"] = OWN
    dc.program("enrol-probe", given={"member": name, "password": OWN, "groups": [group]})
    ts.provision()
    assert ts.program("ts-health", "desktop", given=OWN).stdout.startswith(f"rfp-{name}: desktop started")
    wrong = ts.program("ts-health", "stranger", given="Aa1-wrong-password", check=False)
    assert wrong.returncode == 1 and "cannot test" in wrong.stdout
    assert ts.program("ts-health", "stranger", given=OWN).stdout.startswith(f"rfs-{name} is refused: Login failed")
    assert ts.journal().count("pam_authenticate failed") <= 1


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
    assert crm.condition()["application"] == {"name": "Debian", "version": "13", "end_of_support": 1909008000}


@pytest.mark.long
def test_a_session_shows_one_application_and_ends_with_it(domain, dc):
    def configure(application):
        ts.description["settings"]["application"] = application
        ts.provision()
        return ts.program("ts-health", "desktop", given=OWN, check=False)

    def programs():
        return set(ts.run("ps", "-o", "comm=", "-u", "rfp-ts4", check=False).stdout.split())

    ts = domain.add("ts4", "terminal-server")
    ts.description["security-credentials"]["directory_probe"] = OWN
    dc.program("enrol-probe", given={"member": "ts4", "password": OWN, "groups": ["office"]})
    missing = configure("no-such-program")
    assert missing.returncode == 2 and "no-such-program is not installed" in missing.stdout
    assert configure("mousepad '/tmp/a; b'").stdout.startswith("rfp-ts4: mousepad started")
    ts.run("xrdp-sesrun", "-t", "Xorg", "-F", "0", "rfp-ts4", input=OWN)
    wait_for(lambda: "ts-app-shown" in programs(), "the application's window", pause=1)
    assert "xfce4-panel" not in programs()
    ts.run("pkill", "mousepad")
    wait_for(lambda: not {"Xorg", "xfwm4"} & programs(), "the end of the session", pause=1)
    assert configure("").stdout.startswith("rfp-ts4: desktop started")

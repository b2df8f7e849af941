# SPDX-License-Identifier: GPL-3.0-or-later
"""The recipes' account and mail hooks against the real applications, in containers.

RF_ARTEFACTS=DIR supplies DIR/nextcloud and DIR/dolibarr, unpacked, to images that were built without them."""

import base64
import hashlib
import itertools
import json
import os
import subprocess

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.clients import dolibarr, tryton, web
from richtfest_lab.clients.dav import Dav
from richtfest_lab.errors import LabError
from richtfest_lab.guests.domain import DC, SHARED, Domain
from richtfest_lab.inputs.copies import Copies, pack, signed_again, version_of
from richtfest_lab.network import mailbox
from richtfest_lab.network.httpd import Server
from richtfest_lab.network.publisher import app_archive
from richtfest_lab.network.relay import relay
from richtfest_lab.nodes.container_node import in_network
from richtfest_lab.page.browser import chromium
from richtfest_lab.suite import LOGS

CLOCK = itertools.count(1)
INVITATION = """BEGIN:VCALENDAR
VERSION:2.0
PRODID:-//Richtfest//lab//EN
BEGIN:VEVENT
UID:meeting
DTSTAMP:20260101T000000Z
DTSTART:20360101T100000Z
DTEND:20360101T110000Z
SUMMARY:Planning
ORGANIZER:mailto:host@test.example
ATTENDEE;RSVP=TRUE:mailto:visitor@elsewhere.example
END:VEVENT
END:VCALENDAR
"""


@pytest.fixture(scope="module")
def domain():
    with Domain(os.path.join(LOGS, "office")) as made:
        yield made.found()


def application(domain, name, recipe, port=80):
    guest = domain.add(name, recipe, host=f"{name}.test.example")
    if recipe != "tryton" and not guest.path(f"/var/www/{recipe}").exists():
        source = os.path.join(os.environ.get("RF_ARTEFACTS", "/nonexistent"), recipe)
        if not os.path.isdir(source):
            pytest.skip(f"the image lacks the artefact {recipe}, and RF_ARTEFACTS does not supply it")
        guest.path("/usr/share/richtfest/artefacts").mkdir(parents=True, exist_ok=True)
        subprocess.run(["cp", "-a", source, guest.path("/usr/share/richtfest/artefacts")], check=True)
    guest.provision()
    wait_for(lambda: guest.run("ss", "-Hltn", f"sport = :{port}").stdout, f"{recipe} to listen")
    local = domain.enter_context(relay(domain.dc.network, guest.description["address"], port))
    guest.site = web.PlainSite(f"{name}.test.example", local)
    return guest


@pytest.fixture(scope="module")
def crm(domain):
    return application(domain, "crm", "tryton", 8000)


@pytest.fixture(scope="module")
def erp(domain):
    return application(domain, "erp", "dolibarr")


@pytest.fixture(scope="module")
def cloud(domain):
    return application(domain, "cloud", "nextcloud")


def revoke(name, disabled, *guests, at=None):
    entry = {"at": at or next(CLOCK), "disabled": disabled}
    return [guest.account("sync", revocations={name: entry}) for guest in guests][-1]


def binds(dc, name, password):
    dc.path("/run/password").write_text(password)
    done = wait_for(lambda: (now := dc.run("ldapsearch", "-xD", f"{name}@ad.test.example", "-y", "/run/password", "-s",
                                           "base", check=False)).returncode != 255 and now, "LDAP")
    assert done.returncode in (0, 49), done.stdout
    return done.returncode == 0


def users(dc):
    return {user["name"]: user for user in dc.account("list")["users"]}


@pytest.mark.core
def test_a_reset_ends_the_old_password_at_once_and_enables_nobody(domain):
    dc, first = domain.dc, domain.hire("anna")
    assert binds(dc, "anna", first)
    assert (users(dc)["anna"]["given"], users(dc)["anna"]["groups"]) == ("Jürgen", ["office"])
    second = dc.account("reset", name="ANNA")["password"]
    assert binds(dc, "anna", second) and not binds(dc, "anna", first)
    earlier = next(CLOCK)
    assert revoke("anna", True, dc)["revocations"]["anna"]["disabled"]
    third = dc.account("reset", name="anna")["password"]
    revoke("anna", False, dc, at=earlier)
    assert users(dc)["anna"]["disabled"] and not binds(dc, "anna", third)
    revoke("anna", False, dc)
    assert binds(dc, "anna", third)


@pytest.mark.core
def test_a_bridged_members_lan_address_is_in_dns_until_it_leaves_the_lan(domain):
    def addresses(**lan):
        domain.enrol(None, {"member": "nas", "fqdn": "nas.ad.test.example", "address": "10.20.0.99", **lan})
        answer = domain.dc.run("getent", "ahostsv4", "nas.ad.test.example").stdout
        return {line.split()[0] for line in answer.splitlines()}

    assert addresses(lan_address="192.168.178.12") == {"10.20.0.99", "192.168.178.12"}
    assert addresses() == {"10.20.0.99"}
    domain.dc.run("samba-tool", "computer", "create", "NAS")  # as by a join by hand
    other = {"member": "nas", "fqdn": "nas.ad.test.example", "address": "10.20.0.98",
             "computer": {"name": "NAS", "password": "Aa1-one-time-password"}}
    assert "is the computer at 10.20.0.99" in domain.dc.program("enrol", given=other, check=False).stdout
    assert addresses() == {"10.20.0.99"}
    domain.dc.run("samba-tool", "user", "enable", "NAS$")
    domain.dc.program("enrol", given=other | {"address": "10.20.0.99"})
    assert binds(domain.dc, "NAS$", "Aa1-one-time-password")


@pytest.mark.core
def test_a_locked_user_is_unlocked(domain):
    dc, password = domain.dc, domain.hire("bernd")
    assert not any(binds(dc, "bernd", f"wrong-{number}") for number in range(10))
    assert users(dc)["bernd"]["locked"] and not binds(dc, "bernd", password)
    dc.account("unlock", name="bernd")
    assert not users(dc)["bernd"]["locked"] and binds(dc, "bernd", password)


@pytest.mark.core
def test_only_persons_can_be_changed(domain):
    for name in ("richtfest-probe", "krbtgt", "DC1$", "office", "*", "nobody"):
        done = domain.dc.program("ad-account", given={"action": "reset", "name": name}, check=False)
        assert done.returncode == 2 and "has no user" in done.stdout
    revoke("richtfest-probe", True, domain.dc)
    assert binds(domain.dc, "richtfest-probe", SHARED)


@pytest.mark.core
def test_an_import_creates_all_users_or_none(domain):
    def add(*more):
        return dc.account("add", users=[*good, *more], revocations={"gone": {"disabled": True}}, **{"import": True})

    dc = domain.dc
    good = [{"name": name, "given": "Eva", "surname": "O'Näme, Dr.", "groups": [group]}
            for name, group in (("eva1", "Büro"), ("eva2", "BÜRO"))]
    refused = add({"name": "office"}, {"name": "gone"}, {"name": "x", "groups": ["eva1"]})["refused"]
    assert [one["index"] for one in refused] == [2, 3, 4]
    with pytest.raises(LabError, match="no user was created"):  # passes the checks, and fails after the first two
        add({"name": "x", "mail": "x" * 300 + "@test.example"})
    assert "eva1" not in users(dc) and "Büro" not in dc.account("list")["groups"]
    assert binds(dc, **add()["created"][1]) and users(dc)["eva2"]["groups"] == ["Büro"]
    assert add() == {"created": [], "existing": ["eva1", "eva2"], "refused": [], "groups": []}


@pytest.mark.long
def test_tryton_ends_the_sessions_of_that_user_alone(domain, crm):
    def works(session):
        return session.call("model.res.user.get_preferences", True, {})

    password = domain.hire("clara")
    colleague = tryton.Tryton(crm.site).login("dieter", domain.hire("dieter"))
    for disabled in (False, True):
        session = tryton.Tryton(crm.site).login("clara", password)
        with domain.disconnected(crm):
            revoke("clara", disabled, crm)
        with pytest.raises(tryton.Refused):
            works(session)
    with pytest.raises(LabError):  # although the controller still admits her
        tryton.Tryton(crm.site).login("clara", password)
    revoke("x') OR true; --", True, crm)
    revoke("clara", False, crm)
    assert works(tryton.Tryton(crm.site).login("clara", password)) and works(colleague)


@pytest.mark.long
def test_dolibarr_ends_sessions(domain, erp):
    password = domain.hire("frank")
    erp.account("sync", revocations={})
    for disabled in (False, True):
        session = dolibarr.Dolibarr(erp.site).login("frank", password)
        revoke("frank", disabled, erp)
        assert dolibarr.LOGOUT not in session.page(dolibarr.LOGIN).text
    with pytest.raises(dolibarr.Refused):
        dolibarr.Dolibarr(erp.site).login("frank", password)
    revoke("frank", False, erp)
    dolibarr.Dolibarr(erp.site).login("frank", password)
    erp.program("dolibarr-health", "login", given=SHARED)


@pytest.mark.long
def test_the_terminal_server_ends_desktops_and_refuses_cached_logins(domain):
    def logs_in(name):
        return ts.run("xrdp-sesrun", "-t", "Xorg", "-F", "0", name, input=password, check=False).returncode == 0

    ts, password = domain.add("ts1", "terminal-server"), domain.hire("gabi")
    ts.provision()
    assert logs_in("gabi")
    ts.run("systemd-run", "--uid=gabi", "sh", "-c", "touch /home/gabi/kept; trap '' TERM HUP; sleep 999")
    with domain.disconnected(ts):
        assert logs_in("GABI@ad.test.example")
        revoke("gabi", True, ts)
        assert not ts.run("pgrep", "--runstates", "D,R,S", "--uid", "gabi", check=False).stdout
        assert not logs_in("gabi") and not logs_in("GABI@ad.test.example")
    revoke("gabi", False, ts)
    wait_for(lambda: logs_in("gabi"), "SSSD to go online, because the cached password is gone", 90, 5)
    assert ts.path("/home/gabi/kept").exists()


@pytest.mark.long
def test_a_call_opens_the_party_in_tryton_after_the_login(domain, crm, tmp_path):
    def call(number):
        page.driver.get("about:blank")
        page.driver.get(f"http://127.0.0.1:{crm.site.port}/tryton/caller?phone={number}&open=1")

    password, phone = domain.hire("petra"), {"type": "phone", "value": "+49 (0)30 / 765 43-21"}
    session = tryton.Tryton(crm.site).login("petra", password)
    session.create("party.party", name="Ziegler GmbH", contact_mechanisms=[["create", [phone]]])
    known, unknown = (crm.site.ask("GET", f"/tryton/caller?phone={n}&open=1") for n in ("0307654321", "0307654322"))
    assert known.headers["Location"].replace("21", "22") == unknown.headers["Location"], "it needs no login"
    with chromium(tmp_path) as page:
        call("0307654321")
        page.wait(lambda: page.script("return [...document.querySelectorAll('#database')].some(one => one.value)"),
                  "the login form")
        page.element("#login").send_keys("petra\n")
        page.wait(lambda: page.element("#ask-dialog-entry").is_displayed(), "the password field")
        page.element("#ask-dialog-entry").send_keys(password + "\n")
        page.wait(lambda: page.script("return [...document.querySelectorAll('input[name=name]')]"
                                      ".some(field => field.value == 'Ziegler GmbH')"), "the party's form")
        call("0307654322")
        page.expect("body", "+49307654322")


@pytest.mark.long
def test_a_call_opens_the_company_in_dolibarr_after_the_login(domain, erp):
    password, path = domain.hire("paula"), "/public/clicktodial/cidlookup.php?open=1&phone="
    erp.account("sync", revocations={})
    number = dolibarr.Dolibarr(erp.site).login("paula", password).create_company("Ziegler GmbH")
    erp.run("mariadb", "dolibarr", "-e", f"UPDATE llx_societe SET phone = '030 7654321' WHERE rowid = {number}")
    session = dolibarr.Dolibarr(erp.site)
    form = session.page(path + "%2B49307654321")
    assert "Location" not in form.headers and "Ziegler" not in form.text
    login = dolibarr.fields(form.text) | {"username": "paula", "password": password}
    assert session.page(path + "%2B49307654321", login).headers["Location"] == f"/societe/card.php?socid={number}"
    with pytest.raises(LabError, match="status 404: Unknown"):
        session.page(path + "0307654322")


def occ(cloud, *words):
    return cloud.run("runuser", "-u", "www-data", "--", "php", "-d", "apc.enable_cli=1", "/var/www/nextcloud/occ",
                     *words).stdout


@pytest.mark.long
def test_nextcloud_ends_app_passwords_and_hides_public_links(domain, cloud):
    def link():
        return cloud.site.ask("GET", f"/public.php/dav/files/{token}").body

    occ(cloud, "config:system:set", "auth.bruteforce.protection.enabled", "--type=boolean", "--value=false")
    login = "hanna", domain.hire("hanna")
    Dav(cloud.site, *login).upload("offer.txt", b"an offer")
    token = Dav(cloud.site, *login).ocs("apps/files_sharing/api/v1/shares", path="/offer.txt", shareType=3)["token"]
    for disabled in (False, True):
        phone = Dav(cloud.site, *login).device()
        assert phone.may() and link() == b"an offer"
        with domain.disconnected(cloud):
            revoke("hanna", disabled, cloud)
        wait_for(lambda phone=phone: not phone.may(), "the end of Nextcloud's ten-second token cache", 30, 1)
    assert link() != b"an offer" and not Dav(cloud.site, *login).may()
    revoke("hanna", True, domain.dc)
    occ(cloud, "ldap:check-user", "hanna")
    assert link() != b"an offer"
    revoke("hanna", False, domain.dc, cloud)
    assert Dav(cloud.site, *login).download("offer.txt") == link() == b"an offer"


@pytest.mark.long
def test_nextcloud_demands_a_second_factor_of_users_but_not_of_probes(domain, cloud):
    def configure(two_factor):
        cloud.description["settings"]["two_factor"] = two_factor
        cloud.provision()

    cloud.description["security-credentials"]["share_probe"] = SHARED
    login = "ida", domain.hire("ida")
    phone = Dav(cloud.site, *login).device()
    configure(True)
    assert not Dav(cloud.site, *login).may() and phone.may()
    assert "twofactor_totp" in occ(cloud, "app:list", "--enabled")
    for probe in ("login", "share"):
        cloud.program("nextcloud-health", probe, given=SHARED)
    configure(False)
    assert Dav(cloud.site, *login).may()


@pytest.mark.long
def test_nextclouds_share_probe_outlives_its_app_password_but_not_its_secret(cloud):
    owner, secrets = "richtfest-share-owner", ("a" * 32, "b" * 32)
    for secret in secrets:
        cloud.description["security-credentials"]["share_probe"] = secret
        cloud.provision()
    old, new = (Dav(cloud.site, owner, f"Aa1-{secret}-{owner}") for secret in secrets)
    assert new.may() and not old.may()
    assert occ(cloud, "user:auth-tokens:list", owner).count("Richtfest share probe") == 1
    cloud.run("mariadb", "nextcloud", input="DELETE FROM oc_authtoken WHERE uid LIKE 'richtfest-share-%'")
    cloud.run("systemctl", "restart", "php8.4-fpm.service")  # it caches tokens
    cloud.program("nextcloud-health", "share", given=secrets[1])
    cloud.program("nextcloud-health", "login", given=SHARED)
    assert cloud.run("sh", "-ec", "find /srv/nextcloud/data/richtfest-*/files -type f").stdout == ""


def use_mail(guest, port, host=DC):
    guest.description["mail"] = {"host": host, "port": port, "security": "tls" if port == 465 else "starttls",
                                 "from": mailbox.USER, "user": mailbox.USER}
    guest.description["security-credentials"]["richtfest_mail"] = mailbox.PASSWORD


def send_test(guest):
    request = {"to": "ops@test.example", "mail": guest.description["mail"],
               "secrets": guest.description["security-credentials"]}
    return guest.program(f"{guest.prefix}-mail", given=request, check=False)


@pytest.mark.core
def test_the_mail_probe_verifies_the_server_and_spares_the_mailbox(domain):
    def problem(host=DC):
        settings = {"host": host, "port": 587, "security": "starttls", "user": mailbox.USER, "from": mailbox.USER}
        code = f"outgoing_mail.configure({{'mail': {settings}, 'secrets': {{'richtfest_mail': input()}}}})"
        domain.dc.run("python3", "-c", f"import outgoing_mail; {code}", input=mailbox.PASSWORD,
                      PYTHONPATH="/usr/lib/richtfest")
        return domain.dc.condition()["mail_problem"]

    assert "Connection refused" in problem()
    with mailbox.mail_server(domain.dc.network, DC, 587, domain.authority.issue(DC)) as box:
        assert "certificate" in problem("dc1") and not box.logins
        assert problem() is None and box.logins and not box.messages
        box.password = "changed"
        assert "refuses the login" in problem()
        attempts = box.logins
        assert "refuses the login" in problem() and box.logins == attempts


@pytest.mark.core
def test_users_are_reminded_before_their_password_expires(domain):
    def remind(days):
        dc.run("samba-tool", "domain", "passwordsettings", "set", f"--max-pwd-age={days}")
        dc.run("systemctl", "start", "richtfest-password-reminders.service")

    dc = domain.dc
    use_mail(dc, 587)
    dc.description["portal"] = "https://password.test.example/"
    dc.provision()
    domain.hire("rita")
    dc.account("add", users=[{"name": "fax", "mail": "fax@test.example"}], revocations={}, service=True)
    remind(14)
    assert "reminder to" in dc.condition()["warning"]
    with mailbox.mail_server(dc.network, DC, 587, domain.authority.issue(DC)) as box:
        for days, count in ((15, 0), (14, 1), (14, 1), (3, 2), (0, 2)):
            remind(days)
            letters = [message for message in box.messages if message["To"] == "rita@test.example"]
            assert len(letters) == count
        assert dc.description["portal"] in letters[0].get_payload(decode=True).decode()
        assert not dc.condition()["warning"] and not any("fax" in message["To"] for message in box.messages)
        assert send_test(dc).returncode == 0


@pytest.mark.long
@pytest.mark.parametrize("name", ["crm", "erp", "cloud"])
def test_the_application_sends_mail(domain, name, request):
    guest = request.getfixturevalue(name)
    for port in (465, 587):
        with mailbox.mail_server(domain.dc.network, DC, port, domain.authority.issue(DC)) as box:
            use_mail(guest, port)
            assert "current settings" in send_test(guest).stdout
            guest.provision()
            done = send_test(guest)
            assert done.returncode == 0, done.stdout
            (message,) = box.messages
            assert mailbox.USER in message["From"] and "ops@test.example" in message["To"] and box.logins == 2
    assert send_test(guest).returncode != 0
    del guest.description["mail"]
    guest.provision()
    assert guest.condition()["mail_problem"] is None
    assert guest.run("grep", "-rsl", mailbox.USER, "/etc/richtfest", "/etc/tryton", "/var/www/nextcloud/config",
                     check=False).stdout == ""


@pytest.mark.long
def test_a_nextcloud_invitation_arrives(domain, cloud):
    login = "host", domain.hire("host")
    use_mail(cloud, 587)
    cloud.provision()
    with mailbox.mail_server(domain.dc.network, DC, 587, domain.authority.issue(DC)) as box:
        Dav(cloud.site, *login).make_calendar("work")
        assert cloud.site.ask("PUT", "/remote.php/dav/calendars/host/work/meeting.ics", INVITATION,
                              {**web.basic(*login), "Content-Type": "text/calendar"}).status == 201
        (message,) = box.messages
    assert "visitor@elsewhere.example" in message["To"] and "Planning" in message["Subject"]


@pytest.mark.long
@pytest.mark.skipif(bool(reason := Copies().lacks("nextcloud", "nextcloud-tasks")), reason=reason or "")
def test_nextcloud_and_an_app_are_upgraded_together(domain, cloud):
    """The new release is the copy with a higher version."""
    def signed(version, name):
        return {"version": version, "url": f"file:///var/{name}",
                "sha512": hashlib.sha512(cloud.path(f"/var/{name}").read_bytes()).hexdigest()}

    copies, phone = Copies(), Dav(cloud.site, "udo", domain.hire("udo"))
    tree = copies.tree("nextcloud")
    old = version_of(tree)
    new = f"{old.rpartition('.')[0]}.99"
    text = (tree / "version.php").read_text().replace(old, new).replace(old.replace(".", ","), new.replace(".", ","))
    pack(tree, cloud.path("/var/server.gz"), signed_again(tree, copies.signing(), {"version.php": text.encode()}))
    cloud.path("/var/app.gz").write_bytes(app_archive("tasks", "0.99.0", copies.tree("nextcloud-tasks")))
    phone.upload("offer.txt", b"an offer")
    # The container's overlay cannot rename the image's directories.
    cloud.run("sh", "-ec", "cd /var/www; cp -a nextcloud copy; rm -r nextcloud; mv copy nextcloud")
    wanted = signed(new, "server.gz") | {"apps": [signed("0.99.0", "app.gz") | {"name": "tasks"}]}
    with in_network(cloud.network):
        store = domain.enter_context(Server(8080, address="127.0.0.1"))
    occ(cloud, "config:system:set", "appstoreurl", "--value=http://127.0.0.1:8080")
    occ(cloud, "config:system:set", "allow_local_remote_servers", "--type=boolean", "--value=true")
    occ(cloud, "config:app:delete", "settings", "appstore-fetcher-lastFailure")
    cloud.run("python3", "-c", "import json, sys, release, upgrade_application as nextcloud\n"
              "release.upgrade(nextcloud, json.load(sys.stdin))", input=json.dumps(wanted),
              PYTHONPATH="/usr/lib/richtfest")
    assert not store.asked("/apps.json"), "only the node chooses the apps"
    occ(cloud, "app:update", "--showonly")
    assert store.asked("/apps.json")
    cloud.run("systemctl", "restart", "php8.4-fpm.service")
    assert json.loads(occ(cloud, "status", "--output=json"))["versionstring"] == new
    assert json.loads(occ(cloud, "app:list", "--output=json"))["enabled"]["tasks"] == "0.99.0"
    cloud.program("nextcloud-health", "integrity")
    assert phone.download("offer.txt") == b"an offer"


@pytest.mark.core
def test_a_windows_guest_gets_join_data_with_its_accounts_password(domain):
    def enrol(name, **options):
        return domain.dc.program("enrol", **options, given={
            "member": name.lower(), "fqdn": f"{name.lower()}.ad.test.example", "address": "10.20.0.90",
            "computer": {"name": name, "password": "Aa1-windows-password"}, "join_data": True, "controller": DC})

    blob = base64.b64decode(enrol("WIN1").stdout.removeprefix("join data: "))
    for text in ("WIN1\0", "Aa1-windows-password\0", "ad.test.example\0", DC):
        assert text.encode("utf-16-le") in blob
    assert binds(domain.dc, "WIN1$", "Aa1-windows-password")
    shown = domain.dc.run("samba-tool", "computer", "show", "WIN1", "--attributes=objectSid").stdout
    sid = shown.split("objectSid: ")[1].strip()
    *parts, rid = map(int, sid.split("-")[3:])
    at = blob.index(f"{sid}\0".encode("utf-16-le"))
    assert int.from_bytes(blob[at - 20:at - 16], "little") == rid
    assert b"".join(part.to_bytes(4, "little") for part in parts) in blob
    assert "S-1-5-210".encode("utf-16-le") not in blob
    domain.dc.run("samba-tool", "computer", "create", "PC1")
    refused = enrol("PC1", check=False)
    assert refused.returncode == 2 and "another computer named PC1" in refused.stdout


@pytest.mark.core
def test_windows_gets_a_group_policy_for_time_requests_that_can_be_signed(domain):
    listed = domain.dc.run("samba-tool", "gpo", "listall", "-H", "/var/lib/samba/private/sam.ldb").stdout
    guid = next(block for block in listed.split("\n\n") if "time synchronization" in block).split()[2]
    links = domain.dc.run("samba-tool", "gpo", "getlink", "DC=ad,DC=test,DC=example", "-H",
                          "/var/lib/samba/private/sam.ldb").stdout
    policy = domain.dc.path(f"/var/lib/samba/sysvol/ad.test.example/Policies/{guid}/Machine/Registry.pol").read_bytes()
    assert guid in links and "SignatureAuthAllowed".encode("utf-16-le") in policy and policy.endswith(bytes(4) + b"]\0")
    domain.dc.run("samba-tool", "ntacl", "sysvolcheck")

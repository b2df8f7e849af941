# SPDX-License-Identifier: GPL-3.0-or-later
"""The file server and the password portal with a real domain, in containers. Mounts are in test_rehearsal.py."""

import os
import re
import time
import urllib.parse

import pytest
from test_office import binds, revoke

from richtfest_lab.benches.container import wait_for
from richtfest_lab.clients import web
from richtfest_lab.clients.portal import change_password, log_in, wait_changed, wait_refused
from richtfest_lab.guests.domain import SHARED, Domain
from richtfest_lab.network.relay import relay
from richtfest_lab.page.browser import chromium
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.core
SERVER = "files.ad.test.example"
SALES = {"name": "Büro & Sales", "write": ["office"], "read": ["Geschäfts führung"]}


@pytest.fixture(scope="module")
def domain():
    with Domain(os.path.join(LOGS, "drives")) as made:
        yield made.found()


@pytest.fixture(scope="module")
def files(domain):
    domain.dc.run("samba-tool", "group", "add", SALES["read"][0])
    guest = domain.add("files", "file-server", group=None, shares=[SALES], home=True, recycle_days=30)
    guest.provision()
    return guest


class User:
    """With smbclient and a ticket, on the domain controller."""

    def __init__(self, domain, name, *groups, password=None):
        """With a password, the account exists."""
        self.dc, self.cache = domain.dc, f"/run/{name}.tickets"
        self.password = password or self.dc.account("add", users=[{"name": name, "groups": groups}],
                                                    revocations={})["created"][0]["password"]
        self.dc.run("kinit", "-c", self.cache, name, input=self.password)
        self.dc.run("kvno", "-c", self.cache, f"cifs/{SERVER}")

    def argv(self, commands, share=SALES["name"]):
        return "smbclient", f"//{SERVER}/{share}", "-N", f"--use-krb5-ccache={self.cache}", "-c", commands

    def run(self, *words):
        return self.dc.run(*self.argv(*words), check=False).stdout

    def may(self, *words):
        done = self.dc.run(*self.argv(*words), check=False)
        print(done.stdout)
        return done.returncode == 0 and "NT_STATUS" not in done.stdout


def configure(files, *shares):
    files.description["settings"]["shares"] = shares
    files.description["security-credentials"].pop("directory_join", None)
    return files.program("files-provision", "-", given=files.description, check=False)


def test_groups_decide_who_writes_and_reads(domain, files):
    anna, ben = User(domain, "anna", "office"), User(domain, "ben", "office")
    boss, visitor = User(domain, "boss", *SALES["read"]), User(domain, "visitor")
    assert anna.may("mkdir offers; put /etc/hosts offers/a.txt") and ben.may("put /etc/os-release offers/a.txt")
    assert "Debian" in boss.run("get offers/a.txt -") and not boss.may("del offers/a.txt") and not visitor.may("ls")
    assert ben.may("del offers/a.txt") and ben.may('rename "Recycle Bin/ben/offers/a.txt" back.txt')
    assert "arcfour" not in domain.dc.run("klist", "-e", anna.cache).stdout


def expire_bins(files, before):
    files.run("python3", "-c", f"import bin_expiry; bin_expiry.expire({before})", PYTHONPATH="/usr/lib/richtfest")


def test_home_folders_are_private_and_deleted_files_expire(domain, files):
    clara, dora = User(domain, "Clara.M"), User(domain, "dora")
    assert clara.may("cd clara.m; put /etc/hosts a.txt; put /etc/hosts b.txt; del b.txt", "Home")
    assert "clara" not in dora.run("ls", "Home") and not dora.may("get clara.m/a.txt -", "Home")
    assert not dora.may("mkdir emil", "Home")
    for age, left in ((3600, ["a.txt", "b.txt"]), (0, ["a.txt"])):
        expire_bins(files, time.time() - age)
        assert sorted(path.name for path in files.path("/srv/home").rglob("*.txt")) == left


def test_a_disabled_user_loses_connections_and_cannot_use_a_ticket(domain, files):
    def sessions():
        return files.run("smbstatus", "--processes").stdout

    emil, fritz = User(domain, "emil", "office"), User(domain, "fritz", "office")
    gone, kept = (domain.dc.spawn("timeout", "120", *user.argv("notify /")) for user in (emil, fritz))
    wait_for(lambda: "emil" in sessions() and "fritz" in sessions(), "both connections", 30)
    revoke("emil", True, files)
    revoke("deleted-long-ago", True, files)
    gone.communicate(timeout=30)
    assert kept.poll() is None and fritz.may("ls") and not emil.may("ls") and not emil.may("ls", "Home")
    with domain.disconnected(files):
        revoke("fritz", False, files)
    revoke("emil", False, files)
    assert emil.may("ls")
    kept.communicate(timeout=130)


def test_a_removed_share_keeps_its_files(domain, files):
    gabi = User(domain, "gabi", "office")
    assert gabi.may("put /etc/hosts kept.txt")
    assert configure(files).returncode == 0 and not gabi.may("ls")
    assert configure(files, SALES | {"name": SALES["name"].upper()}).returncode == 0
    assert gabi.may("ls kept.txt")


def test_no_data_is_formatted_or_left_behind(files):
    files.run("sh", "-ec", "mkdir -p /dev/disk/by-id; echo data >/dev/disk/by-id/virtio-disk2; mkdir /srv/disk3; "
              "mount -t tmpfs disk /srv/disk3; touch '/srv/shares/büro & sales/file'")
    for disk, message in ((2, "holds other data"), (3, "move that folder"), (4, "not attached")):
        done = configure(files, SALES | {"disk": disk})
        assert done.returncode == 2 and message in done.stdout
    assert configure(files, SALES).returncode == 0


@pytest.mark.slow
def test_the_probes_find_an_open_share_a_lost_folder_and_a_deleted_group(files):
    def probe(name):
        return files.program("files-health", name, given=SHARED, check=False)

    assert [probe(name).returncode for name in ("folders", "write", "stranger")] == [0, 0, 0]
    files.path("/etc/samba/local.conf").write_text("[Home]\npreexec =\ninvalid users =\n")
    configure(files, {"name": "Open", "read": ["missing"]})
    assert probe("stranger").returncode == 2 and "no group missing" in probe("write").stdout
    files.run("rm", "-r", "/srv/shares/open", "/etc/samba/local.conf")
    assert probe("folders").returncode == 1
    configure(files, SALES)


@pytest.mark.slow
def test_it_joins_again_after_its_password_was_lost(domain, files):
    domain.dc.run("samba-tool", "user", "setpassword", "FILES$", f"--newpassword={SHARED}")
    files.provision()
    assert User(domain, "hans", "office").may("ls")


def test_users_without_a_logon_script_get_one(domain):
    dc = domain.dc
    dc.run("samba-tool", "user", "add", "own", SHARED, "--script-path=own.cmd")
    domain.hire("early")
    dc.description["drives"] = [{"server": SERVER, "share": "Home", "personal": True, "letter": "H"}]
    dc.provision()
    login = f"late%{domain.hire('late')}"
    assert [dc.run("samba-tool", "user", "show", name, "--attributes=scriptPath").stdout.split()[-1]
            for name in ("own", "early", "late")] == ["own.cmd", "richtfest-drives.cmd", "richtfest-drives.cmd"]
    script = dc.run("smbclient", "//dc1/netlogon", "-U", login, "-c", "get richtfest-drives.cmd -").stdout
    assert rf"""net use H: "\\{SERVER}\Home\%USERNAME:'=_%" """ in script


def test_the_portal_replaces_a_first_password(domain, tmp_path):
    def post(**form):
        (token,) = re.findall(r'name="token" value="(\w+)"', site.ask("GET", "/").text)
        return site.ask("POST", "/", urllib.parse.urlencode(form | {"token": token}),
                        {"Content-Type": "application/x-www-form-urlencoded", "Accept": "text/html"})

    dc, new = domain.dc, "Grüße & 12 € mehr"
    portal = domain.add("portal", "password-portal", host="password.test.example")
    portal.provision()
    domain.callback(lambda: print(portal.journal("--unit=richtfest-portal")))
    wait_for(lambda: portal.run("ss", "-Hltn", "sport = :8000").stdout, "the portal", 60)
    portal.program("portal-health", "login", given=SHARED)
    assert portal.program("portal-health", "login", given="wrong", check=False).returncode == 1
    site = web.PlainSite("password.test.example",
                         domain.enter_context(relay(dc.network, portal.description["address"], 8000)))
    first = dc.account("add", users=[{"name": "ida"}], revocations={}, must_change=True)["created"][0]["password"]
    assert not binds(dc, "ida", first) and "newpassword" in post(user="ida", password=first).text
    post(user="ida", oldpassword="wrong", newpassword=new, confirmpassword=new)
    assert not binds(dc, "ida", new)
    assert 'trmsg="29"' in post(user="ida", oldpassword=first, newpassword="Sommer2027!",
                                confirmpassword="Sommer2027!").text  # too short
    with chromium(tmp_path, seconds=30, names={"password.test.example": site.port}) as page:
        log_in(page, "http://password.test.example/", "ida", first)
        page.expect("#ppolicy", "12", "three of these four")
        change_password(page, "only lower case letters")
        wait_refused(page, "three of these four")
        page.driver.save_screenshot(f"{LOGS}/portal-refused.png")
        change_password(page, first)
        wait_refused(page, "used too recently")
        change_password(page, new)
        wait_changed(page)
        page.driver.save_screenshot(f"{LOGS}/portal.png")
    assert binds(dc, "ida", new)
    assert not binds(dc, "ida", first) and post(user="ida", password=new).status == 302
    assert not binds(dc, "ida", second := dc.account("reset", name="ida", must_change=True)["password"])
    dc.run("samba-tool", "user", "disable", "ida")
    refusal = post(user="ida", oldpassword=second, newpassword=new * 2, confirmpassword=new * 2)
    assert "locked for a while" in refusal.text
    dc.run("samba-tool", "user", "enable", "ida")
    for expiry, changes in (("--days=0", False), ("--days=9", True)):
        dc.run("samba-tool", "user", "setexpiry", "ida", expiry)
        post(user="ida", oldpassword=second, newpassword=new * 2, confirmpassword=new * 2)
        dc.run("samba-tool", "user", "setexpiry", "ida", "--noexpiry")
        assert binds(dc, "ida", new * 2) == changes
    for name in ("jürgen", "Max O'Neil"):
        dc.run("samba-tool", "user", "add", name, SHARED)
        cookie = post(user=name, password=SHARED).headers["Set-Cookie"].split(";")[0]
        for verb, changes in (("disable", False), ("enable", True)):
            dc.run("samba-tool", "user", verb, name)
            form = urllib.parse.urlencode({"oldpassword": SHARED, "newpassword": new, "confirmpassword": new})
            reply = site.ask("POST", "/", form, {"Content-Type": "application/x-www-form-urlencoded", "Cookie": cookie,
                                                 "Accept": "text/html"})
            assert ('trmsg="35"' in reply.text) == changes, (name, re.findall(r'trmsg="\d+"', reply.text))
    highest = dc.account("reset", name="Administrator", must_change=True)["password"]
    assert binds(dc, "Administrator", highest) and post(user="Administrator", password=highest).status != 302

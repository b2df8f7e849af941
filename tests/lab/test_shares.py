# SPDX-License-Identifier: GPL-3.0-or-later
"""Permissions, recycle bins, previous versions and quotas of the file server, with smbclient in containers."""

import os
import re
import time

import pytest
from test_drives import SERVER, User, expire_bins

from richtfest_lab.benches.container import wait_for
from richtfest_lab.guests.data_disk import attach_disk
from richtfest_lab.guests.domain import SHARED, Domain
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.core
OFFICE, DATA = {"name": "Office", "write": ["office"]}, {"name": "Data", "write": ["office"], "disk": 2}
HOUR, DAY = 3600, 86400


@pytest.fixture(scope="module")
def domain():
    with Domain(os.path.join(LOGS, "shares")) as made:
        yield made.found()


@pytest.fixture(scope="module")
def files(domain):
    guest = domain.add("files", "file-server", group=None, shares=[OFFICE], home=True, recycle_days=30,
                       versions_days=30)
    guest.provision()
    del guest.description["security-credentials"]["directory_join"]
    guest.run("systemctl", "stop", "richtfest-shares.timer")
    return guest


@pytest.fixture(scope="module")
def staff(domain, files):
    domain.dc.run("samba-tool", "group", "add", "hr")
    return User(domain, "hilde", "office", "hr"), User(domain, "ben", "office"), User(domain, "boss", "Domain Admins")


def cacls(user, path, *words, share="Office"):
    done = user.dc.run("smbcacls", f"//{SERVER}/{share}", path, "-N", f"--use-krb5-ccache={user.cache}", *words,
                       check=False)
    print(done.stdout)
    return done.returncode == 0


def restrict(user, path):
    assert cacls(user, path, "-I", "remove")
    assert cacls(user, path, "--set", r"ACL:AD\hr:ALLOWED/OI|CI/FULL", "--propagate-inheritance")


def configure(files, **settings):
    files.description["settings"] |= settings
    files.provision()
    files.run("systemctl", "stop", "richtfest-shares.timer")


def test_acls_inherit_and_restrict(files, staff):
    hilde, ben, boss = staff
    assert hilde.may("mkdir HR; put /etc/hosts HR/old.txt", "Office") and ben.may("get HR/old.txt -", "Office")
    restrict(hilde, "HR")
    assert hilde.may("put /etc/hosts HR/new.txt; get HR/old.txt -", "Office")
    assert not any(ben.may(command, "Office") for command in ("get HR/old.txt -", "get HR/new.txt -", "rename HR X"))
    assert "NOT_SUPPORTED" in ben.run("put /etc/hosts mine; hardlink mine HR/linked", "Office")
    assert ben.may("mkdir P", "Office") and cacls(ben, "P", "--add", r"ACL:AD\hr:ALLOWED/OI|CI/READ")
    assert ben.may("put /etc/hosts P/p.txt; get P/p.txt -", "Office")
    assert not cacls(ben, "", "--set", r"ACL:AD\ben:ALLOWED/OI|CI/FULL")
    files.run("sh", "-ec", "cd /srv/shares/office; cp HR/old.txt HR/copied.txt; cp HR/old.txt copied.txt")
    assert not ben.may("get HR/copied.txt -", "Office")
    files.program("files-upkeep")
    assert not ben.may("get HR/copied.txt -", "Office") and hilde.may("get HR/copied.txt -", "Office")
    assert ben.may("get copied.txt -", "Office")
    assert cacls(boss, "HR", "--add", r"ACL:AD\ben:ALLOWED/OI|CI/READ", "--propagate-inheritance")
    assert ben.may("get HR/old.txt -", "Office")


def test_a_folder_that_smbcacls_has_changed_can_be_restricted(files, staff):
    hilde, ben, boss = staff
    assert boss.may("mkdir Added; mkdir Set", "Office")
    assert cacls(boss, "Added", "--add", r"ACL:AD\hr:ALLOWED/OI|CI/READ")
    assert cacls(boss, "Set", "--set", r"ACL:AD\office:ALLOWED/OI|CI/CHANGE")
    for name in ("Added", "Set"):
        assert hilde.may(f"cd {name}; put /etc/hosts a; mkdir sub; put /etc/hosts sub/b", "Office")
    restrict(boss, "Added")
    assert not ben.may("get Added/a -", "Office") and not ben.may("get Added/sub/b -", "Office")
    files.program("files-upkeep")
    assert hilde.may("put /etc/hosts Set/c", "Office")
    assert cacls(boss, "Set", "--set", r"ACL:AD\hr:ALLOWED/OI|CI/FULL", "--propagate-inheritance")
    for path in ("a", "sub/b", "c"):
        assert hilde.may(f"get Set/{path} -", "Office") and not ben.may(f"get Set/{path} -", "Office")


def test_the_hourly_run_completes_a_restriction_and_opens_nothing(files, staff):
    hilde, ben, boss = staff
    assert hilde.may("mkdir Half", "Office")
    assert ben.may("mkdir Half/sub; put /etc/hosts Half/sub/a; put /etc/hosts Half/his; put /etc/hosts in", "Office")
    assert cacls(boss, "Half/his", "--add", r"ACL:AD\ben:ALLOWED/0/READ")
    assert cacls(hilde, "Half", "--set", r"ACL:AD\hr:ALLOWED/OI|CI/FULL")
    assert hilde.may("rename in Half/in; put /etc/hosts Half/out; rename Half/out out", "Office")
    files.program("files-upkeep")
    for path in ("Half/sub/a", "Half/in", "out"):
        assert hilde.may(f"put /etc/hosts {path}", "Office") and not ben.may(f"get {path} -", "Office")
    assert ben.may("get Half/his -", "Office") and not files.condition()["warning"]


def test_a_file_that_stays_more_open_than_its_folder_is_reported(files, staff):
    _, ben, boss = staff
    assert boss.may("mkdir Twice", "Office") and cacls(boss, "Twice", "--set", r"ACL:AD\office:ALLOWED/OI|CI/READ")
    assert boss.may("put /etc/hosts Twice/meant; put /etc/hosts Twice/wrong", "Office")
    restrict(boss, "Twice")
    files.program("files-upkeep")
    assert "exposed-files" in files.condition()["warning"]
    assert files.path("/var/lib/richtfest/exposed-files").read_text().split() == [
        "/srv/shares/office/Twice/meant", "/srv/shares/office/Twice/wrong"]
    assert cacls(boss, "Twice/meant", "-I", "copy") and cacls(boss, "Twice/wrong", "--set", r"ACL:AD\hr:ALLOWED/0/FULL")
    files.program("files-upkeep")
    assert not files.condition()["warning"]
    assert ben.may("get Twice/meant -", "Office") and not ben.may("get Twice/wrong -", "Office")


def test_the_manuals_restricted_folder_closes_to_a_former_member(domain, files, staff):
    (_, ben, boss), member = staff, User(domain, "mona", "office", "hr")
    assert boss.may("mkdir Pay; put /etc/hosts pay.txt", "Office") and cacls(boss, "Pay", "-I", "remove")
    assert cacls(boss, "Pay", "--set", r"ACL:AD\hr:ALLOWED/OI|CI/CHANGE,ACL:S-1-3-4:ALLOWED/OI|CI/0x20000",
                 "--propagate-inheritance")
    assert boss.may("scopy pay.txt Pay/a", "Office") and not ben.may("get Pay/a -", "Office")
    assert member.may("get Pay/a -; put /etc/hosts Pay/own", "Office")
    domain.dc.run("samba-tool", "group", "removemembers", "hr", "mona")
    member = User(domain, "mona", password=member.password)
    assert member.may("ls", "Office") and not cacls(member, "Pay/own", "--set", r"ACL:AD\mona:ALLOWED/0/FULL")
    assert not member.may("get Pay/own -", "Office")


def test_files_copied_in_on_the_server_become_writable(files, staff):
    files.run("sh", "-ec", "cd /srv/shares/office; mkdir -m 755 In; install -m 600 /etc/hosts In/a")
    files.program("files-upkeep")
    assert staff[1].may('put /etc/hosts In/a; put /etc/hosts In/b; del In/a; ls "Recycle Bin/ben/In/a"', "Office")


def test_a_folder_from_the_bin_is_private_until_its_acl_is_set(files, staff):
    hilde, ben, boss = staff
    for name in ("Early", "Late"):
        assert hilde.may(f'mkdir {name}; put /etc/hosts {name}/a; deltree {name}; '
                         f'rename "Recycle Bin/hilde/{name}" {name}', "Office")
    grant = "--add", r"ACL:AD\ben:ALLOWED/OI|CI/FULL"
    assert cacls(boss, "Early", *grant)
    files.program("files-upkeep")
    assert ben.may("put /etc/hosts Early/b", "Office") and hilde.may("put /etc/hosts Late/new", "Office")
    assert not ben.may("ls Late/*", "Office") and not ben.may("get Late/new -", "Office")
    assert cacls(hilde, "Late", *grant) and ben.may("ls Late/*; put /etc/hosts Late/b", "Office")


def test_a_share_of_the_previous_release_warns_until_it_is_converted(files, staff):
    hilde, ben, _ = staff
    files.run("python3", "-c",
              "import os\nfor name in os.listxattr(root := '/srv/shares/office'): os.removexattr(root, name)")
    files.run("rm", "-r", "/srv/shares/office/Recycle Bin")
    files.run("sh", "-ec", "umask 0; mkdir -p '/srv/shares/office/Recycle Bin/Old'")
    files.run("python3", "-c", "import guest, samba_config; samba_config.write(guest.public())",
              PYTHONPATH="/usr/lib/richtfest")
    assert hilde.may("mkdir Old; mkdir Old/sub; put /etc/hosts Old/sub/a.txt; put /etc/hosts open.txt", "Office")
    restrict(hilde, "Old")
    assert ben.may("get Old/sub/a.txt -", "Office") and "may be readable" in files.condition()["warning"]
    files.program("files-upkeep")
    assert not ben.may("get Old/sub/a.txt -", "Office") and hilde.may("get Old/sub/a.txt -", "Office")
    assert ben.may("put /etc/hosts open.txt", "Office") and not files.condition()["warning"]
    assert files.path("/srv/shares/office/Recycle Bin/(earlier)/Old").exists()
    assert not ben.may('ls "Recycle Bin/(earlier)/*"', "Office")


def test_each_user_has_a_private_bin_and_deletions_are_logged(domain, files, staff):
    hilde, ben, boss = staff
    assert hilde.may("put /etc/hosts letter.txt; del letter.txt", "Office")
    for command in ('ls "Recycle Bin/hilde/*"', 'get "Recycle Bin/hilde/letter.txt" -', 'rename "Recycle Bin" x',
                    'del "Recycle Bin/hilde/letter.txt"', 'rename "Recycle Bin/hilde" x', 'mkdir "Recycle Bin/boss"'):
        assert not ben.may(command, "Office")
    assert boss.may('ls "Recycle Bin/hilde/letter.txt"', "Office")
    assert hilde.may('rename "Recycle Bin/hilde/letter.txt" letter.txt', "Office")
    wait_for(lambda: re.search(r"hilde\|10.20.0.10\|Office\|unlinkat\|ok\|.*/letter.txt",
                               files.journal("--identifier=smbd_audit")), "the record", 20)
    login = f"nina@ad.test.example%{domain.hire('nina')}"
    for share, path in (("Home", "nina/typed.txt"), ("Office", "typed.txt")):
        domain.dc.run("smbclient", f"//{SERVER}/{share}", "-U", login, "--use-kerberos=off", "-c",
                      f"put /etc/hosts {path}; del {path}")
    assert len([path for path in files.path("/srv").rglob("typed.txt") if "Recycle Bin" in str(path)]) == 2


def test_a_folder_that_is_moved_into_the_bin_expires_from_then_and_keeps_what_is_restricted(files, staff):
    hilde, ben, boss = staff
    assert hilde.may("mkdir Dept; mkdir Dept/HR; put /etc/hosts Dept/HR/contract; put /etc/hosts Dept/plan", "Office")
    restrict(hilde, "Dept/HR")
    assert ben.may("put /etc/hosts x; del x", "Office")
    assert ben.may("cd ben; put /etc/hosts x; del x", "Home")
    files.run("sh", "-ec", "cd /srv/home/ben; mkdir Own; touch Own/plan; chown -R --reference=. Own")
    files.program("files-upkeep")
    before = time.time()
    assert ben.may('rename Dept "Recycle Bin/ben/Dept"', "Office")
    assert ben.may('rename ben/Own "ben/Recycle Bin/Own"', "Home")
    for moment, plans in ((before, 2), (time.time(), 0)):
        expire_bins(files, moment)
        assert len(list(files.path("/srv").rglob("plan"))) == plans and not list(files.path("/srv").rglob("x"))
    files.program("files-upkeep")
    assert "restricted-in-bins" in files.condition()["warning"]
    assert boss.may('rename "Recycle Bin/ben/Dept" Dept', "Office") and hilde.may("get Dept/HR/contract -", "Office")
    files.program("files-upkeep")
    assert not files.condition()["warning"]


def test_the_bins_work_after_an_admin_has_deleted_them(files, staff):
    hilde, ben, boss = staff
    for _ in ("the users' bins", "his own"):
        boss.run('deltree "Recycle Bin"', "Office")
    assert not files.path("/srv/shares/office/Recycle Bin").exists()
    assert all(user.may("put /etc/hosts a1; del a1", "Office") for user in (hilde, ben))
    for _ in ("before the hourly run", "after"):
        assert hilde.may('get "Recycle Bin/hilde/a1" -', "Office") and ben.may('get "Recycle Bin/ben/a1" -', "Office")
        assert not hilde.may('get "Recycle Bin/ben/a1" -', "Office")
        files.program("files-upkeep")
    assert ben.may('ls "Recycle Bin/*"', "Office") and not hilde.may('rename "Recycle Bin" mine', "Office")


def test_a_bin_that_an_admin_has_created_becomes_private(domain, files, staff):
    (_, ben, boss), user = staff, User(domain, "dora", "office")
    assert boss.may('mkdir "Recycle Bin/dora"', "Office")
    files.program("files-account", "follow")
    assert user.may('put /etc/hosts dd; del dd; ls "Recycle Bin/dora/*"', "Office")
    assert not ben.may('get "Recycle Bin/dora/dd" -', "Office")


@pytest.mark.parametrize("name", ["timer", "login"])
def test_a_rename_ends_the_connections_that_would_miss_the_bin(domain, files, name):
    user = User(domain, name, "office")
    client = domain.dc.spawn(*user.argv("notify /", "Office"))
    wait_for(lambda: "Office" in files.run("smbstatus", "--shares").stdout, "the connection", 30)
    domain.dc.run("samba-tool", "user", "rename", name, f"--samaccountname={name}2", f"--upn={name}2@ad.test.example")
    if name == "timer":
        files.program("files-account", "follow")
    else:
        assert User(domain, f"{name}2", password=user.password).may("ls", "Office")
    assert "NT_STATUS_CONNECTION" in client.communicate(timeout=30)[0]


def test_a_section_in_local_conf_adds_to_a_share(files, staff):
    local, ben = files.path("/etc/samba/local.conf"), staff[1]
    local.write_text("[office]\nveto files = /*.exe/\nrecycle:exclude = *.bak\n[Home]\ncomment = Yours\n")
    files.run("systemctl", "restart", "smbd")
    assert not ben.may("put /etc/hosts a.exe", "Office")
    assert ben.may('put /etc/hosts kept; del kept; ls "Recycle Bin/ben/kept"', "Office")
    assert ben.may('cd ben; put /etc/hosts kept; del kept; ls "Recycle Bin/ben/kept"', "Home")
    files.program("files-account", "follow")
    assert "NO_SUCH_FILE" in ben.run('put /etc/hosts a.bak; del a.bak; ls "Recycle Bin/ben/a.bak"', "Office")
    local.write_text("")
    files.program("files-account", "follow")
    assert "*.bak" not in files.run("testparm", "-s").stdout


@pytest.mark.parametrize("share, closed, own", [("Office", "Watched", "."), ("Home", "hilde", "ben")])
def test_a_watch_on_a_share_names_no_file_in_a_closed_folder(domain, files, staff, share, closed, own):
    hilde, ben, _ = staff
    if share == "Office":
        assert hilde.may(f"mkdir {closed}", share)
        restrict(hilde, closed)
    watch = domain.dc.spawn("timeout", "60", "stdbuf", "-oL", *ben.argv("notify /", share))
    wait_for(lambda: "/srv/" in files.run("smbstatus", "--notify").stdout, "the watch", 30)
    assert hilde.may(f"put /etc/hosts {closed}/secret; del {closed}/secret", share)
    assert ben.may(f"put /etc/hosts {own}/visible", share)
    while "visible" not in (line := watch.stdout.readline()):
        assert line and "secret" not in line
    files.run("systemctl", "restart", "smbd")
    watch.communicate()


def test_a_former_admin_keeps_a_working_bin(domain, files):
    chief = User(domain, "chief", "office", "Domain Admins")
    files.program("files-account", "follow")
    assert chief.may("mkdir C; put /etc/hosts C/one.txt; del C/one.txt", "Office")
    configure(files, admins=[])
    assert chief.may('put /etc/hosts C/two.txt; del C/two.txt; ls "Recycle Bin/chief/C/two.txt"', "Office")
    del files.description["settings"]["admins"]
    configure(files)


def test_a_former_admins_ticket_is_refused(domain, files):
    admin = User(domain, "adam", "office", "Domain Admins")
    files.program("files-account", "follow")
    assert admin.may("ls", "Office")
    for change in (("group", "removemembers", "Domain Admins", "adam"),
                   ("user", "rename", "adam", "--samaccountname=adi")):
        domain.dc.run("samba-tool", *change)
        files.program("files-account", "follow")
        assert not admin.may("ls", "Office")
    assert User(domain, "adi", password=admin.password).may("ls", "Office")


def test_folders_are_named_after_the_account_and_not_the_login(domain, files):
    name, folder = "Jürgen O'Neil", "jürgen o_neil"
    for holder in ("first", "namesake"):
        user = User(domain, name, "office")
        domain.dc.run("samba-tool", "user", "rename", name, "--upn=j.o@ad.test.example")
        files.program("files-account", "follow")
        assert user.may(f"put /etc/hosts {holder}; del {holder}", "Office")
        domain.dc.run("smbclient", f"//{SERVER}/Office", "-U", f"j.o@ad.test.example%{user.password}",
                      "--use-kerberos=off", "-c", "put /etc/hosts upn; del upn")
        assert set(os.listdir(files.path(f"/srv/shares/office/Recycle Bin/{folder}"))) == {holder, "upn"}
        assert user.may(f'put /etc/hosts "{folder}/a"', "Home")
        domain.dc.run("samba-tool", "user", "delete", name)


def test_the_guests_own_accounts_open_no_share(domain, files):
    domain.enrol(None, {"member": "crm", "fqdn": "crm.ad.test.example", "address": "10.20.0.99", "groups": ["office"],
                        "probe_password": SHARED, "service": {"name": "svc-crm", "password": SHARED}})
    for _ in ("before the file server has seen them", "after"):
        for name, share in (("rfp-crm", "Office"), ("svc-crm", "Home"), ("richtfest-probe", "Office")):
            done = domain.dc.run("smbclient", f"//{SERVER}/{share}", "-U", f"{name}%{SHARED}", "-c", "ls", check=False)
            assert "tree connect failed: NT_STATUS_ACCESS_DENIED" in done.stdout
        files.program("files-account", "follow")
    for probe in ("write", "stranger"):
        files.program("files-health", probe, given=SHARED)


def test_a_resource_fork_is_stored(domain, files, staff):
    domain.dc.run("sh", "-c", "head -c 100000 /dev/urandom >/run/fork")
    fork = "mac.txt:AFP_Resource"
    assert staff[1].may(f"put /etc/hosts mac.txt; put /run/fork {fork}; get {fork} /run/back", "Office")
    domain.dc.run("cmp", "/run/fork", "/run/back")


@pytest.fixture(scope="module")
def disk(domain, files, staff):
    """The homes, which have files by now, are moved as the error says."""
    assert staff[1].may("put /etc/hosts ben/moved.txt", "Home")
    attach_disk(domain, files, 2, 1 << 30)
    files.description["settings"] |= {"shares": [OFFICE, DATA], "home_disk": 2}
    assert "move that folder" in files.program("files-provision", "-", given=files.description, check=False).stdout
    files.run("mv", "/srv/home", "/srv/disk2/home")
    configure(files)
    wait_for(lambda: staff[1].may("ls ben/moved.txt", "Home"), "Samba's restart", 30, 1)
    return files


def tick(files, seconds=0):
    """The timer's run, at a later time."""
    tick.now = max(getattr(tick, "now", 0) + 1, int(time.time())) + seconds
    files.run("python3", "-c", f"import guest, versions; versions.update('/srv/disk2', guest.public()['settings'], "
              f"{tick.now})", PYTHONPATH="/usr/lib/richtfest")


def versions_of(user, share, path):
    """What each previous version holds, oldest first."""
    stamps = sorted(set(re.findall(r"(?m)^@GMT-\S+", user.run(f"allinfo {path}", share))))
    texts = [re.search(r"text \d", user.run(f"get {stamp}/{path} -", share)) for stamp in stamps]
    return [text[0] for text in texts if text]


def save(user, share, path, number):
    user.dc.path("/run/text").write_text(f"text {number}\n")
    assert user.may(f"put /run/text {path}", share)


@pytest.mark.parametrize("share, path", [("Data", "offer.txt"), ("Home", "ben/offer.txt")])
def test_previous_versions_are_offered_thinned_and_expire(disk, staff, share, path):
    hilde, ben, _ = staff
    tick(disk, DAY - getattr(tick, "now", int(time.time())) % DAY)
    for number in range(3):
        save(ben, share, path, number)
        tick(disk, HOUR)
        tick(disk, HOUR)
    assert versions_of(ben, share, path) == ["text 0", "text 1", "text 2"]
    stamp = max(re.findall(r"(?m)^@GMT-\S+", ben.run(f"allinfo {path}", share)))
    assert not ben.may(f"del {stamp}/{path}", share) and hilde.may(f"get {stamp}/{path} -", share) == (share == "Data")
    tick(disk, 40 * DAY)
    save(ben, share, path, 3)
    tick(disk, HOUR)
    assert versions_of(ben, share, path) == ["text 2", "text 3"]
    tick(disk, 31 * DAY)
    assert versions_of(ben, share, path) == ["text 3"]


def test_a_restricted_file_is_restricted_in_its_versions(disk, staff):
    hilde, ben, _ = staff
    save(hilde, "Data", "secret.txt", 1)
    assert cacls(hilde, "secret.txt", "--set", r"ACL:AD\hr:ALLOWED/0/FULL", share="Data")
    tick(disk)
    stamp = max(re.findall(r"(?m)^@GMT-\S+", hilde.run("allinfo secret.txt", "Data")))
    assert hilde.may(f"get {stamp}/secret.txt -", "Data") and not ben.may(f"get {stamp}/secret.txt -", "Data")


def test_a_home_keeps_its_versions_after_a_rename_and_is_handed_over(domain, disk):
    olga, otto = User(domain, "olga"), User(domain, "otto")
    save(olga, "Home", "olga/a.txt", 1)
    tick(disk)
    save(olga, "Home", "olga/a.txt", 2)
    domain.dc.run("samba-tool", "user", "rename", "olga", "--samaccountname=oda", "--force-new-cn=oda",
                  "--upn=oda@ad.test.example")
    namesake = User(domain, "olga")
    disk.program("files-account", "follow")
    assert namesake.may("ls olga/*", "Home") and "a.txt" not in namesake.run("recurse; ls", "Home")
    olga = User(domain, "oda", password=olga.password)
    assert versions_of(olga, "Home", "oda/a.txt") == ["text 1"]
    old, heir = (domain.dc.account("find", name=name)["id"] for name in ("oda", "otto"))
    entry = {"at": 1, "disabled": True, "id": old, "retired": 1, "heir": heir}
    assert disk.account("sync", revocations={"oda": entry}) == {}
    assert "text 2" in otto.run("get otto/from-oda/a.txt -", "Home") and not disk.path("/srv/disk2/home/oda").exists()
    tick(disk)
    assert versions_of(otto, "Home", "otto/from-oda/a.txt") == ["text 2"]


def test_a_ticket_with_a_former_name_never_acts_as_the_namesake(domain, disk):
    former = User(domain, "paula")
    save(former, "Home", "paula/old.txt", 1)
    domain.dc.run("mv", former.cache, "/run/former.tickets")
    former.cache = "/run/former.tickets"
    domain.dc.run("samba-tool", "user", "rename", "paula", "--samaccountname=pia", "--force-new-cn=pia",
                  "--upn=pia@ad.test.example")
    save(namesake := User(domain, "paula"), "Home", "paula/new.txt", 2)
    for _ in range(10):
        assert "NT_STATUS_ACCESS_DENIED" in former.run("ls", "Home")
        assert re.findall(r"\w+\.txt", namesake.run("recurse; ls", "Home")) == ["new.txt"]


def test_the_bin_of_a_home_can_be_emptied(domain, disk):
    save(user := User(domain, "Rosa"), "Home", "rosa/a.txt", 1)
    assert user.may('del rosa/a.txt; del "rosa/recycle bin/rosa/a.txt"', "Home")
    assert "a.txt" not in user.run("recurse; ls", "Home")
    for folder in ("Recycle Bin 2026", "Bin"):
        assert user.may(f'mkdir "rosa/{folder}"; cd "rosa/{folder}"; put /etc/hosts k; del k', "Home")
        assert user.may(f'ls "rosa/Recycle Bin/rosa/{folder}/k"', "Home")


@pytest.mark.slow
def test_a_delayed_handover_follows_a_retired_heir(domain, disk):
    users = {name: User(domain, name) for name in ("ulla", "uwe", "udo")}
    save(users["ulla"], "Home", "ulla/a.txt", 1)
    assert users["ulla"].may("put /etc/hosts ulla/old; del ulla/old", "Home")
    ids = {name: domain.dc.account("find", name=name)["id"] for name in users}

    def retire(name, heir, at):
        return {name: {"at": at, "disabled": True, "id": ids[name], "retired": list(ids).index(name) + 1,
                       "heir": ids.get(heir, heir)}}

    assert "not handed over" in disk.account("sync", revocations=retire("ulla", "nobody", 1))["deferred"]
    reply = disk.account("sync", revocations=retire("ulla", "uwe", 2) | retire("uwe", "", 2))
    assert "uwe is retired too" in reply["deferred"]
    assert disk.account("sync", revocations=retire("uwe", "udo", 3)) == {}
    expire_bins(disk, time.time())
    home = disk.path("/srv/disk2/home/udo")
    assert [path for path in home.rglob("*") if path.is_file()] == [home / "from-ulla/a.txt"]


def test_a_quota_stops_writes_and_warns(domain, disk, staff):
    hilde, ben, boss = staff
    domain.dc.run("sh", "-c", "head -c 47M /dev/urandom >/var/tmp/large")
    configure(disk, shares=[OFFICE, DATA | {"quota_gb": 0.053}, DATA | {"name": "Free"}], home_quota_gb=0.053)
    for share, path in (("Data", ""), ("Home", "ben/")):
        assert ben.may(f"put /var/tmp/large {path}one", share) and not ben.may(f"put /var/tmp/large {path}two", share)
    assert hilde.may("put /var/tmp/large hilde/one", "Home") and ben.may("put /var/tmp/large one", "Free")
    tick(disk)
    assert "of the quota is used" in disk.condition()["warning"]
    leaver, *heirs = (domain.dc.account("find", name=name)["id"] for name in ("hilde", "ben", "boss"))
    replies = [disk.account("sync", revocations={"hilde": {"at": at, "disabled": True, "id": leaver, "retired": 2,
                                                           "heir": heir}}) for at, heir in enumerate(heirs, 2)]
    assert "exceed the quota of ben" in replies[0]["deferred"] and replies[1] == {}
    assert boss.may("ls boss/from-hilde/one", "Home") and not list(disk.path("/srv/disk2/home/ben").glob(".from*"))
    assert ben.may('del two; del one; deltree "Recycle Bin/ben/*"', "Data")
    wait_for(lambda: ben.may("put /var/tmp/large three", "Data"), "the freed space", 60, 2)
    configure(disk, shares=[OFFICE, DATA], home_quota_gb=None)
    assert ben.may("put /var/tmp/large four", "Data") and not disk.condition()["warning"]


@pytest.mark.slow
def test_an_exceeded_quota_blocks_no_rename_handover_or_larger_quota(domain, disk):
    user, _ = User(domain, "vera", "office"), User(domain, "veit")
    domain.dc.run("sh", "-c", "head -c 12M /dev/urandom >/var/tmp/medium")
    assert user.may("put /var/tmp/medium m; del m", "Data") and user.may("put /var/tmp/medium vera/m", "Home")
    configure(disk, shares=[OFFICE, DATA | {"quota_gb": 0.01}], home_quota_gb=0.01)
    tick(disk)
    domain.dc.run("samba-tool", "user", "rename", "vera", "--samaccountname=vroni", "--upn=vroni@ad.test.example")
    assert disk.account("sync", revocations={}) == {} and "not updated" not in disk.condition()["warning"]
    user = User(domain, "vroni", password=user.password)
    assert user.may('ls "Recycle Bin/vroni/m"', "Data") and not user.may("put /var/tmp/medium n", "Data")
    leaver, heir = (domain.dc.account("find", name=name)["id"] for name in ("vroni", "veit"))
    entries = {"vroni": {"at": 1, "disabled": True, "id": leaver, "retired": 1, "heir": heir}}
    assert "raise home_quota_gb" in disk.account("sync", revocations=entries)["deferred"]
    configure(disk, shares=[OFFICE, DATA], home_quota_gb=None)
    assert disk.account("sync", revocations=entries) == {} and disk.path("/srv/disk2/home/veit/from-vroni/m").exists()


@pytest.mark.slow
def test_versions_give_way_on_a_full_disk_and_say_so(disk):
    wait_for(lambda: not any(disk.path("/srv/disk2").glob(".quota-snapshots/*")), "the earlier quotas' snapshots", 30)
    disk.run("sh", "-ec", "btrfs subvolume sync /srv/disk2; btrfs filesystem sync /srv/disk2")
    # One allocation, because df can lag behind a series of them.
    disk.run("sh", "-ec", "cd /srv/disk2/shares/data; mkdir big; "
             "fallocate -l $(($(df --output=avail . | tail -1) - 70000))K big/file; btrfs filesystem sync .")
    tick(disk)
    assert len(list(disk.path("/srv/disk2/versions/shares/data").iterdir())) == 1
    disk.run("btrfs", "subvolume", "snapshot", "-r", "/srv/disk2/shares/data",
             "/srv/disk2/versions/shares/data/" + time.strftime("@GMT-%Y.%m.%d-%H.%M.%S", time.gmtime(1e9 + DAY)))
    configure(disk, versions_days=36500)
    disk.run("rm", "-r", "/srv/disk2/shares/data/big")
    tick(disk)
    assert int(disk.run("df", "--output=avail", "/srv/disk2").stdout.split()[1]) > 100000
    assert "ran short of space" in disk.condition()["warning"]

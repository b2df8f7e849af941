# SPDX-License-Identifier: GPL-3.0-or-later
"""`richtfest drive import` on a real node, from a Samba server in another domain and from a NAS."""

import functools
import os
import subprocess

import pytest

from richtfest_lab.benches.container import ip, wait_for
from richtfest_lab.guests.data_disk import attach_disk
from richtfest_lab.guests.domain import Domain
from richtfest_lab.guests.managed import Manager
from richtfest_lab.guests.old_server import PASSWORD, old_server
from richtfest_lab.suite import LOGS

pytestmark = [pytest.mark.core, pytest.mark.slow]
FILES = int(os.environ.get("RF_IMPORT_FILES", "20000"))
OLD_STAFF = {"anna": ["staff", "Personal"], "ben": ["staff"], "c.mueller": ["staff", "Azubis"], "dora": ["staff"],
             "gone": ["staff", "Externe"]}
STAFF = {"anna": "office,personal", "ben": "office", "clara": "office,azubis", "dora": "office"}
OLD_NAMES = {"clara": "c.mueller"}
MAP = "# old = new\r\nstaff = office\r\nc.mueller;clara\r\n"
DRIVES = ("Firma", "Second", "Closed", "Nas", "Small", "Shared", "Resume", "Moves", "Used", "Both", "Parts")
DEEP = "Projekte/" + "/".join(f"Ebene {number} mit einem sehr langen Namen für Übersicht" for number in range(8))
STAFF_MAY, READERS = "OLD\\staff:ALLOWED/OI|CI/CHANGE", "OLD\\staff:ALLOWED/OI|CI/READ"


@pytest.fixture(scope="module")
def domain():
    with Domain(os.path.join(LOGS, "drive-import")) as made:
        yield made.found()


class Site:
    """The new side, and the commands of its admin."""

    def __init__(self, domain, program):
        self.node = Manager(domain, program)
        shares = [{"name": name, "write": ["office"], "disk": 1 if name == "Nas" else 2} for name in DRIVES]
        shares[DRIVES.index("Small")]["quota_gb"] = 0.005
        self.files = domain.add("files", "file-server", group=None, shares=shares, home=True, home_disk=2,
                                recycle_days=30, versions_days=30)
        attach_disk(domain, self.files, 2, 4 << 30)
        self.files.provision()
        self.files.run("systemctl", "stop", "richtfest-shares.timer")
        del shares[DRIVES.index("Small")]["quota_gb"]  # a profile has whole numbers
        self.node.adopt(self.files)
        self.address = self.files.description["address"]
        for group in ("personal", "azubis"):
            self.node.run("group", "add", group)
        self.passwords = {name: self.node.json("user", "add", name, "--groups", groups)["password"]
                          for name, groups in (STAFF | {"boss": "Domain Admins"}).items()}
        self.node.node.path("/run/map.txt").write_text(MAP, "utf-16")

    def words(self, old, source, target, *options):
        return "drive", "import", "--user", old.admin, *options, f"//{old.address}/{source}", target

    def copy(self, old, source, target, *options, status=0):
        return self.node.json(*self.words(old, source, target, "--map=/run/map.txt", *options), input=PASSWORD,
                              status=status)

    def access(self, old, drive, user, paths, details=False):
        return old.inspect(f"//{self.address}/{drive}", f"AD\\{user}", self.passwords[user], paths, details)

    def readers(self, old, drive, path):
        return [user for user in STAFF if self.access(old, drive, user, [path])[path]]

    def smbclient(self, old, drive, user, commands):
        return old.run("smbclient", f"//{self.address}/{drive}", "-U", f"AD\\{user}", "-c", commands, check=False,
                       PASSWD=self.passwords[user]).stdout

    def restrict(self, old, drive, path):
        """As the manual says."""
        for words in (["-I", "remove"], ["--propagate-inheritance", "--set", "ACL:AD\\personal:ALLOWED/OI|CI/CHANGE"],
                      ["-I", "copy"]):
            old.run("smbcacls", f"//{self.address}/{drive}", path, "-U", "AD\\boss", *words,
                    PASSWD=self.passwords["boss"])

    def folder(self, drive):
        return self.files.path(f"/srv/disk2/shares/{drive.lower()}")


@pytest.fixture(scope="module")
def site(domain, program):
    return Site(domain, program)


@pytest.fixture(scope="module")
def old(domain):
    server = old_server(domain, "fs01", domain.folder, "10.20.0.200")
    server.plug_in(domain.dc.network, "lan")
    server.found_domain(OLD_STAFF)
    server.add_share("Chefs")  # its RPC service does not know shares that are added while it runs
    return server


@pytest.fixture(scope="module")
def nas(domain):
    server = old_server(domain, "nas", domain.folder, "10.20.0.201")
    server.plug_in(domain.dc.network, "lan")
    server.become_nas({name: [group.lower() for group in groups] for name, groups in OLD_STAFF.items()})
    return server


def found(report, kind):
    """{PATH: MESSAGE}"""
    return {path: one["message"] for one in report["findings"] if one["kind"] == kind for path in one["paths"]}


def before_and_after(site, old, share, drive, paths):
    domain = old.admin.partition("\\")[0]
    return ({user: old.inspect(f"//{old.address}/{share}", f"{domain}\\{OLD_NAMES.get(user, user)}", PASSWORD, paths)
             for user in STAFF}, {user: site.access(old, drive, user, paths) for user in STAFF})


def new_share(old, name, commands):
    folder = old.add_share(name)
    old.restrict(name, "", STAFF_MAY)
    old.smbclient(name, commands)
    old.run("find", f"/srv/{name}", "-exec", "touch", "-d", "2020-01-01", "{}", "+")
    return folder


def fingerprint(old, share):
    return old.run("find", f"/srv/{share}", "-printf", "%p %s %T@ %C@\n").stdout


def test_a_share_arrives_whole_and_each_user_opens_what_she_could(site, old):
    new_share(old, "Daten", "mkdir Archiv; mkdir Persönal; mkdir Preise; mkdir Vorlagen; mkdir Leer; " + "; ".join(
        f'mkdir "{"/".join(DEEP.split("/")[:depth])}"' for depth in range(1, 10)))
    old.restrict("Daten", "Persönal", "OLD\\Personal:ALLOWED/OI|CI/CHANGE")
    old.restrict("Daten", "Vorlagen", READERS, "OLD\\dora:ALLOWED/OI|CI/CHANGE")
    old.set_acl("Daten", "Preise", "OLD\\Azubis:DENIED/OI|CI/FULL", verb="--add")
    old.run("sh", "-c", "head -c 9M /dev/urandom >/run/large; head -c 3000 /dev/urandom >/run/fork; : >/run/empty")
    old.smbclient("Daten", "; ".join([
        *(f'put /etc/hosts "{path}"' for path in (
            "Persönal/Kündigung.txt", "Preise/Einkauf.xlsx", "Vorlagen/Brief 100%.dotx", f"{DEEP}/Größe ☃.txt",
            "Kasse.mdb", "nur Ben.txt", "versteckt.ini", "Download.exe", "Bild.psd")),
        "put /run/large Video.mp4", "put /run/empty leer.txt", "put /etc/os-release Download.exe:Zone.Identifier",
        "put /etc/hosts Archiv:Notiz", "put /run/fork Bild.psd:AFP_Resource", "setmode versteckt.ini +hsr",
        "utimes Kasse.mdb 2001:02:03-04:05:06 -1 2011:12:13-14:15:16 -1"]))
    old.smbclient("Daten", "put /etc/hosts Anna.txt; mkdir Persönal/Akten; put /etc/hosts Persönal/Akten/a", "anna")
    old.run("smbcacls", f"//{old.address}/Daten", "nur Ben.txt", "-U", old.admin, "--set",
            "ACL:OLD\\ben:ALLOWED/0/CHANGE,ACL:OLD\\Domain Admins:ALLOWED/0/FULL", PASSWD=PASSWORD)
    special = old.paths("Daten")
    old.upload("Daten", "Archiv", FILES // 2)
    old.upload("Daten", "Persönal", FILES // 2, seed=2)
    paths, untouched = old.paths("Daten"), fingerprint(old, "Daten")
    with old.opened("Daten", "Kasse.mdb"):
        first = site.copy(old, "Daten", "Firma", status=3)
    assert first["files"] > FILES and first["copied"] == first["files"] - 1
    assert found(first, "failed") == {"Kasse.mdb": "locked: a program has it open"}
    assert "import into Firma is incomplete" in site.files.condition()["warning"]
    second = site.copy(old, "Daten", "Firma")
    assert second["copied"] == 1 and fingerprint(old, "Daten") == untouched
    assert [one["paths"] for one in second["findings"]] == [["Persönal", "Preise", "Vorlagen", "nur Ben.txt"]]
    assert {"old": "OLD\\Personal", "new": "personal"}.items() <= next(
        row for row in second["accounts"] if "Personal" in row["old"]).items()
    site.files.program("files-upkeep")
    assert not site.files.condition()["warning"]
    streams = ["Download.exe:Zone.Identifier", "Archiv:Notiz", "Bild.psd:AFP_Resource"]
    ours = site.access(old, "Firma", "boss", paths + streams, True)
    theirs = old.inspect(f"//{old.address}/Daten", old.admin, PASSWORD, paths + streams, True)
    assert all(theirs.values()) and [path for path in paths if ours[path] != theirs[path]] == []
    assert [ours[name][0] for name in streams] == [theirs[name][0] for name in streams]
    before, after = before_and_after(site, old, "Daten", "Firma", [*special, *paths[::40]])
    assert after == before
    assert [before[user]["Persönal/Akten/a"] for user in ("anna", "ben")] == [["read", "write"], []]
    assert (before["clara"]["Preise/Einkauf.xlsx"], before["ben"]["Vorlagen/Brief 100%.dotx"]) == ([], ["read"])
    site.smbclient(old, "Firma", "anna", "put /etc/hosts Persönal/neu.txt")
    assert site.readers(old, "Firma", "Persönal/neu.txt") == ["anna"]
    assert site.copy(old, "Daten", "Firma", "--full")["updated"] == 0
    for machine in (site.files, site.node.node):
        assert machine.run("grep", "-rlF", PASSWORD, "/run", "/var/lib/richtfest", "/var/log", "/tmp", "-D", "skip",
                           "-s", check=False).stdout == ""


def test_a_second_run_brings_the_changes_and_overwrites_nothing_of_ours(site, old):
    names = ("same", "changed", "deleted", "ours", "both", "saved", "moved", "single", "Case", "Later/a")
    new_share(old, "Zwei", "mkdir Later; mkdir Gone; put /etc/hosts Gone/a; " + "; ".join(
        f"put /etc/hosts {name}" for name in names))
    site.copy(old, "Zwei", "Second")
    site.smbclient(old, "Second", "ben", "put /etc/passwd ours; put /etc/passwd both; put /etc/passwd new; "
                   "put /etc/passwd s.tmp; del saved; rename s.tmp saved")
    old.restrict("Zwei", "Later", "OLD\\Personal:ALLOWED/OI|CI/CHANGE")
    old.smbclient("Zwei", "put /etc/group changed; put /etc/group both; put /etc/group new; del deleted; deltree Gone; "
                  "rename moved Later/moved; rename Case CASE")
    old.run("smbcacls", f"//{old.address}/Zwei", "single", "-U", old.admin, "--add", "ACL:OLD\\ben:DENIED/0/FULL",
            PASSWD=PASSWORD)
    state = site.files.run("find", "/srv/disk2/shares/second", "-printf", "%p %C@\n").stdout
    assert site.copy(old, "Zwei", "Second", "--dry-run")["copied"] == 4
    assert site.files.run("find", "/srv/disk2/shares/second", "-printf", "%p %C@\n").stdout == state
    for _ in ("changes", "again"):
        report = site.copy(old, "Zwei", "Second")
        assert set(found(report, "kept")) == {"ours", "both", "saved", "new"}
        texts = {path.name: path.read_text() for path in site.folder("Second").iterdir() if path.is_file()}
        assert texts == {name: old.path(f"/etc/{source}").read_text() for source, group in {
            "hosts": ("same", "single", "CASE"), "passwd": ("ours", "both", "saved", "new"),
            "group": ("changed", "both (old server)", "new (old server)")}.items() for name in group}
    assert report["copied"] == 0 and not (site.folder("Second") / "Gone").exists()
    assert (site.folder("Second") / "Recycle Bin/(deleted on the old server)/Gone/a").exists()
    assert site.copy(old, "Zwei", "Second", "--full")["updated"] == 1
    before, after = before_and_after(site, old, "Zwei", "Second", ["Later/a", "Later/moved", "moved", "single"])
    assert after == before and after["ben"] == dict.fromkeys(after["ben"], [])
    site.files.run("sh", "-ec", "cd /srv/disk2/shares/second; touch -r same /run/t; : >same; touch -r /run/t same")
    assert "same" in found(site.copy(old, "Zwei", "Second"), "kept")  # a program may keep a file's time
    site.files.run("find", "/var/lib/richtfest/import", "-name", "history*", "-delete")
    assert "same" not in found(site.copy(old, "Zwei", "Second"), "kept")  # after a power cut in the first run
    assert (site.folder("Second") / "same").read_text() == old.path("/etc/hosts").read_text()
    old.run("smbcacls", f"//{old.address}/Zwei", "ours", "-U", old.admin, "--add", "ACL:OLD\\ben:DENIED/0/FULL",
            PASSWD=PASSWORD)
    old.smbclient("Zwei", "put /etc/passwd same")
    with old.opened("Second", "same", site.files, "AD\\ben", site.passwords["ben"]):
        assert "open on the new drive" in found(site.copy(old, "Zwei", "Second", status=3), "failed")["same"]
    assert site.copy(old, "Zwei", "Second")["copied"] == 1 and "ben" not in site.readers(old, "Second", "ours")


def test_a_move_into_a_restricted_folder_leaves_no_open_copy(site, old):
    new_share(old, "Umzug", "mkdir HR; mkdir Lohn; mkdir Chef; mkdir Alt; " + "; ".join(
        f"put /etc/hosts {name}" for name in ("Lohn/a", "Chef/a", "Alt/a", "brief", "keep")))
    old.restrict("Umzug", "HR", "OLD\\Personal:ALLOWED/OI|CI/CHANGE")
    site.copy(old, "Umzug", "Moves")
    site.files.program("files-upkeep")
    version = max(os.listdir(site.files.path("/srv/disk2/versions/shares/moves")))
    old.smbclient("Umzug", "rename Lohn HR/Lohn")
    site.smbclient(old, "Moves", "anna", "rename Chef HR/Chef; rename brief HR/brief")
    report = site.copy(old, "Umzug", "Moves")
    assert (report["copied"], report["moved"], report["removed"]) == (0, 1, 0)
    assert found(report, "kept").keys() == {"Chef", "brief"}
    site.files.program("files-upkeep")
    for path in ("HR/Lohn/a", "HR/Chef/a", "HR/brief"):
        assert site.readers(old, "Moves", path) == ["anna"]
    for path in ("Lohn/a", "Chef/a", "brief", "keep"):
        assert ("localhost" in site.smbclient(old, "Moves", "ben", f"get {version}/{path} -")) == (path == "keep")
    assert not site.files.condition()["warning"]
    assert site.copy(old, "Umzug", "Moves", "--restore-deleted")["copied"] == 2
    for there_and_back in ("rename Alt Neu", "rename Neu Alt"):
        old.smbclient("Umzug", there_and_back)
        with old.opened("Umzug", "keep"):
            assert site.copy(old, "Umzug", "Moves", status=3)["moved"] == 1
    assert not site.copy(old, "Umzug", "Moves")["copied"] and (site.folder("Moves") / "Alt/a").exists()


def test_renames_on_the_old_server_respect_what_was_done_here(site, old):
    new_share(old, "Beide", "mkdir P; mkdir P/A; mkdir P/B; mkdir Lohn; mkdir Akten; mkdir X; mkdir HR; " + "; ".join(
        f"put /etc/hosts {name}" for name in ("P/A/IM1", "P/B/IM1", "Lohn/a", "Akten/e", "saved", "X/a")))
    old.run("sh", "-ec", "cd /srv/Beide/P; printf x | dd of=B/IM1 conv=notrunc; touch -r A/IM1 B/IM1")
    site.copy(old, "Beide", "Both")
    site.restrict(old, "Both", "Lohn")
    site.smbclient(old, "Both", "ben", "put /etc/passwd Akten/e; del saved; put /etc/passwd saved; rename X/a HR/a")
    old.smbclient("Beide", "rename P Q; rename Lohn Lohn2026; rename Akten HR/Akten; rename saved HR/saved")
    report = site.copy(old, "Beide", "Both", "--exclude=/X")
    assert [(site.folder("Both") / f"Q/{name}/IM1").read_text()[0] for name in "AB"] == ["1", "x"]
    assert site.readers(old, "Both", "Lohn2026/a") == ["anna"]
    assert "set its permissions" in found(report, "lost")["Lohn"]
    assert all("but changed here" in found(report, "kept")[path] for path in ("Akten/e", "saved"))
    assert not site.copy(old, "Beide/X", "Both/X")["copied"] and not site.copy(old, "Beide", "Both")["copied"]


def test_no_restriction_or_file_is_lost_without_a_word(site, old):
    new_share(old, "Teile", "mkdir X; mkdir L; mkdir HR; " + "; ".join(
        f"put /etc/hosts {name}" for name in ("X/a", "L/e", "f", "v")))
    for source, target, *options in (("Teile", "Parts", "--exclude=/X"), ("Teile/X", "Parts/X")):
        site.copy(old, source, target, *options)
    old.smbclient("Teile", "put /etc/group v")
    site.copy(old, "Teile", "Parts")
    site.restrict(old, "Parts", "L")
    old.run("smbcacls", f"//{site.address}/Parts", "f", "-U", "AD\\boss", "--set", "ACL:AD\\personal:ALLOWED/0/FULL",
            PASSWD=site.passwords["boss"])
    site.smbclient(old, "Parts", "anna", "put /etc/passwd L/e; rename X HR/X")
    old.smbclient("Teile", "rename L N; rename f g; del v")
    report = site.copy(old, "Teile", "Parts")
    assert all("set its permissions again" in found(report, "lost")[path] for path in ("L", "f"))
    assert not (site.folder("Parts") / "X").exists()
    old.smbclient("Teile", "put /etc/hosts v")
    old.run("touch", "-d", "2020-01-01", "/srv/Teile/v")  # its first version, from a backup
    assert site.copy(old, "Teile", "Parts")["copied"] == 1


def test_a_drive_that_is_in_use_keeps_its_permissions(site, old):
    new_share(old, "Neu", "put /etc/hosts theirs")
    new_share(old, "Andere", "put /etc/hosts other")
    old.run("smbcacls", f"//{old.address}/Neu", "", "-U", old.admin, "--set",
            "ACL:OLD\\staff:ALLOWED/0/READ,ACL:OLD\\Domain Admins:ALLOWED/OI|CI/FULL", PASSWD=PASSWORD)
    site.smbclient(old, "Used", "ben", "put /etc/hosts ours")
    assert "keeps the permissions" in found(site.copy(old, "Neu", "Used"), "kept")["."]
    site.files.program("files-upkeep")
    assert site.readers(old, "Used", "ours") == site.readers(old, "Used", "theirs") == list(STAFF)
    assert "another source" in site.copy(old, "Andere", "Used", status=2)["error"]


def test_what_cannot_be_mapped_is_closed_until_it_can(domain, site, old):
    new_share(old, "Offen", "mkdir Extern; mkdir Intern; mkdir Own; put /etc/hosts Extern/a; put /etc/hosts Intern/a")
    old.restrict("Offen", "Extern", "OLD\\Externe:ALLOWED/OI|CI/CHANGE")
    old.set_acl("Offen", "Intern", "OLD\\Externe:DENIED/OI|CI/FULL", verb="--add")
    readers = functools.partial(site.readers, old, "Closed")
    for options in (["--dry-run"], []):
        closed = found(site.copy(old, "Offen", "Closed", *options), "closed")
        assert "OLD\\Externe had access" in closed["Extern"] and "OLD\\Externe was denied" in closed["Intern"]
    site.files.program("files-upkeep")
    assert readers("Extern/a") == readers("Intern/a") == []
    assert "Extern: OLD\\Externe had access" in site.node.run("drive", "status", "--all")
    site.node.run("group", "add", "externe", "dora")
    site.node.run("user", "add", "stb", "--groups=externe")
    site.restrict(old, "Closed", "Own")
    old.smbclient("Offen", "put /etc/hosts Own/new")
    report = site.node.json(*site.words(old, "Offen", "closed"), input=PASSWORD)
    assert "apply too" in report["notes"][0] and report["updated"] == 4
    assert "stb had access, but the drive's groups" in found(report, "closed")["."]
    assert list(map(readers, ("Extern/a", "Intern/a", "Own/new"))) == [["dora"], ["anna", "ben", "clara"], ["anna"]]
    domain.dc.run("kinit", "-c", "/run/dora", "dora", input=site.passwords["dora"])
    site.node.run("group", "remove", "externe", "dora")
    assert "ACCESS_DENIED" in domain.dc.run("smbclient", "//files.ad.test.example/Closed", "-N", "-c", "get Extern/a -",
                                            "--use-krb5-ccache=/run/dora", check=False).stdout


def test_the_modes_of_a_nas_keep_their_effect(site, nas):
    top = nas.add_share("public")
    nas.run("sh", "-ec", "cd /srv/public; mkdir -m 770 hr; mkdir -m 700 ben; mkdir hr/sub '#recycle' 'Recycle Bin'; "
            "for f in a hr/a hr/sub/a ben/a 'Recycle Bin/a' '#recycle/a'; do echo text >\"$f\"; done; chmod 775 .; "
            "chown -R anna:staff .; chgrp personal hr; chown -R ben ben; chmod 664 a hr/a; echo b >A; "
            "install -m 664 a filed; chown ben:staff filed; "
            "mkdir -m 775 team team/2023; install -m 664 a team/2023/a; chown -R ben:staff team; touch '12:30.pdf'")
    (top / "big").write_text("text")
    nas.run("python3", "-c", "import os; os.setxattr('/srv/public/big', 'user.DosStream.x:$DATA', bytes(3700))")
    report = site.copy(nas, "public", "Nas")
    assert found(report, "skipped").keys() == {"#recycle"} and "'x' is too large" in found(report, "lost")["big"]
    site.files.program("files-upkeep")
    before, after = before_and_after(site, nas, "public", "Nas", ["a", "A", "hr", "hr/a", "hr/sub/a", "ben/a"])
    assert after == before and before["ben"]["hr/sub/a"] == [] and before["ben"]["a"] == ["read", "write"]
    assert {"a", "A", "Recycle Bin (old server)"} <= set(os.listdir(site.files.path("/srv/shares/nas")))
    site.smbclient(nas, "Nas", "anna", "put /etc/hosts hr/sub/new")
    assert site.readers(nas, "Nas", "hr/sub/new") == ["anna"]
    assert any("substitute" in message for message in found(report, "lost").values())
    site.restrict(nas, "Nas", "team")
    site.smbclient(nas, "Nas", "anna", "rename filed hr/filed")
    site.files.program("files-upkeep")
    assert [site.access(nas, "Nas", user, ["hr/filed"])["hr/filed"] for user in ("anna", "dora")] == [
        ["read", "write"], []]
    assert site.readers(nas, "Nas", "team/2023/a") == ["anna"]
    nas.run("chmod", "700", "/srv/public/team")
    nas.path("/etc/samba/smb.conf").write_text(nas.path("/etc/samba/smb.conf").read_text() + "hide unreadable = yes\n")
    hidden = site.node.json("drive", "import", "--user=anna", f"//{nas.address}/public", "Nas", input=PASSWORD,
                            status=3)
    assert found(hidden, "failed").keys() == {"ben", "team"} and not hidden["removed"]
    assert "may hide folders" in hidden["notes"][-1]
    site.node.run("drive", "cancel")
    assert not site.files.condition()["warning"]


def test_each_home_goes_to_its_user_and_a_leavers_stays_closed(site, old):
    old.add_share("Users")
    old.restrict("Users", "", "OLD\\staff:ALLOWED/0/READ")
    for folder, user in {"Anna": "anna", "c.mueller": "c.mueller", "gone": "gone", "dora": "gone"}.items():
        old.smbclient("Users", f"mkdir {folder}")
        old.restrict("Users", folder, f"OLD\\{user}:ALLOWED/OI|CI/FULL")
        old.smbclient("Users", f"mkdir {folder}/Briefe; put /etc/hosts {folder}/Briefe/{user}.txt")
    quotas = site.copy(old, "Users", "Home", "--dry-run")["quotas"]
    assert [one["name"] for one in quotas] == ["/srv/disk2/home/.imported", "Home/anna", "Home/clara"]
    assert found(site.copy(old, "Users", "Home"), "closed").keys() == {"gone", "dora"}
    paths = ["anna/Briefe/anna.txt", "clara/Briefe/c.mueller.txt", "dora/Briefe/gone.txt",
             ".imported/users/gone/Briefe/gone.txt"]
    assert site.files.path(f"/srv/disk2/home/{paths[3]}").exists()
    for user, own in (("anna", paths[:1]), ("clara", paths[1:2]), ("dora", [])):
        assert [path for path, rights in site.access(old, "Home", user, paths).items() if "write" in rights] == own
    site.node.run("user", "rename", "anna", "anna.neu")
    site.node.run("user", "add", "anna")
    old.smbclient("Users", "put /etc/hosts Anna/late.txt")
    assert site.copy(old, "Users", "Home")["copied"] == 1
    assert site.files.path("/srv/disk2/home/anna.neu/late.txt").exists()
    site.node.run("user", "retire", "anna")
    site.node.run("user", "rename", "anna.neu", "anna")
    site.node.node.path("/run/homes.txt").write_text("dora = dora\nOLD\\gone = anna\n")
    report = site.node.json(*site.words(old, "Users", "Home", "--map=/run/homes.txt"), input=PASSWORD)
    assert {one["old"]: one["new"] for one in report["homes"]} == {
        "Anna": "Home/anna", "c.mueller": "Home/clara", "dora": "Home/dora"}
    assert "several folders for anna" in found(report, "closed")["gone"] and not report["removed"]
    assert site.access(old, "Home", "dora", paths[2:3])[paths[2]]
    assert site.files.path("/srv/disk2/home/.imported/users/dora/Briefe/gone.txt").exists()
    site.copy(old, "Users/gone", "home/Ben/Nachlass")
    assert "localhost" in site.smbclient(old, "Home", "ben", "get ben/Nachlass/Briefe/gone.txt -")
    site.node.run("user", "add", "emil")
    old.smbclient("Users", "mkdir emil")
    site.node.node.path("/run/homes.txt").write_text("emil = emil\n")
    site.node.json(*site.words(old, "Users", "Home", "--map=/run/homes.txt"), input=PASSWORD)
    site.node.run("user", "retire", "emil")
    site.node.node.path("/run/drive.txt").write_text("gone = ben\n")
    site.node.json(*site.words(old, "Users/gone", "Firma/Gone", "--map=/run/drive.txt"), input=PASSWORD)
    report = site.copy(old, "Users", "Home")
    assert "retired as emil." in found(report, "closed")["emil"] and "gone" in found(report, "closed")
    assert "still in Home/emil." in found(report, "kept")["emil"]
    site.node.node.path("/run/homes.txt").write_text("OLD\\dora = -\n")
    report = site.node.json(*site.words(old, "Users", "Home", "--map=/run/homes.txt"), input=PASSWORD)
    assert "dora" not in [one["old"] for one in report["homes"]]


def test_a_dry_run_names_the_quota_and_a_full_one_stops_the_import(site, old):
    old.run("sh", "-c", "head -c 9M /dev/urandom >/run/large")
    new_share(old, "Viel", "put /etc/hosts a; put /run/large z.iso")
    output = site.node.run(*site.words(old, "Viel", "Small", "--dry-run"), input=PASSWORD, status=3)
    assert "Quota needed for Small: 9.4" in output and "the quota is too small" in output
    assert not site.files.condition()["warning"]
    assert "quota of Small is full" in site.copy(old, "Viel", "Small", status=3)["error"]
    assert "z.iso" not in os.listdir(site.folder("Small")) and "incomplete" in site.files.condition()["warning"]
    assert found(site.copy(old, "Viel", "Small", "--exclude=*.ISO"), "skipped").keys() == {"z.iso"}
    assert "incomplete" not in (site.files.condition()["warning"] or "")


def test_an_import_leaves_the_space_that_the_versions_need(site, old):
    new_share(old, "Platte", "put /etc/hosts a; put /etc/hosts z.vhdx")
    space = os.statvfs(site.folder("Shared"))
    old.run("truncate", f"--size={space.f_bavail * space.f_frsize - 10**8}", "/srv/Platte/z.vhdx")
    assert "the disk is too small" in found(site.copy(old, "Platte", "Firma/Platte", "--dry-run", status=3),
                                            "failed").values()
    assert "is nearly full" in site.copy(old, "Platte", "Firma/Platte", status=3)["error"]
    assert os.listdir(site.folder("Firma") / "Platte") == ["a"]
    site.node.run("drive", "cancel")


def test_a_drive_may_not_admit_more_than_the_old_share(site, old):
    old.smbclient("Chefs", "put /etc/hosts a")
    sids = [old.run("wbinfo", "--name-to-sid", name).stdout.split()[0] for name in ("Personal", "Domain Admins")]
    old.run("sharesec", "Chefs", "--replace", ",".join(f"{sid}:ALLOWED/0/FULL" for sid in sids))
    assert "ben, clara, dora may open Shared" in site.copy(old, "Chefs", "Shared", status=2)["error"]
    assert site.copy(old, "Chefs", "Shared", "--ignore-share-permissions")["copied"] == 1
    old.run("sharesec", "Chefs", "--replace", "S-1-1-0:ALLOWED/0/READ")  # for the evening of the switch
    assert site.copy(old, "Chefs", "Shared")["state"] == "done"


def test_mistakes_are_explained_and_change_nothing(site, old):
    new_share(old, "Eins", "put /etc/hosts a")
    old.add_share("Leer")
    site.node.node.path("/run/wrong.txt").write_text("staff = nobody-here\n")
    for (source, target, *options), message in {
            ("None", "Shared"): "no such share", ("Leer", "Shared"): "is empty", ("Eins", "None"): "has no drive",
            ("Eins", "Home/none"): "no user", ("Eins", "Shared/x/y"): "Shared/x is not a folder",
            ("Eins", "Shared", "--map=/run/wrong.txt"): "line 1 of the map file"}.items():
        assert message in site.node.run(*site.words(old, source, target, *options), input=PASSWORD, status=2)
    assert "password is wrong" in site.node.run(*site.words(old, "Eins", "Shared"), input="wrong", status=2)
    assert "incomplete" not in (site.files.condition()["warning"] or "")


@pytest.mark.parametrize("how", ["kill", "network", "silence", "cancel"])
def test_an_interrupted_import_warns_and_resumes(domain, site, old, how):
    if not old.path("/srv/Lang").exists():
        new_share(old, "Lang", "mkdir Archiv")
        old.upload("Lang", "Archiv", 300)
        site.files.run("sed", "-i", "s/^TIMEOUT_MS = .*/TIMEOUT_MS = 8000/", "/usr/lib/richtfest/import_source.py")
    shape = ["tc", "-n", domain.dc.network, "qdisc"]
    subprocess.run([*shape, "add", "dev", "files", "root", "tbf", "rate", "2mbit", "burst", "32k", "latency", "1s"],
                   check=True)
    command = site.node.spawn(*site.words(old, "Lang", f"Resume/{how}", "--map=/run/map.txt"))
    command.stdin.write(PASSWORD + "\n")
    command.stdin.flush()
    wait_for(lambda: len(list(site.folder("Resume").glob(f"{how}/**/*.txt"))) > 10, "the first files", 60)
    assert site.node.json("drive", "status")["state"] == "running"
    assert "another import" in site.node.run(*site.words(old, "Lang", "Resume"), input=PASSWORD, status=64)
    if how == "kill":
        assert "files is importing files" in site.node.run("reboot", status=2)
        site.files.run("systemctl", "kill", "--signal=KILL", "richtfest-import.scope")
    elif how == "network":
        old.run("smbcontrol", "smbd", "kill-client-ip", site.address)
    elif how == "silence":
        ip("-n", old.network, "link", "set", "lan", "down")
        wait_for(lambda: command.poll() is not None, "the timeout", 60)
        ip("-n", old.network, "link", "set", "lan", "up")
        assert "connection to the old server was lost" in site.node.json("drive", "status", status=3)["error"]
    else:
        assert site.node.json("drive", "cancel")["stopped"]
    subprocess.run([*shape, "delete", "dev", "files", "root"], check=True)
    print(command.communicate()[0])
    assert command.returncode == 3 and ("incomplete" in (site.files.condition()["warning"] or "")) == (how != "cancel")
    site.files.program("files-upkeep")
    assert 0 < site.copy(old, "Lang", f"Resume/{how}")["copied"] < 290
    paths = old.paths("Lang")
    ours = site.access(old, "Resume", "ben", [f"{how}/{path}" for path in paths], True)
    assert list(ours.values()) == list(old.inspect(f"//{old.address}/Lang", old.admin, PASSWORD, paths, True).values())

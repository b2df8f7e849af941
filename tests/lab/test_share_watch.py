# SPDX-License-Identifier: GPL-3.0-or-later
"""Restricted folders in previous versions, deletions at a full quota and groups that a user has left, with smbclient in
containers."""

import os
import re

import pytest
from test_drives import User
from test_shares import DATA, OFFICE, cacls, configure, save, tick

from richtfest_lab.benches.container import wait_for
from richtfest_lab.guests.data_disk import attach_disk
from richtfest_lab.guests.domain import Domain
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.core
WATCH = "richtfest-share-watch"
SHARES = [OFFICE, DATA, DATA | {"name": "Small", "quota_gb": 0.02}]
HR_ONLY = r"ACL:AD\hr:ALLOWED/OI|CI/CHANGE,ACL:S-1-3-4:ALLOWED/OI|CI/0x20000"


@pytest.fixture(scope="module")
def domain():
    with Domain(os.path.join(LOGS, "share-watch")) as made:
        yield made.found()


@pytest.fixture(scope="module")
def files(domain):
    guest = domain.add("files", "file-server", group=None, shares=SHARES, home=True, home_disk=2, home_quota_gb=0.02,
                       recycle_days=30, versions_days=30)
    attach_disk(domain, guest, 2, 1 << 30)
    guest.provision()
    del guest.description["security-credentials"]["directory_join"]
    guest.run("systemctl", "stop", "richtfest-shares.timer")
    return guest


@pytest.fixture(scope="module")
def staff(domain, files):
    domain.dc.run("samba-tool", "group", "add", "hr")
    users = User(domain, "hilde", "office", "hr"), User(domain, "ben", "office"), User(domain, "boss", "Domain Admins")
    files.program("files-account", "follow")
    return users


def take_version(files, share="data"):
    tick(files, 1)  # an hourly run may have taken a version in this second
    return max(os.listdir(files.path(f"/srv/disk2/versions/shares/{share}")))


def restrict(admin, path, acl=HR_ONLY, share="Data"):
    """As the manual says."""
    assert cacls(admin, path, "-I", "remove", share=share)
    assert cacls(admin, path, "--propagate-inheritance", "--set", acl, share=share)
    assert cacls(admin, path, "-I", "copy", share=share)


def reads(user, path, share="Data"):
    return user.may(f'get "{path}" -', share)


def soon(condition, what):
    wait_for(condition, what, 20, 0.3)


def test_a_restriction_closes_the_previous_versions_until_it_is_lifted(files, staff):
    hilde, ben, boss = staff
    assert ben.may("mkdir Persönal; mkdir Persönal/Sub; put /etc/hosts Persönal/a; put /etc/hosts Persönal/gone; "
                   "put /etc/hosts Persönal/Sub/b; put /etc/hosts open", "Data")
    older = take_version(files)
    assert ben.may("del Persönal/gone; rename Persönal HR", "Data")
    newer = take_version(files)
    paths = [f"{older}/Persönal/a", f"{older}/Persönal/gone", f"{newer}/HR/a"]
    inner = [f"{older}/Persönal/Sub/b", f"{newer}/HR/Sub/b"]
    assert all(reads(ben, path) for path in paths + inner)
    restrict(boss, "HR")
    assert cacls(boss, "HR/Sub", "-I", "copy", share="Data")
    soon(lambda: not any(reads(ben, path) for path in paths + inner), "the closed versions")
    soon(lambda: all(reads(hilde, path) for path in paths + inner), "the group's versions")
    assert reads(boss, paths[0]) and reads(ben, f"{older}/open") and not ben.may(f"ls {newer}/HR/*", "Data")
    assert cacls(boss, "HR", "--propagate-inheritance", "--add", "ACL:S-1-1-0:ALLOWED/OI|CI/CHANGE", share="Data")
    soon(lambda: all(reads(ben, path) for path in paths), "the opened versions")
    assert not any(reads(ben, path) for path in inner) and not files.condition()["warning"]
    soon(lambda: files.run("touch", f"/srv/disk2/versions/shares/data/{older}/x", check=False).returncode, "read-only")


def test_versions_follow_a_moved_file_and_ignore_a_reused_name(files, staff):
    hilde, ben, boss = staff
    assert boss.may("mkdir Closed; put /etc/hosts letter; mkdir Old; cd Old; put /etc/hosts a; put /etc/hosts b",
                    "Data")
    older = take_version(files)
    assert hilde.may("put /etc/hosts new.tmp; rename letter old.tmp; rename new.tmp letter; del old.tmp", "Data")
    newer = take_version(files)
    restrict(boss, "Closed")
    restrict(boss, "Old")
    soon(lambda: not reads(ben, f"{older}/Old/a") and reads(hilde, f"{older}/Old/a"), "the closed folder")
    assert boss.may("deltree Old", "Data") and ben.may("mkdir Old; put /etc/hosts Old/a", "Data")
    assert hilde.may("rename letter Closed/letter", "Data")
    soon(lambda: not reads(ben, f"{older}/letter") and not reads(ben, f"{newer}/letter"), "the closed file")
    files.program("files-upkeep")
    assert reads(hilde, f"{older}/letter") and not reads(ben, f"{older}/Old/a") and not reads(ben, f"{newer}/Old/b")


def test_a_folder_that_everyone_may_list_closes_its_deleted_files(files, staff):
    hilde, ben, boss = staff
    assert boss.may("mkdir Listed; put /etc/hosts Listed/kept; put /etc/hosts Listed/gone", "Data")
    paths = [f"{version}/Listed/{name}" for version in [take_version(files)] for name in ("kept", "gone")]
    assert boss.may("del Listed/gone", "Data")
    restrict(boss, "Listed", f"{HR_ONLY},ACL:S-1-1-0:ALLOWED/0/READ")
    soon(lambda: all(reads(hilde, path) and not reads(ben, path) for path in paths), "the closed files")
    assert cacls(boss, "Listed", "--propagate-inheritance", "--add", r"ACL:AD\ben:ALLOWED/OI|CI/READ", share="Data")
    soon(lambda: all(reads(ben, path) for path in paths), "the opened files")


def test_the_hourly_run_closes_versions_and_follows_a_denied_group(domain, files, staff):
    hilde, ben, boss = staff
    assert boss.may("mkdir Party; put /etc/hosts Party/gift", "Data")
    gift = f"{take_version(files)}/Party/gift"
    files.run("systemctl", "stop", WATCH)
    assert cacls(boss, "Party", "--add", r"ACL:AD\hr:DENIED/OI|CI/FULL", share="Data") and reads(hilde, gift)
    assert WATCH in files.condition()["warning"]
    files.program("files-upkeep")
    assert not reads(hilde, gift) and reads(ben, gift)
    newcomer = User(domain, "nora", "office", "hr")
    files.program("files-account", "follow")
    files.program("files-upkeep")
    assert not reads(newcomer, gift)
    files.run("systemctl", "start", WATCH)


@pytest.mark.slow
@pytest.mark.parametrize("journal", ["kept", "vacuumed"])
def test_the_service_catches_up_after_a_stop(files, staff, journal):
    _, ben, boss = staff
    cursor = files.path("/var/lib/richtfest/share-watch.cursor")
    before = cursor.read_text() if cursor.exists() else ""
    assert boss.may(f"mkdir {journal}; put /etc/hosts {journal}/a", "Data")
    path = f"{take_version(files)}/{journal}/a"
    soon(lambda: cursor.exists() and cursor.read_text() != before, "the stored position")
    files.run("systemctl", "stop", WATCH)
    if journal == "vacuumed":
        files.run("journalctl", "--rotate", "--vacuum-size=1")
    restrict(boss, journal)
    assert reads(ben, path)
    files.run("systemctl", "start", WATCH)
    soon(lambda: not reads(ben, path), "the closed version")


def fill(user, share, folder):
    """Until even a new folder is refused."""
    user.dc.run("sh", "-c", "head -c 21M /dev/urandom >/var/tmp/large; head -c 16K /dev/urandom >/var/tmp/small")
    assert not user.may(f"put /var/tmp/large {folder}large", share)
    for number in range(50):
        commands = (f"put /var/tmp/small {folder}s{number}-{one}; mkdir {folder}d{number}-{one}" for one in range(20))
        if "NT_STATUS_DISK_FULL making" in user.run("; ".join(commands), share):
            return
    pytest.fail("the quota refuses no folder")


def snapshots(files, name):
    return list(files.path("/srv/disk2/.quota-snapshots").glob(f"*/{name}"))


@pytest.mark.parametrize("share, folder, own_bin, place", [
    ("Small", "", "Recycle Bin/ben", "shares/small"),
    pytest.param("Home", "ben/", "ben/Recycle Bin/ben", "home/ben", marks=pytest.mark.slow)])
def test_a_file_deleted_at_a_full_quota_reaches_the_bin(files, staff, share, folder, own_bin, place):
    hilde, ben, _ = staff
    name = f"Ä (1)/{share} (2).txt"
    assert ben.may(f'mkdir "{folder}Ä (1)"; put /etc/hosts {folder}a.tmp', share)
    save(ben, share, f'"{folder}{name}"', 1)
    fill(ben, share, folder)
    soon(lambda: any((one.parents[1] / "large").exists() for one in snapshots(files, name)), "a snapshot of both files")
    before = (live := files.path(f"/srv/disk2/{place}/{name}")).stat()
    attributes = {key: os.getxattr(live, key) for key in os.listxattr(live)}
    assert ben.may(f'del {folder}a.tmp; del "{folder}{name}"', share)
    soon(lambda: "text 1" in ben.run(f'get "{own_bin}/{name}" -', share), "the file in the bin")
    files.run("flock", "/run/richtfest-homes.lock", "true")  # the quota is lifted until the rescue has ended
    (binned,) = files.path(f"/srv/disk2/{place}/Recycle Bin").rglob("*.t*")
    after = binned.stat()
    assert after.st_ino != before.st_ino, "Samba has moved the file itself"
    assert (after.st_uid, after.st_mode, after.st_mtime_ns) == (before.st_uid, before.st_mode, before.st_mtime_ns)
    assert attributes == {key: os.getxattr(binned, key) for key in os.listxattr(binned)}
    assert not reads(hilde, f"{own_bin}/{name}", share) and not ben.may(f"put /var/tmp/large {folder}more", share)
    assert ben.may(f"del {folder}large", share)
    soon(lambda: ben.may(f'ls "{own_bin}/large"', share), "the large file in the bin")
    assert ben.may(f'deltree "{own_bin}/*"', share)
    wait_for(lambda: ben.may(f"put /var/tmp/small {folder}again", share), "the freed space", 60, 1)
    assert "permanently" not in (files.condition()["warning"] or "")


def test_a_deletion_that_cannot_reach_the_bin_is_reported(files, staff):
    ben, lost = staff[1], files.path("/var/lib/richtfest/permanently-deleted")
    assert ben.may("put /etc/hosts clash; del clash; mkdir clash; put /etc/hosts clash/secret; del clash/secret",
                   "Office")
    soon(lambda: lost.exists() and "clash" in lost.read_text(), "the file in the list")
    assert "deleted permanently" in (warning := files.condition()["warning"]) and "secret" not in warning
    assert lost.read_text().endswith("\tAD\\ben\t/srv/shares/office/clash/secret\n") and not lost.stat().st_mode & 0o77
    lost.unlink()


STALE_RESCUE = """import os, time, bin_rescue, quota_snapshots
quota_snapshots.current(folder := "/srv/disk2/shares/data")
deletion = bin_rescue.Deletion(time.time(), "AD\\\\ben", folder, "/none")
bin_rescue.rescue([deletion], {"shares": [{"name": "Data", "disk": 2, "quota_gb": 0.001}]})
os.unlink(bin_rescue.LOST)
"""


def test_a_rescue_does_not_bring_back_a_former_quota(files):
    files.run("python3", "-c", STALE_RESCUE, PYTHONPATH="/usr/lib/richtfest")
    files.run("sh", "-ec", "cd /srv/disk2/shares/data; fallocate -l 5M free; rm free")


def test_leaving_a_group_closes_only_the_shares_that_name_it(domain, files, staff):
    boss = staff[2]
    domain.dc.run("samba-tool", "group", "add", "party")
    carl = User(domain, "carl", "office", "party")
    files.program("files-account", "follow")
    client = domain.dc.spawn(*carl.argv("notify /", "Data"))
    soon(lambda: "Data" in files.run("smbstatus", "--shares").stdout, "the connection")
    domain.dc.run("samba-tool", "group", "removemembers", "party", "carl")
    files.program("files-account", "follow")
    assert all(carl.may("ls", share) for share in ("Home", "Office", "Data")) and client.poll() is None
    assert boss.may("mkdir Summer", "Data")
    restrict(boss, "Summer", r"ACL:AD\party:ALLOWED/OI|CI/CHANGE")
    assert "NT_STATUS_CONNECTION" in client.communicate(timeout=30)[0]
    assert not carl.may("ls", "Data") and carl.may("ls", "Office")
    domain.dc.run("samba-tool", "group", "removemembers", "office", "carl")
    files.program("files-account", "follow")
    assert not carl.may("ls", "Office") and carl.may("ls", "Home")


# A login leaves an invalid record for a moment. These last for some listings, and are so many that one comes first.
DURING_LOGINS = """import os, runpy, sys, tdb, guest
listings, run, MUTEX_LOCKING = int(sys.argv.pop()), guest.run, 4096
sessions = tdb.Tdb("/run/samba/smbXsrv_session_global.tdb", 0, MUTEX_LOCKING, os.O_RDWR)
keys = [b"login %d" % number for number in range(20000)]
def finish_logins():
    while keys:
        sessions.delete(keys.pop())
def counted(*argv, **options):
    global listings
    if (listings := listings - (argv[0] == "smbstatus")) < 0:
        finish_logins()
    return run(*argv, **options)
guest.run = counted
for key in keys:
    sessions[key] = bytes(5)
runpy.run_path("/usr/lib/richtfest/files-account")
finish_logins()
"""
INTERRUPTED = """import os, runpy, guest
run = guest.run
guest.run = lambda *argv, **options: os._exit(0) if argv[0] == "smbstatus" else run(*argv, **options)
runpy.run_path("/usr/lib/richtfest/files-account")
"""
SHUTDOWN_FAILS = """import runpy, guest
ask = guest.ask
guest.ask = lambda *argv, **options: (1, "", "") if argv[-1] == "shutdown" else ask(*argv, **options)
runpy.run_path("/usr/lib/richtfest/files-account")
"""


def follow_with(files, script, *words):
    return files.run("python3", "-c", script, "follow", *words, PYTHONPATH="/usr/lib/richtfest").stdout


def connected(domain, files, name):
    """A new user, and a waiting client."""
    user = User(domain, name, "office")
    files.program("files-account", "follow")
    client = domain.dc.spawn(*user.argv("notify /", "Data"))
    soon(lambda: name in files.run("smbstatus", "--processes").stdout, "the session")
    soon(lambda: "Data" in files.run("smbstatus", "--shares").stdout, "the connection")
    return user, client


def warns_of_sessions(files):
    files.run("touch", "--no-create", "--date=-1 minute", "/run/richtfest-smb-disconnect.json")
    return "may still have SMB sessions" in (files.condition()["warning"] or "")


def test_revoked_users_sessions_end_while_others_log_in(domain, files):
    (lena, first), (lars, second) = (connected(domain, files, name) for name in ("lena", "lars"))
    domain.dc.run("samba-tool", "user", "disable", "lena")
    domain.dc.run("samba-tool", "group", "removemembers", "office", "lars")
    assert "cannot list all SMB sessions" in follow_with(files, DURING_LOGINS, 1000)
    assert not lena.may("ls", "Office") and not lars.may("ls", "Office") and warns_of_sessions(files)
    follow_with(files, DURING_LOGINS, 2)
    assert all("NT_STATUS_CONNECTION" in client.communicate(timeout=30)[0] for client in (first, second))
    assert not warns_of_sessions(files)


def test_a_disconnection_is_repeated_until_it_works(domain, files):
    _, client = connected(domain, files, "ida")
    domain.dc.run("samba-tool", "group", "removemembers", "office", "ida")
    for script in INTERRUPTED, SHUTDOWN_FAILS, INTERRUPTED:
        follow_with(files, script)
        assert client.poll() is None and warns_of_sessions(files)
    with domain.disconnected(files):
        files.program("files-account", "follow")
        soon(lambda: "Data" not in files.run("smbstatus", "--shares", "--numeric").stdout, "the end of the session")
    assert "NT_STATUS_CONNECTION" in client.communicate(timeout=30)[0] and not warns_of_sessions(files)


def test_every_group_counts_until_a_share_is_scanned(domain, files):
    domain.dc.run("samba-tool", "group", "add", "choir")
    cora = User(domain, "cora", "office", "choir")
    files.program("files-account", "follow")
    files.run("rm", "-r", "/var/lib/samba/richtfest-groups")  # as after an upgrade
    domain.dc.run("samba-tool", "group", "removemembers", "choir", "cora")
    files.program("files-account", "follow")
    assert not cora.may("ls", "Office") and cora.may("ls", "Home")
    files.program("files-upkeep")
    assert cora.may("ls", "Office")


@pytest.mark.slow
def test_the_warning_names_each_full_quota_and_versions_close_there_too(files, staff):
    hilde, ben, boss = staff
    assert hilde.may("ls", "Home") and ben.may("mkdir Late; put /etc/hosts Late/a", "Small")
    files.run("fallocate", "-l", "18500K", "/srv/disk2/home/hilde/big")
    fill(ben, "Small", "Late/")
    version = take_version(files, "small")
    assert re.search(r"in /srv/disk2/shares/small \(0.02 GB\), /srv/disk2/home/hilde ", files.condition()["warning"])
    wait_for(lambda: len(snapshots(files, "Late")) == 1, "the end of new snapshots", 30, 1)
    configure(files, shares=[OFFICE, DATA, DATA | {"name": "Small"}], home_quota_gb=None)
    restrict(boss, "Late", share="Small")
    soon(lambda: not reads(ben, f"{version}/Late/a", "Small"), "the closed version")
    wait_for(lambda: not snapshots(files, "*"), "the removal of the snapshots", 30, 1)


RENAMES = """import os, time, share_homes
uid = os.stat("/srv/disk2/home/rudi").st_uid
print(flush=True)
while not os.path.exists("/run/enough"):
    for name in ("rolf", "rudi"):
        share_homes.arrange({uid: name})
        time.sleep(0.002)
"""


@pytest.mark.slow
def test_a_rename_does_not_fail_the_hourly_run(domain, files):
    assert User(domain, "rudi").may("put /etc/hosts rudi/a; del rudi/a", "Home")
    renames = files.spawn("env", "PYTHONPATH=/usr/lib/richtfest", "python3", "-c", RENAMES)
    renames.stdout.readline()
    warnings = [(files.program("files-upkeep"), files.condition()["warning"] or "")[1] for _ in range(3)]
    files.path("/run/enough").touch()
    renames.communicate(timeout=30)
    assert renames.returncode == 0 and not any("not updated" in warning for warning in warnings)


@pytest.mark.slow
def test_the_service_loads_new_programs(files):
    files.run("systemctl", "stop", WATCH)
    files.run("sh", "-ec", "cd /usr/lib; mv richtfest copy; mv copy richtfest")  # overlayfs cannot exchange the image's
    files.run("systemctl", "start", WATCH)
    soon(lambda: not files.run("pgrep", "journalctl", check=False).returncode, "the service")
    module = files.path("/usr/lib/richtfest/share_watch.py").read_text() + 'open("/run/reloaded", "w").close()\n'
    files.program("guest-programs", given={"share_watch.py": [0o644, module]})
    soon(files.path("/run/reloaded").exists, "the new program")

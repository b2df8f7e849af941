# SPDX-License-Identifier: GPL-3.0-or-later
"""The guest's part of `guest upgrade --debian`, from Debian 12 to 13, with a domain and a PostgreSQL database."""

import contextlib
import json
import pathlib
import shutil
import subprocess

import pytest

from richtfest_lab import host
from richtfest_lab.benches.container import TOP, Container, copy_tree, node_root, wait_for
from richtfest_lab.guests.container import BOOT, PROGRAMS, GuestContainer
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.long

PACKAGES = "systemd-sysv,dbus,python3,logrotate,postgresql,samba-ad-dc,samba-ad-provision,samba-vfs-modules,smbclient"
NEXT = {"debian": {"version": 13, "codename": "trixie"}}
SET_UP = """
rm /etc/samba/smb.conf; systemctl mask --now smbd nmbd winbind
samba-tool domain provision --quiet --realm=AD.TEST.EXAMPLE --domain=AD --host-ip=10.20.0.10
samba-tool user add anna Aa1-her-password
systemctl enable samba-ad-dc; systemctl start postgresql
runuser -u postgres -- psql -c "CREATE TABLE party AS SELECT 'Meier' AS name"
"""


class OldGuest(GuestContainer):
    close = Container.close

    def __init__(self, folder):
        self.prepare("dc1", folder / "dc1", folder / "root")
        for tree in ("image/data/guest-root", "postinstall/recipes/active-directory/files"):
            copy_tree(TOP / (tree + PROGRAMS), self.stored(PROGRAMS))
        self.at_boot("guest", "mkdir -p /etc/cloud" + BOOT)


def build_root(root):
    """The container has no network, so the packages of Debian 13 go into an archive in /srv."""
    source = pathlib.Path(node_root(), "etc/apt/sources.list").read_text().splitlines()[0]
    subprocess.run([host.need("mmdebstrap", "mmdebstrap"), "--variant=apt", f"--include={PACKAGES}", "bookworm", root,
                    source.replace(" trixie", " bookworm")], check=True)
    work, archive = root.parent / "apt", root / "srv/archive"
    for path in (work / "lists/partial", archive / "partial"):
        path.mkdir(parents=True)
    (work / "sources.list").write_text(source + "\n")
    settings = (f"Dir::Etc::SourceList={work}/sources.list", "Dir::Etc::SourceParts=-", f"Dir::Cache={work}",
                f"Dir::State={work}", f"Dir::State::status={root}/var/lib/dpkg/status", "APT::Sandbox::User=root",
                f"Dir::Cache::archives={archive}")
    for action in (["update"], ["--download-only", "--no-install-recommends", "full-upgrade"]):
        subprocess.run(["apt-get", "-qqy", *(f"-o{setting}" for setting in settings), *action], check=True)
    index = subprocess.check_output([host.need("dpkg-scanpackages", "dpkg-dev"), "."], cwd=archive)
    for suite, packages in (("bookworm", b""), ("trixie", index)):
        for architecture, text in (("amd64", packages), ("all", b"")):
            (archive / f"dists/{suite}/main/binary-{architecture}").mkdir(parents=True)
            (archive / f"dists/{suite}/main/binary-{architecture}/Packages").write_bytes(text)
    (root / "etc/apt/sources.list").write_text("deb [trusted=yes] copy:/srv/archive bookworm main\n")


@pytest.fixture
def guest():
    folder = pathlib.Path(LOGS, "debian-release")
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    build_root(folder / "root")
    with contextlib.closing(OldGuest(folder)) as made:
        made.start()
        made.run("sh", "-ec", SET_UP)
        yield made
        print(made.journal("--lines=40", "--unit=richtfest-upgrade"))
    shutil.rmtree(folder)


def stage(guest, name):
    def ended():
        done = guest.program("guest-upgrade", name, name, given=NEXT, check=False)
        return done.returncode in (0, 2) and done

    done = wait_for(ended, name, 1800, 1)
    assert done.returncode == 0, done.stdout


def test_the_domain_and_the_database_survive(guest):
    def check(request):
        return guest.program("guest-upgrade", "check", given=request, check=False).stdout

    assert "skip a release" in check({"debian": {"version": 14, "codename": "forky"}})
    assert "debian: possible" in check(NEXT)
    stage(guest, "prepare")
    assert "bookworm" in guest.path("/etc/apt/sources.list").read_text()
    stage(guest, "install")
    assert json.loads(guest.path("/var/lib/richtfest/upgrade.json").read_text())["reboot"]
    guest.shut_down()
    guest.start()
    assert "Debian 13 already" in check(NEXT)
    guest.run("systemctl", "start", "multi-user.target")
    found = guest.run("runuser", "-u", "postgres", "--", "psql", "-Atc", "SELECT name, version() FROM party").stdout
    assert found.startswith("Meier|PostgreSQL 17")
    login = ("smbclient", "//127.0.0.1/netlogon", "-U", "anna%Aa1-her-password", "-c", "ls")
    wait_for(lambda: guest.run(*login, check=False).returncode == 0, "Anna's login", 60, 1)

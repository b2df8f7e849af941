# SPDX-License-Identifier: GPL-3.0-or-later
"""Guests that release cb1405d8's programs have provisioned gain the office features.

The images are today's, reverted to that release's files and without the packages that were added since.
"""

import json
import os
import pathlib
import re
import subprocess

import pytest
import test_drives
import test_office

from richtfest_lab.benches.container import ENVIRONMENT, TOP, copy_tree, node_root, wait_for
from richtfest_lab.guests.container import PROGRAMS
from richtfest_lab.guests.domain import Domain
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.long


class ReleasedDomain(Domain):
    def _start(self, recipe, description):
        guest = super()._start(recipe, description)
        guest.run("systemctl", "start", "multi-user.target")  # no service may start while its files are replaced
        guest.trees = ("image/data/guest-root", f"postinstall/recipes/{recipe}/files")
        if (added := guest.path(f"{PROGRAMS}/added-packages.json")).exists():
            guest.run("apt-get", "--yes", "autopurge", *json.loads(added.read_text()))
        guest.run("rm", "-r", PROGRAMS)
        for tree in guest.trees:
            subprocess.run(["git", "-C", TOP, "archive", "-o", guest.path("/run/old.tar"), f"cb1405d8:{tree}"],
                           check=True)
            guest.run("tar", "-xf", "/run/old.tar", "-C", "/", "--no-overwrite-dir")
        return guest


def upgrade(guest):
    for tree in guest.trees:
        copy_tree(TOP / (tree + PROGRAMS), guest.path(PROGRAMS))
    guest.provision()
    return guest


@pytest.fixture(scope="module")
def domain():
    with ReleasedDomain(os.path.join(LOGS, "office-upgrade")) as made:
        made.found()
        made.crm, made.ts = test_office.application(made, "crm", "tryton", 8000), made.add("ts1", "terminal-server")
        made.ts.provision()
        upgrade(made.dc)
        yield made


@pytest.fixture(scope="module")
def crm(domain):
    return upgrade(domain.crm)


def test_the_controller_resets_passwords_and_maps_drives(domain):
    test_office.test_a_reset_ends_the_old_password_at_once_and_enables_nobody(domain)
    test_drives.test_users_without_a_logon_script_get_one(domain)


def test_the_crm_sends_mail_and_ends_sessions(domain, crm, request):
    test_office.test_the_application_sends_mail(domain, "crm", request)
    wait_for(lambda: crm.run("ss", "-Hltn", "sport = :8000").stdout, "Tryton")
    test_office.test_tryton_ends_the_sessions_of_that_user_alone(domain, crm)


def test_the_nightly_update_adds_access_control_drives_and_libreoffice_to_the_desktop(domain):
    def log_in(name):
        said = ts.run("xrdp-sesrun", "-t", "Xorg", "-F", "0", name, input=domain.hire(name)).stdout
        return re.search(r"display=(:\d+)", said)[1]

    def reaches(name, display):
        return ts.run("runuser", "-u", name, "--", "xrandr", "-d", display, check=False).returncode == 0

    ts = domain.ts
    earlier = log_in("olga")
    ts.description["drives"] = [{"server": test_drives.SERVER, "share": "Home", "personal": True, "letter": "H"}]
    assert "each other's desktops" in upgrade(ts).condition()["warning"]
    assert "network drives need packages" in ts.program("ts-provision", "-", given=ts.description).stdout
    ts.run("sh", "-c", "rm -f /etc/apt/sources.list.d/* /etc/resolv.conf")
    for root, name in (("/", "resolv.conf"), ("/", "hosts"), (node_root(), "apt/sources.list")):
        ts.path(f"/etc/{name}").write_text(pathlib.Path(root, "etc", name).read_text())
    # In the host's network, to reach the archive.
    subprocess.run(["nsenter", "--target", str(ts.pid), "--mount", "--pid", f"{PROGRAMS}/guest-updates"], check=True,
                   env=ENVIRONMENT)
    ts.provision()  # restores its resolver
    ts.run("systemctl", "restart", "sssd.service")
    later = log_in("paul")
    assert reaches("paul", earlier) and reaches("paul", later) and not reaches("olga", later)
    assert f"the desktop on display {earlier} until" in ts.condition()["warning"]
    ts.run("loginctl", "terminate-user", "olga", "paul")
    wait_for(lambda: not ts.condition()["warning"], "the end of the warning", pause=1)
    assert "LibreOffice" in ts.run("lowriter", "--version").stdout

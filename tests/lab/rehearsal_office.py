# SPDX-License-Identifier: GPL-3.0-or-later
"""The users' clients and the checks that the chapters of test_rehearsal.py share."""

import contextlib
import json
import os

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.clients import portal, rdp, web
from richtfest_lab.clients.dav import Dav
from richtfest_lab.clients.tryton import Refused, Tryton
from richtfest_lab.errors import LabError
from richtfest_lab.network.relay import relay
from richtfest_lab.nodes.container_node import POOL, STATE
from richtfest_lab.page.browser import chromium
from richtfest_lab.suite import LOGS

PAGE_SECONDS = 300  # a page may wait for several guests, beside their periodic check
PORTAL, TEXT = "password.musterkunde.example", "An offer, written on the laptop\n"


class Office:
    """The users' side: the applications by their public hostnames, and the desktop through the VPN."""

    def __init__(self, node, https, laptop):
        self.node, self.laptop, self.passwords = node, laptop, node.passwords("dc1")
        # Unlike node.path(), this outlives a reboot.
        self.site = web.Site("crm.musterkunde.example", https, node.stored(f"{STATE}/ca/ca.pem"))

    def crm(self, user):
        return Tryton(self.site).login(user, self.passwords[user])

    def cloud(self, user):
        site = web.Site("cloud.musterkunde.example", self.site.port, self.site.authority)
        return Dav(site, user, self.passwords[user])

    def choose_password(self, user, first, folder, refused=None):
        """In Chromium, because the first password works only at the portal."""
        self.passwords[user] = f"Größer als {first[::-1]}"
        with chromium(folder, seconds=PAGE_SECONDS, names={PORTAL: self.site.port}) as page:
            portal.log_in(page, f"https://{PORTAL}/", user, first)
            if refused:
                portal.change_password(page, refused)
                portal.wait_refused(page, "three of these four")
            portal.change_password(page, self.passwords[user])
            portal.wait_changed(page)
            page.driver.save_screenshot(f"{LOGS}/rehearsal-portal.png")

    def drives(self, user):
        """Waits for the mounts that a login starts."""
        folder = f"/home/{user}/Drives"
        wait_for(lambda: self.as_user(user, "mountpoint", f"{folder}/Office").returncode == 0, "the drives", pause=1)
        return folder

    def share(self, user, name, commands):
        """What smbclient prints on the laptop, which reaches the file server through the VPN."""
        return self.laptop.ask("smbclient", f"//files.ad.musterkunde.example/{name}", "--configfile=/dev/null",
                               f"--option=lock directory={self.laptop.folder}",  # for its cache of addresses
                               f"--user=AD/{user}", "--use-kerberos=off", "--command", commands,
                               environment=os.environ | {"PASSWD": self.passwords[user]})[1]

    def parties(self, user):
        session = self.crm(user)
        return [party["name"] for party in
                session.call("model.party.party.search_read", [], 0, None, None, ["name"], session.context)]

    def as_user(self, user, *argv):
        return self.node.in_guest("ts1", "/usr/sbin/runuser", "-u", user, "--", *argv, check=False)

    def as_anna(self, *argv):
        return self.as_user("anna", *argv)

    @contextlib.contextmanager
    def desktop(self, folder, user="anna"):
        """With `folder` as the laptop's drive. Yields that drive's path in the session."""
        drive = f"/home/{user}/thinclient_drives/{rdp.DRIVE_NAME}"
        (folder / "connected").touch()
        with (relay(self.laptop.network, self.node.guest("ts1")["address"], 3389) as port,
              rdp.Desktop(str(folder), port, user, self.passwords[user], drive=folder) as self.screen):
            wait_for(lambda: self.as_user(user, "test", "-e", f"{drive}/connected").returncode == 0, "the desktop",
                     pause=1)
            yield drive


def assert_has_shared_items(phone):
    calendar = "office" if phone.user == "anna" else "office_shared_by_anna"
    assert phone.download("offer.txt").decode() == TEXT
    assert "Meet the buyer" in phone.read_item(calendar, "meeting")
    assert "Call the buyer" in phone.read_item(calendar, "call")


def assert_lost_shared_items(office, phones):
    """Few attempts, because Nextcloud throttles an address after failed logins."""
    with pytest.raises(LabError, match=r"status (401|503)"):
        phones["emma"].download("offer.txt")
    with pytest.raises(LabError, match=r"status (401|503)"):
        office.cloud("emma").read_item("office_shared_by_anna", "meeting")
    assert_has_shared_items(phones["anna"])


def assert_refused(office, session):
    with pytest.raises(Refused):
        session.call("model.res.user.get_preferences", True, {})
    with pytest.raises(Refused):
        office.crm("emma")


def disabled_in_domain(node, user):
    return "514" in node.in_guest("dc1", "samba-tool", "user", "show", user, "--attributes=userAccountControl").stdout


def assert_healthy(node):
    node.check_now()
    assert node.problems() == {}
    assert [(guest["name"], guest["healthy"]) for guest in node.status()["guests"]["guests"]] == [
        (name, True) for name in node.guests]


def failing_probes(node, at_once):
    """Runs all probes in several `status` commands at the same time, as two admins and monitoring may."""
    commands = [node.spawn("sh", "-c", "richtfest status --json 2>/dev/null") for _ in range(at_once)]
    guests = [guest for command in commands for guest in json.loads(command.communicate()[0])["guests"]["guests"]]
    assert len(guests) == at_once * len(node.guests) and all(guest["probes"] for guest in guests)
    return [(guest["name"], probe["probe"], probe["words"])
            for guest in guests for probe in guest["probes"] if probe["state"] != "ok"]


@contextlib.contextmanager
def alerted(node, provider, check):
    """Yields a function that asserts an alert after one run of `check`. After the block, it must be resolved."""
    raised = []

    def expect(*keys):
        check(node)
        node.check_now()
        problems, mail = node.problems(), provider.mail.take()
        raised.extend(problems[key] for key in keys)
        assert {f"PROBLEM: {message}" for message in raised} <= set(mail)

    yield expect
    check(node)
    assert_healthy(node)
    assert raised and {f"RESOLVED: {message}" for message in raised} <= set(provider.mail.take())


def run_backup_timer(node):
    node.reset_start_limit("richtfest-backup.service")
    node.run("systemctl", "start", "--no-block", "richtfest-backup.service")
    node.wait_idle("richtfest-backup.service")


def an_hour_later(node):
    """The backup timer's run that compares the repository with the node's records."""
    path = node.path(f"{STATE}/backup/survey.json")
    survey = json.loads(path.read_text())
    path.write_text(json.dumps(survey | {"time": survey["time"] - 3600}))
    run_backup_timer(node)


def restic(node, *words):
    return node.run("richtfest", "backup", "restic", "--", *words).stdout


def kill_restore(node, guest):
    """In the middle of its download."""
    restore = node.spawn("richtfest", "backup", "restore", guest)
    wait_for(node.path(f"{POOL}/backup/{guest}.partial").exists, "the download")
    node.run("pkill", "-KILL", "-f", "^richtfest backup restore")
    restore.communicate()

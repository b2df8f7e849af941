# SPDX-License-Identifier: GPL-3.0-or-later
"""The terminal server as a native guest: only a user in its group gets a desktop over RDP."""

import time

import pytest

from richtfest_lab.clients import rdp
from richtfest_lab.errors import LabMissing
from richtfest_lab.nodes.application import application
from richtfest_lab.suite import picture_path

pytestmark = pytest.mark.long

RDP, DESKTOP_SECONDS, MANY_COLOURS = 3389, 300, 200
LOG = "/var/log/xrdp-sesman.log"


@pytest.fixture(scope="module")
def ts1(program):
    try:
        rdp.check_host()
    except LabMissing as missing:
        pytest.skip(str(missing))
    yield from application(program, "terminal-server")


@pytest.fixture
def people(ts1):
    return ts1.people


def programs(guest, user):
    """The names of what runs for that user."""
    return set(guest.run("/bin/ps", "-o", "comm=", "-u", user, check=False).split())


def as_anna(guest, *argv):
    return guest.run("/usr/sbin/runuser", "-u", "anna", "--", *argv, check=False)


def refusals(guest):
    """How often the session manager has refused somebody."""
    return len(guest.run("/bin/grep", "-aiE", "pam_acct_mgmt failed|denied", LOG, check=False).splitlines())


def wait_for(works, seconds=DESKTOP_SECONDS):
    """Whether it becomes true in time."""
    deadline = time.monotonic() + seconds
    while not works():
        if time.monotonic() > deadline:
            return False
        time.sleep(1)
    return True


def test_its_certificate_is_trusted(ts1):
    assert rdp.tls_version(ts1.port(RDP), ts1.about["fqdn"], ts1.ca) in ("TLSv1.2", "TLSv1.3")


def test_a_user_of_the_group_gets_a_desktop(ts1, people, tmp_path):
    with rdp.Desktop(str(tmp_path), ts1.port(RDP), "anna", people["anna"]) as desktop:
        there = wait_for(lambda: {"xfce4-session", "xfce4-panel", "xfwm4", "xfdesktop"} <= programs(ts1, "anna"))
        assert there, (programs(ts1, "anna"), desktop.log(), desktop.screenshot("no-desktop.png"))
        shown = wait_for(lambda: desktop.colours() > MANY_COLOURS and desktop.has_panels(), 60)
        assert shown, (desktop.colours(), desktop.log(), desktop.screenshot("no-desktop.png"))
        assert desktop.connected()
        assert "krbtgt/AD.MUSTERKUNDE.EXAMPLE" in as_anna(ts1, "klist")
        desktop.screenshot(picture_path(tmp_path, "desktop.png"))


def test_a_file_of_the_laptop_is_read_in_the_session(ts1, people, tmp_path):
    shared, text = tmp_path / "shared", "written on the laptop\n"
    shared.mkdir()
    (shared / "note.txt").write_text(text, encoding="ascii")
    note = f"/home/anna/thinclient_drives/{rdp.DRIVE_NAME}/note.txt"
    with rdp.Desktop(str(tmp_path), ts1.port(RDP), "anna", people["anna"], drive=shared) as desktop:
        # As Anna, because not even root may open her drive.
        assert wait_for(lambda: as_anna(ts1, "cat", note) == text), desktop.log()


def test_a_user_outside_the_group_is_refused(ts1, people, tmp_path):
    before = refusals(ts1)
    with rdp.Desktop(str(tmp_path), ts1.port(RDP), "bernd", people["bernd"]) as desktop:
        refused = wait_for(lambda: refusals(ts1) > before)
        assert refused, (ts1.run("/bin/tail", "-n20", LOG), desktop.log(), desktop.screenshot("not-refused.png"))
        assert not programs(ts1, "bernd")
        assert desktop.colours() < MANY_COLOURS

# SPDX-License-Identifier: GPL-3.0-or-later
"""Chromium against an installed node: login, snapshot and rollback, a profile change, an upload with its screen, an
operator, and a pulled disk."""

import pathlib

import pytest

from richtfest_lab.errors import LabMissing
from richtfest_lab.guests import counter
from richtfest_lab.nodes import drill, kept
from richtfest_lab.page.browser import chromium
from richtfest_lab.page.machine import running_node
from richtfest_lab.suite import KEPT, picture_path
from richtfest_lab.vm.disks import Disk

pytestmark = pytest.mark.long
LATER = "/var/lib/after-the-snapshot"


@pytest.fixture
def page(lab):
    try:
        with chromium(lab.folder, seconds=kept.RUN_SECONDS) as opened:
            yield opened
    except LabMissing as missing:
        pytest.skip(str(missing))


@pytest.fixture
def installed(lab, built_iso, program):
    with running_node(lab, KEPT, built_iso, program) as running:
        yield running


def check_snapshot_and_rollback(node, page):
    page.click(drill.GUEST)
    page.open("Take snapshot")
    page.type("from-the-page")
    page.click("Take snapshot")
    page.finish()
    drill.in_guest(node, f"touch {LATER} && sync")
    page.open("Roll back", row="from-the-page")
    page.click("Roll back")
    assert "the profile is applied" in page.finish()
    drill.in_guest(node, f"test ! -e {LATER}")
    drill.check_mark(node)


def check_profile_change(node, page):
    page.click("Profile")
    page.edit("disk: 8 GB", "disk: 8 GB, weight: 200")
    page.click("Show plan")
    page.expect("dialog", "weight: 200")
    page.click("Apply")
    assert "the profile is applied" in page.finish()
    assert "weight: 200" in node.sudo("richtfest profile show").stdout
    assert "200" in node.sudo(f"virsh dumpxml --inactive --xpath //cputune {drill.GUEST}").stdout


def check_installation_by_an_operator(node, page, url, folder):
    """Unlike in a container, AppArmor confines QEMU, and the file systems are the node's own."""
    page.click("Guests")
    page.open("New guest")
    page.fill({"name": "own", "recipe": "custom", "memory": "128 MiB", "disk": "1 GiB", "cores": "1",
               "settings.health": "running", "settings.drivers": "virtio", "settings.firmware": "bios"})
    page.choose("upload", counter.installer_iso(folder, 8 << 20))
    page.click("Show plan")
    page.click("Apply")
    page.finish()
    node.sudo("richtfest profile set 'access.staff+={name: otto, role: operator, guests: [own]}' --yes --accept-risks")
    page.switch_user(url, "otto", node.sudo("richtfest staff password otto").stdout.split()[-1])
    page.click("own")
    page.click("Screen")
    page.wait(lambda: page.script("return document.activeElement.width == 720"), "the screen")
    page.wait(lambda: ">" in node.sudo("cat /var/log/libvirt/qemu/own-console.log").stdout, "the installer")
    page.press("KeyY", "y")
    page.wait(lambda: "0001 0001" in node.sudo("cat /var/log/libvirt/qemu/own-console.log").stdout, "the system")
    assert node.sudo("runuser -u otto -- sh -c 'test -w /var/tmp || echo closed'").stdout.strip() == "closed"
    page.switch_user(url, node.user, node.password)


def check_disk_replacement(node, page, lab):
    page.click("Overview")
    node.machine.pull("d1")
    node.sudo("sh -c 'touch /var/lib/libvirt/images/.write /.write; sync'")  # md notices at the next write
    page.expect("#array-data", "Degraded", "Missing")
    page.expect("#verdict", "Needs attention")
    page.driver.save_screenshot(picture_path(lab.folder, "node-degraded.png"))
    node.machine.plug(Disk("d2", **drill.NEW))
    page.click("Accept disk")
    page.expect("dialog", "RF-D2")
    page.click("I have read the warnings")
    page.click("Apply")
    page.finish()
    page.wait(lambda: "Missing" not in page.text("#disks") and "RF-D2" in page.text("#disks"), "the new member")
    page.driver.save_screenshot(picture_path(lab.folder, "node-rebuilding.png"))


def test_the_page_on_an_installed_node(lab, page, installed):
    node, url = installed
    page.log_in(url, node.user, node.password)
    page.enter()
    page.expect("#guests", f"{drill.GUEST} debian Healthy")
    page.expect("#array-data", "In sync Active Active")
    page.driver.save_screenshot(picture_path(lab.folder, "node-healthy.png"))
    check_snapshot_and_rollback(node, page)
    check_profile_change(node, page)
    check_installation_by_an_operator(node, page, url, pathlib.Path(lab.folder))
    check_disk_replacement(node, page, lab)
    assert [error for error in page.errors() if "/richtfest/" in error] == []

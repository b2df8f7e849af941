# SPDX-License-Identifier: GPL-3.0-or-later
"""The page's forms under the real Cockpit and program, in a container. RF_SCREENSHOTS=DIR saves pictures."""

import json
import os

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.errors import LabMissing
from richtfest_lab.guests import counter
from richtfest_lab.network.wireguard import use_wireguard_go
from richtfest_lab.nodes.container_node import ADDRESS, STATE, in_network
from richtfest_lab.page.browser import chromium
from richtfest_lab.page.container import PASSWORD, URL, USER, page_node
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def opened(program, tmp_path_factory):
    folder = tmp_path_factory.mktemp("forms")
    try:
        with page_node(os.path.join(LOGS, "page-forms"), program, use_wireguard_go) as node, \
                in_network(node.world), chromium(folder, ADDRESS, 60) as page:
            node.apply("backup: {repository: /srv/backup}  # nightly\n")
            node.run("richtfest", "backup", "login", input="")
            node.path("/root/disk.raw").write_bytes(counter.boot_sector(folder).ljust(1 << 20, b"\0"))
            node.start_cockpit()
            page.log_in(URL, USER, PASSWORD)
            page.enter()
            yield node, page
            assert [error for error in page.errors() if "/richtfest/" in error] == []
    except LabMissing as missing:
        pytest.skip(str(missing))


def picture(page, name):
    """At the widths of a desktop and a phone."""
    if folder := os.environ.get("RF_SCREENSHOTS"):
        for suffix, width in (("-phone", 400), ("", 1440)):
            page.driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride",
                                        {"width": width, "height": 950, "deviceScaleFactor": 1, "mobile": False})
            page.driver.save_screenshot(os.path.join(folder, f"{name}{suffix}.png"))


def values(node):
    return json.loads(node.output("profile", "show", "--json"))["values"]


def nothing_left(node):
    return all(step["done"] for step in json.loads(node.output("plan", "--json", f"{STATE}/profile.yaml")))


def apply(node, page, *shown, risky=False):
    page.element("#plan")
    page.expect("dialog", *shown)
    assert bool(page.button("Apply")) != risky
    if risky:
        page.click("I have read the warnings")
    page.click("Apply")
    page.finish()
    assert nothing_left(node)


def submit(node, page, fields, *shown, risky=False):
    page.fill(fields)
    page.click("Show plan")
    apply(node, page, *shown, risky=risky)


def test_a_new_guest_is_finished_without_the_page(opened):
    node, page = opened
    page.click("Guests")
    page.open("New guest")
    page.fill({"name": "box", "recipe": "custom", "source": "/root/disk.raw", "memory": "128", "disk": "1 GiB",
               "cores": "1", "settings.health": "running", "settings.drivers": "virtio"})
    page.click("Show plan")
    page.element("#field-memory .rf-error")
    picture(page, "new-guest")
    page.fill({"memory": "128 MiB"})
    page.click("Show plan")
    page.expect("#changes", "guests[box].recipe: not set → custom")
    page.click("Apply")
    page.expect("dialog", "Running for")
    page.driver.refresh()
    wait_for(lambda: "box" in node.virsh("list", "--autostart") and nothing_left(node), "the guest", 180, 1)
    page.enter()


def test_hardware_ports_and_backups_are_edited(opened):
    node, page = opened
    page.click("box")
    page.open("Edit")
    page.fill({"memory": "256 MiB", "data_disks+": "1 GiB", "open": "tcp/1433, udp/53", "backup.keep.daily": "2"})
    picture(page, "edit-guest")
    page.click("Show plan")
    page.expect("#changes", "128 MiB → 256 MiB")
    picture(page, "changes")
    apply(node, page, "Access becomes wider.", "deletes older backups", "next start", risky=True)
    page.open("Edit")
    page.element("dialog [name='data_disks[0]']")
    node.run("richtfest", "guest", "set", "box", "weight=200", "--yes")
    page.fill({"data_disks[0]": "2 GiB", "open": ""})
    page.click("Show plan")
    page.expect("dialog", "has changed meanwhile")
    page.wait(lambda: page.script("return document.activeElement.name"), "the form's new base")
    submit(node, page, {}, "1 GiB → 2 GiB")
    (guest,) = values(node)["guests"]
    assert (guest["data_disks"], guest["weight"], guest["backup"]) == (["2 GiB"], 200, {"keep": {"daily": 2}})
    assert "open" not in guest


def test_power_and_changes_by_hand(opened):
    node, page = opened
    page.open("Reboot")
    page.click("Reboot")
    page.finish()
    assert "262144" in node.virsh("dominfo", "box")
    for button, risky, cores in (("Undo", True, 1), ("Keep", False, 2)):
        node.virsh("setvcpus box 2 --maximum --config; setvcpus box 2 --config")
        page.expect("#view-guests", "box was changed outside the profile")
        picture(page, "drift")
        page.open(button)
        apply(node, page, "guests[box].cores", risky=risky)
        assert node.virsh("vcpucount", "box", "--config", "--active") == str(cores)
        assert values(node)["guests"][0]["cores"] == cores
    page.open("Shut down")
    page.click("Keep it off, without alerts")
    picture(page, "shut-down")
    page.click("Shut down")
    apply(node, page, "Shut down box and keep it off")
    page.expect("#details", "Stopped")
    page.open("Start")
    apply(node, page, "Start box")
    assert node.virsh("domstate", "box") == "running"


def test_a_clone_is_powered_off_removed_and_deleted(opened):
    node, page = opened
    page.open("Clone")
    page.type("twin")
    page.click("Clone")
    page.finish()
    assert nothing_left(node)
    page.click("Guests")
    page.click("twin")
    page.expect("#details", "twin", "Running")
    page.open("Shut down")
    page.click("Cut the power, which loses unsaved data")
    page.click("Power off")
    page.finish()
    page.open("Remove")
    apply(node, page, "Backups end.", risky=True)
    page.click("Guests")
    page.open("Delete", row="twin")
    page.type("twin")
    page.click("Delete")
    page.finish()
    assert node.virsh("list", "--all", "--name").split() == ["box"]


def test_retention_devices_and_admins(opened):
    node, page = opened
    page.click("Backups")
    page.open("Schedule and retention")
    page.fill({"backup.keep.monthly": "1", "backup.at": "03:15"})
    picture(page, "schedule")
    submit(node, page, {}, "deletes older backups", risky=True)
    page.click("Access")
    page.open("Add device")
    submit(node, page, {"name": "laptop"}, "Access becomes wider.", risky=True)
    page.open("Add admin")
    page.fill({"name": "ben", "ssh_keys": node.key.public})
    picture(page, "admin")
    submit(node, page, {}, "Create account ben", risky=True)
    picture(page, "access")
    page.open("Remove", row="laptop")
    apply(node, page, "Remove the VPN")
    found = values(node)
    assert [admin["name"] for admin in found["node"]["admins"]] == ["anna", "ben"] and "access" not in found
    assert found["backup"]["at"] == "03:15" and "# nightly" in node.output("profile", "show")

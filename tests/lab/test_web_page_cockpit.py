# SPDX-License-Identifier: GPL-3.0-or-later
"""The page under the image's own Cockpit, sudo and program, in a container."""

import os

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.errors import LabMissing
from richtfest_lab.nodes.container_node import ADDRESS, STATE, in_network
from richtfest_lab.page.browser import chromium
from richtfest_lab.page.container import PASSWORD, URL, USER, page_node, session
from richtfest_lab.suite import LOGS, picture_path

pytestmark = pytest.mark.long


@pytest.fixture
def node_and_page(program, tmp_path):
    try:
        with page_node(os.path.join(LOGS, "page-cockpit"), program) as node, in_network(node.world), \
                chromium(tmp_path, ADDRESS, 300) as page:
            node.apply("")
            node.add_guest()
            node.start_cockpit()
            yield node, page
    except LabMissing as missing:
        pytest.skip(str(missing))


def turn_on_administrative_access(page):
    page.driver.switch_to.default_content()
    page.element("#super-user-indicator button").click()
    page.element("#switch-to-admin-access-password").send_keys(PASSWORD + "\n")
    page.expect("#super-user-indicator", "Administrative access")
    page.enter()


def check_limited_access(node, page):
    page.expect("#guests", "box image Not checked")
    page.expect("#problems", "Disk 1 needs attention")
    assert not page.button("Snapshot")
    for words in (["status", "--json"], ["profile", "show", "--json"], ["load", "--json", "--history", "x"]):
        refused = node.run("runuser", "-u", USER, "--", "sudo", "-n", "richtfest", *words, check=False)
        assert "password is required" in refused.stdout


def check_snapshot_and_rollback(node, page):
    page.click("box")
    page.open("Take snapshot")
    page.type("--help")
    page.click("Take snapshot")
    page.finish()
    page.open("Roll back", row="--help")
    page.click("Apply the profile afterwards, to repeat later changes to it")
    page.click("Roll back")
    assert "box was rolled back to snapshot --help" in page.finish()
    assert "--help" in node.virsh("snapshot-list", "--name", "box").split()
    page.click("Back up now")
    page.finish()
    page.wait(lambda: page.button("Restore"), "the new backup")


def check_snapshot_on_the_machines_page(node, page):
    """An external one, which is Cockpit's default, would stop the backups."""
    node.virsh("destroy box; undefine --snapshots-metadata box")
    node.virsh("net-create", "/dev/stdin", input="<network><name>guests</name></network>")
    node.run("richtfest", "guest", "start", "box")
    page.driver.get(f"{URL}machines#/vm?name=box&connection=system")
    page.enter("machines")
    if page.wait(lambda: page.button("Ignore") or page.button("Create snapshot"), "the guest").text == "Ignore":
        page.click("Ignore")  # the notice about missing hardware virtualization
    page.click("Create snapshot")
    page.element("#snapshot-create-dialog-name").send_keys("\ue009a\ue000noon")  # Ctrl+A: libvirt refuses a colon
    page.click("Create")
    page.wait(lambda: "noon" in page.text("#vm-box-snapshots"), "the snapshot")
    assert "noon" in node.virsh("snapshot-list", "--name", "--internal", "box")
    node.run("richtfest", "backup", "run", "box")
    page.driver.get(f"{URL}richtfest")
    page.enter()


def check_apply_survives_the_session(node, page):
    page.click("Profile")
    page.edit("raid1", "raid7")
    page.click("Show plan")
    page.expect("#profile", "Line 6: storage.level")
    page.edit("raid7", "raid1")
    text = page.element("textarea").get_property("value")
    page.edit(text[text.index("access:"):], "# Grüße\n")
    page.click("Show plan")
    page.expect("dialog", "+ # Grüße")
    node.virsh("destroy", "box")
    lock = node.spawn("flock", "/run/richtfest/lock", "sh", "-c", "echo held; read -r _")
    assert lock.stdout.readline() == "held\n"
    page.click("I have read the warnings")
    page.click("Apply")
    page.expect("dialog", "waiting")
    assert [error for error in page.errors() if "/richtfest/" in error] == []
    page.driver.switch_to.default_content()
    page.script("cockpit.logout()")
    wait_for(lambda: "cockpit-bridge" not in node.run("ps", "-eo", "comm").stdout, "the end of the session")
    node.path(f"{STATE}/last_run.json").unlink()
    lock.communicate("\n")
    wait_for(node.path(f"{STATE}/last_run.json").exists, "the end of the run")
    assert node.output("profile", "show").endswith("# Grüße\n")


def test_landing_page_access_and_actions(node_and_page, tmp_path):
    node, page = node_and_page
    with session() as cookie:
        page.driver.execute_cdp_cmd("Network.setCookie", {"name": "cockpit", "value": cookie, "url": URL})
        page.driver.get(URL)
        page.enter()
    assert page.driver.current_url.endswith("/richtfest")
    check_limited_access(node, page)
    turn_on_administrative_access(page)
    page.expect("#guests", "box image Healthy")
    page.driver.save_screenshot(picture_path(tmp_path, "in-cockpit.png"))
    check_snapshot_and_rollback(node, page)
    check_snapshot_on_the_machines_page(node, page)
    check_apply_survives_the_session(node, page)

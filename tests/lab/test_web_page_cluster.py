# SPDX-License-Identifier: GPL-3.0-or-later
"""One member's page operates the other's guest, under the real Cockpit and program, in two containers."""

import json

import pytest

from richtfest_lab.guests import counter
from richtfest_lab.nodes.container_node import STATE, in_network
from richtfest_lab.nodes.pooled_site import richtfest
from richtfest_lab.operations import recovery_site
from richtfest_lab.page.browser import chromium
from richtfest_lab.page.container import PASSWORD

pytestmark = pytest.mark.long
URL = "https://127.0.0.1:9090/"


@pytest.fixture(scope="module")
def opened(program, tmp_path_factory):
    folder = tmp_path_factory.mktemp("cluster-page")
    with recovery_site.opened(folder, program, {"box": recovery_site.guest()}, with_pool=()) as site:
        n1, n2 = site.nodes[1], site.nodes[2]
        admin = json.loads(richtfest(n2, "profile show --json"))["values"]["node"]["admins"][0]["name"]
        n2.run("chpasswd", input=f"{admin}:{PASSWORD}\n")
        with in_network(n2.network), chromium(folder, seconds=120) as page:
            page.log_in(URL, admin, PASSWORD)
            page.enter()
            yield n1, n2, page, admin


def run(page, button, confirm=None):
    page.open(button)
    if confirm:
        page.click(confirm)
    return page.finish()


def show(page, guest):
    page.click("Guests")
    page.click(guest)
    page.expect("#details", guest)


def sees_screen(page):
    page.click("Screen")
    page.wait(lambda: page.script("return document.activeElement.width == 720"), "the screen")


def steps_left(node):
    plan = node.run("sh", "-c", f"richtfest plan --json {STATE}/profile.yaml 2>/dev/null").stdout
    return [step["title"] for step in json.loads(plan) if not step["done"]]


def test_a_guest_of_the_other_node_is_operated(opened, tmp_path):
    n1, _, page, admin = opened
    show(page, "box")
    sees_screen(page)
    run(page, "Take snapshot", "Take snapshot")
    run(page, "Back up now")
    page.wait(lambda: page.button("Roll back") and page.button("Restore"), "the snapshot and the backup")
    page.open("Edit")
    page.fill({"memory": "256 MiB"})
    page.click("Show plan")
    page.click("Apply")
    page.finish()
    run(page, "Reboot", "Reboot")
    assert "262144" in n1.virsh("dominfo", "box")
    assert steps_left(n1) == []
    page.element("#load .rf-line")
    page.picture("cluster-guest")
    page.open("Insert ISO")
    page.choose("upload", counter.installer_iso(tmp_path, 20 << 20))
    page.click("Insert")
    page.finish()
    assert ".iso" in n1.virsh("domblklist", "box")
    run(page, "Eject ISO")
    assert (admin, "richtfest guest reboot --json -- box") in {
        (entry["admin"], entry["message"]) for entry in json.loads(richtfest(n1, "audit --json"))}


def test_an_operator_has_one_password_for_the_cluster(opened):
    n1, n2, page, admin = opened
    n1.run("richtfest", "profile", "set", "access.staff+={name: otto, role: operator, guests: [box]}", "--yes",
           "--accept-risks")
    richtfest(n2, "cluster sync")
    richtfest(n2, "apply --node")
    richtfest(n1, "staff password otto")
    n2.run("systemctl", "stop", "richtfest-cluster-ssh.service")
    unsent = n1.run("richtfest", "staff", "password", "otto", "--json", check=False)
    assert unsent.returncode == 3
    n2.run("systemctl", "start", "richtfest-cluster-ssh.service")
    richtfest(n2, "cluster sync")
    page.switch_user(URL, "otto", json.loads(unsent.stdout)["password"])
    show(page, "box")
    sees_screen(page)
    run(page, "Reboot", "Reboot")
    assert "otto" in {entry["admin"] for entry in json.loads(richtfest(n1, "audit --json"))}
    page.switch_user(URL, admin, PASSWORD)


def test_a_guest_moves_both_ways(opened):
    n1, n2, page, _ = opened
    show(page, "box")
    for target in (n2, n1):
        page.open("Move")
        page.click(target.name)
        page.click("Discard the guest's snapshots, which a live move cannot keep")
        page.click("Move")
        page.finish()
        page.expect("#details", f"Node {target.name}")
        assert target.virsh("domstate", "box") == "running"
        assert steps_left(target) == ["Wait until box is healthy (1 probe)"]  # the bench runs no timers
        richtfest(target, "apply --node --unattended")


def test_the_guests_of_a_dead_leader_are_recovered(opened):
    n1, n2, page, _ = opened
    recovery_site.save(n1, "box", 7, "backup run")
    n1.power_off()
    page.expect("main", "The node n1 does not answer")
    page.click("Nodes")
    page.open("Recover its guests")
    page.expect("dialog", "Steps for box", "This node becomes the cluster's leader.")
    page.picture("recover-node")
    assert not page.button("Recover")
    page.click("I have made sure that n1 is powered off")
    if page.button("I have read the warnings"):
        page.click("I have read the warnings")
    page.click("Recover")
    assert "box runs on n2" in page.finish()
    assert recovery_site.runs(n2, "box") == [7, 7]
    show(page, "box")
    sees_screen(page)

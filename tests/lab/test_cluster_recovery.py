# SPDX-License-Identifier: GPL-3.0-or-later
"""Both nodes of a cluster are lost. Their replacements are only booted, and every guest returns to its node."""

import json
import os

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.network import rest_server, restic_key
from richtfest_lab.nodes.container_node import POOL, STATE
from richtfest_lab.nodes.container_site import RELEASE_PROGRAM, REPOSITORY, opened_site

BACKUP = f"backup: {{repository: '{REPOSITORY}', test: never}}\n"
GUEST = ("  - {{name: {}, recipe: custom, cores: 1, memory: 128 MiB, disk: 1 GiB, "
         "settings: {{health: running, firmware: bios}}{}}}\n")
HALT = b"\xfa\xf4\xeb\xfd".ljust(510, b"\0") + b"\x55\xaa"


@pytest.fixture
def site():
    with opened_site("cluster-recovery") as made:
        yield made


def richtfest(node, *words, **options):
    return node.run("richtfest", *words, **options).stdout


def bundle(node):
    return json.loads(node.path(f"{STATE}/cluster/bundle.json").read_text())


def placement(node):
    return {name: (guest["node"], guest["address"]) for name, guest in bundle(node)["guests"].items()}


def content(guest):
    return (HALT + f"the data of {guest}".encode()).ljust(1 << 20, b"\0")


def form(site, program, first, second):
    n1, n2 = site.add(1, program, site.profile(1) + first), site.add(2, program, site.profile(2) + second)
    n1.start()
    n2.start()
    richtfest(n1, "apply", "--node")
    richtfest(n1, "cluster", "ticket", "n2", "--output", "/root/ticket")
    richtfest(n2, "cluster", "join", "-", input=n1.path("/root/ticket").read_text())
    for node, guest in ((n1, "box"), (n2, "erp")):
        node.path("/root/disk").write_bytes(content(guest))
        richtfest(node, "guest", "import", guest, "/root/disk")
    for node in (n2, n1):
        richtfest(node, "apply", "--node")
        richtfest(node, "cluster", "sync")
    return n1, n2


def export(node):
    richtfest(node, "state", "export", "/root/export")
    return node.path("/root/export").read_text()


def wait_running(node, guest):
    wait_for(lambda: guest in node.virsh("list", "--name").split(), f"{guest} to run on {node.name}", pause=1)


def assert_recovered(nodes, before):
    n1 = nodes["n1"]
    for guest, (name, _) in before.items():
        node = nodes[name]
        wait_running(node, guest)
        node.run("qemu-img", "dd", "-U", "bs=1M", "count=1", f"if={POOL}/{guest}.qcow2", "of=/root/start")
        assert node.path("/root/start").read_bytes() == content(guest)
    for name, node in nodes.items():
        disks = {path.stem for path in node.path(POOL).glob("*.qcow2")}
        assert disks == {guest for guest in before if before[guest][0] == name}
        assert not node.path(f"{STATE}/ca/recovery.local").exists()
    assert placement(n1) == before
    assert not any("lost" in guest or "restore" in guest for guest in bundle(n1)["guests"].values())
    assert bundle(n1)["tickets"]["n2"]["used"]


@pytest.mark.core
def test_every_guest_returns_to_the_node_where_it_last_ran(site, program):
    box, erp = GUEST.format("box", ""), GUEST.format("erp", ", node: n2")
    n1, n2 = form(site, program, f"{BACKUP}guests:\n{box}{erp}", "")
    richtfest(n2, "backup", "login", input=rest_server.CREDENTIALS)
    restic_key.weaken_for(n2, site.folder / "restic/customer")
    exports = export(n1), export(n2)
    for node in (n1, n2):
        richtfest(node, "backup", "run")
    richtfest(n1, "guest", "move", "box", "n2")
    richtfest(n1, "backup", "due")  # only the identity tells of the move
    assert len(json.loads(richtfest(n1, "backup", "list", "box", "--json"))) == 1
    before, members = placement(n1), bundle(n1)["members"]
    assert [before[guest][0] for guest in ("box", "erp")] == ["n2", "n2"]
    site.lose_all()

    # In another order, new guests would get other addresses.
    n1 = site.reinstall(1, program, f"{BACKUP}guests:\n{erp}{box}", exports[0])
    n2 = site.reinstall(2, program, "", exports[1])
    n1.start()
    wait_for(n1.path(f"{STATE}/cluster/bundle.json").exists, "the founding")
    n2.start()
    assert_recovered({"n1": n1, "n2": n2}, before)
    for name, member in bundle(n1)["members"].items():  # the witness knows these
        assert (member["index"], member["mesh_key"]) == (members[name]["index"], members[name]["mesh_key"])
        assert member["client_key"] != members[name]["client_key"]


@pytest.mark.long
@pytest.mark.skipif(not os.path.exists(RELEASE_PROGRAM), reason="the release is not built (make earlier-releases)")
def test_one_export_and_the_backups_of_the_last_release_suffice(site, program):
    shared = f"{BACKUP}guests:\n{GUEST.format('box', '')}{GUEST.format('erp', ', node: n2, replicate: {to: n1}')}"
    n1, n2 = form(site, RELEASE_PROGRAM, shared.replace(", replicate: {to: n1}", ""), BACKUP)
    richtfest(n1, "backup", "login", input=rest_server.CREDENTIALS)
    richtfest(n1, "cluster", "sync")
    for node in (n1, n2):
        richtfest(node, "backup", "run")
    exported, before = export(n1), placement(n1)
    site.lose_all()

    n1, n2 = site.reinstall(1, program, shared, exported), site.reinstall(2, program, "", exported)
    n2.start()
    wait_for(lambda: "waiting for n1 to be restored" in richtfest(n2, "status", check=False), "n2 to wait", pause=2)
    n1.start()
    assert_recovered({"n1": n1, "n2": n2}, before)
    wait_for(lambda: bundle(n1)["guests"]["erp"].get("standby") == "n1", "the replication of erp", pause=1)
    keys = [node.path(f"{STATE}/ssh/ssh_host_ed25519_key").read_text() for node in (n1, n2)]
    assert keys[0] != keys[1]

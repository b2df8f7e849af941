# SPDX-License-Identifier: GPL-3.0-or-later
"""`richtfest fleet` and a cluster of two nodes in containers."""

import subprocess

import pytest

from richtfest_lab.network import rest_server
from richtfest_lab.nodes.container_node import STATE
from richtfest_lab.nodes.container_site import SERVER
from richtfest_lab.nodes.fleet_site import OWN, PROFILE
from richtfest_lab.nodes.pooled_site import mount_xfs
from test_fleet import YES, offline, opened

pytestmark = pytest.mark.core
REST = f"rest:http://{SERVER}:8001"
CLUSTER = "cluster: {id: n5, nodes: [{id: n5, endpoint: 192.0.2.5}, {id: n6, endpoint: 192.0.2.6}]}\n"
# Stopping the cluster's SSH service would not last: the sync timer starts it again.
UNREACHABLE = """table inet test {
    chain input { type filter hook input priority -10; tcp dport 7022 reject with tcp reset; }
}"""


@pytest.fixture(scope="module")
def formed(program):
    with opened("fleet-cluster", program, ()) as made:
        yield made


@pytest.fixture(scope="module")
def cluster(formed, program):
    formed.share()
    leader, member = formed.install(5, program, CLUSTER), formed.install(6, program, CLUSTER, apply=False)
    leader.run("richtfest", "cluster", "ticket", "n6", "--output", "/root/ticket")
    member.run("richtfest", "cluster", "join", "-", input=leader.path("/root/ticket").read_text())
    for node in (member, leader):
        node.run("richtfest", "apply", "--node")
        node.run("richtfest", "cluster", "sync")
        node.path("/etc/bench/automatic").touch()
        node.run("systemctl", "start", "richtfest-cluster-sync.timer")
    assert "ticket" in " ".join(entry["action"] for entry in formed.audit(5))
    return leader, member


@pytest.fixture
def fleet(formed, cluster):
    """Each test writes the members' files."""
    for number in (5, 6):
        formed.file(number).unlink(missing_ok=True)
    formed.share()
    return formed


@pytest.mark.parametrize("files", [(5, 6), (5,)], ids=["a file each", "one file"])
@pytest.mark.slow
def test_a_cluster_is_changed_through_its_leader(fleet, cluster, files):
    for number in files:
        fleet.file(number).write_text(OWN.format(number) + CLUSTER)
    zone = f"Etc/GMT+{len(files)}"
    fleet.share(zone=zone)
    assert fleet.station.results("apply", *YES, "--only=n[56]", "--wait=120") == {"n5": "done", "n6": "done"}
    assert all(zone in node.path(PROFILE).read_text() for node in cluster)
    assert [row["drift"] for row in fleet.station.rows("status", "--only=n[56]", status=None).values()] == [[], []]
    assert {entry["admin"] for entry in fleet.audit(6) if entry["action"] == "login"} == {"anna"}  # not the members


def test_the_files_of_a_cluster_must_agree_on_what_it_shares(fleet, cluster):
    def write(section):
        for number in (5, 6):
            fleet.file(number).write_text(OWN.format(number) + CLUSTER + section.replace("N", str(number)))

    write("backup: {repository: 'rest:https://192.0.2.99/r', keep: {daily: N}}\n")
    text = fleet.station.run("plan", "--only=n[56]", status=3).stdout
    assert "n6.yaml disagree on backup.keep" in text
    assert "selected or not: n6" in fleet.station.run("plan", "--only=n5").stdout
    write("backup: {repository: /mnt/N}\n")
    assert "disagree" not in fleet.station.run("plan", "--only=n[56]", status=None).stdout
    fleet.file(6).unlink()
    assert "profile of its own" in fleet.station.rows("backup", *YES, status=3)["n6"]["message"]


def test_an_admin_is_removed_from_a_cluster(fleet, cluster):
    fleet.file(5).write_text(OWN.format(5))
    assert "in no profile here" in fleet.station.rows("status", "--only=n5", status=3)["n6"]["problems"][0]["message"]
    fleet.file(5).write_text(OWN.format(5) + CLUSTER)
    with offline(fleet, 5):
        message = fleet.station.rows("remove-admin", "bernd", *YES, "--only=n[56]", status=3)["n6"]["message"]
    assert "leader" in message and "bernd.age" not in message
    assert [fleet.ssh("true", "bernd", number).returncode for number in (5, 6)] == [0, 255]
    cluster[1].run("nft", "-f", "-", input=UNREACHABLE)
    fleet.station.run("remove-admin", "bernd", *YES, "--only=n5.yaml", "--except=n6", status=3)  # no majority
    cluster[1].run("nft", "delete", "table", "inet", "test")
    assert "Keep the account bernd locked" in cluster[0].run("richtfest", "apply", "--node").stdout
    assert fleet.ssh("true", "bernd", 5).returncode == 255
    rows = fleet.station.rows("remove-admin", "bernd", *YES, "--only=n[56]", "--wait=120", "--replace-secrets")
    assert [(row["result"], row.get("secrets_replaced")) for row in rows.values()] == [("done", True), ("done", None)]
    assert all("Permission denied" in fleet.ssh("true", "bernd", number).stderr for number in (5, 6))
    assert any(entry["admin"] == "anna" and "node.admins[bernd]" in entry["message"] for entry in fleet.audit(5))
    assert not any(node.path(f"{STATE}/admin-bernd.locked").exists() for node in cluster)


@pytest.mark.slow
def test_each_repository_of_a_cluster_gets_a_new_password(fleet, cluster):
    def keys():
        listed = [node.run("richtfest", "backup", "restic", "--", "key", "list", "--json").stdout for node in cluster]
        return [text.count('"id"') for text in listed]

    def remove():
        return fleet.station.results("remove-admin", "bernd", *YES, "--wait=120", "--replace-secrets")

    for number, node in enumerate(cluster, 5):
        mount_xfs(node, "/mnt")
        fleet.file(number).write_text(OWN.format(number) + CLUSTER + "backup: {repository: /mnt/backup}\n")
    fleet.station.run("apply", *YES, "--wait=120")
    fleet.station.run("backup", *YES)
    assert "selected or not: n6" in fleet.station.run("remove-admin", "bernd", "--only=n5", status=2).stderr
    assert keys() == [1, 1] and remove() == {"n5": "done", "n6": "done"} and keys() == [2, 2]
    assert remove() == {"n5": "unchanged", "n6": "unchanged"}
    cluster[0].run("rm", f"{STATE}/admin-bernd.revoked")  # as if only the member had replaced its secrets
    assert remove() == {"n5": "done", "n6": "unchanged"}


@pytest.fixture(scope="module")
def served(formed, tmp_path_factory):
    """The directory of a REST server that needs no login."""
    folder = tmp_path_factory.mktemp("served")
    argv = [rest_server.program(), "--no-auth", f"--path={folder}", f"--listen={SERVER}:8001"]
    with subprocess.Popen([*formed.station.inside, *argv]) as server:
        yield folder
        server.kill()


def back_up_to(fleet, repository):
    for number in (5, 6):
        fleet.file(number).write_text(f"{OWN.format(number)}{CLUSTER}backup: {{repository: '{repository}'}}\n")
    fleet.station.run("apply", *YES, "--wait=120")
    return fleet.station.rows("backup", *YES)


def test_members_that_start_together_create_one_repository(fleet, served):
    assert [row["result"] for row in back_up_to(fleet, f"{REST}/r").values()] == ["done", "done"]
    assert len(list(served.glob("r/keys/*"))) == 1


@pytest.mark.slow
def test_a_shared_password_that_was_out_of_use_is_replaced_on_its_return(fleet, cluster, served):
    def remove():
        fleet.station.run("remove-admin", "bernd", *YES, "--wait=120", "--replace-secrets")

    back_up_to(fleet, f"{REST}/r")
    for node in cluster:
        mount_xfs(node, "/srv")
    back_up_to(fleet, "/srv/backup")
    remove()
    assert "may know" in " ".join(back_up_to(fleet, f"{REST}/new")["n5"]["warnings"])
    revoked, = served.glob("new/keys/*")
    remove()
    for node in cluster:
        node.run("sh", "-ec", "richtfest state export; richtfest backup login </dev/null")
    assert not revoked.exists() and "may know" not in fleet.station.run("backup", *YES).stderr

# SPDX-License-Identifier: GPL-3.0-or-later
"""`backup`, `monitoring` and `updates` in a cluster: what members take over, and what stays their own."""
import pytest
from members import STATE, Site, missing

pytestmark = pytest.mark.skipif(bool(missing()), reason=missing() or "")

BACKUP = "backup: {repository: 'rest:https://backup.example/one'}\n"
HOOK = "monitoring: {webhooks: [{name: ops, format: text}], heartbeat: 'https://beat.example/%s'}\n"


@pytest.fixture
def site():
    with Site() as built:
        yield built


def join(site, leader, number, nodes, more=""):
    node = site.install(number, site.profile(number, nodes) + more)
    node.join(leader.ticket(node.id))
    node.sync()
    return node


def secret(node):
    return node.path(f"{STATE}/alerts/ops").read_text()


def jobs(node):
    return [job["id"] for job in node.json("status")["backup"]["jobs"]]


def test_members_follow_the_cluster_unless_they_brought_their_own(site):
    n1 = site.install(1, site.profile(1, 0) + BACKUP + HOOK % "n1")
    n1.richtfest("alerts", "login", "ops", stdin="https://chat.example/first\n")
    n1.apply(site.profile(1, 3) + BACKUP + HOOK % "n1")
    n1.sync()
    n2 = join(site, n1, 2, 3, "monitoring: {heartbeat: 'https://beat.example/n2'}\nupdates: {at: '03:10'}\n")
    own = BACKUP.replace("one", "three") + "monitoring: {webhooks: [{name: ops, format: slack}]}\n"
    n3 = site.install(3, site.profile(3, 3) + own)
    n3.path(f"{STATE}/ca/backup").mkdir(parents=True)
    n3.path(f"{STATE}/ca/backup/password").write_text("three's")
    n3.join(n1.ticket("n3"))
    n3.sync()

    assert "backup.example/one" in n2.profile() and "beat.example/n2" in n2.profile()
    assert "beat.example" not in str(n1.bundle()) and "beat.example/n1" in n1.profile()
    assert "03:10" in n1.profile() and "03:10" in n3.profile()
    assert secret(n2) == "https://chat.example/first" and not n3.path(f"{STATE}/alerts/ops").exists()
    assert ["backup-check" in jobs(node) for node in (n1, n2, n3)] == [True, False, True]
    assert all("backup-node" in jobs(node) for node in (n1, n2, n3))

    assert "for the cluster" in n2.richtfest("alerts", "login", "ops", stdin="https://chat.example/second\n")
    assert "for the cluster" not in n3.richtfest("alerts", "login", "ops", stdin="https://chat.example/third\n")
    assert [secret(node).split("/")[-1] for node in (n1, n2, n3)] == ["second", "second", "third"]
    assert "chat.example" not in n1.richtfest("status", "--cluster", "--json", code=None)

    # The leader gets a password from whichever member needs it first.
    n2.richtfest("backup", "key")
    passwords = {node.path(f"{STATE}/ca/backup/password").read_text() for node in (n1, n2, n3)}
    assert len(passwords) == 1 and "three's" not in passwords
    n2.sync()
    assert [node.json("status")["backup"]["key_exported"] for node in (n1, n2, n3)] == [True, True, False]
    n3.path("/run/key.age").write_text(n3.run("richtfest", "backup", "key").stdout)
    assert n3.run("age", "-d", "-i", str(site.directory / "key"), "/run/key.age").stdout == "three's"

    n2.apply(site.profile(2, 3) + BACKUP.replace("one", "two"))
    assert "backup.example/two" in n1.profile() and "webhooks" in n2.profile()
    assert "backup.example/three" in n3.profile()
    assert "`backup` applies to this node only" in n3.apply(site.profile(3, 3) + own.replace("three", "four"))
    assert "backup.example/two" in n1.profile()

    # Omitting a section returns to the cluster's; deleting it from the stored profile removes it everywhere.
    n3.apply(site.profile(3, 3, admins=["ada", "bob"]))
    n3.sync()
    assert "backup.example/two" in n3.profile() and secret(n3) == "https://chat.example/second"
    stored, edited = n1.path(f"{STATE}/profile.yaml"), site.profile(1, 3, admins=["ada", "bob"]) + HOOK % "n1"
    stored.write_text(edited)
    n1.apply(None, "--unattended")
    assert "backup.example/two" in n1.profile()
    stored.write_text(edited)
    n1.apply()
    n1.sync()
    assert not any("backup" in node.profile() or "updates" in node.profile() for node in (n1, n2, n3))


def test_a_new_shared_password_leaves_another_repository_its_own(site):
    n1 = site.install(1, site.profile(1, 2) + BACKUP)
    n1.apply()
    n2 = join(site, n1, 2, 2, BACKUP.replace("one", "two"))
    n2.richtfest("backup", "key")
    password = n1.path(f"{STATE}/ca/backup/password")
    former = password.read_text()
    password.write_text("changed")
    n1.sync()
    n2.path("/run/key.age").write_text(n2.run("richtfest", "backup", "key").stdout)
    assert n2.run("age", "-d", "-i", str(site.directory / "key"), "/run/key.age").stdout == former
    assert n2.path(f"{STATE}/ca/backup/password").read_text() == "changed"


def test_what_a_member_cannot_share_or_use_is_reported(site):
    n1 = site.install(1, site.profile(1, 2) + "backup: {repository: /srv/backup}\n")
    n1.apply()
    n2 = join(site, n1, 2, 2)
    n1.sync()
    assert "backup" not in n2.profile()
    assert "n1 makes backups" in n2.json("alerts", "list")["cluster-backup"]

    stored = n2.path(f"{STATE}/profile.yaml")
    stored.write_text(site.profile(2, 2).replace("level: raid1", "level: raid1, encryption: {unlock: passphrase}"))
    n1.path(f"{STATE}/profile.yaml").write_text(n1.profile() + "updates: {at: '03:10'}\n")
    n1.sync()
    assert "03:10" in n2.profile()
    window = n1.profile().replace("at: '03:10'", "window: 'Sun 03:00-05:00'")
    assert "n2 rejects the profile: updates.window" in n1.apply(window, code=1)
    assert "window" not in str(n1.bundle()) + n1.profile()

# SPDX-License-Identifier: GPL-3.0-or-later
"""A running cluster: publishing, catching up, nodes that are down, takeover, removal and rebuilding."""
import json
from concurrent.futures import ThreadPoolExecutor

import pytest
from members import STATE, Site, missing

pytestmark = pytest.mark.skipif(bool(missing()), reason=missing() or "")

WEB = "{name: web, recipe: debian}"
BOX = "{name: box, recipe: debian, node: n2}"


@pytest.fixture
def site():
    with Site() as built:
        yield built


def steps_of(node, guest):
    return [step for step in node.steps() if step.endswith(f"/{guest}")]


def test_changes_need_a_majority_and_reach_a_node_that_was_away(site):
    n1, n2, n3 = site.cluster(3, guests=[WEB])
    n3.power_off()
    assert "published" in n2.apply(site.profile(2, 3, [WEB, BOX], admins=["ada", "bob"]))
    assert n1.bundle() == n2.bundle() and n1.bundle()["guests"]["box"]["node"] == "n2"
    assert "bob" in n1.profile() and "bob" not in n3.profile()
    n2.path(f"{STATE}/guests/box").mkdir()
    n2.path(f"{STATE}/guests/box/born").write_text("first")
    n2.sync()

    n2.power_off()
    before, profile = n1.bundle(), n1.profile()
    assert "no majority: only 1 of 3" in n1.apply(site.profile(1, 3, [WEB]), code=3)
    assert "no majority" in n1.richtfest("cluster", "remove", "n3", code=3)
    assert n1.bundle() == before and n1.profile() == profile
    local = site.profile(1, 3, [WEB, BOX], admins=["ada", "bob"]).replace("n1.example.org", "one.example.org")
    n1.apply(local)
    assert n1.bundle() == before and n1.profile() == local

    n3.sync()
    assert n3.bundle() == before and "bob" in n3.profile() and "n3.example.org" in n3.profile()
    assert n3.path(f"{STATE}/guests/box/born").read_text() == "first"

    # A profile without `guests` leaves them alone, and one that this node refuses reaches no other.
    n3.apply(site.profile(3, 3, admins=["ada", "cy"]))
    assert "cy" in n1.profile() and "box" in n1.profile() and "box" in n3.profile()
    assert "n3 is a member" in n1.apply(site.profile(1, 2), code=1)
    assert n1.bundle() == n3.bundle()

    # Only an administrator's run publishes an edit of the stored profile.
    stored = n3.path(f"{STATE}/profile.yaml")
    stored.write_text(n3.profile().replace("name: cy", "name: dee"))
    n3.apply(None, "--unattended")
    assert "dee" not in n3.profile() and "dee" not in n1.profile()
    stored.write_text(n3.profile().replace("name: cy", "name: dee"))
    n3.apply()
    assert "dee" in n1.profile()


def test_a_node_of_a_pair_starts_the_guests_that_its_peer_cannot_have_taken(site):
    names = ("box", "moving", "copied", "standby")
    guests = [BOX.replace("box", name) for name in names]
    guests[2] = guests[2].replace("}", ", replicate: {to: n1}}")
    n1, n2 = site.cluster(2, guests=guests)
    n1.power_off()
    n2.power_off()
    bundle = n2.bundle()
    bundle["guests"]["moving"]["move"] = {"id": "1", "from": "n2", "to": "n1", "kind": "offline"}
    bundle["guests"]["standby"]["standby"] = "n1"
    bundle["guests"]["copied"].pop("standby", None)
    n2.path(f"{STATE}/cluster/bundle.json").write_text(json.dumps(bundle))
    assert "start/box" not in n2.steps()
    assert "unconfirmed" in n2.sync(code=3)
    assert [step for step in n2.steps() if step.startswith("start/")] == ["start/box"]
    assert not n2.json("status")["cluster"]["healthy"]

    changed = site.profile(2, 2, guests, admins=["bob"])
    assert "cluster takeover --leader-is-off" in n2.apply(changed, code=3)
    n2.richtfest("cluster", "takeover", "--leader-is-off")
    assert "cluster ticket n1 --replace" in n2.apply(changed, code=3)


def test_a_fenced_member_is_not_needed_for_a_change(site):
    """Pacemaker's answers are mocked."""
    n1, n2 = site.cluster(2)
    n2.power_off()
    options = {"stonith-enabled": "true", "have-watchdog": "true", "stonith-watchdog-timeout": "30"}
    config = "".join(f"<nvpair name='{name}' value='{value}'/>" for name, value in options.items())
    n1.path("/run/cibadmin.xml").write_text(f"<configuration><crm_config>{config}</crm_config></configuration>")
    for tool in ("cibadmin", "crm_mon"):
        (site.tools / tool).write_text(f"#!/bin/sh\ncat /run/{tool}.xml\n")
        (site.tools / tool).chmod(0o755)
    n1.run("install", "-D", "/dev/null", "/run/richtfest-ha/started")
    changed = site.profile(1, 2, admins=["bob"])
    for quorum, unclean in (("false", "false"), ("true", "true"), ("true", "false")):
        assert "bob" not in n1.bundle()["profile"]
        n1.path("/run/crm_mon.xml").write_text(
            f"<pacemaker-result><summary><current_dc with_quorum='{quorum}'/></summary><nodes>"
            f"<node name='n2' online='false' unclean='{unclean}' pending='false'/></nodes></pacemaker-result>")
        n1.path("/run/new.yaml").write_text(changed)
        n1.run("richtfest", "apply", "/run/new.yaml", code=None, env={"RICHTFEST_KILL_AT": "sshd:before"})
    assert "bob" in n1.bundle()["profile"]
    n2.sync()
    assert "bob" in n2.profile()


def test_a_booting_node_waits_for_its_peers_or_for_confirmation(site):
    n1, n2, n3 = site.cluster(3, guests=[WEB, BOX])
    n3.power_off()
    n1.power_off()
    n2.power_off()
    assert "unconfirmed" in n2.sync(code=3)
    assert steps_of(n2, "box") == ["placement/box"]
    status = n2.json("status")
    assert not status["cluster"]["healthy"] and "cannot reach n1" in status["cluster"]["problem"]
    assert [(guest["name"], guest["placement"]) for guest in status["guests"]["guests"]] == [("box", "unconfirmed")]
    assert "guest web" not in status["unhealthy"]
    assert "richtfest cluster confirm" in n2.richtfest("status", code=3)

    everything = n2.json("status", "--cluster")
    assert not everything["healthy"] and not everything["majority"]
    assert [(node["id"], node["state"], node["cockpit"]) for node in everything["nodes"]] == [
        ("n1", "unreachable", "https://192.0.2.1:9090/"), ("n2", "online", "https://192.0.2.2:9090/"),
        ("n3", "unreachable", "https://192.0.2.3:9090/")]
    assert [(guest["name"], guest["node"]) for guest in everything["guests"]] == [("web", "n1"), ("box", "n2")]
    assert "NOT healthy: node n1" in n2.richtfest("status", "--cluster", code=3)

    n2.richtfest("cluster", "confirm")
    assert "start/box" in n2.steps()
    assert steps_of(n1, "web") == ["placement/web"]
    n1.sync()
    assert "start/web" in n1.steps()
    nodes = n2.json("status", "--cluster")["nodes"][:2]
    assert [(node["state"], node["status"]["node"]["id"]) for node in nodes] == [("online", "n1"), ("online", "n2")]


def test_two_takeovers_by_one_node_both_succeed(site):
    """An administrator's command can meet the one that follows a failover."""
    n1, n2 = site.cluster(2)
    epoch = n1.bundle()["epoch"]
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda _: n2.richtfest("cluster", "takeover"), range(2)))
    assert [(node.bundle()["leader"], node.bundle()["epoch"]) for node in (n1, n2)] == [("n2", epoch + 1)] * 2


def test_takeover(site):
    n1, n2, n3 = site.cluster(3, listed=4)
    ticket = n1.ticket("n4")
    n3.richtfest("cluster", "takeover")
    assert [node.bundle()["leader"] for node in (n1, n2, n3)] == ["n3"] * 3
    n4 = site.install(4, site.profile(4, 4))
    n4.join(ticket)
    n1.richtfest("cluster", "remove", "n4")

    n3.power_off()
    n1.power_off()
    assert "--leader-is-off" in n2.richtfest("cluster", "takeover", code=2)
    assert "no majority" in n2.richtfest("cluster", "takeover", "--leader-is-off", code=3)
    n1.power_on()
    n2.richtfest("cluster", "takeover", "--leader-is-off")
    n1.apply(site.profile(1, 3, admins=["ada", "bob"]))

    # The former leader returns and at once makes a change of its own.
    n3.apply(site.profile(3, 3, admins=["ada", "bob", "cy"]))
    assert n1.bundle() == n2.bundle() == n3.bundle() and n3.bundle()["leader"] == "n2" and "cy" in n2.profile()


def test_remove(site):
    n1, n2, n3 = site.cluster(3, guests=[WEB, BOX])
    assert "cannot remove itself" in n2.richtfest("cluster", "remove", "n2", code=2)
    assert "n1 is the leader" in n2.richtfest("cluster", "remove", "n1", code=2)
    assert "n2 still hosts box" in n1.richtfest("cluster", "remove", "n2", "--abandon-guests", code=2)

    n2.richtfest("cluster", "remove", "n3")
    assert list(n1.bundle()["members"]) == ["n1", "n2"]
    assert n3.bundle() == {"format": 1, "id": "n1"} and not n3.path(f"{STATE}/ca/key.pem").exists()
    assert "was removed" in n3.sync(code=2)
    assert not steps_of(n3, "web") and not n3.path("/run/sshd.pid").exists()

    n2.power_off()
    assert "--abandon-guests" in n1.richtfest("cluster", "remove", "n2", code=2)
    assert "The disk of box is lost" in n1.richtfest("cluster", "remove", "n2", "--abandon-guests")
    assert steps_of(n1, "box") == ["placement/box"]
    assert "refused the key" in n2.sync(code=3)
    assert steps_of(n2, "box") == ["placement/box"]

    n3.join(n1.ticket("n3"))
    assert n3.bundle() == n1.bundle() and n3.path(f"{STATE}/ca/key.pem").exists()


def test_a_rebuilt_founder_takes_its_predecessors_place(site):
    old, n2 = site.cluster(2, guests=[WEB, BOX])
    former = n2.bundle()["members"]["n1"]
    assert "still running" in n2.richtfest("cluster", "ticket", "n1", "--replace", code=2)
    old.power_off()
    n2.richtfest("cluster", "takeover", "--leader-is-off")
    assert "already a member" in n2.richtfest("cluster", "ticket", "n1", code=2)
    ticket = n2.ticket("n1", "--replace")
    status = n2.json("status", "--cluster")
    assert status["nodes"][0]["state"] == "being replaced" and status["guests"][0]["state"] == "lost"

    # The old machine comes back: its keys no longer work, so it starts nothing.
    old.path("/etc/systemd/system/richtfest-front.service").touch()
    assert "refused the key" in old.sync(code=3)
    assert "start richtfest-front" not in old.path("/run/systemctl.log").read_text()
    assert "replaced or removed" in old.richtfest("cluster", "confirm", code=2)
    assert "already holds the state" in old.join(ticket, code=2)
    assert steps_of(old, "web") == ["placement/web"]
    old.close()

    # Without its ticket, the new machine must not found the cluster again.
    new = site.install(1, site.profile(1, 2, [WEB, BOX]))
    new.apply(None, "--unattended")
    assert "192.0.2.2" in new.json("status")["cluster"]["problem"]
    assert not new.path(f"{STATE}/cluster/bundle.json").exists()

    new.join(ticket)
    new.sync()
    member = n2.bundle()["members"]["n1"]
    assert (member["index"], member["generation"]) == (former["index"], 2)
    assert all(member[key] != former[key] for key in ("host_key", "client_key", "mesh_key"))
    assert steps_of(new, "web") == ["placement/web"]
    assert "richtfest guest import web FILE" in new.richtfest("status", code=3)

    new.run("qemu-img", "create", "-q", "-f", "qcow2", "/run/web.qcow2", "1M")
    new.richtfest("guest", "import", "web", "/run/web.qcow2")
    new.apply()
    assert "lost" not in n2.bundle()["guests"]["web"] and "start/web" in new.steps()

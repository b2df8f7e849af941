# SPDX-License-Identifier: GPL-3.0-or-later
"""Founding a cluster and joining it with tickets, including every way in which a join goes wrong."""
import base64
import hashlib
import json
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from members import PATH, STATE, TOP, Site, missing

pytestmark = pytest.mark.skipif(bool(missing()), reason=missing() or "")

WEB = "{name: web, recipe: debian}"
BOX = "{name: box, recipe: debian, node: n2}"


@pytest.fixture
def site():
    with Site() as built:
        yield built


def fields(ticket):
    return json.loads(base64.b64decode(ticket.split(".")[1]))


def edited(ticket, **changes):
    """The ticket with other fields and a matching checksum."""
    body = base64.b64encode(json.dumps(fields(ticket) | changes).encode())
    return f"RICHTFEST-TICKET-1.{body.decode()}.{hashlib.sha256(body).hexdigest()[:8]}"


def provision(node, guest, address):
    """The records that a node keeps of a guest that is in use."""
    records = node.path(f"{STATE}/guests/{guest}")
    records.mkdir()
    (records / "address").write_text(f"{address}\n")
    (records / "settled.json").write_text('{"recipe": "debian"}\n')


def is_member(node):
    return node.path(f"{STATE}/cluster/bundle.json").exists()


def test_a_standalone_node_becomes_the_founder_and_a_second_one_joins(site):
    n1 = site.install(1, site.profile(1, 0, [WEB]))
    provision(n1, "web", "10.20.0.77")
    provision(n1, "kept", "10.20.0.78")
    former = n1.profile()
    profile = site.profile(1, 2, ["{name: web, recipe: debian, node: n2}", BOX], admins=["ada", "bob"])
    assert "founded cluster n1" in n1.apply(profile)
    assert n1.profile() == profile and n1.path(f"{STATE}/profile.yaml.before").read_text() == former
    guests = n1.bundle()["guests"]
    assert guests["web"] == {"node": "n1", "address": "10.20.0.77"}
    assert guests["kept"] == {"node": "n1", "address": "10.20.0.78"}
    assert guests["box"]["node"] == "n2"

    n2 = site.install(2, site.profile(2, 0))
    ticket = n1.ticket("n2")
    assert ticket.count("\n") == 1 and fields(ticket)["seed"] not in json.dumps(n1.bundle())
    assert "n2 has joined cluster n1" in n2.join(ticket)
    assert "n2 has joined cluster n1" in n2.join(ticket)
    assert "n2.example.org" in n2.profile()
    for name in ("ca/ca.pem", "ca/key.pem", "guests/web/settled.json"):
        assert n2.path(f"{STATE}/{name}").read_text() == n1.path(f"{STATE}/{name}").read_text()
    assert n2.path(f"{STATE}/cluster").stat().st_mode & 0o077 == 0
    assert {"admin/bob", "disk/box", "start/box"} <= set(n2.steps())
    assert not [step for step in n2.steps() if step.endswith("/web")]
    assert not [step for step in n1.steps() if step.endswith("/box")]
    assert "web is on node n1" in n2.richtfest("guest", "snapshot", "web", code=3)
    assert "web is on node n1" in n2.richtfest("guest", "delete", "web", "--with-its-disk", code=3)
    assert n2.path(f"{STATE}/guests/web/settled.json").exists()


def test_a_stored_ticket_is_retried_until_the_leader_answers(site):
    (n1,) = site.cluster(1, listed=2, guests=[BOX])
    n2 = site.install(2, site.profile(2, 2))
    stored = n2.path(f"{STATE}/cluster-ticket")
    n1.richtfest("guest", "delete", "box", "--with-its-disk")
    assert not n1.bundle()["guests"]
    n1.apply()
    assert "has no ticket" in n2.json("status")["cluster"]["problem"]
    stored.write_text(n1.ticket("n2"))
    n1.power_off()

    done = n2.run("richtfest", "apply", "--node", "--unattended", code=3)
    assert "ada" in n2.run("id", "ada").stdout, done.stdout
    status = n2.json("status")
    assert status["cluster"]["state"] == "joining" and "cannot reach n1" in status["cluster"]["problem"]
    assert not n2.path(f"{STATE}/ca").exists() and stored.exists()

    n1.power_on()
    n2.sync()
    assert not stored.exists() and n2.json("status")["cluster"]["healthy"]
    assert "disk/box" in n2.steps()
    n2.sync()
    assert n2.path("/run/systemctl.log").read_text().count("start --no-block richtfest-apply.service") == 1


def test_bad_tickets_change_nothing(site):
    (n1,) = site.cluster(1, listed=3)
    n2 = site.install(2, site.profile(2, 3))
    assert "n9 is not in cluster.nodes" in n1.richtfest("cluster", "ticket", "n9", code=1)
    assert "already a member" in n1.richtfest("cluster", "ticket", "n1", code=2)
    assert "nothing to replace" in n1.richtfest("cluster", "ticket", "n2", "--replace", code=2)

    expired = n1.ticket("n2", "--expires", "1s")
    time.sleep(1)
    assert "the ticket expired" in n2.join(expired, code=2)
    assert "the ticket expired" in n2.join(edited(expired, expires=2**33), code=2)

    ticket, foreign = n1.ticket("n2"), n1.ticket("n3")
    before, profile = n1.bundle(), n2.profile()
    assert "refused the key" in n2.join(expired, code=3)
    assert "incomplete or was altered" in n2.join(ticket[:60] + ticket[61:], code=64)
    assert "refused the key" in n2.join(edited(ticket, seed=base64.b64encode(bytes(32)).decode()), code=3)
    assert "the ticket is for node n3" in n2.join(foreign, code=1)
    assert "only valid for node n3" in n2.join(edited(foreign, node="n2"), code=2)
    assert "not the pinned key" in n2.join(edited(ticket, host_key=site.key), code=3)
    assert "version mismatch" in n2.join(ticket.replace("TICKET-1.", "TICKET-2."), code=64)

    provision(n2, "own", "10.20.0.10")
    assert "must have no guests" in n2.join(ticket, code=2)
    n2.run("rm", "-r", f"{STATE}/guests", f"{STATE}/cluster")
    n2.run("sh", "-ec", f"cd {STATE}; mkdir -p private/guests; ln -s private/guests guests")
    assert "all or none must be encrypted" in n2.join(ticket, code=2)
    assert n2.path(f"{STATE}/private/cluster/client_key").exists()
    assert n1.bundle() == before and n2.profile() == profile and not is_member(n2)


def test_a_ticket_permits_only_joining_with_the_same_version(site):
    (n1,) = site.cluster(1, listed=2)
    n2 = site.install(2, site.profile(2, 2))
    ticket = n1.ticket("n2")
    # A wrapper for ssh changes the request, as another release would send it.
    wrapper = n2.path("/run/other/ssh")
    wrapper.parent.mkdir()

    def join_as(script, code):
        wrapper.write_text(f"#!/bin/bash\n{script}\n")
        wrapper.chmod(0o755)
        return n2.run("richtfest", "cluster", "join", "-", stdin=ticket, code=code, env={"PATH": f"/run/other:{PATH}"})

    rewrite = "sed '%s' | /usr/bin/ssh \"$@\""
    assert "version mismatch" in join_as(rewrite % 's/"format":1/"format":2/', 3).stderr
    assert "joining node 99.0" in join_as(rewrite % r's/"version":"[^"]*"/"version":"99.0"/g', 2).stderr
    assert "only permits joining" in join_as('exec /usr/bin/ssh "${@:1:$#-1}" fetch', 3).stderr
    assert list(n1.bundle()["members"]) == ["n1"]

    # Killed after the leader has admitted it, and before it has the bundle.
    join_as('[ "${!#}" != fetch ] || { kill -9 $PPID; exit 1; }; exec /usr/bin/ssh "$@"', -9)
    assert list(n1.bundle()["members"]) == ["n1", "n2"] and not is_member(n2)
    assert "published" in n1.apply(site.profile(1, 2, admins=["ada", "bob"]))
    other = site.install(3, site.profile(2, 2))
    assert "already used" in other.join(ticket, code=2)

    # Interrupted again while it activates the bundle.
    n2.path(f"{STATE}/ca").write_text("not a directory")
    n2.join(ticket, code=3)
    assert not is_member(n2)
    n2.path(f"{STATE}/ca").unlink()
    n2.join(ticket)
    assert n2.bundle() == n1.bundle() and "bob" in n2.profile()


def test_simultaneous_joins(site):
    (n1,) = site.cluster(1, listed=3)
    n2, twin, n3 = (site.install(number, site.profile(name, 3)) for number, name in ((2, 2), (4, 2), (3, 3)))
    second, third = n1.ticket("n2"), n1.ticket("n3")
    with ThreadPoolExecutor() as pool:
        said = list(pool.map(lambda node, ticket: node.join(ticket, code=None),
                             (n2, twin, n3), (second, second, third)))
    assert "n3 has joined" in said[2]
    assert sorted(("has joined" in text, "already used" in text) for text in said[:2]) == [(False, True), (True, False)]
    members = n1.bundle()["members"]
    assert sorted(member["index"] for member in members.values()) == [1, 2, 3]
    winner, loser = (n2, twin) if is_member(n2) else (twin, n2)
    assert members["n2"]["client_key"] == winner.path(f"{STATE}/cluster/client_key.pub").read_text().strip()
    assert not is_member(loser)


def test_a_standalone_node_has_no_cluster_commands(site):
    node = site.install(1, site.profile(1, 0))
    for words in (["cluster", "sync"], ["cluster", "ticket", "n2"], ["cluster", "takeover"], ["status", "--cluster"]):
        assert "standalone" in node.richtfest(*words, code=2)
    assert not node.path(f"{STATE}/cluster").exists()


def test_the_leader_reaches_a_joiner_whose_firewall_step_has_not_run(site):
    (n1,) = site.cluster(1, listed=2)
    n2 = site.install(2, site.profile(2, 2))
    n2.run("nft", "-f", "-", stdin=(TOP / "tests/golden/postinstall/nftables.conf").read_text())
    n2.path(f"{STATE}/cluster-ticket").write_text(n1.ticket("n2"))
    n2.apply()
    assert "cannot reach" not in n1.sync()
    n2.sync()
    assert not n1.bundle()["joining"]
    assert n2.run("nft", "list", "chain", "inet", "richtfest", "input").stdout.count("dport 7022") == 1

# SPDX-License-Identifier: GPL-3.0-or-later
"""Who keeps the quorum, with the real Corosync and witness. A node that loses it would reset itself."""
import json

import pytest
import yaml
from members import STATE, TOP, endpoint
from voters import WITNESS, Pair, missing, until

pytestmark = pytest.mark.skipif(bool(missing()), reason=missing() or "")

RELEASE = TOP / "build/releases/cb1405d8/build/richtfest"


def two_links(network="192.168.99"):
    return [{"id": f"n{n}", "endpoint": endpoint(n), "second_address": f"{network}.{n}"} for n in (1, 2)]


def alone(voter):
    until(f"{voter.node.id} is alone", lambda: voter.members() == [voter.number])


def test_a_survivor_outlasts_the_witness_and_the_return_of_its_peer():
    with Pair() as pair:
        n1, n2 = pair.voters
        pair.settle()
        n1.power_cut()
        alone(n2)
        assert n2.quorate() and n2.has_witness()
        n2.cut(WITNESS, n1.address)
        until("the silent witness is noticed", lambda: not n2.has_witness())
        assert n2.quorate()

        # The witness would vote for n1 now, and later prefer it to n2.
        n1.cut()
        n1.node.power_on()
        n1.node.sync()
        assert "alone" in n1.problems() and not n1.quorate() and not n1.device()
        n1.node.richtfest("cluster", "confirm")  # n2 answers, so it is not off
        assert "alone" in n1.problems()

        pair.stop_witness()
        n2.cut()
        until("n1 has quorum", n1.quorate)
        pair.start_witness()
        pair.settle()
        assert n2.losses() == 0 and "alone" not in n1.problems()


def test_after_a_joint_power_cut_a_node_needs_its_peer_or_a_confirmation():
    with Pair() as pair:
        n1, n2 = pair.voters
        pair.settle()
        n1.power_cut()
        n2.power_cut()
        n2.cut()
        assert "no majority" in n2.node.sync(code=3)
        assert "alone" in n2.problems() and not n2.quorate()
        n2.node.richtfest("cluster", "confirm")
        until("n2 has quorum", n2.quorate)

        n2.power_cut()
        pair.stop_witness()
        for voter in pair.voters:
            voter.node.power_on()
        pair.sync()
        until("two votes suffice", lambda: n1.quorate() and n2.quorate())


@pytest.mark.parametrize("timing", ["standard", "lan"])
def test_an_isolated_node_gives_up_the_vote_that_it_kept(timing):
    with Pair(nodes=two_links(), timing=timing) as pair:
        n1, n2 = pair.voters
        pair.settle()
        n1.cut(n2.address, "192.168.99.2", WITNESS)
        alone(n2)
        alone(n1)
        assert (n1.losses(), n2.losses()) == (1, 0) and n2.quorate() and not n1.quorate()


def test_a_new_tie_breaker_decides_a_split():
    with Pair() as pair:
        n1, n2 = pair.voters
        pair.settle()
        pair.change(tie_breaker="n2")
        n1.node.sync()
        until("the witness refuses n1", lambda: "node ID 2" in n1.device())
        assert not n1.has_witness()
        n2.node.sync()
        until("both have the witness", lambda: n1.has_witness() and n2.has_witness())
        assert (n1.losses(), n2.losses()) == (0, 0)
        n1.cut(n2.address)
        alone(n1)
        alone(n2)
        assert (n1.quorate(), n2.losses()) == (False, 0)
        n1.node.sync()
        until("the loser waits for its peer", lambda: not n1.device())


@pytest.mark.skipif(not RELEASE.exists(), reason="tests/compat/build_release.sh cb1405d8 has not run")
def test_a_running_pair_of_the_release_changes_its_algorithm():
    with Pair(RELEASE) as pair:
        pair.settle()
        assert all("Fifty-Fifty" in voter.device() for voter in pair.voters)
        pair.use(None)
        pair.sync()
        pair.sync()
        until("both use lms", lambda: all("LMS" in voter.device() and voter.has_witness() for voter in pair.voters))
        assert pair.n1.losses() == 0
        pair.n1.power_cut()
        alone(pair.n2)
        pair.stop_witness()
        until("the outage is noticed", lambda: not pair.n2.has_witness())
        assert pair.n2.quorate() and pair.n2.losses() == 0


def test_a_second_link_is_added_changed_and_carries_the_cluster():
    with Pair() as pair:
        n1, n2 = pair.voters
        pair.settle()
        pair.change(nodes=two_links("192.168.98"))  # a mistake: the nodes have no such addresses
        pair.sync()
        assert "over the second network is down" in n1.problems()["link/n2"]
        pair.change(nodes=two_links())
        pair.sync()
        until("both links are up", lambda: "link/n2" not in n1.problems())
        n1.cut(n2.address)
        until("the mesh is down", lambda: "over the mesh is down" in n1.problems().get("link/n2", ""))
        assert (n1.members(), n1.losses(), n2.losses()) == ([1, 2], 0, 0)


def fencing_wait(voter):
    cib = voter.node.path("/run/cib.log").read_text()
    return int(cib.rsplit('name="stonith-watchdog-timeout" value="')[-1].split('"')[0])


def watchdog(voter):
    return int(voter.sh(". /etc/default/sbd; echo $SBD_WATCHDOG_TIMEOUT"))


def reboot(pair, voter):
    voter.sh("systemctl stop corosync-qdevice.service; systemctl stop corosync.service; rm -r /run/richtfest-ha")
    voter.node.sync()
    pair.settle()


def test_the_wait_is_lowered_last_and_raised_first():
    with Pair(nodes=two_links()) as pair:
        n1, n2 = pair.voters
        pair.settle()
        pair.change(timing="lan")
        pair.sync()
        assert (watchdog(n1), watchdog(n2), fencing_wait(n1)) == (15, 15, 30) and "timing" in n2.problems()
        reboot(pair, n1)
        assert (watchdog(n1), watchdog(n2), fencing_wait(n1), n2.losses()) == (8, 15, 30, 0)
        reboot(pair, n2)
        assert (watchdog(n1), watchdog(n2), fencing_wait(n1)) == (8, 8, 16) and "timing" not in n2.problems()

        pair.change(timing="standard")
        n2.sh("systemctl stop corosync-qdevice.service; systemctl stop corosync.service")
        n2.node.sync()
        assert (watchdog(n2), fencing_wait(n1)) == (8, 16)  # the leader has not raised the wait yet
        pair.settle()
        assert fencing_wait(n1) == 30
        reboot(pair, n2)
        assert watchdog(n2) == 15


def preferred(voter):
    cib = voter.node.path("/run/cib.log").read_text()
    return cib.rsplit('id="front-home" rsc="front" node="')[-1].split('"')[0]


def test_the_front_role_prefers_the_node_that_dns_names():
    image = f"url: 'https://example.org/a', sha256: '{'ab' * 32}', format: raw, host: www.example.org"
    with Pair(guest=f"recipe: image, settings: {{{image}}}") as pair:
        n1, n2 = pair.voters
        n1.sh(f"echo {endpoint(2)} www.example.org >>/etc/hosts")
        pair.settle()
        assert preferred(n1) == "n2"
        assert all("run on n1, but DNS is taken to name n2" in voter.problems()["front"] for voter in pair.voters)
        n1.node.richtfest("cluster", "takeover")
        pair.sync()
        assert preferred(n1) == "n1" and "front" not in n2.problems()


def test_the_stack_starts_although_the_stored_profile_has_an_unknown_key():
    with Pair() as pair:
        n1, n2 = pair.voters
        pair.settle()
        n2.sh("systemctl stop corosync-qdevice.service; systemctl stop corosync.service; rm -r /run/richtfest-ha")
        profile = yaml.safe_load(n2.node.profile())
        profile["cluster"]["of_a_later_release"] = profile["guests"][0]["of_a_later_release"] = True
        n2.node.path(f"{STATE}/profile.yaml").write_text(json.dumps(profile))
        assert "of_a_later_release" in n2.node.sync(code=1)
        until("n2 votes again", n2.quorate)
        assert n1.losses() == 0

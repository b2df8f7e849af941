# SPDX-License-Identifier: GPL-3.0-or-later
"""The members of a cluster notice a dead member and an unprotected guest."""
import json

import pytest
import yaml
from members import STATE, Site, missing

pytestmark = pytest.mark.skipif(bool(missing()), reason=missing() or "")


def member_problems(node):
    node.sync()
    status = {problem["key"]: problem for problem in node.json("status")["problems"]}
    alerts = node.json("alerts", "list")
    keys = [key for key in alerts if key == "quorum" or "is unreachable" in alerts[key]]
    assert all(status[key]["message"] == alerts[key] and not status[key]["fails"] for key in keys)
    return keys


def test_dead_members_and_the_lost_majority_are_problems_until_they_return():
    with Site() as site:
        n1, n2, n3 = site.cluster(3)
        assert member_problems(n1) == []
        n3.power_off()
        assert member_problems(n1) == member_problems(n2) == ["cluster/n3"]
        n2.power_off()
        assert member_problems(n1) == ["cluster/n2", "cluster/n3", "quorum"]
        n2.power_on()
        n3.power_on()
        assert member_problems(n1) == []


def test_every_member_reports_a_guest_that_stays_unprotected():
    with Site() as site:
        nodes = site.cluster(3, guests=["{name: web, recipe: debian}"])
        for node in nodes[:2]:  # its host, and another
            # Stored, but not applied: that would arm a watchdog.
            profile = yaml.safe_load(node.profile())
            profile["cluster"]["fencing"], profile["guests"][0]["ha"] = "softdog", True
            node.path(f"{STATE}/profile.yaml").write_text(json.dumps(profile))
            problem, = (problem for problem in node.json("status")["problems"] if problem["key"] == "ha/web")
            assert problem["message"].startswith("highly available guest web cannot fail over: Pacemaker does not run")
            node.richtfest("monitor")
            assert "ha/web" not in node.json("alerts", "list")  # setting it up may take an hour
            path = node.path(f"{STATE}/alerts.json")
            state = json.loads(path.read_text())
            state["delayed"]["ha/web"] -= 3600
            path.write_text(json.dumps(state))
            assert node.json("alerts", "list")["ha/web"] == problem["message"]

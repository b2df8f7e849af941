# SPDX-License-Identifier: GPL-3.0-or-later
"""The surviving members of a cluster notice a dead one."""
import pytest
from members import Site, missing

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

# SPDX-License-Identifier: GPL-3.0-or-later
"""Who gets to the cluster's SSH service, and what is logged."""
import json
import shutil
import time

import pytest
from members import STATE, Site, endpoint, missing

pytestmark = pytest.mark.skipif(bool(missing()), reason=missing() or "")


@pytest.fixture
def site():
    with Site() as built:
        yield built


def audited(node):
    events = map(json.loads, node.path(f"{STATE}/events.jsonl").read_text().splitlines())
    return [event["message"] for event in events if event.get("step", "").startswith("audit/")]


def test_tickets_joins_logins_and_removals_are_logged(site):
    n1, n2 = site.cluster(2)
    assert "backup repository's password" in n1.richtfest("cluster", "remove", "n2")
    issued, joined, removed = audited(n1)
    assert "issued a ticket for n2" in issued and "removed n2" in removed
    assert "accepted a join" in joined and f"from {endpoint(2)}" in joined


def test_sshd_refuses_a_ticket_a_week_after_its_expiry(site):
    (n1,) = site.cluster(1, listed=2)
    n2 = site.install(2, site.profile(2, 2))
    ticket = n1.ticket("n2")
    for days, code, reason in ((6, 2, "the ticket expired"), (8, 3, "refused the key")):
        bundle = n1.bundle()
        bundle["tickets"]["n2"]["expires"] = int(time.time()) - days * 86400
        n1.path(f"{STATE}/cluster/bundle.json").write_text(json.dumps(bundle))
        n1.sync()
        assert reason in n2.join(ticket, code=code)
    assert [message.split()[0] for message in audited(n1)] == ["issued", "refused"]


@pytest.mark.skipif(not shutil.which("nft"), reason="nft is not installed")
def test_only_listed_sources_and_endpoints_reach_the_port(site):
    profile = site.profile(1, 2).replace("cluster: {", f"cluster: {{from: [{endpoint(3)}], ")
    n1 = site.install(1, profile)
    n1.run("richtfest", "apply", "--node", code=-9, env={"RICHTFEST_KILL_AT": "admin-access:after"})
    n1.sync()
    others = [site.install(number, site.profile(number, 0)) for number in (2, 3, 4)]
    scans = [node.run("timeout", "2", "bash", "-c", f": </dev/tcp/{endpoint(1)}/7022", code=None) for node in others]
    assert [scan.returncode for scan in scans] == [0, 0, 124]

# SPDX-License-Identifier: GPL-3.0-or-later
"""Profiles with high availability that `check` accepts, but warns about."""
import json

import pytest
import yaml
from profile_cases import plus
from test_commands import run

CLUSTER = ("cluster: {id: kunde-n1, witness: {endpoint: 203.0.113.3}, "
           "nodes: [{id: kunde-n1, endpoint: 192.0.2.1}, {id: kunde-n2, endpoint: 192.0.2.2}]}")


def warnings(guests, **sections):
    profile = yaml.safe_load(plus(CLUSTER)) | {"guests": guests} | sections
    done = run("check", "-", stdin=json.dumps(profile))
    assert done.returncode == 0, done.stderr
    return done.stderr


@pytest.mark.parametrize("memory, warned", [("32 GiB", True), ("48 GiB", False)])
def test_the_standby_node_needs_memory_for_all_guests(memory, warned):
    guests = [{"name": name, "recipe": "debian", "memory": "12 GiB", **more}
              for name, more in (("crm", {"ha": True}), ("erp", {"ha": True}), ("wiki", {"node": "kunde-n2"}))]
    assert ("if kunde-n1 fails, kunde-n2 needs" in warnings(guests, requires={"memory": memory})) == warned


@pytest.mark.parametrize("protected", [False, True])
def test_the_domain_controller_should_fail_over_too(protected):
    guests = [{"name": "dc", "recipe": "active-directory", "ha": protected,
               "settings": {"realm": "AD.KUNDE.EXAMPLE", "domain": "KUNDE"}},
              {"name": "desk", "recipe": "terminal-server", "ha": True, "directory": "dc"}]
    assert ("set `ha` on dc too" in warnings(guests)) != protected

# SPDX-License-Identifier: GPL-3.0-or-later
"""A trial in a pool on the host's own file system, which may have no reflinks, as in the rehearsal."""

import os

import pytest

from richtfest_lab.nodes.container_node import running_node
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.long
GUEST = "guests: [{name: box, recipe: custom, cores: 1, memory: 128 MiB, disk: 1 GiB, settings: {health: running}}]\n"


@pytest.fixture
def node(program):
    yield from running_node(os.path.join(LOGS, "trial"), program)


def test_a_running_guest_gets_a_trial_which_the_status_shows(node):
    node.run("qemu-img", "create", "-qf", "qcow2", "/root/disk", "8M")
    node.apply(GUEST)
    for line in ("guest import box /root/disk", "apply --node", "guest clone box --trial"):
        node.run("richtfest", *line.split())
    assert node.json("status")["guests"]["guests"][0]["trial"]
    node.run("richtfest", "guest", "delete", "box.trial", "--with-its-disk")
    assert "trial" not in node.json("status")["guests"]["guests"][0]

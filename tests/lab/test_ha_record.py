# SPDX-License-Identifier: GPL-3.0-or-later
"""The resource agent keeps a guest's TPM state current on the other node. Containers; this needs no DRBD."""

import os
import shutil

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.errors import LabMissing
from richtfest_lab.nodes.container_pair import STATE, TPMS, Pair, guest_uuid
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.core

OWN, SHARED = f"{TPMS}/{guest_uuid('box')}/tpm2", f"{STATE}/guests/box/tpm/tpm2"
NOT_RUNNING, FAILING = 7, "/run/richtfest-ha/box.unpublished"


@pytest.fixture
def pair(program):
    folder = os.path.join(LOGS, "ha-record")
    shutil.rmtree(folder, ignore_errors=True)
    with Pair() as made:
        try:
            made.form(folder, program)
        except LabMissing as missing:
            pytest.skip(str(missing))
        made.create("box", tpm=True)
        yield made
    shutil.rmtree(folder)


def agent(node, action):
    return node.richtfest("ha", "agent", action, "box", "0", check=False).returncode


def monitor(node):
    """Also waits for the publication that the monitor may have started."""
    assert agent(node, "monitor") == 0
    wait_for(lambda: "publish" not in node.run("systemctl", "list-units", "richtfest-ha-*").stdout, "the publication")


def test_the_monitor_and_the_stop_publish_changes(pair):
    host, standby = pair.ends("box")
    monitor(host)
    assert standby.path(f"{SHARED}/tpm2-00.permall").read_bytes() == host.tpm("box")

    serial = standby.bundle()["serial"]
    monitor(host)
    assert standby.bundle()["serial"] == serial

    host.path(f"{OWN}/key").write_text("while running")
    host.run("mount", "--bind", "--read-only", f"{STATE}/guests/box", f"{STATE}/guests/box")
    monitor(host)
    assert host.path(FAILING).exists()
    host.run("umount", f"{STATE}/guests/box")
    monitor(host)
    assert not host.path(FAILING).exists()
    assert standby.path(f"{SHARED}/key").read_text() == "while running"

    host.path(f"{OWN}/key").write_text("at shutdown")
    assert agent(host, "stop") == 0 and agent(host, "monitor") == NOT_RUNNING
    assert standby.path(f"{SHARED}/key").read_text() == "at shutdown"

    # Pacemaker also stops a guest that has not run here, whose state may be stale.
    host.path(f"{OWN}/key").write_text("stale")
    assert agent(host, "stop") == 0
    assert standby.path(f"{SHARED}/key").read_text() == "at shutdown"

    # A publication that fails at the stop stays on record for the alert.
    host.virsh("start", "box")
    monitor(host)
    host.path(f"{OWN}/key").write_text("lost at shutdown")
    host.run("mount", "--bind", "--read-only", f"{STATE}/guests/box", f"{STATE}/guests/box")
    assert agent(host, "stop") == 0 and host.path(FAILING).exists()

# SPDX-License-Identifier: GPL-3.0-or-later
"""AppArmor, smartd, the exporter, and an update with its snapshot and reboot, on a complete node."""

import functools
import pathlib

import pytest

from richtfest_lab.nodes import drill
from test_roots import BOOT_SECONDS

pytestmark = pytest.mark.long
CHECKS = pathlib.Path(__file__).with_name("upkeep-checks.sh")


def test_a_node_is_confined_monitored_and_updated(lab, cached_node, shipped_profile):
    text = functools.partial(drill.profile_text, shipped_profile)
    cached, site = cached_node(drill.SLOW_NODE, text, drill.SIZE, drill.MEMORY, drill.put_mark, slow_clock=True)
    node = cached.start(lab, site, cached.spec(cached.overlays(lab.folder)))
    node.ssh("cat >checks.sh", input=CHECKS.read_text())
    node.sudo("bash checks.sh apparmor smart metrics update guest", timeout=3600)
    assert node.status()["security"]["confined"] == {drill.GUEST: True}
    site.reports.forgive()  # the broken guest upgrade
    runs = len(site.reports.runs())
    node.sudo("bash checks.sh reboot", check=False, timeout=BOOT_SECONDS)
    site.reports.wait_run_end(runs + 2, node.patience(3 * BOOT_SECONDS), lab.trouble)  # the update, then the boot
    node.wait_ssh().sudo("bash checks.sh rebooted", timeout=BOOT_SECONDS)

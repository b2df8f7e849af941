# SPDX-License-Identifier: GPL-3.0-or-later
"""The whole-machine test of `make test`: one ISO, from blank disks to a mirrored node with a healthy Debian guest."""

import dataclasses

import pytest
from richtfest_lab import host
from richtfest_lab.inputs import profile
from richtfest_lab.inputs.iso import Iso
from richtfest_lab.network.httpd import Server
from richtfest_lab.nodes import drill, kept, small
from richtfest_lab.nodes.node import Node
from richtfest_lab.nodes.reports import Reports
from richtfest_lab.vm.machine import free_port
from test_full_uefi import check_disks, check_logins, check_secrets

pytestmark = pytest.mark.core

# The emulator's CPU time for an installation measures the host's speed, whatever else runs there. On a host that needs
# more, a nested guest spends most of each timer tick on the tick itself and does not boot within the node's limits.
NESTING_LIMIT_SECONDS = 190


@pytest.fixture
def site(lab):
    """Independent of `url_iso`, whose file the other lab tests use at the same time."""
    with Server(free_port(), reports=Reports(lab.path("events.jsonl"))) as server:
        yield server


def check_node(node, site):
    check_disks(node)
    check_logins(node)
    check_secrets(node, site.reports, node.machine.console, [node.password])


def check_guest(node):
    assert drill.in_guest(node, "uname -n").strip().partition(".")[0] == drill.GUEST
    status = node.status()
    assert status["healthy"], status
    assert [(guest["name"], guest["healthy"]) for guest in status["guests"]["guests"]] == [(drill.GUEST, True)]


def test_from_blank_disks_to_a_healthy_guest(lab, built_iso, program, site, key, shipped_profile):
    text = profile.for_lab(shipped_profile, key, site.url("/report")).remove("guests")
    profile.shrink(text, cores=2, memory=drill.MEMORY)
    site.pages[kept.PAGE] = f"{text.text.rstrip()}\n{drill.GUESTS}"
    iso = Iso(built_iso, lab.path("node.iso"), program).profile_url(site.url(kept.PAGE))
    machine = lab.start(dataclasses.replace(small.spec(iso.path), memory=drill.MEMORY))
    site.reports.wait_run_end(1, kept.RUN_SECONDS, lab.trouble)
    cost = machine.cpu_seconds()
    machine.eject()
    site.reports.wait_event(f"start/{drill.GUEST}", "done", kept.RUN_SECONDS, lab.trouble)
    node = Node(machine, key).learn(site.reports)

    if host.accelerator().name == "tcg" and cost > NESTING_LIMIT_SECONDS:
        node.wait_ssh(small.RUN_SECONDS).sudo("sh -e", timeout=small.RUN_SECONDS, input=f"""
            systemctl stop richtfest-apply.service richtfest-watch.timer
            virsh -c qemu:///system suspend {drill.GUEST}
            """)
        check_node(node, site)
        pytest.skip(f"the node passed and its guest started, but this host is too slow to boot a nested guest: the "
                    f"installation took {cost:.0f} s of CPU time (limit: {NESTING_LIMIT_SECONDS} s)")
    assert site.reports.wait_run_end(2, kept.RUN_SECONDS, lab.trouble)["state"] == "done"
    check_node(node.wait_ssh(180), site)
    check_guest(node)

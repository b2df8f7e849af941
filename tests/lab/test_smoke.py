# SPDX-License-Identifier: GPL-3.0-or-later
"""The whole-machine test of `make test`: one ISO, from blank disks to a mirrored node with a healthy Debian guest."""

import dataclasses

import pytest
from richtfest_lab import host
from richtfest_lab.inputs import profile
from richtfest_lab.inputs.iso import Iso
from richtfest_lab.network.httpd import Server
from richtfest_lab.nodes import drill, kept, small
from richtfest_lab.nodes.reports import Reports
from richtfest_lab.vm.machine import free_port
from test_full_uefi import check_disks, check_logins, check_secrets

pytestmark = pytest.mark.core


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


def check_start_hook(node):
    """Containers have no AppArmor, which could keep libvirt from running the hook's program."""
    record = "/var/lib/richtfest/operations/probe.json"
    domain = ("<domain type='qemu'><name>probe</name><memory>16384</memory><os><type>hvm</type></os>"
              "<metadata><r:guest xmlns:r='urn:richtfest:guest:1'/></metadata></domain>")
    node.sudo(f"install -D /dev/null {record}")
    done = node.sudo("sh -c 'cat >/run/probe.xml; virsh create /run/probe.xml'", input=domain, check=False)
    assert "richtfest guest abandon probe" in done.stderr


def test_from_blank_disks_to_a_healthy_guest(lab, built_iso, program, site, key, shipped_profile):
    text = profile.for_lab(shipped_profile, key, site.url("/report")).remove("guests")
    profile.shrink(text, cores=host.nesting_cores(), memory=drill.MEMORY)
    site.pages[kept.PAGE] = f"{text.text.rstrip()}\n{drill.GUESTS}"
    iso = Iso(built_iso, lab.path("node.iso"), program, nesting=True).profile_url(site.url(kept.PAGE))
    spec = dataclasses.replace(small.spec(iso.path), cores=host.nesting_cores(), memory=drill.MEMORY, slow_clock=True)
    node = small.up_to_the_node(lab, lab.start(spec), site, key)
    node.share_connection()
    check_node(node, site)
    check_guest(node)
    check_start_hook(node)

# SPDX-License-Identifier: GPL-3.0-or-later
"""The rehearsal's customer gets a Kubernetes guest. It is emulated, because the kubelet needs cgroup controllers."""

import json

import pytest

from rehearsal_office import alerted
from richtfest_lab.clients import web
from richtfest_lab.clients.visitor import answer
from richtfest_lab.errors import LabMissing
from richtfest_lab.inputs.conda_copies import CondaCopies
from richtfest_lab.native.bench import add_images
from richtfest_lab.network.registry import registry
from richtfest_lab.nodes.container_node import STATE
from richtfest_lab.nodes.kubernetes_node import (GUEST, SHORTEN_CERTIFICATE, application, counting_instructions,
                                                 guest_entry)

HOST = "shop.musterkunde.example"


def make_report_due(node):
    """The node asks a guest for its report once an hour."""
    node.wait_idle("richtfest-watch.service")
    path = node.path(f"{STATE}/conditions/{GUEST}.json")
    path.write_text(json.dumps(json.loads(path.read_text()) | {"asked": 0}))


def deploy_to_kubernetes(node, provider, office, program):
    try:
        add_images(node, program, ["kubernetes"], CondaCopies())
    except LabMissing as missing:
        pytest.skip(str(missing))
    profile = node.path(f"{STATE}/profile.yaml")
    before = profile.read_text()
    guest = guest_entry(application("v1") | {"host": HOST}) | {"backup": False}
    profile.write_text(before.replace("\nguests:\n", f"\nguests:\n  - {json.dumps(guest)}\n"))
    try:
        with counting_instructions(node), registry(node):
            node.succeed("apply", "--node")
        assert answer(web.Site(HOST, office.site.port, office.site.authority)).startswith("v1 web-")
        with alerted(node, provider, make_report_due) as expect:
            node.in_guest(GUEST, "sh", "-ec", SHORTEN_CERTIFICATE)
            expect(f"guest/{GUEST}/warning")
            assert "apiserver.crt expires" in node.problems()[f"guest/{GUEST}/warning"]
            node.in_guest(GUEST, "cp", "/root/apiserver.crt", "/etc/kubernetes/pki")
    finally:
        node.virsh("destroy", GUEST, check=False)
        profile.write_text(before)
        node.finish("guest", "delete", GUEST, "--with-its-disk")
    node.succeed("apply", "--node")

# SPDX-License-Identifier: GPL-3.0-or-later
"""The rehearsal's customer gets a Kubernetes guest. It is emulated, because the kubelet needs cgroup controllers."""

import contextlib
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

HOST, ALERT = "shop.musterkunde.example", f"guest/{GUEST}/warning"


def make_report_due(node):
    """The node asks a guest for its report once an hour."""
    node.wait_idle("richtfest-watch.service")
    node.path(f"{STATE}/conditions/{GUEST}.json").unlink(missing_ok=True)


@contextlib.contextmanager
def kubernetes_guest(node):
    profile = node.path(f"{STATE}/profile.yaml")
    before = profile.read_text()
    guest = guest_entry(application("v1") | {"host": HOST}) | {"backup": False}
    profile.write_text(before.replace("\nguests:\n", f"\nguests:\n  - {json.dumps(guest)}\n"))
    try:
        with counting_instructions(node), registry(node):
            node.succeed("apply", "--node")
        yield
    finally:
        node.virsh("destroy", GUEST, check=False)
        profile.write_text(before)
        node.finish("guest", "delete", GUEST, "--with-its-disk")
        node.succeed("apply", "--node")


def deploy_to_kubernetes(node, provider, office, program):
    try:
        add_images(node, program, ["kubernetes"], CondaCopies())
    except LabMissing as missing:
        pytest.skip(str(missing))
    with alerted(node, provider, make_report_due) as expect, kubernetes_guest(node):
        assert answer(web.Site(HOST, office.site.port, office.site.authority)).startswith("v1 web-")
        node.in_guest(GUEST, "sh", "-ec", SHORTEN_CERTIFICATE)
        expect(ALERT)
        assert "apiserver.crt expires" in node.problems()[ALERT]
        node.in_guest(GUEST, "cp", "/root/apiserver.crt", "/etc/kubernetes/pki")
        node.check_now()
        assert ALERT not in node.problems()

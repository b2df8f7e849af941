# SPDX-License-Identifier: GPL-3.0-or-later
"""The ISO on a server as providers rent it out: no DHCP, a /32 address, a private NIC, and an OS on the disk."""

import socket

import pytest

from richtfest_lab.inputs import profile
from richtfest_lab.inputs.iso import Iso
from richtfest_lab.nodes import drill, provider
from richtfest_lab.nodes.node import Node

pytestmark = pytest.mark.long

PAGE = "/profile.yaml"


def install(lab, site, text):
    """The provider's OS stops the first run; the consent is then added to the profile on the web server."""
    refusal = site.reports.wait_run_end(1, 900, lab.trouble, allow_failed=True)
    assert refusal["state"] == "failed" and provider.OS_DISK_SERIAL in refusal["message"]
    site.reports.forgive()
    site.pages[PAGE] = text.set("storage.foreign", {"wipe": [provider.OS_DISK_SERIAL]}).text
    site.reports.wait_run_end(2, 1200, lab.trouble)
    assert site.reports.wait_run_end(3, 2400, lab.trouble)["message"] == "the profile is applied"


def check_reachable(node, site):
    status = node.status()
    (guest,) = status["guests"]["guests"]
    assert status["healthy"] and guest["healthy"], status
    assert [route["gateway"] for route in status["network"]["default_routes"]] == [provider.GATEWAY]
    assert node.cockpit_page()[0] == 200
    with node.tunnel(guest["address"], 22) as port, socket.create_connection(("127.0.0.1", port), 120) as connection:
        assert connection.recv(4) == b"SSH-"
    fetch = f"import urllib.request as u; print(u.urlopen('{site.url(PAGE)}').status)"
    assert node.guest_exec(drill.GUEST, "/usr/bin/python3", "-c", fetch, timeout=600) == (0, "200\n")


def check_rollback(node, text):
    """The SSH session that applies a wrong gateway survives, and gets the error."""
    text.set("network.uplink", {"address": f"{provider.ADDRESS}/32", "gateway": "192.0.2.254"})
    node.ssh("cat >wrong.yaml", input=text.text)
    done = node.sudo("env RICHTFEST_GATEWAY_SECONDS=20 richtfest apply wrong.yaml", check=False, timeout=900)
    assert done.returncode == 2 and "the previous network configuration was restored" in done.stdout, done
    assert provider.GATEWAY in node.ssh("ip route show default").stdout


def test_a_static_server_fetches_its_profile_and_ends_healthy(lab, built_iso, program, site, key, shipped_profile):
    text = profile.for_lab(shipped_profile, key, site.url("/report")).remove("guests").remove("requires")
    text.text = text.text.rstrip() + "\n" + drill.GUESTS
    site.pages[PAGE] = text.text
    site.start()
    iso = Iso(built_iso, lab.path("static.iso"), program)
    iso.profile_url(site.url(PAGE), "--ip", f"{provider.ADDRESS}/32,{provider.GATEWAY}",
                    "--nameserver", provider.NAMESERVER)
    with provider.server(lab.folder, built_iso, key) as spec:
        spec.iso, spec.memory = iso.path, drill.MEMORY
        machine = lab.start(spec)
        install(lab, site, text)
        node = Node(machine, key).wait_ssh().learn(site.reports)
        check_reachable(node, site)
        check_rollback(node, text)

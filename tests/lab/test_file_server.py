# SPDX-License-Identifier: GPL-3.0-or-later
"""A file server with a data disk on a whole machine. It joins an existing domain that runs in a container."""

import dataclasses
import json

import pytest

from richtfest_lab import host
from richtfest_lab.benches.container import ip
from richtfest_lab.guests.domain import DC
from richtfest_lab.guests.existing_domain import PASSWORD, SERVER, ExistingDomain
from richtfest_lab.inputs import profile
from richtfest_lab.inputs.iso import Iso
from richtfest_lab.network.httpd import Server
from richtfest_lab.nodes import kept, small
from richtfest_lab.nodes.container_node import in_network
from richtfest_lab.nodes.node import Node
from richtfest_lab.nodes.reports import Reports
from richtfest_lab.vm.machine import free_port

pytestmark = pytest.mark.long
MEMORY, SECONDS = 3072, 3600
GUEST = {"name": "files", "recipe": "file-server", "disk": "8 GB", "data_disks": [{"size": "10 GB"}],
         "directory": "office", "settings": {"shares": [{"name": "Office", "write": "office", "disk": 2}]}}


@pytest.fixture
def domain(lab):
    """The machine runs in the domain's network namespace."""
    with ExistingDomain(lab.path("domain")) as made, in_network(made.found().dc.network):
        ip("link", "set", "lo", "up")
        yield made


def test_a_file_survives_a_power_cut(lab, built_iso, program, key, shipped_profile, domain):
    def smb(commands):
        with node.tunnel("10.30.0.10", 445) as port:
            return domain.dc.run("smbclient", "//files.ad.test.example/Office", "-I", "127.0.0.1", "-p", str(port),
                                 "-t", "200", "--use-kerberos=required", "-U", login, "-c", commands,
                                 check=False).stdout

    login = f"anna%{domain.hire('anna')}"
    office = {"name": "office", "realm": "AD.TEST.EXAMPLE", "domain": domain.short_name, "server": SERVER,
              "address": DC, "ca": domain.ca, "ou": "Büro/Hosted"}
    with Server(free_port(), reports=Reports(lab.path("events.jsonl"))) as site:
        text = profile.for_lab(shipped_profile, key, site.url("/report")).remove("guests")
        profile.shrink(text.set("network.guests.subnet", "10.30.0.0/24"), cores=host.nesting_cores(), memory=MEMORY)
        site.pages[kept.PAGE] = f"{text.text}\nguests: {json.dumps([GUEST])}\ndirectories: {json.dumps([office])}\n"
        iso = Iso(built_iso, lab.path("node.iso"), program).profile_url(site.url(kept.PAGE))
        # No slow clock: the domain controller has the host's time, and Kerberos allows a skew of five minutes.
        machine = lab.start(dataclasses.replace(small.spec(iso.path), memory=MEMORY, cores=host.nesting_cores()))
        assert site.reports.wait_run_end(1, SECONDS, lab.trouble)["state"] == "done"
        machine.eject()
        machine.spec.iso = None
        assert "directory login office" in json.dumps(site.reports.wait_event("enrol/files", "failed", SECONDS))
        node = Node(machine, key).wait_ssh(300).learn(site.reports)
        node.sudo("richtfest directory login office", input=PASSWORD)
        node.sudo("richtfest apply --node", timeout=SECONDS)
        site.reports.forgive()
        assert "putting file" in smb("put /etc/os-release letter")
        assert node.guest_exec("files", "/usr/bin/sync", "-f", "/srv/disk2/shares/office/letter")[0] == 0

        small.back_after(node, lab, site, lambda: (machine.power_cut(), machine.start()), SECONDS)
        assert "Debian" in smb("get letter -")
        node.sudo("richtfest user disable anna", timeout=SECONDS)
        assert "ACCESS_DENIED" in smb("ls")
        node.sudo("richtfest user enable anna", timeout=SECONDS)
        assert "letter" in smb("ls")

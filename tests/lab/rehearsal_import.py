# SPDX-License-Identifier: GPL-3.0-or-later
"""An old server is uploaded to the rehearsal's node as the web page does it, and retired."""

from rehearsal_office import assert_healthy
from richtfest_lab.benches.container import wait_for
from richtfest_lab.guests.reader import write_reader_ova
from richtfest_lab.nodes.container_node import STATE
from richtfest_lab.page.requests import batch, console_until

OVA = {"upload": "vm.ova"}
ADD = ["guest", "add", "old", "--recipe", "custom", "--like", OVA, "--cores", "1", "--yes", "address=10.20.0.40",
       "backup=false", "settings.health=running", "settings.drivers=plain", "start_after=dc1"]


def import_and_retire(node, tmp_path):
    profile = node.path(f"{STATE}/profile.yaml")
    before, console = profile.read_text(), node.path("/var/log/libvirt/qemu/old-console.log")
    write_reader_ova(node, tmp_path)
    done = batch(node, [ADD, ["guest", "import", "old", OVA], ["apply", "--node"]], "/root/vm.ova")
    assert done.returncode == 0, done.stdout
    wait_for(lambda: "customer data" in console.read_text(), "the imported guest")
    assert f"{192 << 10} KiB" in node.virsh("dominfo", "old")
    console_until(node, ["richtfest", "guest", "screen", "old"], "RFB 003.008")
    node.succeed("guest", "shutdown", "old", "--force")
    node.succeed("guest", "remove", "old", "--yes")
    node.succeed("guest", "delete", "old", "--with-its-disk")
    node.succeed("apply", "--node")
    assert profile.read_text() == before
    assert_healthy(node)

# SPDX-License-Identifier: GPL-3.0-or-later
"""An old server is imported into the rehearsal's node, and retired."""

from rehearsal_office import assert_healthy
from richtfest_lab.benches.container import wait_for
from richtfest_lab.guests.reader import write_reader_ova
from richtfest_lab.nodes.container_node import STATE

OLD_SERVER = """  - {name: old, recipe: custom, cores: 1, memory: 192 MiB, disk: 1 GiB, data_disks: [{size: 9 MiB}],
     address: 10.20.0.40, backup: false, settings: {health: running, drivers: plain}}
"""


def import_and_retire(node, tmp_path):
    profile = node.path(f"{STATE}/profile.yaml")
    before, console = profile.read_text(), node.path("/var/log/libvirt/qemu/old-console.log")
    write_reader_ova(node, tmp_path)
    profile.write_text(before.replace("\nguests:\n", f"\nguests:\n{OLD_SERVER}"))
    node.succeed("guest", "import", "old", "/root/vm.ova")
    node.succeed("apply", "--node")
    wait_for(lambda: "customer data" in console.read_text(), "the imported guest")
    node.virsh("destroy", "old")
    profile.write_text(before)
    node.succeed("guest", "delete", "old", "--with-its-disk")
    node.succeed("apply", "--node")
    assert_healthy(node)

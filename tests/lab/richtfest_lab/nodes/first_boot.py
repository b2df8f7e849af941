# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest whose first boot ends without the node having seen it healthy."""

from richtfest_lab.benches.container import wait_for
from richtfest_lab.nodes.container_node import STATE, ContainerNode


def abandon_first_boot(node: ContainerNode, guest: str, until: str) -> None:
    """Interrupts `apply` once it has started the guest, and waits until the shell command `until` succeeds there."""
    node.run("systemd-run", "--collect", "--unit=first-boot", "richtfest", "apply", "--node")
    wait_for(lambda: guest in node.virsh("list", "--name").split(), f"the start of {guest}", 300, pause=0.2)
    node.run("systemctl", "stop", "first-boot")
    wait_for(lambda: "Time:" in node.virsh("domtime", guest, check=False), f"the agent of {guest}", 300)
    node.in_guest(guest, "sh", "-c", f"until {until}; do sleep 1; done")
    assert not node.path(f"{STATE}/guests/{guest}/health.json").exists()

# SPDX-License-Identifier: GPL-3.0-or-later
"""The process that keeps the node of `make tour` running, and forwards ports on the host's loopback to it."""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys
from typing import Any

from demo.run import preferred_port
from demo.site import Site
from richtfest_lab.benches.container import remove_cgroup
from richtfest_lab.native.mounts import power_cut
from richtfest_lab.network.relay import relay
from richtfest_lab.nodes.container_node import ADDRESS, STATE
from richtfest_lab.nodes.customer import CustomerNode, sample_profile

NODE_PORTS = {"ssh": (22, 2222), "https": (443, 8443), "cockpit": (9090, 9090)}  # there, and preferred on the host
GUEST_PORTS = {"ts1": (3389, 13389), "files": (445, 14445)}
ADDRESSES = {"ts1": "10.20.0.12", "files": "10.20.0.14"}


class TourNode(CustomerNode):
    def profile(self, more: str) -> str:
        """The forwarded guests get their addresses here, because the ports open before the node has chosen any."""
        profile = sample_profile(self.key.public, self.guests)
        for number, name in enumerate(self.guests):
            if name in ADDRESSES:
                profile.set(f"guests.{number}.address", ADDRESSES[name])
        return str(profile.text)

    def detach_from_cache(self) -> None:
        """A later build may delete the node's root file system from the cache."""
        copy = self.folder / "lower"
        if subprocess.run(["cp", "--archive", "--link", self.lower, copy], capture_output=True, check=False).returncode:
            shutil.rmtree(copy, ignore_errors=True)
            subprocess.run(["cp", "--archive", self.lower, copy], check=True)
        self.lower: Any = copy


def forward_ports(node: TourNode, stack: contextlib.ExitStack) -> dict[str, int]:
    """The desktop and the drives are reached from the node, in place of the VPN."""
    targets = {name: (node.world, ADDRESS, *ports) for name, ports in NODE_PORTS.items()}
    targets |= {name: (node.network, ADDRESSES[name], *ports) for name, ports in GUEST_PORTS.items()
                if name in node.guests}
    return {name: stack.enter_context(relay(network, address, port, preferred_port(local)))
            for name, (network, address, port, local) in targets.items()}


def serve(site: Site, program: str, guests: list[str]) -> None:
    """Until SIGTERM, or until the node is powered off. node.json appears once the node has started."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    with contextlib.ExitStack() as stack:
        node = stack.enter_context(contextlib.closing(TourNode(pathlib.Path(site.folder), program, guests)))
        stack.callback(signal.signal, signal.SIGTERM, signal.SIG_IGN)
        node.detach_from_cache()
        node.add_guests(program)
        os.symlink(node.stored(f"{STATE}/events.jsonl"), site.events)
        ports = forward_ports(node, stack)
        rebooting = True
        while rebooting:
            node.start()
            pathlib.Path(site.path("node.new")).write_text(json.dumps({"pid": node.pid, "ports": ports}), "ascii")
            os.replace(site.path("node.new"), site.path("node.json"))
            rebooting = node.wait_off(None)


def remove_leftovers(pid: int, parent_cgroup: str) -> None:
    """What that process leaves in the kernel if it is killed."""
    name = f"rfc{pid}node"
    if (cgroup := pathlib.Path(parent_cgroup, name)).exists():
        with power_cut(cgroup):
            (cgroup / "cgroup.kill").write_text("1", encoding="ascii")
        remove_cgroup(cgroup)
    for network in (name, f"{name}w"):
        if os.path.exists(f"/run/netns/{network}"):
            subprocess.run(["ip", "netns", "delete", network], check=True)

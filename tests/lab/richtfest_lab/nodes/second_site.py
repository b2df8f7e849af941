# SPDX-License-Identifier: GPL-3.0-or-later
"""A second server for the sample customer, at another provider, that keeps copies of guests."""

import contextlib
import subprocess
from collections.abc import Iterator

from richtfest_lab.benches.container import Container, ip
from richtfest_lab.inputs.profile import Profile
from richtfest_lab.native.bench import run_natively
from richtfest_lab.network.wireguard import use_wireguard_go
from richtfest_lab.nodes.container_node import ADDRESS, ARRAYS, POOL, STATE
from richtfest_lab.nodes.customer import CustomerNode

FIRST, SECOND, SECOND_ADDRESS, GATEWAY = "musterkunde-n1", "musterkunde-n2", "198.51.100.2", "198.51.100.1"
CLUSTER = {"id": FIRST, "nodes": [{"id": FIRST, "endpoint": ADDRESS}, {"id": SECOND, "endpoint": SECOND_ADDRESS}]}


def connect(world: str, node: Container) -> None:
    ip("-n", world, "link", "add", "site2", "up", "type", "veth", "peer", "uplink", "netns", node.network)
    ip("-n", world, "address", "add", f"{GATEWAY}/24", "dev", "site2")
    ip("-n", node.network, "address", "add", f"{SECOND_ADDRESS}/24", "dev", "uplink")
    ip("-n", node.network, "link", "set", "uplink", "up")
    ip("-n", node.network, "route", "add", "default", "via", GATEWAY)
    subprocess.run(["ip", "netns", "exec", world, "sysctl", "-qw", "net.ipv4.ip_forward=1"], check=True)


@contextlib.contextmanager
def second_site(first: CustomerNode, program: str, guests: list[str]) -> Iterator[Container]:
    """Founds a cluster on the running node, and yields the new member while it joins. Backups end here, because only
    the first node has their repository."""
    profile = Profile.load(first.path(f"{STATE}/profile.yaml")).remove("backup").set("cluster", CLUSTER)
    for guest in guests:
        profile.set(f"guests.{list(first.guests).index(guest)}.replicate", {"to": SECOND, "every": "1h"})
    first.path("/run/cluster.yaml").write_text(profile.text)
    first.succeed("apply", "/run/cluster.yaml")
    first.succeed("cluster", "ticket", SECOND, "--output", "/run/ticket")
    profile.set("node.id", SECOND).set("node.hostname", "n2.musterkunde.example").remove("guests").remove("mail")
    with contextlib.closing(Container("n2", first.folder.parent, program)) as second:
        use_wireguard_go(second)
        run_natively(second, guests)
        second.install(first.path("/run/ticket"), f"{STATE}/cluster-ticket")
        second.stored(f"{STATE}/profile.yaml").write_text(profile.text)
        second.stored(f"{POOL}/base").mkdir()
        second.at_boot("arrays", ARRAYS)
        second.make_automatic()
        connect(first.world, second)
        second.start()
        try:
            yield second
        finally:
            first.folder.parent.with_suffix(".n2.log").write_text(second.journal())

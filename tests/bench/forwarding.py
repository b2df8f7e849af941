# SPDX-License-Identifier: GPL-3.0-or-later
"""TCP throughput to a guest through a public port, against plain routing without any firewall. In namespaces."""

import json
import os
import pathlib
import statistics
import subprocess
import sys
from collections.abc import Callable

TOP = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP / "tests/network"))

import public  # noqa: E402
from house import GUESTS  # noqa: E402

OWN, PORT, ROUNDS = "203.0.113.25", 5201, 7
# Twenty ports, of which the measured one is matched last.
GUEST = {"crm": {"public": {"address": OWN, "ports": [f"tcp/{port}" for port in range(PORT - 19, PORT + 1)]}}}


def bits_per_second(server: public.Single, address: str) -> float:
    def iperf(name: str, *words: str) -> list[str]:
        return ["ip", "netns", "exec", server.space(name), "iperf3", *words]

    with subprocess.Popen(iperf("crm", "--server", "--one-off", "--forceflush"), stdout=subprocess.PIPE) as listening:
        assert listening.stdout and listening.stdout.readline()
        report = subprocess.check_output(iperf("client", "--client", address, "--time", "3", "--json"))
    return float(json.loads(report)["end"]["sum_received"]["bits_per_second"])


def rows(add: Callable[[str, str, str], None], folder: str) -> None:
    """The median of alternating runs."""
    path = pathlib.Path(folder)
    path.mkdir(parents=True, exist_ok=True)
    plain, forwarded = [], []
    with public.Single(f"rfb{os.getpid()}", path, public.build_render(path)) as server:
        server.sh("provider", f"nft flush ruleset; ip route add 10.20.0.0/24 via {public.ADDRESS}")
        for _ in range(ROUNDS):
            server.sh("node", "nft flush ruleset")
            plain.append(bits_per_second(server, GUESTS["crm"]))
            server.apply(GUEST)
            forwarded.append(bits_per_second(server, OWN))
    fast, slow = statistics.median(plain), statistics.median(forwarded)
    add("Throughput of plain routing, relative to a public port", f"{fast / slow:.2f} ({slow / 1e9:.1f} Gbit/s)", "1.2")

# SPDX-License-Identifier: GPL-3.0-or-later
"""Three nodes in containers, their provider's workstation and a receiver of their reports."""

import json
import pathlib
import subprocess
from collections.abc import Sequence
from typing import Any

from richtfest_lab.benches.container import wait_for
from richtfest_lab.inputs.keys import Key
from richtfest_lab.network.httpd import Server
from richtfest_lab.nodes.container_node import STATE, ContainerNode, in_network
from richtfest_lab.nodes.container_site import SERVER, Site
from richtfest_lab.nodes.reports import Reports
from richtfest_lab.nodes.workstation import Workstation

OWN = "richtfest: 1\ninclude: base.yaml\nnode: {{id: n{0}, hostname: n{0}.test.example}}\n"
PROFILE, LOG = f"{STATE}/profile.yaml", f"{STATE}/audit.jsonl"


def restart_sshd(node: ContainerNode) -> None:
    """Waits for the PID file, which the key check reads: sshd writes it after it has told systemd that it is ready."""
    node.run("systemctl", "restart", "ssh")
    pid = node.run("systemctl", "show", "--value", "--property=MainPID", "ssh").stdout
    wait_for(lambda: node.run("cat", "/run/sshd.pid", check=False).stdout == pid, "sshd's PID file", 30)


class Fleet(Site):
    """The admins are anna, who has the workstation, and bernd."""

    def form(self, program: str, numbers: Sequence[int] = (1, 2, 3)) -> None:
        self.keys = {"anna": self.key, "bernd": Key(self.folder, "bernd")}
        self.station = Workstation(self.folder / "home", program, "anna", self.key, self.world)
        with in_network(self.world):
            self.reports = self.enter_context(Server(8080, address=SERVER, reports=Reports())).reports
        self.share()
        for number in numbers:
            self.install(number, program)

    def share(self, admins: Sequence[str] = ("anna", "bernd"), zone: str = "UTC") -> None:
        listed = json.dumps([{"name": name, "ssh_keys": [self.keys[name].public]} for name in admins])
        (self.station.directory / "base.yaml").write_text(
            f"node: {{admins: {listed}, timezone: {zone}}}\nstorage: {{disks: {{count: 2}}, level: raid1}}\n"
            f"access: {{fleet: true}}\nreport: {{url: 'http://{SERVER}:8080/report'}}\n")

    def file(self, number: int) -> pathlib.Path:
        return self.station.directory / f"n{number}.yaml"

    def install(self, number: int, program: str, more: str = "", apply: bool = True) -> ContainerNode:
        self.file(number).write_text(OWN.format(number) + more)
        flat = subprocess.check_output([self.station.program, "profile", "flatten", self.file(number)], text=True)
        node = self.add(number, program, flat)
        node.start()
        # A private copy, because an image build hard-links the shared file, which looks like an edit to the key check.
        node.run("touch", "/etc/ssh/sshd_config")
        restart_sshd(node)
        if apply:
            node.run("richtfest", "apply", "--node")
        self.station.route(f"n{number}.test.example", f"192.0.2.{number}")
        self.station.trust(f"n{number}")
        return node

    def ssh(self, command: str, user: str = "anna", number: int = 1,
            text: str = "") -> subprocess.CompletedProcess[str]:
        argv = self.station.ssh_argv(f"n{number}", f"{user}@n{number}.test.example", f"-i{self.keys[user].path}",
                                     command)
        return subprocess.run([*self.station.inside, *argv], input=text, capture_output=True, text=True, timeout=300)

    def profiles(self) -> list[str]:
        return [self.nodes[number].path(PROFILE).read_text() for number in (1, 2, 3)]

    def audit(self, number: int = 1) -> list[dict[str, Any]]:
        return [json.loads(line) for line in self.nodes[number].path(LOG).read_text().splitlines()]

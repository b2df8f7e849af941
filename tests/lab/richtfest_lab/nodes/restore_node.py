# SPDX-License-Identifier: GPL-3.0-or-later
"""A node in a container whose REST servers outlive it. The first is behind a SlowLink."""

import json
import subprocess
from typing import Any

from richtfest_lab.benches.container import ip, wait_for
from richtfest_lab.network import rest_server
from richtfest_lab.network.slow_link import SlowLink
from richtfest_lab.nodes.container_node import CLIENTS, ContainerNode

FIRST, SECOND = 8001, 8002
REPOSITORY, COPY = (f"rest:http://{CLIENTS[0]}:{port}/customer" for port in (8000, SECOND))
COPY_CREDENTIALS = f"COPY_REST_USERNAME=offsite\nCOPY_REST_PASSWORD={rest_server.PASSWORD}\n"


class RestoreNode(ContainerNode):
    def __init__(self, folder: str, program: str) -> None:
        self.server_program = rest_server.program()
        super().__init__(folder, program)
        ip("-n", self.world, "link", "set", "lo", "up")
        self.link = self.daemons.enter_context(SlowLink(self.world, CLIENTS[0], 8000, FIRST))
        self.servers: dict[int, subprocess.Popen[bytes]] = {}
        for port, user in ((FIRST, rest_server.USER), (SECOND, "offsite")):
            (self.folder / str(port)).mkdir()
            (self.folder / f"{port}/.htpasswd").write_text(rest_server.HTPASSWD.replace(rest_server.USER, user))
            self.serve(port)
            self.daemons.callback(self.stop_server, port)

    def serve(self, port: int = FIRST) -> None:
        inside = ["ip", "netns", "exec", self.world]
        self.servers[port] = subprocess.Popen(
            [*inside, self.server_program, "--path", self.folder / str(port), "--listen", f"{CLIENTS[0]}:{port}"],
            stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        wait_for(lambda: subprocess.check_output([*inside, "ss", "-Hltn", f"sport = :{port}"]), "the REST server")

    def stop_server(self, port: int = FIRST) -> None:
        self.servers[port].kill()
        self.servers[port].wait()

    def richtfest(self, *words: str, **options: Any) -> str:
        return str(self.run("richtfest", *words, **options).stdout)

    def status(self) -> Any:
        return json.loads(self.run("sh", "-c", "richtfest status --json --recorded 2>/dev/null", check=False).stdout)

    def problems(self) -> dict[str, str]:
        return {entry["key"]: entry["message"] for entry in self.status()["problems"]}

    def progress(self) -> Any:
        """Of the one live restore; empty if there is none."""
        return self.status()["backup"].get("restores", [{}])[0]

    def wait_restored(self, seconds: int = 120) -> None:
        wait_for(lambda: not self.is_active("richtfest-restore") and not self.progress(), "the pull", seconds, 0.5)

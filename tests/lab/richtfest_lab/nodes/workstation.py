# SPDX-License-Identifier: GPL-3.0-or-later
"""An admin's workstation with a directory of profiles, for `richtfest fleet`."""

import json
import os
import pathlib
import re
import subprocess
from typing import Any

from richtfest_lab.errors import LabError
from richtfest_lab.inputs.keys import QUICK_EXCHANGE, Key


def fingerprint(public: str) -> str:
    return subprocess.check_output(["ssh-keygen", "-lf", "-"], input=public, text=True).split()[1]


class Workstation:
    """`network` is the namespace that it runs in. Its home holds the key as ~/.ssh/id_ed25519."""

    def __init__(self, home: pathlib.Path, program: str, user: str, key: Key, network: str | None = None) -> None:
        self.home, self.program, self.key = home, program, key
        self.directory, self.config = home / "customers", home / ".ssh/config"
        self.inside = ["ip", "netns", "exec", network] if network else []
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(home)}
        self.directory.mkdir(parents=True)
        self.config.parent.mkdir()
        for suffix in ("", ".pub"):
            (home / f".ssh/id_ed25519{suffix}").symlink_to(key.path + suffix)
        self.config.write_text(f"User {user}\nIdentityFile {key.path}\nIdentitiesOnly yes\n{QUICK_EXCHANGE}\n")

    def route(self, hostname: str, address: str, port: int = 22) -> None:
        with self.config.open("a") as config:
            config.write(f"Host {hostname}\n HostName {address}\n Port {port}\n")

    def argv(self, command: str, *words: str) -> list[str]:
        return [*self.inside, self.program, "fleet", command, str(self.directory), f"--ssh-config={self.config}",
                *words]

    def run(self, command: str, *words: str, status: int | None = 0) -> subprocess.CompletedProcess[str]:
        done = subprocess.run(self.argv(command, *words), env=self.environment, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=3600, check=False)
        if status not in (None, done.returncode):
            raise LabError(f"fleet {command}: exit {done.returncode}, not {status}\n{done.stderr}{done.stdout}")
        return done

    def rows(self, command: str, *words: str, status: int | None = 0) -> dict[str, Any]:
        """The JSON output by node, in its order."""
        return {row["node"]: row for row in json.loads(self.run(command, "--json", *words, status=status).stdout)}

    def results(self, command: str, *words: str, status: int = 0) -> dict[str, str]:
        return {node: row["result"] for node, row in self.rows(command, *words, status=status).items()}

    def trust(self, node: str) -> None:
        shown = re.findall(r"SHA256:\S+", self.run("trust", node, "--timeout=120", status=2).stdout)
        self.run("trust", node, "--timeout=120", "--fingerprint", *shown)

    def ssh_argv(self, node: str, hostname: str, *words: str) -> list[str]:
        return ["ssh", "-F", str(self.config), "-oBatchMode=yes", f"-oHostKeyAlias={node}",
                f"-oUserKnownHostsFile={self.directory}/known_hosts", hostname, *words]

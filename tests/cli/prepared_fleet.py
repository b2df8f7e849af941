# SPDX-License-Identifier: GPL-3.0-or-later
"""A directory of profiles whose nodes answer from files, for what concerns only the workstation."""

import hashlib
import json
import os
import pathlib
import subprocess
import time
from collections.abc import Iterable
from typing import Any

SSH = """#!/bin/sh
while [ "$1" != -- ]; do shift; done
cd "$HOME"
case $3 in
*status*) exec cat "$2.status" ;;
*serve) exec cat "$2.$(sed -n 's/.*"action":"\\([a-z]*\\)".*/\\1/p')" ;;
esac
"""


def chain(count: int, first: int = 1, admin: str = "anna") -> list[str]:
    """Chained logins, as `audit --raw` prints them."""
    link, lines = {"previous": "0", "number": first}, []
    for number in range(first, first + count):
        lines.append(json.dumps({**link, "time": 4_000_000_000, "action": "login", "message": "logged in (sshd)",
                                 "admin": admin, "key": "SHA256:" + "A" * 43, "source": "192.0.2.100"},
                                separators=(",", ":")))
        link = {"previous": hashlib.sha256(lines[-1].encode()).hexdigest(), "number": number + 1}
    return [*lines, json.dumps(link, separators=(",", ":"))]


class PreparedFleet:
    def __init__(self, home: pathlib.Path, program: str) -> None:
        self.home, self.program, self.directory = home, program, home / "customers"
        self.environment = {"PATH": f"{home}:{os.environ['PATH']}", "HOME": str(home)}
        self.directory.mkdir(parents=True)
        (home / "ssh").write_text(SSH)
        (home / "ssh").chmod(0o755)
        self.anna, self.bernd = self.key("anna"), self.key("bernd")
        self.write("base.yaml", f"node: {{admins: [{{name: anna, ssh_keys: [{self.anna}]}}]}}\n"
                                "storage: {level: raid1}\n")

    def key(self, name: str) -> str:
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", name, "-f", self.home / name], check=True)
        return (self.home / f"{name}.pub").read_text().strip()

    def write(self, name: str, text: str) -> pathlib.Path:
        path = self.directory / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(text.encode())
        return path

    def add(self, node: str, file: str = "", status: dict[str, Any] | None = None, **more: Any) -> pathlib.Path:
        """`status` goes into the answer's "profile", and `more` into the profile."""
        profile = {"sha256": "0" * 64, "fleet": True, "digests": {}, **(status or {})}
        (self.home / f"{node}.example.status").write_text(json.dumps(
            {"time": int(time.time()), "healthy": True, "node": {"id": node}, "profile": profile}))
        return self.write(file or f"{node}.yaml", json.dumps(
            {"richtfest": 1, "include": "../" * file.count("/") + "base.yaml",
             "node": {"id": node, "hostname": f"{node}.example"}, **more}))

    def answer(self, node: str, action: str, lines: Iterable[str] = (), code: int = 0) -> pathlib.Path:
        path = self.home / f"{node}.example.{action}"
        path.write_text("accepted\n" + "".join(f"| {line}\n" for line in lines) + f"exit {code}\n")
        return path

    def argv(self, command: str, *words: str) -> list[str]:
        return [self.program, "fleet", command, str(self.directory), f"--identity={self.home}/anna", *words]

    def run(self, command: str, *words: str, status: int = 0) -> subprocess.CompletedProcess[str]:
        done = subprocess.run(self.argv(command, *words), env=self.environment, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=300, check=False)
        assert done.returncode == status, done.stdout + done.stderr
        return done

    def rows(self, command: str, *words: str, status: int = 0) -> dict[str, Any]:
        return {row["node"]: row for row in json.loads(self.run(command, "--json", *words, status=status).stdout)}

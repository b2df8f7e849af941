# SPDX-License-Identifier: GPL-3.0-or-later
"""A BackupNode whose tests tamper with its repository and its records."""

import json
import shutil
from collections.abc import Iterator
from typing import Any

import pytest

from richtfest_lab.errors import LabMissing
from richtfest_lab.network import restic_key
from richtfest_lab.nodes.backup_node import DISK, SERVED, STATE, BackupNode

LOCAL = "/srv/local"
DAY = 86400
SHORT = "keep: {daily: 1, weekly: 0, monthly: 0}, test: never"


class RepositoryNode(BackupNode):
    def reset(self) -> None:
        """A new local repository, and a stopped guest that holds the pattern 1."""
        self.run("rm", "-rf", f"{SERVED}/customer", LOCAL, "/srv/other", f"{STATE}/backup", f"{STATE}/ca/backup",
                 f"{STATE}/operations")
        self.configure(LOCAL, SHORT)
        self.backup("login", input="")
        restic_key.weaken_for(self, self.path(LOCAL))
        self.create("64M")
        self.fill(1)

    def fill(self, pattern: int) -> None:
        self.run("qemu-io", "-c", f"write -P {pattern} 8M 64k", DISK)

    def assert_holds(self, pattern: int) -> None:
        self.run("qemu-io", "-c", f"read -P {pattern} 8M 64k", DISK)

    def save(self) -> str:
        self.backup("run", "box")
        return str(self.record()["success"]["snapshot"])

    def restore(self, *flags: str) -> str:
        self.run("sh", "-c", f"rm -rf {DISK.removesuffix('qcow2')}before-*")
        said = self.backup("restore", "box", *flags).stdout
        self.define()
        return said

    def restic(self, *words: str) -> str:
        return self.backup("restic", "--", *words).stdout

    def listed(self) -> Any:
        return json.loads(self.backup("list", "box", "--json").stdout)

    def redate(self, snapshot: str, when: str) -> str:
        """Returns the snapshot's new id."""
        self.restic("rewrite", "--forget", "--new-time", when, snapshot)
        return str(next(entry["id"] for entry in self.listed() if entry.get("original") == snapshot))

    def refused(self, text: str, *words: str, **options: Any) -> None:
        done = self.backup(*words, check=False, **options)
        assert done.returncode == 3 and text in done.stdout, done.stdout

    def state(self) -> Any:
        return json.loads(self.run("sh", "-c", "richtfest status --json 2>/dev/null", check=False).stdout)["backup"]

    def problems(self) -> dict[str, bool]:
        """Key → whether it makes the node unhealthy."""
        return {problem["key"]: problem["fails"] for problem in self.state()["problems"]}

    def age(self, name: str, seconds: int) -> None:
        """Moves the times in a file below the backup's state into the past."""
        def older(value: Any) -> Any:
            if not isinstance(value, dict):
                return value
            return {key: item - seconds if key in ("time", "since", "running") else older(item)
                    for key, item in value.items()}

        path = self.path(f"{STATE}/backup/{name}.json")
        path.write_text(json.dumps(older(json.loads(path.read_text()))))


def running(folder: str, program: str) -> Iterator[RepositoryNode]:
    """The body of a fixture."""
    shutil.rmtree(folder, ignore_errors=True)
    try:
        node = RepositoryNode(folder, program)
        node.start()
    except LabMissing as missing:
        pytest.skip(str(missing))
    yield node
    node.close()
    shutil.rmtree(folder)

# SPDX-License-Identifier: GPL-3.0-or-later
"""Test copies of Kubernetes and CoreDNS: conda-forge's builds, packed like their makers' archives. Never ship them.

    python3 -m richtfest_lab.inputs.conda_copies     prints the options that make `image build` use them"""

import hashlib
import pathlib
import subprocess
import tarfile
import tempfile
from typing import Any

from richtfest_lab import host
from richtfest_lab.errors import LabMissing
from richtfest_lab.inputs.copies import Copies

KUBERNETES, COREDNS = "1.34.3", "1.8.4"


class CondaCopies(Copies):
    def __init__(self, kubernetes: str = KUBERNETES) -> None:
        super().__init__(kubernetes=f"kubernetes-{kubernetes}")
        self.top = str(self.folder)
        # The version, conda's packages, and the archive's directory for their programs.
        self.artefacts = {
            "kubernetes": (kubernetes, ("kubernetes-server", "kubernetes-client"), "kubernetes/server/bin/"),
            "kubernetes-coredns": (COREDNS, ("coredns",), "")}

    def archive(self, name: str) -> pathlib.Path:
        """Fetched and packed once for each version."""
        version, packages, directory = self.artefacts[name]
        path = self.folder / f"files/{name}-{version}.tar.gz"
        if path.exists():
            return path
        path.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=self.folder) as work:
            install(pathlib.Path(work, "env"), [f"{package}={version}" for package in packages])
            with tarfile.open(f"{work}/archive", "w:gz", compresslevel=1, dereference=True) as packed:
                for program in sorted(pathlib.Path(work, "env/bin").iterdir()):
                    packed.add(program, directory + program.name)
            pathlib.Path(work, "archive").rename(path)
        return path

    def checksum(self, name: str) -> str:
        with self.archive(name).open("rb") as file:
            return hashlib.file_digest(file, "sha256").hexdigest()

    def pin(self, name: str, entry: dict[str, Any]) -> dict[str, Any]:
        """All other artefacts are unpinned, so that nothing is downloaded."""
        pinned = {key: entry[key] for key in ("title", "version", "licence", "strip", "size") if key in entry}
        pinned |= {"url": f"https://copies.invalid/{name}", "format": "tar.gz", "sha256": "unknown"}
        if name in self.artefacts:
            pinned |= {"version": self.artefacts[name][0], "sha256": self.checksum(name)}
        return pinned


def install(prefix: pathlib.Path, packages: list[str]) -> None:
    try:
        micromamba = host.need("micromamba", "micromamba")
    except LabMissing:
        raise LabMissing("the test copies of Kubernetes need micromamba, from conda-forge") from None
    subprocess.run([micromamba, "create", "--quiet", "--yes", "--prefix", prefix, "--override-channels",
                    "--channel", "conda-forge", *packages], check=True, stdout=subprocess.DEVNULL)


if __name__ == "__main__":
    print(" ".join(CondaCopies().options()))

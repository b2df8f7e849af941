# SPDX-License-Identifier: GPL-3.0-or-later
"""Packages from the Debian suite of the image's node root."""

import pathlib
import re
import subprocess

from richtfest_lab.benches.container import node_root
from richtfest_lab.errors import LabMissing


def apt_get(folder: pathlib.Path, action: list[str], *more: str) -> None:
    """With its own lists and cache in `folder`, which must be empty, and these further settings."""
    root = node_root()
    sources = pathlib.Path(root, "etc/apt/sources.list").read_text()
    (folder / "lists/partial").mkdir(parents=True)
    (folder / "sources.list").write_text(sources.replace("signed-by=", f"signed-by={root}"))
    settings = (f"Dir::Etc::SourceList={folder}/sources.list", "Dir::Etc::SourceParts=-", f"Dir::Cache={folder}",
                f"Dir::State::Lists={folder}/lists", "Acquire::Languages=none", "APT::Sandbox::User=root", *more)
    for words in (["update"], action):
        done = subprocess.run(["apt-get", *(f"-o{setting}" for setting in settings), *words], cwd=folder,
                              capture_output=True, text=True, check=False)
        if done.returncode:
            raise LabMissing(f"cannot download {action[-1]}: {done.stderr}")


def download(package: str, folder: pathlib.Path) -> pathlib.Path:
    """Returns the package's file. `folder` must be empty."""
    apt_get(folder, ["download", package])
    return next(folder.glob("*.deb"))


def download_for(status: str, package: str, folder: pathlib.Path) -> list[pathlib.Path]:
    """The package, and what it needs on a system with this /var/lib/dpkg/status. `folder` must be empty."""
    (folder / "status").write_text(status)
    apt_get(folder, ["install", "--download-only", "--yes", "--no-install-recommends", package],
            f"Dir::State::status={folder}/status", f"Dir::State::extended_states={folder}/extended")
    return sorted(folder.glob("archives/*.deb"))


def newer(package: str, version: str, folder: pathlib.Path) -> bytes:
    """The real package with its maintainer scripts, under another version. `folder` must be empty."""
    tree, result = folder / "tree", folder / "newer"
    subprocess.run(["dpkg-deb", "--raw-extract", download(package, folder), tree], check=True)
    control = tree / "DEBIAN/control"
    control.write_text(re.sub(r"(?m)^Version: .*", f"Version: {version}", control.read_text()))
    subprocess.run(["dpkg-deb", "--root-owner-group", "--build", tree, result], check=True, stdout=subprocess.DEVNULL)
    return result.read_bytes()

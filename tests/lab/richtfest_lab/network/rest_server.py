# SPDX-License-Identifier: GPL-3.0-or-later
"""Debian's restic REST server. Debian 12 lacks the package, so it comes from the suite of the image's node root."""

import base64
import hashlib
import pathlib
import shutil
import subprocess
import tempfile

from richtfest_lab import host
from richtfest_lab.inputs import debian

PACKAGE = "restic-rest-server"
USER, PASSWORD = "customer", "rest secret: $x 'y'"
CREDENTIALS = f"RESTIC_REST_USERNAME={USER}\nRESTIC_REST_PASSWORD={PASSWORD}\n"
HTPASSWD = f"{USER}:{{SHA}}{base64.b64encode(hashlib.sha1(PASSWORD.encode()).digest()).decode()}\n"


def download(target: pathlib.Path) -> None:
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["dpkg-deb", "-x", debian.download(PACKAGE, pathlib.Path(folder)), folder], check=True)
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.move(f"{folder}/usr/bin/{PACKAGE}", target)


def program() -> str:
    """The host's own, else one that is downloaded once."""
    kept = pathlib.Path(host.TOP, "build", PACKAGE)
    installed = shutil.which(PACKAGE)
    if not installed and not kept.exists():
        download(kept)
    return installed or str(kept)


def arguments(folder: str, port: int) -> list[str]:
    """For an append-only server on loopback. The folder needs HTPASSWD as `.htpasswd`."""
    return ["--path", folder, "--listen", f"127.0.0.1:{port}", "--append-only"]

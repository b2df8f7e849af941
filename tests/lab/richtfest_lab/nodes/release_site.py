# SPDX-License-Identifier: GPL-3.0-or-later
"""Container sites for the data that a release leaves behind, and a way to stop its restores at a known segment."""

import contextlib
import json
import re
from collections.abc import Iterator

from richtfest_lab.benches.container import Container
from richtfest_lab.nodes.container_site import Site

SEGMENTS_PER_DIRECTORY = 256
DATA_DISK_START = 256  # the first segment after a boot disk of 1 GiB


class StandaloneSite(Site):
    """Its node is in no cluster. `before` is the node.restore.before of a reinstallation."""

    before = ""

    def profile(self, number: int, restore: str = "") -> str:
        cutoff = f", before: '{self.before}'}}" if self.before else "}"
        return re.sub(r"(?m)^cluster: .*\n", "", super().profile(number, restore.replace("}", cutoff)))


@contextlib.contextmanager
def unreadable(site: Site, node: Container, snapshot: str, segment: int) -> Iterator[None]:
    """Damages the first blob of a backup's segment in the site's repository, and repairs it afterwards."""
    def restic(*words: str) -> str:
        return str(node.run("richtfest", "backup", "restic", "--", "--quiet", "--no-lock", *words).stdout)

    files = json.loads(restic("cat", "tree", f"{snapshot}:disk/{segment // SEGMENTS_PER_DIRECTORY:05}"))["nodes"]
    blob = next(file["content"][0] for file in files if int(file["name"]) == segment)
    packs = (pack for index in restic("list", "index").split()
             for pack in json.loads(restic("cat", "index", index))["packs"])
    name, offset = next((pack["id"], one["offset"]) for pack in packs for one in pack["blobs"] if one["id"] == blob)
    path = site.folder / f"restic/customer/data/{name[:2]}/{name}"
    whole = path.read_bytes()
    path.write_bytes(whole[:offset + 16] + bytes(16) + whole[offset + 32:])
    try:
        yield
    finally:
        path.write_bytes(whole)


def interrupt_restore(site: Site, node: Container, guest: str, snapshot: str) -> None:
    """Leaves a complete restore whose checkpoint lies between the boot disk and the data disk."""
    with unreadable(site, node, snapshot, DATA_DISK_START):
        done = node.run("richtfest", "backup", "restore", guest, "--at", snapshot, check=False)
    assert done.returncode and "of disk 2" in done.stdout, done.stdout


def resume_restore(site: Site, node: Container, guest: str, snapshot: str) -> None:
    """Repeats that command. It would fail if it started again from the first segment."""
    with unreadable(site, node, snapshot, 0):
        node.run("richtfest", "backup", "restore", guest, "--at", snapshot)

# SPDX-License-Identifier: GPL-3.0-or-later
"""The ZFS module for the node's kernel. An emulated processor would need hours, so DKMS compiles it on the host."""

import glob
import pathlib
import subprocess
import tempfile

import pytest

from richtfest_lab.benches.container import node_root

OVERLAY = """mkdir up work root; mount -t overlay -o lowerdir="$1",upperdir=up,workdir=work overlay root
mount -t proc proc root/proc; mount --rbind /dev root/dev
"""
COMPILE = """
chroot root dkms build -m zfs -v "$(basename root/usr/src/zfs-* | cut -c5-)" -k "$(ls root/usr/lib/modules)"
tar -C root -cf built.tar var/lib/dkms/zfs; mv built.tar "$2"
"""


def beside_node_root(folder, script, *arguments):
    """The script finds a writable copy in ./root, and its arguments from $2 on."""
    with tempfile.TemporaryDirectory(dir=folder) as work:
        subprocess.run(["unshare", "--mount", "sh", "-exc", OVERLAY + script, "-", node_root(), *arguments], cwd=work,
                       check=True)


def compiled_module(folder):
    """An archive of /var/lib/dkms/zfs, which is kept for each root."""
    if not glob.glob(f"{node_root()}/usr/src/zfs-*"):
        pytest.skip("the node has no ZFS (make iso WITH=zfs)")
    archive = pathlib.Path(folder, f"zfs-{pathlib.Path(node_root()).parent.name}.tar").resolve()
    if not archive.exists():
        beside_node_root(folder, COMPILE, archive)
    return archive

# SPDX-License-Identifier: GPL-3.0-or-later
"""The ZFS module for the node's kernel. An emulated processor would need hours, so DKMS compiles it on the host."""

import glob
import os
import pathlib
import subprocess
import tempfile

import pytest

from richtfest_lab.benches.container import node_root
from richtfest_lab.inputs import debian

OVERLAY = """mkdir up work root; mount -t overlay -o lowerdir="$1",upperdir=up,workdir=work overlay root
mount -t proc proc root/proc; mount --rbind /dev root/dev
"""
COMPILE = """
chroot root dkms build -m zfs -v "$(basename root/usr/src/zfs-* | cut -c5-)" -k "$(ls root/usr/lib/modules)"
tar -C root -cf built.tar var/lib/dkms/zfs; mv built.tar "$2"
"""
# The metapackages select the kernel, as in a security update.
UPDATE = """mkdir -p srv/security; cp "$3"/*/*.deb srv/security; dpkg-deb --extract "$3"/headers/*.deb root
for part in image headers; do
    mkdir -p $part/DEBIAN
    printf '%s\\n' "Package: linux-$part-amd64" "Version: 99" "Architecture: amd64" "Depends: linux-$part-$4" \\
        "Maintainer: lab <lab@test.example>" "Description: test" >$part/DEBIAN/control
    dpkg-deb --build $part srv/security/$part.deb
done
chroot root dkms build -m zfs -v "$(basename root/usr/src/zfs-* | cut -c5-)" -k "$4"
tar -cf built.tar srv/security -C root $(cd root; echo var/lib/dkms/zfs/*/"$4"); mv built.tar "$2"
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


def kernel_update(folder):
    """(release, archive) of a real kernel that sorts after the node's: Debian's cloud flavour, which has another ABI.

    The archive has its packages in /srv/security, and its module as DKMS leaves it before the installation."""
    (own,) = os.listdir(f"{node_root()}/usr/lib/modules")
    release, archive = own.replace("-amd64", "-cloud-amd64"), compiled_module(folder).with_suffix(".update.tar")
    if not archive.exists():
        with tempfile.TemporaryDirectory(dir=folder) as packages:
            for part in ("image", "headers"):
                debian.download(f"linux-{part}-{release}", pathlib.Path(packages, part))
            beside_node_root(folder, UPDATE, archive, packages, release)
    return release, archive

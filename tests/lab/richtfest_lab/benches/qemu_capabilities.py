# SPDX-License-Identifier: GPL-3.0-or-later
"""Passes libvirt's cache of QEMU's capabilities from one container node to the next.

Probing QEMU takes as much CPU time as the node's boot. libvirt probes again if its own build, the kernel or the CPU has
changed. Whole machines always probe.
"""

import os
import pathlib
import tempfile

from richtfest_lab import host

DIRECTORY, STAGED = "/var/cache/libvirt/qemu/capabilities", "/etc/bench/qemu-capabilities"
# libvirt identifies the emulator by its ctime. Some benches put a wrapper in its place, which runs the same QEMU.
BOOT = rf"""
for file in {STAGED}/*.xml; do
    [ -e $file ] || continue
    changed=$(stat -Lc %Z "$(sed -n 's|.*<emulator>\(.*\)</emulator>|\1|p' $file)")
    mkdir -p {DIRECTORY}
    sed "s|<qemuctime>[0-9]*|<qemuctime>$changed|" $file >{DIRECTORY}/$(basename $file)
    rm $file
done
"""


def shared_directory(root: str) -> pathlib.Path:
    """One for each build of QEMU."""
    built = os.stat(f"{root}/usr/bin/qemu-system-x86_64").st_mtime_ns
    return pathlib.Path(host.CACHE).with_name("qemu-capabilities") / str(built)


def stage(root: str, upper: pathlib.Path) -> None:
    """Copies what earlier nodes have probed into a new node's overlay, where BOOT finds it."""
    _copy(shared_directory(root), upper / STAGED.lstrip("/"))


def keep(root: str, upper: pathlib.Path) -> None:
    """Saves what a node has probed, if anything."""
    probed = upper / DIRECTORY.lstrip("/")
    if probed.is_dir():
        _copy(probed, shared_directory(root))


def _copy(source: pathlib.Path, target: pathlib.Path) -> None:
    """Atomically for each file, because several jobs run at once."""
    target.mkdir(parents=True, exist_ok=True)
    for path in source.glob("*.xml"):
        with tempfile.NamedTemporaryFile(dir=target, delete=False) as copy:
            copy.write(path.read_bytes())
        os.replace(copy.name, target / path.name)

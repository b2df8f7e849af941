# SPDX-License-Identifier: GPL-3.0-or-later
"""The ISO's medium with a root that has only what an installation touches: for tests that install hundreds of times."""

import ctypes
import hashlib
import json
import os
import shutil
import subprocess
import tempfile

from richtfest_lab import host
from richtfest_lab.errors import LabMissing
from richtfest_lab.inputs.iso import extract

# Of the root. /usr is what takes the room, and no step runs a program of the new root.
KEPT = ("bin", "sbin", "lib", "lib64", "boot", "dev", "etc", "home", "media", "mnt", "opt", "proc", "root", "run", "srv", "sys", "tmp", "var",
        "vmlinuz", "vmlinuz.old", "usr/bin/bash", "usr/bin/dash", "usr/bin/sh", "usr/lib/os-release", "usr/lib/systemd/system", "usr/lib/richtfest",
        "usr/share/richtfest", "usr/share/zoneinfo/Europe")
BASE = "/guests/base-small.qcow2"


class Hash128(ctypes.Structure):
    """XXH128_hash_t"""

    _fields_ = [("low", ctypes.c_uint64), ("high", ctypes.c_uint64)]


def xxh3(data):
    """As the manifest writes it. Debian's apt needs this library, so it is there."""
    try:
        library = ctypes.CDLL("libxxhash.so.0")
    except OSError:
        raise LabMissing("libxxhash.so.0 is not installed (apt install libxxhash0)") from None
    library.XXH3_128bits.restype = Hash128
    library.XXH3_128bits.argtypes = [ctypes.c_char_p, ctypes.c_size_t]
    found = library.XXH3_128bits(data, len(data))
    return f"{found.high:016x}{found.low:016x}"


def payload(medium, path, **more):
    """A row of the manifest."""
    with open(medium + path, "rb") as file:
        data = file.read()
    return {"path": path, "size": len(data), "sha256": hashlib.sha256(data).hexdigest(), "xxh3": xxh3(data), **more}


def small_root(source, folder, target, more):
    """A squashfs with KEPT and `more` of another one."""
    tree = os.path.join(folder, "small-root")
    for command in ([host.need("unsquashfs", "squashfs-tools"), "-quiet", "-no-progress", "-dest", tree, source, *KEPT, *more],
                    [host.need("mksquashfs", "squashfs-tools"), tree, target, "-quiet", "-no-progress", "-comp", "zstd", "-Xcompression-level", "3"]):
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    shutil.rmtree(tree)


def stamp(iso):
    """Tells one build of an ISO from the next, in a file's name."""
    status = os.stat(iso)
    return f"{status.st_size}-{status.st_mtime_ns}"


def image(iso, folder, more=()):
    """The same as a squashfs, for a machine that has disks only; made once in that folder for each ISO."""
    path = os.path.join(os.path.abspath(folder), f"small-medium-{stamp(iso)}-{len(more)}.squashfs")
    if os.path.exists(path):
        return path
    with tempfile.TemporaryDirectory(dir=folder) as made:
        make(iso, made, more)
        command = [host.need("mksquashfs", "squashfs-tools"), f"{made}/medium", f"{made}/image", "-quiet", "-no-progress", "-noD", "-noF"]
        subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
        os.replace(f"{made}/image", path)  # another test may have made it, too
    return path


def make(iso, folder, more=()):
    """Makes the folder `medium`, which stands for the mounted one, in that folder. `more`: paths that its root has besides."""
    medium = os.path.join(folder, "medium")
    for name in ("live", "guests", "richtfest"):
        os.makedirs(os.path.join(medium, name), exist_ok=True)
    root = extract(iso, "/live/root.squashfs", folder)
    small_root(root, folder, f"{medium}/live/root.squashfs", more)
    with open(medium + BASE, "wb") as file:
        file.write(b"a guest's base, as far as an installation looks\n" * 1000)
    with open(extract(iso, "/richtfest/manifest.json", folder), encoding="utf-8") as file:
        manifest = json.load(file)
    manifest["payloads"] = [payload(medium, "/live/root.squashfs", unpacked=1 << 26, files=5000), payload(medium, BASE, unpacked=1 << 20)]
    with open(f"{medium}/richtfest/manifest.json", "w", encoding="utf-8") as file:
        json.dump(manifest, file)

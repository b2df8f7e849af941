# SPDX-License-Identifier: GPL-3.0-or-later
"""Packs the cluster's own container images from this guest's programs, so that it needs no registry."""

import hashlib
import io
import json
import os
import re
import tarfile
import tempfile
from typing import IO

import guest
import kube
import kube_release

REPOSITORY = "richtfest.invalid"  # never resolves, so nobody else can supply these images
PAUSE = REPOSITORY + "/pause:debian"  # as in /etc/containerd/config.toml
CTR = ("ctr", "--namespace=k8s.io")
PINNED = "io.cri-containerd.pinned=pinned"  # exempts an image from the kubelet's garbage collection
LOADER = "/lib64/ld-linux-x86-64.so.2"  # some programs need it although they link no library
# Without it, nft lists protocols by number. A restarted kube-proxy then takes its own rules for stale and deletes them.
PROTOCOLS = "/etc/protocols"


def files_of(programs: list[str]) -> dict[str, str]:
    """Sources by their path in the image."""
    files = {f"usr/local/bin/{os.path.basename(path)}": path for path in programs}
    libraries = {LOADER, *(found for path in programs for found in re.findall(r"=> (/\S+)", guest.ask("ldd", path)[1]))}
    return files | {path[1:]: path for path in sorted({*libraries, PROTOCOLS})}


def add(archive: tarfile.TarFile, name: str, content: IO[bytes]) -> None:
    entry = tarfile.TarInfo(name)
    entry.size, entry.mode = content.seek(0, os.SEEK_END), 0o755
    content.seek(0)
    archive.addfile(entry, content)


def pack(target: IO[bytes], name: str, programs: list[str], arguments: list[str]) -> None:
    """Writes an archive like that of `docker save`. The first program is the entry point."""
    with tempfile.TemporaryFile() as layer:
        with tarfile.TarFile(fileobj=layer, mode="w", copybufsize=1 << 20) as files:
            for path, source in files_of(programs).items():
                with open(source, "rb") as content:
                    add(files, path, content)
        layer.seek(0)
        digest = hashlib.file_digest(layer, "sha256").hexdigest()  # type: ignore[arg-type]
        config = {"architecture": "amd64", "os": "linux",
                  "config": {"Entrypoint": [os.path.basename(programs[0]), *arguments], "Env": ["PATH=/usr/local/bin"]},
                  "rootfs": {"type": "layers", "diff_ids": ["sha256:" + digest]}}
        manifest = [{"Config": "config.json", "RepoTags": [name], "Layers": ["layer.tar"]}]
        with tarfile.TarFile(fileobj=target, mode="w", copybufsize=1 << 20) as image:
            add(image, "layer.tar", layer)
            add(image, "config.json", io.BytesIO(json.dumps(config).encode()))
            add(image, "manifest.json", io.BytesIO(json.dumps(manifest).encode()))


def install(name: str, programs: list[str], arguments: list[str]) -> None:
    """The label comes last, and so marks a complete image."""
    guest.say(f"packing the image {name}")
    with tempfile.NamedTemporaryFile() as archive:
        pack(archive, name, programs, arguments)
        archive.flush()
        kube.run(*CTR, "images", "import", archive.name)
    os.sync()
    kube.run(*CTR, "images", "label", name, PINNED)


def present() -> set[str]:
    names = kube.run(*CTR, "images", "list", "--quiet", 'labels."io.cri-containerd.pinned"==pinned').split()
    return {name for name in names if name.startswith(REPOSITORY + "/")}


def dns_image() -> str:
    return f"{REPOSITORY}/coredns:v{kube.dns_version()}"


def wanted(tree: str) -> dict[str, list[str]]:
    """The programs by image name."""
    version = kube.version(tree)
    images = {f"{REPOSITORY}/{name}:{version}": [kube.program(name, tree)] for name in kube_release.IN_IMAGES}
    images[f"{REPOSITORY}/kube-proxy:{version}"].append("/usr/sbin/nft")
    return images | {PAUSE: ["/usr/bin/catatonit"], dns_image(): [kube.DNS_TREE + "/coredns"]}


def ensure(tree: str = kube.TREE) -> None:
    there = present()
    for name, programs in wanted(tree).items():
        if name not in there:
            install(name, programs, ["-P"] if name == PAUSE else [])


def remove_former() -> None:
    """Those of other releases. containerd lists each image also under its ID, which would keep its layers."""
    rows = [line.split() for line in kube.run(*CTR, "images", "list").splitlines()[1:]]
    current = wanted(kube.TREE)
    digests = {row[2] for row in rows if row[0].startswith(REPOSITORY + "/")}
    digests -= {row[2] for row in rows if row[0] in current}
    if former := [row[0] for row in rows if row[2] in digests]:
        kube.run(*CTR, "images", "remove", *former)

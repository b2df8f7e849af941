# SPDX-License-Identifier: GPL-3.0-or-later
"""A read-only container registry with one image: the host's BusyBox."""

import contextlib
import gzip
import hashlib
import io
import json
import re
import subprocess
import tarfile
from collections.abc import Iterator

from richtfest_lab import host
from richtfest_lab.network.httpd import Body, Server
from richtfest_lab.network.pki import Authority
from richtfest_lab.nodes.container_node import CLIENTS, STATE, ContainerNode, in_network

PORT = 5000
IMAGE = f"{CLIENTS[0]}:{PORT}/busybox:1"
DOCKER = "application/vnd.docker."


def layer() -> bytes:
    program, packed = host.need("busybox", "busybox"), io.BytesIO()
    libraries = re.findall(r"/\S+", subprocess.run(["ldd", program], capture_output=True, text=True).stdout)
    with tarfile.open(fileobj=packed, mode="w", dereference=True) as archive:
        for name in ("bin/busybox", "bin/sh"):
            archive.add(program, name)
        for path in libraries:
            archive.add(path)
    return packed.getvalue()


def publish(server: Server) -> None:
    def digest(content: bytes) -> str:
        return "sha256:" + hashlib.sha256(content).hexdigest()

    def blob(kind: str, content: bytes) -> dict[str, object]:
        server.pages[f"/v2/busybox/blobs/{digest(content)}"] = Body(content, "application/octet-stream")
        return {"mediaType": DOCKER + kind, "size": len(content), "digest": digest(content)}

    files, kind = layer(), DOCKER + "distribution.manifest.v2+json"
    config = {"architecture": "amd64", "os": "linux", "config": {},
              "rootfs": {"type": "layers", "diff_ids": [digest(files)]}}
    manifest = json.dumps({"schemaVersion": 2, "mediaType": kind,
                           "config": blob("container.image.v1+json", json.dumps(config).encode()),
                           "layers": [blob("image.rootfs.diff.tar.gzip", gzip.compress(files))]}).encode()
    server.pages["/v2/"] = "{}"
    for reference in ("1", digest(manifest)):
        server.pages[f"/v2/busybox/manifests/{reference}"] = Body(manifest, kind)


@contextlib.contextmanager
def registry(node: ContainerNode) -> Iterator[Server]:
    """Serves IMAGE at the node's uplink, with a certificate from the node's CA, which its guests trust."""
    authority = Authority(node.folder, "registry").adopt(*(node.path(f"{STATE}/ca/{n}.pem") for n in ("ca", "key")))
    with contextlib.ExitStack() as stack:
        with in_network(node.world):
            server = stack.enter_context(Server(PORT, authority.issue(CLIENTS[0]), address=CLIENTS[0]))
        publish(server)
        yield server

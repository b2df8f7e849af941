# SPDX-License-Identifier: GPL-3.0-or-later
"""A node in a container with one emulated guest of the recipe `kubernetes`, from conda-forge's test copies."""

import contextlib
import json
import os
from collections.abc import Iterator
from typing import Any

from richtfest_lab.benches.container import ip, wait_for
from richtfest_lab.clients import web
from richtfest_lab.clients.visitor import answer
from richtfest_lab.inputs.conda_copies import CondaCopies
from richtfest_lab.native.bench import NAME_SERVER, QEMU, add_images
from richtfest_lab.network.registry import IMAGE, registry
from richtfest_lab.network.relay import relay
from richtfest_lab.network.wireguard import use_wireguard_go
from richtfest_lab.nodes.container_node import ADDRESS, STATE, ContainerNode, running_node
from richtfest_lab.suite import LOGS

GUEST, HOST, GUEST_ADDRESS = "k1", "app.test.example", "10.20.0.42"
SECONDS = 1800
NODE = f"""network: {{guests: {{subnet: 10.20.0.0/24}}}}
access: {{tls: own, vpn: {{endpoint: {ADDRESS}, peers: [{{name: laptop}}]}}}}
backup: {{repository: /srv/backup}}
"""
# Emulated in real time, the control plane's timers alone fill a processor, and its health checks kill it. With -icount,
# the guest's clock advances by a nanosecond for each instruction, and in real time only while the guest is idle.
# The CPU features are those that cost the emulator most.
COUNTING_QEMU = f"""#!/bin/sh
case "$*" in
*guest={GUEST}*) exec {QEMU}.plain "$@" -icount shift=0,sleep=on -cpu max,la57=off,pku=off,smap=off,erms=off,fsrm=off ;;
esac
exec {QEMU}.plain "$@"
"""
# The web server runs without root, and serves the volume as /data.
MANIFESTS = """\
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data}
spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: web}
spec:
  selector: {matchLabels: {app: web}}
  template:
    metadata: {labels: {app: web}}
    spec:
      securityContext: {runAsUser: 1000}
      containers:
        - name: web
          image: %(image)s
          envFrom: [{secretRef: {name: richtfest-passwords}}]
          command:
            - sh
            - -ec
            - |
              cd /site
              printf %%s "$APP_PASSWORD" | busybox sha256sum >digest
              echo "%(version)s $HOSTNAME" >index.html
              echo "start $HOSTNAME" >>data/log
              trap 'echo "stop $HOSTNAME" >>data/log; exit' TERM
              busybox httpd -f -p 8000 & wait
          readinessProbe: {httpGet: {port: 8000}, timeoutSeconds: 30}
          lifecycle: {preStop: {sleep: {seconds: 10}}}
          volumeMounts: [{name: site, mountPath: /site}, {name: data, mountPath: /site/data}]
      volumes: [{name: site, emptyDir: {}}, {name: data, persistentVolumeClaim: {claimName: data}}]
---
apiVersion: v1
kind: Service
metadata: {name: web}
spec: {type: NodePort, selector: {app: web}, ports: [{port: 80, targetPort: 8000, nodePort: 30080}]}
"""
SHORTEN_CERTIFICATE = ("cd /etc/kubernetes/pki; cp apiserver.crt /root; openssl x509 -in apiserver.crt -CA ca.crt "
                       "-CAkey ca.key -days 2 -out short.crt; mv short.crt apiserver.crt")


def application(version: str, more: str = "") -> dict[str, Any]:
    """The guest's settings."""
    return {"host": HOST, "passwords": ["APP_PASSWORD"],
            "manifests": MANIFESTS % {"image": IMAGE, "version": version} + more}


def guest_entry(settings: dict[str, Any]) -> dict[str, Any]:
    """For the profile. The guest gets one core, because -icount emulates all in one thread."""
    return {"name": GUEST, "recipe": "kubernetes", "cores": 1, "memory": "2 GB", "disk": "12 GB",
            "address": GUEST_ADDRESS, "settings": settings}


@contextlib.contextmanager
def counting_instructions(node: ContainerNode) -> Iterator[None]:
    """GUEST starts with -icount during the block."""
    node.path(QEMU).rename(node.path(f"{QEMU}.plain"))
    node.path(QEMU).write_text(COUNTING_QEMU)
    node.path(QEMU).chmod(0o755)
    try:
        yield
    finally:
        node.path(f"{QEMU}.plain").rename(node.path(QEMU))


class Cluster:
    def __init__(self, node: ContainerNode, https: int) -> None:
        self.node, self._https, self.log = node, https, ""

    def richtfest(self, *words: str, code: int = 0) -> str:
        status, output = self.node.finish(*words)
        self.log += output
        assert status == code, output
        return output

    def apply(self, settings: dict[str, Any], code: int = 0) -> str:
        self.node.configure(f"{NODE}guests: {json.dumps([guest_entry(settings)])}\n")
        return self.richtfest("apply", "--node", code=code)

    def run(self, *argv: str) -> str:
        return str(self.node.in_guest(GUEST, *argv).stdout.strip())

    def failing(self) -> dict[str, str]:
        """The words of the probes that do not pass."""
        found = self.node.spawn("sh", "-c", "richtfest status --json 2>/dev/null").communicate(timeout=SECONDS)[0]
        (guest,) = (one for one in json.loads(found)["guests"]["guests"] if one["name"] == GUEST)
        return {probe["probe"]: probe["words"] for probe in guest["probes"] if probe["state"] != "ok"}

    def wait_healthy(self) -> None:
        wait_for(lambda: not self.failing(), "the probes", SECONDS, 10)

    def page(self, path: str = "/") -> str:
        """Through the node's proxy."""
        return answer(web.Site(HOST, self._https, self.node.stored(f"{STATE}/ca/ca.pem")), path)


def running_cluster(name: str, program: str, copies: CondaCopies, settings: dict[str, Any]) -> Iterator[Cluster]:
    """The body of a fixture. The node reaches no registry but that of the application, and only at the first boot."""
    def prepare(node: ContainerNode) -> None:
        use_wireguard_go(node)
        for path, text in NAME_SERVER.items():
            node.stored(path).write_text(text)
        add_images(node, program, ["kubernetes"], copies)

    for node in running_node(os.path.join(LOGS, name), program, prepare):
        ip("-n", node.world, "link", "set", "lo", "up")
        node.apply(NODE + "guests: [{name: waits, recipe: custom, settings: {health: running}}]\n")  # creates the CA
        with relay(node.world, ADDRESS, 443) as https, counting_instructions(node):
            cluster = Cluster(node, https)
            with registry(node):
                cluster.apply(settings)
            yield cluster

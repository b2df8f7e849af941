# SPDX-License-Identifier: GPL-3.0-or-later
"""A manager and a worker that serve one stack; for test_swarm.py and the rehearsal."""

import json
import re

from richtfest_lab.benches.container import wait_for
from richtfest_lab.clients.visitor import answer
from richtfest_lab.native.bench import add_images, set_native
from richtfest_lab.network.registry import IMAGE, registry
from richtfest_lab.nodes.container_node import STATE

HOST = "stack.musterkunde.example"
# Three replicas, because a rolling update can leave two on one guest.
COMPOSE = """\
services:
  web:
    image: %s
    init: true
    hostname: "{{.Node.Hostname}}"
    ports: ["8080:8000"]
    secrets: [APP_PASSWORD]
    configs: [{source: page, target: /page.txt}]
    command:
      - sh
      - -ec
      - |
        test ${VERSION} != crashes
        busybox mkdir -p /site && cd /site && busybox cp /page.txt .
        busybox sha256sum </run/secrets/APP_PASSWORD >digest
        echo "${VERSION} $$HOSTNAME" >index.html
        exec busybox httpd -f -p 8000
    healthcheck: {test: [CMD, busybox, test, -e, /site/index.html], interval: 15s, timeout: 60s}
    deploy: {replicas: 3, update_config: {order: start-first}}
configs:
  page: {file: ./page.txt}
"""


def guests(version):
    size = {"recipe": "swarm", "cores": 1, "memory": "1 GB", "disk": "8 GB"}
    settings = {"host": HOST, "port": 8080, "passwords": ["APP_PASSWORD"], "variables": {"VERSION": version},
                "files": [{"path": "page.txt", "text": f"Grüße from {version}"}], "compose": COMPOSE % IMAGE}
    return [{"name": "app1", **size, "address": "10.20.0.42", "settings": settings},
            {"name": "app2", **size, "address": "10.20.0.43", "joins": "app1"}]


def answers(site):
    """What six requests return, such as {"v1 app1", "v1 app2"}."""
    return {answer(site) for _ in range(6)}


def without_routing_mesh(guest):
    """The mesh needs IPVS, which the host's kernel may lack. test_swarm.py has it, with emulated guests."""
    if "settings" in guest:
        compose = guest["settings"]["compose"].replace('"8080:8000"', "{published: 8080, target: 8000, mode: host}")
        guest["settings"]["compose"] = re.sub(r"deploy: .*", "deploy: {mode: global, endpoint_mode: dnsrr}",
                                              compose).replace("interval: 15s", "interval: 1s")
    return guest | {"backup": False}


def as_published(guest):
    """With Compose's features that published stacks use."""
    if "settings" in guest:
        settings = guest["settings"]
        settings["files"].append({"path": ".env", "text": f"VERSION={settings.pop('variables')['VERSION']}\n"})
        settings["compose"] = "name: shop\nnetworks: {proxy: {external: true}}\n" + settings["compose"].replace(
            "configs: [{source: page, target: /page.txt}]",
            'volumes: ["./page.txt:/page.txt:ro", "./site:/site"]\n    networks: [proxy]')
    return guest


def serve_a_stack(node, site, program):
    profile = node.path(f"{STATE}/profile.yaml")
    before = profile.read_text()
    add_images(node, program, ["swarm"])
    for name in ("app1", "app2"):
        set_native(node, name, True)
    added = "".join(f"  - {json.dumps(as_published(without_routing_mesh(guest)))}\n" for guest in guests("v1"))
    profile.write_text(before.replace("\nguests:\n", f"\nguests:\n{added}"))
    try:
        with registry(node):
            node.succeed("apply", "--node")
            wait_for(lambda: node.in_guest("app2", "docker", "ps", "--quiet", "--filter=health=healthy").stdout,
                     "the worker's task", pause=1)
        wait_for(lambda: {text.split()[0] for text in answers(site)} == {"v1"}, "the stack", pause=1)
        assert node.guest("app2")["joins"] == "app1" and node.guest("app2")["healthy"]
    finally:
        for name in ("app1", "app2"):
            node.virsh("destroy", name, check=False)
        profile.write_text(before)
        for name in ("app1", "app2"):
            node.finish("guest", "delete", name, "--with-its-disk")
    node.succeed("apply", "--node")

# SPDX-License-Identifier: GPL-3.0-or-later
"""The rehearsal's customer gets a guest that runs a Compose file."""

import json

from richtfest_lab.clients import web
from richtfest_lab.guests import compose_sample
from richtfest_lab.native.bench import add_images, set_native
from richtfest_lab.nodes.container_node import STATE
from richtfest_lab.nodes.first_boot import abandon_first_boot


def publish_a_compose_file(node, office, program):
    profile = node.path(f"{STATE}/profile.yaml")
    before = profile.read_text()
    add_images(node, program, ["containers"])
    set_native(node, "app", True)
    guest = {"name": "app", "recipe": "containers", "cores": 1, "disk": "10 GB", "address": "10.20.0.41",
             "backup": False, "settings": compose_sample.settings()}
    right = before.replace("\nguests:\n", f"\nguests:\n  - {json.dumps(guest)}\n")
    profile.write_text(right.replace("8080:8000", "8080:8001"))  # the containers start, but nothing answers
    abandon_first_boot(node, "app", until="journalctl -u richtfest-containers-provision --grep 'does not respond'")
    profile.write_text(right)
    node.succeed("apply", "--node")
    assert web.Site(compose_sample.HOST, office.site.port, office.site.authority).ask("GET", "/").text == "Grüße\n"
    node.virsh("destroy", "app")
    profile.write_text(before)
    node.succeed("guest", "delete", "app", "--with-its-disk")
    node.succeed("apply", "--node")

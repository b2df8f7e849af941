# SPDX-License-Identifier: GPL-3.0-or-later
"""An admin of the rehearsal's node has left, and `admin revoke` replaces the secrets."""

import json

import pytest

from rehearsal_office import assert_healthy
from richtfest_lab.clients.tryton import Refused, Tryton
from richtfest_lab.nodes.container_node import STATE


def revoke_an_admin(node, office):
    def probe_password():
        return json.loads(node.path(f"{STATE}/guests/crm/kept.json").read_text())["directory_probe"]

    drives = node.guest("files")["address"], 445
    assert office.laptop.reaches(*drives, seconds=60)
    old = {"admin": node.passwords("crm")["admin"], "rfp-crm": probe_password()}
    node.succeed("admin", "revoke", "--yes", "former")
    node.wait_idle("richtfest-apply.service")
    node.wait_applied()
    node.check_now()
    assert "backup-key/old" in node.problems()
    node.run("richtfest", "state", "export")
    node.run("richtfest", "backup", "login", input="")
    for user, new in (("admin", node.passwords("crm")["admin"]), ("rfp-crm", probe_password())):
        Tryton(office.site).login(user, new)
        with pytest.raises(Refused):
            Tryton(office.site).login(user, old[user])
    assert node.passwords("dc1")["Administrator"] != office.passwords["Administrator"]
    office.crm("bernd")
    assert not office.laptop.reaches(*drives, seconds=3)
    office.laptop.reconnect(node.run("richtfest", "vpn", "show", "laptop-anna").stdout)
    assert office.laptop.reaches(*drives)
    assert_healthy(node)

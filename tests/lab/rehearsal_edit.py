# SPDX-License-Identifier: GPL-3.0-or-later
"""The rehearsal's admin changes the CRM by command, and lets an operator reboot it."""

import json

from rehearsal_office import assert_healthy


def reboot_as_an_operator(node):
    otto = ("runuser", "-u", "otto", "--", "sudo", "-n", "richtfest", "as")
    grant = "access.staff+={name: otto, role: operator, guests: [%s]}"
    code, output = node.finish("profile", "set", grant % "dc1", "--yes", "--accept-risks")
    assert code == 1 and "only admins may operate" in output
    node.succeed("profile", "set", grant % "crm", "--yes", "--accept-risks")
    assert node.run(*otto, "guest", "reboot", "dc1", check=False).returncode == 2
    node.run(*otto, "guest", "reboot", "crm")
    hours = json.loads(node.run(*otto, "load", "--json", "--hours", "744").stdout)
    assert any("crm" in hour["guests"] for hour in hours)  # it may have been off since the last hour began
    assert ("otto", "richtfest guest reboot crm") in [(one["admin"], one["message"]) for one in node.json("audit")]
    node.succeed("profile", "set", "access.staff=", "--yes")


def change_the_crm(node, office, party):
    before = node.json("profile", "show")
    (crm,) = [guest for guest in before["values"]["guests"] if guest["name"] == "crm"]
    code, output = node.finish("guest", "set", "crm", "backup.keep.monthly=0", "--yes")
    assert code == 2 and "deletes older backups" in output

    node.succeed("guest", "set", "crm", "state=stopped", "memory=5GiB", "--yes")
    for _ in range(3):
        node.check_now()
    assert node.guest("crm")["stopped"] and not [key for key in node.problems() if key.startswith("watch/crm")]
    node.succeed("guest", "set", "crm", "state=", "--yes")
    assert party in office.parties("bernd") and f"{5 << 20} KiB" in node.virsh("dominfo", "crm")

    node.succeed("guest", "set", "crm", f"memory={crm.get('memory', '')}", "--yes")
    reboot_as_an_operator(node)
    node.succeed("apply", "--node")
    assert node.json("profile", "show")["text"] == before["text"]
    assert_healthy(node)

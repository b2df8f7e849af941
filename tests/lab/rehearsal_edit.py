# SPDX-License-Identifier: GPL-3.0-or-later
"""The rehearsal's admin changes the CRM by command, and back."""

from rehearsal_office import assert_healthy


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
    node.succeed("guest", "reboot", "crm")
    node.succeed("apply", "--node")
    assert node.json("profile", "show")["text"] == before["text"]
    assert_healthy(node)

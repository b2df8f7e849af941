# SPDX-License-Identifier: GPL-3.0-or-later
"""The rehearsal's node is lost, and the CRM continues from its copy at a second site."""

from rehearsal_move_in import import_from_another_node
from richtfest_lab.benches.container import wait_for
from richtfest_lab.network.relay import relay
from richtfest_lab.nodes.container_node import POOL
from richtfest_lab.nodes.second_site import FIRST, SECOND_ADDRESS, second_site


def continue_at_second_site(node, office, program):
    def idle():
        return "richtfest-" not in second.run("systemctl", "list-jobs").stdout

    guests = ["dc1", "crm"]
    with second_site(node, program, guests) as second:
        wait_for(lambda: all(second.path(f"{POOL}/copies/{guest}/point.json").exists() for guest in guests),
                 "the first copies", 1200, 1)
        office.crm("bernd").create("party.party", name="Copied GmbH")
        node.succeed("guest", "replicate", "crm")
        import_from_another_node(node, second, office)
        node.save_journal()
        node.power_off()
        # The other guests have no copy, and their backups are lost with the node.
        recovery = second.spawn("sh", "-c", 'echo y | richtfest guest recover --from "$0"', FIRST)
        said = recovery.communicate(timeout=1800)[0]
        assert all(f"{guest} runs on" in said for guest in guests) and "files is left out" in said, said
        second.run("richtfest", "cluster", "sync", check=False)
        wait_for(idle, "the second node's run", 1800, 1)
        with relay(node.world, SECOND_ADDRESS, 443) as https:
            office.site.port = https
            assert "Copied GmbH" in office.parties("bernd")
        # The command fails with Nextcloud, which was lost with the first node.
        assert "crm: sent" in second.run("richtfest", "mail", "test", "ops@test.example", check=False).stdout

# SPDX-License-Identifier: GPL-3.0-or-later
"""A share of the customer's NAS moves into the Office drive. The file server reaches it through the node's uplink."""

import contextlib

from rehearsal_office import alerted
from richtfest_lab.benches.container import ip
from richtfest_lab.guests.old_server import PASSWORD, old_server

NAS, ROUTER = "192.168.50.20", "192.168.50.1"
FILL = """cd /srv/daten; mkdir -m 700 Anna; echo 'old offer' >Angebot.txt; echo 'her own' >Anna/Zeugnis.txt
echo 'old till' >Kasse.mdb; chown -R anna:staff .; chmod 770 .; chmod 644 Anna/*; chmod 660 *.*"""


def bring_the_old_share(node, provider, office):
    def copy(*options):
        return node.run("richtfest", "drive", "import", "--user", nas.admin, "--map=/run/map.txt", *options,
                        f"//{NAS}/daten", "Office/Alt", input=PASSWORD, check=False)

    with contextlib.ExitStack() as stack:
        nas = old_server(stack, "nas", str(node.folder), NAS)
        ip("-n", node.world, "link", "add", "office", "up", "type", "bridge")
        stack.callback(ip, "-n", node.world, "link", "delete", "office")
        ip("-n", node.world, "address", "add", f"{ROUTER}/24", "dev", "office")
        ip("netns", "exec", node.world, "sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward")
        stack.callback(ip, "netns", "exec", node.world, "sh", "-c", "echo 0 >/proc/sys/net/ipv4/ip_forward")
        nas.plug_in(node.world, "office")
        ip("-n", nas.network, "route", "add", "default", "via", ROUTER)
        nas.become_nas({"anna": ["staff"], "bernd": ["staff"]})
        nas.add_share("daten")
        nas.run("sh", "-ec", FILL)
        node.path("/run/map.txt").write_text("staff = crm-users\n")
        assert "To copy: 3 files" in copy("--dry-run").stdout
        with alerted(node, provider, lambda _: None) as expect:
            with nas.opened("daten", "Kasse.mdb"):
                first = copy()
            assert first.returncode == 3 and "Kasse.mdb" in first.stdout
            expect("guest/files/warning")
            nas.run("sh", "-c", "echo 'new offer' >/srv/daten/Angebot.txt")
            assert "Copied: 2 files" in copy().stdout
    assert "new offer" in office.share("bernd", "Office", "get Alt/Angebot.txt -")
    assert "her own" in office.share("anna", "Office", "get Alt/Anna/Zeugnis.txt -")
    assert "NT_STATUS_ACCESS_DENIED" in office.share("bernd", "Office", "get Alt/Anna/Zeugnis.txt -")

# SPDX-License-Identifier: GPL-3.0-or-later
"""Shares of the customer's NAS move into the Office drive. The file server reaches it through the node's uplink."""

import contextlib
import subprocess

from rehearsal_office import alerted
from richtfest_lab.benches.container import ip, wait_for
from richtfest_lab.guests.old_server import PASSWORD, old_server

NAS, ROUTER = "192.168.50.20", "192.168.50.1"
FILL = """cd /srv/daten; mkdir -m 700 Anna; echo 'old offer' >Angebot.txt; echo 'her own' >Anna/Zeugnis.txt
echo 'old till' >Kasse.mdb; chown -R anna:staff .; chmod 770 .; chmod 644 Anna/*; chmod 660 *.*"""
ARCHIVE = "cd /srv/archiv; for n in $(seq 1000); do head -c 30K /dev/urandom >$n; done; chown -R anna:staff ."


@contextlib.contextmanager
def old_nas(node, share, fill):
    """Yields the NAS, and the words that import its share into the folder of that name."""
    def forwarding(*words):
        return subprocess.check_output(["ip", "netns", "exec", node.world, "sysctl", *words], text=True).strip()

    with contextlib.ExitStack() as stack:
        nas = old_server(stack, f"nas-{share}".lower(), str(node.folder), NAS)
        ip("-n", node.world, "link", "add", "office", "up", "type", "bridge")
        stack.callback(ip, "-n", node.world, "link", "delete", "office")
        ip("-n", node.world, "address", "add", f"{ROUTER}/24", "dev", "office")
        stack.callback(forwarding, "-w", "net.ipv4.ip_forward=" + forwarding("-n", "net.ipv4.ip_forward"))
        forwarding("-w", "net.ipv4.ip_forward=1")
        nas.plug_in(node.world, "office")
        ip("-n", nas.network, "route", "add", "default", "via", ROUTER)
        nas.become_nas({"anna": ["staff"], "bernd": ["staff"]})
        nas.add_share(share.lower())
        nas.run("sh", "-ec", fill)
        node.path("/run/map.txt").write_text("staff = crm-users\n")
        yield nas, ("richtfest", "drive", "import", "--user", nas.admin, "--map=/run/map.txt", f"//{NAS}/{share}",
                    f"Office/{share}")


def bring_the_old_share(node, provider, office):
    def copy(*options):
        return node.run(*words, *options, input=PASSWORD, check=False)

    with old_nas(node, "Daten", FILL) as (nas, words):
        assert "To copy: 3 files" in copy("--dry-run").stdout
        with alerted(node, provider, lambda _: None) as expect:
            with nas.opened("daten", "Kasse.mdb"):
                first = copy()
            assert first.returncode == 3 and "Kasse.mdb" in first.stdout
            expect("guest/files/warning")
            nas.run("sh", "-c", "echo 'new offer' >/srv/daten/Angebot.txt")
            assert "Copied: 2 files" in copy().stdout
    assert "new offer" in office.share("bernd", "Office", "get Daten/Angebot.txt -")
    assert "her own" in office.share("anna", "Office", "get Daten/Anna/Zeugnis.txt -")
    assert "NT_STATUS_ACCESS_DENIED" in office.share("bernd", "Office", "get Daten/Anna/Zeugnis.txt -")


def resume_after_a_restore(node, provider):
    """The backup is taken during the import, and the guest is shut down before its end."""
    def copied():
        return node.json("drive", "status").get("files", 0)

    digests = "cd $0; sha256sum $(seq 1000)"
    with old_nas(node, "Archiv", ARCHIVE) as (nas, words):
        shape = ("netns", "exec", nas.network, "tc", "qdisc")
        ip(*shape, "add", "dev", "lan", "root", "tbf", "rate", "500kbit", "burst", "32k", "latency", "1s")
        command = node.spawn(*words)
        command.stdin.write(PASSWORD + "\n")
        command.stdin.flush()
        assert "The guest continues" in command.stdout.readline()
        wait_for(lambda: copied() > 5, "the first files", 120, 1)
        code, said = node.finish("reboot")
        assert code == 2 and "files is importing files" in said
        node.succeed("backup", "run", "files")
        saved = copied()
        wait_for(lambda: copied() > saved, "the files after the backup", 60, 1)
        node.succeed("guest", "shutdown", "files")
        node.succeed("backup", "restore", "files")
        node.succeed("apply", "--node")
        print(command.communicate()[0])
        assert command.returncode == 3 and "interrupted" in node.finish("drive", "status")[1]
        ip(*shape, "delete", "dev", "lan", "root")
        with alerted(node, provider, lambda _: None) as expect:
            expect("guest/files/warning")
            node.run(*words, input=PASSWORD)
        assert 1000 - saved - 1 <= node.json("drive", "status")["copied"] < 1000
        assert (node.in_guest("files", "sh", "-ec", digests, "/srv/disk2/shares/office/Archiv").stdout ==
                nas.run("sh", "-ec", digests, "/srv/archiv").stdout)


def import_from_another_node(node, other, office):
    """`other` is a member of the cluster that does not run the file server."""
    with old_nas(node, "Scans", "cd /srv/scans; echo 'a scan' >scan.txt; chown -R anna:staff .") as (_, words):
        other.path("/run/map.txt").write_text(node.path("/run/map.txt").read_text())
        assert "Copied: 1 file" in other.run(*words, input=PASSWORD).stdout
    assert "a scan" in office.share("bernd", "Office", "get Scans/scan.txt -")

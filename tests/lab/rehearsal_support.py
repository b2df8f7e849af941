# SPDX-License-Identifier: GPL-3.0-or-later
"""An admin's work on the rehearsal's node: the hand-over document's URL, and a bug report."""

import json
import tarfile

from richtfest_lab.nodes.container_node import STATE


def open_cockpit_through_the_vpn(node, laptop):
    url = node.json("handover")["node"]["cockpit_url"]
    code, page = laptop.ask("curl", "--silent", "--show-error", "--insecure", "--noproxy", "*", "--max-time", "60", url)
    assert "musterkunde.example" in url and code == 0 and "cockpit" in page, (url, page)


def write_a_bug_report(node, office):
    kept = [secret for path in node.path(f"{STATE}/guests").glob("*/kept.json")
            for secret in json.loads(path.read_text()).values()]
    stored = [node.path(f"{STATE}/{name}").read_text().strip() for name in ("ca/backup/password", "vpn/node.key")]
    node.run("systemd-run", "--wait", "--unit=richtfest-careless", "cat", f"{STATE}/ca/backup/password")
    assert "personal" in node.succeed("report", "/run/report.tar.gz")
    with tarfile.open(node.path("/run/report.tar.gz")) as archive:
        files = {member.name.partition("/")[2]: archive.extractfile(member).read().decode()
                 for member in archive if member.isfile()}
    assert kept and not [secret for secret in (*kept, *stored, *office.passwords.values()) if secret in str(files)]
    assert [guest["name"] for guest in json.loads(files["status.json"])["guests"]["guests"]] == list(node.guests)
    assert "]: (hidden)" in files["services.log"] and "recipe: tryton" in files["profile.yaml"]

# SPDX-License-Identifier: GPL-3.0-or-later
"""The provider manages the rehearsal's node with `richtfest fleet`."""

import pathlib
import time

from richtfest_lab.inputs.keys import Key
from richtfest_lab.inputs.profile import Profile
from richtfest_lab.nodes.container_node import ADDRESS, STATE
from richtfest_lab.nodes.customer import NO_DISKS
from richtfest_lab.nodes.workstation import Workstation
from richtfest_lab.suite import LOGS


def manage_from_a_workstation(node, program, folder):
    stored, name = Profile(node.path(f"{STATE}/profile.yaml").read_text()), node.status()["node"]["id"]
    node.path("/run/fleet.yaml").write_text(stored.set("access.fleet", True).text)
    node.succeed("apply", "/run/fleet.yaml")
    node.succeed("mail", "test", "ops@test.example")  # clears a failure from before the mail server was started
    station = Workstation(folder / "home", program, "jiku", node.key, node.world)
    (station.directory / "customer.yaml").write_text(f"{stored.text}\ninclude: shared.yaml\n")
    (station.directory / "shared.yaml").write_text("updates: {at: '03:15'}\n")
    station.route("*", ADDRESS)
    station.trust(name)
    assert station.rows("apply", "--yes", "--timeout=120")[name]["drift"] == ["updates.at"]
    began = time.time()
    station.run("backup", "--yes", "--timeout=120")
    month = ("--timeout=120", "--month", time.strftime("%Y-%m", time.gmtime()))
    row = station.rows("status", *month, status=3)[name]
    pathlib.Path(LOGS, "rehearsal-report.html").write_text(station.run("status", "--html", *month, status=3).stdout)
    assert {problem["key"] for problem in row["problems"] if problem["fails"]} == NO_DISKS and row["drift"] == []
    assert row["backup"] >= int(began) and row["month"]["backups"] >= len(node.guests)
    assert {guest["name"] for guest in row["guests"] if guest["healthy"]} == set(node.guests)
    assert "fleet backup" in station.run("audit", "--timeout=120").stdout
    assert "-> 03:15" in node.succeed("backup", "restic", "--", "dump", f"--host=node.{name}", "latest", "/audit.jsonl")
    spare = Key(folder, "leaver").public
    with (station.directory / "shared.yaml").open("a") as shared:
        shared.write(f"node: {{admins: [{{name: leaver, ssh_keys: [{spare}]}}]}}\n")
    station.run("apply", "--yes", "--timeout=120")
    assert spare in node.in_guest("dc1", "cat", "/home/leaver/.ssh/authorized_keys").stdout
    assert station.results("remove-admin", "leaver", "--yes", "--timeout=120") == {name: "done"}
    assert spare not in node.in_guest("dc1", "cat", "/home/leaver/.ssh/authorized_keys").stdout

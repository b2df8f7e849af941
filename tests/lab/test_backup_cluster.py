# SPDX-License-Identifier: GPL-3.0-or-later
"""Backups of a guest that changes its node, in a cluster of two containers that share a REST server."""

import json
import os
import shutil

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.errors import LabMissing
from richtfest_lab.network import rest_server
from richtfest_lab.nodes.container_pair import PATTERN, POOL, STATE, Pair
from richtfest_lab.suite import LOGS

BACKUP = "backup: {repository: 'rest:http://192.0.2.1:8000/customer', test: never}\n"


@pytest.fixture
def pair(program):
    folder = os.path.join(LOGS, "backup-cluster")
    shutil.rmtree(folder, ignore_errors=True)
    with Pair() as made:
        try:
            made.form(folder, program)
            shutil.copy(rest_server.program(), made.n1.path("/usr/bin"))
        except LabMissing as missing:
            pytest.skip(str(missing))
        made.n1.spawn("restic-rest-server", "--no-auth", "--path", "/srv/restic", "--listen", "192.0.2.1:8000")
        wait_for(lambda: made.n1.run("ss", "-Hltn", "sport = :8000").stdout, "the REST server")
        for node in made.nodes:
            with node.path(f"{STATE}/profile.yaml").open("a") as profile:
                profile.write(BACKUP)
        made.n1.richtfest("backup", "login", input="")
        yield made
    shutil.rmtree(folder)


@pytest.mark.long
def test_the_lineage_follows_a_move_and_a_lost_guest_is_restored(pair):
    n1, n2 = pair.nodes
    pair.create("box")
    n1.richtfest("backup", "run", "box")
    n1.richtfest("guest", "move", "box", "n2")
    pair.sync()
    n2.richtfest("backup", "run", "box")
    first, second = json.loads(n1.richtfest("backup", "list", "box", "--json").stdout)
    assert (first["by"], second["by"], second["lineage"]) == ("n1", "n2", first["lineage"])

    pair.sync()
    n2.power_off()
    n1.richtfest("cluster", "remove", "n2", "--abandon-guests", "--force")
    assert "richtfest guest recover box" in n1.richtfest("status", check=False).stdout
    assert f"using backup {second['id'][:8]}" in n1.richtfest("backup", "restore", "box").stdout
    n1.run("qemu-io", "-r", "-c", f"read {PATTERN}", f"{POOL}/box.qcow2")
    n1.apply()
    assert "lost" not in n1.bundle()["guests"]["box"]

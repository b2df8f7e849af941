# SPDX-License-Identifier: GPL-3.0-or-later
"""The rolling upgrade of docs/how-to/upgrade.md from release cb1405d8, in user-mode Linux, under a running HA guest.

Each host is restarted with the new root file system. `root deploy`, boot counting and richtfest-carry.service do not
run, and there is no encryption, WireGuard or firewall."""

import os
import shutil
import time

import pytest

from richtfest_lab.benches import uml
from richtfest_lab.benches.ha_bench import GUEST, SECONDS, TOP, until
from richtfest_lab.benches.ha_maintenance import ReleaseSite, history
from richtfest_lab.errors import LabMissing
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.long

RELEASE = TOP / "build/releases/cb1405d8/build/richtfest.iso"


@pytest.fixture(scope="module")
def site():
    folder = os.path.join(LOGS, "cluster-upgrade")
    shutil.rmtree(folder, ignore_errors=True)
    if not RELEASE.exists():
        pytest.skip(f"the ISO of release cb1405d8 is not at {RELEASE} (make earlier-releases)")
    try:
        uml.check_it_runs()
        made = ReleaseSite(str(RELEASE), folder)
    except LabMissing as missing:
        pytest.skip(str(missing))
    with made:
        made.switch_url = False
        made.found()
        made.n1.sh(f"richtfest guest snapshot {GUEST} early")
        made.complete()
        yield made


def levels(node):
    return [member.get("level", 0) for _, member in sorted(node.bundle()["members"].items())]


def upgrade(site, node, other, iso):
    """The steps of the manual, with the old release's commands."""
    if node.protection()["active"] == node.name:
        node.sh(f"richtfest guest move {GUEST} {other.name}")
        assert site.protected(node)[0] is other
    assert "Total votes: 3" in " ".join(other.sh("corosync-quorumtool -s").split())
    node.upgrade(iso)
    assert site.protected(node)[0] is other
    assert "Failed to start corosync" not in node.sh("journalctl -b -u corosync.service")
    print(f"{time.strftime('%T')} {node.name} is upgraded: {history(site)}", flush=True)


def has_new_settings(node):
    said = node.sh("corosync-qdevice-tool -s || :; corosync-cmapctl runtime.config.totem.consensus")
    return "LMS" in said and "(u32) = 1000" in said


def synchronized(site):
    """Instead of waiting for the timers."""
    for node in (site.n1, site.n2):
        node.run("richtfest cluster sync", SECONDS, check=False)
    return has_new_settings(site.n1) and has_new_settings(site.n2)


def stored_writes(node):
    said = node.sh("qemu-io -U -r -n -f qcow2 -c 'read -v 514 2' /dev/drbd0")
    return int.from_bytes(bytes.fromhex("".join(said.split()[1:3])), "little")


def test_a_cluster_is_upgraded_node_by_node(site, built_iso):
    n1, n2 = site.n1, site.n2
    assert site.protected(n1)[0] is n1
    before = history(site)
    upgrade(site, n2, n1, built_iso)
    assert levels(n1) == [0, 2] and n1.protection()["protected"] and not has_new_settings(n2)
    upgrade(site, n1, n2, built_iso)  # the guest moves from the old release to the new one
    until("both nodes have the new settings", lambda: synchronized(site))
    print(f"{time.strftime('%T')} the new settings are in force", flush=True)
    assert site.protected(n1)[0] is n2 and levels(n1) == [2, 2]
    assert history(site) == {**before, "node boots": tuple(boots + 1 for boots in before["node boots"])}
    acknowledged = n2.counted()[-1][1]
    assert stored_writes(n2) >= acknowledged
    assert "early" in n2.sh(f"virsh snapshot-list --name {GUEST}")
    until("HTTPS is back on the founder", lambda: (n1.front(), n2.front()) == (["caddy", "vpn", "address"], []))


def test_the_old_releases_replica_is_copied_back_to_a_file(site):
    """Continues on the upgraded cluster."""
    host = site.n2
    assert levels(host) == [2, 2]
    before, (boots, writes) = history(site), host.counted()[-1]
    host.put("/run/profile.yaml", site.profile(host).replace("ha: true", "ha: false"))
    print(host.sh("richtfest apply /run/profile.yaml"), flush=True)
    host.wait_writing()
    assert history(site) == {**before, "guest boots": boots + 1} and host.counted()[-1][1] > writes
    assert f"{GUEST}.qcow2" in host.sh(f"virsh domblklist {GUEST}")
    assert "early" in host.sh(f"virsh snapshot-list --name {GUEST}")

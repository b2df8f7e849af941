# SPDX-License-Identifier: GPL-3.0-or-later
"""Each emergency takes one `guest recover` and one answer, and ends with the newest data running."""

import json

import pytest

from richtfest_lab.nodes.container_node import POOL
from richtfest_lab.nodes.pooled_site import richtfest
from richtfest_lab.operations.cases import damage_tables, refused
from richtfest_lab.operations.recovery import plans
from richtfest_lab.operations.recovery_site import (
    REPLICATED,
    guest,
    kept_versions,
    opened,
    paths,
    recover,
    runs,
    save,
    write,
)

pytestmark = pytest.mark.core


@pytest.fixture(scope="module")
def pair(program, tmp_path_factory):
    """Only n1 has the pool. The tests that use it follow each other."""
    guests = {"box": guest(REPLICATED), "app": guest(data=", pool: bulk")}
    with opened(tmp_path_factory.mktemp("recover"), program, guests, with_pool=(1,)) as site:
        yield site.nodes[1], site.nodes[2]


def test_a_corrupted_guest_returns_to_its_backup_and_nothing_changes_without_a_yes(pair):
    n1, _ = pair
    save(n1, "app", 1, "backup run")
    write(n1, "app", 66)
    process = n1.path("/run/libvirt/qemu/app.pid").read_text()
    assert "guest recover app" in refused(n1, "richtfest backup restore app")
    assert n1.run("richtfest", "guest", "recover", "app", input="\n", check=False).returncode == 2
    assert [plan["choice"]["candidate"]["kind"] for plan in plans(n1, "app")[0]["plans"]] == ["present", "backup"]
    assert n1.path("/run/libvirt/qemu/app.pid").read_text() == process
    said = recover(n1, "app", "2")
    assert runs(n1, "app") == [1, 1] and kept_versions(n1, "app") == [66, 66]
    (ruined,) = [one["id"] for one in plans(n1, "app")[0]["candidates"] if one["kind"] == "kept"]
    assert "cut its power after at most 30 s" in said and f"guest delete app --kept {ruined}" in said
    assert "keeps no disks" in refused(n1, "richtfest guest delete app --kept before-*")
    richtfest(n1, f"guest delete app --kept {ruined}")
    assert not kept_versions(n1, "app") and not list(n1.path(POOL).glob("app.before-*"))


def test_a_hung_guest_is_powered_off_and_keeps_its_data(pair):
    n1, _ = pair
    write(n1, "app", 2)
    n1.virsh("suspend", "app")
    said = recover(n1, "app", "1")
    assert "cut its power after at most 300 s" in said and "cutting its power" in said
    assert runs(n1, "app") == [2, 2]


def test_a_lost_boot_disk_is_restored_beside_the_newer_data_disk(pair):
    n1, _ = pair
    n1.virsh("destroy", "app")
    n1.path(paths(n1, "app")[0]).unlink()
    recover(n1, "app")
    assert runs(n1, "app") == [1, 2]


def test_a_ruined_backup_is_passed_over_for_good(pair):
    n1, _ = pair
    save(n1, "app", 3, "backup run")
    good = json.loads(richtfest(n1, "backup list app --json"))[-1]["id"]
    save(n1, "app", 66, "backup run")
    richtfest(n1, "guest snapshot app cautious")
    assert "snapshots (cautious)" in recover(n1, f"app --at {good}")
    n1.virsh("destroy", "app")
    assert "was passed over" in richtfest(n1, "backup restore app")
    recover(n1, f"app --at {good}")
    assert runs(n1, "app") == [3, 3]  # and again once its node is dead


def test_a_damaged_guest_continues_from_its_copy(pair):
    n1, n2 = pair
    save(n1, "box", 1, "backup run")
    save(n1, "box", 2, "guest replicate")
    write(n1, "box", 3)
    assert [plan["choice"]["candidate"]["kind"] for plan in plans(n1)[0]["plans"]] == ["present", "copy", "backup"]
    n1.virsh("destroy", "box")
    damage_tables(n1.path(paths(n1, "box")[0]))
    assert "guest recover box" in refused(n2, "richtfest guest failover box")
    assert "guest recover box" in refused(n1, "richtfest backup restore box")
    recover(n1, "box")
    assert runs(n2, "box") == [2, 2] and 3 in kept_versions(n1, "box")
    for node in (n1, n2):
        richtfest(node, "cluster sync")
    richtfest(n2, "guest move box n1")


def test_all_guests_of_a_dead_leader_run_on_a_survivor_that_has_rebooted_and_lacks_their_pool(pair):
    n1, n2 = pair
    save(n1, "box", 4, "guest replicate")
    write(n1, "app", 5)
    for node in (n1, n2):
        richtfest(node, "cluster sync")
    assert "is running" in refused(n2, "richtfest guest recover --from n1 --yes")
    n1.power_off()
    n2.power_off()
    n2.start()
    richtfest(n2, "apply --node", check=False)
    assert "guest recover --from n1" in refused(n2, "richtfest backup restore app")
    assert "then add --from n1" in refused(n2, "richtfest guest recover app --yes")
    assert "must be powered off" in recover(n2, "--from n1")
    assert runs(n2, "box") == [4, 4] and runs(n2, "app") == [3, 3]
    assert "no guest left" in richtfest(n2, "guest recover --from n1")
    n1.start()
    richtfest(n1, "apply --node", check=False)
    richtfest(n1, "cluster sync")
    assert not n1.virsh("list", "--name") and 5 in kept_versions(n1, "app")
    richtfest(n2, "guest move app n1")
    notes = json.loads(richtfest(n1, "pool list --json"))[0]["notes"]
    assert any("the profile puts disk 2 of app here, but it is in pool main" in note for note in notes)

# SPDX-License-Identifier: GPL-3.0-or-later
"""A server described as lsblk, ZFS, a NAS and ceph.conf show it, and equal disks divided among system and pools."""
import json
import random
import re

import pytest
import yaml
from sandbox import TOP
from test_commands import PROFILE, run

BLANK = json.loads((TOP / "tests/machines/musterkunde-blank.json").read_text())
FAST = {"name": "fast", "kind": "xfs", "level": "raid1"}


def disk(number, **changes):
    return BLANK["disks"][0] | {"name": f"nvme{number}n1", "path": f"/dev/nvme{number}n1", "serial": f"S{number}",
                                "by_path": f"pci-0000:0{number}:00.0-nvme-1", "wwn": f"0x5000c500a1b2c3d{number}",
                                "model": "Example SSD 870 EVO", "size": 4000787030016, "transport": "nvme"} | changes


def profile(**storage):
    node = yaml.safe_load(PROFILE.read_text())["node"]
    return yaml.safe_dump({"richtfest": 1, "node": node, "storage": {"level": "raid1"} | storage}, sort_keys=False)


@pytest.fixture
def plan(tmp_path):
    def planned(machine_disks, **storage):
        """{owner: serials}, or the refusal."""
        (tmp_path / "m.json").write_text(json.dumps(BLANK | {"disks": machine_disks, "secure_boot": False}))
        done = run("plan", "--json", "-", "--machine", tmp_path / "m.json", stdin=profile(**storage))
        if done.returncode:
            return done.stderr
        owners = {}
        for step in json.loads(done.stdout):
            if found := re.fullmatch(r"(?:pool/(\w+)/)?partition/\d+", step["id"]):
                owners.setdefault(found[1] or "system", []).append(re.search(r"serial (\w+)", step["title"])[1])
        return owners
    return planned


def test_equal_disks_are_divided_by_count_in_any_order_of_detection(plan):
    disks, dice = [disk(number) for number in range(7)], random.Random(1)
    pools = [FAST, {"name": "bulk", "kind": "zfs", "level": "raidz1", "disks": {"count": 3}}]
    for _ in range(4):
        dice.shuffle(disks)
        assert plan(disks, pools=pools) == {"system": ["S0", "S1"], "fast": ["S2", "S3"], "bulk": ["S4", "S5", "S6"]}


@pytest.mark.parametrize("disks", [[disk(number) for number in range(5)], [disk(number) for number in range(3)],
                                   [disk(0), disk(1), disk(2, size=10**12), disk(3, size=10**12)]],
                         ids=["one too many", "one too few", "unequal"])
def test_nothing_is_guessed(plan, disks):
    refusal = plan(disks, pools=[FAST])
    assert "the system takes 2, pool fast 2" in refusal and "exactly 4" in refusal and "add disks" not in refusal


def test_a_list_that_does_not_fit_says_why(plan):
    disks = [disk(number) for number in range(4)]
    assert "count to 3" in plan(disks, disks={"match": {"serial": ["S0", "S1", "S2"]}})
    assert "lists 3 disks" in run("check", "-", stdin=profile(disks={"match": {"serial": ["A", "B", "C"]}})).stderr
    assert "no disk is TYPO" in plan(disks, disks={"match": {"serial": ["S0", "TYPO"]}})


def test_both_links_of_a_sata_disk_select_it(plan):
    disks = [disk(number, by_path=f"pci-0-ata-{number}.0") for number in (1, 2, 10)]
    assert plan(disks, disks={"match": {"path": ["pci-0-ata-1", "pci-0-ata-2.0"]}}) == {"system": ["S1", "S2"]}


@pytest.mark.parametrize("match", [
    {"serial": ["S3", "S1"]}, {"wwn": ["naa.5000C500A1B2C3D1", "wwn-0x5000c500a1b2c3d3"]},
    {"path": ["/dev/disk/by-path/pci-0000:01:00.0-nvme-1", "pci-0000:03:00.0-nvme-1"]}], ids=lambda match: [*match][0])
def test_a_list_selects_exactly_and_leaves_the_rest_to_the_other(plan, match):
    disks = [disk(number) for number in range(4)]
    assert plan(disks, disks={"match": match}, pools=[FAST]) == {"system": ["S1", "S3"], "fast": ["S0", "S2"]}
    assert plan(disks, pools=[FAST | {"disks": {"match": match}}]) == {"system": ["S0", "S2"], "fast": ["S1", "S3"]}


@pytest.mark.parametrize("match", [{"size": "3.6T"}, {"size": "3,6T"}, {"size": "4 TB"},
                                   {"model": "Example_SSD_870_EVO"}])
def test_disks_are_found_by_what_lsblk_prints(plan, match):
    disks = [disk(0), disk(1, size=2 * 10**12, model="Example SSD 870 QVO"), disk(2)]
    assert plan(disks, disks={"match": match}) == {"system": ["S0", "S2"]}


@pytest.mark.parametrize("pool", [
    {"kind": "nfs", "server": "nas:2050", "path": "/volume1/VMs (neu)"},
    {"kind": "smb", "server": "[2001:db8::1]", "share": "Gäste", "user": "n1"},
    {"kind": "iscsi", "server": "192.0.2.3:3261", "target": "iqn.2026-01.example:a", "wwn": "naa." + "6" * 32},
    {"kind": "ceph", "monitors": ["[v2:192.0.2.4:3300/0,v1:192.0.2.4:6789/0]"], "ceph_pool": "a", "user": "n1"},
    {"kind": "zfs", "level": "raidz2", "disks": {"count": 4}}, {"kind": "zfs", "level": "mirror"}])
def test_pools_are_accepted_as_their_servers_show_them(pool):
    done = run("check", "-", stdin=profile(pools=[{"name": "a"} | pool]))
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize("level", ["raid0", "raid50", "raidz3", "raidz2"])
def test_no_other_raid_level_is_suggested(level):
    done = run("check", "-", stdin=profile(level=level, disks={"count": 6}))
    assert done.returncode == 1 and "did you mean" not in done.stderr


def test_an_empty_list_does_not_match_every_disk():
    assert run("check", "-", stdin=profile(disks={"match": {"serial": []}})).returncode == 1

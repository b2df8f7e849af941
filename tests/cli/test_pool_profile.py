# SPDX-License-Identifier: GPL-3.0-or-later
"""`check` and `plan` for `storage.pools`, on a recorded machine."""
import json
import subprocess

import pytest
import yaml
from sandbox import PROGRAM, TOP

BULK = {"name": "bulk", "kind": "xfs", "disks": {"match": {"serial": "BULK*"}}, "level": "raid1"}
SAN = {"name": "san", "kind": "iscsi", "server": "san", "target": "iqn.2026-01.example:a", "wwn": "0x" + "6" * 32}
NAS = {"name": "nas", "kind": "nfs", "server": "nas", "path": "/export"}
BOX = {"name": "box", "recipe": "debian"}


@pytest.fixture
def plan(tmp_path):
    def run(pools, guest=BOX, count=2, secure_boot=False, **storage):
        profile = yaml.safe_load((TOP / "profiles/musterkunde.yaml").read_text())
        machine = json.loads((TOP / "tests/machines/musterkunde-blank.json").read_text())
        profile.update(guests=[guest], access={}, requires={"kvm": False})
        profile["storage"].update(pools=pools, **storage)
        machine["disks"] += [machine["disks"][0] | {"name": f"sd{letter}", "serial": f"BULK{letter}",
                                                    "wwn": f"0x{letter}", "path": f"pci-{letter}", "size": 500 * 10**9}
                             for letter in "xyz"[:count]]
        (tmp_path / "p.yaml").write_text(yaml.safe_dump(profile, sort_keys=False))
        (tmp_path / "m.json").write_text(json.dumps(machine | {"secure_boot": secure_boot}))
        return subprocess.run([PROGRAM, "plan", "--json", "p.yaml", "--machine", "m.json"], cwd=tmp_path,
                              capture_output=True, text=True, check=False)
    return run


def test_the_node_creates_the_pool_before_its_guests(plan):
    done = plan([BULK], BOX | {"pool": "bulk"})
    steps = [step for step in json.loads(done.stdout) if "pool/" in step["id"] or step["id"] == "disk/box"]
    ids = [step["id"] for step in steps]
    assert ids.index("pool/bulk/partition/2") < ids.index("pool/bulk") < ids.index("disk/box")
    assert {step["phase"] for step in steps} == {"node"} and "in pool bulk" in steps[-1]["title"]


@pytest.mark.parametrize("pools, guest, count, message", [
    ([BULK | {"name": "main"}], BOX, 2, "the pool on the system disks"),
    ([BULK, BULK], BOX, 2, "another pool is named"),
    ([BULK | {"kind": "btrfs"}], BOX, 2, "lvm-thin"),
    ([BULK | {"kind": "ceph"}], BOX, 2, "list this pool in `cluster.pools`"),
    ([BULK | {"kind": "nfs"}], BOX, 2, "does not apply to a pool of kind `nfs`"),
    ([BULK | {"kind": "zfs", "disks": {"spares": 1}}], BOX, 3, "hot spares"),
    ([BULK | {"kind": "zfs", "level": "raid10", "disks": {"count": 5}}], BOX, 3, "an even number"),
    ([{"name": "bulk", "kind": "lvm-thin"}], BOX, 2, "is required for a pool of kind `lvm-thin`"),
    ([{"name": "nas", "kind": "nfs", "server": "nas"}], BOX, 0, "storage.pools[0].path"),
    ([NAS | {"server": "192.0.2.500"}], BOX, 0, "IP address"),
    ([{"name": "nas", "kind": "smb", "server": "nas", "share": "a", "user": "a,uid=0"}], BOX, 0, "user name"),
    ([SAN | {"encrypted": True}], BOX, 0, "`encrypted: false`"),
    ([SAN, SAN | {"name": "second"}], BOX, 0, "the same directory or LUN"),
    *(([NAS, NAS | {"name": "second", "server": "NAS", "path": path}], BOX, 0, "the same directory or LUN")
      for path in ("/export/", "//export", "/export/.", "/x/../export", "/export/images")),
    ("bulk", BOX, 0, "storage.pools"),
    (["bulk"], BOX, 0, "storage.pools[0]"),
    ([BULK | {"level": "raid6", "disks": {"count": 2}}], BOX, 2, "`raid6` needs 4"),
    ([BULK], BOX | {"data_disks": [{"size": "1 GB", "pool": "fast"}]}, 2, "has no pool `fast`"),
    ([BULK], BOX, 1, "storage.pools[0].disks"),
    ([BULK], BOX, 3, "storage.pools[0].disks"),
    ([BULK, BULK | {"name": "second"}], BOX, 2, "storage.pools[1].disks"),
    ([BULK | {"disks": {"match": {"size": ">= 1 TB"}}}], BOX, 2, "storage.pools[0].disks"),
])
def test_what_cannot_work_is_refused_before_the_installation(plan, pools, guest, count, message):
    done = plan(pools, guest, count)
    assert done.returncode and message in done.stdout


def test_a_network_pool_takes_no_disk_and_names_what_it_destroys(plan):
    done = plan([SAN, BULK | {"kind": "lvm-thin", "disks": {}}], BOX | {"pool": "san"}, foreign={"wipe": [SAN["wwn"]]})
    steps = {step["id"]: step for step in json.loads(done.stdout)}
    assert SAN["wwn"] in steps["pool/san"]["destroys"] and "pool/bulk/thin-pool" in steps
    assert list(steps).index("pool/san") < list(steps).index("disk/box")


def test_zfs_gets_separately_encrypted_disks_and_is_refused_under_secure_boot(plan):
    pools = [BULK | {"kind": "zfs"}]
    ids = [step["id"] for step in json.loads(plan(pools, encryption={"unlock": "passphrase"}).stdout)]
    assert [one.removeprefix("pool/bulk/") for one in ids if one.startswith("pool/bulk/")] == [
        "module", "partition/1", "partition/2", "encryption/1", "encryption/2", "zpool", "mark/1", "mark/2"]
    assert "Secure Boot refuses" in plan(pools, secure_boot=True).stdout


def test_an_encrypted_node_must_accept_a_plain_pool(plan):
    assert "`encrypted: false`" in plan([SAN], count=0, encryption={"unlock": "passphrase"}).stdout
    assert plan([SAN | {"encrypted": False}], count=0, encryption={"unlock": "passphrase"}).returncode == 0


NAS = {"name": "nas", "kind": "nfs", "server": "nas", "path": "/cluster"}


@pytest.mark.parametrize("pools, guest, message", [
    ([NAS], {"pool": "nas", "ha": True, "data_disks": [{"size": "1 GB"}]}, None),
    ([NAS, SAN], {"pool": "san", "ha": True}, None),
    ([NAS, BULK | {"name": "own"}], {}, "cluster.pools[1].kind"),
    ([NAS | {"name": "bulk"}], {}, "another pool is named"),
    ([NAS], {"pool": "nas", "data_disks": [{"size": "1 GB", "pool": "main"}]}, "all its disks"),
    ([NAS], {"data_disks": [{"size": "1 GB", "pool": "nas"}]}, "all its disks"),
    ([NAS], {"pool": "nas", "replicate": {"to": "musterkunde-n2"}}, "remove `replicate`"),
    ([NAS | {"name": f"p{number}", "path": f"/{number}"} for number in range(8)], {}, "at most 8 pools"),
    ([{"name": "own", "kind": "ceph", "disks": {"count": 1}}], {}, "3 or more `cluster.nodes`"),
    (["nas"], {}, "cluster.pools[0]"),
    ("nas", {}, "cluster.pools"),
])
def test_shared_pools_are_checked(tmp_path, pools, guest, message):
    profile = yaml.safe_load((TOP / "profiles/examples/cluster-ha.yaml").read_text())
    profile["guests"], profile["storage"]["pools"], profile["cluster"]["pools"] = [BOX | guest], [BULK], pools
    profile.pop("access", None)
    (tmp_path / "p.yaml").write_text(yaml.safe_dump(profile, sort_keys=False))
    done = subprocess.run([PROGRAM, "check", tmp_path / "p.yaml"], capture_output=True, text=True, check=False)
    assert done.returncode == bool(message) and (message or "") in done.stdout + done.stderr

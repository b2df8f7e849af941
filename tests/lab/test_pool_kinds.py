# SPDX-License-Identifier: GPL-3.0-or-later
"""The same guest operations on every kind of pool, against real servers, on a node in user-mode Linux."""

import glob
import json
import os
import re
import shutil
import subprocess
import time

import pytest

from richtfest_lab.benches import uml
from richtfest_lab.benches.ha_bench import until
from richtfest_lab.benches.pool_bench import FILES, KINDS, PoolSite
from richtfest_lab.errors import LabMissing
from richtfest_lab.network.storage import WWN
from richtfest_lab.nodes.container_node import POOL, STATE
from richtfest_lab.nodes.pooled_site import BULK, BULK_MOUNT
from richtfest_lab.operations import walk
from richtfest_lab.operations.single_node import SingleNodeModel
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.long
OUTAGE_SECONDS = 200  # longer than NFS leases, SMB's echo timeout, and the timeouts of iSCSI and SCSI


@pytest.fixture
def site(built_iso, kind):
    folder = os.path.join(LOGS, f"pool-{kind}")
    shutil.rmtree(folder, ignore_errors=True)
    try:
        uml.check_it_runs()
        with PoolSite() as made:
            made.open(built_iso, folder)
            made.serve(kind)
            yield made
    except LabMissing as missing:
        pytest.skip(str(missing))
    finally:
        for disk in glob.glob(f"{folder}/n1/disk") + glob.glob(f"{folder}/n1/*.img"):
            os.unlink(disk)


def export_and_move_while_running(site):
    node = site.node
    pattern, pid = node.write(), node.sh("cat /run/libvirt/qemu/box.pid")
    node.richtfest("guest export box /home")
    node.assert_holds(pattern, "/home")
    for pool, directory in (("main", POOL), ("bulk", BULK)):
        node.richtfest(f"guest move box --pool {pool}")
        node.assert_holds(pattern, directory)
        pattern = node.write()
    assert node.sh("cat /run/libvirt/qemu/box.pid") == pid


def snapshot_grow_move_and_roll_back(site):
    node = site.node
    pattern = node.write()
    node.richtfest("guest snapshot box first")
    node.write()
    node.richtfest("guest resize box 2GiB --disk 2")
    node.sh(f"disk={BULK}/{FILES[1]}; test ! -b $disk || test $(blockdev --getsize64 $disk) -gt {2 << 30}")
    node.sh("virsh destroy box")
    for pool in ("main", "bulk"):
        node.richtfest(f"guest move box --pool {pool}")
    node.richtfest("guest rollback box first")
    node.assert_holds(pattern)
    assert node.state() == "running"


def back_up_and_restore(site):
    node = site.node
    site.create_repository()
    older = node.write()
    first = re.search(r"backup (\w{8}),", node.richtfest("backup run box"))[1]
    newer = node.write()
    node.sh("virsh destroy box")
    node.richtfest("backup run box")
    assert not json.loads(node.sh(f"cat {STATE}/backup/jobs/backup.box.json"))["success"].get("full")
    node.richtfest("backup restore box")
    node.assert_holds(newer)
    node.richtfest(f"backup restore box --live --at {first}")
    until("the live restore ends", lambda: ".live" not in node.sh(f"ls {POOL}/backup"))
    node.assert_holds(older)


def silence_the_server(site):
    node = site.node
    node.sh("systemctl start richtfest-apply.service")  # awaits the run after a live restore
    assert node.pool()["available"]
    with site.server.silent():
        end = time.monotonic() + OUTAGE_SECONDS
        until("the alert", lambda: "pool/bulk" in node.pool_problems())
        for words in ("status", "guest list", "watch-guests", "monitor", "backup due", "apply --node"):
            code, output = node.run(f"timeout -s KILL 180 richtfest {words}", 240, check=False)
            assert code != 137 and "of box is missing" not in output, words
        assert "pool bulk is unavailable" in node.richtfest("backup run box", 3)
        time.sleep(max(0, end - time.monotonic()))
    until("the server answers", lambda: node.pool()["available"])
    assert node.state() == "running", "the outage has failed a write"
    node.wait_writing()
    node.assert_holds(node.write())
    until("the alert ends", lambda: not node.pool_problems())
    node.sh(f"test ! -e {POOL}/{FILES[0]}")


def cut_the_power(site):
    node = site.node
    pattern = node.write()
    node.sh("sync")
    written = node.counted()[-1]
    node.stop()
    node.start()
    node.wait_writing()
    node.assert_holds(pattern)
    assert next(one for one in node.counted() if one[0] > written[0])[1] > written[1]


def reinstall(site):
    """The node loses domain, records and links, as with new system disks. Returns the pattern and the paths."""
    node = site.node
    pattern = node.write()
    paths = node.sh(f"cd {BULK}; realpath {' '.join(FILES)}").split()
    # Volumes have no dates, so those that a restore has kept would make the guest's own ambiguous.
    for kept in set(re.findall(r"box\.(before-[^.\s]+)", node.sh(f"ls {BULK}"))):
        node.richtfest(f"guest delete box --kept {kept}")
    node.sh("virsh destroy box; virsh undefine box --snapshots-metadata --checkpoints-metadata\n"
            f"umount {BULK_MOUNT}\n"
            f"rm -rf {STATE}/pools {STATE}/locations {POOL}/pools")
    if site.server:
        assert "--adopt" in node.richtfest("pool start bulk", 3)
    node.richtfest("pool start bulk" + " --adopt" * bool(site.server))
    assert list(node.pool_problems()) == ["pool/bulk/surviving/box"]
    return pattern, paths


def reinstall_and_recover(site):
    node = site.node
    pattern, paths = reinstall(site)
    site.create_repository()
    assert "guest recover box" in node.richtfest("pool prune bulk --yes", 3)
    node.richtfest("guest recover box --yes")
    node.sh("systemctl start richtfest-apply.service")  # awaits the run that it has started
    assert node.sh(f"cd {BULK}; realpath {' '.join(FILES)}").split() == paths
    assert (node.state(), node.pool_problems()) == ("running", {})
    node.assert_holds(pattern)


def reinstall_and_import(site):
    node = site.node
    pattern, paths = reinstall(site)
    if not paths[0].startswith("/dev/"):
        paths = [node.sh(f"mv {path} {BULK}/old{n}.qcow2; echo {BULK}/old{n}.qcow2").strip()
                 for n, path in enumerate(paths)]
    node.richtfest(f"guest import box {' '.join(paths)} --discard-newer")
    node.richtfest("pool prune bulk --yes")
    node.assert_holds(pattern)


def delete_the_guest(site):
    node = site.node
    node.run("virsh destroy box", check=False)
    node.richtfest("guest delete box --with-its-disk")
    pool = node.pool()
    assert (pool["guests"], pool["problems"]) == ([], []) and ".qcow2" not in node.sh(f"ls -A {BULK}")


def create_from_a_recipe(site):
    """As far as its disks: no Debian boots in this bench."""
    node, base = site.node, f"{POOL}/base"
    node.sh(f"mkdir -p {base}; cd {base}; qemu-img create -q -f qcow2 all.qcow2 64M\n"
            "qemu-io -c 'write -P 7 1M 1M' all.qcow2; qemu-img create -q -f qcow2 -F qcow2 -b all.qcow2 debian.qcow2")
    node.configure(site.pool, [{"name": "fresh", "recipe": "debian", "memory": "512 MB", "cores": 1, "disk": "4 GB",
                                "pool": "bulk", "backup": False, "data_disks": [{"size": "1 GB"}]}])
    code, output = node.run("RICHTFEST_KILL_AT=data-disks/fresh:after richtfest apply --node", 900, check=False)
    assert code == 137, output
    node.sh(f"qemu-img compare {base}/debian.qcow2 {BULK}/fresh.qcow2; qemu-img check {BULK}/fresh.disk2.qcow2")
    node.sh(f"rm -r {BULK}/fresh.* {STATE}/locations {STATE}/guests/fresh")  # as with new system disks
    assert "has no record of it" in node.richtfest("apply --node", 3)
    node.richtfest("pool prune bulk --yes --discard-newer")
    node.configure(site.pool)


@pytest.mark.parametrize("kind", ["lvm-thin"])
def test_a_guest_runs_on_a_server_and_on_volumes(site):
    """`make pools`, which CI runs. One boot serves a local and a shared kind."""
    create_from_a_recipe(site)
    site.populate()
    export_and_move_while_running(site)
    reinstall_and_recover(site)
    delete_the_guest(site)
    site.node.richtfest("pool forget bulk")
    site.serve("shared-nfs")
    site.populate()
    export_and_move_while_running(site)
    site.node.richtfest("cluster sync")
    (record,) = site.server.data.rglob("box.owner")
    assert json.loads(record.read_text())["images"] == [f"{BULK}/{file}" for file in FILES]
    delete_the_guest(site)


@pytest.mark.parametrize("kind", KINDS)
def test_all_guest_operations(site):
    site.populate()
    for part in (export_and_move_while_running, snapshot_grow_move_and_roll_back, back_up_and_restore,
                 *[silence_the_server] * bool(site.server), cut_the_power, reinstall_and_recover, reinstall_and_import,
                 delete_the_guest):
        part(site)
    if site.server:
        site.server.close()
    site.node.richtfest("pool forget bulk")


@pytest.mark.parametrize("kind", [*KINDS, "shared-nfs", "shared-iscsi", "shared-ceph"])
def test_the_model(site):
    site.populate()
    site.create_repository()
    walk.walk(SingleNodeModel(site), walk.given_seeds(1)[0], 25, walk.SHRINK_SECONDS)


@pytest.mark.parametrize("kind", ["lvm-thin"])
def test_a_full_pool_pauses_its_guest_until_there_is_space(site):
    node = site.node
    site.populate()
    node.wait_writing()
    node.sh("virsh suspend box; virsh snapshot-create-as box first  # the next write needs a new cluster\n"
            "lvcreate -V 4g -n filler -T rf_pool_bulk/thin; blkdiscard -z /dev/rf_pool_bulk/filler || :")
    rest_of_chunk = node.io(0, *(f"write {100 + number}M 64k" for number in range(16)))
    node.sh(f'virsh -q "{rest_of_chunk}; resume box"')
    until("the guest pauses", lambda: node.state() == "paused")
    assert list(node.pool_problems()) == ["pool/bulk/space"]
    assert "90 % full" in node.richtfest("guest snapshot box second", 3)
    node.sh("lvremove -y rf_pool_bulk/filler")
    node.richtfest("watch-guests")
    node.wait_writing()


@pytest.mark.parametrize("kind", ["nfs", "smb"])
def test_a_server_that_rejects_writes_raises_an_alert(site):
    if site.server.secret:
        site.log_in(site.server.secret)
    site.node.richtfest("pool start bulk")
    assert not site.node.pool_problems()
    subprocess.run(["mount", "-o", "remount,ro", site.server.data], check=True)
    assert "rejects writes" in str(site.node.pool_problems()["pool/bulk/degraded"])


@pytest.mark.parametrize("kind", ["iscsi"])
def test_a_target_of_the_same_name_on_another_server_is_not_taken_for_the_first(site):
    site.log_in(site.server.secret)
    site.node.richtfest("pool start bulk")
    site.node.configure(site.pool | {"name": "second", "server": "192.0.2.254:3261"}, guests=())
    site.node.put("/run/secret", site.server.secret)
    assert "cannot log in" in site.node.richtfest("pool login second </run/secret", 3)


@pytest.mark.parametrize("kind", ["iscsi"])
def test_a_lun_is_wiped_only_with_consent_and_only_once(site):
    def overwrite():
        with (site.server.data / "lun").open("r+b") as lun:
            lun.write(b"foreign data" * 1000)

    node = site.node
    overwrite()
    assert "cannot log in" in site.log_in("Wrong-password1", 3)
    assert "storage.foreign.wipe" in site.log_in(site.server.secret, 3)
    assert "0x6000" not in node.richtfest("inventory")
    node.configure(site.pool, foreign={"wipe": [WWN]})
    node.richtfest("pool start bulk")
    overwrite()
    assert "not created empty" in node.richtfest("pool start bulk", 3)
    assert node.run(f"grep -r {site.server.secret} /etc /var/lib/iscsi /run/lab/n1.log", check=False)[0] == 1

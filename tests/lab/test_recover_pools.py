# SPDX-License-Identifier: GPL-3.0-or-later
"""The newest data survives a rebuild, a full pool and a restore."""

import json
import os
import re
import shutil
import types

import pytest

from richtfest_lab.benches.container import TOP, wait_for
from richtfest_lab.nodes.container_node import POOL, STATE
from richtfest_lab.nodes.pooled_site import BULK, BULK_MOUNT, richtfest
from richtfest_lab.operations.cases import add_off_site_copy, kill_restore, problems, refused
from richtfest_lab.operations.recovery import fill, plans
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
from test_move import run_program

pytestmark = pytest.mark.long


def test_a_restore_keeps_the_copy_that_is_newer_than_the_backup(lab, program):
    with opened(lab.folder, program, {"box": guest(REPLICATED + ", pool: bulk")}) as site:
        n1, n2 = site.nodes[1], site.nodes[2]
        save(n1, "box", 1, "backup run")
        save(n1, "box", 2, "guest replicate")
        write(n1, "box", 66)
        n1.virsh("destroy", "box")
        assert "the copy of box on n2" in richtfest(n1, "backup restore box")
        richtfest(n1, "guest start box")
        richtfest(n1, "guest replicate box")
        assert kept_versions(n2, "box") == [2, 2]
        (good,) = [one["id"] for one in plans(n1)[0]["candidates"] if one["id"].startswith("before-copy")]
        recover(n1, f"box --use {good} --pool bulk")
        assert runs(n2, "box") == [2, 2] and all(path.startswith(BULK) for path in paths(n2, "box"))
        for node in (n1, n2):
            richtfest(node, "cluster sync")
        richtfest(n2, "guest replicate box")
        assert "all data of box is sent while it is off" in richtfest(n2, "guest move box n1 --offline")
        assert runs(n1, "box") == [2, 2]


def test_a_rebuilt_node_holds_the_guests_whose_disks_have_survived(lab, program):
    guests = {"app": guest(data=", pool: bulk"), "moved": guest(), "whole": guest()}
    with opened(lab.folder, program, guests, alone=True) as site:
        node = site.nodes[1]
        richtfest(node, "guest move moved --pool bulk --disk 2")
        richtfest(node, "guest move whole --pool bulk")
        for name in guests:
            save(node, name, 1, "backup run")
            write(node, name, 2)
        node = site.rebuild_system()
        assert not node.virsh("list", "--name")
        assert {f"pool/bulk/surviving/{name}" for name in guests} <= problems(node)
        assert "pool/bulk/orphans" not in problems(node)
        assert "may be a guest's newest data" in refused(node, "richtfest pool prune bulk --yes")
        killed = richtfest(node, "guest recover moved --yes", check=False, RICHTFEST_KILL_AT="recover/start:before")
        assert "Use the surviving disks" in killed and "Restore moved" in killed and "runs on" not in killed, killed
        for name in guests:
            recover(node, name, "y")
        assert [runs(node, name) for name in guests] == [[1, 2], [1, 2], [2, 2]]
        wait_for(lambda: "richtfest-" not in node.run("systemctl", "list-jobs").stdout, "the node's run", 300, 1)
        assert not [key for key in problems(node) if key.startswith(("pool/bulk/s", "operation/"))]
        assert "every image" in richtfest(node, "pool prune bulk --yes")


def test_a_guest_waits_for_the_pool_that_its_backup_names(lab, program):
    with opened(lab.folder, program, {"app": guest(), "other": guest()}, alone=True) as site:
        node = site.nodes[1]
        richtfest(node, "guest move app --pool bulk")
        for name in ("app", "other"):
            save(node, name, 1, "backup run")
        write(node, "app", 2)
        node = site.rebuild_system(late=True)
        assert node.virsh("list", "--name") == "other"
        recover(node, "app")
        assert runs(node, "app") == [2, 2]


def test_a_guest_leaves_its_full_pool(lab, program):
    def stall():
        node.virsh("destroy", "app")
        richtfest(node, "guest snapshot app")
        fill(node)
        node.run("richtfest", "guest", "start", "app", check=False)
        wait_for(lambda: node.virsh("domstate", "app") == "paused", "the failed write", 60, 0.2)

    with opened(lab.folder, program, {"app": guest()}, alone=True) as site:
        node = site.nodes[1]
        richtfest(node, "guest move app --pool bulk")
        save(node, "app", 1, "backup run")
        write(node, "app", 2)
        stall()
        assert "is full" in richtfest(node, "status --recorded", check=False)
        for verb in ("start", "shutdown"):
            assert "full pool" in refused(node, f"richtfest guest {verb} app")
        richtfest(node, "guest move app --pool main --offline")
        assert runs(node, "app") == [2, 2]
        node.run("rm", f"{BULK_MOUNT}/filler", f"{BULK_MOUNT}/rest")
        richtfest(node, "guest move app --pool bulk --offline")
        stall()
        richtfest(node, "guest move app --pool main --drop-snapshots")
        assert runs(node, "app") == [2, 2]
        node.virsh("destroy", "app")
        richtfest(node, "guest delete app --with-its-disk")
        assert "--pool selects another" in refused(node, "richtfest backup restore app")
        assert "was in pool bulk" in richtfest(node, "backup restore app --pool main")
        richtfest(node, "guest start app")
        assert runs(node, "app") == [1, 1] and paths(node, "app")[0].startswith(POOL)


def test_no_recovery_ends_in_a_full_pool_or_puts_disks_aside_there(lab, program):
    with opened(lab.folder, program, {"app": guest()}, alone=True) as site:
        node = site.nodes[1]
        richtfest(node, "guest move app --pool bulk")
        save(node, "app", 1, "backup run")
        write(node, "app", 2)
        fill(node)
        assert "would pause" in refused(node, "richtfest guest recover app --pool bulk --yes")
        assert "cannot be kept there" in refused(node, "richtfest guest recover app --at 2100-01-01 --yes")
        assert runs(node, "app") == [2, 2]
        node.run("rm", f"{BULK_MOUNT}/filler", f"{BULK_MOUNT}/rest")
        recover(node, "app --pool main", "2")
        (kept,) = [one["id"] for one in plans(node, "app")[0]["candidates"] if one["kind"] == "kept"]
        fill(node)
        assert "would pause" in refused(node, f"richtfest guest recover app --use {kept} --yes")
        assert runs(node, "app") == [1, 1]
        recover(node, f"app --use {kept} --pool main")
        assert runs(node, "app") == [2, 2] and all(path.startswith(POOL) for path in paths(node, "app"))
        richtfest(node, "backup run app")


def test_a_backup_starts_beside_the_guest(lab, program):
    with opened(lab.folder, program, {"app": guest()}, alone=True) as site:
        node = site.nodes[1]
        save(node, "app", 1, "backup run")
        write(node, "app", 2)
        richtfest(node, "backup restore app --trial")
        read = "qemu-io -d /machine/peripheral/virtio-disk3/virtio-backend \"read -P {} 700M 64k\""
        log = node.path("/var/log/libvirt/qemu/app.trial.log")
        for pattern, failures in ((1, 0), (2, 1)):
            said = node.virsh("qemu-monitor-command", "--hmp", "app.trial", read.format(pattern))
            assert (said + log.read_text()).count("verification failed") == failures
        assert runs(node, "app") == [2, 2] and not node.path(f"{STATE}/operations/app.json").exists()
        assert "exists" in refused(node, "richtfest backup restore app --trial")
        richtfest(node, "guest delete app.trial --with-its-disk")


def test_a_member_of_release_0_3_works_with_this_one(lab, program):
    def sync():
        for node in (old, new, old):
            richtfest(node, "cluster sync")

    release = TOP / "build/releases/f22f91fa/build/richtfest"
    if not release.exists():
        pytest.skip("tests/compat/build_release.sh f22f91fa all builds the release")
    guests = {"box": guest(REPLICATED), "app": guest(data=", pool: bulk")}
    with opened(lab.folder, str(release), guests) as site:
        old, new = site.nodes[1], site.nodes[2]
        run_program(new, program)
        richtfest(new, "apply --node")
        sync()
        save(old, "app", 1, "backup run")
        save(old, "box", 2, "guest replicate")
        sync()
        old.power_off()
        recover(new, "--from n1")
        assert runs(new, "app") == [1, 1] and runs(new, "box") == [2, 2]
        old.start()
        richtfest(old, "apply --node", check=False)
        sync()
        assert not old.virsh("list", "--name") and kept_versions(old, "app") == [1, 1]
        save(new, "app", 3, "backup run")
        save(new, "box", 4, "guest replicate")
        assert {"kept", "copy"} <= {one["kind"] for one in plans(new)[0]["candidates"] if one.get("node") == "n1"}
        assert "upgrade it" in refused(new, "richtfest guest recover box --use copy@n1 --yes")
        for name in guests:
            richtfest(new, f"guest move {name} n1")
        sync()
        old.virsh("destroy", "app")
        richtfest(old, "backup restore app")
        richtfest(old, "guest start app")
        assert runs(old, "app") == [3, 3] and runs(old, "box") == [4, 4]


def test_a_recovery_notices_what_has_changed_since_its_plan(lab, program):
    """A backup turns out to be unreadable, and the dead host returns during a recovery."""
    with opened(lab.folder, program, {"app": guest()}) as site:
        n1, n2 = site.nodes[1], site.nodes[2]
        data = site.folder / "restic/customer/data"
        save(n1, "app", 1, "backup run")
        before = set(data.glob("*/*"))
        save(n1, "app", 2, "backup run")
        write(n1, "app", 3)
        for node in (n1, n2):
            richtfest(node, "cluster sync")
        for pack in set(data.glob("*/*")) - before:
            pack.write_bytes(bytes(pack.stat().st_size))
        n1.power_off()
        refused(n2, "richtfest guest recover --from n1 --yes")
        assert "a restore could not read it" in refused(n2, "richtfest guest recover app --yes")
        kill_restore(types.SimpleNamespace(host=n2), "richtfest guest recover app --yes --discard-newer", "recover",
                     "app")
        n1.start()
        richtfest(n1, "apply --node", check=False)
        richtfest(n1, "cluster sync")
        assert "the kept disks of app on n1" in refused(n2, "richtfest guest recover app --yes")
        recover(n2, "app", "2")
        assert runs(n1, "app") == [3, 3]
        n2.power_off()
        assert "is the leader now" in recover(n1, "--from n2")
        assert json.loads(n1.path(f"{STATE}/cluster/bundle.json").read_text())["leader"] == "n1"


def leave_memory_for_one_guest(node):
    """It has room for two guests of 128 MiB with their overhead, and the VM `other` takes that of one."""
    total = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") >> 20
    profile, reserve = node.path(f"{STATE}/profile.yaml"), f"  reserve: {{memory: {total - 600} MiB}}\n"
    profile.write_text(profile.read_text().replace("  hostname:", f"{reserve}  hostname:", 1))
    node.path("/root/other.xml").write_text("<domain type='qemu'><name>other</name><memory unit='MiB'>128</memory>"
                                            "<os><type>hvm</type></os></domain>")
    node.virsh("create", "/root/other.xml", "--paused")


def test_a_survivor_restores_what_fits_its_memory_from_the_off_site_copy(lab, program):
    with opened(lab.folder, program, {"app": guest(), "web": guest()}) as site:
        n1, n2 = site.nodes[1], site.nodes[2]
        add_off_site_copy(n1)
        for name in ("app", "web"):
            save(n1, name, 1, "backup run")
        richtfest(n1, "backup copy")
        for node in (n1, n2):
            richtfest(node, "cluster sync")
        n1.power_off()
        shutil.rmtree(site.folder / "restic/customer")
        leave_memory_for_one_guest(n2)
        said = n2.run("richtfest", "guest", "recover", "--from", "n1", input="y\n", check=False)
        assert said.returncode == 3 and said.stdout.count("is left out") == 1 and "of memory" in said.stdout, said
        assert len({"app", "web"} & set(n2.virsh("list", "--name").split())) == 1
        n2.virsh("destroy", "other")
        assert "off-site backup" in recover(n2, "--from n1")
        assert runs(n2, "app") == runs(n2, "web") == [1, 1]


def test_a_deleted_guest_returns_as_the_manual_says(lab, program):
    """It is the first of two, so the other moves to its position in the profile."""
    with opened(lab.folder, program, {"app": guest(), "web": guest()}, with_pool=(), alone=True) as site:
        node = site.nodes[1]
        save(node, "app", 5, "backup run")
        node.virsh("destroy", "app")
        richtfest(node, "guest remove app --yes --accept-risks")
        richtfest(node, "guest delete app --with-its-disk")
        assert "restore.md#a-guest-was-deleted" in refused(node, "richtfest guest recover app")
        backup, address = re.search(r"(?m)^(\w+) .*; (address=\S+)\)\n\Z", richtfest(node, "backup list app")).groups()
        richtfest(node, f"guest add app --recipe custom {address} cores=1 memory=128MiB disk=1GiB data_disks=[1GiB] "
                        "settings.health=running settings.firmware=bios settings.drivers=virtio --yes")
        richtfest(node, "guest import app /root/disk /root/data")
        richtfest(node, "apply --node")
        assert "such as that of a deleted guest" in recover(node, f"app --at {backup}")
        assert runs(node, "app") == [5, 5]
        richtfest(node, "backup run app")
        assert "not in the profile" not in richtfest(node, "backup list app")

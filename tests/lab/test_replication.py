# SPDX-License-Identifier: GPL-3.0-or-later
"""Asynchronous replication between two containers with the image's libvirt and QEMU."""

import contextlib
import json
import os
import shutil
import signal
import time

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.errors import LabMissing
from richtfest_lab.guests import uefi_counter
from richtfest_lab.nodes.container_pair import DATA_PATTERN, PATTERN, POOL, STATE, disk_path
from richtfest_lab.nodes.replicated_pair import (
    COPY,
    REPLICATE,
    TIMED,
    ReplicatedPair,
    history,
    point,
    replicate,
    wait_idle,
    write,
)
from richtfest_lab.page import samples
from richtfest_lab.suite import LOGS
from test_web_page_contract import shapes

MIB = 1 << 20
DISK, DATA_DISK = disk_path("box"), disk_path("box", 1)
PROFILE = f"{STATE}/profile.yaml"
NAMESPACE = "urn:richtfest:guest:1"


@pytest.fixture(scope="module")
def formed(program):
    folder = os.path.join(LOGS, "replication")
    shutil.rmtree(folder, ignore_errors=True)
    with ReplicatedPair() as made:
        try:
            made.form(folder, program)
        except LabMissing as missing:
            pytest.skip(str(missing))
        yield made
    shutil.rmtree(folder)


@pytest.fixture
def pair(formed):
    """With a new guest `box`, on the node where the last test left it."""
    formed.renew()
    yield formed
    formed.link("uplink", "up")
    for node in formed.nodes:
        if not node.pid:
            formed.boot(node)
        node.path(TIMED).unlink(missing_ok=True)
    formed.sync()


def status(node):
    return json.loads(node.richtfest("status", "--json", "--recorded", check=False).stdout)


def problems(node):
    return {problem["key"] for problem in status(node)["problems"] if problem["key"].startswith("replication/")}


def refused(node, text, *words, code=2):
    done = node.richtfest("guest", *words, check=False)
    assert done.returncode == code and text in done.stdout, done.stdout


def lineage_of(node):
    return json.loads(state_file(node, "lineage.json"))["id"]


def state_file(node, name):
    path = node.path(f"{STATE}/guests/box/{name}")
    return path.read_text() if path.exists() else None


def bitmaps(node):
    reply = json.loads(node.virsh("qemu-monitor-command", "box", '{"execute": "query-named-block-nodes"}'))
    return sorted({bitmap["name"] for disk in reply["return"] for bitmap in disk.get("dirty-bitmaps", [])})


def publish(node, old, new):
    """Edits the shared profile, and applies it up to the plan's first step."""
    text = node.path(PROFILE).read_text()
    assert old in text
    node.path(PROFILE).write_text(text.replace(old, new))
    node.apply()


@contextlib.contextmanager
def edited(pair, old, new):
    publish(pair.n1, old, new)
    try:
        yield
    finally:
        publish(pair.n1, new, old)


@contextlib.contextmanager
def local_backups(pair):
    """A repository that is a path belongs to each node's own profile."""
    originals = {node: node.path(PROFILE).read_text() for node in pair.nodes}
    for node, text in originals.items():
        node.path(PROFILE).write_text(text + "backup: {repository: /srv/local}\n")
    try:
        yield
    finally:
        for node, text in originals.items():
            node.path(PROFILE).write_text(text)


def slow(pair):
    return edited(pair, "every: 1h}", "every: 1h, bandwidth: 1 MiB}")


def begin_slow_transfer(source, standby, *command):
    """Returns the command once the standby has written a part of the new point."""
    write(source, "write -P 0x77 1G 32M")
    transfer = source.spawn("richtfest", *(command or ("guest", "replicate", "box")))
    new, old = standby.path(f"{COPY}.next/disk1.qcow2"), standby.path(f"{COPY}/disk1.qcow2")
    before = old.stat().st_size if old.exists() else 0
    wait_for(lambda: transfer.poll() is not None or (new.exists() and new.stat().st_size > before + MIB), "data")
    assert transfer.poll() is None, transfer.stdout.read()
    return transfer


def assert_stale_is_aside(old, new):
    assert old.state("box") is None and new.state("box") == "running"
    assert [name.startswith("box.before-failover-") for name in old.files("box")] == [True] * 3  # disks and lineage
    for node in (old, new):
        entry = node.bundle()["guests"]["box"]
        assert (entry["node"], entry["standby"], entry.get("lost")) == (new.name, old.name, None)


@pytest.mark.core
def test_a_guest_fails_over_to_its_last_whole_point_and_moves_back(pair):
    source, standby = pair.ends("box")
    assert pair.n1.bundle()["leader"] == source.name
    source.path(TIMED).touch()
    source.richtfest("cluster", "sync")
    wait_for(lambda: "success" in history(source), "the scheduled transfer")
    wait_idle(source)
    source.path(TIMED).unlink()
    write(source, "write -P 0x11 1G 2M")
    before = source.writes("box")[-1][1]
    sent = replicate(source)
    assert sent["method"] == "increment" and 2 * MIB < sent["bytes"] < 1.2 * sent["changed"] < 3 * MIB
    after, whole, lineage = source.writes("box")[-1][1], point(standby), lineage_of(source)
    write(source, "write -P 0x22 1G 2M")
    killed = source.richtfest("guest", "replicate", "box", check=False, RICHTFEST_KILL_AT="replicate/commit:before")
    assert killed.returncode == -signal.SIGKILL and point(standby) == whole
    wanted = shapes({"replication": samples.replicated(online=1)["status"]["replication"]})
    assert wanted <= shapes({"replication": status(source)["replication"]})  # what the page reads
    refused(standby, "is running; 'richtfest guest move box", "failover", "box", "--source-is-off")

    source.power_off()
    refused(standby, " old), and later writes would be lost", "failover", "box")
    assert "from its copy of" in standby.richtfest("guest", "failover", "box", "--source-is-off").stdout
    boots, writes = wait_for(lambda: standby.writes("box"), "the first write")[0]
    assert boots == 2 and before < writes <= after + 2
    standby.run("qemu-io", "-r", "-U", "-c", f"read {PATTERN}", "-c", "read -P 0x11 1G 2M", DISK)
    standby.run("qemu-io", "-r", "-U", "-c", f"read {DATA_PATTERN}", DATA_DISK)
    assert standby.bundle()["leader"] == standby.name and lineage_of(standby) == lineage
    assert state_file(standby, "after-restore") == "" and "<genid>" in standby.virsh("dumpxml", "box")

    pair.link("uplink", "down")
    pair.boot(source)
    source.richtfest("cluster", "sync", check=False)
    refused(source, "confirms that it has not failed over", "replicate", "box", code=3)
    assert "Start box" not in source.richtfest("plan", PROFILE, check=False).stdout
    pair.link("uplink", "up")
    pair.sync()
    assert_stale_is_aside(source, standby)
    assert problems(source) == {"replication/box/stale"}
    sent = replicate(standby)
    assert sent["method"] == "comparison" and 2 * MIB < sent["bytes"] < 3 * MIB

    standby.virsh("destroy", "box")
    said = standby.richtfest("guest", "move", "box", source.name).stdout
    assert "Send the last increment of box" in said and history(standby)["success"]["bytes"] < MIB
    pair.sync()
    source.virsh("start", "box")
    wait_for(lambda: source.writes("box")[-1][0] == 3, "the third boot")
    assert source.writes("box")[-1][1] > standby.writes("box")[-1][1] and point(source) is None
    source.virsh("suspend", "box")
    assert replicate(source)["method"] == "increment" and pair.same(source, standby)


SENDER = [f"replicate/{stage}:applied" for stage in ("ask", "export", "begin", "transfer", "commit")]
RECEIVER = [f"receive/{stage}:applied" for stage in ("prepare", "write", "flush", "switch")]


@pytest.mark.long
def test_a_kill_at_any_stage_leaves_a_whole_point_and_loses_no_change(pair):
    source, standby = pair.ends("box")
    source.virsh("suspend", "box")
    replicate(source)
    hook = standby.path("/root/.bashrc")  # sshd passes no variables
    for number, stage in enumerate(SENDER + RECEIVER, 1):
        old = point(standby)
        write(source, f"write -P {number} 1G 1M", f"write -P {number} {2048 + number}M 64k")
        write(source, f"write -P {number} 0 1M", disk="virtio-disk3")
        hook.write_text(f"export RICHTFEST_KILL_AT={stage}\n")
        done = source.richtfest("guest", "replicate", "box", check=False, RICHTFEST_KILL_AT=stage)
        hook.unlink()
        assert done.returncode == (-signal.SIGKILL if stage in SENDER else 3), done.stdout
        wait_idle(standby)
        switched = stage in (SENDER[-1], RECEIVER[-1])
        assert (point(standby) != old) == switched, stage
        has = number if switched else number - 1
        standby.run("qemu-io", "-r", "-c", f"read -P {has} 1G 1M", f"{COPY}/disk1.qcow2")
        standby.run("qemu-io", "-r", "-c", f"read -P {has} 0 1M", f"{COPY}/disk2.qcow2")
        assert replicate(source)["method"] == "increment" and pair.same(source, standby), stage
        assert bitmaps(source) == [f"richtfest-copy-{point(standby)['id']}"]
        assert os.listdir(standby.path(f"{POOL}/copies")) == ["box"]
        assert not list(source.path(f"{POOL}/backup").glob("*.scratch"))


@pytest.mark.long
def test_a_first_copy_continues_after_the_standby_loses_power(pair):
    source, standby = pair.ends("box")
    source.virsh("suspend", "box")
    with slow(pair):
        started = time.monotonic()
        transfer = begin_slow_transfer(source, standby)
        flushed = ("qemu-io", "-r", "-U", "-c", "read -P 0x5a 1M 3M", f"{COPY}.next/disk1.qcow2")
        wait_for(lambda: standby.run(*flushed, check=False).returncode == 0, "a flush", pause=1)
        assert standby.path(flushed[-1]).stat().st_size < (time.monotonic() - started + 2) * MIB  # the rate limit
        standby.power_off()
        assert "lost the connection" in transfer.communicate()[0]
        pair.boot(standby)
        pair.sync()
    refused(standby, "has no copy of box", "failover", "box", "--source-is-off")
    assert replicate(source)["bytes"] < (16 + 32 + 2 - 2) * MIB
    assert pair.same(source, standby)


@pytest.mark.long
def test_hashes_find_the_changes_when_the_bitmap_is_lost(pair):
    source, standby = pair.ends("box")
    replicate(source)
    write(source, "write -P 0x33 1G 1M", "discard 2M 4M")
    source.run("kill", "-KILL", source.path("/run/libvirt/qemu/box.pid").read_text())
    wait_for(lambda: source.state("box") == "shut off", "the crash")
    sent = replicate(source)
    assert sent["method"] == "comparison" and MIB < sent["bytes"] < 2 * MIB and pair.same(source, standby)
    assert replicate(source)["method"] == "increment"
    source.virsh("start --paused box")
    write(source, "write -P 0x44 1G 1M", "discard 8M 8M")
    sent = replicate(source)
    assert sent["method"] == "increment" and sent["bytes"] < 2 * MIB and pair.same(source, standby)
    standby.run("qemu-io", "-c", "write -P 0x55 1G 4k", f"{COPY}/disk1.qcow2")
    assert replicate(source, "--compare")["bytes"] < MIB and pair.same(source, standby)


def mark_ours(node):
    """The guest commands refuse a domain that Richtfest has not defined."""
    node.virsh("metadata", "box", "--live", "--config", "--uri", NAMESPACE, "--key", "richtfest", "--set",
               "<guest digest='test'/>")


@pytest.mark.long
def test_snapshots_rollbacks_and_resizes_interrupt_a_transfer_and_are_replicated(pair):
    source, standby = pair.ends("box")
    mark_ours(source)
    replicate(source)
    with slow(pair):
        transfer = begin_slow_transfer(source, standby)
        source.richtfest("guest", "snapshot", "box", "mine")
        assert transfer.wait() == 3
    assert replicate(source)["method"] == "increment"
    write(source, "write -P 0x78 1G 1M")
    replicate(source)
    source.virsh("destroy box; snapshot-create-as box off; start --paused box")
    write(source, "write -P 0x79 1G 1M")
    replicate(source)
    source.richtfest("guest", "rollback", "box", "off")
    assert replicate(source)["method"] == "comparison" and pair.same(source, standby)
    standby.run("qemu-io", "-r", "-c", "read -P 0x78 1G 1M", f"{COPY}/disk1.qcow2")
    source.richtfest("guest", "resize", "box", "5GiB")
    assert replicate(source)["bytes"] < MIB and point(standby)["disks"][0] == 5 << 30 and pair.same(source, standby)


@pytest.mark.long
def test_backups_and_replication_each_keep_their_own_bitmap(pair):
    source, standby = pair.ends("box")
    source.virsh("suspend", "box")
    source.richtfest("cluster", "takeover")
    with local_backups(pair):
        source.richtfest("backup", "run", "box")
        replicate(source)
        write(source, "write -P 0x21 1G 1M")
        assert "reading the whole disk" not in source.richtfest("backup", "run", "box").stdout
        write(source, "write -P 0x22 2G 1M")
        assert replicate(source)["method"] == "increment" and pair.same(source, standby)
        assert "reading the whole disk" not in source.richtfest("backup", "run", "box").stdout
        assert len(bitmaps(source)) == 2
        pair.sync()
        shutil.copytree(source.path("/srv/local"), standby.path("/srv/local"))  # stands for a shared repository
        pair.link("uplink", "down")
        standby.richtfest("guest", "failover", "box", "--source-is-off")
        standby.richtfest("backup", "run", "box")
        listed = json.loads(standby.richtfest("backup", "list", "--json").stdout)
        assert [backup.get("other_disk", False) for backup in listed if backup.get("guest") == "box"] == [False] * 4
        pair.link("uplink", "up")
        pair.sync()


@pytest.mark.long
def test_a_host_that_was_only_cut_off_stops_its_guest_even_after_a_takeover(pair):
    source, standby = pair.ends("box")
    standby.richtfest("cluster", "takeover")
    replicate(source)
    write(source, "write -P 0x66 1G 1M")
    pair.link("uplink", "down")
    standby.richtfest("guest", "failover", "box", "--source-is-off")
    source.richtfest("cluster", "takeover", "--leader-is-off")
    assert source.state("box") == "running"
    pair.link("uplink", "up")
    refused(source, "its disks there are stale", "replicate", "box")
    pair.sync()
    assert_stale_is_aside(source, standby)
    (kept,) = source.path(POOL).glob("box.before-failover-*Z.qcow2")
    source.run("qemu-io", "-r", "-c", "read -P 0x66 1G 1M", f"{POOL}/{kept.name}")
    assert "stale" not in standby.bundle()["guests"]["box"]


@pytest.mark.long
@pytest.mark.parametrize("stage", ["place", "define", "disks"])
def test_a_killed_failover_is_completed(pair, stage):
    source, standby = pair.ends("box")
    replicate(source)
    pair.link("uplink", "down")
    command = ("guest", "failover", "box", "--source-is-off")
    killed = standby.richtfest(*command, check=False, RICHTFEST_KILL_AT=f"failover/{stage}:applied")
    assert killed.returncode == -signal.SIGKILL, killed.stdout
    standby.richtfest("cluster", "sync")
    plan = standby.richtfest("plan", PROFILE).stdout
    if stage == "disks":
        assert "Start box" in plan
        standby.virsh("start", "box")
    else:
        assert "Wait for a restored disk of box" in plan and "Create the disk of box" not in plan
        standby.richtfest(*command)
    assert wait_for(lambda: standby.writes("box"), "the first write")[0][0] == 2
    pair.link("uplink", "up")
    pair.sync()
    assert_stale_is_aside(source, standby)


@pytest.mark.long
def test_a_refused_guest_does_not_keep_the_others_from_failing_over(pair):
    source, standby = pair.ends("box")
    replicate(source)
    pair.link("uplink", "down")
    done = standby.richtfest("guest", "failover", "nobody", "box", "box", "--source-is-off", check=False)
    assert done.returncode == 3 and "nobody: the profile has no guest" in done.stdout
    assert done.stdout.count("from its copy of") == 1 and "box: " not in done.stdout
    assert wait_for(lambda: standby.writes("box"), "the first write")[0][0] == 2
    pair.link("uplink", "up")
    pair.sync()
    assert_stale_is_aside(source, standby)


@pytest.mark.long
def test_uefi_variables_and_the_tpm_are_part_of_the_point(pair):
    pair.create_uefi("box")
    source, standby = pair.ends("box")
    replicate(source)
    pair.link("uplink", "down")
    standby.richtfest("guest", "failover", "box", "--source-is-off")
    wait_for(lambda: uefi_counter.acknowledged(standby.console("box")), "the first write")
    (found,) = uefi_counter.found(standby.console("box"))
    assert (found.variable, found.tpm, [boots for boots, _ in found.disks]) == (1, 1, [1, 1])
    assert found.disks[0][1] - found.disks[1][1] in (-1, 0, 1)  # one moment for both disks
    pair.link("uplink", "up")
    pair.sync()
    replicate(standby)
    standby.virsh("destroy", "box")
    standby.richtfest("guest", "move", "box", source.name)  # over the firmware state of the stale guest
    source.virsh("start", "box")
    (_, found) = wait_for(lambda: (boots := uefi_counter.found(source.console("box")))[1:] and boots, "the third boot")
    assert (found.variable, found.tpm) == (2, 2)


@pytest.mark.long
@pytest.mark.parametrize("stage", ["transfer", "arrive", "retain"])
def test_a_killed_planned_move_keeps_the_guest_and_a_copy(pair, stage):
    source, standby = pair.ends("box")
    replicate(source)
    write(source, "write -P 0x12 1G 1M")
    source.virsh("destroy", "box")
    killed = source.richtfest("guest", "move", "box", standby.name, check=False,
                              RICHTFEST_KILL_AT=f"move/{stage}:applied")
    assert killed.returncode == -signal.SIGKILL, killed.stdout
    pair.sync()
    pair.sync()
    host, other = pair.ends("box")
    assert host is (source if stage == "transfer" else standby) and other.files("box") == []
    host.run("qemu-io", "-r", "-c", "read -P 0x12 1G 1M", DISK)
    assert point(host) is None and host.path(DISK).stat().st_nlink == 1
    assert replicate(host)["bytes"] < MIB and pair.same(host, other)


@pytest.mark.long
def test_a_recreated_guest_does_not_overwrite_the_copy(pair):
    source, standby = pair.ends("box")
    replicate(source)
    good = point(standby)
    source.path(f"{STATE}/guests/box/lineage.json").unlink()
    pair.create("box", data_disks=1)
    for _ in range(2):
        refused(source, "is of another disk of box and is kept", "replicate", "box")
    pair.sync()
    assert point(standby) == good
    assert problems(source) == {"replication/box"}
    assert problems(standby) == {"replication/box", "replication/box/lineage"}
    source.virsh("suspend", "box")
    replicate(source, "--replace-copy")
    assert pair.same(source, standby) and problems(source) == problems(standby) == set()


@pytest.mark.long
def test_a_deleted_guest_returns_from_its_copy(pair):
    source, standby = pair.ends("box")
    mark_ours(source)
    replicate(source)
    lineage = lineage_of(source)
    source.virsh("destroy", "box")
    source.richtfest("guest", "delete", "box", "--with-its-disk")
    pair.sync()
    standby.richtfest("guest", "failover", "box")
    assert wait_for(lambda: standby.writes("box"), "the first write")[0][0] == 2
    pair.sync()
    assert lineage_of(source) == lineage


@pytest.mark.long
def test_a_full_standby_refuses_and_keeps_its_point(pair):
    source, standby = pair.ends("box")
    source.virsh("suspend", "box")
    replicate(source)
    whole, space = point(standby), os.statvfs(standby.path(POOL))
    standby.run("fallocate", "-l", space.f_bavail * space.f_frsize - 272 * MIB, f"{POOL}/ballast")
    write(source, "write -P 0x13 1G 64M")
    try:
        refused(source, "free beyond the reserve for running guests", "replicate", "box", code=3)
    finally:
        standby.path(f"{POOL}/ballast").unlink()
    assert point(standby) == whole and "FAILED" in standby.richtfest("status", "--recorded", check=False).stdout
    assert replicate(source)["method"] == "increment" and pair.same(source, standby)


@pytest.mark.long
def test_both_nodes_alert_on_an_old_copy(pair):
    source, standby = pair.ends("box")
    replicate(source)
    assert problems(source) == problems(standby) == set()
    old, record = point(standby), history(source)
    old["time"] = record["success"]["time"] = old["time"] - 3 * 3600
    standby.path(f"{COPY}/point.json").write_text(json.dumps(old))
    source.path(f"{STATE}/replication/box.json").write_text(json.dumps(record))
    for node in pair.nodes:
        assert problems(node) == {"replication/box/age"} and "the replication" in status(node)["unhealthy"]
        node.richtfest("monitor", check=False)
        assert "a failover would lose all later writes" in node.richtfest("alerts", "list", check=False).stdout


@pytest.mark.long
def test_removing_the_key_removes_the_copy_and_the_bitmap(pair):
    source, standby = pair.ends("box")
    replicate(source)
    without = pair.n1.path(PROFILE).read_text().replace(REPLICATE, "")
    source.path("/root/new.yaml").write_text(without.replace("n1\n  hostname", f"{source.name}\n  hostname"))
    assert f"the copy of box on {standby.name}" in source.richtfest("plan", "/root/new.yaml").stdout
    original = standby.path(PROFILE).read_text()
    standby.path(PROFILE).write_text(without.replace("n1\n  hostname", f"{standby.name}\n  hostname"))
    standby.richtfest("cluster", "sync")
    assert point(standby), "an edit that is not published deletes nothing"
    standby.path(PROFILE).write_text(original)
    with edited(pair, REPLICATE, ", backup: true"):
        pair.sync()
        standby.richtfest("cluster", "sync")  # once the host has released it
        assert os.listdir(standby.path(f"{POOL}/copies")) == [] and bitmaps(source) == []
        assert "standby" not in source.bundle()["guests"]["box"] and "replication" not in status(standby)
    assert f"Replicate box to {standby.name} every 1h" in source.richtfest("plan", PROFILE).stdout

# SPDX-License-Identifier: GPL-3.0-or-later
"""`guest move` and `cluster drain` between two containers with the image's libvirt and QEMU."""

import json
import os
import re
import shutil
import signal

import pytest

from conftest import LOGS
from richtfest_lab.benches.container import wait_for
from richtfest_lab.errors import LabMissing
from richtfest_lab.nodes.container_pair import PATTERN, POOL, STATE, Pair

DISK = f"{POOL}/box.qcow2"
AUTOMATIC = "richtfest-2026-01-01T00-00-00Z-define"
NVRAM = "/var/lib/libvirt/qemu/nvram/box_VARS.fd"
UEFI = ("<loader readonly='yes' type='pflash'>/usr/share/OVMF/OVMF_CODE_4M.fd</loader>"
        f"<nvram template='/usr/share/OVMF/OVMF_VARS_4M.fd'>{NVRAM}</nvram>")
MODES = pytest.mark.parametrize("flags", [[], ["--offline"]], ids=["live", "offline"])


@pytest.fixture(scope="module")
def formed(program):
    folder = os.path.join(LOGS, "move")
    shutil.rmtree(folder, ignore_errors=True)
    with Pair() as made:
        try:
            made.form(folder, program)
        except LabMissing as missing:
            pytest.skip(str(missing))
        yield made
    shutil.rmtree(folder)


@pytest.fixture
def pair(formed):
    """With a new guest `box`, on the node where the last test left it."""
    formed.create("box")
    yield formed
    formed.link("uplink", "up")
    formed.link("mesh", "up")
    formed.sync()


def assert_only_on(pair, node, files=("box.qcow2",)):
    for member in pair.nodes:
        entry = member.bundle()["guests"]["box"]
        assert (entry["node"], entry.get("move")) == (node.name, None)
        assert member.files("box") == (sorted(files) if member is node else [])
        assert (member.state("box") is not None) == (member is node)


def assert_runs_on(pair, node, boots):
    """A guest that ran twice, or from an older disk, would repeat a write number."""
    assert_only_on(pair, node)
    seen = len(node.writes("box"))
    wait_for(lambda: len(node.writes("box")) > seen + 1, "further writes")
    numbers = [write for member in pair.nodes for _, write in member.writes("box")]
    assert len(numbers) == len(set(numbers))
    assert node.writes("box")[-1][0] == boots
    node.run("qemu-io", "-r", "-U", "-c", f"read {PATTERN}", DISK)


def assert_refused(pair, text, *flags):
    source, target = pair.ends("box")
    before = source.bundle()["guests"]
    done = source.richtfest("guest", "move", "box", target.name, *flags, check=False)
    assert done.returncode == 2 and text in done.stdout, done.stdout
    assert source.bundle()["guests"] == before
    assert target.files("box") == [] and source.files("box") == ["box.qcow2"]


def kill_at(point, source, target, *flags):
    done = source.richtfest("guest", "move", "box", target.name, *flags, check=False, RICHTFEST_KILL_AT=f"move/{point}")
    assert done.returncode == -signal.SIGKILL, done.stdout


def begin_slow_move(caller, target, *flags):
    """Returns the command once the target has a part of the disk."""
    move = caller.spawn("richtfest", "guest", "move", "box", target.name, "--bandwidth", "2MiB", *flags)
    copy = target.path(DISK)
    wait_for(lambda: move.poll() is not None or (copy.exists() and copy.stat().st_size > 2 << 20), "the copy")
    assert move.poll() is None, move.stdout.read()
    return move


def send(move, number):
    """To the command, which is the child of nsenter."""
    with open(f"/proc/{move.pid}/task/{move.pid}/children", encoding="ascii") as children:
        os.kill(int(children.read()), number)


@pytest.mark.core
def test_a_running_guest_moves_there_and_back(pair):
    source, target = pair.ends("box")
    assert "Copy the disk and memory of box" in source.richtfest("guest", "move", "box", target.name).stdout
    assert target.path(DISK).stat().st_blocks * 512 < 32 << 20
    assert target.path(f"{STATE}/guests/box/settled.json").exists()
    said = source.richtfest("guest", "move", "box", source.name).stdout  # no longer the host
    assert "Copy the disk and memory of box" in said and said.endswith(f"box is on {source.name}\n")
    assert source.richtfest("guest", "move", "box", source.name).stdout == f"box is on {source.name}\n"
    pair.sync()
    assert_runs_on(pair, source, boots=1)


@pytest.mark.long
def test_snapshots_are_kept_offline_and_dropped_only_with_consent(pair):
    source, target = pair.ends("box")
    source.virsh(f"snapshot-create-as box {AUTOMATIC}; snapshot-create-as box mine")
    assert_refused(pair, "snapshots of box (mine)")
    source.richtfest("guest", "move", "box", target.name, "--offline")
    pair.sync()
    assert_runs_on(pair, target, boots=2)
    assert target.snapshots("box") == ["mine", AUTOMATIC]
    target.virsh("snapshot-revert", "box", "mine", "--force")
    wait_for(lambda: target.writes("box")[-1][0] == 1, "the state of the first boot")
    assert "mine" in target.richtfest("guest", "move", "box", source.name, "--drop-snapshots").stdout
    assert source.snapshots("box") == []
    source.virsh("snapshot-create-as", "box", AUTOMATIC)
    assert AUTOMATIC in source.richtfest("guest", "move", "box", target.name).stdout


@pytest.mark.long
def test_a_stopped_guest_is_copied_with_its_holes_and_stays_off(pair):
    source, target = pair.ends("box")
    source.virsh("destroy", "box")
    source.run("qemu-io", "-d", "unmap", "-c", "write 1G 8M", "-c", "write 2G 1M", "-c", "discard 1G 8M", DISK)
    blocks = source.path(DISK).stat().st_blocks
    source.richtfest("guest", "move", "box", target.name)
    pair.sync()
    assert_only_on(pair, target)
    assert target.path(DISK).stat().st_blocks < blocks + 2048
    assert target.virsh("domstate", "--reason", "box") == "shut off (destroyed)" and target.writes("box") == []
    target.virsh("start", "box")
    assert_runs_on(pair, target, boots=2)


@pytest.mark.long
def test_uefi_variables_follow(pair):
    pair.create("box", firmware=UEFI)
    source, target = pair.ends("box")
    source.virsh("destroy", "box")
    with source.path(NVRAM).open("r+b") as variables:
        variables.seek(0x3F000)  # unused space of the variable store
        variables.write(b"follows the guest")
    source.richtfest("guest", "move", "box", target.name)
    assert b"follows the guest" in target.path(NVRAM).read_bytes()
    target.virsh("start", "box")
    before = target.path(NVRAM).stat().st_size
    target.richtfest("guest", "move", "box", source.name)
    pair.sync()
    assert_only_on(pair, source, ["box.qcow2", "box_VARS.fd"])
    assert source.state("box") == "running" and source.path(NVRAM).stat().st_size == before


@pytest.mark.long
@pytest.mark.parametrize("flags, step, moves, boots", [
    *[([], step, False, 1) for step in ("record", "prepare")],
    *[([], step, True, 1) for step in ("transfer", "release", "resume", "arrive", "commit")],
    *[(["--offline"], step, False, 2) for step in ("shutdown", "prepare", "verify")],
    *[(["--offline"], step, True, 2) for step in ("release", "arrive")],
], ids=lambda value: "".join(value) if isinstance(value, list) else None)
def test_a_move_killed_after_a_step_is_resolved(pair, flags, step, moves, boots):
    source, target = pair.ends("box")
    kill_at(f"{step}:after", source, target, *flags)
    target.richtfest("cluster", "sync")
    source.apply()
    pair.sync()
    assert_runs_on(pair, target if moves else source, boots)


@pytest.mark.long
@MODES
@pytest.mark.parametrize("number", [signal.SIGKILL, signal.SIGINT], ids=["killed", "cancelled"])
def test_an_interrupted_copy_is_undone_with_its_snapshots(pair, flags, number):
    source, target = pair.ends("box")
    source.virsh("snapshot-create-as", "box", "mine")
    move = begin_slow_move(source, target, "--drop-snapshots", *flags)
    send(move, number)
    said = move.communicate()[0]
    if number == signal.SIGINT:
        assert move.returncode == 3 and f"box stays on {source.name}" in said, said
    else:
        source.richtfest("cluster", "sync")
    assert_runs_on(pair, source, boots=1 + len(flags))
    assert source.snapshots("box") == ["mine"]


@pytest.mark.long
def test_the_host_undoes_the_move_of_a_caller_that_is_gone(pair):
    source, target = pair.ends("box")
    move = begin_slow_move(target, target)
    pair.sync()  # leaves a move in progress alone
    assert "move" in source.bundle()["guests"]["box"] and move.poll() is None
    send(move, signal.SIGKILL)
    move.communicate()
    wait_for(lambda: source.files("box") == ["box.qcow2"], "the end of the move")
    assert_runs_on(pair, source, boots=1)


@pytest.mark.long
def test_a_lost_mesh_leaves_the_guest_running(pair):
    source, target = pair.ends("box")
    move = begin_slow_move(source, target)
    pair.link("mesh", "down")
    said = move.communicate(timeout=600)[0]
    assert move.returncode == 3 and f"box stays on {source.name}" in said, said
    assert_runs_on(pair, source, boots=1)


@pytest.mark.long
@pytest.mark.parametrize("victim", ["source", "target"])
def test_a_node_fails_during_the_copy(pair, victim):
    source, target = pair.ends("box")
    node = source if victim == "source" else target
    move = begin_slow_move(source, target)
    node.power_off()
    move.communicate(timeout=600)
    node.start()
    source.richtfest("cluster", "sync")
    pair.sync()
    assert_runs_on(pair, source, boots=2 if node is source else 1)


@pytest.mark.long
def test_the_source_waits_for_a_target_that_may_run_the_guest(pair):
    source, target = pair.ends("box")
    kill_at("resume:after", source, target)
    pair.link("uplink", "down")
    said = source.richtfest("cluster", "sync", check=False).stdout
    assert f"box may be running on {target.name}" in said
    assert source.state("box") != "running" and target.state("box") == "running"
    pair.link("uplink", "up")
    target.power_off()
    target.start()
    source.richtfest("cluster", "sync")
    pair.sync()
    assert_runs_on(pair, target, boots=2)


@pytest.mark.long
def test_the_source_takes_the_guest_back_from_a_target_that_lost_it(pair):
    source, target = pair.ends("box")
    kill_at("release:after", source, target)
    target.virsh("destroy", "box")
    target.run("rm", DISK, f"{STATE}/cluster/moves/box.in.json")
    source.richtfest("cluster", "sync")
    assert_runs_on(pair, source, boots=2)


@pytest.mark.long
def test_a_damaged_copy_is_detected(pair):
    source, target = pair.ends("box")
    move = begin_slow_move(source, target, "--offline")
    with target.path(DISK).open("r+b") as copy:
        copy.seek(1 << 20)
        copy.write(b"damage")
    said = move.communicate()[0]
    assert move.returncode == 3 and "the copy differs" in said, said
    assert_runs_on(pair, source, boots=2)


@pytest.mark.long
@MODES
def test_a_target_that_is_full_or_fills_up(pair, flags):
    source, target = pair.ends("box")
    target.run("mount", "-t", "tmpfs", "-o", "size=260M", "tmpfs", POOL)  # 256 MiB are always kept free
    try:
        assert_refused(pair, "not enough disk space", *flags)
        target.run("mount", "-o", "remount,size=300M", POOL)
        move = begin_slow_move(source, target, *flags)
        target.run("dd", "if=/dev/zero", f"of={POOL}/ballast", "bs=1M", check=False)
        said = move.communicate()[0]
        assert move.returncode == 3 and f"box stays on {source.name}" in said, said
        assert "No space left" in said
        assert_runs_on(pair, source, boots=1 + len(flags))
    finally:
        target.run("umount", "--lazy", POOL)


@pytest.mark.long
def test_refusals(pair):
    source, target = pair.ends("box")
    target.path("/tmp/meminfo").write_text("MemTotal: 4000000 kB\nMemAvailable: 100000 kB\n")
    target.run("mount", "--bind", "/tmp/meminfo", "/proc/meminfo")
    try:
        assert_refused(pair, "not enough memory")
    finally:
        target.run("umount", "/proc/meminfo")
    pair.link("uplink", "down")
    assert_refused(pair, f"cannot reach {target.name}")
    pair.link("uplink", "up")
    target.path(DISK).write_text("somebody's data")
    done = source.richtfest("guest", "move", "box", target.name, check=False)
    assert done.returncode == 2 and "exists already" in done.stdout
    assert target.path(DISK).read_text() == "somebody's data"
    target.path(DISK).unlink()
    source.virsh("suspend", "box")
    assert_refused(pair, "box is paused")
    source.virsh("resume", "box")
    source.path(f"{STATE}/guests/box/settled.json").unlink()
    assert_refused(pair, "still being provisioned")
    assert "no member hosts" in source.richtfest("guest", "move", "../box", "n2", check=False).stdout
    assert "not a member" in source.richtfest("guest", "move", "box", "n9", check=False).stdout


@pytest.mark.long
def test_drain_moves_what_it_can_and_hands_over_the_lead(pair):
    pair.create("other")
    leader = pair.n1.bundle()["leader"]
    node, rest = pair.nodes if leader == "n1" else pair.nodes[::-1]
    for guest in ("box", "other"):
        node.richtfest("guest", "move", guest, node.name)
    node.virsh("snapshot-create-as", "other", "mine")
    done = rest.richtfest("cluster", "drain", node.name, check=False)
    assert done.returncode == 3 and "snapshots of other" in done.stdout, done.stdout
    assert node.state("other") == "running" and node.bundle()["leader"] == rest.name
    assert node.richtfest("cluster", "drain", node.name, "--drop-snapshots").stdout.endswith("is drained\n")
    assert rest.state("other") == "running"
    pair.sync()
    assert_runs_on(pair, rest, boots=1)
    assert_refused(pair, "is drained")
    done = node.richtfest("cluster", "drain", rest.name, check=False)
    assert done.returncode == 2 and "no member can take over" in done.stdout
    node.richtfest("cluster", "drain", node.name, "--undo")
    node.richtfest("guest", "move", "box", node.name)
    pair.delete("other")


def with_avx512(cpu):
    """A feature that the emulator lacks."""
    return cpu.replace("</cpu>", "<feature policy='require' name='avx512f'/></cpu>")


@pytest.mark.long
def test_a_weaker_node_lowers_the_baseline(formed):
    ((group, platform),) = formed.n1.bundle()["settings"]["platforms"].items()
    assert re.fullmatch(r"pc-q35-\d+\.\d+", platform["machine"]) and set(platform["nodes"]) == {"n1", "n2"}
    newer = {"cpu": with_avx512(platform["cpu"]), "machine": "pc-q35-99.0", "nodes": {"n2": None}}
    formed.call(formed.n1.bundle()["leader"], "update", patch={"settings": {"platforms": {group: newer}}})
    formed.n1.apply()
    assert "avx512f" in formed.n1.bundle()["settings"]["platforms"][group]["cpu"]
    formed.n2.apply()
    assert formed.n1.bundle()["settings"]["platforms"] == {group: platform}


@pytest.mark.long
def test_a_guest_with_an_incompatible_cpu_moves_only_offline(pair):
    source, target = pair.ends("box")
    (platform,) = source.bundle()["settings"]["platforms"].values()
    platform["cpu"] = with_avx512(platform["cpu"])
    error = pair.call(target.name, "move-check", guest="box", kind="live", platform=platform)["error"]
    assert "--offline: incompatible CPU" in error and "avx512f" in error
    kill_at("release:after", source, target, "--offline")
    journal = target.path(f"{STATE}/cluster/moves/box.in.json")
    journal.write_text(json.dumps({**json.loads(journal.read_text()), "platform": platform}))
    source.apply()
    assert "richtfest:guest" in target.virsh("dumpxml", "box")  # the target's own definition replaces the test's
    target.richtfest("guest", "move", "box", source.name)
    pair.sync()
    assert_runs_on(pair, source, boots=2)

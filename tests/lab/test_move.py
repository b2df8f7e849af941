# SPDX-License-Identifier: GPL-3.0-or-later
"""`guest move` and `cluster drain` between two containers with the image's libvirt and QEMU."""

import contextlib
import json
import os
import re
import shutil
import signal
import uuid

import pytest

from richtfest_lab import host
from richtfest_lab.benches.container import copy_tree, source_tree, wait_for
from richtfest_lab.errors import LabMissing
from richtfest_lab.guests import counter, uefi_counter
from richtfest_lab.nodes import container_pair
from richtfest_lab.nodes.container_pair import DATA_PATTERN, PATTERN, POOL, STATE, Pair, disk_path, guest_uuid
from richtfest_lab.suite import LOGS

DISK, DATA = disk_path("box"), disk_path("box", 1)
FILES = ["box.disk2.qcow2", "box.qcow2"]
UNIT = "richtfest-move-box"
RELEASE = os.path.join(host.TOP, "build/releases/cb1405d8/build/richtfest")
PROFILE = container_pair.PROFILE.replace("name: box,", "name: box, data_disks: [{{size: 1 GB}}], bridge: lan,") + """
network:
  uplink: {{match: {{mac: "52:54:00:00:00:01"}}}}
  bridges: [{{name: lan, mac: "52:54:00:00:00:02"}}]
"""
LAN_PORT = f"rfl-{guest_uuid('box')[:8]}"
LAN_MAC = "52:54:00:" + uuid.uuid5(uuid.uuid5(container_pair.NAMESPACE, "n1"), "guest/box/lan").bytes[13:].hex(":")
LAN_NIC = f"""<interface type='bridge'><mac address='{LAN_MAC}'/><source bridge='rfb-lan'/><target dev='{LAN_PORT}'/>
<model type='virtio'/><rom enabled='no'/></interface>"""
LAN_RULES = f"""table bridge richtfest_guests {{
    set lan_ports {{ type ifname . ether_addr; elements = {{ "{LAN_PORT}" . {LAN_MAC} }}; }}
}}
"""
AUTOMATIC = "richtfest-2026-01-01T00-00-00Z-define"
NVRAM = "/var/lib/libvirt/qemu/nvram/box_VARS.fd"
UEFI = ("<loader readonly='yes' type='pflash'>/usr/share/OVMF/OVMF_CODE_4M.fd</loader>"
        f"<nvram template='/usr/share/OVMF/OVMF_VARS_4M.fd'>{NVRAM}</nvram>")
HOLDING_SSH = """#!/bin/sh
case "$*" in *move-receive*)
    touch /run/held
    while [ -e /run/hold ]; do sleep 0.1; done
esac
exec /usr/bin/ssh "$@"
"""
MODES = pytest.mark.parametrize("flags", [[], ["--offline"]], ids=["live", "offline"])


@pytest.fixture(scope="module")
def formed(program):
    folder = os.path.join(LOGS, "move")
    shutil.rmtree(folder, ignore_errors=True)
    with Pair() as made:
        try:
            made.form(folder, program, PROFILE)
        except LabMissing as missing:
            pytest.skip(str(missing))
        yield made
    shutil.rmtree(folder)


def set_up_lan(node):
    """What `apply` would do after the mesh, which containers lack."""
    node.run("ip", "link", "add", "rfb-lan", "up", "type", "bridge", check=False)
    node.run("nft", "-f", "-", input=LAN_RULES)


@pytest.fixture
def pair(formed):
    """With a new guest `box` that has a data disk, a TPM and a LAN NIC, on the node where the last test left it."""
    for node in formed.nodes:
        set_up_lan(node)
    formed.create("box", data_disks=1, tpm=True, devices=LAN_NIC)
    yield formed
    formed.link("uplink", "up")
    formed.link("mesh", "up")
    formed.sync()


def assert_only_on(pair, node, files=FILES, tpm=True):
    for member in pair.nodes:
        entry = member.bundle()["guests"]["box"]
        assert (entry["node"], entry.get("move")) == (node.name, None)
        assert member.files("box") == (sorted(files) if member is node else [])
        assert (member.state("box") is not None) == (member is node)
        assert (member.tpm("box") is not None) == (tpm and member is node)


def assert_runs_on(pair, node, boots):
    """A guest that ran twice, or from an older disk, would repeat a write number."""
    assert_only_on(pair, node)
    seen = len(node.writes("box"))
    wait_for(lambda: len(node.writes("box")) > seen + 1, "further writes")
    numbers = [write for member in pair.nodes for _, write in member.writes("box")]
    assert len(numbers) == len(set(numbers))
    assert node.writes("box")[-1][0] == boots
    node.run("qemu-io", "-r", "-U", "-c", f"read {PATTERN}", DISK)
    node.run("qemu-io", "-r", "-U", "-c", f"read {DATA_PATTERN}", DATA)


def assert_refused(pair, text, *flags):
    source, target = pair.ends("box")
    before = source.bundle()["guests"]
    done = source.richtfest("guest", "move", "box", target.name, *flags, check=False)
    assert done.returncode == 2 and text in done.stdout, done.stdout
    assert source.bundle()["guests"] == before
    assert target.files("box") == [] and source.files("box") == FILES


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


@contextlib.contextmanager
def held_offline_move(source, target):
    """Yields the command once it has begun to copy a disk. The copy cannot proceed before the block ends."""
    wrapper = "/usr/local/bin/ssh"
    source.run("install", "/dev/stdin", wrapper, input=HOLDING_SSH)
    source.path("/run/hold").touch()
    try:
        move = source.spawn("richtfest", "guest", "move", "box", target.name, "--offline")
        wait_for(lambda: move.poll() is not None or source.path("/run/held").exists(), "the copy")
        assert move.poll() is None, move.stdout.read()
        yield move
    finally:
        source.run("rm", "-f", wrapper, "/run/hold", "/run/held")


def send(move, number):
    """To the command, which is the child of nsenter."""
    with open(f"/proc/{move.pid}/task/{move.pid}/children", encoding="ascii") as children:
        os.kill(int(children.read()), number)


@pytest.mark.core
def test_a_running_guest_moves_there_and_back(pair):
    source, target = pair.ends("box")
    assert "Copy the disks and memory of box" in source.richtfest("guest", "move", "box", target.name).stdout
    assert target.path(DISK).stat().st_blocks * 512 < 32 << 20
    assert target.path(f"{STATE}/guests/box/settled.json").exists()
    wait_for(lambda: f"{LAN_MAC} dev {LAN_PORT}" in target.run("bridge", "fdb").stdout, "the guest's announcement")
    said = source.richtfest("guest", "move", "box", source.name).stdout  # no longer the host
    assert "Copy the disks and memory of box" in said and said.endswith(f"box is on {source.name}\n")
    assert source.richtfest("guest", "move", "box", source.name).stdout == f"box is on {source.name}\n"
    pair.sync()
    assert_runs_on(pair, source, boots=1)


@pytest.mark.core
@pytest.mark.slow
def test_a_copy_outlives_its_session_and_frees_the_node_lock(pair):
    source, target = pair.ends("box")
    target.virsh("define", "/dev/stdin", input=source.virsh("dumpxml", "--inactive", "box"))  # as after a deployment
    with held_offline_move(source, target) as move:
        source.run("flock", "--nonblock", "/run/richtfest/lock", "true")
        send(move, signal.SIGHUP)
        move.communicate()
        again = source.richtfest("guest", "move", "box", target.name, check=False)
    assert again.returncode == 2 and f"systemctl stop {UNIT}" in again.stdout, again.stdout
    wait_for(lambda: source.run("systemctl", "is-active", UNIT, check=False).returncode, "the end of the move", pause=1)
    pair.sync()
    assert_runs_on(pair, target, boots=2)


@pytest.mark.long
def test_snapshots_are_kept_offline_and_dropped_only_with_consent(pair):
    source, target = pair.ends("box")
    source.virsh(f"snapshot-create-as box {AUTOMATIC}; snapshot-create-as box mine")
    assert_refused(pair, "snapshots of box (mine)")
    assert "trying an offline move" in source.richtfest("guest", "move", "box", target.name, "--allow-offline").stdout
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
    pair.create("box", firmware=UEFI, data_disks=1)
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
    assert_only_on(pair, source, [*FILES, "box_VARS.fd"], tpm=False)
    assert source.state("box") == "running" and source.path(NVRAM).stat().st_size == before


def next_boot(node, action):
    """What the UEFI guest finds when it boots after `action`."""
    seen = len(uefi_counter.found(node.console("box")))
    action()
    return wait_for(lambda: uefi_counter.found(node.console("box"))[seen:], "the guest to boot")[0]


@pytest.mark.long
def test_secure_boot_variables_and_the_tpm_keep_their_contents(pair):
    pair.create_uefi("box")
    source, target = pair.ends("box")
    nvram = f"{container_pair.NVRAMS}/box_VARS.qcow2"
    source.virsh("snapshot-create-as", "box", AUTOMATIC)
    source.run("qemu-img", "convert", "-U", nvram, "/tmp/before")
    next_boot(source, lambda: source.virsh("reset", "box"))
    kill_at("prepare:after", source, target)
    target.run("qemu-img", "convert", nvram, "/tmp/sent")  # since the snapshot, QEMU had cached the changes
    assert target.path("/tmp/sent").read_bytes() != source.path("/tmp/before").read_bytes()
    source.richtfest("guest", "move", "box", target.name)
    target.virsh("snapshot-create-as", "box", AUTOMATIC)  # the variables have lost the former one too
    found = next_boot(source, lambda: target.richtfest("guest", "move", "box", source.name, "--offline"))
    assert (found.variable, found.tpm) == (2, 2)
    assert found.disks == [uefi_counter.acknowledged(target.console("box"))[-1]] * 2
    kill_at("release:after", source, target)
    target.virsh("destroy", "box")  # libvirt deletes the TPM of a transient domain
    found = next_boot(target, lambda: source.richtfest("cluster", "sync"))
    assert (found.variable, found.tpm) == (3, 3)
    pair.sync()
    assert_only_on(pair, target, [*FILES, "box_VARS.qcow2"])


@pytest.mark.long
def test_a_guest_that_is_too_busy_moves_offline(pair):
    source, target = pair.ends("box")
    source.virsh("destroy", "box")
    source.path("/tmp/sector").write_bytes(counter.boot_sector(pair.folder, name="busy"))
    for disk in (DISK, DATA):
        source.run("qemu-img", "create", "-f", "qcow2", disk, "1M")
    source.run("qemu-io", "-c", "write -s /tmp/sector 0 512", DISK)
    source.virsh("setmaxmem box 8M --config; start box")
    said = source.richtfest("guest", "move", "box", target.name, "--bandwidth", "1MiB", "--allow-offline").stdout
    assert re.search(f"trying an offline move.*faster than the link.*box stays on {source.name}", said), said
    assert target.state("box") == "running"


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
    if number == signal.SIGINT:
        send(move, number)
    else:
        source.run("systemctl", "kill", "--signal=KILL", UNIT)
    said = move.communicate()[0]
    if number == signal.SIGINT:
        assert move.returncode == 3 and f"box stays on {source.name}" in said, said
    else:
        source.richtfest("cluster", "sync")
    assert_runs_on(pair, source, boots=1 + len(flags))
    assert source.snapshots("box") == ["mine"]


@pytest.mark.long
def test_the_host_undoes_a_move_that_another_member_cancels(pair):
    source, target = pair.ends("box")
    move = begin_slow_move(target, target)
    pair.sync()  # leaves a move in progress alone
    assert "move" in source.bundle()["guests"]["box"] and move.poll() is None
    send(move, signal.SIGINT)
    assert "was cancelled" in move.communicate()[0] and move.returncode == 3
    wait_for(lambda: source.files("box") == FILES, "the end of the move")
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
    set_up_lan(node)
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
    set_up_lan(target)
    source.richtfest("cluster", "sync")
    pair.sync()
    assert_runs_on(pair, target, boots=2)


@pytest.mark.long
def test_the_source_takes_the_guest_back_from_a_target_that_lost_it(pair):
    source, target = pair.ends("box")
    kill_at("release:after", source, target)
    target.virsh("destroy", "box")
    target.run("rm", DISK, DATA, f"{STATE}/cluster/moves/box.in.json")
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
    target.run("nft", "delete", "table", "bridge", "richtfest_guests")
    assert_refused(pair, "the bridge `lan` is not set up")
    set_up_lan(target)
    source.path(disk_path("box", 2)).touch()
    assert "is not in the `data_disks`" in source.richtfest("guest", "move", "box", target.name, check=False).stdout
    source.path(disk_path("box", 2)).unlink()
    stranger = "<domain type='qemu'><name>box</name><memory>4096</memory><os><type>hvm</type></os></domain>"
    target.virsh("define", "/dev/stdin", input=stranger)
    assert_refused(pair, "another virtual machine is named box")
    target.virsh("undefine", "box")
    target.path(DATA).write_text("somebody's data")
    done = source.richtfest("guest", "move", "box", target.name, check=False)
    assert done.returncode == 2 and "exists already" in done.stdout
    assert target.path(DATA).read_text() == "somebody's data"
    target.path(DATA).unlink()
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
    lines = node.richtfest("cluster", "drain", node.name, "--json").stdout.splitlines()
    assert [json.loads(line)["state"] for line in lines][-1] == "done"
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
    vendor = {"type": platform["type"], "machine": platform["machine"], "group": "qemu-Other"}
    error = pair.call(target.name, "move-check", guest="box", kind="live", platform=vendor)["error"]
    assert "--offline: incompatible CPU" in error and "qemu-Other" in error
    kill_at("release:after", source, target, "--offline")
    journal = target.path(f"{STATE}/cluster/moves/box.in.json")
    journal.write_text(json.dumps({**json.loads(journal.read_text()), "platform": platform}))
    source.apply()
    assert "richtfest:guest" in target.virsh("dumpxml", "box")  # the target's own definition replaces the test's
    target.richtfest("guest", "move", "box", source.name)
    pair.sync()
    assert source.state("box") == "running" and source.files("box") == FILES and target.files("box") == []


def run_program(node, program):
    shutil.copy(program, node.path("/usr/bin/richtfest.new"))
    node.run("mv", "/usr/bin/richtfest.new", "/usr/bin/richtfest")
    copy_tree(source_tree(program) / "postinstall/recipes", node.path("/usr/share/richtfest/recipes"))


@pytest.mark.long
def test_a_member_of_the_last_release_exchanges_the_guests_that_it_knows(pair, program):
    if not os.path.exists(RELEASE):
        pytest.skip("tests/compat/build_release.sh cb1405d8 builds the release")
    pair.create("other", firmware=UEFI.replace("box_VARS", "other_VARS"))
    new, old = pair.ends("box")
    new.richtfest("guest", "move", "other", new.name)
    run_program(old, RELEASE)
    try:
        pair.sync()
        pair.sync()
        assert_refused(pair, f"{old.name} runs an older Richtfest")
        for state in ("running", "shut off"):
            for source, target in ((new, old), (old, new)):
                # The other release finishes what this one has begun.
                source.richtfest("guest", "move", "other", target.name, check=False,
                                 RICHTFEST_KILL_AT="move/release:after")
                run_program(source, program if source is old else RELEASE)
                source.richtfest("cluster", "sync")
                run_program(source, RELEASE if source is old else program)
                pair.sync()
                assert target.state("other") == state and source.files("other") == []
                assert target.files("other") == ["other.qcow2", "other_VARS.fd"]
                target.run("qemu-io", "-r", "-U", "-c", f"read {PATTERN}", disk_path("other"))
            new.virsh("destroy", "other", check=False)
    finally:
        run_program(old, program)
        pair.delete("other")


@pytest.mark.long
def test_a_guest_that_gets_another_cpu_names_the_devices_that_it_loses(pair):
    source, target = pair.ends("box")
    source.virsh("destroy", "box")
    cpu = "<cpu mode='custom'><model>Icelake-Server</model><vendor>Intel</vendor></cpu>"
    xml = re.sub(r"<cpu[^>]*/>|<cpu.*?</cpu>", cpu, source.virsh("dumpxml", "box"), flags=re.S)
    nic = "<interface type='user'><mac address='52:54:00:00:00:77'/></interface></devices>"
    source.virsh("define", "/dev/stdin", input=xml.replace("</devices>", nic))
    assert "the NIC 52:54:00:00:00:77" in source.richtfest("guest", "move", "box", target.name).stdout
    assert "Icelake" not in target.virsh("dumpxml", "box")

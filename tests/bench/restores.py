# SPDX-License-Identifier: GPL-3.0-or-later
"""Live and complete restores from a REST server, of a Debian guest with random data on a second disk."""

import contextlib
import os
import pathlib
import shutil
import statistics
import time
from collections.abc import Callable

import host_cpu
from richtfest_lab import host
from richtfest_lab.benches.container import TOP
from richtfest_lab.guests import recipe_lab
from richtfest_lab.network import rest_server
from richtfest_lab.nodes.backup_node import HALT
from richtfest_lab.nodes.container_node import POOL
from richtfest_lab.nodes.container_site import RELEASE_PROGRAM
from richtfest_lab.nodes.restore_node import FIRST, REPOSITORY, RestoreNode

PART, ROUNDS = 250 << 20, 3
PROFILE = f"""backup: {{repository: '{REPOSITORY}', test: never}}
guests:
  - {{name: box, recipe: debian, cores: 1, memory: 512 MB, disk: 8 GB, data_disks: [{{size: 20 GB}}]}}
"""
IMPORTED = PROFILE.replace("recipe: debian", "recipe: custom, settings: {health: running, drivers: virtio}")
Add = Callable[[str, str, str], None]


def evict_repository(node: RestoreNode) -> None:
    """From the page cache, which would favour whichever side runs first after the backup."""
    for pack in node.folder.glob(f"{FIRST}/*/data/*/*"):
        with pack.open("rb") as file:
            os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def timed(node: RestoreNode, *command: str, flush: bool = True) -> float:
    node.run("sh", "-c", f"rm -rf {POOL}/box.before-* /root/plain; sync")
    evict_repository(node)
    started = time.monotonic()
    with host_cpu.report(" ".join(command[:4])):
        process = node.spawn(*command)
        output = process.communicate()[0]
        assert process.returncode == 0, output
        if flush:
            os.sync()
    return time.monotonic() - started


def ratio(seconds: float, floor: float) -> str:
    return f"{seconds:.1f} s / {floor:.1f} s = {seconds / floor:.2f}"


def back_up(node: RestoreNode, parts: range) -> str:
    for part in parts:
        node.path("/root/random").write_bytes(os.urandom(PART))
        node.run("qemu-io", "-c", f"write -s /root/random {part * PART} {PART}", f"{POOL}/box.disk2.qcow2")
    timed(node, "richtfest", "backup", "run", "box")
    return str(node.json("backup", "list", "box")[-1]["id"])


def complete(node: RestoreNode, add: Add, snapshot: str, programs: dict[str, str]) -> None:
    """The sides take turns, because the host's speed varies."""
    plain = ("richtfest", "backup", "restic", "--", "restore", snapshot, "--target", "/root/plain")
    for label, program in programs.items():
        ours = (program, "backup", "restore", "box", "--at", snapshot)
        rounds = [(timed(node, *ours), timed(node, *plain)) for _ in range(ROUNDS)]
        print("rounds:", ", ".join(ratio(*pair) for pair in rounds))
        seconds, floor = map(statistics.median, zip(*rounds, strict=True))
        add(f"complete restore, {label} / plain restic", ratio(seconds, floor), "1.05")
        node.link.latency = 0.05
        add(f"complete restore, {label}, 50 ms latency / none", ratio(timed(node, *ours), seconds), "1.5")
        node.link.latency = 0


def complete_memory(node: RestoreNode, snapshot: str) -> int:
    node.run("sh", "-c", f"rm -rf {POOL}/box.before-*")
    with node.spawn("systemd-run", "--wait", "--unit=bench", "richtfest", "backup", "restore", "box", "--at",
                    snapshot) as process:
        memory = 0
        while process.poll() is None:
            memory = max(memory, peak_memory(node, "bench"))
            time.sleep(0.5)
    assert process.returncode == 0, node.journal("--unit=bench")
    return memory


def peak_memory(node: RestoreNode, unit: str = "richtfest-restore") -> int:
    """The sum of the peaks of the unit's processes, in bytes."""
    script = (f"for pid in $(cat /sys/fs/cgroup/system.slice/{unit}.service/cgroup.procs); do "
              "grep VmHWM /proc/$pid/status; done")
    return sum(int(line.split()[1]) << 10 for line in node.run("sh", "-c", script, check=False).stdout.splitlines()
               if line.startswith("VmHWM"))


def live(node: RestoreNode, snapshot: str) -> tuple[float, float, int]:
    """Seconds until the guest is healthy, further seconds until the pull has ended, and its memory."""
    seconds = timed(node, "richtfest", "backup", "restore", "box", "--live", "--at", snapshot, flush=False)
    healthy, memory = time.monotonic(), 0
    while node.is_active("richtfest-restore"):
        memory = max(memory, peak_memory(node))
        time.sleep(1)
    node.virsh("destroy", "box")
    return seconds, time.monotonic() - healthy, memory


def rows(add: Add, folder: str, program: str) -> None:
    """Needs 35 GB of free space. Compares with release cb1405d8 if that is built."""
    with contextlib.closing(RestoreNode(folder, program)) as node:
        images = pathlib.Path(folder, "images")
        recipe_lab.build_images(program, str(images), ["debian"], host.CACHE, str(TOP / "postinstall/recipes"))
        shutil.copytree(images, node.stored(f"{POOL}/base"), dirs_exist_ok=True)
        programs = {"1 GB": "richtfest"}
        if os.path.exists(RELEASE_PROGRAM):
            node.install(RELEASE_PROGRAM, "/usr/bin/richtfest-released")
        node.start()
        node.configure(PROFILE)
        node.richtfest("backup", "login", input=rest_server.CREDENTIALS)
        for _ in range(2):  # the first boot provisions it
            boot = timed(node, "richtfest", "apply", "--node", flush=False)
            node.richtfest("guest", "shutdown", "box")
        small, large = back_up(node, range(4)), back_up(node, range(4, 40))
        if os.path.exists(RELEASE_PROGRAM):
            programs["1 GB, cb1405d8"] = "richtfest-released"
        first, (second, rest, memory) = live(node, small)[0], live(node, large)
        add("live restore to healthy, 10 GB / 1 GB", ratio(second, first), "1.5")
        add("live restore to healthy, 10 GB / ordinary boot", ratio(second, boot), "2")
        add("the rest of its pull", f"{rest:.0f} s", "")
        add("memory of the live restore", f"{memory / 1e6:.0f} MB", "1000 MB")
        complete(node, add, large, {"10 GB": "richtfest"})
        add("memory of the complete restore", f"{complete_memory(node, large) / 1e6:.0f} MB", "1000 MB")
        complete(node, add, small, programs)


def rows_complete(add: Add, folder: str, program: str, sizes: tuple[int, ...]) -> None:
    """Only the complete restore, of a guest whose system is only a boot sector. `sizes` ascend, up to 19 GB."""
    with contextlib.closing(RestoreNode(folder, program)) as node:
        node.start()
        node.apply(IMPORTED)
        node.path("/root/system").write_bytes(HALT.ljust(1 << 20, b"\0"))
        node.run("qemu-img", "create", "-f", "qcow2", "/root/data", "20000000000")
        node.richtfest("guest", "import", "box", "/root/system", "/root/data")
        node.richtfest("apply", "--node")
        node.virsh("destroy", "box")
        node.richtfest("backup", "login", input=rest_server.CREDENTIALS)
        for before, gigabytes in zip((0, *sizes), sizes, strict=False):
            snapshot = back_up(node, range(4 * before, 4 * gigabytes))
            complete(node, add, snapshot, {f"{gigabytes} GB": "richtfest"})
            add(f"memory of the complete restore, {gigabytes} GB", f"{complete_memory(node, snapshot) / 1e6:.0f} MB",
                "1000 MB")

# SPDX-License-Identifier: GPL-3.0-or-later
"""The pause of a live move, in containers; and failover, write throughput and memory, in user-mode Linux."""
import re
import statistics
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from richtfest_lab.benches import failover_log, uml
from richtfest_lab.benches.ha_bench import GUEST, Host, Site, until
from richtfest_lab.nodes.container_pair import POOL, Pair

Add = Callable[..., None]
RUNS = 3
MEBIBYTES = 32
SERVICES = "corosync|sbd|pacemaker|bird|richtfest guest-routes|cluster/sshd_config"
PEER = "qemu+ssh://{}/system?command=/usr/lib/richtfest/libvirt-ssh"


def longest_pause(pair: Pair, move: Callable[[], object]) -> float:
    """The longest time between two writes of the guest, which otherwise writes every 0.11 s."""
    logs = [node.path("/var/log/libvirt/qemu/box-console.log") for node in pair.nodes]
    longest, size, last = 0.0, 0, time.monotonic()
    with ThreadPoolExecutor(1) as pool:
        moving = pool.submit(move)
        while True:
            done, now = moving.done(), sum(log.stat().st_size for log in logs if log.exists())
            if now != size:
                longest, size, last = max(longest, time.monotonic() - last), now, time.monotonic()
                if done:
                    moving.result()
                    return longest
            time.sleep(0.005)


def move_pauses(pair: Pair) -> tuple[float, float]:
    """Of `guest move`, and of plain `virsh migrate` back."""
    pair.create("box")
    source, target = pair.ends("box")
    ours = longest_pause(pair, lambda: source.richtfest("guest", "move", "box", target.name))
    source.run("qemu-img", "create", "-f", "qcow2", f"{POOL}/box.qcow2", "4G")
    return ours, longest_pause(pair, lambda: target.virsh(
        "migrate", "--live", "--copy-storage-all", "box", PEER.format(source.name), f"tcp://10.22.0.{source.name[1:]}"))


def rows_move(add: Add, folder: str, program: Path) -> None:
    with Pair() as pair:
        pair.form(folder, program)
        ours, plain = map(statistics.median, zip(*(move_pauses(pair) for _ in range(RUNS)), strict=True))
    add(f"pause of a live move, in containers (median of {RUNS})", f"{ours:.2f} s", "1 s, or 1.2 times the floor")
    add("floor: pause of plain `virsh migrate`", f"{plain:.2f} s")


def memory(node: Host) -> float:
    """The services' proportional set size in MB. Their resident sizes would count each shared buffer many times."""
    text = node.sh(f"for pid in $(pgrep -f '{SERVICES}'); do cat /proc/$pid/smaps_rollup 2>/dev/null || :; done")
    return sum(map(int, re.findall(r"^Pss: +(\d+) kB", text, re.M))) * 1024 / 1e6


def throughput(node: Host, device: str) -> float:
    """Of synchronous writes in MB/s, beyond the end of the guest's image."""
    text = node.sh(f"dd if=/dev/zero of={device} bs=1M seek=128 count={MEBIBYTES} oflag=direct,dsync 2>&1")
    (seconds,) = re.findall(r"copied, ([\d.]+) s", text)
    return (MEBIBYTES << 20) / float(seconds) / 1e6


def failover(add: Add, site: Site, limit: int) -> Host:
    """Cuts the power of the guest's node, and returns that node."""
    active, standby = site.protected(site.n1)
    seen, start = len(standby.counted()), len(standby.journal())
    active.power_cut()
    cut = time.monotonic()
    until("the guest writes", lambda: len(standby.counted()) > seen, 0.2)
    writing = time.monotonic() - cut
    phases = until("the start is logged", lambda: failover_log.phases(standby.journal()[start:]), 1)
    add(f"power cut to guest start, timing: {site.timing}", f"{phases.total:.1f} s", f"{limit} s")
    for name, seconds in phases._asdict().items():
        add(f"of that: {name} ({site.timing})", f"{seconds:.1f} s")
    add(f"power cut to the guest's next write ({site.timing})", f"{writing:.1f} s")
    return active


def measure(add: Add, site: Site) -> None:
    active, standby = site.protected(site.n1)
    add("memory of the cluster services on one node", f"{max(map(memory, (active, standby))):.0f} MB", "300 MB")
    site.n1.sh("lvcreate -q -y -n floor -L 256M rf_bench")
    local = throughput(site.n1, "/dev/rf_bench/floor")
    replicated = throughput(active, f"/dev/drbd{active.bundle()['guests'][GUEST]['ha']['minor']}")
    add("floor: synchronous writes to a local volume", f"{local:.1f} MB/s")
    add("replicated writes / floor", f"{replicated / local:.2f}")
    failover(add, site, 45).start()
    site.change_timing("lan")
    failover(add, site, 30)


def rows_ha(add: Add, folder: str, iso: str) -> None:
    uml.check_it_runs()
    with Site(iso, folder) as site:
        site.found()
        site.complete()
        measure(add, site)

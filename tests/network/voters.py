# SPDX-License-Identifier: GPL-3.0-or-later
"""A pair and its witness in namespaces. `richtfest cluster sync` runs the node image's Corosync and quorum device.

Pacemaker and SBD need a watchdog and DRBD, so stand-ins report both nodes as online. A real node resets itself when it
loses quorum; here `Voter.losses()` counts those events.
"""
from __future__ import annotations

import json
import pathlib
import re
import time
from collections.abc import Callable
from typing import Any

import members
import yaml
from caddy import CACHE

ROOT = next(iter(sorted(CACHE.glob("node-root-*/root"))), None)
PROGRAMS = ("corosync", "corosync-cfgtool", "corosync-cmapctl", "corosync-quorumtool", "corosync-qdevice",
            "corosync-qdevice-tool", "corosync-qnetd")
WITNESS = "10.22.0.17"

SYSTEMCTL = r"""#!/bin/sh
for unit; do :; done
case $unit in
corosync.service) program="corosync -f" ;;
corosync-qdevice.service) program="env TZ=UTC qdevice" ;;
*) exec systemctl-ssh "$@" ;;
esac
running() { [ -s /run/$unit.pid ] && kill -0 "$(cat /run/$unit.pid)" 2>/dev/null; }
case $1 in stop | restart) ! running || kill "$(cat /run/$unit.pid)"; while running; do sleep 0.05; done ;; esac
case $1 in
is-active) running ;;
start | restart)
    running || { $program </dev/null >>/run/$unit.log 2>&1 & echo $! >/run/$unit.pid; }
    until corosync-cmapctl >/dev/null 2>&1; do running || { cat /run/$unit.log >&2; exit 1; }; sleep 0.05; done ;;
esac
"""
ONLINE = "online='true' standby='false' maintenance='false' pending='false' unclean='false' shutdown='false'"
CRM_MON = f"""#!/bin/sh
echo "<pacemaker-result><summary><current_dc with_quorum='true'/></summary>
<nodes><node name='n1' {ONLINE}/><node name='n2' {ONLINE}/></nodes></pacemaker-result>"
"""
CIBADMIN = r"""#!/bin/sh
case "$*" in
--query*) echo "<configuration><primitive id='front'/></configuration>" ;;
*--xml-pipe) cat >>/run/cib.log ;;
esac
"""
# The overlay adds the plugins that Corosync loads by their absolute path.
MACHINE = rf"""
mkdir -p /dev/shm /var/lib/corosync /run/corosync-qdevice /run/corosync-qnetd /run/class /run/plugins
ln -s {ROOT}/usr/lib/x86_64-linux-gnu/kronosnet /run/plugins
mount -t overlay -o lowerdir=/run/plugins:/usr/lib/x86_64-linux-gnu overlay /usr/lib/x86_64-linux-gnu
mount --rbind /sys/class /run/class
mount -t tmpfs tmpfs /sys/class
mkdir -p /sys/class/net /sys/class/watchdog/watchdog0
mount --bind /run/class/net /sys/class/net
echo iTCO_wdt >/sys/class/watchdog/watchdog0/identity
"""


def missing() -> str | None:
    """Why a pair cannot run here, or None."""
    return members.missing() or (None if ROOT else "there is no node image in the build cache (make iso)")


def until(what: str, condition: Callable[[], Any]) -> Any:
    deadline = time.monotonic() + 120
    while not (result := condition()):
        assert time.monotonic() < deadline, f"timed out waiting until {what}"
        time.sleep(0.2)
    return result


class Voter:
    """The cluster stack of one node."""

    def __init__(self, node: members.Node) -> None:
        self.node, self.number = node, int(node.id[1:])
        self.address = f"10.22.0.{self.number}"
        self.sh(f"{MACHINE}ip address add {self.address}/24 dev eth0\n"
                f"ip address add 192.168.99.{self.number}/24 dev eth0")

    def sh(self, script: str) -> str:
        return self.node.run("sh", "-ec", script).stdout

    def log(self) -> str:
        return self.node.path("/run/corosync.service.log").read_text()

    def members(self) -> list[int]:
        """As of the last completed change."""
        found = re.findall(r"Members\[\d\]:([ \d]*)", re.sub(r"Sync members.*", "", self.log()))
        return [int(number) for number in found[-1].split()] if found else []

    def quorate(self) -> bool:
        return self.node.run("corosync-quorumtool", "-s", code=None).returncode == 0

    def losses(self) -> int:
        return self.log().count("non-primary component")

    def device(self) -> str:
        return self.node.run("corosync-qdevice-tool", "-s", code=None).stdout

    def has_witness(self) -> bool:
        return bool(self.node.json("status")["cluster"].get("witness", {}).get("votes"))

    def problems(self) -> dict[str, str]:
        return {problem["key"]: problem["message"] for problem in self.node.json("status")["problems"]}

    def cut(self, *addresses: str) -> None:
        """Drops all traffic with exactly these addresses."""
        rules = "".join(f"ip saddr {address} drop; ip daddr {address} drop; " for address in addresses)
        chains = "".join(f"chain {hook} {{ type filter hook {hook} priority 0; {rules}}}; "
                         for hook in ("input", "postrouting"))
        self.node.run("nft", f"table ip cut; delete table ip cut; table ip cut {{ {chains}}}")

    def power_cut(self) -> None:
        """Returns with the node booted, up to its first synchronization."""
        self.cut(WITNESS)  # or the kernel would close the connection
        self.sh("pids=$(cat /run/corosync*.service.pid); kill -STOP $pids; kill -KILL $pids\n"
                "rm -rf /run/corosync*.pid /run/corosync*.log /run/corosync-qdevice/* /run/richtfest-ha /dev/shm/*")
        self.node.power_off()


class Pair(members.Site):
    """`cluster` holds further keys of the profile's section of that name."""

    def __init__(self, program: pathlib.Path | None = None, guest: str = "recipe: debian", **cluster: Any) -> None:
        super().__init__()
        self.install_tools()
        self.current = (self.tools / "richtfest").resolve()
        self.use(program)
        first, second = self.cluster(2, guests=[f"{{name: box, {guest}}}"])
        self.n1, self.n2 = self.voters = Voter(first), Voter(second)
        self.witness = Voter(self.install(3, ""))
        self.witness.sh(f"ip address add {WITNESS}/24 dev eth0")
        self.start_witness()
        self.change(witness={"endpoint": members.endpoint(3)}, **cluster)
        first.richtfest("cluster", "witness", "--key", "A" * 43 + "=")

    def install_tools(self) -> None:
        libraries = f"{ROOT}/usr/lib/x86_64-linux-gnu"
        (self.tools / "systemctl").rename(self.tools / "systemctl-ssh")
        scripts = {"systemctl": SYSTEMCTL, "crm_mon": CRM_MON, "cibadmin": CIBADMIN,
                   "qdevice": (members.TOP / "image/data/root/usr/lib/richtfest/qdevice").read_text()}
        for name in PROGRAMS:
            program = f"{ROOT}/usr/{'bin' if name == 'corosync-qnetd' else 'sbin'}/{name}"
            scripts[name] = (f"#!/bin/sh\nexec {libraries}/ld-linux-x86-64.so.2 --library-path "
                             f'{libraries} {program} "$@"\n')
        for name, text in scripts.items():
            (self.tools / name).write_text(text)
            (self.tools / name).chmod(0o755)

    def use(self, program: pathlib.Path | None) -> None:
        """Gives both nodes another release, or this one."""
        (self.tools / "richtfest").unlink()
        (self.tools / "richtfest").symlink_to(program or self.current)

    def start_witness(self) -> None:
        self.witness.sh(f"corosync-qnetd -f -4 -s off -l {WITNESS} </dev/null >>/run/qnetd.log 2>&1 &\n"
                        "echo $! >/run/qnetd.pid")

    def stop_witness(self) -> None:
        self.witness.sh("kill $(cat /run/qnetd.pid)")

    def change(self, **cluster: Any) -> None:
        profile = yaml.safe_load(self.n1.node.profile())
        profile["cluster"].update(cluster)
        profile["guests"][0]["ha"] = True
        self.n1.node.apply(json.dumps(profile))

    def sync(self) -> None:
        for voter in self.voters:
            voter.node.sync()

    def settle(self) -> None:
        """Synchronizes, and waits until both nodes have all three votes."""
        self.sync()
        for voter in self.voters:
            until(f"{voter.node.id} has all votes", lambda voter=voter: re.search(  # type: ignore[misc]
                r"Total votes: +3", voter.node.run("corosync-quorumtool", "-s", code=None).stdout))

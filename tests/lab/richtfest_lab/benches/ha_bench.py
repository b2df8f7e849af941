# SPDX-License-Identifier: GPL-3.0-or-later
"""Two nodes and a witness in user-mode Linux, with the ISO's systemd, libvirt, DRBD, Corosync, Pacemaker and SBD.

Debian's user-mode kernel has neither WireGuard nor nftables' inet family, so wg-quick makes VXLAN tunnels, the VPN is
a dummy interface, and nft does nothing. The guest is guests/counter.s in the node's own QEMU."""

from __future__ import annotations

import contextlib
import hashlib
import json
import os
import socket
import ssl
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from richtfest_lab.benches.uml import MOUNT_HOSTFS, UmlBench
from richtfest_lab.benches.workbench import PROGRAM
from richtfest_lab.errors import LabError
from richtfest_lab.guests import counter
from richtfest_lab.network.httpd import Server
from richtfest_lab.network.internet import Internet
from richtfest_lab.vm.command_line import Spec

TOP = Path(__file__).resolve().parents[4]
GUEST, HOSTNAME = "counter", "counter.bench.example"
SECONDS = 1800
ADMIN_KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAILM+rvN+ot98qgEN796jTiQfZfG1KaT0PtFDJ/XFSFti ops@bench"

BASE = r"""
set -e
modprobe -a ipv6 vxlan bridge tun loop dm-mod iptable_filter fuse sd_mod iscsi_tcp
modprobe dummy numdummies=0
# As with a hardware watchdog, systemd holds the device until SBD needs it.
modprobe softdog nowayout=0
printf '[Manager]\nWatchdogDevice=/dev/watchdog1\nShowStatus=no\n' >/usr/lib/systemd/system.conf.d/bench.conf
echo 'KERNEL=="dm-*", TAG+="systemd"' >/usr/lib/udev/rules.d/99-systemd.rules; udevadm control --reload
ip link set lo up; ip link set vec0 name eth0; ip link set eth0 up; ip address add 192.0.2.{number}/24 dev eth0
ip address add 192.168.99.{number}/24 dev eth0
ip route add default via 192.0.2.254
# Unattended runs print to the consoles listed here, which would corrupt the output of the bench's commands.
mount --bind /dev/null /sys/class/tty/console/active
mkdir -p /run/lab /run/tree
{mount_hostfs} -o {shared} none /run/lab
{mount_hostfs} -o ro,{top} none /run/tree
[ -z "{program}" ] || cp -r /run/tree/image/data/root/usr/lib/ocf /run/tree/image/data/root/usr/lib/systemd \
    /run/tree/image/data/root/usr/lib/richtfest /usr/lib/
cat >/usr/bin/wg-quick <<'END'
#!/bin/sh -e
file=/etc/wireguard/$2.conf
own=$(sed -n 's/^ListenPort = 519//p' "$file") peer=$(sed -n 's/^Endpoint = //p' "$file")
ip link add "$2" type vxlan id "$(expr "$own" + "${{peer##*:519}}")" remote "${{peer%:*}}" dstport 4789
ip link set "$2" mtu 1420 up
ip address add $(sed -n 's/^PostUp = ip address add \(.*\) dev.*/\1/p' "$file") dev "$2"
END
qemu=/usr/bin/qemu-system-x86_64; touch $qemu.real; mount --bind --make-private $qemu $qemu.real
mount --bind /run/tree/tests/lab/richtfest_lab/benches/quick_qemu.py $qemu
rm -r /usr/lib/systemd/system-generators /usr/bin/qemu-system-i386 /usr/bin/pkttyagent
cd /usr/lib/systemd/system
rm -r multi-user.target.wants timers.target.wants
find sysinit.target.wants -type l ! -name '*journald*' ! -name '*tmpfiles-setup.service' ! -name '*udevd*' -delete
sed -i 's|=minutely|=*:0/3|' richtfest-cluster-sync.timer  # a run takes a sixth of a minute here
# The pool is mounted before systemd starts, which would wait ten minutes for udev to announce its device.
sed -i '/systemctl start var-lib-libvirt-images.mount/d' richtfest-apply.service
printf '[Service]\nExecStart=sh -c "exec journalctl -f -n all -o short-precise >>/run/lab/n{number}.log"\n' >log.service
cat >bench.service <<END
[Unit]
DefaultDependencies=no
Wants=multi-user.target dbus.service systemd-logind.service log.service
After=dbus.service
[Service]
ExecStart=/bin/sh -c "stty -echo; echo node-is-up; exec sh"
StandardInput=tty-force
END
"""

# What the installer would have done. /etc and the other state are on the disk, to survive a power cut.
FIRST_BOOT = r"""
systemd-machine-id-setup
ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key
rm -f /etc/resolv.conf; touch /etc/resolv.conf
cd /etc/systemd/system
rm -rf sysinit.target.wants timers.target.wants getty.target.wants network-online.target.wants
find multi-user.target.wants sockets.target.wants -type l ! -name '*virt*' ! -name '*networkd*' -delete
systemctl mask --quiet richtfest-uplink.service richtfest-ntp.service chrony.service
"""
FORMAT = r"""
systemctl enable --quiet richtfest-apply.service richtfest-cluster-ssh.service richtfest-cluster-sync.timer
printf '[NetDev]\nName=rf-vpn\nKind=dummy\n' >/etc/systemd/network/10-bench.netdev
echo 'firewall_backend = "nftables"' >>/etc/libvirt/network.conf
sed -i 's/^devices {{/&\n types = [ "ubd", 16 ]/' /etc/lvm/lvm.conf
vgcreate -q rf_bench /dev/ubdc
lvcreate -q -y -n state -L 400M rf_bench; lvcreate -q -y -n images -l {images}%FREE rf_bench
mkfs.xfs -q /dev/rf_bench/state; mkfs.xfs -q /dev/rf_bench/images
mount /dev/rf_bench/state /mnt
mkdir -p /var/lib/richtfest
cp -a --parents /etc /home /var/lib/richtfest /var/lib/pacemaker /var/lib/libvirt /var/cache/libvirt /mnt
umount /mnt
"""
MOUNT = r"""
vgchange -q -a y --config 'devices {{ types = [ "ubd", 16 ] }}'
mount /dev/rf_bench/state /mnt
for path in /etc /home /var/lib/richtfest /var/lib/pacemaker /var/lib/libvirt /var/cache/libvirt; do
    mkdir -p $path; mount --bind /mnt$path $path
done
mount /dev/rf_bench/images /var/lib/libvirt/images
mkdir -p /var/log/libvirt/qemu /run/lab/{name}; mount --bind /run/lab/{name} /var/log/libvirt/qemu
printf '#!/bin/sh\n[ "$1" != list ] || cat /etc/nftables.conf /etc/nftables.d/* 2>/dev/null || :\n' >/usr/sbin/nft
printf '#!/bin/sh\n' >/usr/sbin/tc
"""
# `timing: lan` refuses softdog, so it passes for hardware here.
HARDWARE_WATCHDOG = r"""
mount -t tmpfs tmpfs /sys/class/watchdog; mkdir /sys/class/watchdog/watchdog1
echo bench >/sys/class/watchdog/watchdog1/identity
"""
WITNESS = r"""
install -D -m 600 /run/lab/key.pub /root/.ssh/authorized_keys
systemctl enable --quiet ssh.service
systemctl mask --quiet libvirtd.service libvirt-guests.service
"""


def until(what: str, condition: Callable[[], Any], pause: float = 3) -> Any:
    """Polls until the condition returns something true, and returns that."""
    deadline = time.monotonic() + SECONDS
    while not (result := condition()):
        if time.monotonic() > deadline:
            raise LabError(f"timed out waiting until {what}")
        time.sleep(pause)
    return result


class Host(UmlBench):
    """Node n1 or n2, or the witness n3. `images` is the image pool's share of the volume group."""

    def __init__(self, site: Site, number: int, images: int = 0) -> None:
        self.site, self.number, self.images, self.name = site, number, images, f"n{number}"
        self.installed = False
        spec = Spec(name=self.name, iso=site.iso, memory=1024 if images else 256, disks=[])
        super().__init__(spec, str(site.folder / self.name), str(site.folder.parent))

    def _command(self, line: int) -> list[str]:
        nic = f"vec0:transport=tap,ifname=port{self.number},mac=52:54:00:00:03:{self.number:02x}"
        disk = Path(self.folder, "disk")
        disk.touch()
        os.truncate(disk, 4 << 30)
        return ["nsenter", f"--net={self.site.network.namespace}", *super()._command(line), nic, f"ubd2={disk}"]

    def start(self) -> Host:
        super().start()
        # In small pieces: the console of user-mode Linux takes no more input once its buffer has overflowed.
        self.sh(BASE.format(number=self.number, shared=self.site.shared, top=TOP, program=PROGRAM or "",
                            mount_hostfs=MOUNT_HOSTFS))
        if not self.installed:
            self.sh(FIRST_BOOT + (FORMAT.format(images=self.images) if self.images else WITNESS))
        if self.images:
            self.sh(MOUNT.format(name=self.name))
        if self.site.timing == "lan":
            self.sh(HARDWARE_WATCHDOG)
        self.sh("udevadm control --exit")
        self.installed = bool(self.images)
        self.tell("exec /usr/lib/systemd/systemd --unit=bench.service --show-status=no")
        self._hear(rb"node-is-up", SECONDS)
        return self

    def sh(self, script: str) -> str:
        """The output of a script in which every command must succeed."""
        return str(self.run(f"set -e\n{script}", SECONDS)[1])

    def replace_disk(self) -> None:
        """As after a hardware swap; the node is off."""
        Path(self.folder, "disk").unlink()
        self.installed = False

    def power_off(self) -> None:
        self.tell("systemctl poweroff")
        until(f"{self.name} is off", lambda: not self.alive())
        self.stop()

    def boots(self) -> int:
        """How often the kernel has started. It starts again after a reset."""
        return Path(self.folder, "console.log").read_text(errors="replace").count("Checking that ptrace can change")

    def journal(self) -> str:
        """Of all boots."""
        return (self.site.shared / f"{self.name}.log").read_text(errors="replace")

    def problems(self) -> set[str]:
        return set(json.loads(self.sh("richtfest alerts list --json || :")))

    def protection(self) -> dict[str, Any]:
        """The guest's "ha" in `richtfest status`."""
        status = json.loads(self.run("richtfest status --json 2>/dev/null", SECONDS, check=False)[1])["guests"]
        return dict(next((guest.get("ha", {}) for guest in status["guests"] + status["elsewhere"]), {}))

    def bundle(self) -> dict[str, Any]:
        return dict(json.loads(self.sh("cat /var/lib/richtfest/cluster/bundle.json")))

    def cut_replication(self, cut: bool = True) -> None:
        for port in ("--sport", "--dport"):
            self.sh(f"iptables-legacy {'-A' if cut else '-D'} INPUT -p tcp {port} 7800:8055 -j DROP")

    def volume(self) -> str:
        return str(self.bundle()["guests"][GUEST]["ha"]["volume"])

    def barred_peer(self) -> bool:
        return f"fence-{self.volume()}" in self.sh("cibadmin --query --scope constraints")

    def replica(self) -> str:
        """DRBD's state, as in /proc/drbd."""
        return self.sh("cat /proc/drbd 2>/dev/null || :")

    def wait_replica(self, state: str, pause: float = 3) -> None:
        until(f"the replica on {self.name} is {state}", lambda: state in self.replica(), pause)

    def throttle_resync(self, throttle: bool = True) -> None:
        """Of the replicas that this node receives."""
        options = "common { disk { c-plan-ahead 0; resync-rate 100k; } }" if throttle else ""
        self.sh(f"echo 'global {{ usage-count no; }} {options}' >/etc/drbd.d/global_common.conf")
        if not throttle:
            self.sh(f"drbdadm adjust {self.volume()}")

    def halt_move(self, target: Host) -> None:
        """Begins a live move from this node, and stops its process once both replicas are primary."""
        self.sh(f"systemd-run -q -G -u move -p StandardOutput=truncate:/run/move.log richtfest guest move {GUEST} "
                f"{target.name}\nuntil grep -q ro:Primary/Primary /proc/drbd; do\n"
                "test -e /run/systemd/transient/move.service || { cat /run/move.log; exit 1; }; sleep 2; done\n"
                f"systemctl kill --kill-whom=main -s STOP richtfest-move-{GUEST}")

    def resume_move(self) -> str:
        """Lets that move run to its end, and returns its output."""
        return self.sh(f"systemctl kill -s CONT richtfest-move-{GUEST}\n"
                       "while test -e /run/systemd/transient/move.service; do sleep 5; done; cat /run/move.log")

    def start_fencer_without_cib(self) -> None:
        """As when the CIB manager starts slowly: Pacemaker's fencer gives up connecting to it, and runs on."""
        self.sh("""cat >/run/fenced <<'END'
#!/bin/sh
umount -l /usr/lib/pacemaker/pacemaker-fenced
CIB_file=/nonexistent exec /usr/lib/pacemaker/pacemaker-fenced
END
chmod 755 /run/fenced; mount --bind /run/fenced /usr/lib/pacemaker/pacemaker-fenced
kill -KILL $(pidof pacemaker-fenced); sleep 5
until stonith_admin --list-registered; do sleep 5; done""")

    def fencing(self) -> bool:
        return bool(self.sh("pidof corosync sbd pacemakerd || :"))

    def front(self) -> list[str]:
        """The parts of the front role that are active on this node."""
        return self.sh("systemctl is-active --quiet caddy && echo caddy; ip -o address show dev rf-vpn up | "
                       "grep -q 10.21.0.1/ && echo vpn; ip -o address | grep -q 10.22.0.30/ && echo address; :").split()

    def counted(self) -> list[tuple[int, int]]:
        """The writes that the guest has acknowledged on this node, as (boots so far, writes so far)."""
        return counter.acknowledged(self.site.shared / self.name / f"{GUEST}-console.log")

    def wait_writing(self) -> None:
        lines = len(self.counted())
        until(f"the guest writes on {self.name}", lambda: len(self.counted()) > lines + 2, 0.2)


class Site(contextlib.ExitStack):
    """The hosts on a bridge in a network namespace of their own. n1 has room for logical volumes; n2 has none.
    `ticks` is the guest's pause between writes."""

    def __init__(self, iso: str, folder: str, ticks: int = 18) -> None:
        super().__init__()
        self.iso, self.folder = iso, Path(folder).resolve()
        self.timing, self.switch_url = "standard", True
        self.shared = self.folder / "shared"
        self.shared.mkdir(parents=True)
        (self.shared / "cpu.jsonl").touch()
        (self.shared / "cpu.jsonl").chmod(0o666)  # for quick_qemu.py, which runs as libvirt-qemu
        self.image = counter.boot_sector(self.folder, ticks).ljust(1 << 20, b"\0")
        self.network, self.web = self.enter_context(Internet()), self.enter_context(Server())
        self.web.pages["/counter.raw"] = self.image
        self.network.expose(self.web.port)
        self.network.run("sh", "-ec", "ip link add lan type bridge; for n in 1 2 3; do "
                         "ip tuntap add port$n mode tap vnet_hdr; ip link set port$n master lan up; done")
        self.network.add_link("lan", "192.0.2.1")
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.shared / "key"], check=True)
        self.n1, self.n2, self.witness = Host(self, 1, 50), Host(self, 2, 100), Host(self, 3)
        for machine in (self.n1, self.n2, self.witness):
            self.callback(machine.stop)

    def isolate(self, machine: Host, isolated: bool = True) -> None:
        bridge = ["nomaster"] if isolated else ["master", "lan"]
        self.network.run("ip", "link", "set", f"port{machine.number}", *bridge)

    def switched_to(self) -> list[str]:
        """The nodes whose call of switch_url has succeeded."""
        return [call["node"] for call in self.web.reports.all()]

    def certificate(self, node: Host, authority: str) -> bytes | None:
        """What the node presents for the guest's public hostname, verified with that CA. None if it does not answer."""
        port = self.network.forward(f"192.0.2.{node.number}", 443)
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", port), 60) as plain:
            with ssl.create_default_context(cadata=authority).wrap_socket(plain, server_hostname=HOSTNAME) as secure:
                return secure.getpeercert(binary_form=True)
        return None

    def profile(self, node: Host) -> str:
        settings = (f"url: '{self.web.url('/counter.raw')}', sha256: '{hashlib.sha256(self.image).hexdigest()}', "
                    f"format: raw, health: running, host: {HOSTNAME}")
        lan = self.timing == "lan"
        nodes = ", ".join(f"{{id: n{n}, endpoint: 192.0.2.{n}{f', second_address: 192.168.99.{n}' * lan}}}"
                          for n in (1, 2))
        front = f"switch_url: '{self.web.url('/switch')}'" * self.switch_url
        return f"""richtfest: 1
node:
  id: {node.name}
  hostname: node.{node.name}.example
  admins: [{{name: ada, ssh_keys: [{ADMIN_KEY}]}}]
  reserve: {{memory: 512 MiB}}
network: {{uplink: {{address: 192.0.2.{node.number}/24, gateway: 192.0.2.254}}}}
storage: {{level: single}}
backup: {{repository: /run/lab/repository, test: never}}
cluster:
  id: n1
  nodes: [{nodes}]
  witness: {{endpoint: 192.0.2.3}}
  {"timing: lan" if lan else "fencing: softdog"}
  front: {{{front}}}
access: {{tls: own, vpn: {{endpoint: vpn.bench.example, peers: [{{name: laptop}}]}}}}
guests: [{{name: {GUEST}, recipe: image, memory: 128 MiB, disk: 1 GiB, ha: true, settings: {{{settings}}}}}]
"""

    def install(self, node: Host) -> None:
        node.start()
        node.sh("systemctl start multi-user.target")  # so that no run starts by itself
        node.put("/var/lib/richtfest/profile.yaml", self.profile(node))

    def join(self, node: Host, member: Host, *options: str) -> None:
        """As at first boot, on an installed node."""
        member.sh(f"richtfest cluster ticket {node.name} {' '.join(options)} >/run/lab/ticket")
        node.sh("cp /run/lab/ticket /var/lib/richtfest/cluster-ticket; systemctl start richtfest-apply.service\n"
                "systemctl start richtfest-cluster-sync.timer")

    def set_up_witness(self, member: Host) -> None:
        self.witness.sh("systemctl start ssh.service; cp /etc/ssh/ssh_host_ed25519_key.pub /run/lab/witness.pub")
        member.sh("mkdir -p /root/.ssh; sed 's/^/192.0.2.3 /' /run/lab/witness.pub >/root/.ssh/known_hosts\n"
                  "richtfest cluster witness --identity /run/lab/key")

    def found(self) -> None:
        """n1 with the guest, which is not protected yet. The guest never reads its seed, so that is backdated."""
        self.install(self.n1)
        self.n1.sh(f"RICHTFEST_KILL_AT=settle/{GUEST}:before richtfest apply --node || [ $? = 137 ]\n"
                   f"touch -d -1day /run/richtfest-seeds/{GUEST}.iso; richtfest apply --node\n"
                   "systemctl start richtfest-cluster-sync.timer")

    def complete(self) -> None:
        """Adds n2 and the witness; the nodes then replicate the guest by themselves."""
        self.install(self.n2)
        self.join(self.n2, self.n1)
        self.witness.start()
        self.set_up_witness(self.n1)

    def apply(self, node: Host) -> None:
        """Applies the profile after a change of this object's settings."""
        node.put("/run/profile.yaml", self.profile(node))
        node.sh("richtfest apply /run/profile.yaml")

    def change_timing(self, timing: str) -> None:
        """Restarts the stack on one node after the other, as their reboots would. The guest restarts once."""
        active, standby = self.protected(self.n1)
        self.timing = timing
        for node in (active, standby):
            node.sh(HARDWARE_WATCHDOG if timing == "lan" else "umount /sys/class/watchdog")
        self.apply(active)
        for node in (active, standby):
            node.sh("richtfest cluster sync")
        for node, other in ((standby, active), (active, standby)):
            node.sh("systemctl stop pacemaker; systemctl stop corosync; rm /run/richtfest-ha/started\n"
                    "richtfest cluster sync")
            other.sh("richtfest cluster sync")
            self.protected(other)

    def protected(self, asked: Host) -> tuple[Host, Host]:
        """Waits until the guest is protected and the bundle has followed. Returns (active, standby)."""
        asked.wait_replica("ds:UpToDate/UpToDate", 10)  # cheaper than `status`
        verdict = until("the guest is protected", lambda: (now := asked.protection()).get("protected") and now, 30)
        until("the placement follows", lambda: asked.bundle()["guests"][GUEST]["node"] == verdict["active"])
        active, standby = (self.n1, self.n2) if verdict["active"] == "n1" else (self.n2, self.n1)
        active.wait_writing()
        return active, standby

# SPDX-License-Identifier: GPL-3.0-or-later
"""Two nodes and a witness in user-mode Linux, with the ISO's systemd, libvirt, DRBD, Corosync, Pacemaker and SBD.

Debian's user-mode kernel has neither WireGuard nor nftables' inet family, so wg-quick makes VXLAN tunnels and nft
does nothing. QEMU takes minutes to start, so the guest is defined and converted, but guests/counter-agent.sh runs
in its place and `apply` is never run to its end."""

from __future__ import annotations

import contextlib
import hashlib
import json
import os
import re
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from richtfest_lab.benches.uml import UmlBench
from richtfest_lab.benches.workbench import PROGRAM
from richtfest_lab.errors import LabError
from richtfest_lab.vm.command_line import Spec

TOP = Path(__file__).resolve().parents[4]
GUEST = "counter"
SECONDS = 900
IMAGE = bytes(1 << 20)
ADMIN_KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAILM+rvN+ot98qgEN796jTiQfZfG1KaT0PtFDJ/XFSFti ops@bench"

BASE = r"""
set -e
modprobe -a ipv6 vxlan bridge tun loop dm-mod iptable_filter
ip link set lo up; ip link set vec0 name eth0; ip link set eth0 up; ip address add 192.0.2.{number}/24 dev eth0
mkdir -p /run/lab /run/tree
mount -t hostfs -o {shared} none /run/lab
mount -t hostfs -o ro,{top} none /run/tree
[ -z "{program}" ] || cp -r /run/tree/image/data/root/usr/lib/ocf /run/tree/image/data/root/usr/lib/systemd /usr/lib/
cat >/usr/bin/wg-quick <<'END'
#!/bin/sh -e
file=/etc/wireguard/$2.conf
own=$(sed -n 's/^ListenPort = 519//p' "$file") peer=$(sed -n 's/^Endpoint = //p' "$file")
ip link add "$2" type vxlan id "$(expr "$own" + "${{peer##*:519}}")" remote "${{peer%:*}}" dstport 4789
ip link set "$2" mtu 1420 up
ip address add $(sed -n 's/^PostUp = ip address add \(.*\) dev.*/\1/p' "$file") dev "$2"
END
rm -r /usr/lib/systemd/system-generators /usr/bin/qemu-system-i386
cd /usr/lib/systemd/system
rm -r multi-user.target.wants timers.target.wants
find sysinit.target.wants -type l ! -name '*journald*' ! -name '*tmpfiles-setup.service' ! -name '*udevd*' -delete
printf '[Service]\nType=oneshot\nExecStart=/bin/true\n' >richtfest-apply.service
agent=/usr/lib/ocf/resource.d/richtfest/guest
mv $agent $agent.real; install /run/tree/tests/lab/richtfest_lab/guests/counter-agent.sh $agent
cat >bench.service <<END
[Unit]
DefaultDependencies=no
Wants=multi-user.target dbus.service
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
systemctl enable --quiet richtfest-cluster-ssh.service richtfest-cluster-sync.timer
echo 'firewall_backend = "nftables"' >>/etc/libvirt/network.conf
sed -i 's/^devices {{/&\n types = [ "ubd", 16 ]/' /etc/lvm/lvm.conf
vgcreate -q rf_bench /dev/ubdc
lvcreate -q -y -n state -L 400M rf_bench; lvcreate -q -y -n images -l {images}%FREE rf_bench
mkfs.xfs -q /dev/rf_bench/state; mkfs.xfs -q /dev/rf_bench/images
mount /dev/rf_bench/state /mnt
mkdir -p /var/lib/richtfest
cp -a --parents /etc /var/lib/richtfest /var/lib/pacemaker /var/lib/libvirt /var/cache/libvirt /mnt
umount /mnt
"""
MOUNT = r"""
vgchange -q -a y --config 'devices {{ types = [ "ubd", 16 ] }}'
mount /dev/rf_bench/state /mnt
for path in /etc /var/lib/richtfest /var/lib/pacemaker /var/lib/libvirt /var/cache/libvirt; do
    mount --bind /mnt$path $path
done
mount /dev/rf_bench/images /var/lib/libvirt/images
mkdir -p /var/log/libvirt/qemu /run/lab/{name}; mount --bind /run/lab/{name} /var/log/libvirt/qemu
printf '#!/bin/sh\n[ "$1" != list ] || cat /etc/nftables.conf /etc/nftables.d/* 2>/dev/null || :\n' >/usr/sbin/nft
printf '#!/bin/sh\n' >/usr/sbin/tc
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
        return [*self.site.enter, *super()._command(line), nic, f"ubd2={disk}"]

    def start(self) -> Host:
        super().start()
        # In small pieces: the console of user-mode Linux takes no more input once its buffer has overflowed.
        self.sh(BASE.format(number=self.number, shared=self.site.shared, top=TOP, program=PROGRAM or ""))
        if not self.installed:
            self.sh(FIRST_BOOT + (FORMAT.format(images=self.images) if self.images else WITNESS))
        if self.images:
            self.sh(MOUNT.format(name=self.name))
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

    def was_reset(self) -> bool:
        """After a reset the kernel has ended, or has started again without systemd."""
        with contextlib.suppress(LabError):
            return bool(self.run("test -d /run/systemd/system", 60, check=False)[0])
        return True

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

    def promote_both(self) -> None:
        """As in the middle of a live move. The timer is stopped, because `cluster sync` would end that state."""
        disk = f"disk-{self.volume()}"
        self.sh("systemctl stop richtfest-cluster-sync.timer richtfest-cluster-sync.service\n"
                f"crm_resource -r {disk} --meta -i {disk}-meta-promoted-max -p promoted-max -v 2")
        until("both replicas are primary", lambda: "ro:Primary/Primary" in self.sh("cat /proc/drbd"))

    def counted(self) -> list[tuple[int, int]]:
        """The writes that the guest has acknowledged on this node, as (boots so far, writes so far)."""
        log = self.site.shared / self.name / f"{GUEST}-console.log"
        text = log.read_text(errors="replace") if log.exists() else ""
        return [(int(boots, 16), int(writes, 16)) for boots, writes in re.findall(r"(\w{4}) (\w{4})\n", text)]

    def wait_writing(self) -> None:
        lines = len(self.counted())
        until(f"the guest writes on {self.name}", lambda: len(self.counted()) > lines + 2, 0.2)


class Site:
    """The hosts on a bridge in a network namespace of their own. n1 has room for logical volumes; n2 has none."""

    def __init__(self, iso: str, folder: str) -> None:
        self.iso, self.folder = iso, Path(folder).resolve()
        self.shared = self.folder / "shared"
        self.shared.mkdir(parents=True)
        self.switch = subprocess.Popen(["unshare", "--net", "sh", "-c", "echo; exec cat"], stdin=subprocess.PIPE,
                                       stdout=subprocess.PIPE)
        assert self.switch.stdout and self.switch.stdout.readline()
        self.enter = ["nsenter", f"--net=/proc/{self.switch.pid}/ns/net"]
        self.cable("ip link add lan type bridge; ip address add 192.0.2.254/24 dev lan; ip link set lan up\n"
                   "for n in 1 2 3; do ip tuntap add port$n mode tap vnet_hdr; ip link set port$n master lan up; done")
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.shared / "key"], check=True)
        (self.shared / "counter.raw").write_bytes(IMAGE)
        self.n1, self.n2, self.witness = Host(self, 1, 50), Host(self, 2, 100), Host(self, 3)

    def stop(self) -> None:
        for machine in (self.n1, self.n2, self.witness):
            machine.stop()
        self.switch.communicate()

    def cable(self, script: str) -> None:
        subprocess.run([*self.enter, "sh", "-ec", script], check=True)

    def isolate(self, machine: Host, isolated: bool = True) -> None:
        self.cable(f"ip link set port{machine.number} {'nomaster' if isolated else 'master lan'}")

    def profile(self, node: Host) -> str:
        digest = hashlib.sha256(IMAGE).hexdigest()
        settings = (f"url: 'http://192.0.2.3:8000/counter.raw', sha256: '{digest}', format: raw, "
                    "health: running")
        return f"""richtfest: 1
node:
  id: {node.name}
  hostname: node.{node.name}.example
  admins: [{{name: ada, ssh_keys: [{ADMIN_KEY}]}}]
  reserve: {{memory: 512 MiB}}
network: {{uplink: {{address: 192.0.2.{node.number}/24, gateway: 192.0.2.254}}}}
storage: {{level: single}}
cluster:
  id: n1
  nodes: [{{id: n1, endpoint: 192.0.2.1}}, {{id: n2, endpoint: 192.0.2.2}}]
  witness: {{endpoint: 192.0.2.3}}
  fencing: softdog
  experimental_ha: true
guests: [{{name: {GUEST}, recipe: image, memory: 128 MiB, disk: 1 GiB, ha: true, settings: {{{settings}}}}}]
"""

    def install(self, node: Host) -> None:
        node.start()
        node.put("/var/lib/richtfest/profile.yaml", self.profile(node))

    def join(self, node: Host, member: Host, *options: str) -> None:
        self.install(node)
        member.sh(f"richtfest cluster ticket {node.name} {' '.join(options)} >/run/lab/ticket")
        node.sh("richtfest cluster join /run/lab/ticket; richtfest apply --node")

    def set_up_witness(self, member: Host) -> None:
        member.sh("mkdir -p /root/.ssh; ssh-keyscan 192.0.2.3 >/root/.ssh/known_hosts\n"
                  "richtfest cluster witness --identity /run/lab/key")

    def found(self) -> None:
        """n1 with the guest, which is not protected yet."""
        self.witness.start()
        self.witness.sh("systemd-run -q python3 -m http.server -d /run/lab 8000")
        self.install(self.n1)
        self.n1.sh(f"RICHTFEST_KILL_AT=start/{GUEST}:before richtfest apply --node || [ $? = 137 ]\n"
                   f"echo {{}} >/var/lib/richtfest/guests/{GUEST}/settled.json; virsh detach-disk {GUEST} vdb --config")

    def replicate(self) -> None:
        until("the guest is converted", lambda: "not protected yet" not in self.n1.sh("richtfest ha apply"), 10)

    def protected(self, asked: Host) -> tuple[Host, Host]:
        """Waits until the guest is protected and the bundle has followed. Returns (active, standby)."""
        verdict = until("the guest is protected", lambda: (now := asked.protection()).get("protected") and now, 10)
        until("the placement follows", lambda: asked.bundle()["guests"][GUEST]["node"] == verdict["active"])
        return (self.n1, self.n2) if verdict["active"] == "n1" else (self.n2, self.n1)

# SPDX-License-Identifier: GPL-3.0-or-later
"""A rented server as a provider delivers it.

The public NIC gets no DHCP lease and needs a /32 address with an on-link gateway. The private NIC gets a lease that
names a router, which forwards nothing. The first of two disks holds a bootable Debian that accepts root's SSH key.
"""

import contextlib
import json
import os
import pathlib
import socket
import subprocess
import threading
from collections.abc import Callable, Iterator

from richtfest_lab import host
from richtfest_lab.errors import LabError
from richtfest_lab.inputs.iso import extract
from richtfest_lab.inputs.keys import Key
from richtfest_lab.nodes.node import COCKPIT, SSH
from richtfest_lab.vm.command_line import Spec, nic_mac
from richtfest_lab.vm.disks import Disk
from richtfest_lab.vm.machine import forwards

ADDRESS = "10.0.2.77"
GATEWAY = NAMESERVER = "10.0.2.2"  # the host's loopback, so httpd.Server.url() works
PRIVATE_NETWORK = "192.168.77.0/24"
PUBLIC_MAC, PRIVATE_MAC = nic_mac(0), nic_mac(1)
OS_DISK_SERIAL = "RF-D0"

PUBLIC_CONFIG = f"""[Match]
MACAddress={PUBLIC_MAC}
[Network]
Address={ADDRESS}/32
[Route]
Gateway={GATEWAY}
GatewayOnLink=yes
"""
PRIVATE_CONFIG = f"[Match]\nMACAddress={PRIVATE_MAC}\n[Network]\nDHCP=ipv4\n"
ARP, IPV4 = b"\x08\x06", b"\x08\x00"


def is_dhcp(frame: bytes) -> bool:
    """Whether an Ethernet frame is addressed to a DHCP server."""
    return frame[12:14] == IPV4 and frame[23] == socket.IPPROTO_UDP and frame[36:38] == (67).to_bytes(2, "big")


def public_allows(frame: bytes) -> bool:
    """The public network carries ARP and traffic from the assigned address to the lab."""
    to_lab = frame[12:14] == IPV4 and frame[26:34] == socket.inet_aton(ADDRESS) + socket.inet_aton(GATEWAY)
    return frame[12:14] == ARP or (to_lab and not is_dhcp(frame))


def private_allows(frame: bytes) -> bool:
    """The private network carries ARP and DHCP only."""
    return frame[12:14] == ARP or is_dhcp(frame)


def relay(outlet: socket.socket, inlet: socket.socket, allows: Callable[[bytes], bool]) -> None:
    """Returns the allowed frames to QEMU, across power cycles, until the listeners are shut down."""
    while True:
        try:
            source, target = outlet.accept()[0], inlet.accept()[0]
        except OSError:
            return
        with source, target, source.makefile("rb") as frames, contextlib.suppress(ConnectionError):
            target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while length := frames.read(4):
                frame = frames.read(int.from_bytes(length, "big"))
                if allows(frame):
                    target.sendall(length + frame)


@contextlib.contextmanager
def filtered_nic(number: int, options: str, allows: Callable[[bytes], bool]) -> Iterator[list[str]]:
    """QEMU arguments for a NIC with an egress filter. QEMU has no option to disable its DHCP server."""
    net = f"net{number}"
    with socket.create_server(("127.0.0.1", 0)) as outlet, socket.create_server(("127.0.0.1", 0)) as inlet:
        threading.Thread(target=relay, args=(outlet, inlet, allows), daemon=True).start()
        arguments = ["-netdev", f"user,id={net},ipv4=on,ipv6=off,{options}"]
        arguments += ["-device", f"virtio-net-pci,id=nic{number},netdev={net},mac={nic_mac(number)},romfile="]
        for name, end in (("out", outlet), ("in", inlet)):
            arguments += ["-chardev", f"socket,id={net}{name},host=127.0.0.1,port={end.getsockname()[1]},nodelay=on"]
        redirector = f"filter-redirector,id={net}filter,netdev={net},queue=rx,outdev={net}out,indev={net}in"
        try:
            yield [*arguments, "-object", redirector]
        finally:
            outlet.shutdown(socket.SHUT_RDWR)


def write_files(image: str, files: dict[str, tuple[int, str]], folder: str) -> None:
    """Writes {path: (mode, text)} into the image's largest partition, without mounting it."""
    table = json.loads(subprocess.check_output(["/sbin/sfdisk", "--json", image]))["partitiontable"]
    root = f"{image}?offset={max(table['partitions'], key=lambda part: part['size'])['start'] * 512}"
    for path, (mode, text) in files.items():
        pathlib.Path(folder, "content").write_text(text, encoding="utf-8")
        directory, name = os.path.split(path)
        script = f"cd {directory}\nrm {name}\nwrite content {name}\nsif {name} mode 0100{mode:o}\ncat {path}\n"
        command = ["/sbin/debugfs", "-w", "-f", "-", root]
        done = subprocess.run(command, input=script, cwd=folder, capture_output=True, text=True, check=True)
        if text not in done.stdout:  # debugfs exits with 0 after errors
            raise LabError(f"cannot write {path} into {image}: {done.stderr}")


def os_disk(folder: str, iso: str, key: Key) -> Disk:
    """A disk with the provider's OS, made from the ISO's Debian base image."""
    manifest = json.loads(pathlib.Path(extract(iso, "/richtfest/manifest.json", folder)).read_bytes())
    base = extract(iso, next(row["path"] for row in manifest["payloads"] if "/base-" in row["path"]), folder)
    disk = Disk("d0", serial=OS_DISK_SERIAL, path=os.path.join(folder, "d0.img"))
    subprocess.run([host.need("qemu-img", "qemu-utils"), "convert", "-O", "raw", base, disk.path], check=True)
    os.unlink(base)
    os.truncate(disk.path, disk.size)
    subprocess.run(["/sbin/sfdisk", "--relocate", "gpt-bak-std", disk.path], check=True, capture_output=True)
    sshd = "PermitRootLogin prohibit-password\nAuthorizedKeysFile /etc/ssh/provider_keys\n"
    files = {
        "/etc/hostname": (0o644, "provider-os\n"),
        "/etc/cloud/cloud-init.disabled": (0o644, "disabled\n"),
        "/etc/systemd/system/richtfest-begin-again.service": (0o644, ""),  # masked, or it deletes the host key
        "/etc/resolv.conf": (0o644, f"nameserver {NAMESERVER}\n"),
        "/etc/systemd/network/10-public.network": (0o644, PUBLIC_CONFIG),
        "/etc/systemd/network/10-private.network": (0o644, PRIVATE_CONFIG),
        "/etc/ssh/sshd_config.d/00-provider.conf": (0o644, sshd),
        "/etc/ssh/provider_keys": (0o644, f"{key.public}\n"),
        "/etc/ssh/ssh_host_ed25519_key": (0o600, pathlib.Path(Key(folder, "host_key").path).read_text("ascii")),
    }
    write_files(disk.path, files, folder)
    return disk


@contextlib.contextmanager
def server(folder: str, iso: str, key: Key, ports: tuple[int, ...] = (SSH, COCKPIT)) -> Iterator[Spec]:
    """The server's Spec, to be adjusted and started inside the context. `iso` supplies the OS and is not attached."""
    os.makedirs(folder, exist_ok=True)
    disks = [os_disk(folder, iso, key), Disk("d1")]
    forwarded = forwards(*ports)
    rules = "".join(f",hostfwd=tcp:127.0.0.1:{here}-:{there}" for there, here in forwarded.items())
    with (
        filtered_nic(0, f"dhcpstart={ADDRESS}{rules}", public_allows) as public,  # dhcpstart: the forwards' target
        filtered_nic(1, f"net={PRIVATE_NETWORK}", private_allows) as private,
    ):
        # The private NIC comes first on the bus, so choosing the first NIC is wrong.
        yield Spec("server", "bios", memory=2048, disks=disks, forwards=forwarded, nics=0, extra=private + public)

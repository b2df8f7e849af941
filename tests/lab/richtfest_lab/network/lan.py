# SPDX-License-Identifier: GPL-3.0-or-later
"""The guests' network without a node: a QEMU without a processor is the cable that all guests hang on, and forwards their ports to this
host; a thread is the gateway, which knows names as a node does. None of it needs a privilege, and no guest gets out of it."""

import contextlib
import ipaddress
import os
import signal
import socket
import struct
import threading
import time

from richtfest_lab import host
from richtfest_lab.errors import LabError
from richtfest_lab.network.gate import Gate
from richtfest_lab.network.neighbour import NEIGHBOUR_MAC, Neighbour, question
from richtfest_lab.vm.machine import free_port, launch_command
from richtfest_lab.vm.qmp import Qmp

PLUGS = 6  # guests that it has room for
BROADCAST = b"\xff" * 6
TELLS_OF_LISTENING = (10, 0)
START_SECONDS = 60
ZONE_SECONDS = 4  # what the directory may take to answer a question about its zone


class Gateway(Neighbour):
    """The node's place in the network: names of guests by itself, zones from the guest that serves them."""

    def __init__(self, address):
        super().__init__(address=address)
        self.knows_time = True
        self.zones = {}  # zone to the port of this host that its DNS server is at (TCP)

    def _take(self, frame, peer):
        """The cable brings what is others' too. Each question has a thread: a zone's guest may take its time, or be away, and meanwhile
        nobody else must find that there is no gateway."""
        if frame[:6] in (BROADCAST, NEIGHBOUR_MAC):
            threading.Thread(target=self._reply, args=(frame, peer), daemon=True).start()

    def _reply(self, frame, peer):
        with contextlib.suppress(OSError):  # the lab may have ended meanwhile
            super()._take(frame, peer)

    def _service(self, port, body):
        asked = question(body) if port == 53 else None
        zone = asked and next((zone for zone in self.zones if asked[0] == zone or asked[0].endswith("." + zone)), None)
        return ask_zone(self.zones[zone], body) if zone else super()._service(port, body)


def ask_zone(port, query):
    """A DNS server's answer, or None. By TCP: a network that lets nobody out (restrict=on) drops a guest's datagrams to a forwarded port."""
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=ZONE_SECONDS) as client, client.makefile("rb") as stream:
            client.sendall(struct.pack(">H", len(query)) + query)
            return stream.read(int.from_bytes(stream.read(2), "big")) or None
    except OSError:
        return None


class Lan:
    """`with Lan(folder, "10.20.0.0/24") as lan:`; then lan.plug(number) for each machine, and lan.forward(address, port)."""

    def __init__(self, folder, subnet):
        self.folder = os.path.abspath(folder)
        self.subnet = ipaddress.ip_network(subnet)
        self.gateway, self._gate = Gateway(str(self.subnet[1])), Gate()
        self._process = self._qmp = None
        self._plugs = {}  # a card's address to its plug's socket
        self._ports = {}

    def __enter__(self):
        os.makedirs(self.folder, exist_ok=True)
        self.gateway.__enter__()
        self._gate.__enter__()
        for name in os.listdir(self.folder):
            if name.endswith(".sock"):
                os.unlink(os.path.join(self.folder, name))
        self._process = launch_command(self._arguments(), self.folder)
        self._qmp = Qmp(os.path.join(self.folder, "qmp.sock"), alive=lambda: self._process.poll() is None)
        self._wait_listening()
        return self

    def _wait_listening(self):
        """QEMU (10.0) dies of a frame that it has for a socket at which it does not listen yet. Older ones do not say whether they do."""
        if host.qemu_version(host.qemu()) < TELLS_OF_LISTENING:
            return
        deadline = time.monotonic() + START_SECONDS
        while self._qmp.monitor("info network").count("listening") < PLUGS:
            if time.monotonic() > deadline:
                raise LabError(f"the lab's network does not come up in {START_SECONDS} s")
            time.sleep(0.05)

    def __exit__(self, *_):
        self.gateway.__exit__()
        if self._process.poll() is None:
            self._process.send_signal(signal.SIGKILL)
        self._process.wait()
        self._gate.__exit__()
        self._qmp.close()

    def _arguments(self):
        """A hub with the gate to QEMU's user network (which is what forwards ports), the gateway, and a socket for each guest. Addresses of the user
        network's own are at the subnet's end, where no guest is. The machine must run, be it without a processor: a stopped one carries
        no frames."""
        own = f"host={self.subnet[-2]},dns={self.subnet[-3]},dhcpstart={self.subnet[-4]}"
        command = [*host.qemu(), "-machine", "none", "-nodefaults", "-display", "none"]
        command += ["-qmp", "unix:qmp.sock,server=on,wait=off", "-netdev", f"user,id=user,net={self.subnet},{own},restrict=on"]
        command += self.gateway.cable() + self._gate.cables()
        command += ["-netdev", "hubport,id=user-hub,hubid=1,netdev=user", "-netdev", "hubport,id=ports-hub,hubid=1,netdev=ports"]
        cables = ["guests", "neighbour"]
        for number in range(PLUGS):
            command += ["-netdev", f"stream,id=plug{number},server=on,addr.type=unix,addr.path=plug{number}.sock"]
            cables.append(f"plug{number}")
        for number, cable in enumerate(cables):
            command += ["-netdev", f"hubport,id=hub{number},hubid=0,netdev={cable}"]
        return command

    def plug(self, mac, folder):
        """A machine's network card at this network, as QEMU's arguments where it is started in that folder. A card that was there before
        gets its own plug again."""
        if mac not in self._plugs and len(self._plugs) == PLUGS:
            raise LabError(f"the lab's network has room for {PLUGS} guests")
        plug = self._plugs.setdefault(mac, f"plug{len(self._plugs)}.sock")
        path = os.path.relpath(os.path.join(self.folder, plug), folder)  # because a socket's address holds 107 bytes only
        return ["-netdev", f"stream,id=lan,server=off,addr.type=unix,addr.path={path}",
                "-device", f"virtio-net-pci,id=nic-lan,netdev=lan,mac={mac},romfile="]

    def forward(self, address, port, protocol="tcp"):
        """Where a guest's port is on this host's loopback."""
        key = address, port, protocol
        if key not in self._ports:
            here = free_port()
            said = self._qmp.monitor(f"hostfwd_add user {protocol}:127.0.0.1:{here}-{address}:{port}")
            if said.strip():
                raise LabError(f"forwarding {address} {port}: {said.strip()}")
            self._ports[key] = here
        return self._ports[key]

    def serves(self, zone, address):
        """Names below the zone are asked of the guest with that address from now on."""
        self.gateway.zones[zone.lower()] = self.forward(address, 53)

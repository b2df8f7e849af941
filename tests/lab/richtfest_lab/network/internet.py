# SPDX-License-Identifier: GPL-3.0-or-later
"""A router in a private network namespace. Each server gets its own subnet, so servers share no layer 2.

The namespace has no link to this host: relays carry the few TCP connections that a test needs. Requires root.
"""

import concurrent.futures
import contextlib
import ctypes
import ipaddress
import os
import socket
import subprocess
import threading

from richtfest_lab import host
from richtfest_lab.errors import LabError, LabMissing
from richtfest_lab.network.httpd import GUEST_SEES

CLONE_NEWNET = 0x40000000
LOOPBACK = "127.0.0.1"


def gateway_of(address):
    """The router's address in a server's /24."""
    return str(ipaddress.ip_network(f"{address}/24", strict=False)[254])


def copy_stream(source, target):
    with contextlib.suppress(OSError):
        while data := source.recv(1 << 16):
            target.sendall(data)
    with contextlib.suppress(OSError):
        target.shutdown(socket.SHUT_WR)


def relay_connection(client, new_socket, destination):
    with client, new_socket() as server:
        if server.connect_ex(destination):
            return
        upstream = threading.Thread(target=copy_stream, args=(client, server), daemon=True)
        upstream.start()
        copy_stream(server, client)
        upstream.join()


def relay(listener, new_socket, destination):
    """Forwards connections until the listener is shut down."""
    with listener, contextlib.suppress(OSError):
        while True:
            arguments = (listener.accept()[0], new_socket, destination)
            threading.Thread(target=relay_connection, args=arguments, daemon=True).start()


def enter_new_namespace():
    """Moves the calling thread there and returns a descriptor of the namespace."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNET):
        raise LabMissing(f"cannot create a network namespace (needs root): {os.strerror(ctypes.get_errno())}")
    return os.open("/proc/thread-self/ns/net", os.O_RDONLY)


class Internet:
    """A context manager. The namespace ends with the last process in it."""

    def __enter__(self):
        self._listeners = []
        self._inside = concurrent.futures.ThreadPoolExecutor(1)  # its only thread lives in the namespace
        self._descriptor = self._inside.submit(enter_new_namespace).result()
        self.namespace = f"/proc/{os.getpid()}/fd/{self._descriptor}"
        self.run("ip", "link", "set", "lo", "up")
        self.run("ip", "address", "add", f"{GUEST_SEES}/32", "dev", "lo")
        self.run("sysctl", "-qw", "net.ipv4.ip_forward=1")
        return self

    def __exit__(self, *_):
        for listener in self._listeners:
            listener.shutdown(socket.SHUT_RDWR)
        self._inside.shutdown()
        os.close(self._descriptor)

    def run(self, *command):
        """Runs a command on the router and returns its output."""
        argv = [host.need("nsenter", "util-linux"), f"--net={self.namespace}", *command]
        done = subprocess.run(argv, capture_output=True, text=True, check=False)
        if done.returncode:
            raise LabError(f"{' '.join(command)}: {done.stderr.strip()}")
        return done.stdout

    def add_link(self, device, address):
        """Makes an existing device the router's port for the server with this address."""
        self.run("ip", "address", "add", f"{gateway_of(address)}/24", "dev", device)
        self.run("ip", "link", "set", device, "up")

    def add_tap(self, device, address):
        """A port for a QEMU server; see Spec.tap."""
        self.run("ip", "tuntap", "add", device, "mode", "tap")
        self.add_link(device, address)

    def forward(self, address, port):
        """Returns a port of this host's loopback that leads to a server's port."""
        return self._relay(socket.socket(), (LOOPBACK, 0), self._socket_inside, (address, port))

    def expose(self, port):
        """Lets the servers reach a port of this host's loopback at GUEST_SEES."""
        self._relay(self._socket_inside(), (GUEST_SEES, port), socket.socket, (LOOPBACK, port))

    def isolate(self, address):
        """Silently drops a server's traffic to and from other servers. The relays still reach it."""
        self.run("nft", "add table ip cut; add chain ip cut forward { type filter hook forward priority 0; }; "
                        f"add rule ip cut forward ip saddr {address} drop; "
                        f"add rule ip cut forward ip daddr {address} drop")

    def reconnect(self):
        """Ends all isolation."""
        self.run("nft", "flush ruleset")

    def _socket_inside(self):
        return self._inside.submit(socket.socket).result()

    def _relay(self, listener, place, new_socket, destination):
        listener.bind(place)
        listener.listen()
        self._listeners.append(listener)
        threading.Thread(target=relay, args=(listener, new_socket, destination), daemon=True).start()
        return listener.getsockname()[1]

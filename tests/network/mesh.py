# SPDX-License-Identifier: GPL-3.0-or-later
"""Two cluster nodes in namespaces, in different subnets, with the generated WireGuard, BIRD and nftables files."""

import base64
import contextlib
import os
import shutil
import subprocess
import sys
import time

from house import BRIDGE, BY_HAND, GOLDEN, GUESTS, NODE, NODE_VPN, PEER, House, house_ports, missing, run

ENDPOINTS = {"n1": "192.0.2.1", "n2": "198.51.100.2"}
MESH = {"n1": "10.22.0.1", "n2": "10.22.0.2"}
FRONT = "10.22.0.30"
HOMES = {"dc1": "n1", "crm": "n2", "ts1": "n1", "shop": "n2"}
PROXY_USER = "nobody"  # stands for the node's user "caddy"
ECHO_SERVER = """
import socket, sys
with socket.create_server(("", int(sys.argv[1]))) as listener:
    print("ready", flush=True)
    client, _ = listener.accept()
    while data := client.recv(65536):
        client.sendall(data)
"""
# For each line of standard input, it sends more than one full-sized packet and reports whether all came back.
ECHO_CLIENT = """
import socket, sys
connection = socket.create_connection((sys.argv[1], int(sys.argv[2])), 60)
for _ in sys.stdin:
    connection.sendall(b"x" * 20000)
    print(len(connection.makefile("rb").read(20000)), flush=True)
"""


def why_not():
    tools = [tool for tool in ("bird", "wg-quick", "wireguard-go") if not shutil.which(tool)]
    return f"not installed: {', '.join(tools)} (make test installs them)" if tools else missing()


def wait_for(condition, what):
    deadline = time.monotonic() + 120
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(0.1)


class Mesh(House):
    """n1 holds the front role. "world" is the router between the nodes."""

    def __init__(self, prefix, folder):
        super().__init__(prefix)
        self.folder = folder
        self.homes = dict(HOMES)

    def at(self, name, *words, **options):
        return run("ip", "netns", "exec", self.space(name), *words, **options)

    def spawn(self, name, *words):
        process = subprocess.Popen(["ip", "netns", "exec", self.space(name), *map(str, words)], text=True,
                                   stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.servers.append(process)
        return process

    def build(self):
        self.add("world")
        self.at("world", "sysctl", "-qw", "net.ipv4.ip_forward=1")
        for number, name in enumerate(ENDPOINTS, 1):
            self.add_node(name, number)
        for guest, (port, mac) in house_ports().items():
            self.add_guest(self.homes[guest], guest, port, GUESTS[guest], mac)
            self.host_route(self.homes[guest], "add", guest)
        self.add_guest("n2", BY_HAND[0], BY_HAND[3], "10.20.0.133", BY_HAND[2])  # in n2's DHCP pool
        self.node = self.space("n1")
        self.wire("peer", "rf-vpn", PEER, gateway=NODE_VPN, node_address=NODE_VPN)
        self.at("n1", "ip", "address", "add", f"{FRONT}/32", "dev", "lo")
        for space in self.spaces:
            self.serve(space)
        for guest in GUESTS:
            self.wait_route(guest)
        wait_for(lambda: "rfm-" in self.route("n2", FRONT) and "rfm-" in self.route("n2", PEER), "the front's routes")

    def add_node(self, name, number):
        gateway = ENDPOINTS[name].rpartition(".")[0] + ".254"
        self.node = self.space("world")
        self.wire(name, f"to-{name}", ENDPOINTS[name], gateway=gateway, node_address=gateway)
        self.node = self.space(name)
        self.at(name, "ip", "link", "add", BRIDGE, "address", "52:54:00:00:00:01", "up", "type", "bridge")
        self.at(name, "ip", "address", "add", f"{NODE}/24", "dev", BRIDGE)
        self.at(name, "ip", "address", "add", f"{MESH[name]}/32", "dev", "lo")
        self.sysctl()
        self.at(name, "sysctl", "-qw", f"net.ipv4.conf.{BRIDGE}.proxy_arp=1")
        routing = self.load_files(name, number)
        self.start_tunnel(name, number)
        self.spawn(name, "bird", "-f", "-c", routing, "-s", self.folder / f"{name}.ctl")

    def load_files(self, name, number):
        """Loads the node's firewall, and returns its BIRD file."""
        for rules in ("cluster-nftables.conf", f"cluster-{name}-guests.nft"):
            path = self.folder / rules
            path.write_text((GOLDEN / rules).read_text().replace('"caddy"', f'"{PROXY_USER}"'))
            self.at(name, "nft", "-f", path)
        return GOLDEN / f"cluster-n{number}-bird.conf"

    def start_tunnel(self, name, number):
        """wg-quick falls back to wireguard-go, which needs a socket directory of its own and ends with its device."""
        key, settings = self.folder / f"{name}.key", self.folder / f"rfm-{3 - number}.conf"
        key.write_bytes(base64.b64encode(bytes([8 * number]) * 32))
        text = (GOLDEN / f"cluster-{name}-tunnel.conf").read_text()
        settings.write_text(text.replace("/var/lib/richtfest/cluster/mesh.key", str(key)))
        script = 'mount -t tmpfs run /run && wg-quick up "$0" >"$0.log" 2>&1 || { cat "$0.log" >&2; exit 1; }'
        self.at(name, "sh", "-c", script, settings)

    def add_guest(self, node, name, port, address, mac):
        self.node = self.space(node)
        self.wire(name, port, address, mac, NODE)
        self.attach(port)

    def host_route(self, node, verb, guest):
        """What richtfest-routes.service does when a guest starts or stops."""
        self.at(node, "ip", "route", verb, f"{GUESTS[guest]}/32", "dev", BRIDGE, "metric", "7")

    def route(self, node, address):
        return self.at(node, "ip", "route", "get", address, check=False).stdout

    def wait_route(self, guest):
        for node in ENDPOINTS:
            device = BRIDGE if node == self.homes[guest] else "rfm-"
            wait_for(lambda: device in self.route(node, GUESTS[guest]), f"the route to {guest} on {node}")  # noqa: B023

    def move(self, guest):
        """Plugs the guest into the other node. Its sockets and ARP cache stay, as in a live migration."""
        source, port = self.homes[guest], house_ports()[guest][0]
        target = self.homes[guest] = "n2" if source == "n1" else "n1"
        self.host_route(source, "del", guest)
        self.at(source, "ip", "link", "set", port, "netns", self.space(target))
        self.node = self.space(target)
        self.attach(port)
        self.at(target, "ip", "link", "set", port, "up")
        self.host_route(target, "add", guest)
        self.wait_route(guest)

    def stream(self, client, guest, port, user="root"):
        """Opens a TCP connection. Returns a function that says whether data still passes over it."""
        server = self.spawn(guest, sys.executable, "-c", ECHO_SERVER, port)
        assert server.stdout.readline() == "ready\n"
        process = self.spawn(client, "setpriv", f"--reuid={user}", "/usr/bin/python3", "-c", ECHO_CLIENT,
                             GUESTS[guest], port)

        def passes():
            with contextlib.suppress(BrokenPipeError):
                os.write(process.stdin.fileno(), b"\n")
            return process.stdout.readline() == "20000\n"

        return passes

    def __exit__(self, *why):
        for number, name in enumerate(ENDPOINTS, 1):
            self.at(name, "ip", "link", "delete", f"rfm-{3 - number}", check=False)
        super().__exit__(*why)

# SPDX-License-Identifier: GPL-3.0-or-later
"""A rented server, or a pair of them, with public guests. The rules and addresses come from the program's code."""

import concurrent.futures
import contextlib
import ctypes
import json
import os
import pathlib
import re
import select
import shlex
import shutil
import socket
import subprocess
import threading
from collections.abc import Iterable
from typing import Any

from house import BRIDGE, GUESTS, NODE, NODE_VPN, PEER, TOP, House, house_ports, missing, run
from mesh import ENDPOINTS, FRONT, Mesh, wait_for

LIBRARY = TOP / os.environ.get("BUILD", "build") / "librichtfest.a"
ADDRESS, ADDRESS6, UPLINK_MAC = "203.0.113.10", "2001:db8:1::2", "52:54:00:12:34:56"
CLIENT, VENDOR, CLIENT6 = "198.18.0.9", "198.18.0.77", "2001:db8:9::9"
NAS, LINK = "192.168.40.50", "192.168.40.11"
KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIEXAMPLE/REPLACE/THIS/BY/YOUR/OWN/PUBLIC/KEY"
ANSWER_SECONDS, SILENCE_SECONDS = 30, 1.2
Call = tuple[str, str, int]


def why_not() -> str | None:
    tools = [tool for tool in ("conntrack", "arping") if not shutil.which(tool)]
    if tools or not LIBRARY.exists():
        return f"not there: {', '.join(tools) or LIBRARY} (make test provides it)"
    return missing()


def build_render(folder: pathlib.Path) -> pathlib.Path:
    words = run("make", "-s", "-C", TOP, "--eval=flags: ; @echo $(CC) $(STANDARD) $(CPPFLAGS) $(LIBS)", "flags").stdout
    compiler, *flags = shlex.split(words)
    subprocess.run([compiler, "-o", folder / "render", "tests/network/render.c", LIBRARY, *flags], cwd=TOP, check=True)
    return folder / "render"


def profile(guests: dict[str, dict], **sections: Any) -> str:
    """With the guests of house.py, which get these further keys."""
    listed = [{"name": name, "recipe": "debian", "address": at, **guests.get(name, {})} for name, at in GUESTS.items()]
    return json.dumps({"richtfest": 1, "storage": {"level": "raid1"}, "access": {"vpn": {"peers": ["laptop"]}},
                       "node": {"id": "musterkunde-n1", "hostname": "n1.musterkunde.example",
                                "admins": [{"name": "anna", "ssh_keys": [KEY]}]}, "guests": listed, **sections})


class Server(threading.Thread):
    """Answers "NAME:PORT sees CLIENT", for UDP with the client's port. A TCP connection then echoes."""

    def __init__(self) -> None:
        super().__init__(daemon=True)
        self.names: dict[socket.socket, str] = {}
        self.clients: list[socket.socket] = []
        self.stop = threading.Event()

    def run(self) -> None:
        while not self.stop.is_set():
            for ready in select.select([*self.names, *self.clients], [], [], 0.05)[0]:
                with contextlib.suppress(OSError):
                    self.answer(ready)
        for one in [*self.names, *self.clients]:
            one.close()

    def answer(self, ready: socket.socket) -> None:
        if ready in self.clients:
            self.clients.remove(ready)
            if data := ready.recv(65536):
                ready.sendall(data)
                self.clients.append(ready)
            return
        client, peer = ready.accept() if ready.type == socket.SOCK_STREAM else (None, ready.recvfrom(99)[1])
        line = f"{self.names[ready]}:{ready.getsockname()[1]} sees {peer[0].removeprefix('::ffff:')}"
        if client:
            self.clients.append(client)
            client.sendall(line.encode())
        else:
            ready.sendto(f"{line}:{peer[1]}".encode(), peer)


class Probes(House):
    render: pathlib.Path
    folder: pathlib.Path
    server: Server

    def sh(self, name: str, script: str) -> str:
        return str(run("ip", "netns", "exec", self.space(name), "sh", "-ec", script).stdout)

    def add(self, name: str) -> None:
        """With a node's settings: it does not load br_netfilter."""
        super().add(name)
        self.sh(name, "sysctl -qew net.ipv6.conf.default.accept_dad=0 net.ipv4.conf.default.rp_filter=2 "
                      "net.bridge.bridge-nf-call-iptables=0 net.bridge.bridge-nf-call-ip6tables=0")

    def serve(self, space: str) -> None:
        for kind, ports in ((socket.SOCK_STREAM, (22, 25, 53, 443, 2049, 3389, 8443)),
                            (socket.SOCK_DGRAM, (5060, 9999, 10000, 20000, 20001))):
            for port in ports:
                listener = self.socket(space.removeprefix(self.prefix), "::", kind)
                listener.bind(("::", port))
                if kind == socket.SOCK_STREAM:
                    listener.listen()
                self.server.names = self.server.names | {listener: space.removeprefix(self.prefix)}

    def __enter__(self) -> Any:
        self.server = Server()
        self.server.start()
        return super().__enter__()

    def __exit__(self, *why: object) -> None:
        self.server.stop.set()
        self.server.join()
        super().__exit__(*why)

    def socket(self, name: str, address: str, kind: int = socket.SOCK_STREAM, protocol: int = 0) -> Any:
        setns = ctypes.CDLL(None).setns
        with open("/proc/thread-self/ns/net", "rb") as own, open(f"/run/netns/{self.space(name)}", "rb") as other:
            assert setns(other.fileno(), 0) == 0
            try:
                return socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, kind, protocol)
            finally:
                setns(own.fileno(), 0)

    def connect(self, name: str, address: str, port: int, source: str = "", udp: int = 0,
                seconds: float = ANSWER_SECONDS) -> tuple[Any, str]:
        """The socket and the server's answer. `udp` is the source port of a UDP request."""
        client = self.socket(name, address, socket.SOCK_DGRAM if udp else socket.SOCK_STREAM)
        try:
            client.settimeout(seconds)
            client.bind((source, udp))
            client.connect((address, port))
            if udp:
                client.send(b"?")
            return client, client.recv(99).decode()
        except OSError:
            client.close()
            raise

    def call(self, name: str, address: str, port: int, **options: Any) -> str:
        client, answer = self.connect(name, address, port, **options)
        client.close()
        return answer

    def answering(self, calls: Iterable[Call], source: str = "", udp: bool = False) -> list[Call]:
        """Those of the calls that get an answer."""
        def answers(number: int, call: Call) -> bool:
            with contextlib.suppress(OSError):
                return bool(self.call(*call, source=source, udp=(40000 + number) * udp, seconds=SILENCE_SECONDS))
            return False

        listed = list(calls)
        with concurrent.futures.ThreadPoolExecutor(len(listed)) as pool:
            return [call for call, found in zip(listed, pool.map(answers, range(len(listed)), listed), strict=True)
                    if found]

    def root(self, node: str) -> pathlib.Path:
        root = self.folder / node
        if not root.exists():
            root.mkdir()
            (root / "proc").symlink_to("/proc")
        return root

    def load_rules(self, node: str, text: str, *member: str) -> None:
        root = self.root(node)
        (root / "profile.yaml").write_text(text)
        run("env", f"RICHTFEST_RECIPES={TOP}/postinstall/recipes", self.render, root / "profile.yaml", root, *member)
        files = (root / "etc/nftables.conf", root / "etc/nftables.d/richtfest-guests.nft")
        (root / "all.nft").write_text(re.sub(r"(?m)^include .*", "", "".join(path.read_text() for path in files)))
        self.sh(node, f"nft -f {root}/all.nft")

    def sync(self, node: str) -> None:
        self.sh(node, f"{self.render} {self.root(node)}")

    def problem(self, node: str) -> str:
        return self.sh(node, f"{self.render} --problem {self.root(node)}")

    def add_client(self, router: str) -> None:
        self.add("client")
        self.sh(router, f"""ip link add out up type veth peer name eth0 netns {self.space("client")}
            ip address add 198.18.0.1/24 dev out; ip address add 2001:db8:9::1/64 dev out
            sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
            nft -f - <<END
            table inet provider {{ chain sources {{ type filter hook prerouting priority raw;
                ip saddr 10.0.0.0/8 counter drop; ip6 saddr fd00::/8 counter drop; }}; }}
END""")
        self.sh("client", f"""ip link set eth0 up; for at in {CLIENT}/24 {VENDOR}/24 {CLIENT6}/64; do
            ip address add $at dev eth0; done; ip route add default via 198.18.0.1
            ip route add default via 2001:db8:9::1""")

    def leaks(self, router: str) -> int:
        """How many packets with a private source have reached the provider."""
        return sum(map(int, re.findall(r"packets (\d+)", self.sh(router, "nft list table inet provider"))))


def passes(stream: Any) -> bool:
    """Whether more than one full-sized packet is echoed."""
    try:
        stream.sendall(b"x" * 20000)
        return len(stream.makefile("rb").read(20000)) == 20000
    except OSError:
        return False


class Single(Probes):
    """The provider has 203.0.113.0/25 and the /64 on the link, and routes 203.0.113.128/29 to the node."""

    def __init__(self, prefix: str, folder: pathlib.Path, render: pathlib.Path) -> None:
        super().__init__(prefix)
        self.folder, self.render = folder, render

    def build(self) -> None:
        self.add("node")
        self.sh("node", f"""ip link add {BRIDGE} type bridge; ip address add {NODE}/24 dev {BRIDGE}
            sysctl -qw net.ipv6.conf.{BRIDGE}.disable_ipv6=1; ip link set {BRIDGE} up""")
        for name, (port, mac) in house_ports().items():
            self.wire(name, port, GUESTS[name], mac, NODE)
            self.attach(port)
        self.sysctl()
        self.wire("peer", "rf-vpn", PEER, gateway=NODE_VPN, node_address=NODE_VPN)
        self.wire("nas", "san", NAS, gateway=LINK, node_address=LINK)
        self.add("provider")
        self.add_client("provider")
        self.sh("provider", f"""ip link add rack up type veth peer name up0 address {UPLINK_MAC} netns {self.node}
            ip address add 203.0.113.1/25 dev rack; ip address add fe80::1/64 dev rack
            ip route add 203.0.113.128/29 via {ADDRESS}; ip route add 2001:db8:1::/64 dev rack""")
        self.sh("node", f"""ip link set up0 up; ip address add {ADDRESS}/32 dev up0
            ip address add {ADDRESS6}/64 dev up0; ip route add default via 203.0.113.1 dev up0 onlink
            ip route add default via fe80::1 dev up0""")
        for space in self.spaces:
            self.serve(space)

    def apply(self, guests: dict[str, dict], **sections: Any) -> None:
        links = {"links": [{"name": "san", "vlan": 40, "address": f"{LINK}/24"}]}
        self.load_rules("node", profile(guests, network=links, **sections))
        self.sync("node")

    def address6(self, guest: str) -> str:
        record = json.loads((self.root("node") / "etc/nftables.d/richtfest-public.json").read_text())
        return f"{record['router6'].removesuffix('1/64')}{int(GUESTS[guest].rpartition('.')[2]):x}"

    def configure_ipv6(self, guest: str) -> None:
        self.sh(guest, f"ip address replace {self.address6(guest)} dev eth0; "
                       "ip route replace default via fe80::1 dev eth0")


class Pair(Probes, Mesh):
    """n1 is the front at first. The provider routes `own` to whichever node has taken the role."""

    def __init__(self, prefix: str, folder: pathlib.Path, render: pathlib.Path, guests: dict[str, dict],
                 own: str) -> None:
        Mesh.__init__(self, prefix, folder)
        self.render, self.guests, self.own = render, guests, own

    def load_files(self, name: str, number: int) -> pathlib.Path:
        nodes = [{"id": f"musterkunde-{node}", "endpoint": at} for node, at in ENDPOINTS.items()]
        self.load_rules(name, profile(self.guests, cluster={"id": "musterkunde-n1", "nodes": nodes}), str(number))
        return self.root(name) / "etc/bird/bird.conf"

    def build(self) -> None:
        Mesh.build(self)
        self.add_client("world")
        self.serve(self.space("client"))
        self.sync("n2")
        self.take_front("n1")

    def route_to_front(self, node: str) -> str:
        return self.sh(node, "ip route show table 7267 2>/dev/null || true")

    def take_front(self, node: str) -> None:
        """What the front unit and switch_url do."""
        self.sh(node, f"ip address replace {FRONT}/32 dev lo")
        self.sync(node)
        self.sh("world", f"ip route replace {self.own} via {ENDPOINTS[node]}")
        other = "n2" if node == "n1" else "n1"
        wait_for(lambda: "rfm-" in self.route_to_front(other), "the route to the front")

    def release_front(self, node: str) -> None:
        self.sh(node, f"ip address delete {FRONT}/32 dev lo")
        self.sync(node)
        wait_for(lambda: all("unreachable" in self.route_to_front(one) for one in ENDPOINTS), "the front to go")

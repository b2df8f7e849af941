# SPDX-License-Identifier: GPL-3.0-or-later
"""A container node for the page: the real program, libvirt, restic and Cockpit, and a guest that is a boot sector."""

import base64
import contextlib
import http.client
import json
import os
import pathlib
import shutil

from richtfest_lab import host
from richtfest_lab.benches.container import ip
from richtfest_lab.errors import LabMissing
from richtfest_lab.nodes.backup_node import DISK, DOMAIN, HALT
from richtfest_lab.nodes.container_node import ADDRESS, STATE, ContainerNode

TOP = pathlib.Path(host.TOP)
PAGE = TOP / "image/data/root/usr/share/cockpit/richtfest"
URL, USER, PASSWORD = f"http://{ADDRESS}:9090/", "anna", "correct horse"
SITE = f"""access: {{vpn: {{peers: [{{name: laptop}}]}}}}
backup: {{repository: /srv/backup}}
guests:
  - name: box
    recipe: image
    memory: 512 MB
    disk: 4 GB
    settings: {{url: "https://images.example/box", sha256: "{7:064}", format: raw, health: running}}
"""


def sudo_rules():
    """The node's rules for sudo without a password."""
    lines = (TOP / "tests/golden/installer/system-files.txt").read_text().splitlines()
    return [line for line in lines if line.startswith("%sudo ")]


class PageNode(ContainerNode):
    def __init__(self, folder, program):
        if not os.path.exists("/dev/fuse"):
            raise LabMissing("backups need /dev/fuse")
        super().__init__(folder, program)
        self.install(self.key.path, f"{STATE}/ssh/ssh_host_ed25519_key")
        ip("-n", self.world, "link", "set", "lo", "up")

    def output(self, *words, input=None):
        """The program's standard output alone."""
        return self.run("sh", "-c", 'richtfest "$@" 2>/dev/null', "-", *words, input=input, check=False).stdout

    def add_guest(self):
        """Stores a profile with backups and the guest `box`, and starts that guest without applying the profile."""
        self.configure(SITE)
        self.path("/tmp/sector").write_bytes(HALT)
        self.run("qemu-img", "create", "-f", "qcow2", DISK, "16M")
        self.run("qemu-io", "-c", "write -s /tmp/sector 0 512", DISK)
        self.virsh("define", "/dev/stdin", input=DOMAIN.format(disk=DISK, memory=32, devices=""))
        self.path(f"{STATE}/guests/box").mkdir(parents=True, exist_ok=True)
        self.path(f"{STATE}/guests/box/settled.json").write_text("{}\n")
        self.virsh("start", "box")
        self.run("richtfest", "backup", "login", input="")

    def start_cockpit(self):
        self.run("chpasswd", input=f"{USER}:{PASSWORD}\n")
        self.allow_plain_cockpit()

    def record(self):
        """Runs the page's commands on a new node, and returns their output."""
        def document(*words, **options):
            return json.loads(self.output(*words, "--json", **options))

        def events(*words, **options):
            return [json.loads(line) for line in self.output(*words, "--json", **options).splitlines()]

        text = self.profile("access: {vpn: {peers: [{name: laptop}]}}\n")
        found = {"plan": document("plan", "-", input=text), "apply": events("apply", "-", input=text),
                 "refusal": document("plan", "-", input=text.replace("raid1", "raid7"))}
        self.add_guest()
        for _ in range(2):
            self.run("richtfest", "watch-guests")
        found["snapshot"] = events("guest", "snapshot", "box", "first")
        found["backup"] = events("backup", "run", "box")
        self.run("sh", "-ec", "cd /sys/block/md127/md; echo recover >sync_action; echo 42 / 100 >sync_completed; "
                 "echo 180000 >sync_speed")
        for name, words in {"status": "status --recorded", "sizes": "guest list", "load": "load",
                            "audit": "audit",
                            "history": "load --hours 1", "events": "events --limit 3", "profile": "profile show",
                            "snapshots": "guest snapshot --list box", "backups": "backup list",
                            "vpn": "vpn show --qr laptop"}.items():
            found[name] = document(*words.split())
        shutdown = self.spawn("richtfest", "guest", "shutdown", "--json", "box")
        self.virsh("destroy", "box")  # a boot sector ignores the power button
        return found | {"shutdown": [json.loads(shutdown.communicate()[0])]}


@contextlib.contextmanager
def session():
    """Logs in with limited access, and yields the cookie. Cockpit ends a session that has had no WebSocket for 15 s,
    which a browser on a loaded host can miss, so one is held open."""
    with contextlib.closing(http.client.HTTPConnection(ADDRESS, 9090, timeout=300)) as connection:
        credentials = base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode()
        connection.request("GET", "/cockpit/login",
                           headers={"Authorization": f"Basic {credentials}", "X-Superuser": "none"})
        answer = connection.getresponse()
        assert answer.read() and answer.status == 200
        cookie = answer.getheader("Set-Cookie").partition(";")[0]
        connection.request("GET", "/cockpit/socket", headers={
            "Cookie": cookie, "Origin": URL.rstrip("/"), "Connection": "Upgrade", "Upgrade": "websocket",
            "Sec-WebSocket-Version": "13", "Sec-WebSocket-Protocol": "cockpit1",
            "Sec-WebSocket-Key": base64.b64encode(os.urandom(16)).decode()})
        assert connection.sock.recv(4096).startswith(b"HTTP/1.1 101")
        yield cookie.partition("=")[2]


@contextlib.contextmanager
def page_node(folder, program, prepare=lambda node: None):
    """`prepare` gets the node before it starts."""
    shutil.rmtree(folder, ignore_errors=True)
    with contextlib.closing(PageNode(folder, program)) as node:
        prepare(node)
        node.start()
        yield node
    shutil.rmtree(folder)

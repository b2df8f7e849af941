# SPDX-License-Identifier: GPL-3.0-or-later
"""Gives a node of pool_bench.py or zfs_machine.py the methods of a Container that the model test uses."""

import json
import pathlib
import socket
import time

from richtfest_lab.benches.container import ENVIRONMENT, PATIENCE, Container
from richtfest_lab.errors import LabError
from richtfest_lab.network.internet import GUEST_SEES

AGENT = pathlib.Path(__file__).with_name("node_agent.py")


class RemotePath:
    def __init__(self, node, path):
        self.node, self.path = node, pathlib.PurePath(path)
        self.name, self.stem = self.path.name, self.path.stem

    def __getattr__(self, method):
        return lambda *arguments, **options: self.node.call("path", str(self.path), method, arguments, options)

    def glob(self, pattern):
        return [RemotePath(self.node, found) for found in self.__getattr__("glob")(pattern)]


class RemoteProcess:
    def __init__(self, node, pid):
        self.node, self.pid, self.returncode, self.output = node, pid, None, None

    def poll(self):
        time.sleep(0.02)  # the node has one CPU
        return self.node.call("poll", self.pid) if self.returncode is None else self.returncode

    def communicate(self, input=None, timeout=PATIENCE):
        assert input is None
        if self.returncode is None:  # the agent forgets a finished process
            self.returncode, self.output = self.node.call("finish", self.pid, timeout)
        return self.output, None


class RemoteNode:
    name, run, virsh = "n1", Container.run, Container.virsh

    def __init__(self, site):
        """A whole machine has no `shared` folder or `network`; QEMU leads it to the host's loopback address."""
        self.logs = site.shared and site.shared / self.name
        with socket.create_server(("127.0.0.1", 0)) as listener:
            listener.settimeout(PATIENCE)
            port = listener.getsockname()[1]
            if site.network:
                site.network.expose(port)
            site.node.put("/run/agent.py", AGENT.read_text())
            site.node.sh(f"systemd-run --quiet python3 -I /run/agent.py {GUEST_SEES} {port}")
            self.connection = site.enter_context(listener.accept()[0])
        self.replies = site.enter_context(self.connection.makefile())

    def call(self, *request):
        self.connection.sendall(json.dumps(request).encode() + b"\n")
        reply = json.loads(self.replies.readline())
        if "error" in reply:
            raise OSError(reply["errno"], reply["error"]) if reply["errno"] else LabError(reply["error"])
        return reply["result"]

    def spawn(self, *words, **variables):
        return RemoteProcess(self, self.call("spawn", list(map(str, words)), ENVIRONMENT | variables))

    def path(self, path):
        directory, _, name = path.rpartition("/")
        return self.logs / name if self.logs and directory == "/var/log/libvirt/qemu" else RemotePath(self, path)

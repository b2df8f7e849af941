# SPDX-License-Identifier: GPL-3.0-or-later
"""Relays libvirt's QMP monitor, and adds what QEMU would have learned from a guest kernel."""

import contextlib
import json
import os
import pathlib
import select
import socket
import threading
import time

from richtfest_lab.native.control import Control
from richtfest_lab.native.exports import Exports
from richtfest_lab.native.machine import Machine


class MonitorProxy:
    def __init__(self, path: pathlib.Path, machine: Machine, exports: Exports, control: Control) -> None:
        self._path, self._machine, self._exports, self._control = path, machine, exports, control
        self._libvirt: socket.socket | None = None
        self._commands: dict[str, str] = {}  # those without a reply, by ID
        self._agent_open, self._sending = False, threading.Lock()

    def _send(self, message: dict) -> None:
        with self._sending, contextlib.suppress(OSError):
            if self._libvirt:
                self._libvirt.sendall(json.dumps(message).encode() + b"\r\n")

    def event(self, name: str, **data: object) -> None:
        self._send({"event": name, "data": data, "timestamp": {"seconds": int(time.time()), "microseconds": 0}})

    def set_agent_open(self, is_open: bool) -> None:
        self._agent_open = is_open
        self.event("VSERPORT_CHANGE", id="channel0", open=is_open)

    def _request(self, request: dict) -> bool:
        """Returns whether QEMU is to get it."""
        command = request["execute"]
        if command == "migrate":
            self._send({"id": request["id"], "error": {
                "class": "GenericError", "desc": "the memory of a native guest cannot be saved or migrated"}})
            return False
        if command in ("nbd-server-start", "nbd-server-stop"):
            self._exports.stop_sharing()
            if "arguments" in request:
                self._exports.share_server(request["arguments"]["addr"]["data"]["path"])
            self._send({"id": request["id"], "return": {}})
            return False
        if command == "stop":  # before a snapshot, which has no page cache
            self._machine.pause()
            self._machine.flush()
        elif command == "system_reset":
            self._machine.reset()
        self._commands[request.get("id")] = command
        return True

    def _reply(self, message: dict) -> None:
        command = self._commands.pop(message.get("id"), None)
        for device in message.get("return", []) if command == "query-chardev" else []:
            if device["label"] == "charchannel0":
                device["frontend-open"] = self._agent_open
        self._send(message)
        if command == "device_del":  # no guest kernel confirms it, but a reset completes it
            self._control.call("system_reset")

    def _relay(self, libvirt: socket.socket, qemu: socket.socket) -> None:
        rest, descriptors = {libvirt: b"", qemu: b""}, []
        while True:
            source = select.select([qemu, libvirt], [], [])[0][0]
            data, received, _, _ = socket.recv_fds(source, 1 << 16, 8, socket.MSG_CMSG_CLOEXEC)
            if not data:
                return
            descriptors += received
            *lines, rest[source] = (rest[source] + data).split(b"\n")
            for line in lines:
                if source is qemu:
                    self._reply(json.loads(line))
                elif self._request(json.loads(line)):
                    qemu.sendall(line[socket.send_fds(qemu, [line], descriptors):] + b"\n")
                    while descriptors:
                        os.close(descriptors.pop())

    def serve(self, listener: socket.socket) -> None:
        """A restarted libvirt connects again."""
        listener.setblocking(True)
        while True:
            with (listener.accept()[0] as libvirt, socket.socket(socket.AF_UNIX) as qemu,
                  contextlib.suppress(OSError, EOFError)):
                qemu.connect(str(self._path))
                self._libvirt = libvirt
                self._relay(libvirt, qemu)

#!/usr/bin/python3 -S
# SPDX-License-Identifier: GPL-3.0-or-later
"""Takes the place of qemu-system-x86_64, and runs the real one with a cache before its monitor.

At each start libvirt asks for some 450 CPU properties, and QEMU reads those requests byte by byte. That takes minutes
in user-mode Linux, and a second in a container. All guests of a bench have the same CPU, so earlier answers are
replayed. Everything else passes unchanged.

Do not use it in tests of CPU models, or in tests that restart libvirtd while a guest runs: the monitor accepts only one
connection."""

from __future__ import annotations

import json
import os
import select
import socket
import sys

QEMU, CACHE = "/usr/bin/qemu-system-x86_64.real", "/run/lab/cpu.jsonl"
MONITOR = "socket,id=charmonitor,fd="


def cpu_property(data: bytes) -> tuple[str | None, str | None]:
    """(property, request id) if this is such a request."""
    if not data.startswith(b'{"execute":"qom-get","arguments":{"path":"/machine/unattached/device[0]"'):
        return None, None
    request = json.loads(data)
    return request["arguments"]["property"], request["id"]


def relay(libvirt: socket.socket, qemu: socket.socket) -> None:
    asked, rest = {}, b""
    with open(CACHE, "r+", encoding="ascii", buffering=1) as cache:
        known = dict(map(json.loads, cache))
        while True:
            source = select.select([qemu, libvirt], [], [])[0][0]
            data, descriptors, _, _ = socket.recv_fds(source, 1 << 16, 8)
            if not data:
                return
            if source is qemu:
                *lines, rest = (rest + data).split(b"\n")
                libvirt.sendall(b"".join(line + b"\n" for line in lines))
                for reply in map(json.loads, lines if asked else ()):
                    if name := asked.pop(reply.get("id"), None):
                        print(json.dumps([name, reply["return"]]), file=cache)
                continue
            name, number = cpu_property(data)
            if name in known:
                libvirt.sendall(json.dumps({"return": known[name], "id": number}).encode() + b"\r\n")
                continue
            if name:
                asked[number] = name
            socket.send_fds(qemu, [data], descriptors)
            for descriptor in descriptors:
                os.close(descriptor)


def main() -> None:
    argv = sys.argv
    for place in [place for place, word in enumerate(argv) if word.startswith(MONITOR)]:
        listener = socket.socket(fileno=int(argv[place].removeprefix(MONITOR).partition(",")[0]))
        ours, theirs = socket.socketpair()
        if os.fork() == 0:
            theirs.close()
            listener.setblocking(True)
            relay(listener.accept()[0], ours)
            return
        listener.close()
        argv[place] = f"{MONITOR}{os.dup2(theirs.fileno(), 999)}"
    os.execv(QEMU, argv)


if __name__ == "__main__":
    main()

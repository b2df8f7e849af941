# SPDX-License-Identifier: GPL-3.0-or-later
"""Connects libvirt's socket for the guest agent to the agent of a native guest, in place of a virtio serial port."""

import contextlib
import pathlib
import select
import socket
import time
from collections.abc import Callable

SET_TIME = b'{"execute":"guest-set-time"'  # the guest has the host's time already, and must not set it


def relay_port(listener: socket.socket, agent: socket.socket) -> None:
    """Until the agent ends. As on a serial port, the agent does not notice that libvirt reconnects."""
    clients: list[socket.socket] = []
    with contextlib.ExitStack() as stack, contextlib.suppress(ConnectionError):
        while True:
            source = select.select([agent, *(clients or [listener])], [], [])[0][0]
            if source is listener:
                clients.append(stack.enter_context(listener.accept()[0]))
            elif data := source.recv(1 << 17):
                if source is not agent and data.startswith(SET_TIME):
                    source.sendall(b'{"return": {}}\n')
                    continue
                for target in clients if source is agent else [agent]:
                    target.sendall(data)
            elif source is agent:
                return
            else:
                clients.pop().close()


def relay_agent(listener: socket.socket, path: pathlib.Path, set_open: Callable[[bool], None]) -> None:
    """libvirt connects once it is told that the port is open."""
    while True:
        with socket.socket(socket.AF_UNIX) as agent:
            while agent.connect_ex(str(path)):
                time.sleep(0.2)
            set_open(True)
            relay_port(listener, agent)
        set_open(False)

# SPDX-License-Identifier: GPL-3.0-or-later
"""A port on this host's loopback that leads to a server in a network namespace, for clients that run on the host."""

import contextlib
import selectors
import socket
import socketserver
import threading
from collections.abc import Iterator

from richtfest_lab.nodes.container_node import in_network


def copy_both_ways(one: socket.socket, other: socket.socket) -> None:
    with selectors.DefaultSelector() as selector:
        selector.register(one, selectors.EVENT_READ, other)
        selector.register(other, selectors.EVENT_READ, one)
        while True:
            for key, _ in selector.select():
                data = (one if key.data is other else other).recv(1 << 16)
                if not data:
                    return
                key.data.sendall(data)


@contextlib.contextmanager
def relay(network: str, address: str, port: int, local: int = 0) -> Iterator[int]:
    """Yields the local port, which is a free one unless `local` names it."""
    class Handler(socketserver.BaseRequestHandler):
        def handle(self) -> None:
            with contextlib.suppress(OSError), in_network(network), socket.create_connection((address, port)) as far:
                copy_both_ways(self.request, far)

    with socketserver.ThreadingTCPServer(("127.0.0.1", local), Handler) as server:
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield server.server_address[1]
        finally:
            server.shutdown()

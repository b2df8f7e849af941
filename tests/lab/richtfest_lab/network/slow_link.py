# SPDX-License-Identifier: GPL-3.0-or-later
"""A TCP relay that delays each request and limits the rate of all answers. The host's kernel may lack netem."""

import contextlib
import fcntl
import os
import socket
import socketserver
import threading
import time

from richtfest_lab.nodes.container_node import in_network

PIPE = 1 << 20


class SlowLink(socketserver.ThreadingTCPServer):
    """`latency` (seconds) and `rate` (bytes per second, 0 for no limit) may change at any time."""

    daemon_threads, request_queue_size = True, 128

    def __init__(self, network: str | None, address: str, port: int, target: int) -> None:
        self.target, self.latency, self.rate, self.sent = (address, target), 0.0, 0, 0
        self.wire = threading.Lock()
        with in_network(network) if network else contextlib.nullcontext():
            super().__init__((address, port), socketserver.BaseRequestHandler)
            threading.Thread(target=self.serve_forever, daemon=True).start()

    def server_close(self) -> None:
        self.shutdown()
        super().server_close()

    def finish_request(self, request: socket.socket, client_address: object) -> None:  # type: ignore[override]
        with contextlib.suppress(OSError), socket.create_connection(self.target) as server:
            for side in (request, server):
                side.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            threading.Thread(target=self._ask, args=(request, server), daemon=True).start()
            self._answer(server, request)

    def _ask(self, client: socket.socket, server: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := client.recv(PIPE):
                time.sleep(self.latency)
                server.sendall(data)
            server.shutdown(socket.SHUT_WR)

    def _answer(self, server: socket.socket, client: socket.socket) -> None:
        out, into = os.pipe()
        with open(out, "rb"), open(into, "wb"):
            fcntl.fcntl(into, fcntl.F_SETPIPE_SZ, PIPE)
            while size := os.splice(server.fileno(), into, 1 << 16 if self.rate else PIPE):
                with self.wire:
                    self.sent += size
                    if rate := self.rate:
                        time.sleep(size / rate)
                while size:
                    size -= os.splice(out, client.fileno(), size)

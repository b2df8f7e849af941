# SPDX-License-Identifier: GPL-3.0-or-later
"""The bench's own QMP monitor of a native guest's QEMU."""

import contextlib
import json
import queue
import socket
import threading
from collections.abc import Iterator
from typing import Any


class Control:
    """For several threads. Its methods raise EOFError once QEMU has ended."""

    def __init__(self, connection: socket.socket) -> None:
        self._connection, self._calling = connection, threading.Lock()
        self._events, self._replies = queue.SimpleQueue(), queue.SimpleQueue()
        threading.Thread(target=self._read, daemon=True).start()

    def _read(self) -> None:
        with contextlib.suppress(ConnectionError):
            for message in map(json.loads, self._connection.makefile("rb")):
                if "QMP" not in message:
                    (self._events if "event" in message else self._replies).put(message)
        self._events.put(None)
        self._replies.put(None)

    @staticmethod
    def _take(messages: queue.SimpleQueue) -> dict:
        if (message := messages.get()) is None:
            messages.put(None)
            raise EOFError
        return message

    def call(self, command: str, **arguments: object) -> Any:
        with self._calling:
            with contextlib.suppress(ConnectionError):
                self._connection.sendall(json.dumps({"execute": command, "arguments": arguments}).encode())
            reply = self._take(self._replies)
        if "error" in reply:
            raise RuntimeError(f"{command}: {reply['error']['desc']}")
        return reply["return"]

    def events(self) -> Iterator[str]:
        while True:
            yield self._take(self._events)["event"]

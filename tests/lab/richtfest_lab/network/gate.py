# SPDX-License-Identifier: GPL-3.0-or-later
"""Between the guests' hub and QEMU's user network, which forwards ports to the guests. In a hub everybody gets everything, and the user network
answers for machines that it does not know: it refuses each connection of one guest to another. So it gets only what is meant for it."""

import contextlib
import socket
import threading

BROADCAST = b"\xff" * 6
USER_NETWORK = b"\x52\x55"  # how the addresses of its own cards begin (libslirp, special_ethaddr)
BUFFER = 4 << 20  # bytes of frames that may wait


def is_for_user_network(frame):
    """A question for an address, or for one of its own cards."""
    return frame[:6] == BROADCAST or frame[:2] == USER_NETWORK


class Gate:
    """`with Gate() as gate:`, and a QEMU with gate.cables(): netdev `guests` belongs into the guests' hub, `ports` to the user network."""

    def __init__(self):
        self._sockets = {name: socket.socket(socket.AF_INET, socket.SOCK_DGRAM) for name in ("guests", "ports")}
        self._peers = {}
        for end in self._sockets.values():
            end.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, BUFFER)
            end.bind(("127.0.0.1", 0))

    def __enter__(self):
        for words in (("guests", "ports", is_for_user_network), ("ports", "guests", bool)):
            threading.Thread(target=self._carry, args=words, name="gate", daemon=True).start()
        return self

    def __exit__(self, *_):
        for end in self._sockets.values():
            with contextlib.suppress(OSError):
                end.shutdown(socket.SHUT_RDWR)  # or its thread would wait for ever
            end.close()

    def cables(self):
        """QEMU's arguments."""
        here = "local.type=inet,local.host=127.0.0.1,local.port=0,remote.type=inet,remote.host=127.0.0.1"
        return [word for name, end in self._sockets.items()
                for word in ("-netdev", f"dgram,id={name},{here},remote.port={end.getsockname()[1]}")]

    def _carry(self, side, other, passes):
        """Who never sent a frame can't be reached yet, and need not be: guests speak first, and the user network before it is answered."""
        while self._sockets[side].fileno() >= 0:
            try:
                frame, self._peers[side] = self._sockets[side].recvfrom(65536)
                if passes(frame) and other in self._peers:
                    self._sockets[other].sendto(frame, self._peers[other])
            except OSError:
                continue  # closed, or QEMU has ended

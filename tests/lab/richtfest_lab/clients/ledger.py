# SPDX-License-Identifier: GPL-3.0-or-later
"""A service in a guest that acknowledges each number once it is on disk, and a client that remembers them."""

import contextlib
import itertools
import socket
import threading
import time

from richtfest_lab.errors import LabError

PORT, FILE = 7000, "/var/lib/ledger"
SERVICE = f"""
import os, socketserver
ledger = os.open("{FILE}", os.O_WRONLY | os.O_APPEND | os.O_CREAT)
os.write(ledger, b"\\n")  # ends a line that a power cut tore
class Handler(socketserver.StreamRequestHandler):
    def handle(self):
        for line in self.rfile:
            os.write(ledger, line)
            os.fsync(ledger)
            self.wfile.write(line)
socketserver.ThreadingTCPServer(("", {PORT}), Handler).serve_forever()
"""
INSTALL = """cat >/usr/local/bin/ledger.py
cat >/etc/systemd/system/ledger.service <<END
[Service]
ExecStart=/usr/bin/python3 /usr/local/bin/ledger.py
Restart=always
[Install]
WantedBy=multi-user.target
END
systemctl enable --now ledger && sync
"""


class Ledger:
    """All numbers that one guest has acknowledged."""

    def __init__(self, guest, address):
        self.guest, self.address = guest, address
        self.acknowledged = {}  # number to time.monotonic()
        self._numbers = itertools.count(1)

    def install(self, node):
        code, output = node.guest_exec(self.guest, "/bin/sh", "-ec", INSTALL, input=SERVICE, timeout=600)
        assert code == 0, output
        return self

    @contextlib.contextmanager
    def writing(self, node):
        """Writes over one TCP connection from `node`, and yields its Stream after the first acknowledgement."""
        with node.tunnel(self.address, PORT) as port, socket.create_connection(("127.0.0.1", port)) as connection:
            stream = Stream(connection, self._numbers, self.acknowledged)
            stream.start()
            try:
                stream.wait_progress()
                yield stream
            finally:
                with contextlib.suppress(OSError):
                    connection.shutdown(socket.SHUT_RDWR)
                stream.join()

    def missing(self, node):
        """The acknowledged numbers that are not on the guest's disk."""
        code, output = node.guest_exec(self.guest, "/bin/dd", f"if={FILE}", "iflag=direct", "bs=1M", "status=none")
        assert code == 0 and self.acknowledged, output
        return sorted(set(map(str, self.acknowledged)) - set(output.split()))


class Stream(threading.Thread):
    """Never reconnects: the thread is alive exactly as long as the connection."""

    def __init__(self, connection, numbers, acknowledged):
        super().__init__(daemon=True)
        self._connection, self._numbers, self._acknowledged = connection, numbers, acknowledged
        self.times = []

    def run(self):
        with contextlib.suppress(OSError), self._connection.makefile("rb") as replies:
            for number in self._numbers:
                line = b"%d\n" % number
                self._connection.sendall(line)
                if replies.readline() != line:
                    return
                self._acknowledged[number] = time.monotonic()
                self.times.append(self._acknowledged[number])
                time.sleep(0.2)

    def wait_progress(self, seconds=120):
        """Waits for five more acknowledgements."""
        wanted, deadline = len(self.times) + 5, time.monotonic() + seconds
        while len(self.times) < wanted:
            if not self.is_alive():
                raise LabError("the connection to the ledger was lost")
            if time.monotonic() > deadline:
                raise LabError(f"the ledger acknowledged nothing for {seconds} s")
            time.sleep(0.2)

# SPDX-License-Identifier: GPL-3.0-or-later
"""A Tang server on the loopback, which machines reach through QEMU's user network."""

import glob
import json
import os
import socketserver
import subprocess
import threading

from richtfest_lab import host
from richtfest_lab.errors import LabMissing
from richtfest_lab.network.httpd import GUEST_SEES

PROGRAMS = ("/usr/libexec/tangd", "/usr/lib/x86_64-linux-gnu/tangd")


def program(name=""):
    """tangd, or one of those beside it."""
    for path in PROGRAMS:
        if os.path.exists(path + name):
            return path + name
    raise LabMissing("tangd is not installed (apt install tang-common, or tang in Debian 12)")


class Tang:
    """`with Tang(folder, port) as tang:`; stop() and start() take it off the net and back, with the same keys."""

    def __init__(self, folder, port):
        self.keys = os.path.join(folder, "tang")
        self.port = port
        self._server = None
        os.makedirs(self.keys, exist_ok=True)
        subprocess.run([program("-keygen"), self.keys], check=True, capture_output=True)

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.stop()

    def start(self):
        """tangd serves one connection, from standard input to standard output."""
        keys = self.keys

        class Handler(socketserver.BaseRequestHandler):
            """One connection."""

            def handle(self):
                subprocess.run([program(), keys], stdin=self.request, stdout=self.request, stderr=subprocess.DEVNULL, check=False)

        class Server(socketserver.ThreadingTCPServer):
            """The port is taken again at once."""

            allow_reuse_address = True
            daemon_threads = True

        self._server = Server(("127.0.0.1", self.port), Handler)
        threading.Thread(target=self._server.serve_forever, daemon=True).start()
        return self

    def stop(self):
        """Nobody answers any more."""
        if self._server:
            self._server.shutdown()
            self._server.server_close()
            self._server = None

    @property
    def url(self):
        """As the machine sees it."""
        return f"http://{GUEST_SEES}:{self.port}"

    def thumbprint(self):
        """Of the key that signs; what tang-show-keys prints."""
        for path in glob.glob(os.path.join(self.keys, "*.jwk")):
            with open(path, encoding="utf-8") as file:
                if "verify" in json.load(file)["key_ops"]:
                    command = [host.need("jose", "jose"), "jwk", "thp", "-a", "S256", "-i", path]
                    return subprocess.run(command, check=True, capture_output=True, text=True).stdout.strip()
        raise LabMissing(f"{self.keys} holds no key that signs")

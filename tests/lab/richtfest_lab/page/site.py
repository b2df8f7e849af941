# SPDX-License-Identifier: GPL-3.0-or-later
"""Serves the page with the node root's cockpit.js, PatternFly and fonts, and sample answers instead of a bridge."""

import contextlib
import gzip
import http.server
import json
import mimetypes
import pathlib
import re
import threading

from richtfest_lab.benches.container import node_root
from richtfest_lab.page.container import PAGE, sudo_rules

POLICY = "default-src 'self'; object-src 'none'; font-src 'self' data:; img-src 'self' data:"  # Cockpit's default


class Handler(http.server.BaseHTTPRequestHandler):
    def content(self, path):
        site = self.server
        if path == "/richtfest/po.js":
            return (PAGE / "po.de.js").read_bytes() if site.language == "de" else b""
        if path.startswith("/richtfest/"):
            return (PAGE / path.removeprefix("/richtfest/")).read_bytes()
        if path.startswith("/static/"):
            return (site.cockpit / path[1:]).read_bytes()
        text = gzip.decompress((site.cockpit / f"{path[1:]}.gz".replace("system/", "systemd/")).read_bytes())
        if path == "/base1/cockpit.js":
            text += f"\nwindow.site = {json.dumps(site.state)};\n".encode()
            text += pathlib.Path(__file__).with_suffix(".js").read_bytes()
        return text

    def do_GET(self):
        path = self.path.partition("?")[0]
        try:
            body = self.content(path)
        except FileNotFoundError:
            self.send_error(404)
            return
        self.send_response(200)
        self.send_header("Content-Type", mimetypes.guess_type(path)[0] or "application/octet-stream")
        self.send_header("Content-Security-Policy", POLICY)
        self.send_header("Cache-Control", "no-store" if path.endswith(("/cockpit.js", "/po.js")) else "max-age=3600")
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Site(http.server.ThreadingHTTPServer):
    request_queue_size = 64

    def __init__(self):
        self.cockpit = pathlib.Path(node_root()) / "usr/share/cockpit"
        self.state, self.language, self.visits = {}, "en", 0
        super().__init__(("127.0.0.1", 0), Handler)

    def url(self, answers, tab="", admin=True, language="en"):
        """The page's address, for one visit."""
        passwordless = re.findall(r"/usr/bin/richtfest ([^,]+)", ",".join(sudo_rules()))
        self.state = {"answers": answers, "admin": admin, "passwordless": passwordless}
        self.language, self.visits = language, self.visits + 1
        return f"http://127.0.0.1:{self.server_port}/richtfest/index.html?{self.visits}#/{tab}"


@contextlib.contextmanager
def serving():
    with Site() as site:
        threading.Thread(target=site.serve_forever, daemon=True).start()
        try:
            yield site
        finally:
            site.shutdown()

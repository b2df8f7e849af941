# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest's proxy settings, read by the real apt. One loopback server is both proxy and archive."""
import base64
import http.server
import os
import shutil
import subprocess
import threading

import guest_scripts
import pytest

guest = guest_scripts.guest  # a fixture
pytestmark = pytest.mark.skipif(not shutil.which("apt-get"), reason="apt-get is not installed")


class Recorder(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.seen.add((self.path.startswith("http://"), self.headers["Proxy-Authorization"]))
        self.send_error(404)


@pytest.fixture
def server(guest, tmp_path, monkeypatch):
    with http.server.HTTPServer(("127.0.0.1", 0), Recorder) as web:
        web.seen, web.address = set(), f"127.0.0.1:{web.server_port}"
        for folder in ("etc/apt", "var/lib/apt/lists/partial", "var/cache/apt"):
            (tmp_path / folder).mkdir(parents=True)
        (tmp_path / "etc/apt/sources.list").write_text(f"deb [trusted=yes] http://{web.address}/debian ./\n")
        (tmp_path / "apt.conf").write_text(f'Dir "{tmp_path}";\nDir::Etc::Main "{guest.APT_PROXY}";\n')
        monkeypatch.setenv("APT_CONFIG", str(tmp_path / "apt.conf"))
        for name in ("http_proxy", "no_proxy"):
            monkeypatch.delenv(name, raising=False)
        monkeypatch.syspath_prepend(guest_scripts.SHARED)
        threading.Thread(target=web.serve_forever, args=(0.01,)).start()
        yield web
        web.shutdown()


def update(guest, server, url, no_proxy=()):
    """Configures the guest and runs apt: {(proxied, authorization)} of its requests."""
    server.seen.clear()
    guest.http_proxy({"subnet": "10.20.0.0/24", "no_proxy": no_proxy, "secrets": {"richtfest_proxy": url}})
    subprocess.run(["apt-get", "update"], check=False)
    return server.seen


def test_apt_uses_the_proxy_until_it_leaves_the_profile(guest, server):
    authorization = "Basic " + base64.b64encode(b'ops:a@b";#c').decode()
    assert update(guest, server, f'http://ops:a%40b";#c@{server.address}') == {(True, authorization)}
    assert os.stat(guest.APT_PROXY).st_mode & 0o777 == 0o600
    assert update(guest, server, None) == {(False, None)}


@pytest.mark.parametrize("entry, proxied", [("127.0.0.0/8", False), ("127.0.0.1", False), ("msp.example", True)])
def test_no_proxy_exempts_a_source(guest, server, entry, proxied):
    assert update(guest, server, f"http://{server.address}", [entry]) == {(proxied, None)}

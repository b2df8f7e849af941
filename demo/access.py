# SPDX-License-Identifier: GPL-3.0-or-later
"""Explains how to open the demo's applications from the host.

The applications redirect to https://HOST without a port, and their names are not in DNS. The client therefore has to
map each name to the forwarded port, which needs neither root nor a change to the host.
"""

import base64
import hashlib
import shlex
import subprocess
from typing import Any

from demo.guests import public_hostname
from richtfest_lab import host
from richtfest_lab.errors import LabError

TITLES = {"tryton": "CRM", "dolibarr": "CRM", "nextcloud": "Nextcloud", "password-portal": "portal"}
# The node's CA, constrained to the public hostnames, and the intermediate CA that the proxy sends to its clients.
CERTIFICATES = ("/etc/richtfest/proxy/devices.pem", "/etc/richtfest/proxy/authority.pem")


def row(label: str, text: str) -> str:
    return f"  {label:<10} {text}"


def key_hash(certificate: str) -> str:
    """The SHA-256 of a PEM certificate's public key, in Chromium's notation."""
    done = subprocess.run([host.need("openssl", "openssl"), "x509", "-pubkey", "-noout"], input=certificate,
                          capture_output=True, text=True, check=False)
    if done.returncode:
        raise LabError(f"cannot read the proxy's certificate: {done.stderr.strip()}")
    der = base64.b64decode("".join(line for line in done.stdout.splitlines() if not line.startswith("-")))
    return base64.b64encode(hashlib.sha256(der).digest()).decode()


def application_rows(guests: list[dict[str, Any]], waiting: set[str]) -> list[str]:
    rows = []
    for guest in guests:
        label = TITLES.get(guest["recipe"], guest["name"])
        if guest["name"] in waiting:
            rows.append(row(label, "is waiting for a download, which the node retries (docs/how-to/artefacts.md)"))
        elif name := public_hostname(guest):
            rows.append(row(label, f"https://{name}/"))
        elif guest["recipe"] in ("terminal-server", "file-server"):
            rows.append(row(label, "is reachable only through the VPN, which the demo does not forward"))
    return rows


def domain_user(guests: list[dict[str, Any]]) -> tuple[str, str] | None:
    """(domain controller, name) of the initial user who may log in to the most guests."""
    admitted = {(guest.get("settings") or {}).get("group") for guest in guests}
    users = [(guest["name"], user) for guest in guests if guest["recipe"] == "active-directory"
             for user in guest["settings"].get("users") or []]
    if not users:
        return None
    controller, user = max(users, key=lambda pair: len(admitted.intersection(pair[1].get("groups") or [])))
    return controller, user["name"]


def login_rows(user: str, decrypt_command: str) -> list[str]:
    """Only passwords from `richtfest user` have to be changed at the portal; those of the profile's users do not."""
    return [row("user", f"{user} (the first password works as it is; no change is required)"),
            row("password", f"{decrypt_command} | grep -F {shlex.quote(f' {user}:')}")]


def client_rows(names: list[str], port: int, proxy_certificate: str, ca_file: str) -> list[str]:
    """The browser's command names no file of the demo, because only root can read those."""
    rules = ",".join(f"MAP {name} 127.0.0.1:{port}" for name in names)
    browser = ['chromium --user-data-dir="$(mktemp -d)" --no-first-run --no-proxy-server',
               f"--host-resolver-rules={shlex.quote(rules)}",
               f"--ignore-certificate-errors-spki-list={key_hash(proxy_certificate)}",
               shlex.join(f"https://{name}/" for name in names)]
    curl = ["curl", "--noproxy", "*", "--cacert", ca_file, "--connect-to", f"::127.0.0.1:{port}", f"https://{names[0]}/"]
    return ["", "Open them as your desktop user, with Chromium or Chrome:", "", "  " + " \\\n    ".join(browser), "",
            "Other clients need the node's CA certificate:", "", f"  {shlex.join(curl)}"]

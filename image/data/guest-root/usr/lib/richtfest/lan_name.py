# SPDX-License-Identifier: GPL-3.0-or-later
"""Whether the domain's DNS gives the PCs in the LAN a bridged member's address there."""
import os
import socket
import struct
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import guest

SECONDS = 5


def has_address(server: str, name: str, address: str) -> bool:
    """Asks the server itself, because /etc/hosts has this guest's private address (RFC 1035, 4.1)."""
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as connection:
        connection.settimeout(SECONDS)
        connection.connect((server, 53))
        connection.send(os.urandom(2) + struct.pack(">5H", 0, 1, 0, 0, 0) + labels + struct.pack(">BHH", 0, 1, 1))
        return struct.pack(">H", 4) + socket.inet_aton(address) in connection.recv(4096)


def problem() -> str | None:
    g = guest.public()
    if not (address := g.get("lan", {}).get("registered")):
        return None
    try:
        if has_address(g["directory"]["address"], g["fqdn"], address):
            return None
    except OSError:  # the controller's own probes report that
        return None
    return (f"PCs in the LAN cannot reach {g['fqdn']}, because the domain's DNS lacks its address {address}; add the "
            "record with 'samba-tool dns add' on the domain controller")

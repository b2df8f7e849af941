# SPDX-License-Identifier: GPL-3.0-or-later
"""The node's VPN in a container, whose kernel may lack WireGuard: wireguard-go creates the interface for networkd."""

from richtfest_lab import host
from richtfest_lab.benches.container import Container
from richtfest_lab.nodes.container_node import STATE

NETWORKCTL = f"""#!/bin/sh -e
[ "$1" = reload ] && file=$(grep -ls Kind=wireguard /etc/systemd/network/*.netdev) || exec /usr/bin/networkctl "$@"
install -d -m 755 $file.d; printf '[Match]\\nHost=another\\n' >$file.d/skip.conf; chmod 644 $file.d/skip.conf
/usr/bin/networkctl "$@"
sleep 1 && [ ! -e /sys/class/net/rf-vpn ] || exit 0
systemd-run --quiet --collect --property Type=forking wireguard-go rf-vpn
sed -e '1,/^.WireGuard.$/c[Interface]' -e s/WireGuardPeer/Peer/ -e /PrivateKeyFile/d $file |
    wg setconf rf-vpn /dev/stdin
wg set rf-vpn private-key {STATE}/vpn/node.key
"""


def use_wireguard_go(node: Container) -> None:
    """Call it before the node starts."""
    node.install(host.need("wireguard-go", "wireguard-go"), "/usr/bin/wireguard-go")
    node.stored("/usr/local/bin/networkctl").write_text(NETWORKCTL)
    node.stored("/usr/local/bin/networkctl").chmod(0o755)

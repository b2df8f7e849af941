# SPDX-License-Identifier: GPL-3.0-or-later
"""The static IPv6 address of a guest with `ipv6`. All traffic goes to the node, so the prefix length is 128."""
import os

import guest

DROP_IN = "/etc/systemd/network/10-cloud-init-eth0.network.d/richtfest-ipv6.conf"


def configure(settings: dict[str, str] | None) -> None:
    """Adds the address and the default route to the first NIC, or removes them."""
    if settings:
        changed = guest.put(DROP_IN, "# Written by richtfest; changes are overwritten.\n"
                                     f"[Address]\nAddress={settings['address']}/128\nDuplicateAddressDetection=none\n\n"
                                     f"[Route]\nGateway={settings['gateway']}\n")
    elif changed := os.path.exists(DROP_IN):
        os.unlink(DROP_IN)
    if changed:
        guest.ask("networkctl", "reload")

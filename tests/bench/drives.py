# SPDX-License-Identifier: GPL-3.0-or-later
"""A share of the file server against one with Samba's defaults, in the same container and over the same network."""
import statistics
import time
from collections.abc import Callable

from richtfest_lab.guests.domain import Domain

ROUNDS = 5
TICKETS = "/run/tickets"
PLAIN = "[plain]\npath = /srv/plain\nread only = no\n"
WORK = {"write of 1 GiB": "put /var/tmp/large large", "read of 1 GiB": "get large /dev/null",
        "write of 2,000 small files": "lcd /var/tmp/small; prompt; mput *"}


def rows(add: Callable[..., None], folder: str) -> None:
    def seconds(share: str, commands: str) -> float:
        files.run("sync")
        began = time.monotonic()
        domain.dc.run("smbclient", f"//files.ad.test.example/{share}", "-N", f"--use-krb5-ccache={TICKETS}", "-c",
                      commands)
        return time.monotonic() - began

    with Domain(folder) as domain:
        files = domain.found().add("files", "file-server", shares=[{"name": "ours", "write": ["office"]}],
                                   recycle_days=30)
        files.path("/etc/samba/local.conf").write_text(PLAIN)
        files.run("mkdir", "-m", "777", "/srv/plain")
        files.provision()
        domain.dc.run("kinit", "-c", TICKETS, "anna", input=domain.hire("anna"))
        domain.dc.run("sh", "-ec", "cd /var/tmp; mkdir small; head -c 1G /dev/urandom >large; "
                      "head -c 32000K large | split -a 3 -b 16K - small/")
        ratios: dict[str, list[float]] = {name: [] for name in WORK}
        for number in range(ROUNDS):
            for name, commands in WORK.items():
                took = {share: seconds(share, commands) for share in sorted(("ours", "plain"), reverse=number % 2 > 0)}
                ratios[name].append(took["ours"] / took["plain"])
            files.run("find", "/srv/plain", "/srv/shares/ours", "-type", "f", "-delete")
    for name, values in ratios.items():
        add(f"SMB {name} / plain Samba (median of {ROUNDS})", f"{statistics.median(values):.2f}", "1.2")

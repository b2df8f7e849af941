# SPDX-License-Identifier: GPL-3.0-or-later
"""A share with 100 previous versions against one with Samba's defaults, on the same disk and network."""
import statistics
import time
from collections.abc import Callable

from richtfest_lab.guests.data_disk import attach_disk
from richtfest_lab.guests.domain import Domain

ROUNDS = 5
TICKETS = "/run/tickets"
PLAIN = "[plain]\npath = /srv/disk2/plain\nread only = no\n"
WORK = {"write of 1 GiB": "put /var/tmp/large large", "read of 1 GiB": "get large /dev/null",
        "write of 2,000 small files": "lcd /var/tmp/small; prompt; mput *",
        "listing of 2,000 files": "; ".join(["ls"] * 20)}
VERSIONS = """import time, guest, versions
for hour in range(100):
    guest.put("/srv/disk2/shares/ours/changing", str(hour))
    versions.update("/srv/disk2", guest.public()["settings"], int(time.time()) - (100 - hour) * 1200)
assert len(versions.stored("/srv/disk2")["/srv/disk2/shares/ours"]) == 100
"""


def rows(add: Callable[..., None], folder: str) -> None:
    def seconds(share: str, commands: str) -> float:
        files.run("sync")
        began = time.monotonic()
        domain.dc.run("smbclient", f"//files.ad.test.example/{share}", "-N", f"--use-krb5-ccache={TICKETS}", "-c",
                      commands)
        return time.monotonic() - began

    with Domain(folder) as domain:
        files = domain.found().add("files", "file-server", shares=[{"name": "ours", "write": ["office"], "disk": 2}],
                                   recycle_days=30, versions_days=30)
        attach_disk(domain, files, 2, 16 << 30)
        files.path("/etc/samba/local.conf").write_text(PLAIN)
        files.provision()
        files.run("systemctl", "stop", "richtfest-shares.timer", "richtfest-accounts.timer")
        files.run("mkdir", "-m", "777", "/srv/disk2/plain")
        files.run("python3", "-c", VERSIONS, PYTHONPATH="/usr/lib/richtfest")
        domain.dc.run("kinit", "-c", TICKETS, "anna", input=domain.hire("anna"))
        domain.dc.run("sh", "-ec", "cd /var/tmp; mkdir small; head -c 1G /dev/urandom >large; "
                      "head -c 32000K large | split -a 3 -b 16K - small/")
        ratios: dict[str, list[float]] = {name: [] for name in WORK}
        for number in range(ROUNDS):
            for name, commands in WORK.items():
                took = {share: seconds(share, commands) for share in sorted(("ours", "plain"), reverse=number % 2 > 0)}
                ratios[name].append(took["ours"] / took["plain"])
            files.run("find", "/srv/disk2/plain", "/srv/disk2/shares/ours", "-type", "f", "-delete")
    for name, values in ratios.items():
        add(f"SMB {name} / plain Samba (median of {ROUNDS})", f"{statistics.median(values):.2f}",
            "2" if name.startswith("listing") else "1.2")

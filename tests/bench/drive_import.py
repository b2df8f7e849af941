# SPDX-License-Identifier: GPL-3.0-or-later
"""`richtfest drive import` against a recursive download with smbclient, in the same guest and onto the same disk."""
import statistics
import time
from collections.abc import Callable

from richtfest_lab.guests.data_disk import attach_disk
from richtfest_lab.guests.domain import Domain
from richtfest_lab.guests.managed import Manager
from richtfest_lab.guests.old_server import PASSWORD, old_server

ROUNDS = 3
SIZES = {"small": 2000, "large": 20000}


def rows(add: Callable[..., None], folder: str, program: str) -> None:
    def seconds(work: Callable[..., object], *words: str) -> float:
        files.run("sync")
        began = time.monotonic()
        work(*words)
        return time.monotonic() - began

    def download(target: str) -> None:
        files.run("mkdir", target)
        files.run("smbclient", f"//{old.address}/large", "-U", old.admin, "--use-kerberos=off", "-c",
                  f"lcd {target}; recurse; prompt; mget *", PASSWD=PASSWORD)
        files.run("sync", "--file-system", target)

    def copy(share: str, target: str) -> None:
        node.run("drive", "import", "--user", old.admin, f"//{old.address}/{share}", target, input=PASSWORD)

    with Domain(folder) as domain:
        node = Manager(domain.found(), program)
        files = domain.add("files", "file-server", shares=[{"name": "ours", "write": ["office"], "disk": 2}],
                           group=None, recycle_days=30, versions_days=30)
        attach_disk(domain, files, 2, 16 << 30)
        files.provision()
        files.run("systemctl", "stop", "richtfest-accounts.timer")
        files.run("systemctl", "mask", "--runtime", "--now", "richtfest-shares.timer")
        node.adopt(files)
        old = old_server(domain, "fs01", folder, "10.20.0.200")
        old.plug_in(domain.dc.network, "lan")
        old.found_domain({"anna": ["office"]})
        for share, count in SIZES.items():
            old.add_share(share)
            old.restrict(share, "", "OLD\\office:ALLOWED/OI|CI/CHANGE")
            old.smbclient(share, "mkdir data")
            old.upload(share, "data", count)
        runs = [(seconds(download, f"/srv/disk2/plain{number}"), seconds(copy, "large", f"ours/large{number}"),
                 seconds(copy, "large", f"ours/large{number}"), seconds(copy, "small", f"ours/small{number}"))
                for number in range(ROUNDS)]
    plain, first, second, small = map(statistics.median, zip(*runs, strict=True))
    for name, (ours, other), goal in (("First import of 20,000 files / smbclient", (first, plain), "1.3"),
                                      ("Unchanged second import / the first", (second, first), "0.2"),
                                      ("Import of 20,000 files / of 2,000", (first, small), "12")):
        add(f"{name} (median of {ROUNDS})", f"{ours:.1f} s / {other:.1f} s = {ours / other:.2f}", goal)

# SPDX-License-Identifier: GPL-3.0-or-later
"""`make run-cluster`: installs two nodes in QEMU, joins them with a ticket and moves a running guest between them.

On a terminal the cluster then keeps running until Enter is pressed. Requires root.
"""

import shutil
import sys
import time
from pathlib import Path
from typing import Any

from demo.run import FAILED, INTERRUPTED, ROOT, build_file, short
from demo.show import clock, final_line
from richtfest_lab.clients.ledger import Ledger
from richtfest_lab.errors import LabError, LabMissing
from richtfest_lab.nodes.cluster import GUEST, N2, Cluster, Member
from richtfest_lab.nodes.node import COCKPIT, SSH
from richtfest_lab.nodes.reports import Reports

FOLDER = Path(ROOT) / "build/run-cluster"
STARTED = time.monotonic()


def say(text: str) -> None:
    print(f"{clock(time.monotonic() - STARTED):>6} {text}", flush=True)


class PrintedReports(Reports):
    """Prints each finished step with the id of its node."""

    def __init__(self, node_id: str, path: Path) -> None:
        super().__init__(path)
        self._node_id = node_id

    def add(self, events: list[dict[str, Any]]) -> None:
        super().add(events)
        for event in events:
            if event.get("state") != "skipped" and (line := final_line(event)):
                say(f"{self._node_id} {line}")


def show(member: Member, arguments: str) -> None:
    say(f"{member.id}$ sudo richtfest {arguments}")
    print(member.richtfest(arguments).stdout, flush=True)


def move_guest(n1: Member, n2: Member) -> None:
    """Moves the guest while a client writes to it over one TCP connection."""
    ledger = Ledger(GUEST, n1.guest_address(GUEST)).install(n1)
    with ledger.writing(n1) as stream:
        show(n1, f"guest move {GUEST} {N2} --drop-snapshots")
        stream.wait_progress()
    if missing := ledger.missing(n2):
        raise LabError(f"{len(missing)} acknowledged writes are missing after the move")
    say(f"The connection survived, and all {len(ledger.acknowledged)} acknowledged writes are on the guest's disk.")


def print_access(member: Member) -> None:
    password = FOLDER / member.id / "password.age"
    password.write_text(member.site.reports.handed_over("admin", member.user))
    print(f"{member.id}\n"
          f"  browser    https://127.0.0.1:{member.machine.port(COCKPIT)}\n"
          f"  SSH        {member.key.login_line(member.machine.port(SSH), member.user, short)}\n"
          f"  password   age --decrypt --identity {short(member.key.path)} {short(str(password))}")


def run(cluster: Cluster) -> None:
    say(f"Installing two servers. Their console logs are in {short(str(FOLDER))}.")
    n1, n2 = cluster.build()
    show(n2, "status --cluster")
    move_guest(n1, n2)
    show(n2, "status --cluster")
    if sys.stdin.isatty():
        print_access(n1)
        print_access(n2)
        input("\nPress Enter to stop the cluster and delete its disks. ")


def main() -> int:
    try:
        iso, program = build_file("run.iso", "RF_ISO"), build_file("richtfest", "RF_PROGRAM")
        shutil.rmtree(FOLDER, ignore_errors=True)
        FOLDER.mkdir(mode=0o700, parents=True)
        with Cluster(FOLDER, iso, program, PrintedReports, signed=True) as cluster:
            try:
                run(cluster)
            finally:
                cluster.delete_disks()
    except (KeyboardInterrupt, EOFError):
        return INTERRUPTED
    except (LabError, LabMissing) as error:
        print(f"run-cluster: {error}", file=sys.stderr)
        return FAILED
    return 0


if __name__ == "__main__":
    sys.exit(main())

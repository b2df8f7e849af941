# SPDX-License-Identifier: GPL-3.0-or-later
"""How `user import` grows with the number of users, against Samba in a container."""
import json
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

from richtfest_lab.guests.domain import Domain


def import_seconds(folder: str, program: Path, count: int) -> float:
    """Into a new domain: reading the file, the domain's check and the creation, without the guest agent."""
    table = "user,given,surname,mail,groups\n" + "".join(
        f"u{n},Given,Name {n},u{n}@test.example,office;team{n % 10}\n" for n in range(count))
    with Domain(folder) as domain:
        controller, began = domain.found().dc, time.monotonic()
        read = subprocess.check_output([program, "user", "import", "--print", "--json", "-"], input=table.encode())
        request = {"users": json.loads(read)["users"], "revocations": {}, "import": True}
        controller.account("add", dry_run=True, **request)
        assert len(controller.account("add", **request)["created"]) == count
        return time.monotonic() - began


def rows(add: Callable[..., None], folder: str, program: Path) -> None:
    small, large = (import_seconds(folder, program, count) for count in (100, 1000))
    add("import of 100 users", f"{small:.1f} s")
    add("import of 1,000 users / 100", f"{large / small:.1f}", "12")

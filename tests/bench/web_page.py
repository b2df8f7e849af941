# SPDX-License-Identifier: GPL-3.0-or-later
"""The time until the Richtfest overview lists a guest, beside the same for Cockpit's own machines page.

Each measurement uses a new browser and login, and starts when an idle session switches to the page.
"""

import os
import runpy
import statistics
import tempfile
import time
from collections.abc import Callable

from richtfest_lab import host
from richtfest_lab.nodes import drill, kept
from richtfest_lab.nodes.node import Node
from richtfest_lab.page.browser import chromium
from richtfest_lab.page.machine import running_node

ROUNDS, IDLE_SECONDS = 3, 30
READY = {"richtfest": "#guests a.rf-name", "machines": f"#vm-{drill.GUEST}-system-name"}


def measure(folder: str, node: Node, url: str, name: str) -> float:
    with chromium(tempfile.mkdtemp(dir=folder), seconds=kept.RUN_SECONDS) as page:
        page.log_in(f"{url}users", node.user, node.password)
        page.enter("users")
        page.expect("body", node.user)
        page.script("localStorage.setItem('virtualization-disabled-ignored', true)")  # a warning on emulated nodes
        time.sleep(IDLE_SECONDS)  # Cockpit preloads two other pages
        started = time.monotonic()
        page.script("cockpit.jump(arguments[0])", f"/{name}")
        page.enter(name)
        page.element(READY[name])
        seconds = time.monotonic() - started
        page.script("cockpit.logout()")
        return seconds


def rows(add: Callable[[str, str, str], None], folder: str, iso: str, program: str) -> None:
    os.makedirs(folder)
    # By path, because the benchmarks also import tests/network, which has a module of the same name.
    fixtures = runpy.run_path(os.path.join(host.TOP, "tests/lab/conftest.py"))
    with running_node(fixtures["Lab"](folder, []), fixtures["KEPT"], iso, program) as (node, url):
        rounds = [[measure(folder, node, url, name) for name in READY] for _ in range(ROUNDS)]
    ours, floor = map(statistics.median, zip(*rounds, strict=True))
    add("overview ready / Cockpit's machines page", f"{ours:.1f} s / {floor:.1f} s = {ours / floor:.2f}", "1.0")

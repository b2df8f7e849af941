# SPDX-License-Identifier: GPL-3.0-or-later
"""An installed node in QEMU for the page: RAID 1 and one Debian guest."""

import contextlib
import dataclasses
import functools
import os

from richtfest_lab import host
from richtfest_lab.nodes import drill
from richtfest_lab.nodes.kept import Kept
from richtfest_lab.nodes.node import COCKPIT, SSH
from richtfest_lab.vm.machine import forwards


@contextlib.contextmanager
def running_node(lab, cache, iso, program):
    """Yields the node and Cockpit's URL. The node is installed once per ISO, and kept in `cache`."""
    cached = Kept(os.path.join(cache, drill.SLOW_NODE), 2, drill.SIZE, drill.MEMORY, slow_clock=True)
    text = functools.partial(drill.profile_text, os.path.join(host.TOP, "profiles/examples/directory.yaml"))
    with cached.taken(lab, iso, program, text, drill.put_mark), cached.site(lab) as site:
        spec = dataclasses.replace(cached.spec(cached.overlays(lab.folder)), forwards=forwards(SSH, COCKPIT))
        try:
            node = cached.start(lab, site, spec)
            node.cockpit_page(node.patience(120))  # the first request creates Cockpit's certificate
            yield node, f"https://127.0.0.1:{node.machine.port(COCKPIT)}/"
        finally:
            lab.stop()

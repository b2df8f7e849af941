# SPDX-License-Identifier: GPL-3.0-or-later
"""See docs/reference/recipe.md, "Application module"."""

import calendar
import subprocess
from typing import Any

import guest

UNITS = ("richtfest-kubernetes-clients.service",)
PROBE_SECONDS = 20  # the node gives the whole report 30 seconds, and four times that without KVM


def end_of_support(minor: int) -> int:
    """That of 1.31 was in October 2025. Each minor release follows four months later, on the 27th or 28th."""
    years, month = divmod(9 + 4 * (minor - 31), 12)
    return calendar.timegm((2025 + years, month + 1, 27, 0, 0, 0))


def warning() -> str | None:
    """A hanging API server must raise an alert, and not make the node discard the report."""
    seconds = PROBE_SECONDS * (4 if guest.ask("systemd-detect-virt")[1].strip() == "qemu" else 1)
    try:
        status, _, words = guest.ask("/usr/lib/richtfest/kubernetes-health", "all", timeout=seconds)
    except subprocess.TimeoutExpired:
        return f"Kubernetes did not answer the probes within {seconds} seconds"
    return words.strip() if status else None


def report() -> dict[str, Any]:
    """The node runs the probes only on request, so this raises their alerts."""
    import kube
    version = kube.version().removeprefix("v")
    return {"application": {"name": "Kubernetes", "version": version,
                            "end_of_support": end_of_support(int(version.split(".")[1]))},
            "warning": warning()}

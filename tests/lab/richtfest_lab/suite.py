# SPDX-License-Identifier: GPL-3.0-or-later
"""The paths and helpers that the lab's tests share with their fixtures."""

import os
import re
import time
from typing import Any

from richtfest_lab.faults.powered import QEMU
from richtfest_lab.vm.machine import Machine

ROOT = os.path.abspath(os.path.join(os.path.dirname(__file__), "..", "..", ".."))
# The second is a processor that the emulator has forgotten to wake (see richtfest_lab/host.py).
DEAD_KERNEL = r"Kernel panic - not syncing.*|rcu: rcu_\w+ kthread timer wakeup didn't happen.*"


def setting(name: str, default: str) -> str:
    """A path from the environment, or the one in the build folder."""
    return os.path.abspath(os.environ.get(name) or os.path.join(ROOT, default))


ISO = setting("RF_ISO", "build/richtfest.iso")
PROGRAM = setting("RF_PROGRAM", "build/richtfest")
LOGS = setting("RF_LAB_LOGS", "build/lab")
KEPT = os.path.join(LOGS, "kept")  # nodes that are installed once for an ISO
IMAGES = os.environ.get("RF_GUEST_IMAGES")  # the guests' images, built elsewhere with all that belongs in them


class Lab:
    """What one test gets: a folder, and machines that end with it."""

    def __init__(self, folder: str, boots: list[tuple[str, str, float]]) -> None:
        self.folder = folder
        self.machines: list[Any] = []
        self.kernel = QEMU  # of its benches: see the fixture `kernel`
        self._boots = boots

    def path(self, name: str) -> str:
        """A file in the test's folder."""
        return os.path.join(self.folder, name)

    def start(self, spec: Any) -> Any:
        """Starts a machine; the test's end stops it."""
        machine = Machine(spec, self.path(spec.name))
        self.machines.append(machine)
        self._boots.append((os.path.basename(self.folder), spec.name, time.monotonic()))
        return machine.start()

    def take(self, machine: Any) -> Any:
        """Starts a workbench; the test's end stops it, and a failure shows its console."""
        self.machines.append(machine)
        return machine.start()

    def drop(self, machine: Any) -> None:
        """One that has served: its end is no reason to wait no longer for the others."""
        machine.stop()
        self.machines.remove(machine)

    def stop(self) -> None:
        """Stops them all."""
        for machine in self.machines:
            machine.stop()

    def trouble(self) -> str | None:
        """For Reports.wait(): why it makes no sense to wait on."""
        for machine in self.machines:
            if not machine.alive():
                return f"QEMU of {machine.spec.name} has ended\n{machine.console.tail()}"
            if machine.out_of_room():
                return f"{machine.spec.name} is paused: this host's disk is full (df {machine.folder})"
            dead = re.search(DEAD_KERNEL, machine.console.text())
            if dead:
                return f"{machine.spec.name}: {dead.group(0)}\n{machine.console.tail()}"
        return None


def picture_path(folder: str, name: str) -> str:
    """Where a picture for the docs belongs: into the folder that RF_SCREENSHOTS names, else into the test's own."""
    wanted = os.path.abspath(os.environ.get("RF_SCREENSHOTS") or folder)
    os.makedirs(wanted, exist_ok=True)
    return os.path.join(wanted, name)

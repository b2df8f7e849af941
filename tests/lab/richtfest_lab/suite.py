# SPDX-License-Identifier: GPL-3.0-or-later
"""The paths and helpers that the lab's tests share with their fixtures."""

import contextlib
import json
import os
import re
import time
from collections.abc import Iterator
from typing import Any

import pytest

from richtfest_lab.errors import LabMissing
from richtfest_lab.faults.powered import QEMU
from richtfest_lab.guests import caddy, recipe_lab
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


def artefacts_of_images(recipe: str) -> Any:
    """The artefacts in the manifest beside the ISO, if the recipe's image is that ISO's; else none."""
    image, manifest = os.path.join(IMAGES or "", f"{recipe}.qcow2"), f"{ISO}.json"
    if not os.path.exists(image) or not os.path.exists(manifest):
        return []
    with open(manifest, encoding="utf-8") as file:
        known = json.load(file)
    of_iso = any(payload["path"] == f"/guests/{recipe}.qcow2" and payload["size"] == os.path.getsize(image)
                 for payload in known["payloads"])
    return known["artefacts"] if of_iso else []


def lacking_artefacts(program: str, recipe: str) -> Any:
    """What the recipe needs, Debian does not carry, and is not here: names; [] where the recipe is whole."""
    if IMAGES:
        return recipe_lab.missing(artefacts_of_images(recipe), recipe)
    return recipe_lab.lacking_artefacts(program, recipe)


@contextlib.contextmanager
def published(house: Any, name: str) -> Iterator[Any]:
    """One of its guests, healthy and reached by its published name."""
    try:
        caddy.program()
    except LabMissing as missing:
        pytest.skip(str(missing))
    with alone(house, name) as guest:
        yield guest


@contextlib.contextmanager
def alone(house: Any, name: str) -> Iterator[Any]:
    """One of its guests, healthy. It is powered off at the end, even if it never came up."""
    try:
        yield house.up(name)
    finally:
        house.down(name)


def picture_path(folder: str, name: str) -> str:
    """Where a picture for the docs belongs: into the folder that RF_SCREENSHOTS names, else into the test's own."""
    wanted = os.path.abspath(os.environ.get("RF_SCREENSHOTS") or folder)
    os.makedirs(wanted, exist_ok=True)
    return os.path.join(wanted, name)

# SPDX-License-Identifier: GPL-3.0-or-later
"""Chooses the demo's guests by the host, and adapts their profile to a server in QEMU."""

import dataclasses
import math
import os
from pathlib import Path
from typing import Any

import yaml  # type: ignore[import]

from demo.site import Wrong, memory_mib
from richtfest_lab import host
from richtfest_lab.inputs.profile import Profile

PROFILES = Path(__file__).resolve().parents[1] / "profiles"
SMALL_DISK = "12 GB"  # the largest minimum of the sample's recipes; growing a file system is slow under emulation
APPS_MEMORY = {"dc1": "2 GB", "crm": "2 GB", "cloud": "3 GB"}
DEFAULT_OVERCOMMIT = 4
TOUR = "`make tour` shows the whole sample customer in containers, without KVM"


@dataclasses.dataclass(frozen=True)
class Size:
    title: str
    profile: str
    server_gib: int
    host_gib: int


SIZES = {  # largest first
    "all": Size("the whole sample customer", "musterkunde.yaml", 24, 28),
    "apps": Size("domain controller, CRM and Nextcloud", "musterkunde.yaml", 10, 14),
    "controller": Size("the domain controller alone", "examples/directory.yaml", 0, 0),
}


@dataclasses.dataclass(frozen=True)
class Choice:
    size: str | None  # a key of SIZES, or None for the user's own profile
    path: str
    explanation: str

    @property
    def partial(self) -> bool:
        """Whether guests of the sample customer are left out."""
        return self.size not in (None, "all")


def emulated() -> bool:
    return bool(host.accelerator().name == "tcg")


def host_memory_gib() -> float:
    """Installed memory. Free memory would change between building the ISO and starting the server."""
    return os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") / 2**30


def size_for_host() -> tuple[str, str]:
    """The largest size that fits, and the reason."""
    if emulated():
        return "controller", "this host has no usable nested KVM"
    if asked := os.environ.get("RUN_MEMORY"):
        gib = memory_mib("RUN_MEMORY", asked) / 1024
        return next(name for name, size in SIZES.items() if gib >= size.server_gib), f"RUN_MEMORY is {asked}"
    gib = host_memory_gib()
    fitting = next(name for name, size in SIZES.items() if gib >= size.host_gib)
    return fitting, f"this host has KVM and {int(gib)} GiB of memory"


def choose() -> Choice:
    name, path = os.environ.get("RUN_GUESTS"), os.environ.get("RUN_PROFILE")
    if name and path:
        raise Wrong("RUN_GUESTS and RUN_PROFILE both select the guests; set only one")
    if path:
        return Choice(None, path, f"those of {path}, because RUN_PROFILE is set")
    if name and name not in SIZES:
        raise Wrong(f"RUN_GUESTS={name}: write all, apps or controller")
    memory = os.environ.get("RUN_MEMORY")
    if name and memory and memory_mib("RUN_MEMORY", memory) < SIZES[name].server_gib * 1024:
        raise Wrong(f"RUN_GUESTS={name} needs RUN_MEMORY={SIZES[name].server_gib}G or more, not {memory}")
    name, reason = (name, f"RUN_GUESTS is {name}") if name else size_for_host()
    larger = list(SIZES)[:list(SIZES).index(name)]
    offers = [f"; RUN_GUESTS={other} installs {SIZES[other].title} (for hosts with {SIZES[other].host_gib} GiB)"
              for other in reversed(larger)]
    slow = "; both are very slow without KVM" if len(larger) > 1 and emulated() else ""
    explanation = f"{SIZES[name].title}, because {reason}{''.join(offers)}{slow}{f'. {TOUR}' * bool(larger)}"
    return Choice(name, str(PROFILES / SIZES[name].profile), explanation)


def guests_of(text: Profile) -> list[dict[str, Any]]:
    return yaml.safe_load(text.text).get("guests") or []


def public_hostname(guest: dict[str, Any]) -> str | None:
    return (guest.get("settings") or {}).get("host")


def select(text: Profile, choice: Choice) -> list[str]:
    """Reduces the profile to the chosen guests. Like the functions below, returns the changes as text."""
    if choice.size != "apps":
        return []
    for number, guest in reversed(list(enumerate(guests_of(text)))):
        if guest["name"] in APPS_MEMORY:
            text.set(f"guests.{number}.memory", APPS_MEMORY[guest["name"]])
        else:
            text.remove(f"guests.{number}")
    text.set("requires.memory", f"{SIZES['apps'].server_gib} GiB").remove("access.vpn")
    memory = ", ".join(f"{name} {amount}" for name, amount in APPS_MEMORY.items())
    return [f"memory: {memory}", "no VPN, because the terminal server and the network drives are left out"]


def adapt(text: Profile, choice: Choice) -> list[str]:
    """Selects the guests, and replaces what cannot work in the demo."""
    changes = select(text, choice)
    guests = guests_of(text)
    if any(map(public_hostname, guests)) and not (text.has("access.tls") and text.get("access.tls") == "own"):
        text.set("access.tls", "own").remove("access.acme_directory")
        changes.append("certificates from the node's own CA, because no ACME server can reach the demo")
    if text.has("mail.server") and text.get("mail.server").startswith("smtp://mail.musterkunde.example"):
        text.remove("mail")
        changes.append("no outgoing mail, because the sample's mail server does not exist")
    if choice.size and (choice.size == "apps" or emulated() or os.environ.get("RUN_DISK")):
        for number in range(len(guests)):
            text.set(f"guests.{number}.disk", SMALL_DISK)
            if text.has(f"guests.{number}.data_disks"):
                text.set(f"guests.{number}.data_disks", [{"size": SMALL_DISK}])
        changes.append(f"each guest has a disk of {SMALL_DISK}")
    if choice.size and emulated():
        text.set("updates", {"automatic": False})
        changes.append("one core per guest and no automatic updates, because the server is emulated")
    return changes


def fit_cores(text: Profile, cores: int) -> list[str]:
    """Lets the guests share a server with few cores. No recipe defaults to more than two."""
    for number, guest in enumerate(guests_of(text)):
        if int(guest.get("cores", 2)) > cores:
            text.set(f"guests.{number}.cores", cores)
    needed = math.ceil(sum(int(guest.get("cores", 2)) for guest in guests_of(text)) / cores)
    if text.has("node.overcommit") or needed <= DEFAULT_OVERCOMMIT:
        return []
    text.set("node.overcommit", needed)
    return [f"node.overcommit: {DEFAULT_OVERCOMMIT} -> {needed}"]

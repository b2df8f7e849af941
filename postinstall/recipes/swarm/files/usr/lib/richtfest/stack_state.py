# SPDX-License-Identifier: GPL-3.0-or-later
"""The checks of a stack that need the swarm's state. The node applies all other rules (compose_stack.h).
`config` is the output of `docker stack config`."""

import ipaddress
import os
import re
from collections.abc import Iterator

from swarm import STACK, Json

PINS = re.compile(r"node\.hostname==|node\.id==|node\.role==manager$", re.IGNORECASE)  # a label may match several


def pinned_to(service: Json, members: list[str], ids: dict[str, str]) -> str:
    """The guest that the constraints name, or "". `members` begins with the manager; `ids` maps node IDs to names."""
    for text in service.get("deploy", {}).get("placement", {}).get("constraints", []):
        if PINS.match(plain := text.replace(" ", "").lower()):
            key, _, value = plain.partition("==")
            return members[0] if key == "node.role" else ids.get(value, value)
    return ""


def volume_name(config: Json, key: str) -> str:
    return (config.get("volumes", {}).get(key) or {}).get("name") or f"{STACK}_{key}"


def bound_path(options: Json) -> str:
    """The host path behind a volume with these driver options, or ""."""
    return os.path.normpath(options["device"]) if "bind" in options.get("o", "") and options.get("device") else ""


def stored_name(config: Json, mount: Json) -> str:
    """The host path, or else the volume's name in Docker."""
    if mount["type"] == "bind":
        return os.path.normpath(mount["source"])
    volume = config.get("volumes", {}).get(mount["source"]) or {}
    return bound_path(volume.get("driver_opts", {})) or volume_name(config, mount["source"])


def overlap(one: str, other: str) -> bool:
    return one.startswith(f"{other}/") or other.startswith(f"{one}/")


def placement_mistakes(config: Json, data: dict[str, list[int]], members: list[str], ids: dict[str, str],
                       places: dict[str, str]) -> Iterator[str]:
    """Each local volume or host path belongs to the guest that first had it. Adds new ones to `places`.
    `data` has the indexes of those mounts for each service."""
    for name, service in config["services"].items():
        if (wanted := pinned_to(service, members, ids)) not in ("", *members):
            yield f"service {name} is constrained to {wanted}, but this swarm has only {', '.join(members)}"
            continue
        if not wanted and name in data and not service.get("deploy", {}).get("mode", "").startswith("global"):
            yield f"service {name} could move away from its data; move its constraint's variable to `variables`"
            continue
        wanted = wanted or "every guest"
        for index in data.get(name, []):
            stored = stored_name(config, service["volumes"][index])
            stored = next((path for path in places if places[path] != wanted and overlap(path, stored)), stored)
            if places.setdefault(stored, wanted) != wanted:
                yield (f"the data of {stored} is on {places[stored]}, so service {name} would not find it on {wanted}; "
                       "correct the constraint, or see docs/how-to/swarm.md#limits")


def misplaced_readers(config: Json, members: list[str], ids: dict[str, str], places: dict[str, str]) -> Iterator[str]:
    """A read-only host path needs no constraint, unless a service writes to it on one guest."""
    for name, service in config["services"].items():
        paths = [stored_name(config, mount) for mount in service.get("volumes", [])
                 if mount["type"] == "bind" and mount.get("read_only")]
        for data, place in places.items():
            elsewhere = place in members and place != pinned_to(service, members, ids)
            if elsewhere and any(f"{path}/".startswith(f"{data}/") for path in paths):
                yield f"the data of {data} is on {place}; constrain service {name} to that guest"


def written(config: Json, name: str) -> set[str]:
    """The volumes and host paths that the service would write to."""
    return {stored_name(config, mount) for mount in config["services"].get(name, {}).get("volumes", [])
            if mount["type"] in ("bind", "volume") and not mount.get("read_only")}


def written_now(task: Json) -> set[str]:
    """The same for the specification of a task in Docker."""
    return {bound_path(mount.get("VolumeOptions", {}).get("DriverConfig", {}).get("Options", {})) or
            os.path.normpath(mount["Source"]) for mount in task.get("ContainerSpec", {}).get("Mounts", [])
            if mount.get("Source") and not mount.get("ReadOnly") and not mount["Source"].endswith(".sock")}


def intersect(some: set[str], others: set[str]) -> bool:
    return any(one == other or overlap(one, other) for one in some for other in others)


def used_networks(config: Json) -> set[str]:
    return {key for service in config["services"].values() for key in service.get("networks") or ["default"]}


def external_names(config: Json, kind: str) -> dict[str, str]:
    """Docker's name for each external network, config or secret that a service uses."""
    used = used_networks(config) if kind == "networks" else {
        entry.get("source") for service in config["services"].values() for entry in service.get(kind, [])}
    return {key: entry.get("name", key) for key, entry in config.get(kind, {}).items()
            if key in used and (entry or {}).get("external")}


def subnets(network: Json) -> list[str]:
    return [entry["subnet"] for entry in network.get("ipam", {}).get("config", []) if entry.get("subnet")]


def overlapping_networks(config: Json, existing: list[Json]) -> Iterator[str]:
    """Docker would create such a network, but never start a task in it. `existing` is Docker's list of networks."""
    taken = {network["Name"]: [entry["Subnet"] for entry in network["IPAM"].get("Config") or [] if entry.get("Subnet")]
             for network in existing if network["Scope"] == "swarm"}
    for key in sorted(used_networks(config)):
        options = config.get("networks", {}).get(key) or {}
        if options.get("external") or (name := options.get("name") or f"{STACK}_{key}") in taken:
            continue
        try:
            wanted = [ipaddress.ip_network(text, strict=False) for text in subnets(options)]
        except ValueError:
            yield f"the network {key} has an invalid subnet; write for example 10.30.0.0/24"
            continue
        for other, texts in taken.items():
            for text in texts:
                if any(ipaddress.ip_network(text, strict=False).overlaps(subnet) for subnet in wanted):
                    yield (f"the subnet of the network {key} overlaps the network {other} ({text}); choose another "
                           "subnet, or remove `ipam`")
        taken[name] = subnets(options)


def changed_networks(config: Json, existing: set[str], known: Json) -> Iterator[str]:
    """Docker ignores the options of a network that exists. Records those of new networks in `known`."""
    for key in sorted(used_networks(config)):
        options = {"driver": "overlay"} | (config.get("networks", {}).get(key) or {})
        name = options.pop("name", "") or f"{STACK}_{key}"
        if name not in existing:
            known[name] = options
        if not options.get("external") and known.setdefault(name, options) != options:
            remedy = "another name and another subnet" if subnets(options) else "another name"
            yield f"Docker cannot change the options of the network {key}; give it {remedy}"


def changed_volumes(config: Json, known: Json) -> Iterator[str]:
    """Docker ignores the options of a volume that exists. Adds new volumes to `known`."""
    for key, volume in config.get("volumes", {}).items():
        name = volume_name(config, key)
        options = [(volume or {}).get("driver", "local"), (volume or {}).get("driver_opts", {})]
        if not (volume or {}).get("external") and known.setdefault(name, options) != options:
            yield f"Docker cannot change the driver or options of the volume {key}; give it another name"


def changed_modes(config: Json, present: dict[str, Json]) -> Iterator[str]:
    """Docker would fail halfway through the stack."""
    for name in sorted(present.keys() & config["services"].keys()):
        wanted = config["services"][name].get("deploy", {}).get("mode", "replicated")
        if wanted.title().replace("-", "") not in present[name]["Spec"]["Mode"]:
            yield f"Swarm cannot change the mode of service {name}; give it another name"


def ceded_ports(config: Json, name: str, endpoint: Json) -> list[Json]:
    """The ports of a deployed service that another one needs. Two services can have the same port in `mode: host`."""
    if name not in config["services"]:  # Docker removes it first
        return []
    wanted = [port for other, service in config["services"].items() if other != name
              for port in service.get("ports", []) if port.get("published")]
    return [held for held in endpoint.get("Ports", [])
            if any(str(port["published"]) == str(held.get("PublishedPort")) and
                   port.get("protocol", "tcp").lower() == held["Protocol"] and
                   not port.get("mode") == held.get("PublishMode") == "host" for port in wanted)]

# SPDX-License-Identifier: GPL-3.0-or-later
"""What `docker stack deploy` would accept silently, although it loses data or cannot work."""

import os
import re
from collections.abc import Iterator

import yaml  # type: ignore[import]
from swarm import STACK, Json

PINS = re.compile(r"node\.hostname==|node\.id==|node\.role==manager$", re.IGNORECASE)  # a label may match several
NOT_ON_DISK = ("nfs", "nfs4", "cifs", "smb3", "ceph", "tmpfs")  # as in postinstall/catalog/compose_stack.c
# Docker checks these only after it has removed services.
CHOICES = {("restart_policy", "condition"): ("none", "on-failure", "any"),
           ("update_config", "failure_action"): ("continue", "pause", "rollback"),
           ("rollback_config", "failure_action"): ("continue", "pause", "rollback")}
WITHOUT_DEFAULT = re.compile(r"\$\$|\$([A-Za-z_]\w*)|\$\{([A-Za-z_]\w*)\}")


def unset_variables(text: str, known: set[str]) -> list[str]:
    """Docker would substitute an empty string, and might set up a database without a password."""
    scalars = (token.value for token in yaml.scan(text) if isinstance(token, yaml.ScalarToken))
    used = {plain or braced for scalar in scalars for plain, braced in WITHOUT_DEFAULT.findall(scalar)}
    return sorted(used - known - {""})


def is_pinned(service: Json) -> bool:
    deploy = service.get("deploy", {})
    constraints = deploy.get("placement", {}).get("constraints", [])
    everywhere = deploy.get("mode") == "global" and not constraints
    return everywhere or any(PINS.match(text.replace(" ", "")) for text in constraints)


def pinned_to(service: Json, members: list[str], ids: dict[str, str]) -> str:
    """The guest that the constraints name, or "". `members` begins with the manager; `ids` maps node IDs to names."""
    for text in service.get("deploy", {}).get("placement", {}).get("constraints", []):
        if PINS.match(plain := text.replace(" ", "").lower()):
            key, _, value = plain.partition("==")
            return members[0] if key == "node.role" else ids.get(value, value)
    return ""


def stays_in_guest(config: Json, mount: Json) -> bool:
    if mount["type"] == "bind":
        return not mount.get("read_only") and not mount["source"].endswith(".sock")
    if mount["type"] != "volume":
        return False
    volume = config.get("volumes", {}).get(mount["source"]) or {}
    options = volume.get("driver_opts", {})
    return volume.get("driver", "local") == "local" and (options.get("type") not in NOT_ON_DISK or
                                                         "bind" in options.get("o", ""))


def starts_first(service: Json) -> bool:
    return any(service.get("deploy", {}).get(key, {}).get("order") == "start-first"
               for key in ("update_config", "rollback_config"))


def service_mistakes(config: Json, service: Json, project: str) -> Iterator[str]:
    if service.get("build"):
        yield "has `build`, which Swarm ignores; push the image to a registry"
    if service.get("tmpfs"):
        yield "has `tmpfs`, which Swarm ignores; use `type: tmpfs` in `volumes`"
    for (section, key), allowed in CHOICES.items():
        if (value := service.get("deploy", {}).get(section, {}).get(key)) and value not in allowed:
            yield f"has `{key}: {value}` in `{section}`; use one of {', '.join(allowed)}"
    for mount in service.get("volumes", []):
        if mount["type"] == "bind" and f"{mount['source']}/".startswith(project + "/"):
            yield f"mounts a relative path at {mount['target']}; use `configs` for files, and a volume for data"
        elif mount["type"] == "volume" and not mount.get("source"):
            yield f"would lose {mount['target']} at each update; name that volume, or give it `type: tmpfs`"
        elif stays_in_guest(config, mount) and not is_pinned(service):
            yield (f"would find {mount['source']} empty on another guest; "
                   "add `deploy: {placement: {constraints: [node.hostname == GUEST]}}`")
        elif stays_in_guest(config, mount) and not mount.get("read_only") and starts_first(service):
            yield f"would run two versions that both write to {mount['source']}; remove `order: start-first`"


def mistakes(config: Json, port: int, project: str) -> list[str]:
    """`config` is the output of `docker stack config` for the files below the directory `project`."""
    found = [f"service {name} {text}" for name, service in config["services"].items()
             for text in service_mistakes(config, service, project)]
    if not any(entry.get("published") == port and entry.get("protocol", "tcp") == "tcp"
               for service in config["services"].values() for entry in service.get("ports", [])):
        found.append(f"no service publishes TCP port {port}; correct `ports` or `port`")
    return found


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


def placement_mistakes(config: Json, members: list[str], ids: dict[str, str], places: dict[str, str]) -> Iterator[str]:
    """Each local volume or host path belongs to the guest that first had it. Adds new ones to `places`."""
    for name, service in config["services"].items():
        if (wanted := pinned_to(service, members, ids)) not in ("", *members):
            yield f"service {name} is constrained to {wanted}, but this swarm has only {', '.join(members)}"
            continue
        wanted = wanted or "every guest"  # service_mistakes leaves only global services
        for mount in service.get("volumes", []):
            data = stored_name(config, mount) if stays_in_guest(config, mount) else ""
            data = next((path for path in places if data and places[path] != wanted and overlap(path, data)), data)
            if data and places.setdefault(data, wanted) != wanted:
                yield (f"the data of {data} is on {places[data]}, so service {name} would not find it on {wanted}; "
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


def late_failures(config: Json, secrets: set[str]) -> Iterator[str]:
    """Docker finds these only after it has removed services. `secrets` are defined outside the file."""
    for key in sorted(used_networks(config) - {"default", *config.get("networks", {})}):
        yield f"`networks` does not define {key}"
    for key in sorted(secrets):
        if (config.get("secrets", {}).get(key) or {}).get("file"):
            yield f"the secret {key} is both a file and a password; rename one"
    publishers: dict[tuple[int, str], str] = {}
    for name, service in config["services"].items():
        for kind in ("configs", "secrets", "volumes"):
            used = {entry.get("source", "") for entry in service.get(kind, [])
                    if entry.get("type", "volume") == "volume"}
            for key in sorted(used - {"", *config.get(kind, {}), *(secrets if kind == "secrets" else ())}):
                yield f"`{kind}` does not define {key}, which service {name} uses"
        for port in service.get("ports", []):
            routed = port.get("published") and port.get("mode", "ingress") == "ingress"
            if routed and publishers.setdefault((port["published"], port.get("protocol", "tcp")), name) != name:
                yield f"service {name} publishes port {port['published']}, as does another"


def missing_externals(config: Json, existing: dict[str, set[str]], secrets: set[str]) -> Iterator[str]:
    """Docker finds these late too. `existing` has the names of its networks, configs and secrets."""
    for kind, names in existing.items():
        used = used_networks(config) if kind == "networks" else {
            entry.get("source") for service in config["services"].values() for entry in service.get(kind, [])}
        for key, entry in config.get(kind, {}).items():
            needed = key in used and not (kind == "secrets" and key in secrets)
            if needed and (entry or {}).get("external") and entry.get("name", key) not in names:
                yield f"`{kind}` has {key} as external, but it does not exist; create it in the manager"


def changed_networks(config: Json, existing: set[str], known: Json) -> Iterator[str]:
    """Docker ignores the options of a network that exists. Records those of new networks in `known`."""
    for key in sorted(used_networks(config)):
        options = {"driver": "overlay"} | (config.get("networks", {}).get(key) or {})
        name = options.pop("name", "") or f"{STACK}_{key}"
        if name not in existing:
            known[name] = options
        if not options.get("external") and known.setdefault(name, options) != options:
            yield f"Docker cannot change the options of the network {key}; give it another name"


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


def unsubstituted(config: Json, files: list[Json], known: set[str]) -> Iterator[str]:
    """Unlike Compose, Swarm takes an env_file literally."""
    used = {os.path.normpath(path) for service in config["services"].values() for path in service.get("env_file", [])}
    for file in files:
        names = set(re.findall(r"\$\{?(\w+)", re.sub(r"(?m)^\s*#.*", "", file["text"]))) & known
        if names and os.path.normpath(file["path"]) in used:
            yield f"Swarm does not substitute {min(names)} in the env_file {file['path']}; use `environment`"

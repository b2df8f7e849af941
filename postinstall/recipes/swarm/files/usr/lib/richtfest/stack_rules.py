# SPDX-License-Identifier: GPL-3.0-or-later
"""What `docker stack deploy` would accept silently, although it loses data or cannot work."""

import re
from collections.abc import Iterator

import yaml  # type: ignore[import]
from swarm import Json

PINS = re.compile(r"node\.hostname==|node\.id==|node\.role==manager$", re.IGNORECASE)  # a label may match several
WITHOUT_DEFAULT = re.compile(r"\$\$|\$([A-Za-z_]\w*)|\$\{([A-Za-z_]\w*)\}")


def unset_variables(text: str, known: set[str]) -> list[str]:
    """Docker would substitute an empty string, and might set up a database without a password."""
    scalars = (token.value for token in yaml.scan(text) if isinstance(token, yaml.ScalarToken))
    used = {plain or braced for scalar in scalars for plain, braced in WITHOUT_DEFAULT.findall(scalar)}
    return sorted(used - known - {""})


def is_pinned(service: Json) -> bool:
    deploy = service.get("deploy", {})
    constraints = deploy.get("placement", {}).get("constraints", [])
    return deploy.get("mode") == "global" or any(PINS.match(text.replace(" ", "")) for text in constraints)


def stays_in_guest(config: Json, mount: Json) -> bool:
    if mount["type"] == "bind":
        return not mount.get("read_only") and not mount["source"].endswith(".sock")
    if mount["type"] != "volume":
        return False
    volume = config.get("volumes", {}).get(mount["source"]) or {}
    return volume.get("driver", "local") == "local" and volume.get("driver_opts", {}).get("type", "none") == "none"


def service_mistakes(config: Json, service: Json, project: str) -> Iterator[str]:
    if service.get("build"):
        yield "has `build`, which Swarm ignores; push the image to a registry"
    for mount in service.get("volumes", []):
        if mount["type"] == "bind" and f"{mount['source']}/".startswith(project + "/"):
            yield f"mounts a relative path at {mount['target']}; use `configs` for files, and a volume for data"
        elif mount["type"] == "volume" and not mount.get("source"):
            yield f"would lose {mount['target']} at each update; name that volume, or make it a tmpfs"
        elif stays_in_guest(config, mount) and not is_pinned(service):
            yield (f"would find {mount['source']} empty on another guest; "
                   "add `deploy: {placement: {constraints: [node.hostname == GUEST]}}`")


def mistakes(config: Json, port: int, project: str) -> list[str]:
    """`config` is the output of `docker stack config` for the files in the directory `project`."""
    found = [f"service {name} {text}" for name, service in config["services"].items()
             for text in service_mistakes(config, service, project)]
    if not any(entry.get("published") == port and entry.get("protocol", "tcp") == "tcp"
               for service in config["services"].values() for entry in service.get("ports", [])):
        found.append(f"no service publishes TCP port {port}; correct `ports` or `port`")
    return found

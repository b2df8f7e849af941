# SPDX-License-Identifier: GPL-3.0-or-later
"""The compose project of a `containers` guest: its files, its commands and the state of its services."""

import json
import os
import subprocess
import time
from typing import Any

import guest

PROJECT = "app"  # prefixes the names of volumes, so changing it would orphan their data
DIRECTORY = "/srv/containers"
FILE = DIRECTORY + "/compose.yaml"
STATE = "/etc/richtfest/containers"
PASSWORDS = STATE + "/passwords.json"
SERVICES = STATE + "/services.json"
WORKING = STATE + "/working.json"
CHANGING = STATE + "/changing"  # the files may be those of settings that have not worked yet
SOCKET, DOCKER_SOCKET = "/run/podman/podman.sock", "/run/docker.sock"
PROXY = STATE + "/proxy.env"
COMPOSE = ["docker-compose", "--ansi=never", "--project-name", PROJECT, "--project-directory", DIRECTORY]
LABEL = "com.docker.compose."
STABLE_SECONDS = 10  # after a restart; a crash loop also has moments in which the container runs

Json = dict[str, Any]


class ComposeError(Exception):
    """A compose command failed. The message contains no generated password."""


class Unusable(Exception):
    """The settings cannot work, however often they are tried."""


def working() -> Json:
    """The last {compose, variables, files} that started. Earlier releases stored only the compose file."""
    return json.loads(guest.get(WORKING) or "null") or {"compose": guest.get(FILE), "variables": {}, "files": {}}


def passwords() -> dict[str, str]:
    return json.loads(guest.get(PASSWORDS) or "{}")


def environment(project: Json | None = None) -> dict[str, str]:
    """Passwords reach compose through its environment, which only root can read."""
    return {
        **(project or working())["variables"],
        **passwords(),
        "PWD": DIRECTORY,
        "PATH": "/usr/sbin:/usr/bin",
        "HOME": "/root",
        "DOCKER_HOST": "unix://" + SOCKET,
        "DOCKER_BUILDKIT": "0",  # Podman implements only the classic build API
    }


def redacted(text: str) -> str:
    for name, value in passwords().items():
        text = text.replace(value, f"${{{name}}}")
    return text


def compose(project: Json, *words: str) -> subprocess.CompletedProcess[str]:
    """Run a command on the project's compose file. Its output is captured, because it can quote passwords."""
    done = subprocess.run(
        [*COMPOSE, "--file", "-", *words],
        input=project["compose"], env=environment(project), cwd=DIRECTORY, capture_output=True,
        encoding="utf-8", errors="replace",
    )  # fmt: skip
    if done.returncode:
        lines = redacted(done.stderr.strip() or done.stdout.strip()).splitlines()
        raise ComposeError(f"compose {words[0]} failed: {' '.join(lines[-3:])}")
    return done


def link_socket() -> None:
    """For services that mount Docker's socket. Podman has made a directory of it in earlier releases."""
    if os.path.isdir(DOCKER_SOCKET):
        os.rmdir(DOCKER_SOCKET)
    if not os.path.lexists(DOCKER_SOCKET):
        os.symlink(SOCKET, DOCKER_SOCKET)


def up(project: Json) -> None:
    """Create, recreate or start the containers that differ. `pull_policy` must not upgrade an image at a boot."""
    compose(project, "up", "--detach", "--remove-orphans", "--pull=missing")


def expectations(config: Json, probed: bool) -> Json:
    """For each service of a resolved compose file: its number of containers, and whether it may end.
    `probed` is whether an HTTP probe would notice that the application has ended."""
    services = config["services"]
    jobs = {
        name
        for service in services.values()
        for name, dependency in service.get("depends_on", {}).items()
        if dependency.get("condition") == "service_completed_successfully"
    }
    servers = {name for name, each in services.items() if each.get("ports") or each.get("network_mode") == "host"}
    lasting = {name for name, each in services.items() if each.get("restart") in ("always", "unless-stopped")}
    if not probed:
        lasting = lasting | servers or set(services)
    jobs |= services.keys() - lasting
    return {
        name: {"replicas": service.get("scale", service.get("deploy", {}).get("replicas", 1)), "job": name in jobs}
        for name, service in services.items()
    }


def container_problem(container: Json, job: bool) -> str | None:
    state = container["State"]
    if state in ("exited", "stopped"):
        return None if job and container["ExitCode"] == 0 else f"has exited with status {container['ExitCode']}"
    if state != "running":
        return f"is {state}"
    if "unhealthy" in container["Status"]:
        return "fails its healthcheck"
    if "starting" in container["Status"]:
        return "has not passed its healthcheck yet"
    if container["Restarts"] and time.time() - container["StartedAt"] < STABLE_SECONDS:
        return "has just been restarted"
    return None


def problems(timeout: float, expected: Json | None = None) -> list[str]:
    """One sentence for each service that is not in its expected state."""
    expected = expected or json.loads(guest.get(SERVICES))
    listing = guest.run(
        "podman", "ps", "--all", "--format=json", f"--filter=label={LABEL}project={PROJECT}",
        f"--filter=label={LABEL}oneoff=False", stdout=subprocess.PIPE, timeout=timeout,
    )  # fmt: skip
    containers, found = json.loads(listing.stdout), []
    for name, service in sorted(expected.items()):
        own = [container for container in containers if container["Labels"].get(LABEL + "service") == name]
        reasons = [reason for container in own if (reason := container_problem(container, service["job"]))]
        if len(own) < service["replicas"]:
            reasons.append(f"has {len(own)} of {service['replicas']} containers")
        if reasons:
            found.append(f"service {name} {reasons[0]}")
    return found


def write_proxy(description: Json) -> None:
    """Podman's service reads this file whenever its socket starts it."""
    if url := description["secrets"].get("richtfest_proxy"):
        direct = ",".join(["localhost", description["subnet"], *description.get("no_proxy", [])])
        guest.put(PROXY, f"http_proxy={url}\nhttps_proxy={url}\nno_proxy={direct}\n", 0o600)
    elif os.path.exists(PROXY):
        os.unlink(PROXY)

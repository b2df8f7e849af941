# SPDX-License-Identifier: GPL-3.0-or-later
"""Deploys the stack that the node has made of the compose file; postinstall/catalog/compose_stack.h describes it."""

import contextlib
import hashlib
import json
import pathlib
import shutil
import time
from collections.abc import Callable

import guest
import stack_state
import stack_variables
import swarm
import yaml  # type: ignore[import]
from swarm import Json

SCRATCH = "/run/richtfest-stack"  # holds passwords, and exists only during a deployment
PROJECT = SCRATCH + "/p" * 8  # so that a relative path with ".." stays in there, and is recognized
GENERATED = SCRATCH + "/generated"
COMPOSE = PROJECT + "/compose.yaml"
VOLUMES = swarm.STATE + "/volumes.json"
SCHEDULE_SECONDS = 60
STOP_SECONDS = 300
IMMUTABLE = ("configs", "secrets")
UNASSIGNED = ("new", "pending")  # a task without an address in its network, or without a guest
START_SECONDS = 10  # until Swarm has begun an update, if there is one


def write_stack(file: Json) -> None:
    """Docker reads it as YAML, which allows neither surrogate pairs nor DEL."""
    text = json.dumps(file, ensure_ascii=False).replace("\x7f", "\\x7f")
    guest.put(COMPOSE, text.encode("ascii", "backslashreplace"), 0o600)


def write_project(settings: Json, stack: Json) -> None:
    shutil.rmtree(SCRATCH, ignore_errors=True)
    guest.directory(SCRATCH, 0o700)
    for file in settings.get("files", []):
        guest.put(f"{PROJECT}/{file['path']}", file["text"], 0o600)
    for name, text in stack["contents"].items():
        guest.put(path := f"{GENERATED}/config-{name}", text, 0o600)
        stack["file"]["configs"][name]["file"] = path
    write_stack(stack["file"])


def resolve(variables: dict[str, str]) -> Json:
    """The node has not seen the values of given secrets, so they can still make the stack unusable."""
    try:
        done = swarm.docker("stack", "config", "-c", COMPOSE, variables=variables)
        config = yaml.safe_load(done.stdout)
    except (swarm.DockerError, yaml.YAMLError) as error:
        raise swarm.Unusable(swarm.redacted(str(error))) from error
    if "ignoring IP-address" in done.stderr:
        raise swarm.Unusable(f"Swarm publishes a port on all addresses; remove the address from {swarm.GIVEN}")
    for name, service in config["services"].items():
        if any(mount.get("source", "").startswith(SCRATCH) for mount in service.get("volumes", [])):
            raise swarm.Unusable(f"service {name} gets a relative path from {swarm.GIVEN}; move it to `variables`")
        if empty := [key for key, value in service.get("environment", {}).items() if value is None]:
            guest.note(f"service {name} gets no value for {', '.join(empty)}")
    return config


def network_names() -> set[str]:
    return {network["Name"] for network in swarm.api("GET", "/networks")}


def check_changes(config: Json, data: dict[str, list[int]], members: list[str], present: dict[str, Json]) -> None:
    ids = {node["ID"]: node["Description"].get("Hostname", "") for node in swarm.api("GET", "/nodes")}
    known = json.loads(guest.get(VOLUMES) or "{}")
    if mistakes := [*stack_state.placement_mistakes(config, data, members, ids, known.setdefault("places", {})),
                    *stack_state.misplaced_readers(config, members, ids, known["places"]),
                    *stack_state.changed_networks(config, network_names(), known.setdefault("networks", {})),
                    *stack_state.overlapping_networks(config, swarm.api("GET", "/networks")),
                    *stack_state.changed_volumes(config, known.setdefault("options", {})),
                    *stack_state.changed_modes(config, present)]:
        raise swarm.Unusable(swarm.redacted("; ".join(mistakes)))
    guest.put(VOLUMES, json.dumps(known), 0o600)


def create_external_networks(config: Json) -> None:
    for name in sorted(set(stack_state.external_names(config, "networks").values()) - network_names()):
        swarm.api("POST", "/networks/create", {"Name": name, "Driver": "overlay", "Attachable": True})
        guest.note(f"created the external network {name}")


def versioned(name: str, path: str) -> Json:
    """Swarm cannot change a secret or config, so its name depends on its content."""
    try:
        digest = hashlib.sha256(pathlib.Path(path).read_bytes()).hexdigest()
    except OSError as error:
        raise swarm.Unusable(f"cannot read {path.removeprefix(PROJECT + '/')}; add it to `files`") from error
    return {"file": path.replace("$", "$$"), "name": f"{swarm.STACK}_{name[:47]}_{digest[:12]}"}


def failure_action(service: Json) -> str:
    """Swarm takes a job that ends quickly for a failed update, and would run its former version again."""
    return "continue" if service.get("deploy", {}).get("restart_policy", {}).get("condition") == "none" else "rollback"


def add_failure_actions(file: Json, config: Json) -> None:
    for name, service in config["services"].items():
        stated = service.get("deploy", {})
        if not stated.get("update_config", {}).get("failure_action") and not stated.get("mode", "").endswith("-job"):
            update = file["services"][name].setdefault("deploy", {}).setdefault("update_config", {})
            update["failure_action"] = failure_action(service)


def supplied_externals(stack: Json, config: Json, passwords: dict[str, str]) -> dict[str, str]:
    """The values of the missing external secrets. Docker would notice them only after it has removed services."""
    values = {}
    for kind in IMMUTABLE:
        existing = {entry["Spec"]["Name"] for entry in swarm.api("GET", f"/{kind}")}
        for key, name in stack_state.external_names(config, kind).items():
            if name in existing or (kind == "secrets" and key in passwords):
                continue
            if kind == "configs":
                raise swarm.Unusable(f"the external config {key} does not exist; create it in the manager")
            if (password := stack["secrets"].get(key, key)) not in passwords:
                raise swarm.Unusable(f"the secret {key} has no value; add {password} to `passwords`, or set it in "
                                     f"{swarm.GIVEN}")
            values[key] = passwords[password]
    return values


def add_versions(file: Json, config: Json, secrets: dict[str, str]) -> Json:
    """Adds `secrets` to the file, and names all configs and secrets by their content. Returns those."""
    added: Json = {kind: {name: file[kind][name] | versioned(name, entry["file"])
                          for name, entry in config.get(kind, {}).items() if entry.get("file")} for kind in IMMUTABLE}
    if twice := added["secrets"].keys() & secrets.keys():
        raise swarm.Unusable(f"the secret {min(twice)} is both a file and in {swarm.GIVEN}; rename one")
    for name, value in secrets.items():
        guest.put(path := f"{GENERATED}/secret-{name}", value, 0o600)
        twin = name != name.upper() and name.upper() in secrets  # Swarm ignores the case of names
        added["secrets"][name] = versioned(f"as_{name}" if twin else name, path)
    for kind in IMMUTABLE:
        file.setdefault(kind, {}).update(added[kind])
    return added


def stop_former_writers(config: Json, present: dict[str, Json]) -> None:
    """Docker would start a renamed service while its former tasks still write to the same data."""
    now = {name: stack_state.written_now(service["Spec"]["TaskTemplate"]) for name, service in present.items()}
    gains = {name: stack_state.written(config, name) - now.get(name, set()) for name in config["services"]}
    gained = {path for data in gains.values() for path in data}
    for name, service in present.items():
        lost = now[name] - stack_state.written(config, name)
        if any(stack_state.intersect(lost, data) for other, data in gains.items() if other != name):
            swarm.api("DELETE", f"/services/{service['ID']}")
    remaining = {service["ID"] for service in swarm.api("GET", "/services")}
    deadline = time.monotonic() + STOP_SECONDS
    while any(task.get("ServiceID") not in remaining and task["Status"]["State"] in ("starting", "running") and
              stack_state.intersect(stack_state.written_now(task["Spec"]), gained)
              for task in swarm.api("GET", "/tasks")):
        if time.monotonic() > deadline:
            raise swarm.DockerError("a removed service has not released its data yet; check that its guest is up")
        time.sleep(1)


def release_ports(config: Json) -> None:
    """Docker updates one service at a time, and refuses a port that another service still has."""
    deadline = time.monotonic() + SCHEDULE_SECONDS
    while holders := {name: service for name, service in swarm.services().items()
                      if stack_state.ceded_ports(config, name, service["Spec"].get("EndpointSpec", {})) or
                      stack_state.ceded_ports(config, name, service.get("Endpoint", {}))}:
        if time.monotonic() > deadline:
            raise swarm.DockerError(f"service {min(holders)} has not released a port that another service needs")
        for name, service in holders.items():
            endpoint = service["Spec"].get("EndpointSpec", {})
            if ceded := stack_state.ceded_ports(config, name, endpoint):
                endpoint["Ports"] = [port for port in endpoint["Ports"] if port not in ceded]
                swarm.api("POST", f"/services/{service['ID']}/update", service["Spec"],
                          version=service["Version"]["Index"])
        time.sleep(1)


def roll_back_unschedulable(services: dict[str, Json], since: dict[str, float]) -> None:
    """Swarm would wait forever, after it has stopped the former task. `since` is kept between calls."""
    for name, service in services.items():
        state = swarm.update_state(service)
        for task in swarm.tasks(service) if state in ("updating", "rollback_started") else []:
            stuck = task["Status"]["State"] in UNASSIGNED and task["DesiredState"] in ("ready", "running")
            if stuck and time.monotonic() > since.setdefault(task["ID"], time.monotonic()) + SCHEDULE_SECONDS:
                if state != "updating":
                    raise swarm.Unusable(f"service {name} cannot be rolled back{swarm.last_error(service)}")
                guest.note(f"service {name} cannot be scheduled{swarm.last_error(service)}")
                swarm.docker("service", "rollback", "--detach", service["ID"], variables={})
                since.clear()
                break


def await_updates(before: dict[str, Json]) -> None:
    began = time.monotonic()
    pending: dict[str, float] = {}
    while True:
        roll_back_unschedulable(services := swarm.services(), pending)
        states = {name: swarm.update_state(service) for name, service in services.items()}
        changed = [name for name in services.keys() & before.keys()
                   if services[name]["Spec"]["TaskTemplate"] != before[name]["Spec"]["TaskTemplate"]]
        starting = time.monotonic() < began + START_SECONDS and not all(states[name] for name in changed)
        if not starting and not {"updating", "rollback_started"} & set(states.values()):
            break
        time.sleep(2)
    if failed := [text for name, service in services.items() if (text := swarm.update_problem(name, service))]:
        raise swarm.Unusable("; ".join(failed))


def remove_unused(added: Json) -> None:
    """Swarm refuses to remove what a service uses, but not what `docker service rollback` would need."""
    previous = json.dumps([service.get("PreviousSpec") for service in swarm.services().values()])
    for kind in IMMUTABLE:
        wanted = {entry["name"] for entry in added[kind].values()}
        for entry in swarm.api("GET", f"/{kind}", filters=swarm.IN_STACK):
            if entry["Spec"]["Name"] not in wanted and entry["ID"] not in previous:
                with contextlib.suppress(swarm.DockerError):
                    swarm.api("DELETE", f"/{kind}/{entry['ID']}")


def deploy(settings: Json, stack: Json, members: list[str], once_checked: Callable[[], None]) -> None:
    """Waits for the rolling updates, but not for new services, which may need a worker that has not joined yet."""
    if stack["errors"]:
        raise swarm.Unusable("; ".join(stack["errors"]))
    passwords = stack_variables.passwords(settings)
    variables = stack_variables.environment(settings, stack["placeholders"], passwords)
    try:
        write_project(settings, stack)
        config, before = resolve(variables), swarm.services()
        added = add_versions(stack["file"], config, passwords | supplied_externals(stack, config, passwords))
        check_changes(config, stack["data"], members, before)
        once_checked()
        create_external_networks(config)
        stop_former_writers(config, before)
        release_ports(config)
        add_failure_actions(stack["file"], config)
        write_stack(stack["file"])
        guest.say("deploying the stack")
        swarm.docker("stack", "deploy", "--detach=true", "--prune", "--with-registry-auth", "--resolve-image=changed",
                     "-c", COMPOSE, swarm.STACK, variables=variables)
    finally:
        shutil.rmtree(SCRATCH, ignore_errors=True)
    replicas = {name: service.get("deploy", {}).get("replicas", 1) for name, service in config["services"].items()}
    guest.put(swarm.SERVICES, json.dumps(replicas), 0o600)
    await_updates(before)
    remove_unused(added)

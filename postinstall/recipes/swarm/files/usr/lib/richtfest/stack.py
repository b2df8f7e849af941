# SPDX-License-Identifier: GPL-3.0-or-later
"""Deploys the compose file as a stack. A second file adds the secrets and configs."""

import contextlib
import copy
import hashlib
import json
import pathlib
import re
import shutil
import time
from collections.abc import Callable

import guest
import stack_rules
import swarm
import yaml  # type: ignore[import]
from swarm import Json

SCRATCH = "/run/richtfest-stack"  # holds passwords, and exists only during a deployment
PROJECT = SCRATCH + "/p" * 8  # so that a relative path with ".." stays in there, and is recognized
COMPOSE, ADDED = PROJECT + "/compose.yaml", PROJECT + "/.richtfest/added.json"
VOLUMES = swarm.STATE + "/volumes.json"
SCHEDULE_SECONDS = 60
STOP_SECONDS = 300
IMMUTABLE = ("configs", "secrets")
START_SECONDS = 10  # until Swarm has begun an update, if there is one


def write_project(settings: Json) -> None:
    shutil.rmtree(SCRATCH, ignore_errors=True)
    guest.directory(SCRATCH, 0o700)
    for file in settings.get("files", []):
        guest.put(f"{PROJECT}/{file['path']}", file["text"], 0o600)
    guest.put(COMPOSE, settings["compose"], 0o600)


def check_variables(variables: dict[str, str]) -> None:
    for number, line in enumerate((guest.get(swarm.GIVEN) or "").splitlines(), 1):
        if not re.fullmatch(r"\s*(#.*)?|[A-Za-z_]\w*=.+", line):
            raise swarm.Unusable(f"line {number} of {swarm.GIVEN} is not NAME=VALUE")
    if reserved := [name for name in variables if name in swarm.ENVIRONMENT or name.startswith("DOCKER_")]:
        raise swarm.Unusable(f"Docker itself reads the variable {reserved[0]}; choose another name")


def resolve(settings: Json, variables: dict[str, str]) -> Json:
    try:
        if unset := stack_rules.unset_variables(settings["compose"], variables.keys() | swarm.ENVIRONMENT.keys()):
            raise swarm.Unusable(f"the compose file uses {', '.join(unset)} without a value; add it to `variables` "
                                 f"or `passwords`, or set it in {swarm.GIVEN}")
        done = swarm.docker("stack", "config", "-c", COMPOSE, variables=variables)
        config = yaml.safe_load(done.stdout)
    except (swarm.DockerError, yaml.YAMLError) as error:
        raise swarm.Unusable(swarm.redacted(str(error))) from error
    if "ignoring IP-address" in done.stderr:
        raise swarm.Unusable("Swarm publishes a port on all addresses; remove the address or the port from `ports`")
    if mistakes := [*stack_rules.mistakes(config, settings["port"], SCRATCH),
                    *stack_rules.unsubstituted(config, settings.get("files", []), set(variables))]:
        raise swarm.Unusable(swarm.redacted("; ".join(mistakes)))
    for name, service in config["services"].items():
        if empty := [key for key, value in service.get("environment", {}).items() if value is None]:
            guest.note(f"service {name} gets no value for {', '.join(empty)}")
    return config


def check_changes(config: Json, members: list[str], present: dict[str, Json], secrets: set[str]) -> None:
    networks = {network["Name"] for network in swarm.api("GET", "/networks")}
    existing = {kind: {entry["Spec"]["Name"] for entry in swarm.api("GET", f"/{kind}")} for kind in IMMUTABLE}
    ids = {node["ID"]: node["Description"].get("Hostname", "") for node in swarm.api("GET", "/nodes")}
    known = json.loads(guest.get(VOLUMES) or "{}")
    if mistakes := [*stack_rules.placement_mistakes(config, members, ids, known.setdefault("places", {})),
                    *stack_rules.misplaced_readers(config, members, ids, known["places"]),
                    *stack_rules.late_failures(config, secrets),
                    *stack_rules.missing_externals(config, existing | {"networks": networks}, secrets),
                    *stack_rules.changed_networks(config, networks, known.setdefault("networks", {})),
                    *stack_rules.changed_volumes(config, known.setdefault("options", {})),
                    *stack_rules.changed_modes(config, present)]:
        raise swarm.Unusable(swarm.redacted("; ".join(mistakes)))
    guest.put(VOLUMES, json.dumps(known), 0o600)


def versioned(name: str, path: str) -> Json:
    """Swarm cannot change a secret or config, so its name depends on its content."""
    try:
        digest = hashlib.sha256(pathlib.Path(path).read_bytes()).hexdigest()
    except OSError as error:
        raise swarm.Unusable(f"cannot read {path.removeprefix(PROJECT + '/')}; add it to `files`") from error
    return {"file": path, "name": f"{swarm.STACK}_{name[:47]}_{digest[:12]}"}


def failure_action(service: Json) -> str:
    """Swarm takes a job that ends quickly for a failed update, and would run its former version again."""
    return "continue" if service.get("deploy", {}).get("restart_policy", {}).get("condition") == "none" else "rollback"


class BlockDumper(yaml.SafeDumper):
    """In flow style, PyYAML would tag the ports 2222:22 as a number."""

    def serialize_node(self, node: yaml.Node, parent: object, index: object) -> None:
        if isinstance(node, yaml.CollectionNode):
            node.flow_style = False
        super().serialize_node(node, parent, index)


def with_value(node: yaml.Node | None, path: list[str], value: str) -> yaml.Node:
    """A copy, because anchors may share `node`. Nodes keep each scalar's spelling, which Docker reads differently."""
    if not path:
        return yaml.ScalarNode("tag:yaml.org,2002:str", value)
    pairs = {}
    if isinstance(node := copy.deepcopy(node), yaml.MappingNode):
        yaml.constructor.SafeConstructor().flatten_mapping(node)
        pairs = {key.value: child for key, child in node.value}
    pairs[path[0]] = with_value(pairs.get(path[0]), path[1:], value)
    return yaml.MappingNode("tag:yaml.org,2002:map", [(with_value(None, [], key), pairs[key]) for key in pairs])


def with_failure_actions(text: str, config: Json) -> str:
    """Not in the second file: when Docker merges a service, it keeps one port per number and one secret per source."""
    document = yaml.compose(text, yaml.SafeLoader)
    for name, service in config["services"].items():
        stated = service.get("deploy", {})
        if not stated.get("update_config", {}).get("failure_action") and not stated.get("mode", "").endswith("-job"):
            document = with_value(document, ["services", name, "deploy", "update_config", "failure_action"],
                                  failure_action(service))
    return yaml.serialize(document, Dumper=BlockDumper, allow_unicode=True)


def additions(config: Json, passwords: dict[str, str]) -> Json:
    """`passwords` become secrets of the same name."""
    added: Json = {kind: {name: entry | versioned(name, entry["file"]) for name, entry in config.get(kind, {}).items()
                          if entry.get("file")} for kind in IMMUTABLE}
    for name, value in passwords.items():
        guest.put(path := f"{PROJECT}/.richtfest/{name}", value, 0o600)
        added["secrets"][name] = versioned(name, path)
    return added | {"version": config["version"]}


def stop_former_writers(config: Json, present: dict[str, Json]) -> None:
    """Docker would start a renamed service while its former tasks still write to the same data."""
    now = {name: stack_rules.written_now(service["Spec"]["TaskTemplate"]) for name, service in present.items()}
    gains = {name: stack_rules.written(config, name) - now.get(name, set()) for name in config["services"]}
    gained = {path for data in gains.values() for path in data}
    for name, service in present.items():
        lost = now[name] - stack_rules.written(config, name)
        if any(stack_rules.intersect(lost, data) for other, data in gains.items() if other != name):
            swarm.api("DELETE", f"/services/{service['ID']}")
    remaining = {service["ID"] for service in swarm.api("GET", "/services")}
    deadline = time.monotonic() + STOP_SECONDS
    while any(task.get("ServiceID") not in remaining and task["Status"]["State"] in ("starting", "running") and
              stack_rules.intersect(stack_rules.written_now(task["Spec"]), gained)
              for task in swarm.api("GET", "/tasks")):
        if time.monotonic() > deadline:
            raise swarm.DockerError("a removed service has not released its data yet; check that its guest is up")
        time.sleep(1)


def roll_back_unschedulable(services: dict[str, Json], since: dict[str, float]) -> None:
    """Swarm would wait forever, after it has stopped the former task. `since` is kept between calls."""
    for name, service in services.items():
        state = swarm.update_state(service)
        for task in swarm.tasks(service) if state in ("updating", "rollback_started") else []:
            stuck = task["Status"]["State"] == "pending" and task["DesiredState"] in ("ready", "running")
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


def deploy(settings: Json, members: list[str], once_checked: Callable[[], None]) -> None:
    """Waits for the rolling updates, but not for new services, which may need a worker that has not joined yet."""
    passwords = {name: value for name, value in swarm.passwords().items() if name in settings.get("passwords", [])}
    if twice := swarm.given_secrets().keys() & (passwords.keys() | settings.get("variables", {}).keys()):
        raise swarm.Unusable(f"both the profile and {swarm.GIVEN} define {min(twice)}; remove one")
    passwords = swarm.given_secrets() | passwords
    variables = settings.get("variables", {}) | passwords
    try:
        check_variables(variables)
        write_project(settings)
        config = resolve(settings, variables)
        added, before = additions(config, passwords), swarm.services()
        check_changes(config, members, before, set(passwords))
        once_checked()
        stop_former_writers(config, before)
        guest.put(COMPOSE, with_failure_actions(settings["compose"], config), 0o600)
        guest.put(ADDED, json.dumps(added, ensure_ascii=False).replace("$", "$$"), 0o600)
        guest.say("deploying the stack")
        done = swarm.docker("stack", "deploy", "--detach=true", "--prune", "--with-registry-auth",
                            "--resolve-image=changed", "-c", COMPOSE, "-c", ADDED, swarm.STACK, variables=variables)
    finally:
        shutil.rmtree(SCRATCH, ignore_errors=True)
    replicas = {name: service.get("deploy", {}).get("replicas", 1) for name, service in config["services"].items()}
    guest.put(swarm.SERVICES, json.dumps(replicas), 0o600)
    for line in done.stderr.splitlines():
        if line.startswith("Ignoring "):
            guest.note(f"Docker Swarm: {line}")
    await_updates(before)
    remove_unused(added)

# SPDX-License-Identifier: GPL-3.0-or-later
"""The Docker daemon of a `swarm` guest, and the state of its nodes and services."""

import collections
import http.client
import json
import re
import socket
import subprocess
import time
import urllib.parse
from typing import Any

import guest

STACK = "app"  # prefixes the names of volumes, so changing it would orphan their data
STATE = "/etc/richtfest/swarm"
PASSWORDS = STATE + "/passwords.json"
GIVEN = STATE + "/secrets.env"  # the admin's
SERVICES = STATE + "/services.json"
MANAGER_STATE = "/var/lib/docker/swarm/raft"  # also exists while the daemon cannot read it
IN_STACK = {"label": [f"com.docker.stack.namespace={STACK}"]}
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin", "HOME": "/root"}
FAILED_UPDATES = {"rollback_started": "is being rolled back", "rollback_completed": "was rolled back",
                  "paused": "is paused", "rollback_paused": "could not be rolled back"}
SHORT_SECRET = 8  # a shorter one also occurs inside other words
CRASHES = 3  # of one replica within an hour; Swarm keeps five tasks of each
STABLE_SECONDS = 10  # a crash loop also has moments in which the task runs

Json = dict[str, Any]


class DockerError(Exception):
    """Trying again may help. The message contains no generated password."""


class Unusable(Exception):
    """The settings cannot work, however often they are tried."""


def passwords() -> dict[str, str]:
    return json.loads(guest.get(PASSWORDS) or "{}")


def given_secrets() -> dict[str, str]:
    return dict(re.findall(r"(?m)^([A-Za-z_]\w*)=([^\r\n]+)", guest.get(GIVEN) or ""))


def redacted(text: str) -> str:
    for name, value in (given_secrets() | passwords()).items():
        pattern = re.escape(value) if len(value) >= SHORT_SECRET else rf"(?<!\w){re.escape(value)}(?!\w)"
        text = re.sub(pattern, f"${{{name}}}", text)
    return text


def api(method: str, path: str, body: Json | None = None, **query: object) -> Any:
    """The Engine API, which keeps tokens and secrets off command lines."""
    text = {key: value if isinstance(value, str) else json.dumps(value) for key, value in query.items()}
    connection = http.client.HTTPConnection("localhost")
    connection.sock = socket.socket(socket.AF_UNIX)
    try:
        connection.sock.settimeout(guest.PATIENCE)
        connection.sock.connect("/run/docker.sock")
        connection.request(method, f"{path}?{urllib.parse.urlencode(text)}", None if body is None else json.dumps(body),
                           {"Content-Type": "application/json"})
        response = connection.getresponse()
        reply = json.loads(response.read() or "null")
    except (OSError, ValueError, http.client.HTTPException) as error:
        raise DockerError(f"Docker does not respond: {error}") from error
    finally:
        connection.close()
    if response.status >= 400:
        raise DockerError(redacted(reply["message"]))
    return reply


def docker(*words: str, variables: dict[str, str]) -> subprocess.CompletedProcess[str]:
    """Its output is captured, because it can quote passwords."""
    done = subprocess.run(["docker", *words], env=variables | ENVIRONMENT, stdin=subprocess.DEVNULL,
                          capture_output=True, encoding="utf-8", errors="replace")
    if done.returncode:
        lines = redacted(done.stderr.strip() or done.stdout.strip()).splitlines()
        raise DockerError(f"docker {words[0]} {words[1]} failed: {' '.join(lines[-3:])}")
    return done


def membership() -> Json:
    return api("GET", "/info")["Swarm"]


def nodes(name: str) -> list[Json]:
    """A guest that has joined again has several entries. The one that is ready comes first."""
    named = [node for node in api("GET", "/nodes") if node["Description"].get("Hostname") == name]
    return sorted(named, key=lambda node: node["Status"]["State"] != "ready")


def node_problem(name: str, node: Json) -> str | None:
    state = node["Status"]["State"]
    return None if state == "ready" else f"{name} is {state}: {node['Status'].get('Message', 'no reason given')}"


def worker_problems(names: list[str]) -> list[str]:
    """A worker that has not joined yet fails its own probe, and a drained one may be off."""
    joined = {name: found[0] for name in names if (found := nodes(name))}
    return [problem for name, node in joined.items()
            if node["Spec"]["Availability"] != "drain" and (problem := node_problem(name, node))]


def services() -> dict[str, Json]:
    return {service["Spec"]["Name"].removeprefix(STACK + "_"): service
            for service in api("GET", "/services", filters=IN_STACK, status=True)}


def tasks(service: Json) -> list[Json]:
    found = api("GET", "/tasks", filters={"service": [service["ID"]]})
    return sorted(found, key=lambda task: task["Version"]["Index"], reverse=True)


def last_error(service: Json) -> str:
    return next((f" ({redacted(task['Status']['Err'])})" for task in tasks(service) if task["Status"].get("Err")), "")


def update_state(service: Json) -> str:
    return service.get("UpdateStatus", {}).get("State", "")


def update_problem(name: str, service: Json) -> str | None:
    outcome = FAILED_UPDATES.get(update_state(service))
    return outcome and f"the last update of service {name} {outcome}{last_error(service)}"


def is_job(service: Json) -> bool:
    """`on-failure` is no sign of a job: it also leaves a server stopped that Docker's restart has ended."""
    policy = service["Spec"]["TaskTemplate"].get("RestartPolicy", {}).get("Condition")
    return policy == "none" or not {"Replicated", "Global"} & service["Spec"]["Mode"].keys()


def runs(task: Json) -> bool:
    return task["DesiredState"] in ("running", "complete") and task["Status"]["State"] == "running"


def is_current(task: Json, service: Json) -> bool:
    """A task of an earlier version keeps running if its replacement cannot start."""
    return task["Spec"]["ContainerSpec"] == service["Spec"]["TaskTemplate"]["ContainerSpec"]


def slots_up(service: Json) -> int:
    """Docker's own count includes the tasks of a worker that is down. A job's slot counts by its newest task."""
    slots: dict[object, list[Json]] = {}
    for task in sorted(tasks(service), key=lambda task: task["CreatedAt"]):
        if is_current(task, service) or update_state(service) == "updating":
            slots.setdefault(task.get("Slot", task.get("NodeID")), []).append(task)
    return sum(any(map(runs, slot)) or (is_job(service) and slot[-1]["Status"]["State"] == "complete")
               for slot in slots.values())


def replica_problem(name: str, service: Json, deployed: int) -> str | None:
    """`deployed` is the compose file's number, which `docker service scale` does not change."""
    mode = service["Spec"]["Mode"]
    now = mode["Replicated"]["Replicas"] if "Replicated" in mode else service["ServiceStatus"]["DesiredTasks"]
    if "GlobalJob" in mode:  # Docker no longer counts the tasks that have ended
        now = len({task.get("NodeID") for task in tasks(service) if is_current(task, service)})
    if (up := slots_up(service)) >= (wanted := max(now, deployed)):
        return None
    return f"service {name} has {up} of {wanted} replicas{last_error(service)}"


def ago(seconds: int) -> str:
    """A time that compares with Docker's timestamps."""
    return time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(time.time() - seconds))


def stability_problem(name: str, service: Json) -> str | None:
    """What an HTTP probe would notice: a task that crashes soon after its start, or a server that has ended."""
    found = tasks(service)
    running = list(filter(runs, found))
    if any(task["Status"]["Timestamp"] > ago(STABLE_SECONDS) for task in running):
        return f"service {name} has just been started{last_error(service)}"
    if found and not running and is_job(service) and service["Spec"].get("EndpointSpec", {}).get("Ports"):
        return f"service {name} has ended"
    return None


def service_problems(probed: bool = True) -> list[str]:
    """One sentence for each service of the last deployment that is not in its expected state.
    `probed` is whether an HTTP probe also checks the application."""
    present, deployed = services(), json.loads(guest.get(SERVICES) or "{}")
    found = [update_problem(name, present[name]) or replica_problem(name, present[name], replicas) or
             (None if probed else stability_problem(name, present[name])) if name in present
             else f"service {name} does not exist" for name, replicas in deployed.items()]
    return [problem for problem in found if problem]


def crash_loops() -> list[str]:
    """Between its crashes, such a service has all its replicas."""
    since, found = ago(3600), []
    for name, service in services().items():
        unwanted = ("failed",) if is_job(service) else ("failed", "complete")
        crashes = collections.Counter(
            task.get("Slot", task.get("NodeID")) for task in tasks(service)
            if task["Status"]["State"] in unwanted and task["Status"]["Timestamp"] > since and
            is_current(task, service))
        if max(crashes.values(), default=0) >= CRASHES:
            found.append(f"service {name} keeps failing{last_error(service)}")
    return found

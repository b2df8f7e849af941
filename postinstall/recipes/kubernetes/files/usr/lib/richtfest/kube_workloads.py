# SPDX-License-Identifier: GPL-3.0-or-later
"""Judges workloads by their pods' processes, because the API shows the previous state after a boot or a restore."""

import os
from typing import NamedTuple

import kube

TASKS = "/run/containerd/io.containerd.runtime.v2.task/k8s.io"  # a directory for each container that runs
CONTROLLERS = {"Deployment": "deployments", "StatefulSet": "statefulsets", "DaemonSet": "daemonsets"}


class Problem(NamedTuple):
    text: str
    lasting: bool = False  # waiting does not help


def condition(item: kube.Json, kind: str) -> kube.Json:
    return next((one for one in item.get("status", {}).get("conditions", []) if one["type"] == kind), {})


def pod_problem(pod: kube.Json) -> str | None:
    status = pod.get("status", {})
    containers = status.get("containerStatuses", [])
    if (scheduled := condition(pod, "PodScheduled")).get("status") == "False":
        return f"cannot be scheduled: {scheduled.get('message', '')}"
    for container in (*status.get("initContainerStatuses", []), *containers):
        if (waiting := container["state"].get("waiting")) and waiting.get("reason") != "PodInitializing":
            return f"is waiting: {waiting.get('reason')} {waiting.get('message', '')[:200]}".strip()
    if condition(pod, "Ready").get("status") != "True":
        return "is not ready"
    ids = [one.get("containerID", "").rpartition("/")[2] for one in containers]
    return None if all(one and os.path.isdir(f"{TASKS}/{one}") for one in ids) else "is not running"


def belongs_to(pod: kube.Json, kind: str, controller: kube.Json) -> bool:
    """A Deployment names each ReplicaSet after itself and the hash of its pod template."""
    metadata, name = pod["metadata"], controller["metadata"]["name"]
    if kind == "Deployment":
        suffix = "-" + metadata.get("labels", {}).get("pod-template-hash", "")
        kind, name = "ReplicaSet", name[:253 - len(suffix)] + suffix
    return metadata["namespace"] == controller["metadata"]["namespace"] and any(
        (owner["kind"], owner["name"]) == (kind, name) for owner in metadata.get("ownerReferences", []))


def is_current(pod: kube.Json) -> bool:
    return "deletionTimestamp" not in pod["metadata"] and pod["status"].get("phase") not in ("Succeeded", "Failed")


def is_rolled_out(controller: kube.Json, wanted: int) -> bool:
    spec, status = controller["spec"], controller["status"]
    strategy = spec.get("updateStrategy", {})
    if spec.get("paused") or strategy.get("type") == "OnDelete" or strategy.get("rollingUpdate", {}).get("partition"):
        return True
    updated = status.get("updatedReplicas", status.get("updatedNumberScheduled", 0))
    return bool(updated >= wanted and status.get("replicas", 0) <= updated)


def controller_problem(kind: str, controller: kube.Json, pods: list[kube.Json]) -> Problem | None:
    what, status = f"{kind} {kube.name_of(controller)}", controller["status"]
    if status.get("observedGeneration", 0) < controller["metadata"]["generation"]:
        return Problem(f"{what} is being updated")
    wanted = controller["spec"].get("replicas", status.get("desiredNumberScheduled", 0))
    states = {pod["metadata"]["name"]: pod_problem(pod) for pod in pods
              if is_current(pod) and belongs_to(pod, kind, controller)}
    ready = sum(not problem for problem in states.values())
    cause = next((f": pod {name} {problem}" for name, problem in states.items() if problem), "")
    if failure := condition(controller, "ReplicaFailure").get("message"):
        cause = f": {failure}"
    if not is_rolled_out(controller, wanted):
        stalled = condition(controller, "Progressing").get("reason") == "ProgressDeadlineExceeded"
        return Problem(f"the rollout of {what} {'has stalled' if stalled else 'is not complete'}{cause}", stalled)
    return Problem(f"{what} has {ready} of {wanted} pods ready{cause}") if ready < wanted else None


def problems(api: kube.Api) -> list[Problem]:
    """Of all controllers, but only of the profile's Jobs and single pods: others are often experiments."""
    controllers = [(kind, item) for kind, path in CONTROLLERS.items() for item in api.items(f"/apis/apps/v1/{path}")]
    pods = api.items("/api/v1/pods")
    found = [problem for kind, item in controllers if (problem := controller_problem(kind, item, pods))]
    for pod in filter(kube.is_applied_by_us, pods):
        if pod["status"].get("phase") != "Succeeded" and (cause := pod_problem(pod)):
            found.append(Problem(f"pod {kube.name_of(pod)} {cause}"))
    for job in filter(kube.is_applied_by_us, api.items("/apis/batch/v1/jobs")):
        if (failed := condition(job, "Failed")).get("status") == "True":
            found.append(Problem(f"Job {kube.name_of(job)} has failed: {failed.get('message')}", True))
        elif condition(job, "Complete").get("status") != "True" and not job["spec"].get("suspend"):
            found.append(Problem(f"Job {kube.name_of(job)} is not complete"))
    return found

# SPDX-License-Identifier: GPL-3.0-or-later
"""Applies a set of manifests, and deletes the objects that have left that set."""

import itertools
import json
import re
from collections.abc import Iterable
from typing import NamedTuple

import guest
import kube
import yaml  # type: ignore[import]

# The API server can validate other objects only once these exist.
PREREQUISITES = ("Namespace", "CustomResourceDefinition", "ServiceAccount", "PriorityClass", "RuntimeClass")
# Deleting one of these would delete data.
NEVER_DELETED = ("Namespace", "CustomResourceDefinition", "PersistentVolumeClaim", "PersistentVolume")
WORKLOADS = ("CronJob", "DaemonSet", "Deployment", "Job", "Pod", "ReplicaSet", "StatefulSet")
TEMPORARY = re.compile(r"connection refused|was refused|connection reset|Unable to connect|unexpected EOF|[Tt]imeout"
                       r"|timed out|deadline exceeded|failed calling webhook|ServiceUnavailable|TooManyRequests"
                       r"|currently unable to handle|serviceaccount \"default\" not found|being terminated")
NODE_PORTS = range(30000, 32768)
SERVER_SIDE = ("apply", "--server-side", "--force-conflicts", f"--field-manager={kube.MANAGER}", "--filename=-")


class Identity(NamedTuple):
    kind: str
    group: str
    namespace: str  # kubectl ignores it for a kind without namespaces
    name: str

    def words(self) -> tuple[str, ...]:
        return f"--namespace={self.namespace}", "--", f"{self.kind}.{self.group}".rstrip("."), self.name


Manifests = dict[Identity, str]


def parse(text: str) -> Manifests:
    """Splits as kubectl does. Each document keeps its text, so that only kubectl interprets its values."""
    manifests = {}
    for document in re.split(r"^---[ \t]*(?:#.*)?\r?$", text, flags=re.M):
        try:
            if not (item := yaml.load(document, yaml.CBaseLoader)):
                continue
            group, metadata = item["apiVersion"].rpartition("/")[0], item["metadata"]
            namespace = metadata.get("namespace") or "default"
            manifests[Identity(item["kind"], group, namespace, metadata["name"])] = document
        except (yaml.YAMLError, KeyError, TypeError, AttributeError):  # the message could quote a secret
            raise kube.Refused(f"manifest {len(manifests) + 1} is not a Kubernetes object with a name") from None
    return manifests


def of_objects(objects: list[kube.Json]) -> Manifests:
    return parse("\n---\n".join(map(json.dumps, objects)))


def server_side(manifests: Manifests, *options: str) -> set[str]:
    """Returns the objects' UIDs."""
    if not manifests:
        return set()
    try:
        result = json.loads(kube.kubectl(*SERVER_SIDE, "--output=json", *options,
                                         given="\n---\n".join(manifests.values())))
    except kube.Failure as error:
        if TEMPORARY.search(re.sub(r"\w*[Tt]imeout\w+", "", str(error))):  # not a field such as timeoutSeconds
            raise
        raise kube.Refused(f"Kubernetes refuses the manifests: {error}") from None
    return {item["metadata"].get("uid") for item in (result["items"] if result["kind"] == "List" else [result])}


def delete(identity: Identity, current: set[str]) -> None:
    """`current` has the UIDs that must stay, because two identities can name one object without a namespace."""
    try:
        text = kube.kubectl("get", "--ignore-not-found", "--output=json", *identity.words())
    except kube.Failure as error:
        if "doesn't have a resource type" in str(error):
            return
        raise
    if not text or (item := json.loads(text))["metadata"]["uid"] in current:
        return
    if identity.kind in NEVER_DELETED:
        guest.note(f"{identity.kind} {kube.name_of(item)} is kept with its data; delete it with kubectl")
        return
    waiting = ("--cascade=foreground", "--timeout=5m") if identity.kind in WORKLOADS else ("--wait=false",)
    kube.kubectl("delete", "--ignore-not-found", *waiting, *identity.words())
    guest.note(f"deleted {identity.kind} {kube.name_of(item)}")


def strategy_of(deployment: str) -> str:
    try:
        given = yaml.load(deployment, yaml.CBaseLoader)["spec"]["strategy"]["type"]
    except (KeyError, TypeError):
        given = None
    return "Recreate" if given == "Recreate" else "RollingUpdate"


def switch_strategies(manifests: Manifests) -> None:
    """Server-side apply cannot switch a Deployment to Recreate, because it keeps the defaults of RollingUpdate."""
    for item in kube.Api().items("/apis/apps/v1/deployments"):
        identity = Identity("Deployment", "apps", item["metadata"]["namespace"], item["metadata"]["name"])
        if identity in manifests and (wanted := strategy_of(manifests[identity])) != item["spec"]["strategy"]["type"]:
            patch = json.dumps({"spec": {"strategy": {"type": wanted, "rollingUpdate": None}}})
            kube.kubectl("patch", "--type=merge", f"--patch={patch}", *identity.words())


def node_ports(service: kube.Json) -> set[str]:
    try:
        return {str(port["nodePort"]) for port in service["spec"]["ports"] if "nodePort" in port}
    except (KeyError, TypeError):  # the API server names the mistake
        return set()


def wanted_ports(manifests: Manifests) -> dict[Identity, set[str]]:
    """A dry run does not notice that two Services name one port."""
    wanted = {identity: node_ports(yaml.load(text, yaml.CBaseLoader)) for identity, text in manifests.items()
              if (identity.kind, identity.group) == ("Service", "")}
    for one, other in itertools.combinations(wanted, 2):
        if shared := wanted[one] & wanted[other] - {"0"}:
            raise kube.Refused(f"the Services {one.name} and {other.name} both have the node port {min(shared)}")
    return wanted


def held_ports() -> dict[Identity, set[str]]:
    return {Identity("Service", "", item["metadata"]["namespace"], item["metadata"]["name"]): node_ports(item)
            for item in kube.Api().items("/api/v1/services")}


def released_ports(name: str, manifests: Manifests) -> dict[Identity, set[str]]:
    """By Service of this set, the node ports that it must give up because another one takes them."""
    wanted, held = wanted_ports(manifests), held_ports()
    return {holder: ports for holder in recorded(name) & set(held)
            if (ports := (held[holder] - wanted.get(holder, set())) & set().union(*wanted.values()))}


def with_free_ports(name: str, manifests: Manifests) -> Manifests:
    """For a dry run, which would refuse a port that is yet to be released before it looks for other mistakes."""
    wanted, changed = wanted_ports(manifests), {}
    used = set().union(*wanted.values(), *held_ports().values())
    free = (port for port in NODE_PORTS if str(port) not in used)
    substitutes = dict(zip(set().union(*released_ports(name, manifests).values()), free, strict=False))
    for identity in (identity for identity, ports in wanted.items() if ports & set(substitutes)):
        service = json.loads(kube.kubectl("create", "--dry-run=client", "--validate=false", "--output=json",
                                          "--filename=-", given=manifests[identity]))
        for port in service["spec"]["ports"]:
            if isinstance(port.get("nodePort"), int):
                port["nodePort"] = substitutes.get(str(port["nodePort"]), port["nodePort"])
        changed[identity] = json.dumps(service)
    return manifests | changed


def refuse_renamed_stateful_sets(name: str, manifests: Manifests) -> None:
    """A StatefulSet's name is part of the names of its claims."""
    known = recorded(name)
    added = [identity for identity, text in manifests.items()
             if identity.kind == "StatefulSet" and identity not in known and "volumeClaimTemplates" in text]
    for item in kube.Api().items("/apis/apps/v1/statefulsets") if added else ():
        old = Identity("StatefulSet", "apps", item["metadata"]["namespace"], item["metadata"]["name"])
        if old in known and old not in manifests and item["spec"].get("volumeClaimTemplates"):
            raise kube.Refused(f"StatefulSet {added[0].name} would start without the data of {kube.name_of(item)}, "
                               "which it replaces; keep the name and namespace, or remove the old one in an apply of "
                               "its own")


def recorded(name: str) -> set[Identity]:
    return {Identity(*row) for row in json.loads(guest.get(f"{kube.STATE}/{name}.json") or "[]")}


def record(name: str, identities: Iterable[Identity]) -> None:
    guest.put(f"{kube.STATE}/{name}.json", json.dumps(sorted(identities)), 0o600)


def create(name: str, manifests: Manifests, *options: str) -> set[str]:
    """Objects are recorded before they exist, so that an interrupted run forgets none."""
    record(name, {*recorded(name), *manifests})
    return server_side(manifests, *options)


def validate(name: str, manifests: Manifests) -> None:
    """If the API server refuses an object, no workload has changed."""
    refuse_renamed_stateful_sets(name, manifests)
    first = {identity: manifests[identity] for identity in sorted(manifests) if identity.kind in PREREQUISITES}
    create(name, first)  # by kind, and so Namespaces before ServiceAccounts
    if definitions := [f"crd/{identity.name}" for identity in first if identity.kind == "CustomResourceDefinition"]:
        kube.kubectl("wait", "--for=condition=Established", "--timeout=5m", *definitions)
    switch_strategies(manifests)
    server_side(with_free_ports(name, manifests), "--dry-run=server")


def apply(name: str, manifests: Manifests, spared: Manifests) -> None:
    """For valid manifests. `name` identifies the set, and `spared` belongs to another one."""
    departed = recorded(name) - set(manifests) - set(spared)
    stopped = {identity for identity in departed if identity.kind in WORKLOADS}  # a successor may use their volumes
    for identity in (*sorted(stopped), *sorted(released_ports(name, manifests))):
        delete(identity, set())
    current = create(name, manifests, "--validate=false")
    for identity in sorted(departed - stopped):
        delete(identity, current)
    record(name, manifests)

# SPDX-License-Identifier: GPL-3.0-or-later
"""The probes. Each returns (status, words): 0 healthy, 1 not yet, 2 not without a change."""

import http.client
import os
import socket
import ssl
import struct
from collections.abc import Callable

import guest
import kube
import kube_certificates
import kube_volumes
import kube_workloads

Verdict = tuple[int, str]
# By their ports on the loopback, and whether those have TLS.
COMPONENTS = {"kubelet": (10248, False), "kube-controller-manager": (10257, True), "kube-scheduler": (10259, True)}
PROXY_PORT = 10256
API_SERVICE = "kubernetes.default.svc.cluster.local"
SERVICES = "/api/v1/namespaces/{}/services/{}"


def verdict(problems: list[str], otherwise: str) -> Verdict:
    return (1, "; ".join(problems)) if problems else (0, otherwise)


def component_problem(name: str, port: int, tls: bool = False) -> str | None:
    """These components sign their own certificates, and the request carries no credentials."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    connection = (http.client.HTTPSConnection("127.0.0.1", port, timeout=guest.PATIENCE, context=context) if tls
                  else http.client.HTTPConnection("127.0.0.1", port, timeout=guest.PATIENCE))
    try:
        connection.request("GET", "/healthz")
        status = connection.getresponse().status
    except (OSError, http.client.HTTPException) as error:
        return f"{name} does not respond: {error}"
    return None if status == http.HTTPStatus.OK else f"{name} reports status {status}"


def certificates() -> Verdict:
    name, days = kube_certificates.first_to_expire()
    words = f"{name} expires in {int(days)} days" if days > 0 else f"{name} has expired"
    if days < kube_certificates.ALERT_DAYS:
        return 1, f"{words}; see 'journalctl -u richtfest-kubernetes-certificates' in the guest"
    return (1, "the renewal has not finished") if os.path.exists(kube_certificates.RENEWING) else (0, words)


def node_problems(node: kube.Json, boot: str) -> list[str]:
    """The boot ID tells a current status from that of before a boot or a restore."""
    if node["status"]["nodeInfo"]["bootID"] != boot:
        return ["the kubelet has not reported since the boot"]
    found = [f"{one['type']} is {one['status']}: {one.get('message', '')}" for one in node["status"]["conditions"]
             if (one["status"] == "True") != (one["type"] == "Ready")]
    return found + ["the node is cordoned"] * bool(node["spec"].get("unschedulable"))


def node() -> Verdict:
    api = kube.Api()
    api.open("GET", "/readyz").read()  # includes etcd
    found = api.get(f"/api/v1/nodes/{guest.public()['name']}")
    problems = [problem for name, where in COMPONENTS.items() if (problem := component_problem(name, *where))]
    problems += node_problems(found, (guest.get("/proc/sys/kernel/random/boot_id") or "").strip())
    return verdict(problems, f"ready, with Kubernetes {found['status']['nodeInfo']['kubeletVersion']}")


def service() -> Verdict:
    """Its rules outlast kube-proxy, so both are tested."""
    address = kube.Api().get(SERVICES.format("default", "kubernetes"))["spec"]["clusterIP"]
    if problem := component_problem("kube-proxy", PROXY_PORT):
        return 1, problem
    kube.Api(address, 443).get("/version")
    return 0, f"the Service kubernetes responds at {address}"


def resolve(server: str, name: str, port: int = 53) -> str | None:
    """The address in an answer that has exactly one A record (RFC 1035, 4.1)."""
    labels = b"".join(bytes([len(label)]) + label.encode() for label in name.split("."))
    query = struct.pack("!6H", 1, 0x0100, 1, 0, 0, 0) + labels + struct.pack("!BHH", 0, 1, 1)
    with socket.create_connection((server, port), guest.PATIENCE) as connection, connection.makefile("rb") as stream:
        connection.sendall(struct.pack("!H", len(query)) + query)
        answer = stream.read(int.from_bytes(stream.read(2)))
    return socket.inet_ntoa(answer[-4:]) if answer[6:12] == struct.pack("!3H", 1, 0, 0) else None


def dns() -> Verdict:
    api = kube.Api()
    server = api.get(SERVICES.format("kube-system", "kube-dns"))["spec"]["clusterIP"]
    expected = api.get(SERVICES.format("default", "kubernetes"))["spec"]["clusterIP"]
    try:
        found = resolve(server, API_SERVICE)
    except OSError as error:
        return 1, f"CoreDNS does not respond at {server}: {error}"
    return int(found != expected), f"CoreDNS resolves {API_SERVICE} to {found or 'nothing'}"


def claim_problem(claim: kube.Json, classes: dict[str, kube.Json]) -> str | None:
    phase, name = claim["status"].get("phase"), claim["spec"].get("storageClassName")
    if phase == "Bound" or classes.get(name, {}).get("volumeBindingMode") == "WaitForFirstConsumer":
        return None
    cause = (f"there is no storage class {name}; remove `storageClassName`" if name and name not in classes
             else kube_volumes.obstacle(claim))
    return f"claim {kube.name_of(claim)} is {phase}" + (f": {cause}" if cause else "")


def volumes() -> Verdict:
    api = kube.Api()
    classes = {item["metadata"]["name"]: item for item in api.items(kube_volumes.CLASSES)}
    claims = api.items(kube_volumes.CLAIMS)
    problems = [problem for claim in claims if (problem := claim_problem(claim, classes))]
    problems += [f"the directory {path} is missing" for volume in api.items(kube_volumes.VOLUMES)
                 if volume["status"].get("phase") == "Bound" and (path := kube_volumes.directory_of(volume))
                 and not os.path.isdir(path)]
    if guest.ask("systemctl", "is-active", "--quiet", "richtfest-kubernetes-volumes.service")[0]:
        problems.append("richtfest-kubernetes-volumes.service is not running")
    return verdict(problems, f"claims with a volume: {len(claims)}")


def workloads() -> Verdict:
    problems = kube_workloads.problems(kube.Api())
    status, words = verdict([problem.text for problem in problems], "all workloads are ready")
    return 2 if any(problem.lasting for problem in problems) else status, words


def guarded(probe: Callable[[], Verdict]) -> Callable[[], Verdict]:
    def run() -> Verdict:
        try:
            return probe()
        except (kube.Failure, OSError, http.client.HTTPException) as error:
            return 1, str(error)

    return run


PROBES = {probe.__name__: guarded(probe) for probe in (certificates, node, service, dns, volumes, workloads)}


def first_problem(*names: str) -> str | None:
    """Of the named probes, or else of all."""
    return next((words for status, words in (PROBES[name]() for name in names or PROBES) if status), None)

# SPDX-License-Identifier: GPL-3.0-or-later
"""The recipe `kubernetes` in a QEMU guest of a node in a container. The tests are one story."""

import concurrent.futures
import contextlib
import hashlib
import json
import socket
import tarfile
import threading

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.clients.laptop import Laptop
from richtfest_lab.inputs.conda_copies import CondaCopies
from richtfest_lab.nodes.container_node import ADDRESS, STATE, in_network
from richtfest_lab.nodes.kubernetes_node import GUEST, GUEST_ADDRESS, SECONDS, application, running_cluster

pytestmark = pytest.mark.long
TEXT = "written before the backup"
REMOVED = """---
{apiVersion: v1, kind: ConfigMap, metadata: {name: former}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: former},
 spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
"""
REFUSED = "---\n{apiVersion: v1, kind: ConfigMap, metadata: {name: wrong}, datta: {}}\n"


@pytest.fixture(scope="module")
def cluster(program):
    yield from running_cluster("kubernetes", program, CondaCopies(), application("v1", REMOVED))


@pytest.fixture(scope="module")
def kubectl(cluster, tmp_path_factory):
    """On the admin's laptop, through the VPN."""
    def run(*words, check=True):
        status, output = laptop.ask(program, f"--kubeconfig={file}", f"--cache-dir={folder}/cache", *words, timeout=600)
        assert status == 0 or not check, output
        return output.strip()

    folder = tmp_path_factory.mktemp("laptop")
    with tarfile.open(CondaCopies().archive("kubernetes")) as archive:
        archive.extract("kubernetes/server/bin/kubectl", folder)
    program, file = folder / "kubernetes/server/bin/kubectl", folder / "kubeconfig"
    file.write_text(cluster.run("runuser", "-u", "anna", "--", "sh", "-c", "sudo richtfest-kubeconfig"))
    with Laptop(cluster.node.run("richtfest", "vpn", "show", "laptop").stdout, None, folder,
                cluster.node.world) as laptop:
        yield run


def write(kubectl, text):
    kubectl("exec", "deployment/web", "--", "sh", "-c", f"echo {text} >/site/data/note && busybox sync")


@contextlib.contextmanager
def under_load(cluster):
    """Yields the set of the answers' first words until the block ends."""
    def ask():
        while not stop.wait(1):
            seen.add(cluster.page().split()[0])

    seen, stop = set(), threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        asking = pool.submit(ask)
        try:
            yield seen
        finally:
            stop.set()
        asking.result()


def test_the_deployment_has_its_password_and_no_log_has_it(cluster):
    (delivery,) = cluster.node.json("secrets", "show", GUEST)
    password = cluster.node.key.decrypt(delivery["age"]).split()[-1]
    assert cluster.page("/digest").split()[0] == hashlib.sha256(password.encode()).hexdigest()
    logs = cluster.log + cluster.node.journal() + cluster.run("journalctl", "--output=cat")
    assert "running kubeadm init" in logs and password not in logs


def test_the_api_is_open_only_to_the_vpn_and_pods_find_services(cluster, kubectl):
    assert "richtfest-admin-anna" in kubectl("auth", "whoami") and kubectl("auth", "can-i", "*", "*") == "yes"
    assert kubectl("exec", "deployment/web", "--", "busybox", "wget", "-qO-", "http://web/") == cluster.page()
    with in_network(cluster.node.world), pytest.raises(OSError):
        socket.create_connection((ADDRESS, 6443), 5)
    sockets = {line.split()[3] for line in cluster.run("ss", "-Hltn").splitlines()}
    assert {name for name in sockets if not name.startswith("127.") and not name.endswith(":22")} == {
        f"{GUEST_ADDRESS}:6443", f"{GUEST_ADDRESS}:10250"}


def test_no_request_fails_during_a_rolling_update_which_removes_objects_but_no_data(cluster, kubectl):
    write(kubectl, TEXT)
    with under_load(cluster) as seen:
        output = cluster.apply(application("v2"))
        wait_for(lambda: len(kubectl("get", "pods", "--output=name").split()) == 1, "the old pod's end", SECONDS, 5)
    assert seen == {"v1", "v2"} and cluster.page("/data/note") == TEXT
    assert "deleted ConfigMap default/former" in output and "default/former is kept with its data" in output
    assert kubectl("get", "configmap,pvc", "former", "--ignore-not-found", "--output=name") == \
        "persistentvolumeclaim/former"
    kubectl("delete", "pvc", "former")
    wait_for(lambda: "former" not in cluster.run("ls", "/srv/kubernetes/volumes"), "the volume's deletion", pause=5)


def test_a_killed_pod_is_replaced(cluster, kubectl):
    before = cluster.page().split()[1]
    kubectl("delete", "pod", before, "--now", "--wait=false")
    wait_for(lambda: (page := cluster.page()).startswith("v2 ") and before not in page, "a new pod", SECONDS, 3)
    assert cluster.page("/data/note") == TEXT


def test_the_data_survives_a_reboot_which_renews_expiring_certificates(cluster):
    def expires_within_a_week():
        return cluster.node.in_guest(GUEST, "openssl", "x509", "-checkend", "604800", "-in",
                                     "/etc/kubernetes/pki/apiserver.crt", check=False).returncode

    cluster.run("sh", "-ec", "cd /etc/kubernetes/pki; openssl x509 -in apiserver.crt -CA ca.crt -CAkey ca.key -days 2 "
                             "-out short.crt; mv short.crt apiserver.crt")
    assert "apiserver.crt expires in 1 days" in cluster.failing()["certificates"] and expires_within_a_week()
    boot = cluster.run("cat", "/proc/sys/kernel/random/boot_id")
    cluster.richtfest("guest", "reboot", GUEST)
    cluster.wait_healthy()
    assert cluster.page("/data/note") == TEXT
    assert cluster.run("cat", "/proc/sys/kernel/random/boot_id") != boot and not expires_within_a_week()


@pytest.fixture(scope="module")
def ruined(cluster, kubectl):
    """After its backup. The guest is off, so that the restore test does not share the host's processors with it."""
    cluster.node.run("richtfest", "backup", "login", input="")
    cluster.richtfest("backup", "run", GUEST)
    write(kubectl, "ruined")
    assert cluster.page("/data/note") == "ruined"
    kubectl("delete", "service", "web")
    cluster.richtfest("guest", "shutdown", GUEST)


def test_the_restore_test_passes(cluster, ruined):
    cluster.richtfest("backup", "test", GUEST)
    record = json.loads(cluster.node.path(f"{STATE}/backup/jobs/backup-test.{GUEST}.json").read_text())
    assert {"Kubernetes node", "cluster DNS", "volumes", "workloads", "web application"} <= set(
        record["success"]["probes"])


def test_a_restore_brings_back_the_volume_and_the_objects(cluster, ruined):
    cluster.richtfest("backup", "restore", GUEST)
    cluster.richtfest("apply", "--node")
    assert cluster.page("/data/note") == TEXT


def test_a_refused_manifest_changes_nothing(cluster, kubectl):
    output = cluster.apply(application("v3", REFUSED), code=3)
    assert "Kubernetes refuses the manifests" in output and "datta" in output
    assert '"v2 $HOSTNAME' in kubectl("get", "deployment/web", "--output=yaml")
    assert cluster.page().startswith("v2 ")


def test_a_renamed_application_takes_over_the_node_port_and_the_volume(cluster, kubectl):
    settings = application("v2")
    output = cluster.apply(settings | {"manifests": settings["manifests"].replace(": web}", ": shop}")})
    assert output.index("deleted Deployment default/web") < output.index("deleted Service default/web")
    assert cluster.page().startswith("v2 shop-") and cluster.page("/data/note") == TEXT
    assert "web" not in kubectl("get", "pods,services", "--output=name")


def test_a_revoked_kubeconfig_is_refused(cluster, kubectl):
    kubectl("get", "nodes")
    cluster.run("richtfest-kubeconfig", "--revoke", "anna")
    wait_for(lambda: "Unauthorized" in kubectl("get", "nodes", check=False), "the token cache to expire", pause=5)

# SPDX-License-Identifier: GPL-3.0-or-later
"""The recipe `kubernetes` in a QEMU guest of a node in a container. The tests are one story."""

import hashlib
import json
import socket
import tarfile

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.clients.laptop import Laptop
from richtfest_lab.clients.visitor import under_load
from richtfest_lab.inputs.conda_copies import CondaCopies
from richtfest_lab.nodes.container_node import ADDRESS, STATE, in_network
from richtfest_lab.nodes.kubernetes_node import (GUEST, GUEST_ADDRESS, SECONDS, SHORTEN_CERTIFICATE, application,
                                                 running_cluster)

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


def get_kubeconfig(cluster, file):
    file.write_text(cluster.run("runuser", "-u", "anna", "--", "sh", "-c", "sudo richtfest-kubeconfig"))


@pytest.fixture(scope="module")
def kubeconfig(cluster, tmp_path_factory):
    get_kubeconfig(cluster, file := tmp_path_factory.mktemp("laptop") / "kubeconfig")
    return file


@pytest.fixture(scope="module")
def kubectl(cluster, kubeconfig):
    """On the admin's laptop, through the VPN."""
    def run(*words, check=True):
        status, output = laptop.ask(program, f"--kubeconfig={kubeconfig}", f"--cache-dir={folder}/cache", *words,
                                    timeout=600)
        assert status == 0 or not check, output
        return output.strip()

    folder = kubeconfig.parent
    with tarfile.open(CondaCopies().archive("kubernetes")) as archive:
        archive.extract("kubernetes/server/bin/kubectl", folder)
    program = folder / "kubernetes/server/bin/kubectl"
    with Laptop(cluster.node.run("richtfest", "vpn", "show", "laptop").stdout, None, folder,
                cluster.node.world) as laptop:
        yield run


def write(kubectl, text):
    kubectl("exec", "deployment/web", "--", "sh", "-c", f"echo {text} >/site/data/note && busybox sync")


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
    with under_load(lambda: cluster.page().split()[:1], 1) as seen:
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

    cluster.run("sh", "-ec", SHORTEN_CERTIFICATE)
    assert "apiserver.crt expires in 1 days" in cluster.failing()["certificates"] and expires_within_a_week()
    boot = cluster.run("cat", "/proc/sys/kernel/random/boot_id")
    cluster.richtfest("guest", "reboot", GUEST)
    cluster.wait_healthy()
    assert cluster.page("/data/note") == TEXT
    assert cluster.run("cat", "/proc/sys/kernel/random/boot_id") != boot and not expires_within_a_week()


@pytest.fixture(scope="module")
def ruined(cluster, kubectl):
    """After its backup, with a revoked kubeconfig. The guest is off, so that the restore test has the processors."""
    cluster.node.run("richtfest", "backup", "login", input="")
    cluster.richtfest("backup", "run", GUEST)
    write(kubectl, "ruined")
    assert cluster.page("/data/note") == "ruined"
    kubectl("delete", "service", "web")
    cluster.run("richtfest-kubeconfig", "--revoke", "anna")
    wait_for(lambda: "Unauthorized" in kubectl("get", "nodes", check=False), "the token cache to expire", pause=5)
    cluster.richtfest("guest", "shutdown", GUEST)


def test_the_restore_test_passes(cluster, ruined):
    cluster.richtfest("backup", "test", GUEST)
    record = json.loads(cluster.node.path(f"{STATE}/backup/jobs/backup-test.{GUEST}.json").read_text())
    assert {"Kubernetes node", "cluster DNS", "volumes", "workloads", "web application"} <= set(
        record["success"]["probes"])


def test_a_restore_brings_back_the_volume_and_the_objects_but_no_revoked_access(cluster, kubectl, kubeconfig, ruined):
    cluster.richtfest("backup", "restore", GUEST)
    cluster.richtfest("apply", "--node")
    assert cluster.page("/data/note") == TEXT
    assert "Unauthorized" in kubectl("get", "nodes", check=False)
    get_kubeconfig(cluster, kubeconfig)
    assert "web" in kubectl("get", "services")


def test_a_refused_manifest_changes_nothing(cluster, kubectl):
    output = cluster.apply(application("v3", REFUSED), code=3)
    assert "Kubernetes refuses the manifests" in output and "datta" in output
    assert '"v2 $HOSTNAME' in kubectl("get", "deployment/web", "--output=yaml")
    assert cluster.page().startswith("v2 ")


def test_a_mistake_in_a_renamed_service_changes_nothing(cluster):
    settings = application("v2")
    manifests = settings["manifests"].replace(": web}", ": shop}").replace("30080}", "30080}, {port: 81}")
    assert "spec.ports[1].name: Required" in cluster.apply(settings | {"manifests": manifests}, code=3)
    assert cluster.page().startswith("v2 web-")


def test_a_renamed_application_takes_over_the_node_port_and_the_volume(cluster, kubectl):
    settings = application("v2")
    cluster.apply(settings | {"manifests": settings["manifests"].replace(": web}", ": shop}")})
    assert [line.split("-")[0] for line in cluster.page("/data/log").splitlines()[-2:]] == ["stop web", "start shop"]
    assert cluster.page().startswith("v2 shop-") and cluster.page("/data/note") == TEXT
    assert "web" not in kubectl("get", "pods,services", "--output=name")

# SPDX-License-Identifier: GPL-3.0-or-later
"""A Kubernetes guest in QEMU goes from 1.33 to 1.34 by `guest upgrade`."""

import pytest

from richtfest_lab.inputs.conda_copies import KUBERNETES, CondaCopies
from richtfest_lab.network.httpd import Server
from richtfest_lab.nodes.container_node import CLIENTS, NO_APT_SOURCES, in_network
from richtfest_lab.nodes.kubernetes_node import GUEST, application, running_cluster

pytestmark = pytest.mark.long
FORMER = "1.33.4"


@pytest.fixture(scope="module")
def cluster(program):
    yield from running_cluster("kubernetes-upgrade", program, CondaCopies(FORMER), application("v1"))


def test_the_next_minor_release_keeps_the_application_and_its_data(cluster):
    copies = CondaCopies()
    cluster.run(*NO_APT_SOURCES)
    cluster.run("sh", "-c", "cd /srv/kubernetes/volumes/default_data_* && echo kept >note && chmod 644 note")
    with in_network(cluster.node.world):
        publisher = Server(8080, address=CLIENTS[0])
    publisher.pages["/kubernetes.tar.gz"] = copies.archive("kubernetes").read_bytes()
    with publisher:
        output = cluster.richtfest("guest", "upgrade", GUEST, "--sha256", copies.checksum("kubernetes"),
                                   "--release", publisher.url("/kubernetes.tar.gz", CLIENTS[0]))
    assert f"Kubernetes was upgraded from {FORMER} to {KUBERNETES}" in output
    assert cluster.page("/data/note") == "kept"
    assert cluster.run("/usr/lib/richtfest/kubernetes-health", "node").endswith(KUBERNETES)
    running = cluster.run("kubectl", "--kubeconfig=/etc/kubernetes/admin.conf", "get", "pods",
                          "--namespace=kube-system", "--output=jsonpath={.items[*].spec.containers[*].image}")
    assert running.count(KUBERNETES) == 4
    assert FORMER not in cluster.run("ctr", "--namespace=k8s.io", "images", "list", "--quiet")

# SPDX-License-Identifier: GPL-3.0-or-later
"""kubeadm's upgrade procedure, for release.py. CoreDNS is the one "app"."""

import os
import time

import guest
import kube
import kube_addons
import kube_cluster
import kube_health
import kube_images
import kube_manifests
import kube_release
import release

NAME, TREE = "Kubernetes", kube.TREE
NEEDS_CONTAINERD_2 = (1, 38)  # KEP-4033
READY_SECONDS = 1200


def version(tree: str) -> release.Version:
    if missing := kube_release.missing_programs(tree):
        raise RuntimeError(f"the archive lacks {', '.join(missing)}; use kubernetes-server-linux-amd64.tar.gz")
    return release.parse(kube.version(tree))


def app_version(tree: str, name: str) -> release.Version:
    if not os.access(f"{tree}/{name}", os.X_OK):
        raise RuntimeError(f"the archive of {name} lacks that program")
    return release.parse(kube.dns_version(tree))


def apps() -> dict[str, release.Version]:
    return {"coredns": app_version(kube.DNS_TREE, "coredns")}


def obstacle(old: release.Version, new: release.Version) -> str | None:
    if new[:2] > (old.major, old.minor + 1):
        return f"Kubernetes cannot skip a minor release; upgrade to the latest {old.major}.{old.minor + 1}.x first"
    if not new.final:
        return f"{release.show(new)} is a pre-release"
    if new[:2] >= NEEDS_CONTAINERD_2 and release.parse(kube.run("containerd", "--version").split()[2]).major < 2:
        return f"Kubernetes {new.major}.{new.minor} needs containerd 2, which this Debian release lacks"
    return None


def await_cluster(kubelet: str) -> None:
    """The applications are left to the node's probes."""
    def problem() -> str | None:
        status, words = kube_health.PROBES["node"]()
        if status or not words.endswith(kubelet):
            return words
        return kube_health.first_problem("service", "dns")

    deadline = time.monotonic() + READY_SECONDS
    while cause := problem():
        if time.monotonic() > deadline:
            raise RuntimeError(f"the cluster is not ready with {kubelet}: {cause}")
        time.sleep(5)


def replace_kubelet(tree: str) -> None:
    """A new minor release must not take over running containers, and one node cannot be drained."""
    guest.systemctl("stop", "kubelet.service")
    guest.systemctl("stop", "cri-containerd-*.scope")
    release.replace(TREE, tree)
    guest.systemctl("start", "kubelet.service")


def install(tree: str | None, old: release.Version, new: release.Version, new_apps: dict[str, str] | None) -> None:
    await_cluster(f"v{release.show(old)}")  # the packages may have restarted etcd or containerd
    if new_apps:
        release.replace(kube.DNS_TREE, new_apps["coredns"])
    kube_images.ensure(tree or TREE)
    if tree:
        kube_release.trim(tree)
        kube_cluster.upgrade_control_plane(tree)
    description = guest.public()
    kube_addons.apply_system(description, kube_manifests.parse(description["settings"].get("manifests", "")))
    if tree:
        replace_kubelet(tree)
    await_cluster(f"v{release.show(new)}")
    kube_images.remove_former()

# SPDX-License-Identifier: GPL-3.0-or-later
"""The programs of a Kubernetes release archive."""

import os
import shutil

import kube

IN_IMAGES = ("kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy")
PROGRAMS = (*IN_IMAGES, "kubeadm", "kubectl", "kubelet")


def missing_programs(tree: str) -> list[str]:
    return [name for name in PROGRAMS if not os.access(kube.program(name, tree), os.X_OK)]


def trim(tree: str) -> None:
    """Most of the archive is source code, further programs and images, which the recipe does not use."""
    for folder, kept in ((tree, ("server", "LICENSES")), (tree + "/server/bin", PROGRAMS)):
        for name in set(os.listdir(folder)) - set(kept):
            path = f"{folder}/{name}"
            shutil.rmtree(path) if os.path.isdir(path) else os.unlink(path)

# SPDX-License-Identifier: GPL-3.0-or-later
"""Expiry and renewal of the cluster's certificates, which kubeadm issues for a year."""

import base64
import contextlib
import glob
import os
import ssl
import time

import guest
import kube

KUBECONFIGS = ("admin.conf", "controller-manager.conf", "scheduler.conf")
AUTHORITIES = ("ca.crt", "front-proxy-ca.crt", "etcd/ca.crt")
ISSUED = ("apiserver.crt", "apiserver-etcd-client.crt", "apiserver-kubelet-client.crt", "front-proxy-client.crt",
          "etcd/server.crt", "etcd/peer.crt")
KUBELET = "/var/lib/kubelet/pki"
COMPONENTS = ("kube-apiserver", "kube-controller-manager", "kube-scheduler")
RENEWING = kube.STATE + "/renewing"  # until all components use the new certificates
RENEW_DAYS, ALERT_DAYS = 90, 30


def days_left(name: str, pem: str | None) -> float:
    if not pem:
        raise kube.Failure(f"the certificate {name} is missing")
    end = kube.run("openssl", "x509", "-noout", "-enddate", given=pem).strip().partition("=")[2]
    return (ssl.cert_time_to_seconds(end) - time.time()) / 86400


def in_files(names: tuple[str, ...]) -> dict[str, float]:
    return {name: days_left(name, guest.get(f"{kube.KUBERNETES}/pki/{name}")) for name in names}


def renewable() -> dict[str, float]:
    """The remaining days by file name. The kubelet rotates its certificate, but only while it is valid."""
    days, rotated = in_files(ISSUED), guest.get(KUBELET + "/kubelet-client-current.pem")
    for name in KUBECONFIGS if rotated else (*KUBECONFIGS, "kubelet.conf"):
        encoded = kube.kubeconfig_value(guest.get(f"{kube.KUBERNETES}/{name}") or "", "client-certificate-data")
        days[name] = days_left(name, base64.b64decode(encoded).decode())
    return days | ({"kubelet-client-current.pem": days_left("of the kubelet", rotated)} if rotated else {})


def first_to_expire() -> tuple[str, float]:
    return min((renewable() | in_files(AUTHORITIES)).items(), key=lambda pair: pair[1])


def is_due() -> bool:
    """The kubelet's own rotation begins 110 to 36 days before the end, so it may be overtaken; that does no harm."""
    return os.path.exists(RENEWING) or min(renewable().values()) < RENEW_DAYS


def restart_components(names: tuple[str, ...] = COMPONENTS) -> None:
    """The kubelet starts them again."""
    import kube_images
    for name in names:
        labels = f'labels."io.kubernetes.container.name"=={name},labels."io.kubernetes.pod.namespace"==kube-system'
        for container in kube.run(*kube_images.CTR, "containers", "list", "--quiet", labels).split():
            with contextlib.suppress(kube.Failure):  # exited containers are listed too
                kube.run(*kube_images.CTR, "tasks", "kill", "--signal=SIGKILL", container)


def renew() -> None:
    """Works without the API, so also after the certificates have expired."""
    import kube_cluster
    guest.put(RENEWING, "")
    kube_cluster.kubeadm_for_certificates("certs", "renew", "all")
    guest.systemctl("stop", "kubelet.service")
    try:
        for path in (*glob.glob(KUBELET + "/kubelet*"), *glob.glob(kube.KUBERNETES + "/kubelet.conf")):
            os.unlink(path)
        kube_cluster.kubeadm_for_certificates("init", "phase", "kubeconfig", "kubelet")
        os.sync()
        restart_components()
        guest.systemctl("restart", "etcd.service")
    finally:
        guest.systemctl("start", "kubelet.service")
    os.unlink(RENEWING)

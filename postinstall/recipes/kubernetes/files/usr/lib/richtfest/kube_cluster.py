# SPDX-License-Identifier: GPL-3.0-or-later
"""Creates and upgrades the cluster with kubeadm."""

import ipaddress
import json
import os
import shutil
import tempfile

import guest
import kube
import kube_images

# (pods, Services); the second pair is for a guest network that overlaps the first.
NETWORKS = (("10.244.0.0/16", "10.96.0.0/16"), ("172.28.0.0/16", "172.29.0.0/16"))
KUBEADM = "kubeadm.k8s.io/v1beta4"
CNI = "/etc/cni/net.d/10-richtfest.conflist"
ETCD_DATA = "/var/lib/etcd/default"
TIMEOUTS = {"controlPlaneComponentHealthCheck": "15m", "kubeletHealthCheck": "10m", "kubernetesAPICall": "5m",
            "upgradeManifests": "15m"}
CA_YEARS = 30


def networks(subnet: str) -> tuple[str, str]:
    guests = ipaddress.ip_network(subnet)
    free = (pair for pair in NETWORKS if not any(guests.overlaps(ipaddress.ip_network(one)) for one in pair))
    return next(free, NETWORKS[0])


def configuration(description: kube.Json, version: str) -> list[kube.Json]:
    """All components listen only on the guest's private IPv4 address or the loopback."""
    address, (pods, services) = description["address"], networks(description["subnet"])
    alone = {"extraArgs": [{"name": "leader-elect", "value": "false"}]}  # or a paused guest would lose its leases
    pki = kube.KUBERNETES + "/pki"
    etcd = {"endpoints": ["https://127.0.0.1:2379"], "caFile": pki + "/etcd/ca.crt",
            "certFile": pki + "/apiserver-etcd-client.crt", "keyFile": pki + "/apiserver-etcd-client.key"}
    node = {"name": description["name"], "taints": [], "imagePullPolicy": "Never",
            "criSocket": "unix:///run/containerd/containerd.sock",
            "kubeletExtraArgs": [{"name": "node-ip", "value": address}],
            # kubeadm asks for the patch release of etcd that it ships itself. Debian keeps one, and backports fixes.
            "ignorePreflightErrors": ["ExternalEtcdVersion", "NumCPU"]}
    return [
        {"apiVersion": KUBEADM, "kind": "InitConfiguration", "localAPIEndpoint": {"advertiseAddress": address},
         "nodeRegistration": node, "timeouts": TIMEOUTS, "skipPhases": ["addon/coredns", "show-join-command"],
         "bootstrapTokens": [{"ttl": "1s"}]},
        {"apiVersion": KUBEADM, "kind": "ClusterConfiguration", "kubernetesVersion": version,
         "clusterName": description["name"], "imageRepository": kube_images.REPOSITORY, "etcd": {"external": etcd},
         "dns": {"disabled": True}, "networking": {"podSubnet": pods, "serviceSubnet": services},
         "caCertificateValidityPeriod": f"{CA_YEARS * 365 * 24}h", "controllerManager": alone, "scheduler": alone,
         "apiServer": {"certSANs": [description["fqdn"]], "extraArgs": [{"name": "bind-address", "value": address}]}},
        {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "address": address,
         "cgroupDriver": "systemd",
         # The defaults of 10 and 15 % would evict all pods while a large disk still has much space.
         "evictionHard": {"memory.available": "100Mi", "nodefs.available": "500Mi", "imagefs.available": "500Mi",
                          "nodefs.inodesFree": "1%"}},
        {"apiVersion": "kubeproxy.config.k8s.io/v1alpha1", "kind": "KubeProxyConfiguration", "mode": "nftables",
         "healthzBindAddress": "127.0.0.1:10256", "conntrack": {"maxPerCore": 0}},
    ]


def pod_network(subnet: str) -> kube.Json:
    bridge = {"type": "bridge", "bridge": "cni0", "isDefaultGateway": True, "ipMasq": True, "hairpinMode": True,
              # In /run, because the pods of an earlier boot never release their addresses after a power cut.
              "ipam": {"type": "host-local", "subnet": networks(subnet)[0], "dataDir": "/run/cni-addresses"}}
    return {"cniVersion": "1.0.0", "name": "pods",
            "plugins": [bridge, {"type": "portmap", "capabilities": {"portMappings": True}}]}


def as_yaml(documents: list[kube.Json]) -> str:
    return "\n---\n".join(json.dumps(document, indent=1) for document in documents) + "\n"


def kubeadm_with(documents: list[kube.Json], *words: str, tree: str = kube.TREE) -> str:
    with tempfile.NamedTemporaryFile("w") as file:
        file.write(as_yaml(documents))
        file.flush()
        return kube.run(kube.program("kubeadm", tree), *words, "--config", file.name)


def kubeadm_for_certificates(*words: str) -> str:
    """kubeadm handles etcd's certificates only if its configuration has no external etcd."""
    init, cluster = map(json.loads, (guest.get(kube.CONFIGURATION) or "").split("\n---\n")[:2])
    return kubeadm_with([init, cluster | {"etcd": {}, "kubernetesVersion": kube.version()}], *words)


def discard_attempt() -> None:
    """An interrupted `kubeadm init` may have left half a key pair. The cluster has no workloads yet."""
    guest.say("discarding an interrupted setup")
    guest.systemctl("stop", "kubelet.service", "etcd.service")
    kube.run(kube.program("kubeadm"), "reset", "--force", "--skip-phases=preflight,remove-etcd-member")
    shutil.rmtree(ETCD_DATA, ignore_errors=True)
    shutil.rmtree(kube.KUBERNETES + "/pki", ignore_errors=True)


def initialise(description: kube.Json) -> None:
    if os.path.exists(kube.INITIALISED) or os.path.exists(guest.DONE):
        return
    if os.path.exists(kube.CONFIGURATION):
        discard_attempt()
    guest.put(CNI, json.dumps(pod_network(description["subnet"]), indent=1) + "\n")
    guest.put(kube.CONFIGURATION, as_yaml(configuration(description, kube.version())), 0o600)
    guest.say("starting etcd")
    kubeadm_for_certificates("init", "phase", "certs", "all")
    guest.systemctl("restart", "etcd.service")
    guest.say("running kubeadm init")
    kube.run(kube.program("kubeadm"), "init", "--config", kube.CONFIGURATION, "--skip-token-print")
    os.sync()
    guest.put(kube.INITIALISED, "")


def upgrade_control_plane(tree: str) -> None:
    """With the kubeadm of the new release, whose images must be present."""
    apply = {"kubernetesVersion": kube.version(tree), "imagePullPolicy": "Never", "etcdUpgrade": False,
             "certificateRenewal": False,
             # CoreDNS is not kubeadm's. Its test Job has 15 seconds, and the probes have just passed.
             "ignorePreflightErrors": ["CoreDNSUnsupportedPlugins", "CoreDNSMigration", "CreateJob"]}
    listed = kube.run(kube.program("kubeadm", tree), "config", "images", "list", "--kubernetes-version",
                      kube.version(tree), "--image-repository", kube_images.REPOSITORY)
    for name in listed.split():
        if "/pause:" in name:  # that Job runs it
            kube.run(*kube_images.CTR, "images", "tag", "--force", kube_images.PAUSE, name)
    kubeadm_with([{"apiVersion": KUBEADM, "kind": "UpgradeConfiguration", "apply": apply, "timeouts": TIMEOUTS}],
                 "upgrade", "apply", "--yes", tree=tree)
    shutil.rmtree(kube.KUBERNETES + "/tmp", ignore_errors=True)  # kubeadm's backups; the snapshot has the former state

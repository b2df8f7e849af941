# SPDX-License-Identifier: GPL-3.0-or-later
"""The objects that the recipe adds to kubeadm's: CoreDNS, the storage class, the admins' accounts and the passwords."""

import base64
import hashlib
import ipaddress
import json
import re
import string

import guest
import kube
import kube_cluster
import kube_images
import kube_manifests

TEMPLATE = "/usr/lib/richtfest/kubernetes-addons.yaml"
PASSWORDS = kube.STATE + "/passwords.json"
SECRET = "richtfest-passwords"
SYSTEM = "kube-system"
ADMIN_PREFIX = "richtfest-admin-"


def account_name(admin: str) -> str:
    """A user name may have characters that a ServiceAccount's must not."""
    plain = re.sub(r"[^a-z0-9]", "", admin) == admin
    return ADMIN_PREFIX + (admin if plain else "x-" + hashlib.sha256(admin.encode()).hexdigest()[:12])


def account(admin: str) -> kube.Json:
    return {"apiVersion": "v1", "kind": "ServiceAccount", "automountServiceAccountToken": False,
            "metadata": {"name": account_name(admin), "namespace": SYSTEM, "annotations": {"richtfest/admin": admin}}}


def admins(names: list[str]) -> list[kube.Json]:
    """ServiceAccounts, because their tokens can be revoked and client certificates cannot."""
    rbac = "rbac.authorization.k8s.io"
    binding = {"apiVersion": rbac + "/v1", "kind": "ClusterRoleBinding", "metadata": {"name": "richtfest-admins"},
               "roleRef": {"apiGroup": rbac, "kind": "ClusterRole", "name": "cluster-admin"},
               "subjects": [{"kind": "ServiceAccount", "namespace": SYSTEM, "name": account_name(name)}
                            for name in names]}
    return [*map(account, names), binding]


def system(description: kube.Json) -> kube_manifests.Manifests:
    services = ipaddress.ip_network(kube_cluster.networks(description["subnet"])[1])
    # kubeadm gives the kubelet the tenth address as the pods' name server.
    text = string.Template(guest.get(TEMPLATE) or "").substitute(image=kube_images.dns_image(), address=services[10])
    return kube_manifests.parse(text) | kube_manifests.of_objects(admins([a["name"] for a in description["admins"]]))


def store_passwords(description: kube.Json) -> dict[str, str]:
    """The node sends each password only until it is delivered. None is deleted: a volume may depend on it."""
    stored, names = json.loads(guest.get(PASSWORDS) or "{}"), description["settings"].get("passwords", [])
    for name in names:
        if value := description["secrets"].get(f"variable.{name}"):
            stored[name] = value
        elif name not in stored:
            raise kube.Refused(f"the value of {name} was not provided; remove it from `passwords`, apply, and add it "
                               "again")
    guest.put(PASSWORDS, json.dumps(stored), 0o600)
    return {name: stored[name] for name in names}


def secrets(passwords: dict[str, str], manifests: kube_manifests.Manifests) -> kube_manifests.Manifests:
    """In `default`, and in each namespace whose manifests name the Secret."""
    namespaces = {"default", *(identity.namespace for identity, text in manifests.items() if SECRET in text)}
    data = {name: base64.b64encode(value.encode()).decode() for name, value in passwords.items()}
    return kube_manifests.of_objects([{"apiVersion": "v1", "kind": "Secret", "data": data,
                                       "metadata": {"name": SECRET, "namespace": namespace}}
                                      for namespace in sorted(namespaces) if data])


def apply_system(description: kube.Json, own: kube_manifests.Manifests) -> kube_manifests.Manifests:
    """Returns what it has applied. An object of the profile's, in `own`, replaces the recipe's of the same name."""
    manifests = {identity: text for identity, text in system(description).items() if identity not in own}
    kube_manifests.apply("system", manifests, own)
    return manifests

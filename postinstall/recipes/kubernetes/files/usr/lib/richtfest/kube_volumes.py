# SPDX-License-Identifier: GPL-3.0-or-later
"""Provisions a directory on the guest's disk for each PersistentVolumeClaim of the recipe's storage class."""

import os
import shutil

import guest
import kube

DIRECTORY = "/srv/kubernetes/volumes"
PROVISIONER = "richtfest/local"
CLAIMS, VOLUMES = "/api/v1/persistentvolumeclaims", "/api/v1/persistentvolumes"
CLASSES = "/apis/storage.k8s.io/v1/storageclasses"
PROVISIONED_BY = "pv.kubernetes.io/provisioned-by"


def annotation(item: kube.Json, name: str) -> str | None:
    value: str | None = item["metadata"].get("annotations", {}).get(name)
    return value


def obstacle(claim: kube.Json) -> str | None:
    if claim["spec"].get("volumeMode") == "Block":
        return "block volumes are not supported"
    unsupported = [key for key in ("dataSource", "dataSourceRef", "selector") if claim["spec"].get(key)]
    return f"`{unsupported[0]}` is not supported" if unsupported else None


def awaits_us(claim: kube.Json) -> bool:
    """The controller manager sets the annotation once it has found no existing volume for the claim."""
    return (annotation(claim, "volume.kubernetes.io/storage-provisioner") == PROVISIONER
            and not claim["spec"].get("volumeName") and "deletionTimestamp" not in claim["metadata"])


def volume_for(claim: kube.Json, policy: str) -> kube.Json:
    """A `local` volume, because the kubelet applies a pod's fsGroup to it, and never recreates a lost directory."""
    metadata, spec = claim["metadata"], claim["spec"]
    path = f"{DIRECTORY}/{metadata['namespace']}_{metadata['name'][:120]}_{metadata['uid']}"
    here = {"key": "kubernetes.io/hostname", "operator": "Exists"}
    return {"metadata": {"name": f"pvc-{metadata['uid']}", "annotations": {PROVISIONED_BY: PROVISIONER}},
            "spec": {"capacity": {"storage": spec["resources"]["requests"]["storage"]},
                     "accessModes": spec["accessModes"], "storageClassName": spec["storageClassName"],
                     "persistentVolumeReclaimPolicy": policy,
                     "claimRef": {key: metadata[key] for key in ("namespace", "name", "uid")},
                     "local": {"path": path},
                     "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [here]}]}}}}


def directory_of(volume: kube.Json) -> str | None:
    """None unless the volume is one of ours."""
    path: str = volume["spec"].get("local", {}).get("path", "")
    inside = os.path.dirname(path) == DIRECTORY and os.path.normpath(path) == path
    return path if inside and annotation(volume, PROVISIONED_BY) == PROVISIONER else None


def is_discarded(volume: kube.Json) -> bool:
    return bool(volume.get("status", {}).get("phase") == "Released"
                and volume["spec"]["persistentVolumeReclaimPolicy"] == "Delete")


def create(api: kube.Api, claim: kube.Json) -> None:
    volume = volume_for(claim, api.get(f"{CLASSES}/{claim['spec']['storageClassName']}")["reclaimPolicy"])
    path = volume["spec"]["local"]["path"]
    guest.directory(DIRECTORY, 0o700)
    guest.directory(path)
    os.chmod(path, 0o777)  # for any user of a container; the parent keeps the guest's own accounts out
    os.sync()
    api.request("POST", VOLUMES, volume)
    guest.say(f"created {path}")


def delete(api: kube.Api, volume: kube.Json, path: str) -> None:
    if os.path.exists(path):
        shutil.rmtree(path)
        guest.say(f"deleted {path}")
    if "deletionTimestamp" not in volume["metadata"]:
        api.request("DELETE", f"{VOLUMES}/{volume['metadata']['name']}")


def reconcile(api: kube.Api) -> list[str]:
    """Returns the failures. One volume's does not hold up the others."""
    claims, volumes, failures = api.items(CLAIMS), api.items(VOLUMES), []
    served = {volume["spec"].get("claimRef", {}).get("uid") for volume in volumes}
    for item in (*claims, *volumes):
        try:
            if "resources" not in item["spec"]:
                if is_discarded(item) and (path := directory_of(item)):
                    delete(api, item, path)
            elif awaits_us(item) and not obstacle(item) and item["metadata"]["uid"] not in served:
                create(api, item)
        except (OSError, kube.Failure) as error:
            failures.append(f"{kube.name_of(item)}: {error}")
    return failures

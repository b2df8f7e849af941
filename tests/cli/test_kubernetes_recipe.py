# SPDX-License-Identifier: GPL-3.0-or-later
"""The node's side of the recipe `kubernetes`, and the guest's rules. tests/lab/test_kubernetes.py runs the cluster."""

import base64
import calendar
import copy
import hashlib
import io
import json
import os
import subprocess
import tarfile
import types

import pytest
import yaml
from guest_scripts import RECIPES, TOP, load
from test_commands import PROFILE, run

SCRIPTS = RECIPES / "kubernetes/files/usr/lib/richtfest"
HOST = "app.musterkunde.example"
SERVICE = "apiVersion: v1\nkind: Service\nmetadata: {name: web}\nspec: {type: NodePort, ports: [{nodePort: 30080}]}\n"
MAP = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {key: hunter2}}\n"


def module(name):
    return load(SCRIPTS / f"{name}.py", name)


def profile(**settings):
    guest = {"name": "k1", "recipe": "kubernetes", "settings": settings}
    return yaml.safe_dump(yaml.safe_load(PROFILE.read_text()) | {"guests": [guest]})


def errors(**settings):
    found = json.loads(run("check", "-", "--json", stdin=profile(**settings)).stdout).get("errors", [])
    return [error["message"] for error in found]


def describe(folder, **settings):
    done = run("recipe", "seed", "-", "k1", "--output", folder / "seed.iso", "--describe", folder / "k1.json",
               "--state", folder, "--proxy", stdin=profile(**settings))
    assert done.returncode == 0, done.stderr
    return json.loads((folder / "k1.json").read_text())


def test_the_node_port_is_published_and_the_manifests_arrive_verbatim(tmp_path):
    about = describe(tmp_path, host=HOST, manifests=SERVICE)
    assert about["settings"]["manifests"] == SERVICE
    assert f"reverse_proxy {about['address']}:30080" in (tmp_path / "etc/richtfest/proxy/Caddyfile").read_text()


@pytest.mark.parametrize(("settings", "probes"), [({}, 9), ({"host": HOST, "manifests": SERVICE}, 11)])
def test_the_web_probes_need_a_host(settings, probes):
    done = run("plan", "-", "--machine", TOP / "tests/machines/musterkunde-blank.json", stdin=profile(**settings))
    assert f"k1 is healthy ({probes} probes)" in done.stdout, done.stderr


@pytest.mark.parametrize(("settings", "reason"), [
    ({"host": HOST}, "required with `host`"),
    ({"host": HOST, "manifests": MAP}, "no Service has `type: NodePort` and `nodePort: 30080`"),
    ({"host": HOST, "manifests": SERVICE, "port": 30081}, "`nodePort: 30081`"),
    ({"host": HOST, "manifests": SERVICE.replace("NodePort,", "ClusterIP,")}, "no Service has"),
    ({"host": HOST, "manifests": SERVICE.replace("30080", "30080, protocol: UDP")}, "no Service has"),
    ({"port": 6443}, "out of range"),
    ({"manifests": [{"kind": "hunter2"}]}, "write `manifests: |`"),
    ({"manifests": "./hunter2.yaml"}, "needs `apiVersion` and `kind`"),
    ({"manifests": MAP + "---\n{a: hunter2\n"}, "line 4 of the manifests: invalid YAML"),
    ({"manifests": MAP.replace("name: a", "generateName: a")}, "needs `metadata.name`"),
    ({"manifests": MAP + "---\n" + MAP.replace("a}", "a, namespace: default}")}, "name of that in line 1"),
    ({"manifests": SERVICE + SERVICE}, "line 6 of the manifests: `kind` is given twice"),
    ({"manifests": "--- " + MAP}, "must be alone on its line"),
    ({"manifests": "{apiVersion: v1, kind: List, items: []}"}, "a List is not supported"),
    ({"manifests": "[" * 65}, "more than 64 levels"),
    ({"manifests": MAP + "#" * (256 << 10)}, "larger than 256 KiB"),
])
def test_bad_settings_are_refused_without_quoting_the_manifests(settings, reason):
    (error,) = errors(**settings)
    assert reason in error and "hunter2" not in error


def manifest(kind, rest="", name="a", version="v1"):
    return f"{{apiVersion: {version}, kind: {kind}, metadata: {{name: '{name}'}}, {rest}}}\n"


@pytest.mark.parametrize(("text", "reason"), [
    (SERVICE, None),
    (manifest("Pod", "spec: {containers: [{name: a, image: 'r.example:5000/a:1'}, {name: b, image: b@sha256}]}"), None),
    (manifest("Pod", "spec: {containers: [{name: a, image: 'r.example:5000/a'}]}"), "a fixed tag"),
    (manifest("Pod", "spec: {containers: [{name: a, image: 'a:latest'}]}"), "a fixed tag"),
    (manifest("PersistentVolumeClaim", "spec: {storageClassName: standard}"), None),
    (manifest("StatefulSet", "spec: {volumeClaimTemplates: [spec: {storageClassName: local-path}]}"), "`standard`"),
    (manifest("Ingress"), "no Ingress controller"),
    (manifest("NetworkPolicy"), "not enforced"),
    (manifest("Service", "spec: {type: LoadBalancer}"), "no load balancer"),
    (manifest("Secret", "stringData: {a: hunter2}"), "can read this Secret"),
    (manifest("ConfigMap", name="My_Data"), "lower-case"),
    (manifest("Role", name="system:a", version="rbac.authorization.k8s.io/v1"), None),
])
def test_check_warns_of_what_the_cluster_will_not_do(text, reason):
    answer = json.loads(run("check", "-", "--json", stdin=profile(manifests=text)).stdout)
    found = [one["message"] for one in answer["warnings"] if "of the manifests" in one["message"]]
    assert [reason in message and "hunter2" not in message for message in found] == ([True] if reason else [])


@pytest.mark.parametrize(("text", "names"), [
    ("", []),
    (f"# first\n---\n{MAP}--- # second\n---\r\n{SERVICE}---", ["default/a", "default/web"]),
    (MAP + "---\n" + MAP.replace("a}", "a, namespace: shop}"), ["default/a", "shop/a"]),
    ("apiVersion: v1\nkind: ConfigMap\nmetadata: {name: a}\ndata:\n  key: |\n    ---\n    b: c\n", ["default/a"]),
])
def test_the_guest_reads_what_check_accepts(text, names):
    assert errors(manifests=text) == []
    assert [f"{identity.namespace}/{identity.name}" for identity in module("kube_manifests").parse(text)] == names


def test_two_services_cannot_share_a_node_port():
    manifests = module("kube_manifests")
    with pytest.raises(manifests.kube.Refused, match="web and shop both have the node port 30080"):
        manifests.wanted_ports(manifests.parse(f"{SERVICE}---\n{SERVICE.replace('web', 'shop')}"))


def test_a_stateful_set_with_claims_is_not_renamed(monkeypatch):
    def stateful_set(name, **spec):
        return {"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": name, "namespace": "default"},
                "spec": spec}

    manifests, claims = module("kube_manifests"), {"volumeClaimTemplates": [{"metadata": {"name": "data"}}]}
    old, new = stateful_set("db", **claims), stateful_set("db2", **claims)
    monkeypatch.setattr(manifests, "recorded", lambda _: set(manifests.of_objects([old])))
    monkeypatch.setattr(manifests.kube, "Api", lambda: types.SimpleNamespace(items=lambda _: [old]))
    for objects in ([], [old, new], [stateful_set("cache")]):
        manifests.refuse_renamed_stateful_sets("profile", manifests.of_objects(objects))
    with pytest.raises(manifests.kube.Refused, match="db2 would start without the data of default/db"):
        manifests.validate("profile", manifests.of_objects([new]))


def test_the_passwords_reach_only_the_namespaces_that_use_them():
    addons = module("kube_addons")
    user = MAP.replace("a}", "a, namespace: shop}").replace("hunter2", "richtfest-passwords")
    manifests = addons.kube_manifests.parse(user + "---\n" + MAP.replace("a}", "a, namespace: other}"))
    secrets = addons.secrets({"A": "value"}, manifests)
    assert [identity.namespace for identity in secrets] == ["default", "shop"] and addons.secrets({}, manifests) == {}
    assert {base64.b64decode(json.loads(text)["data"]["A"]) for text in secrets.values()} == {b"value"}


def test_each_admin_gets_an_account_of_a_valid_name():
    names = {module("kube_addons").account_name(admin) for admin in ("anna", "an.na", "an_na", "an-na", "_anna-")}
    assert len(names) == 5 and all(name.replace("-", "").isalnum() and name[-1] != "-" for name in names)


def test_a_failure_does_not_quote_a_mistyped_secret():
    kube = module("kube")
    with pytest.raises(kube.Failure, match=r"\.stringData\.a: expected string$"):
        kube.run("sh", "-c", "cat >&2; false", given=".stringData.a: expected string, got &value{Value:12345}")


def test_the_cluster_avoids_the_guests_subnet():
    networks = module("kube_cluster").networks
    assert networks("10.20.0.0/24") == ("10.244.0.0/16", "10.96.0.0/16")
    assert networks("10.96.1.0/24") == networks("10.244.0.0/24") == ("172.28.0.0/16", "172.29.0.0/16")


def test_a_packed_image_has_a_program_that_runs(tmp_path):
    packed = io.BytesIO()
    module("kube_images").pack(packed, "richtfest.invalid/echo:1", ["/bin/echo"], ["runs"])
    packed.seek(0)
    with tarfile.open(fileobj=packed) as image:
        layer, config = image.extractfile("layer.tar").read(), json.load(image.extractfile("config.json"))
    assert config["rootfs"]["diff_ids"] == ["sha256:" + hashlib.sha256(layer).hexdigest()]
    subprocess.run(["tar", "-xC", tmp_path], input=layer, check=True)
    command = ["unshare", "--map-root-user", f"--root={tmp_path}", *config["config"]["Entrypoint"]]
    environment = {"PATH": "/usr/bin:" + config["config"]["Env"][0].removeprefix("PATH=")}
    assert subprocess.check_output(command, env=environment) == b"runs\n"
    assert "tcp" in (tmp_path / "etc/protocols").read_text()  # for the nft of kube-proxy


DEPLOYMENT = {"metadata": {"name": "web", "namespace": "default", "generation": 2}, "spec": {"replicas": 1},
              "status": {"observedGeneration": 2, "replicas": 1, "updatedReplicas": 1}}
POD = {"metadata": {"name": "web-1-a", "namespace": "default", "labels": {"pod-template-hash": "1"},
                    "ownerReferences": [{"kind": "ReplicaSet", "name": "web-1"}]},
       "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}],
                  "containerStatuses": [{"containerID": "containerd://runs", "state": {"running": {}}}]}}
STALLED = [{"type": "Progressing", "reason": "ProgressDeadlineExceeded"}]


def changed(item, changes):
    item = copy.deepcopy(item)
    for part, values in changes.items():
        item[part] |= values
    return item


@pytest.mark.parametrize(("deployment", "pod", "expected"), [
    ({}, {}, None),
    ({"spec": {"replicas": 0}, "status": {"replicas": 0, "updatedReplicas": 0}}, {"status": {"phase": "Failed"}}, None),
    ({"metadata": {"generation": 3}}, {}, ("is being updated", False)),
    ({"status": {"replicas": 2}}, {}, ("is not complete", False)),
    ({"status": {"replicas": 2, "conditions": STALLED}}, {}, ("has stalled", True)),
    ({}, {"status": {"containerStatuses": [{"containerID": "containerd://before-the-boot", "state": {}}]}},
     ("pod web-1-a is not running", False)),
    ({}, {"status": {"containerStatuses": [{"state": {"waiting": {"reason": "ErrImagePull"}}}]}},
     ("ErrImagePull", False)),
    ({}, {"status": {"conditions": []}}, ("is not ready", False)),
    ({}, {"metadata": {"deletionTimestamp": "now"}}, ("0 of 1 pods", False)),
    ({}, {"metadata": {"namespace": "other"}}, ("0 of 1 pods", False)),
    ({}, {"metadata": {"ownerReferences": [{"kind": "ReplicaSet", "name": "web-shop-1"}]}}, ("0 of 1 pods", False)),
])
def test_a_deployment_is_healthy_only_with_its_own_running_pods(tmp_path, deployment, pod, expected):
    workloads = module("kube_workloads")
    workloads.TASKS = tmp_path
    (tmp_path / "runs").mkdir()
    problem = workloads.controller_problem("Deployment", changed(DEPLOYMENT, deployment), [changed(POD, pod)])
    assert problem is None if expected is None else expected[0] in problem.text and problem.lasting == expected[1]


def test_a_node_is_healthy_only_with_a_status_of_this_boot():
    problems = module("kube_health").node_problems
    node = {"spec": {}, "status": {"nodeInfo": {"bootID": "this"}, "conditions": [
        {"type": "Ready", "status": "True"}, {"type": "DiskPressure", "status": "False"}]}}
    assert problems(node, "this") == [] and "since the boot" in problems(node, "next")[0]
    for kind, status in (("Ready", "Unknown"), ("DiskPressure", "True")):
        unhealthy = changed(node, {"status": {"conditions": [{"type": kind, "status": status}]}})
        assert kind in problems(unhealthy, "this")[0]


def test_only_a_released_volume_of_the_recipe_is_deleted():
    volumes = module("kube_volumes")
    claim = {"metadata": {"namespace": "shop", "name": "db", "uid": "1"},
             "spec": {"accessModes": [], "storageClassName": "standard", "resources": {"requests": {"storage": "1Gi"}}}}
    volume = volumes.volume_for(claim, "Delete") | {"status": {"phase": "Released"}}
    assert volumes.is_discarded(volume) and volumes.directory_of(volume) == "/srv/kubernetes/volumes/shop_db_1"
    for kept in ({"status": {"phase": "Bound"}}, {"spec": {"persistentVolumeReclaimPolicy": "Retain"}}):
        assert not volumes.is_discarded(changed(volume, kept))
    assert volumes.directory_of(changed(volume, {"metadata": {"annotations": {}}})) is None
    for path in ("/srv/other", "/srv/kubernetes/volumes/", "/srv/kubernetes/volumes/..", "/srv/kubernetes/volumes/a/b"):
        assert volumes.directory_of(changed(volume, {"spec": {"local": {"path": path}}})) is None


@pytest.mark.parametrize(("old", "new", "reason"), [
    ("1.33.4", "1.33.5", None), ("1.33.4", "1.34.0", None), ("1.32.9", "1.34.0", "the latest 1.33.x first"),
    ("1.34.3", "2.0.0", "cannot skip"), ("1.34.3", "1.34.2", "downgraded"), ("1.34.3", "1.35.0-rc.1", "pre-release")])
def test_an_upgrade_goes_one_minor_release_at_a_time(old, new, reason):
    hook = module("upgrade_application")
    found = hook.release.obstacle(hook, hook.release.parse(old), hook.release.parse(new))
    assert found is None if reason is None else reason in found


def test_an_archive_without_a_top_directory_is_unpacked_like_that_of_coredns(tmp_path):
    release, archive = module("upgrade_application").release, tmp_path / "app.tgz"
    with tarfile.open(archive, "w:gz", dereference=True) as packed:
        packed.add("/bin/true", "coredns")
    wanted = {"url": archive.as_uri(), "sha256": hashlib.sha256(archive.read_bytes()).hexdigest(), "strip": 0}
    assert os.listdir(release.stage(types.SimpleNamespace(TREE=str(tmp_path / "tree")), wanted)) == ["coredns"]


def test_the_end_of_support_follows_the_published_schedule():
    end_of_support = module("recipe_application").end_of_support
    for minor, day in ((29, (2025, 2, 28)), (30, (2025, 6, 28)), (31, (2025, 10, 28))):
        assert 0 <= calendar.timegm((*day, 0, 0, 0)) - end_of_support(minor) <= 86400

# SPDX-License-Identifier: GPL-3.0-or-later
"""The scripts of the recipe `swarm` with two Docker daemons in containers. The host's kernel lacks IPVS, so the
routing mesh is left to test_swarm.py. The tests run in order."""

import contextlib
import json
import os
import pathlib
import shutil
import subprocess
import tempfile

import pytest
import yaml

from rehearsal_swarm import guests
from richtfest_lab.benches.container import TOP, ip, wait_for
from richtfest_lab.errors import LabMissing
from richtfest_lab.guests.container import GuestContainer
from richtfest_lab.network.httpd import Server
from richtfest_lab.network.pki import Authority
from richtfest_lab.network.registry import IMAGE, PORT, publish
from richtfest_lab.nodes.container_node import CLIENTS, in_network
from richtfest_lab.suite import LOGS, PROGRAM

pytestmark = pytest.mark.long
PASSWORD = "GeneratedPassword0123456789abcde"


class Member(GuestContainer):
    options = ("--system-call-filter=@keyring bpf",)

    def __init__(self, number, folder, authority):
        super().__init__(f"app{number}", "swarm", folder)
        self.stored("/etc/docker/daemon.json").write_text('{"storage-driver": "vfs"}')
        self.description = {"name": self.name, "fqdn": f"{self.name}.test.example", "address": f"10.20.0.{number}",
                            "gateway": "10.20.0.1", "subnet": "10.20.0.0/24", "admins": [],
                            "ca": pathlib.Path(authority.certificate).read_text()}

    def configure(self, **more):
        return self.program("swarm-provision", "-", given=self.description | more, check=False)

    def docker(self, *words):
        return self.run("docker", *words).stdout.strip()

    def probe(self, *words):
        done = self.program("swarm-health", *words, check=False)
        return done.stdout if done.returncode else None


@pytest.fixture(scope="module")
def swarm():
    folder = os.path.join(LOGS, "swarm-scripts")
    shutil.rmtree(folder, ignore_errors=True)
    os.makedirs(folder)
    authority = Authority(folder, "node")
    with contextlib.ExitStack() as stack:
        try:
            members = [stack.enter_context(contextlib.closing(Member(n, folder, authority))) for n in (1, 2)]
        except LabMissing as missing:
            pytest.skip(str(missing))
        ip("-n", members[0].network, "link", "add", "lan", "type", "veth", "peer", "lan", "netns", members[1].network)
        for member in members:
            member.start()
            ip("-n", member.network, "address", "add", f"{member.description['address']}/24", "dev", "lan")
            ip("-n", member.network, "link", "set", "lan", "up")
        ip("-n", members[0].network, "address", "add", CLIENTS[0], "dev", "lan")
        ip("-n", members[1].network, "route", "add", CLIENTS[0], "dev", "lan")
        with in_network(members[0].network):
            publish(stack.enter_context(Server(PORT, authority.issue(CLIENTS[0]), address=CLIENTS[0])))
        yield members
    shutil.rmtree(folder)


def described(settings, workers=("app2",), name="app1"):
    """What the node tells a guest about the stack, even if `check` refuses it for a new node."""
    profile = yaml.safe_load((TOP / "profiles/musterkunde.yaml").read_text())
    profile["guests"] = [{"name": "app1", "recipe": "swarm", "settings": settings},
                         *({"name": worker, "recipe": "swarm", "joins": "app1"} for worker in workers)]
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run([PROGRAM, "recipe", "seed", "-", name, "--output", f"{folder}/seed"], cwd=TOP, check=True,
                       input=json.dumps(profile), text=True, env=os.environ | {"RICHTFEST_EXISTING_NODE": "1"})
        seed = json.loads(subprocess.check_output(["bsdtar", "-xOf", f"{folder}/seed", "meta-data"]))["richtfest"]
    return {key: seed[key] for key in ("settings", "workers", "stack", "directories") if key in seed}


def deploy(manager, version, workers=("app2",), edit=lambda text: text, files=()):
    settings = guests(version)[0]["settings"]
    settings["compose"] = edit(settings["compose"].replace("interval: 15s", "interval: 1s"))
    settings["files"] += [{"path": "app.env", "text": "A=${APP_PASSWORD}\n"}, *files]
    done = manager.configure(**described(settings, workers),
                             **{"security-credentials": {"variable.APP_PASSWORD": PASSWORD}})
    assert PASSWORD not in done.stdout
    return done


def ask(manager, worker, action):
    invitation = json.loads(manager.program("swarm-join", given={"action": "invite", "worker": "app2"}).stdout)
    return worker.program("swarm-join", given={"action": action, "invitation": invitation}, check=False)


def served(member, name):
    container = member.docker("ps", "--quiet", "--latest", "--filter=status=running")
    return member.docker("exec", container, "busybox", "cat", name)


def test_a_manager_deploys_and_a_worker_joins(swarm):
    manager, worker = swarm
    done = deploy(manager, "v1")
    assert done.returncode == 0, done.stdout
    assert served(manager, "/run/secrets/APP_PASSWORD") == PASSWORD
    assert not manager.path("/run/richtfest-stack").exists()
    assert worker.configure().returncode == 0 and "has not joined" in manager.probe("worker", "app2")
    assert [ask(manager, worker, action).returncode for action in ("check", "join", "check", "join")] == [1, 0, 0, 0]
    wait_for(lambda: not manager.probe("worker", "app2"), "the worker", pause=1)
    assert not any(map(manager.probe, ("docker", "workers", "services"))) and not worker.probe("docker")
    assert "manages a swarm" in ask(manager, manager, "join").stdout


def test_only_a_change_replaces_tasks_and_old_configs_go(swarm):
    manager, worker = swarm
    before = manager.docker("service", "ps", "--quiet", "app_web")
    assert deploy(manager, "v1").returncode == 0 and manager.docker("service", "ps", "--quiet", "app_web") == before
    for version in ("v2", "v3"):
        assert deploy(manager, version).returncode == 0
        assert served(worker, "/site/page.txt") == served(manager, "/site/page.txt") == f"Grüße from {version}"
    assert len(manager.docker("config", "ls", "--quiet").split()) == 2


def test_a_crashing_update_is_rolled_back_until_the_file_is_restored(swarm):
    manager, _ = swarm
    done = deploy(manager, "crashes")
    assert done.returncode == 2 and "service web was rolled back" in done.stdout, done.stdout
    assert "rolled back" in manager.probe("services") and served(manager, "/site/page.txt") == "Grüße from v3"
    assert deploy(manager, "v3").returncode == 0 and not manager.probe("services")


@pytest.mark.parametrize(("old", "new", "reason"), [
    ("init: true", "environment: [A=$UNSET]", "uses UNSET without a value"),
    ("init: true", "volumes: [/srv/data:/data]", "would find /srv/data empty"),
    ("init: true", "mistyped: ${APP_PASSWORD}", "does not know the key services.web.mistyped"),
    ("./page.txt", "/absent.txt", "cannot read /absent.txt"),
    ("replicas: 3", "placement: {constraints: [node.hostname == ap1]}", "this swarm has only app1, app2"),
    ("replicas: 3", "mode: global", "cannot change the mode of service web"),
    ("services:\n", "networks: {default: {internal: true}}\nservices:\n", "options of the network default"),
    ("services:\n", "services:\n  b: {image: b, secrets: [nope]}\n", "add NOPE to `passwords`"),
    ("{file: ./page.txt}", "{external: true}", "the external config page does not exist"),
])
def test_a_wrong_file_changes_nothing(swarm, old, new, reason):
    done = deploy(swarm[0], "v4", edit=lambda text: text.replace(old, new))
    assert done.returncode == 2 and reason in done.stdout, done.stdout
    assert not swarm[0].probe("services") and served(swarm[0], "/site/page.txt") == "Grüße from v3"


def test_a_service_stays_with_its_data_and_an_unschedulable_update_is_rolled_back(swarm):
    def add(*constraints):
        service = {"image": IMAGE, "command": "busybox sleep 999", "init": True, "volumes": ["db:/d"],
                   "environment": ["KEY=$API_KEY"], "deploy": {"placement": {"constraints": constraints}}}
        return lambda text: text.replace("services:\n", f"volumes:\n  db:\nservices:\n  db: {json.dumps(service)}\n")

    manager, _ = swarm
    manager.path("/etc/richtfest/swarm/secrets.env").write_text("API_KEY=given value\n")
    assert deploy(manager, "v3", edit=add("node.hostname == app1")).returncode == 0
    wait_for(lambda: not manager.probe("services"), "the service", pause=1)
    assert "KEY=given value" in manager.docker("service", "inspect", "app_db")
    assert "the data of app_db is on app1" in deploy(manager, "v3", edit=add("node.hostname == app2")).stdout
    done = deploy(manager, "v3", edit=add("node.role == manager", "node.labels.none == 1"))
    assert done.returncode == 2 and "no suitable node" in done.stdout and "db was rolled back" in done.stdout
    assert manager.docker("ps", "--quiet", "--filter=name=app_db")


def test_a_renamed_service_starts_after_its_former_task_has_ended(swarm):
    def add(name):
        service = {"image": IMAGE, "command": ["sh", "-c", f"while :; do echo {name} >>/d/log; busybox sleep 1; done"],
                   "volumes": ["log:/d"], "stop_grace_period": "20s",
                   "deploy": {"placement": {"constraints": ["node.hostname == app1"]}}}
        return lambda text: text.replace("services:\n", f"volumes:\n  log:\nservices:\n  {name}: {service}\n")

    log = swarm[0].path("/var/lib/docker/volumes/app_log/_data/log")
    for name in "ab":
        assert deploy(swarm[0], "v3", edit=add(name)).returncode == 0
        wait_for(lambda name=name: log.exists() and log.read_text().count(name) > 2, "its writes", 90)
    assert "b\na" not in log.read_text()


def test_a_job_is_updated_and_a_crash_loop_is_reported(swarm):
    def add(number):
        job = {"image": IMAGE, "command": f"busybox echo {number}", "deploy": {"restart_policy": {"condition": "none"}}}
        loop = {"image": IMAGE, "command": "busybox false"}
        native = job | {"deploy": {"mode": "replicated-job"}}
        return lambda text: text.replace("services:\n", f"services:\n  job: {job}\n  job2: {native}\n  loop: {loop}\n"
                                                        f"  ends: {loop | {'command': 'busybox true'}}\n")

    manager, _ = swarm
    assert [deploy(manager, "v3", edit=add(number)).returncode for number in (1, 2)] == [0, 0]
    wait_for(lambda: "loop keeps failing" in manager.program("guest-health", "condition").stdout, "the warning", 120, 3)
    wait_for(lambda: "ends keeps failing" in manager.program("guest-health", "condition").stdout, "the second", 60, 3)
    assert "job" not in (manager.probe("services") or "")


def test_a_service_is_deployed_as_written(swarm):
    more = f"""x-common: &common
  image: {IMAGE}
  deploy: {{replicas: 0}}
services:
  dns:
    <<: *common
    ports: [5353:53/tcp, 5353:53/udp, 2222:22]
    environment: {{A: "007", B: $$C, D: 12:30}}
"""
    done = deploy(swarm[0], "v3", edit=lambda text: text.replace("services:\n", more))
    assert done.returncode == 0, done.stdout
    spec = json.loads(swarm[0].docker("service", "inspect", "app_dns"))[0]["Spec"]
    assert sorted(port["PublishedPort"] for port in spec["EndpointSpec"]["Ports"]) == [2222, 5353, 5353]
    assert spec["TaskTemplate"]["ContainerSpec"]["Env"] == ["A=007", "B=$C", "D=12:30"]
    assert spec["UpdateConfig"]["FailureAction"] == "rollback" and spec["Mode"]["Replicated"]["Replicas"] == 0


def test_a_file_written_for_compose_is_deployed(swarm):
    more = f"""name: shop
networks:
  proxy: {{external: true, name: edge}}
  inner: {{driver: bridge}}
secrets:
  app_password: {{file: ./absent.txt}}
volumes:
  db:
services:
  shop:
    image: {IMAGE}
    init: true
    command: [/start.sh]
    depends_on: {{web: {{condition: service_healthy}}}}
    networks: [proxy, inner]
    secrets: [app_password]
    mem_limit: 64m
    tmpfs: /cache:size=1m
    environment: {{SIGNUP: "${{SIGNUP:-true}}", DEBUG: false, GREETING: }}
    volumes: ["${{PREFIX}}db:/db", "./start.sh:/start.sh:ro", "./conf:/conf:ro", "./data:/data", "/srv/shop:/shop"]
"""
    script = "#!/bin/sh\necho $SIGNUP $DEBUG $GREETING $(busybox cat /conf/a/b /run/secrets/*) >/data/seen\n"
    files = {".env": "export SIGNUP=false # no\nPREFIX=\nGREETING='$1 \U0001f600'\n", "conf/a/b": "nested\n",
             "start.sh": script + "echo 1 >/db/x; echo 2 >/shop/x; exec busybox sleep 999\n"}
    manager, _ = swarm
    done = deploy(manager, "v3", edit=lambda text: text.replace("services:\n", more),
                  files=[{"path": path, "text": text} for path, text in files.items()])
    assert done.returncode == 0 and "created the external network edge" in done.stdout, done.stdout
    wait_for(manager.path("/srv/shop/x").exists, "the service", 60, 1)
    assert manager.path("/srv/stack/data/seen").read_text() == f"false false $1 \U0001f600 nested {PASSWORD}\n"
    assert manager.path("/var/lib/docker/volumes/app_db/_data/x").read_text() == "1\n"
    task = json.loads(manager.docker("service", "inspect", "app_shop"))[0]["Spec"]["TaskTemplate"]
    assert task["Placement"]["Constraints"] == ["node.hostname == app1"]
    assert task["Resources"]["Limits"]["MemoryBytes"] == 64 << 20


def with_services(top=None, **services):
    idle = {"image": IMAGE, "command": "busybox sleep 999", "init": True,
            "deploy": {"placement": {"constraints": ["node.role == manager"]}}}
    return {"compose": json.dumps({"services": {name: idle | own for name, own in services.items()}} | (top or {}))}


def test_a_stack_without_http_is_healthy_only_once_it_stays_up(swarm):
    manager, _ = swarm
    done = manager.configure(**described(with_services(broker={"ports": ["1883:1883"]})))
    assert done.returncode == 0, done.stdout
    wait_for(lambda: not manager.probe("services"), "the service", 60, 1)
    assert manager.configure(**described(with_services(crash={"command": "busybox sleep 5"}))).returncode == 0
    wait_for(lambda: manager.docker("ps", "--quiet", "--filter=name=app_crash"), "its task", 60, 0.2)
    assert "service crash has" in (manager.probe("services") or "")


def test_a_renamed_network_needs_a_free_subnet(swarm):
    def attach(name, subnet, **options):
        network = {name: {"ipam": {"config": [{"subnet": subnet}]}, **options}}
        return swarm[0].configure(**described(with_services({"networks": network}, inner={"networks": [name]})))

    assert attach("one", "10.31.0.0/24").returncode == 0
    assert "give it another name and another subnet" in attach("one", "10.31.0.0/24", internal=True).stdout
    done = attach("two", "10.31.0.0/24", internal=True)
    assert done.returncode == 2 and "overlaps the network app_one" in done.stdout, done.stdout
    assert attach("two", "10.32.0.0/24", internal=True).returncode == 0
    wait_for(lambda: not swarm[0].probe("services"), "the service", 60, 1)


def test_a_container_name_resolves(swarm):
    manager, _ = swarm
    done = manager.configure(**described(with_services(mail={"container_name": "shop_mail"}, shop={})))
    assert done.returncode == 0, done.stdout
    wait_for(lambda: not manager.probe("services"), "the services", 60, 1)
    shop = manager.docker("ps", "--quiet", "--filter=name=app_shop")
    assert "Name:" in manager.docker("exec", shop, "busybox", "nslookup", "-type=a", "shop_mail.")


def test_a_tmpfs_volume_keeps_its_options(swarm):
    volume = {"run": {"driver_opts": {"type": "tmpfs", "device": "tmpfs", "o": "exec,uid=1000,mode=700"}}}
    manager, _ = swarm
    done = manager.configure(**described(with_services({"volumes": volume}, own={"volumes": ["run:/r:nocopy"]})))
    assert done.returncode == 0, done.stdout
    task = wait_for(lambda: manager.docker("ps", "--quiet", "--filter=name=app_own"), "its task", 60, 1)
    (mount,) = [line for line in manager.docker("exec", task, "busybox", "mount").splitlines() if " /r " in line]
    assert "mode=700,uid=1000" in mount and "noexec" not in mount


def test_two_services_swap_their_ports(swarm):
    for ports in ((7001, 7002), (7002, 7001)):
        services = {name: {"ports": [f"{port}:80"], "deploy": {"replicas": 0}}
                    for name, port in zip("xy", ports, strict=True)}
        done = swarm[0].configure(**described(with_services(**services)))
        assert done.returncode == 0, done.stdout
    found = json.loads(swarm[0].docker("service", "inspect", "app_x", "app_y"))
    assert [service["Endpoint"]["Ports"][0]["PublishedPort"] for service in found] == [7002, 7001]


def test_a_worker_creates_its_host_paths(swarm):
    service = {"image": IMAGE, "command": ["sh", "-c", "echo 1 >/d/x; exec busybox sleep 999"], "init": True,
               "volumes": ["./far:/d"], "deploy": {"placement": {"constraints": ["node.role == worker"]}}}

    def edit(text):
        return text.replace("services:\n", f"services:\n  far: {json.dumps(service)}\n")

    manager, worker = swarm
    assert deploy(manager, "v3", edit=edit).returncode == 0
    settings = guests("v3")[0]["settings"]
    assert worker.configure(**described(settings | {"compose": edit(settings["compose"])}, name="app2")).returncode == 0
    wait_for(worker.path("/srv/stack/far/x").exists, "the worker's task", 60, 1)
    assert not manager.path("/srv/stack/far").exists()


def test_a_global_job_must_succeed_on_every_guest(swarm):
    job = {"image": IMAGE, "command": ["sh", "-c", "test $$N = app1"], "environment": ["N={{.Node.Hostname}}", "BARE"],
           "deploy": {"mode": "global-job", "restart_policy": {"condition": "none"}}}
    done = deploy(swarm[0], "v3", edit=lambda text: text.replace("services:\n", f"services:\n  each: {job}\n"))
    assert "each gets no value for BARE" in done.stdout
    wait_for(lambda: all(word in swarm[0].docker("service", "ps", "app_each") for word in ("Complete", "Failed")),
             "both results", 60, 1)
    assert "each has 1 of 2 replicas" in swarm[0].probe("services")


@pytest.mark.parametrize(("line", "reason"), [("export K=abc", "line 2 of"), ("HOME=/srv", "Docker itself reads"),
                                              ("APP_PASSWORD=mine12345", "define APP_PASSWORD")])
def test_an_unusable_given_secret_is_refused(swarm, line, reason):
    (given := swarm[0].path("/etc/richtfest/swarm/secrets.env")).write_text(f"# keys\n{line}\n")
    done = deploy(swarm[0], "v3")
    given.unlink()
    assert done.returncode == 2 and reason in done.stdout


def test_a_former_version_is_no_replica(swarm):
    def add(image):
        service = {"image": image, "command": "busybox sleep 999", "init": True,
                   "deploy": {"restart_policy": {"condition": "none"}, "update_config": {"order": "start-first"}}}
        return lambda text: text.replace("services:\n", f"services:\n  once: {json.dumps(service)}\n")

    deploy(swarm[0], "v3", edit=add(IMAGE))
    wait_for(lambda: not swarm[0].probe("services"), "the service", 60, 1)
    deploy(swarm[0], "v3", edit=add(f"{IMAGE}-absent"))
    assert "once has 0 of 1 replicas" in swarm[0].probe("services")


def test_a_refused_file_removes_no_worker(swarm):
    pinned = "placement: {constraints: [node.hostname == app2]}"
    done = deploy(swarm[0], "v3", workers=[], edit=lambda text: text.replace("replicas: 3", pinned))
    assert done.returncode == 2 and not swarm[0].probe("worker", "app2")


def test_a_variable_in_an_env_file_is_refused(swarm):
    done = deploy(swarm[0], "v3", edit=lambda text: text.replace("init: true", "env_file: ./app.env"))
    assert done.returncode == 2 and "does not substitute APP_PASSWORD" in done.stdout, done.stdout


def test_only_a_job_may_have_ended_and_no_service_is_scaled_down(swarm):
    def add(condition):
        service = {"image": IMAGE, "command": "busybox true", "deploy": {"restart_policy": {"condition": condition}}}
        return lambda text: text.replace("services:\n", f"services:\n  {condition}: {json.dumps(service)}\n")

    manager, _ = swarm
    deploy(manager, "v3", edit=add("on-failure"))
    wait_for(lambda: "Complete" in manager.docker("service", "ps", "app_on-failure"), "its end", pause=1)
    assert "on-failure has 0 of 1 replicas" in manager.probe("services")
    deploy(manager, "v3", edit=add("none"))
    wait_for(lambda: "Complete" in manager.docker("service", "ps", "app_none"), "its end", pause=1)
    assert not manager.probe("services")
    manager.docker("service", "scale", "app_web=1")
    wait_for(lambda: "web has 1 of 3 replicas" in (manager.probe("services") or ""), "the missing replica", 30, 1)


def test_a_forgotten_worker_joins_again_and_a_lost_one_is_reported_and_removed(swarm):
    manager, worker = swarm
    manager.docker("node", "rm", "--force", "app2")
    assert [ask(manager, worker, action).returncode for action in ("check", "join", "check")] == [1, 0, 0]
    worker.run("systemctl", "stop", "docker.socket", "docker.service")
    wait_for(lambda: "app2 is down" in (manager.probe("workers") or ""), "the worker to be down", pause=1)
    assert "app2 is down" in json.loads(manager.program("guest-health", "condition").stdout)["warning"]
    token = manager.docker("swarm", "join-token", "--quiet", "worker")
    assert "app2 has left the swarm" in deploy(manager, "v3", workers=[]).stdout
    assert manager.docker("node", "ls", "--format={{.Hostname}}") == "app1" and not manager.probe("workers")
    assert manager.docker("swarm", "join-token", "--quiet", "worker") != token

# SPDX-License-Identifier: GPL-3.0-or-later
"""The rules for a Swarm stack: what `check` says, and what the manager gets. test_swarm_scripts.py runs Docker."""

import json
import string
import subprocess

import pytest
from guest_scripts import TOP, guest, load  # noqa: F401
from test_commands import run
from test_swarm_rules import SCRIPTS, WORKER, manager, profile

PLACED = "deploy: {placement: {constraints: [%s]}}"
DATA = "volumes: [data:/data]"


def guests(service, top="", files=None, **settings):
    first = manager(f'services:\n  web: {{image: web, ports: ["80:80"], {service}}}\n{top}\n')
    first["settings"] |= settings | {"files": [{"path": path, "text": text} for path, text in (files or {}).items()]}
    return profile(first, WORKER)


def said(*parts, **settings):
    """The errors and the warnings."""
    found = json.loads(run("check", "-", "--json", stdin=guests(*parts, **settings)).stdout)
    return [" | ".join(entry["message"] for entry in found.get(kind, []) if entry["key"].endswith("compose"))
            for kind in ("errors", "warnings")]


@pytest.fixture
def described(tmp_path):
    def describe(*parts, name="app1", **settings):
        done = run("recipe", "seed", "-", name, "--output", tmp_path / "seed", stdin=guests(*parts, **settings))
        assert done.returncode == 0, done.stderr
        seed = json.loads(subprocess.check_output(["bsdtar", "-xOf", tmp_path / "seed", "meta-data"]))["richtfest"]
        return seed | json.loads(seed.get("stack", "{}"))

    return describe


@pytest.fixture
def variables(guest, tmp_path, monkeypatch):  # noqa: F811
    module = load(SCRIPTS / "stack_variables.py", "stack_variables")
    monkeypatch.setattr(module, "guest", guest)
    monkeypatch.setattr(module, "NOT_APPLIED", str(tmp_path / "dotenv.json"))
    monkeypatch.setattr(module.swarm, "SERVICES", str(tmp_path / "services.json"))
    return module


def command_of(variables, seed, **secrets):
    """The service's command after Docker has filled in the placeholders."""
    values = variables.environment(seed["settings"], seed["placeholders"], secrets)
    return [string.Template(word).substitute(values) for word in seed["file"]["services"]["web"]["command"]]


@pytest.mark.parametrize(("service", "top", "reason"), [
    ("imag: a", "", "services.web.imag; did you mean `image`?"),
    ("extends: base", "", "does not support services.web.extends"),
    ("", "  b: {build: .}", "service b has no `image`"),
    ("", "  b: {image: 'b:'}", "no valid image name"),
    ("", "  b.c: {image: b}", "cannot name a service b.c"),
    ("stop_grace_period: 30", "", "a duration with a unit"),
    ("mem_limit: 512", "", "below Swarm's minimum"),
    ("deploy: {mode: global, replicas: 2}", "", "cannot have `replicas`"),
    ("deploy: {restart_policy: {condition: always}}", "", "one of none, on-failure, any"),
    ("deploy: {endpoint_mode: dnsrr}", "", "need `mode: host`"),
    ("""command: 'echo "a'""", "", "unclosed quote"),
    ("command: '${A B}'", "", "invalid variable"),
    ("environment: ['A={{name}}']", "", "invalid template"),
    ("hostname: '{{.Node.ID}}-{{.Node.Name}}'", "", "invalid template"),
    ("cpus: 0.0001", "", "a number of cores"),
    ("deploy: {update_config: {max_failure_ratio: 50}}", "", "from 0 to 1"),
    ("", "  b: {image: b, ports: [{published: 80, target: 1, mode: host}]}", "as does service web"),
    ("networks: [a]", "networks: {a: {name: host}}", "add `external: true`"),
    ("networks: [a]", "networks: {a: {ipam: {config: [{subnet: 10.1.0.0}]}}}", "a subnet"),
    (PLACED % "'node.labels.a == b,c'", "", "invalid constraint"),
    ("ports: ['81:80']", "", "no service publishes TCP port 80"),
    ("ports: ['127.0.0.1:80:80']", "", "on all addresses"),
    ("", "  b: {image: b, ports: ['79-81:79-81']}", "port 80/tcp, as does service web"),
    ("networks: [a]", "", "undefined network a"),
    ("networks: [a]", "networks: {a: {external: true, name: a.b}}", "cannot name a network a.b"),
    (DATA, "", "undefined volume data"),
    ("volumes: [/data]", "", "an unnamed volume"),
    ("volumes: ['../a:/a']", "", "may leave the project"),
    ("volumes: ['./a.conf:/a.conf']", "", "the file a.conf is missing"),
    ("volumes: ['/a:/a', '/b:/a/']", "", "mounts /a twice"),
    ("configs: [a]", "", "`configs` does not define a"),
    ("", "secrets: {db-key: {file: key.txt}}", "or DB_KEY to `passwords`"),
    (PLACED % "node.hostname == swarm-01", "", "this swarm has only app1, app2"),
    (PLACED % "node.role = manager", "", "invalid constraint"),
    (DATA + ", deploy: {replicas: 2}", "volumes: {data: }", "would find app_data empty"),
    (f"{DATA}, {PLACED % 'node.role == manager'}",
     f"  b: {{image: b, {DATA}, {PLACED % 'node.hostname == app2'}}}\nvolumes: {{data: }}", "constrain both"),
    ("", "x-a: &a {<<: [*a, *a, *a, *a]}\nvolumes: {<<: *a}", "expand too far"),
])
def test_a_stack_that_cannot_work_is_refused(service, top, reason):
    assert reason in said(service, top)[0]


@pytest.mark.parametrize(("service", "top", "reason"), [
    ("", "name: shop", "ignores the top-level name"),
    ("depends_on: {b: {condition: service_healthy}}", "  b: {image: b}", "ignores services.web.depends_on"),
    ("privileged: true", "", "ignores services.web.privileged"),
    ("command: $A", "", "A has no value"),
    ("secrets: [key]", "secrets: {key: {external: true}}", "add KEY to `passwords`"),
    ("volumes: ['/srv/a.conf:/a.conf:ro']", "", "only if /srv/a.conf exists"),
    ("volumes: ['./html:/www:ro']", "", "html is read-only and missing"),
    ("logging: {driver: loki}", "", "needs the logging plugin loki"),
    ("deploy: {replicas: 3, placement: {max_replicas_per_node: 1}}", "", "only 2 of the 3 replicas"),
    ("ports: [{published: 80, target: 80, mode: host}], deploy: {replicas: 3}", "", "only 2 of the 3 replicas"),
    ("volumes: ['/tmp/a:/a']", "", "is not backed up"),
    (PLACED % "node.labels.disk == ssd", "", "waits for a guest with node.labels.disk == ssd"),
    (DATA, "volumes: {data: }", "runs only on app1"),
    ("restart: 'no'", "", "starts service web again whenever it ends"),
    ("tmpfs: '/run:exec,size=1m,uid=1000,mode=700'", "", "ignores exec,uid=1000,mode=700 for the tmpfs /run"),
    ("container_name: b", "  b: {image: b}", "ignores services.web.container_name"),
    ("container_name: b, networks: ['${N:-default}']", "", "ignores services.web.container_name"),
])
def test_a_difference_from_compose_is_a_warning(service, top, reason):
    errors, warnings = said(service, top)
    assert not errors and reason in warnings


def test_a_node_keeps_working_with_a_stack_that_its_manager_refuses(described, monkeypatch):
    monkeypatch.setenv("RICHTFEST_EXISTING_NODE", "1")
    assert said("imag: a")[0] == "" and described("imag: a")["errors"][0] in said("imag: a")[1]


@pytest.mark.parametrize(("service", "top", "place"), [
    ("volumes: ['${PREFIX}data:/data']", "volumes: {data: }", "app1"),
    ("volumes: [/srv/shop:/data]", "", "app1"),
    ("<<: [*x]", "volumes: {data: {external: true}}", "app1"),
    (f"{DATA}, {PLACED % 'node.role == worker'}", "volumes: {data: }", "app2"),
    ("volumes: ['/srv/a/b:/b:ro']", f"  b: {{image: b, volumes: [/srv/a:/a], {PLACED % 'node.hostname==app2'}}}",
     "app2"),
    (DATA, "volumes: {data: {driver_opts: {type: nfs, o: bind, device: /a}}}", "app1"),
    ("volumes: ['./a:/a:ro']", "  b: {image: b, volumes: [./a/b:/b]}", "app1"),
    (DATA, "volumes: {data: {driver_opts: {type: nfs}}}", None),
    (DATA + ", deploy: {mode: global}", "volumes: {data: }", None),
    ("volumes: [/etc/localtime:/etc/localtime, /var/run/docker.sock:/s, /proc:/p]", "", None),
])
def test_a_service_stays_with_its_data(described, service, top, place):
    stack = described(service.replace("<<:", f"x-a: &x {{{DATA}}}, <<:"), top, variables={"PREFIX": ""})
    placement = stack["file"]["services"]["web"].get("deploy", {}).get("placement", {})
    assert placement.get("constraints", [None])[-1] == (place and f"node.hostname == {place}")


def test_relative_mounts_become_configs_and_directories(described):
    service = f"volumes: [./a.sh:/a.sh:ro, ./conf:/etc/app:ro, ./data:/data], {PLACED % 'node.hostname == app2'}"
    files = {"a.sh": "#!/bin/sh\n", "conf/b/c": "c", "conf2/d": "d"}
    stack = described(service, "", files)
    web = stack["file"]["services"]["web"]
    assert [(stack["file"]["configs"][entry["source"]]["file"], entry["target"], entry["mode"])
            for entry in web["configs"]] == [("a.sh", "/a.sh", 0o555), ("conf/b/c", "/etc/app/b/c", 0o444)]
    assert [mount.get("source") for mount in web["volumes"]] == [None, "/srv/stack/data"]
    assert stack["data"] == {"web": [1]} and "directories" not in stack
    assert described(service, "", files, name="app2")["directories"] == ["/srv/stack/data"]


def test_a_mount_loses_the_options_of_another_type(described):
    mounts = described("volumes: ['/a:/a:nocopy', 'data:/b:ro,rshared']", "volumes: {data: }")["file"]
    assert mounts["services"]["web"]["volumes"] == [
        {"type": "bind", "source": "/a", "target": "/a", "read_only": False},
        {"type": "volume", "source": "data", "target": "/b", "read_only": True}]


def test_composes_keys_and_types_are_translated(described):
    stack = described("user: 1000, cpus: 0.5, environment: {A: yes, B: 010, C: '010'}, tmpfs: '/t:size=1k', "
                      "networks: [a, a], depends_on: {init: {condition: service_completed_successfully}}, "
                      "volumes: [./d:/d], deploy: {update_config: {order: start-first}}",
                      "  init: {image: b, deploy: {update_config: {delay: 1s}}}\n"
                      "  debug: {image: b, profiles: [debug]}\nversion: '2'\n"
                      "networks: {a: {driver: bridge}}")["file"]
    web = stack["services"].pop("web")
    assert stack == {"services": {"init": {"image": "b", "deploy": {"mode": "replicated-job"}}},
                     "networks": {"a": {"driver": "overlay"}}}
    assert (web["user"], web["networks"], web["environment"]) == ("1000", ["a"], {"A": "yes", "B": 8, "C": "010"})
    assert web["volumes"][1] == {"type": "tmpfs", "target": "/t", "tmpfs": {"size": 1024}}
    assert web["deploy"]["resources"] == {"limits": {"cpus": "0.5"}}
    assert web["deploy"]["update_config"] == {"order": "stop-first"}


def test_the_manager_gets_the_values_that_compose_would(described, variables):
    words = {"${A:-true}": "false", "$B": "$x # y", "$C": "false\n", "${DOCKER_TAG}": "1", "${U:-${PW}}": "secret",
             "$A-b": "false-b", "${PW:+set}": "set", "${U:-pa$$word}": "pa$$word", "$$A $": "$A $", "$KEY": "given"}
    dotenv = "export A=false # no\nB='$x # y'\nC=\"${A}\\n\"\nDOCKER_TAG=2\nKEY=example\nUNUSED=${UNSET}"
    seed = described(f"command: {json.dumps(list(words))}", "", {".env": dotenv}, passwords=["PW"],
                     variables={"DOCKER_TAG": "1"})
    assert command_of(variables, seed, PW="secret", KEY="given") == list(words.values())


def test_a_running_stack_keeps_its_default_until_dotenv_changes(described, variables, tmp_path, capsys):
    first, second = (described("command: ['${DB:-old}']", "", {".env": f"DB={value}"}) for value in ("a", "b"))
    (tmp_path / "services.json").write_text("{}")
    (tmp_path / "SAID").write_text(json.dumps(first["settings"]))
    assert [command_of(variables, seed)[0] for seed in (first, first, second, first)] == ["old", "old", "b", "a"]
    assert "DB in .env is not applied" in capsys.readouterr().out


def test_a_given_secret_cannot_change_a_translated_mount(described, variables):
    seed = described("command: [a], volumes: ['${DATA:-./data}:/data']")
    with pytest.raises(variables.swarm.Unusable, match="needs the value of DATA"):
        command_of(variables, seed, DATA="/srv/a")


def checked(*members):
    found = json.loads(run("check", "-", "--json", stdin=profile(*members)).stdout)
    assert not found.get("errors")
    return [entry["message"] for entry in found.get("warnings", []) if entry["key"].endswith("compose")]


@pytest.mark.parametrize(("recipe", "probes"), [("swarm", 6), ("containers", 4)])
def test_a_stack_without_http_needs_no_host(recipe, probes):
    compose = "services: {a: {image: a, ports: ['1883:1883']}}"
    broker = {"name": "app1", "recipe": recipe, "settings": {"compose": compose}}
    assert checked(broker) == []
    done = run("plan", "-", "--machine", TOP / "tests/machines/musterkunde-blank.json", "--json", stdin=profile(broker))
    steps = {step["id"]: step["title"] for step in json.loads(done.stdout)}
    assert f"({probes} probes)" in steps["health/app1"]


@pytest.mark.parametrize("service", [
    "restart: 'no', deploy: {restart_policy: {condition: none}}",
    "restart: 'no', deploy: {mode: replicated-job}",
    "tmpfs: '/run:rw,noexec,nosuid,size=1m,mode=1777'",
])
def test_an_unchanged_meaning_is_no_warning(service):
    assert said(service) == ["", ""]


@pytest.mark.parametrize(("networks", "expected"), [
    ("", {"default": {"aliases": ["shop_mail"]}}),
    ("networks: [a, b]", {"a": {"aliases": ["shop_mail"]}, "b": {"aliases": ["shop_mail"]}}),
    ("networks: {a: {aliases: [smtp]}}", {"a": {"aliases": ["smtp", "shop_mail"]}}),
    ("networks: [outside]", {"outside": {}}),
])
def test_a_container_name_becomes_a_network_alias(described, networks, expected):
    stack = described(f"container_name: shop_mail, {networks}",
                      "networks: {a: , b: , outside: {external: true, name: host}}")
    assert stack["file"]["services"]["web"] == {"image": "web", "ports": ["80:80"], "networks": expected}


@pytest.mark.parametrize(("published", "public", "owner", "warned"), [
    ("'25:25'", "tcp/25", 0, True),
    ("'25:25'", "tcp/25", 1, True),
    ("'25:2525'", {"port": "tcp/2500", "to": 25}, 0, True),
    ("'10000-10100:10000-10100/udp'", "udp/10000-20000", 0, True),
    ("'25:25/udp'", "tcp/25", 0, False),
    ("'26:25'", "tcp/25", 0, False),
    ("{published: 25, target: 25, mode: host}", "tcp/25", 0, False),
])
def test_a_public_port_through_the_routing_mesh_is_a_warning(published, public, owner, warned):
    members = [manager(f"services: {{web: {{image: a, ports: ['80:80', {published}]}}}}"), dict(WORKER)]
    members[owner]["public"] = {"ports": [public]}
    found = checked(*members)
    assert len(found) == warned
    assert all("`mode: host`" in text and f"node.hostname == app{owner + 1}" in text for text in found)


@pytest.mark.parametrize(("state", "rollbacks"), [("new", 1), ("pending", 1), ("preparing", 0)])
def test_an_update_whose_task_is_not_assigned_is_rolled_back(monkeypatch, state, rollbacks):
    stack, calls = load(SCRIPTS / "stack.py", "stack"), []
    task = {"ID": "t", "DesiredState": "running", "Status": {"State": state}}
    monkeypatch.setattr(stack.swarm, "tasks", lambda _: [task])
    monkeypatch.setattr(stack.swarm, "docker", lambda *words, variables: calls.append(words))
    stack.roll_back_unschedulable({"web": {"ID": "s", "UpdateStatus": {"State": "updating"}}}, {"t": float("-inf")})
    assert calls == [("service", "rollback", "--detach", "s")] * rollbacks


@pytest.mark.parametrize(("state", "since", "ports", "problem"), [
    ("running", "2999", [], "has just been started"), ("running", "2000", [{}], None),
    ("complete", "2000", [{}], "has ended"), ("complete", "2999", [], None)])
def test_without_http_a_service_must_stay_up(monkeypatch, state, since, ports, problem):
    swarm = load(SCRIPTS / "swarm.py", "swarm")
    task = {"DesiredState": "running", "Status": {"State": state, "Timestamp": f"{since}-01-01T00:00:00Z"}}
    monkeypatch.setattr(swarm, "tasks", lambda _: [task])
    spec = {"EndpointSpec": {"Ports": ports}, "Mode": {"Replicated": {}},
            "TaskTemplate": {"RestartPolicy": {"Condition": "none"}}}
    assert swarm.stability_problem("a", {"Spec": spec}) == (problem and f"service a {problem}")

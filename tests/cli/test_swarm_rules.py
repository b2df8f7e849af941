# SPDX-License-Identifier: GPL-3.0-or-later
"""The node's side of the recipe `swarm`, and the guest's rules. tests/lab/test_swarm.py runs Docker."""

import json

import pytest
import yaml
from guest_scripts import RECIPES, TOP, load
from test_commands import PROFILE, run

SCRIPTS = RECIPES / "swarm/files/usr/lib/richtfest"
WEB = 'services:\n  web: {image: web, ports: ["80:80"], %s}\n'
VOLUME = WEB % 'volumes: ["data:/data"], %s' + "volumes: {data: %s}\n"
PLACED = "deploy: {placement: {constraints: [%s]}}"
WORKER = {"name": "app2", "recipe": "swarm", "joins": "app1"}


def manager(compose=WEB % ""):
    return {"name": "app1", "recipe": "swarm", "settings": {"host": "app.musterkunde.example", "compose": compose}}


def profile(*guests):
    return yaml.safe_dump(yaml.safe_load(PROFILE.read_text()) | {"guests": list(guests)})


def errors(*guests):
    found = json.loads(run("check", "-", "--json", stdin=profile(*guests)).stdout).get("errors", [])
    return [f"{error['key']}: {error['message']}" for error in found]


@pytest.mark.parametrize(("guests", "reason"), [
    ([WORKER, manager()], "list the manager first"),
    ([manager(), WORKER | {"joins": "app2"}], "list the manager first"),
    ([manager(), WORKER, WORKER | {"name": "app3", "joins": "app2"}], "use `joins: app1`"),
    ([{"name": "app1", "recipe": "debian"}, WORKER], "must have 'swarm'"),
    ([manager(), WORKER | {"recipe": "debian"}], "'debian' has no workers"),
    ([manager(), WORKER | {"settings": {"port": 81}}], "a worker has no settings"),
])
def test_a_worker_joins_an_earlier_manager(guests, reason):
    (error,) = errors(*guests)
    assert reason in error


@pytest.mark.parametrize(("compose", "reason"), [
    (WEB % "build: .", "has `build`"),
    (VOLUME % ("", ""), "the volume data empty"),
    (VOLUME % (PLACED % "node.role == worker", ""), "the volume data empty"),
    (VOLUME % (PLACED % "node.hostname != app1", "{external: true}"), "the volume data empty"),
    ("x: &x {volumes: [{type: volume, source: d, target: /d}]}\nvolumes: {d: }\n" + WEB % "<<: [*x]", "volume d empty"),
    (VOLUME % (PLACED % "node.labels.disk == ssd", ""), "the volume data empty"),
    (WEB % f'volumes: [/data], {PLACED % "node.hostname == app2"}', "an unnamed volume"),
    (VOLUME % (PLACED % "node.hostname == app2", ""), None),
    (VOLUME % ("deploy: {mode: global}", ""), None),
    (VOLUME % ("deploy: {mode: global, placement: {constraints: [node.role == worker]}}", ""), "empty on another"),
    (VOLUME % ("", "{driver_opts: {type: nfs}}"), None),
    ("x: &x {<<: [*x, *x, *x, *x, *x, *x, *x, *x]}\n" + WEB % "<<: *x", None),
])
def test_a_stack_that_would_lose_data_is_refused(compose, reason):
    found = errors(manager(compose), WORKER)
    assert [reason in error for error in found] == [True] if reason else found == []


def test_a_worker_joins_after_its_start_and_each_role_has_its_probes():
    done = run("plan", "-", "--machine", TOP / "tests/machines/musterkunde-blank.json", "--json",
               stdin=profile(manager(), WORKER))
    steps = {step["id"]: step["title"] for step in json.loads(done.stdout)}
    assert list(steps).index("start/app2") < list(steps).index("worker/app2") < list(steps).index("health/app2")
    assert "worker/app1" not in steps and "(8 probes)" in steps["health/app1"] and "(5 probes)" in steps["health/app2"]


def test_the_guest_finds_variables_without_a_value():
    text = "# $COMMENT\nx: [$A, '${B}', '${C:-1}', $$D, $$$E, '${F:?}', $KNOWN]"
    assert load(SCRIPTS / "stack_rules.py", "stack_rules").unset_variables(text, {"KNOWN"}) == ["A", "B", "E"]


@pytest.mark.parametrize(("mount", "reason"), [
    ({"type": "bind", "source": "/srv/data"}, "would find /srv/data empty"),
    ({"type": "volume", "source": "data"}, "would find data empty"),
    ({"type": "bind", "source": "/project/conf", "read_only": True}, "mounts a relative path"),
    ({"type": "bind", "source": "/etc/localtime", "read_only": True}, None),
    ({"type": "bind", "source": "/run/docker.sock"}, None),
    ({"type": "tmpfs"}, None),
])
def test_the_guest_checks_the_resolved_mounts(mount, reason):
    config = {"services": {"web": {"ports": [{"published": 80}], "volumes": [mount | {"target": "/x"}]}}}
    found = load(SCRIPTS / "stack_rules.py", "stack_rules").mistakes(config, 80, "/project")
    assert [reason in text for text in found] == [True] if reason else found == []


@pytest.mark.parametrize(("kind", "source"), [
    ("volume", "db"), ("volume", "renamed"), ("volume", "bound"), ("bind", "/opt/data/"), ("bind", "/opt/data/sub")])
def test_no_service_leaves_its_data_even_if_another_stays(kind, source):
    services = {name: {"volumes": [{"type": kind, "source": source}],
                       "deploy": {"placement": {"constraints": [f"node.hostname == {name}"]}}} for name in ("b", "a")}
    bound = {"driver_opts": {"type": "none", "o": "bind", "device": "/opt/data"}}
    config = {"services": services, "volumes": {"renamed": {"name": "app_db"}, "bound": bound}}
    (found,) = load(SCRIPTS / "stack_rules.py", "stack_rules").placement_mistakes(
        config, ["a", "b"], {}, {"app_db": "a", "/opt/data": "a"})
    assert "is on a, so service b would not find it" in found


@pytest.mark.parametrize(("options", "local"), [
    ({"type": "bind", "o": "bind"}, True), ({"type": "ext4"}, True), ({"type": "nfs", "o": "bind"}, True),
    ({"type": "cifs"}, False)])
def test_only_a_network_volume_needs_no_constraint_and_its_options_stay(options, local):
    rules, mount = load(SCRIPTS / "stack_rules.py", "stack_rules"), {"type": "volume", "source": "db", "target": "/d"}
    config = {"services": {"web": {"image": "a", "volumes": [mount]}}, "volumes": {"db": {"driver_opts": options}}}
    guest, known = manager(), {}
    guest["settings"]["compose"] = json.dumps(config)
    assert ("empty on another guest" in run("check", "-", stdin=profile(guest)).stderr) == local
    assert rules.stays_in_guest(config, mount) == local
    assert [len(list(rules.changed_volumes(one, known))) for one in (config, config, {"volumes": {"db": None}})] == [
        0, 0, 1]


@pytest.mark.parametrize("read_only", [False, True])
def test_no_two_versions_write_to_one_volume(read_only):
    service = {"volumes": [{"type": "volume", "source": "db", "read_only": read_only}],
               "deploy": {"mode": "global", "update_config": {"order": "start-first"}}}
    found = load(SCRIPTS / "stack_rules.py", "stack_rules").service_mistakes({}, service, "/project")
    assert ("start-first" in "".join(found)) != read_only


@pytest.mark.parametrize(("path", "place", "count"), [("/srv/up/a", "b", 1), ("/srv/up", "a", 0), ("/", "b", 0)])
def test_a_reader_runs_where_its_data_is_written(path, place, count):
    service = {"volumes": [{"type": "bind", "source": path, "read_only": True}],
               "deploy": {"placement": {"constraints": [f"node.hostname == {place}"]}}}
    rules = load(SCRIPTS / "stack_rules.py", "stack_rules")
    assert len(list(rules.misplaced_readers({"services": {"s": service}}, ["a", "b"], {}, {"/srv/up": "a"}))) == count


def test_the_document_knows_the_new_kinds():
    windows = {"name": "win1", "recipe": "custom", "open": ["tcp/3389"], "settings": {"health": "running"}}
    writer = {"name": "writer", "recipe": "terminal-server", "settings": {"application": "libreoffice --writer"}}
    done = run("handover", "-", "--language", "en", stdin=profile(manager(), WORKER, windows, writer))
    for text in ("app1 manages a Docker Swarm with the workers app2", "Remote desktop (RDP): win1",
                 "win1 has its own operating system", "shows only <code>libreoffice</code>"):
        assert text in done.stdout, done.stderr


@pytest.mark.parametrize("port", [22, 3389])
def test_the_document_offers_remote_desktop_only_where_it_runs(port):
    guest = {"name": "old", "recipe": "custom", "settings": {"port": port}}
    done = run("handover", "-", "--language", "en", stdin=profile(guest))
    assert done.returncode == 0 and ("Remote desktop (RDP): old" in done.stdout) == (port == 3389)

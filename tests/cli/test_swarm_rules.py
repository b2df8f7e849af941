# SPDX-License-Identifier: GPL-3.0-or-later
"""Managers and workers, and the checks that need a swarm's state. test_swarm_stack.py has the rules for a stack."""

import json

import pytest
import yaml
from guest_scripts import RECIPES, TOP, load
from test_commands import PROFILE, run

SCRIPTS = RECIPES / "swarm/files/usr/lib/richtfest"
WEB = 'services:\n  web: {image: web, ports: ["80:80"], %s}\n'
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


def test_a_worker_joins_after_its_start_and_each_role_has_its_probes():
    done = run("plan", "-", "--machine", TOP / "tests/machines/musterkunde-blank.json", "--json",
               stdin=profile(manager(), WORKER))
    steps = {step["id"]: step["title"] for step in json.loads(done.stdout)}
    assert list(steps).index("start/app2") < list(steps).index("worker/app2") < list(steps).index("health/app2")
    assert "worker/app1" not in steps and "(8 probes)" in steps["health/app1"] and "(5 probes)" in steps["health/app2"]


@pytest.mark.parametrize(("kind", "source"), [
    ("volume", "db"), ("volume", "renamed"), ("volume", "bound"), ("bind", "/opt/data/"), ("bind", "/opt/data/sub")])
def test_no_service_leaves_its_data_even_if_another_stays(kind, source):
    services = {name: {"volumes": [{"type": kind, "source": source}],
                       "deploy": {"placement": {"constraints": [f"node.hostname == {name}"]}}} for name in ("b", "a")}
    bound = {"driver_opts": {"type": "none", "o": "bind", "device": "/opt/data"}}
    config = {"services": services, "volumes": {"renamed": {"name": "app_db"}, "bound": bound}}
    (found,) = load(SCRIPTS / "stack_state.py", "stack_state").placement_mistakes(
        config, {"a": [0], "b": [0]}, ["a", "b"], {}, {"app_db": "a", "/opt/data": "a"})
    assert "is on a, so service b would not find it" in found


def test_the_options_of_a_volume_stay():
    rules, known = load(SCRIPTS / "stack_state.py", "stack_state"), {}
    config = {"volumes": {"db": {"driver_opts": {"type": "cifs"}}}}
    assert [len(list(rules.changed_volumes(one, known))) for one in (config, config, {"volumes": {"db": None}})] == [
        0, 0, 1]


@pytest.mark.parametrize(("path", "place", "count"), [("/srv/up/a", "b", 1), ("/srv/up", "a", 0), ("/", "b", 0)])
def test_a_reader_runs_where_its_data_is_written(path, place, count):
    service = {"volumes": [{"type": "bind", "source": path, "read_only": True}],
               "deploy": {"placement": {"constraints": [f"node.hostname == {place}"]}}}
    rules = load(SCRIPTS / "stack_state.py", "stack_state")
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

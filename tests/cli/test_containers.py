# SPDX-License-Identifier: GPL-3.0-or-later
"""The node's side of the recipe `containers`, and its probe's verdicts. tests/lab runs the scripts with Podman."""

import json
import shutil
import time
import types

import pytest
import yaml
from guest_scripts import RECIPES, load
from test_commands import PROFILE, run

COMPOSE = """\
# Grüße
x-base: &base {image: "example/web:1", restart: always}
services:
  web:
    <<: *base
    ports: !override ["8080:80"]
    environment: {PASSWORD: "${DB_PASSWORD}", LITERAL: "{{ 7 * 7 }}"}
"""
SETTINGS = {"host": "app.musterkunde.example", "compose": COMPOSE, "port": 8080, "passwords": ["DB_PASSWORD"]}


def profile(**changes):
    whole = yaml.safe_load(PROFILE.read_text())
    whole["guests"] = [{"name": "app", "recipe": "containers", "settings": {**SETTINGS, **changes}}]
    return yaml.safe_dump(whole, allow_unicode=True)


def test_the_guest_gets_the_file_verbatim_a_password_and_its_port_published(tmp_path):
    done = run("recipe", "seed", "-", "app", "--output", tmp_path / "seed.iso", "--describe", tmp_path / "app.json",
               "--state", tmp_path, "--proxy", stdin=profile())  # fmt: skip
    assert done.returncode == 0, done.stderr
    about = json.loads((tmp_path / "app.json").read_text())
    assert about["settings"]["compose"] == COMPOSE
    assert f"reverse_proxy {about['address']}:8080" in (tmp_path / "etc/richtfest/proxy/Caddyfile").read_text()
    secrets = json.loads((tmp_path / "var/lib/richtfest/guests/app/secrets.json").read_text())
    assert len(secrets["variable.DB_PASSWORD"]) == 32 and secrets["variable.DB_PASSWORD"].isalnum()


@pytest.mark.parametrize(
    ("changes", "key", "reason"),
    [
        ({"compose": "services:\n  web: {password: hunter2\n"}, "compose", "line 3 of the compose file"),
        ({"compose": "./hunter2/compose.yaml"}, "compose", "has no `services`"),
        ({"compose": "services: [hunter2]"}, "compose", "has no `services`"),
        ({"compose": {"services": {"web": "hunter2"}}}, "compose", "write `compose: |`"),
        ({"compose": COMPOSE + "#" * 65536}, "compose", "larger than 64 KiB"),
        ({"passwords": ["db-password"]}, "passwords[0]", "not a variable name"),
        ({"passwords": ["DOCKER_HOST"]}, "passwords[0]", "compose itself reads"),
        ({"passwords": ["A", "A"]}, "passwords[1]", "given twice"),
        ({"health_path": "health"}, "health_path", "begins with a slash"),
        ({"health_path": "/a b"}, "health_path", "percent-encode"),
        ({"port": 0}, "port", "out of range"),
    ],
)
def test_bad_settings_are_refused_without_quoting_the_compose_file(changes, key, reason):
    done = run("check", "-", "--json", stdin=profile(**changes))
    (error,) = json.loads(done.stdout)["errors"]
    assert error["key"] == f"guests[0].settings.{key}" and reason in error["message"]
    assert "hunter2" not in done.stdout + done.stderr


@pytest.mark.parametrize(
    ("old", "new", "reason"),
    [
        ("port_of: port, title", "port_of: host, title", "no setting 'host' of type integer"),
        ("path_of: health_path", "path_of: host", "no setting 'host' of type url_path"),
        ("port_of: port, title", "dav: dav, title", "must begin with a slash"),
    ],
)
def test_a_recipe_must_refer_to_suitable_settings(tmp_path, old, new, reason):
    path = shutil.copytree(RECIPES / "containers", tmp_path / "containers") / "recipe.yaml"
    path.write_text(path.read_text().replace(old, new))
    assert reason in run("recipe", "check", path.parent).stderr


@pytest.mark.parametrize(
    ("changes", "job", "problem"),
    [
        ({"Restarts": 5}, False, None),
        ({"Restarts": 5, "StartedAt": time.time() + 86400}, False, "has just been restarted"),
        ({"Status": "Up 1 second (starting)"}, False, "has not passed its healthcheck yet"),
        ({"State": "paused"}, False, "is paused"),
        ({"State": "exited"}, False, "has exited with status 0"),
        ({"State": "exited"}, True, None),
        ({"State": "exited", "ExitCode": 3}, True, "has exited with status 3"),
    ],
)
def test_which_containers_are_healthy(changes, job, problem):
    containers = load(RECIPES / "containers/files/usr/lib/richtfest/containers.py", "containers")
    container = {"State": "running", "Status": "Up 2 hours", "ExitCode": 0, "Restarts": 0, "StartedAt": 0, **changes}
    assert containers.container_problem(container, job) == problem


def test_the_upload_limit_can_be_raised(tmp_path):
    done = run("recipe", "seed", "-", "app", "--output", tmp_path / "seed.iso", "--state", tmp_path, "--proxy",
               stdin=profile(upload_mib=4096))  # fmt: skip
    assert done.returncode == 0, done.stderr
    assert f"max_size {4 << 30}" in (tmp_path / "etc/richtfest/proxy/Caddyfile").read_text()


@pytest.mark.parametrize(
    ("broker", "probed", "jobs"),
    [
        ({"ports": [{}]}, True, ["broker", "init", "other"]),
        ({"ports": [{}]}, False, ["init", "other"]),
        ({"network_mode": "host"}, False, ["init", "other"]),
        ({}, False, ["init"]),
    ],
)
def test_without_http_a_server_must_not_end(broker, probed, jobs):
    containers = load(RECIPES / "containers/files/usr/lib/richtfest/containers.py", "containers")
    awaits = {"depends_on": {"init": {"condition": "service_completed_successfully"}}}
    expected = containers.expectations({"services": {"broker": broker | awaits, "init": {}, "other": {}}}, probed)
    assert [name for name, service in expected.items() if service["job"]] == jobs


def test_without_a_host_the_guest_asks_for_no_http(monkeypatch):
    provision = load(RECIPES / "containers/files/usr/lib/richtfest/containers-provision", "containers_provision")
    config = {"services": {"broker": {"ports": [{"published": "1883"}]}}}
    done = types.SimpleNamespace(stdout=json.dumps(config), stderr="")
    monkeypatch.setattr(provision.containers, "compose", lambda *_: done)
    description = {"address": "127.0.0.1", "settings": {"port": 80, "health_path": "/"}}
    assert provision.resolve(description, {}) == config
    found = iter([[], ["service broker has exited with status 1"]])  # it crashes soon after its start
    monkeypatch.setattr(provision.containers, "problems", lambda timeout: next(found))
    monkeypatch.setattr(provision.time, "sleep", lambda _: None)
    monkeypatch.setattr(provision, "FIRST_START_SECONDS", -1)
    with pytest.raises(SystemExit):
        provision.await_first_start(description)

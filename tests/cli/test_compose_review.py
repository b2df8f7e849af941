# SPDX-License-Identifier: GPL-3.0-or-later
"""`check` names what a compose file lacks, and is silent once the profile supplies it."""

import re

import pytest
from test_commands import run
from test_containers import profile


def warnings(service, ports='["8080:80"]', **settings):
    compose = f"services:\n  web:\n    image: example/web\n    ports: {ports}\n    {service}\n"
    done = run("check", "-", stdin=profile(compose=compose, **settings))
    assert done.returncode == 0, done.stderr
    return re.findall(r"settings\.compose: ([^;]*)", done.stderr)


def test_variables_without_a_value():
    service = 'command: "$DB_USER ${DB_PASSWORD} ${A:-x} $$B ${C:+${D}} ${E:-${F}}"  # ${COMMENT}'
    assert warnings(service) == ["DB_USER has no value", "F has no value"]
    assert warnings(service, variables={"DB_USER": "app"}, files=[{"path": ".env", "text": "E=1\n"}]) == []


@pytest.mark.parametrize(("service", "path"), [
    ("env_file: web.env", "web.env"),
    ("env_file: [{path: ./a}, {path: b, required: false}]", "a"),
    ('volumes: ["./site.conf:/etc/site.conf:ro", "./data:/data"]', "site.conf"),
    ("build: backend", "backend/Dockerfile"),
    ("secrets: [db]\nsecrets: {db: {file: db/password.txt}}", "db/password.txt"),
])
def test_missing_files(service, path):
    assert warnings(service) == [f"the file {path} is missing"]
    assert warnings(service, files=[{"path": path, "text": ""}]) == []


@pytest.mark.parametrize(("ports", "reason"), [
    ('["127.0.0.1:8080:80"]', "only on 127.0.0.1"), ('["80:8080"]', "not published"),
    ('["8080:80/udp"]', "not published"), ('["${PORT:-8080}:80"]', None), ("[{target: 80, published: 8080}]", None),
])
def test_the_published_port(ports, reason):
    assert [reason in text for text in warnings("", ports)] == [True] * bool(reason)


@pytest.mark.parametrize("path", ["/etc/passwd", "a/../../b", "compose.yaml", "a/", ""])
def test_a_file_stays_in_the_project(path):
    done = run("check", "-", stdin=profile(files=[{"path": path, "text": ""}]))
    assert done.returncode == 1 and "settings.files[0]" in done.stderr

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


@pytest.mark.parametrize(("mount", "path"), [
    ("./pipeline/web.config:/etc/web/web.config", "pipeline/web.config"), ("./logo.svg:/img/brand.svg:z", "logo.svg"),
    ("./settings:/app/settings.json", "settings"), ("./Corefile:/Corefile", "Corefile"),
    ("./.npmrc:/app/.npmrc", ".npmrc"), ("./app.config:/app/settings", "app.config"),
    ("./keys:/root/.ssh/authorized_keys", "keys"),
    ("./.htpasswd:/auth/.htpasswd", ".htpasswd"), ("{type: bind, source: a.hcl, target: /b.hcl}", "a.hcl"),
])
def test_a_mounted_file_of_any_type(mount, path):
    assert warnings(f"volumes:\n      - {mount}") == [f"the file {path} is missing"]
    assert warnings(f"volumes:\n      - {mount}", files=[{"path": path, "text": ""}]) == []
    assert warnings(f"volumes:\n      - {mount}", files=[{"path": f"{path}/index.html", "text": ""}]) == []


@pytest.mark.parametrize(("mount", "path"), [
    ("./prometheus/:/etc/prometheus/", "prometheus"), ("./init:/docker-entrypoint-initdb.d", "init"),
    ("./data/conf/postfix:/opt/postfix/x:z", "data/conf/postfix"), ("./config:/config:z,ro", "config"),
    ("{type: bind, source: ./config, target: /config, read_only: true}", "config"),
])
def test_a_mounted_configuration_directory(mount, path):
    service, expected = f"volumes:\n      - {mount}", [f"{path} looks like configuration, but is missing"]
    assert warnings(service) == warnings(service, files=[{"path": f"{path}2/a", "text": ""}]) == expected
    assert warnings(service, files=[{"path": f"{path}/a", "text": ""}]) == []
    assert warnings(service, files=[{"path": path, "text": ""}]) == []


@pytest.mark.parametrize("mount", [
    "./db:/var/lib/mysql", "./config:/config", "./certs:/etc/letsencrypt", "./.cache:/root/.cache",
    "./pg-16.2:/opt/pg-16.2", "./shop.example:/var/www/html", "./example.com:/var/www/example.com", ".:/code",
    "./app/data:/etc/app",
    "./a.b/:/a.b/", "settings:/etc/app", "/etc/localtime:/etc/localtime:ro", "{source: a.conf, target: /etc/a}",
])
def test_data_directories_and_named_volumes_need_no_files(mount):
    assert warnings(f"volumes:\n      - {mount}") == []


def test_included_files_are_reviewed_in_their_own_directory():
    def found(text, **more):
        files = [{"path": path, "text": text} for path, text in {"db/db.yaml": text, **more}.items()]
        return warnings("init: true\ninclude: [db/db.yaml]", ports="[]", files=files)

    service = 'services: {db: {image: a, ports: ["8080:80"], env_file: [db.env, ../all.env], user: $OWNER}}'
    assert found(service) == ["the file db/db.env is missing", "the file all.env is missing", "OWNER has no value"]
    assert found(service, **{"db/db.env": "", "all.env": "", "db/.env": "OWNER=a"}) == []
    assert found("include: [more.yaml]", **{"db/more.yaml": "include: [db.yaml]"}) == ["port 8080 is not published"]
    assert found("a: [") == ["the included file db/db.yaml is not valid YAML"]


def test_a_read_only_mount_needs_files_or_a_writer():
    assert warnings('volumes: ["./keys:/root/keys:ro"]') == ["keys is read-only and missing"]
    assert warnings('volumes: ["./keys:/root/keys:ro"]', files=[{"path": "keys", "text": ""}]) == []
    for written in ("./site", "./site/static", "./site/static/img"):
        assert warnings(f'volumes: ["./site/static:/www:ro", "{written}:/out"]') == []

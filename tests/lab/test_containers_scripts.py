# SPDX-License-Identifier: GPL-3.0-or-later
"""The scripts of the recipe `containers` with the real Podman and compose, in namespaces instead of a guest."""

import json

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.benches.podman import PodmanGuest, guest_root
from richtfest_lab.errors import LabMissing
from richtfest_lab.guests import compose_sample
from richtfest_lab.suite import KEPT

pytestmark = pytest.mark.long

ADDRESS = "10.20.0.15"
PASSWORD = "Marker0fTheGeneratedPassw0rd"
SCRIPTS = "/usr/lib/richtfest/containers-"
FETCH = "import sys, urllib.request; sys.stdout.buffer.write(urllib.request.urlopen(sys.argv[1]).read())"


def description(settings, secrets=None):
    return json.dumps({"name": "app", "fqdn": "app.n1.example", "address": ADDRESS, "gateway": "10.20.0.1",
                       "subnet": "10.20.0.0/24", "admins": [], "settings": settings,
                       "security-credentials": secrets or {}})  # fmt: skip


def configure(guest, settings):
    done = guest.run(SCRIPTS + "provision", "-", input=description(settings), check=False)
    assert PASSWORD not in done.stdout
    return done


def page(guest, path):
    def fetch():
        done = guest.run("python3", "-c", FETCH, f"http://{ADDRESS}:8080{path}", check=False)
        return done.returncode == 0 and done.stdout

    return wait_for(fetch, path)


def health(guest):
    """Without systemd, no timer runs the healthcheck."""
    guest.run("podman", "healthcheck", "run", "app-web-1", check=False)
    done = guest.run(SCRIPTS + "health", "services", check=False)
    return done.returncode, done.stdout.strip()


def web_container(guest):
    return guest.run("podman", "inspect", "--format={{.Id}} {{.State.StartedAt}}", "app-web-1").stdout


@pytest.fixture(scope="module")
def guest(tmp_path_factory):
    """After its first boot."""
    made = None
    try:
        made = PodmanGuest(tmp_path_factory.mktemp("podman"), guest_root(KEPT), ADDRESS)
        seed = description(compose_sample.settings(), {"variable.APP_PASSWORD": PASSWORD})
        made.stored("/var/lib/richtfest/guest.json").write_text(seed)
        made.start()
        first = made.spawn(SCRIPTS + "provision")
        output = ""
        for line in first.stdout:
            output += line
            if "healthcheck" in line:
                health(made)
        first.wait()
        assert first.returncode == 0 and PASSWORD not in output, output
        yield made
    except LabMissing as missing:
        pytest.skip(str(missing))
    finally:
        if made:
            made.close()


def test_the_container_answers_and_has_its_password(guest):
    assert page(guest, "/") == "Grüße\n"
    assert page(guest, "/digest") == compose_sample.digest_page(PASSWORD)
    assert not guest.path("/var/lib/richtfest/guest.json").exists()


def test_the_password_is_in_no_command_line_log_or_public_file(guest):
    assert PASSWORD not in guest.run("sh", "-c", r"cat /proc/[0-9]*/cmdline | tr '\0' ' '").stdout
    search = ["grep", "-rlsF", "-D", "skip", "-f", "-"]
    places = ["/etc/richtfest", "/run", "/srv", "/tmp", "/var/lib/containers", "/var/lib/richtfest"]
    nobody = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]
    assert guest.run(*search, "/etc/richtfest", input=PASSWORD).stdout == "/etc/richtfest/containers/passwords.json\n"
    assert guest.run(*nobody, *search, *places, input=PASSWORD, check=False).stdout == ""
    assert guest.run(*search, "/var/log", input=PASSWORD, check=False).stdout == ""


def test_the_same_settings_restart_nothing(guest):
    before = web_container(guest)
    assert configure(guest, compose_sample.settings()).returncode == 0
    assert web_container(guest) == before


@pytest.mark.parametrize(
    ("old", "new", "status", "reason"),
    [
        ("restart: always", "restrat: always", 2, "restrat"),
        ("8080:8000", "127.0.0.1:8080:8000", 2, "no service publishes TCP port 8080"),
        ("${APP_PASSWORD}", "${TYPO}", 2, "uses TYPO without a value"),
        ("8080:8000", "${APP_PASSWORD}", 2, "${APP_PASSWORD}"),
        ("services:", "services:\n  extra: {image: 'localhost:1/absent'}", 1, "compose pull failed"),
        ("FROM scratch", "FROM scratch\n      COPY absent /", 1, "compose build failed"),
    ],
)
def test_a_compose_file_that_cannot_run_changes_nothing(guest, old, new, status, reason):
    settings, before = compose_sample.settings(), web_container(guest)
    done = configure(guest, {**settings, "compose": settings["compose"].replace(old, new)})
    assert done.returncode == status and reason in done.stdout.splitlines()[-1], done.stdout
    assert web_container(guest) == before
    assert guest.path("/srv/containers/compose.yaml").read_text() == settings["compose"]


def test_the_probe_names_a_sick_stopped_or_missing_service(guest):
    assert health(guest) == (0, "all services are up")
    guest.run("richtfest-compose", "exec", "-T", "web", "/usr/bin/touch", "/data/sick")
    assert health(guest) == (1, "service web fails its healthcheck")
    guest.run("podman", "exec", "app-web-1", "/usr/bin/rm", "/data/sick")
    guest.run("podman", "stop", "--all")
    assert health(guest)[1].startswith("service web has exited")
    guest.run("podman", "rm", "app-web-1")
    assert health(guest) == (1, "service web has 0 of 1 containers")
    guest.run(SCRIPTS + "start")
    assert health(guest)[0] == 0


def test_a_change_and_a_reboot_keep_the_volume_and_the_password(guest):
    identity, settings = page(guest, "/id"), compose_sample.settings("Hello")
    extra = "services:\n  extra: {<<: *base, command: [/usr/bin/sh, -c, 'sleep 999', '${APP_PASSWORD}']}"
    done = configure(guest, {**settings, "compose": settings["compose"].replace("services:", extra)})
    assert done.returncode == 0 and "note: service extra has a password on a command line" in done.stdout
    assert configure(guest, settings).returncode == 0
    assert "extra" not in guest.run("podman", "ps", "--all").stdout
    guest.run("podman", "stop", "--all")
    guest.power_off()
    guest.start()
    guest.run(SCRIPTS + "start")
    assert (page(guest, "/"), page(guest, "/id")) == ("Hello\n", identity)
    assert page(guest, "/digest") == compose_sample.digest_page(PASSWORD)


def with_services(text, **more):
    """`*local` is an image that exists in the guest, but in no registry."""
    settings = compose_sample.settings("Hello")
    local = """x-mounts: [&usr "/usr:/usr:ro", &lib "/usr/lib:/lib:ro", &lib64 "/usr/lib64:/lib64:ro"]
x-local: &local {image: "localhost:1/db:latest", init: true, volumes: [*usr, *lib, *lib64],
                 command: [/usr/bin/sleep, "999"]}
services:
"""
    return settings | more | {"compose": settings["compose"].replace("services:\n", local + text + "\n")}


@pytest.fixture
def apply(guest):
    def run(text, status=0, **more):
        done = configure(guest, with_services(text, **more))
        assert done.returncode == status, done.stdout
        return done.stdout

    guest.run("podman", "tag", "app-web", "localhost:1/db:latest")
    return run


def test_latest_is_not_pulled_again_and_a_one_shot_service_is_healthy(guest, apply):
    services = "  db: {<<: *local, pull_policy: always}\n  init: {<<: *local, command: [/usr/bin/true]}"
    apply(services)
    before = guest.run("podman", "inspect", "--format={{.Id}}", "app-db-1").stdout
    apply(services)
    assert guest.run("podman", "inspect", "--format={{.Id}}", "app-db-1").stdout == before
    assert health(guest) == (0, "all services are up")


def test_links_and_start_interval_work_with_podman(guest, apply):
    apply('  db: {<<: *local, links: ["web:site"],\n'
          '       healthcheck: {test: [CMD, /usr/bin/true], start_period: 5s, start_interval: 1s}}')
    assert guest.run("podman", "exec", "app-db-1", "/usr/bin/python3", "-c", FETCH,
                     "http://site:8000/").stdout == "Hello\n"


def test_external_networks_and_volumes_are_created_once(guest, apply):
    def configured(network, status=0):
        settings = with_services(f"  db: {{<<: *local, networks: {network}, volumes: [*usr, *lib, *lib64, old:/old]}}")
        text = settings["compose"].replace("\nvolumes:\n", "\nvolumes:\n  old: {external: {name: old_data}}\n")
        done = configure(guest, settings | {"compose": text + "\nnetworks: {proxy: {external: true, name: front}}\n"})
        assert done.returncode == status, done.stdout
        return done.stdout

    assert "podman network create --subnet" in configured("{proxy: {ipv4_address: 172.30.0.5}}", 1)
    assert "note: the external volume old_data" in configured("[proxy]")
    assert "front" in guest.run("podman", "inspect", "--format={{.NetworkSettings.Networks}}", "app-db-1").stdout
    guest.run("podman", "exec", "app-db-1", "/usr/bin/touch", "/old/kept")
    assert "external" not in configured("[proxy]")
    guest.run("podman", "exec", "app-db-1", "/usr/bin/test", "-e", "/old/kept")


def test_files_variables_and_the_docker_socket_reach_the_container(guest, apply):
    service = """  db: {<<: *local, env_file: db.env, environment: {A: "${A}"},
       volumes: [*usr, *lib, *lib64, "./etc/site.conf:/site.conf", "/var/run/docker.sock:/docker.sock"]}"""
    env = {"path": "db.env", "text": "B=2\n"}
    assert "missing file /srv/containers/etc/site.conf" in apply(service, 2, variables={"A": "1"}, files=[env])
    assert not guest.path("/srv/containers/db.env").exists()
    for text in ("first", "second"):
        apply(service, variables={"A": "1"}, files=[env, {"path": "etc/site.conf", "text": text}])
        script = "test -S /docker.sock && echo $A $B $(cat /site.conf)"
        assert guest.run("podman", "exec", "app-db-1", "/usr/bin/sh", "-c", script).stdout == f"1 2 {text}\n"


@pytest.mark.parametrize("command", ["/absent", "/usr/bin/false"])
def test_a_change_that_does_not_start_leaves_the_working_set_also_after_a_reboot(guest, apply, command):
    apply("  db: *local")
    assert "the previous containers run again" in apply(f"  db: {{<<: *local, init: false, command: [{command}]}}", 2)
    assert health(guest)[0] == 0
    guest.run("podman", "stop", "--all")
    guest.power_off()
    guest.start()
    guest.run(SCRIPTS + "start")
    assert page(guest, "/") == "Hello\n" and health(guest)[0] == 0
    assert "sleep 999" in guest.run("podman", "ps", "--no-trunc").stdout

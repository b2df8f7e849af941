# SPDX-License-Identifier: GPL-3.0-or-later
"""Profiles with routers, Windows members and published Debian guests, and `richtfest proxmox vm`."""

import json
import shlex

import pytest
import yaml
from test_commands import PROFILE, run

NETWORK = {"uplink": {"match": {"mac": "52:54:00:12:34:56"}},
           "bridges": [{"name": "wan", "uplink": True}, {"name": "office", "mac": "52:54:00:12:34:57"}]}
ROUTER = {"name": "fw", "recipe": "custom", "bridge": "office", "lan": {"address": "192.168.20.1/24", "router": True}}
CONTROLLER = {"name": "dc1", "recipe": "active-directory", "settings": {"realm": "AD.TEST.EXAMPLE"}}
HOST = ("--storage", "local-zfs", "--bridge", "vmbr0")


def profile(**sections):
    base = yaml.safe_load(PROFILE.read_text())
    return yaml.safe_dump({"richtfest": 1, "node": base["node"], "storage": {"level": "single"}, **sections})


def check(**sections):
    return run("check", "-", stdin=profile(**sections))


@pytest.mark.parametrize(("change", "error"), [
    ({}, None), ({"bridge": "wan"}, "is the node's uplink"), ({"lan": {"router": True}}, "static `lan.address`"),
    ({"lan": {**ROUTER["lan"], "open": ["tcp/22"]}}, "remove `lan.open`"),
    ({"bridge": None, "lan": {"router": True}}, "requires a bridge")])
def test_a_router_needs_a_static_address_on_a_dedicated_nic(change, error):
    done = check(network=NETWORK, guests=[{key: value for key, value in {**ROUTER, **change}.items() if value}])
    assert done.returncode == bool(error) and (error or "") in done.stderr and "only ping" not in done.stderr


def test_a_router_is_no_remote_desktop():
    done = run("handover", "-", "--language", "en", stdin=profile(network=NETWORK, guests=[ROUTER]))
    assert "fw is a router" in done.stdout and "(RDP): fw" not in done.stdout


def test_a_copied_uuid_draws_a_warning():
    guests = [{"name": name, "recipe": "custom", "settings": {"uuid": f"00000000-0000-4000-8000-00000000010{digit}"}}
              for name, digit in (("erp", "a"), ("other", "b"), ("twin", "A"))]
    assert check(guests=guests).stderr.count("has the same UUID") == 1


def test_a_custom_guest_may_have_a_domain_controller():
    done = check(guests=[CONTROLLER, {"name": "win1", "recipe": "custom", "directory": "dc1"}])
    assert done.returncode == 0, done.stderr


@pytest.mark.parametrize(("line", "error"), [
    ("mousepad \"Anna's notes\" 'a\\' b\\\"", ""), ("mousepad Anna's", "not closed"), ('a "b\\"', "not closed"),
    ("a\\", "backslash"), ("''", "no program")])
def test_an_application_is_a_command_line(line, error):
    server = {"name": "ts1", "recipe": "terminal-server", "directory": "dc1", "settings": {"application": line}}
    done = check(guests=[CONTROLLER, server])
    assert done.returncode == bool(error) and error in done.stderr


def test_a_terminal_server_behind_a_gateway_is_reachable():
    guests = [CONTROLLER, {"name": "ts1", "recipe": "terminal-server", "directory": "dc1"}]
    gateway = {"name": "gate", "recipe": "debian", "reach": ["ts1"], "settings": {"host": "a.example", "port": 8080}}
    assert "nobody can reach ts1" in check(guests=guests).stderr
    done = check(guests=[*guests, gateway])
    assert done.returncode == 0 and "nobody can reach" not in done.stderr, done.stderr


def test_proxmox_vm_prints_one_command_with_the_profiles_hardware():
    text = profile(requires={"cores": 6, "memory": "24 GiB", "storage": "1000 GiB"}, network=NETWORK,
                   storage={"level": "single", "disks": {"match": {"serial": "it's, *"}}})
    words = shlex.split(run("proxmox", "vm", "-", *HOST, "--id", "120", stdin=text).stdout.replace("\\\n", ""))
    options = json.loads(run("proxmox", "vm", "-", *HOST, "--json", stdin=text).stdout)["options"]
    assert words == ["qm", "create", "120", *(word for key, value in options.items() for word in (f"--{key}", value))]
    assert (options["cpu"], options["cores"], options["memory"]) == ("host", "6", "24576")
    assert options["scsi0"].startswith("local-zfs:1064,serial=it%27s%2C%20,")
    assert options["net0"] == "virtio=52:54:00:12:34:56,bridge=vmbr0" and "52:54:00:12:34:57" in options["net1"]


def test_proxmox_vm_refuses_what_the_vm_would_lack():
    done = run("proxmox", "vm", "-", *HOST, stdin=profile(storage={"level": "raid1"}))
    assert done.returncode == 1 and not done.stdout and "requires" in done.stderr and "storage.level" in done.stderr
    assert run("proxmox", "vm", PROFILE, "--storage", "a'b", "--bridge", "vmbr0").returncode == 64

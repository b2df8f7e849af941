# SPDX-License-Identifier: GPL-3.0-or-later
"""The preflight check of `plan`, on recorded machines."""
import json
import os
import pathlib
import subprocess

import pytest
import yaml

TOP = pathlib.Path(__file__).resolve().parents[2]
PROGRAM = pathlib.Path(os.environ.get("BUILD", TOP / "build")).absolute() / "richtfest"
NIC = {"name": "eth0", "mac": "52:54:00:00:00:01", "carrier": True, "speed": 0}
ABSENT = "52:54:00:00:00:99"


def network(address="203.0.113.10/24", gateway="203.0.113.1", dns=("203.0.113.53",), **more):
    return {"network": {
        "managed": True, "dns": dns, **more,
        "addresses": [{"interface": "eth0", "address": address, "dynamic": True}] if address else [],
        "default_routes": [{"interface": "eth0", "gateway": gateway}] if gateway else []}}


@pytest.fixture
def plan(tmp_path):
    def run(uplink, changes, machine="musterkunde-blank"):
        profile = yaml.safe_load((TOP / "profiles/musterkunde.yaml").read_text())
        profile.update(network={"uplink": uplink or {"address": "dhcp"}}, requires={"kvm": False},
                       guests=[{"name": "box", "recipe": "debian"}], access={"vpn": {"peers": [{"name": "laptop"}]}})
        recorded = json.loads((TOP / f"tests/machines/{machine}.json").read_text())
        (tmp_path / "p.yaml").write_text(yaml.safe_dump(profile, sort_keys=False))
        (tmp_path / "m.json").write_text(json.dumps({**recorded, "nics": [NIC], **changes}))
        return subprocess.run([PROGRAM, "plan", "p.yaml", "--machine", "m.json"], cwd=tmp_path, capture_output=True,
                              text=True, check=False)
    return run


UNREACHABLE = {
    "no-nic": (None, {"nics": []}, "no NIC was found"),
    "no-address": (None, network(None, None), "no NIC has an address; set the provider's `address`"),
    "dead-gateway": (None, network(failure="gateway 203.0.113.1 does not answer"), "203.0.113.1 does not answer"),
    "mac": ({"match": {"mac": ABSENT}}, {}, f"MAC address {ABSENT}; choose from: eth0 {NIC['mac']}"),
    "bond": ({"bond": {"members": [NIC["mac"], ABSENT]}}, {}, f"bond.members: no NIC has the MAC address {ABSENT}"),
    "carrier": ({"match": {"carrier": True}}, {"nics": [{**NIC, "carrier": False}]}, "no matching NIC has a carrier"),
    "lease-overlaps": (None, network("10.20.7.5/16", "10.20.0.1"), "network.guests.subnet: 10.20.0.0/24 overlaps"),
    "gateway-overlaps": (None, network("203.0.113.10/32", "10.20.0.1"), "provider's network (10.20.0.1)"),
    "dns-overlaps": (None, network(dns=["10.20.0.2"]), "provider's network (10.20.0.2)"),
    "vpn-overlaps": ({"address": "10.21.0.9/29", "gateway": "10.21.0.10"}, {}, "access.vpn.subnet: 10.21.0.0/24"),
}


@pytest.mark.parametrize("case", UNREACHABLE)
def test_a_first_installation_stops(plan, case):
    uplink, changes, message = UNREACHABLE[case]
    done = plan(uplink, changes)
    assert (done.returncode, done.stdout) == (2, "") and message in done.stderr


@pytest.mark.parametrize("case", UNREACHABLE)
def test_an_installed_node_goes_on(plan, case):
    uplink, changes, message = UNREACHABLE[case]
    repair = plan(uplink, {**changes, "environment": "live"}, "installed-node")
    assert repair.returncode == 0 and message in repair.stderr and "error" not in repair.stderr
    assert plan(uplink, {**changes, "environment": "node"}, "installed-node").returncode == 0


@pytest.mark.parametrize("changes,message", [
    ({"kvm": False, "kvm_reason": "no vmx or svm"}, "emulated and very slow: no vmx or svm"),
    (network(gateway=None), "there is no default route"),
    ({**network("192.168.7.5/24"), "nics": [NIC, {**NIC, "name": "eth1"}]}, "several NICs are connected"),
    (network(dns=[]), "no DNS server is known"),
    (network("2001:db8::10/64", "fe80::1"), "the guests cannot reach the internet"),
])
def test_warnings_do_not_stop_it(plan, changes, message):
    done = plan(None, changes)
    assert done.returncode == 0 and "warning" in done.stderr and message in done.stderr


@pytest.mark.parametrize("changes", [{}, network(), network("10.20.1.5/24", "10.20.1.1"),
                                     {"network": {"addresses": [1, {"address": "10.20.0.1"}], "dns": [2]}}])
def test_no_finding_without_a_cause(plan, changes):
    done = plan(None, changes)
    assert (done.returncode, done.stderr) == (0, "")


@pytest.mark.parametrize("option,value,message", [
    ("--ip", "203.0.113.10", "expected ADDRESS/PREFIX,GATEWAY"),
    ("--ip", "203.0.113.10/33,203.0.113.1", "prefix length"),
    ("--ip6", "2001:db8::10/64,203.0.113.1", "cannot be the gateway"),
    ("--nameserver", "9.9.9.9,dns", "not a valid IP address"),
    ("--kernel-arguments", "vlan=eth0:eth0", "VLAN ID"),
])
def test_customize_checks_network_arguments(option, value, message):
    done = subprocess.run([PROGRAM, "image", "customize", "--reset", option, value, "none.iso"], capture_output=True,
                          text=True, check=False)
    assert done.returncode == 64 and message in done.stderr

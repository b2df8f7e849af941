# SPDX-License-Identifier: GPL-3.0-or-later
"""A public guest in a cluster of two containers, with their own units, the real mesh and an emulated Debian guest."""

import subprocess

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.clients.laptop import Laptop
from richtfest_lab.native.bench import add_images
from richtfest_lab.network.wireguard import use_wireguard_go
from richtfest_lab.nodes.container_site import SERVER, opened_site

pytestmark = pytest.mark.long
OWN, HOST = "192.0.2.25", "wiki.test.example"
SHARED = f"""access: {{tls: own, vpn: {{endpoint: 192.0.2.1, peers: [laptop]}}}}
guests:
  - name: box
    recipe: debian
    memory: 512 MB
    disk: 4 GB
    settings: {{host: {HOST}, port: 8000}}
    public: {{address: {OWN}, from: [vpn], ports: [{{port: tcp/2222, to: 22, from: [{SERVER}]}}]}}
"""


@pytest.fixture
def site():
    with opened_site("public-cluster") as made:
        yield made


def richtfest(node, *words):
    process = node.spawn("richtfest", *words)
    output = process.communicate(timeout=1800)[0]
    assert process.returncode == 0, output
    return output


def form(site, program):
    n1, n2 = site.add(1, program, site.profile(1) + SHARED), site.add(2, program, site.profile(2))
    add_images(n1, program, ["debian"])
    for node in (n1, n2):
        use_wireguard_go(node)
        node.start()
    richtfest(n1, "apply", "--node")
    richtfest(n1, "cluster", "ticket", "n2", "--output", "/root/ticket")
    n2.run("richtfest", "cluster", "join", "-", input=n1.path("/root/ticket").read_text())
    for node in (n2, n1):
        richtfest(node, "apply", "--node")
        richtfest(node, "cluster", "sync")
    wait_for(lambda: "rfm-" in n2.run("ip", "route", "show", "table", "7267", check=False).stdout, "the mesh")
    return n1, n2


def ssh(site, command):
    return ["ip", "netns", "exec", site.world, "ssh", "-p", "2222",
            *site.key.options(BatchMode="yes", ConnectTimeout=60, LogLevel="INFO"), f"admin@{OWN}", command]


def assert_reachable(site):
    """From outside with the client's address, and to outside from its own."""
    assert subprocess.check_output(ssh(site, "echo $SSH_CLIENT"), text=True).startswith(f"{SERVER} ")
    holding = f"exec 3<>/dev/tcp/{SERVER}/80; echo connected; read"
    with subprocess.Popen(ssh(site, holding), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as guest:
        assert guest.stdout.readline() == "connected\n"
        assert f" {OWN}:" in subprocess.check_output(["ip", "netns", "exec", site.world, "ss", "-Htn", "sport = :80"],
                                                     text=True)


def assert_only_the_vpn_reaches_the_hostname(site, node):
    """No domain controller resolves the name for the laptop. Nothing listens in the guest, hence 502."""
    curl = ["curl", "--silent", "--insecure", "--output", "/dev/null", "--write-out", "%{http_code}", f"https://{HOST}/"]
    with Laptop(node.run("richtfest", "vpn", "show", "laptop").stdout, None, site.folder, site.world) as laptop:
        assert laptop.ask(*curl)[1] == "502"
    assert subprocess.check_output(["ip", "netns", "exec", site.world, *curl, "--resolve", f"{HOST}:443:192.0.2.1"],
                                   text=True) == "403"


def test_a_connection_survives_a_live_move_and_the_address_the_loss_of_the_front(site, program):
    n1, n2 = form(site, program)
    assert_reachable(site)
    assert_only_the_vpn_reaches_the_hostname(site, n1)
    with subprocess.Popen(ssh(site, "cat"), stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as session:
        def echoes():
            print("x" * 20000, file=session.stdin, flush=True)
            return len(session.stdout.readline()) == 20001

        assert echoes()
        richtfest(n1, "guest", "move", "box", "n2")
        assert n2.virsh("list", "--name") == "box" and echoes()
    assert_reachable(site)
    assert OWN not in n2.run("ip", "address").stdout

    subprocess.run(["ip", "-n", site.world, "link", "set", n1.name, "down"], check=True)
    n1.power_off()
    richtfest(n2, "cluster", "takeover", "--leader-is-off")
    richtfest(n2, "cluster", "sync")
    assert OWN in n2.run("ip", "address").stdout
    assert_reachable(site)
    n2.run("systemctl", "stop", "richtfest-front.service")
    assert OWN not in n2.run("ip", "address").stdout

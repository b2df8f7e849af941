# SPDX-License-Identifier: GPL-3.0-or-later
"""A whole machine with four equal disks: a refused installation and its report, a power cut, a point release,
and a guest that tries the export of a pool."""

import base64
import dataclasses
import io
import json
import os
import shlex
import subprocess
import tarfile
import time
import types

import pytest
import yaml

from richtfest_lab.benches.container import ip
from richtfest_lab.inputs.iso import Iso
from richtfest_lab.network.httpd import GUEST_SEES
from richtfest_lab.network.relay import relay
from richtfest_lab.network.storage import Nfs
from richtfest_lab.nodes import kept, small
from richtfest_lab.nodes.container_node import STATE, publish_command
from richtfest_lab.nodes.node import Node
from richtfest_lab.nodes.zfs_machine import ZfsNode
from richtfest_lab.vm.disks import GB, Disk

pytestmark = pytest.mark.long
TOKEN = "c2VjcmV0LXRva2Vu"
# A network namespace on the guests' bridge: it has a guest's path to the NAS, and the kernel's NFS client.
GUEST = """ip netns add guest; ip link add vnet9 type veth peer eth0 netns guest
ip link set vnet9 master virbr-guests up; ip -n guest address add 10.20.0.99/24 dev eth0; ip -n guest link set eth0 up
ip -n guest route add default via 10.20.0.1; mkdir /run/stolen"""


@pytest.fixture
def nas():
    """The port of this host that leads to an NFS server."""
    name = f"rfnas{os.getpid()}"
    network = types.SimpleNamespace(namespace=f"/run/netns/{name}", run=lambda *argv: subprocess.check_output(
        ["ip", "netns", "exec", name, *argv], text=True))
    ip("netns", "add", name)
    try:
        network.run("sh", "-ec", "ip link set lo up; ip link add lan up type bridge")
        server = Nfs(network)
        server.minors = "0, 1"  # the node's kernel reads nothing from this server with NFS 4.2
        with server.start(), relay(name, server.address, server.port) as port:
            yield port
    finally:
        ip("netns", "delete", name)


def profile(site, key, pools=(), **more):
    return yaml.safe_dump({
        "richtfest": 1,
        "node": {"id": "n1", "hostname": "n1.test.example", "reserve": {"memory": "1 GiB"},
                 "admins": [{"name": "jiku", "ssh_keys": [key.public]}]},
        "storage": {"level": "raid1", "pools": [{"name": "fast", "kind": "xfs", "level": "raid1"}, *pools]},
        "report": {"url": site.url(f"/report?token={TOKEN}")}, **more}, sort_keys=False)


def report(encoded):
    with tarfile.open(fileobj=io.BytesIO(base64.b64decode(encoded))) as archive:
        files = {member.name.partition("/")[2]: archive.extractfile(member).read().decode()
                 for member in archive if member.isfile()}
    assert TOKEN not in str(files) and len(json.loads(files["inventory.json"])["disks"]) == 4
    assert "Linux version" in files["kernel.log"] and "QEMU" in files["firmware.txt"]
    assert "libvirt" in files["versions.txt"] and "name: fast" in files["profile.yaml"]
    return files


def report_a_refused_installation(lab, site, machine, key):
    refusal = site.reports.wait_run_end(1, small.INSTALL_SECONDS, lab.trouble, allow_failed=True)
    assert refusal["state"] == "failed" and "requires.cores" in refusal["message"]
    site.reports.forgive()
    files = report(Node(machine, key, "root").wait_ssh().ssh("richtfest report - | base64", timeout=600).stdout)
    assert "requires.cores" in files["events.jsonl"]
    open(key.known_hosts, "w", encoding="ascii").close()


def cut_the_power_after(step, lab, site, machine):
    site.reports.wait_event(step, "done", small.INSTALL_SECONDS, lab.trouble)
    machine.power_cut()
    machine.start()


def install_a_point_release_at_night(node, site, key):
    node.sh(shlex.join(publish_command("demo", "1", security=False)) + "; dpkg -i /srv/stable/demo.deb")
    node.sh(shlex.join(publish_command("demo", "2", security=False)))
    node.sh(shlex.join(publish_command("unused", "1")))
    node.sh("""rm -f /etc/apt/sources.list.d/*; systemctl stop richtfest-update.timer
            printf 'deb [trusted=yes] file:/srv/%s ./\\n' security stable >/etc/apt/sources.list
            echo 1000000 0 >/run/uptime; mount --bind /run/uptime /proc/uptime""")
    for minutes, pending, version in ((120, ["demo"], "1"), (-5, [], "2")):
        at = time.strftime("%H:%M", time.gmtime(int(node.sh("date +%s")) + 60 * minutes))
        node.put(f"{STATE}/profile.yaml", profile(site, key, updates={"at": at}))
        node.sh("systemctl start richtfest-update.service")
        assert node.shell.status()["updates"]["pending"] == pending
        assert node.sh("dpkg-query -Wf '${Version}' demo") == version
    roots = json.loads(node.sh("richtfest root list --json"))["roots"]
    assert [root["how"] for root in roots] == ["installed", "snapshot"]


def mount_the_export_as_a_guest(node, site, key, port):
    pool = {"name": "nas", "kind": "nfs", "server": f"{GUEST_SEES}:{port}", "path": "/guests"}
    more = {"requires": {"kvm": False},  # a node without guests has no guest network
            "guests": [{"name": "box", "recipe": "custom", "cores": 1, "memory": "128 MiB", "disk": "1 GiB"}]}
    node.put("/run/nas.yaml", profile(site, key, [pool], **more))
    code, output = node.run("richtfest apply /run/nas.yaml", check=False)
    assert not code, output + node.run("richtfest pool list; grep nfs /proc/mounts", check=False)[1]
    node.sh("systemctl stop richtfest-watch.timer richtfest-watch.service")  # it would refill the set below
    node.sh(f"touch /var/lib/libvirt/pools/nas/images/neighbour; {GUEST}")
    mount = (f"timeout 60 ip netns exec guest sh -c 'mount -t nfs4 -o ro,retry=0,soft,timeo=50,retrans=1,port={port} "
             f"{GUEST_SEES}:/guests /run/stolen && ls -R /run/stolen'")
    code, output = node.run(mount, check=False)
    assert code and "neighbour" not in output, output
    node.sh("nft flush set inet richtfest_guests protected")
    assert "neighbour" in node.sh(mount)  # so it was this rule that stopped it
    node.put(f"{STATE}/profile.yaml", profile(site, key, [pool | {"server": "192.0.2.1"}], **more))
    node.richtfest("watch-guests", None)
    assert f"{GUEST_SEES} . {port}" in node.sh("nft list set inet richtfest_guests protected")  # it is still mounted


def test_four_equal_disks_from_a_refusal_to_a_point_release(lab, built_iso, program, site, key, nas):
    site.pages[kept.PAGE] = profile(site, key, requires={"cores": 64})
    site.start()
    iso = Iso(built_iso, lab.path("node.iso"), program).profile_url(site.url(f"{kept.PAGE}?token={TOKEN}"))
    disks = [Disk(name, 200 * GB) for name in ("d2", "d0", "d3", "d1")]
    machine = lab.start(dataclasses.replace(small.spec(iso.path), disks=disks, memory=2048))
    report_a_refused_installation(lab, site, machine, key)

    site.pages[kept.PAGE] = profile(site, key)
    cut_the_power_after("partition/1", lab, site, machine)
    node = ZfsNode(small.up_to_the_node(lab, machine, site, key, run=3))
    node.shell.share_connection()
    arrays = node.sh("for array in system data pool-fast; do lsblk -snro SERIAL /dev/md/$array | sort | xargs; done")
    assert arrays.splitlines() == ["RF-D0 RF-D1", "RF-D0 RF-D1", "RF-D2 RF-D3"]

    install_a_point_release_at_night(node, site, key)
    files = report(node.sh("richtfest report - 2>/dev/null | base64"))
    assert json.loads(files["status.json"])["updates"]["installed"] == ["demo"]
    assert "richtfest-update.timer" in files["services.log"] and "demo" in files["updates.log"]
    assert node.shell.password not in str(files)
    mount_the_export_as_a_guest(node, site, key, nas)

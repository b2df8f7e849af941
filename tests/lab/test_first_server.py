# SPDX-License-Identifier: GPL-3.0-or-later
"""A whole machine with four equal disks: a refused installation and its report, a power cut, and a point release."""

import base64
import dataclasses
import io
import json
import shlex
import tarfile
import time

import pytest
import yaml

from richtfest_lab.inputs.iso import Iso
from richtfest_lab.nodes import kept, small
from richtfest_lab.nodes.container_node import STATE, publish_command
from richtfest_lab.nodes.node import Node
from richtfest_lab.nodes.zfs_machine import ZfsNode
from richtfest_lab.vm.disks import GB, Disk

pytestmark = pytest.mark.long
TOKEN = "c2VjcmV0LXRva2Vu"


def profile(site, key, **more):
    return yaml.safe_dump({
        "richtfest": 1,
        "node": {"id": "n1", "hostname": "n1.test.example", "reserve": {"memory": "1 GiB"},
                 "admins": [{"name": "jiku", "ssh_keys": [key.public]}]},
        "storage": {"level": "raid1", "pools": [{"name": "fast", "kind": "xfs", "level": "raid1"}]},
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
    assert len(json.loads(node.sh("richtfest root list --json"))["roots"]) > 2


def test_four_equal_disks_from_a_refusal_to_a_point_release(lab, built_iso, program, site, key):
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
    assert "Install updates" in files["services.log"] and node.shell.password not in str(files)

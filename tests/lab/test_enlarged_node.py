# SPDX-License-Identifier: GPL-3.0-or-later
"""The provider enlarges the only disk of a node: while it runs, and while it is switched off."""

import dataclasses
import json
import os

import pytest
from richtfest_lab.inputs import profile
from richtfest_lab.nodes import small
from richtfest_lab.vm.disks import GB, Disk

pytestmark = pytest.mark.long

SIZE, STEP = 64 * GB, 128 * GB


def pool_size(node):
    return int(node.ssh("df -B1 --output=size /var/lib/libvirt/images").stdout.split()[-1])


def test_the_node_grows_into_its_enlarged_disk(lab, url_iso, site, key, shipped_profile):
    iso, _, page = url_iso
    text = profile.for_lab(shipped_profile, key, site.url("/report")).remove("guests")
    profile.shrink(text, cores=2, memory=small.MEMORY, storage=SIZE)
    site.pages[page] = text.set("storage.disks.count", 1).set("storage.level", "single").text
    site.start()
    machine = lab.start(dataclasses.replace(small.spec(iso), disks=[Disk("d0", SIZE, bus="virtio-blk")]))
    node = small.up_to_the_node(lab, machine, site, key)
    before, run = pool_size(node), len(site.reports.runs()) + 1

    machine.qmp.command("block_resize", **{"node-name": "d0-node", "size": SIZE + STEP})
    assert site.reports.wait_run_end(run, small.RUN_SECONDS, lab.trouble)["state"] == "done"
    assert pool_size(node) - before == pytest.approx(0.8 * STEP, rel=0.01)

    def enlarge_while_off():
        machine.power_cut()
        os.truncate(machine.disk("d0").path, SIZE + 2 * STEP)
        machine.start()

    small.back_after(node, lab, site, enlarge_while_off)
    assert pool_size(node) - before == pytest.approx(0.8 * 2 * STEP, rel=0.01)
    assert [disk["unused"] for disk in json.loads(node.sudo("richtfest status --json").stdout)["disks"]] == [0]

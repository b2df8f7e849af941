# SPDX-License-Identifier: GPL-3.0-or-later
"""A pool of kind zfs on a whole machine, with AppArmor. test_zfs_disks.py has the failures of its disks.

The tests run in order on one machine."""

import os
import shutil

import pytest
import test_pool_kinds as operations

from richtfest_lab.errors import LabMissing
from richtfest_lab.inputs.keys import Key
from richtfest_lab.inputs.zfs_module import compiled_module, kernel_update
from richtfest_lab.network.httpd import Server
from richtfest_lab.nodes.container_node import PUBLISH
from richtfest_lab.nodes.reports import Reports
from richtfest_lab.nodes.zfs_machine import ZfsSite
from richtfest_lab.operations import walk
from richtfest_lab.operations.single_node import SingleNodeModel
from richtfest_lab.suite import LOGS, Lab
from richtfest_lab.vm.machine import free_port
from richtfest_lab.vm.tpm import Tpm

pytestmark = pytest.mark.long
# DKMS discards a kernel's modules before that kernel is unpacked, so the compiled one is delivered after its hook.
OFFER = f"""tar -C / -xf /var/tmp/update.tar srv; rm -f /etc/apt/sources.list.d/*
printf '#!/bin/sh\\ntar -C / -xf /var/tmp/update.tar var\\n' | install /dev/stdin /etc/kernel/preinst.d/zz-compiled
echo 'deb [trusted=yes] file:/srv/security ./' >/etc/apt/sources.list
set -- security Debian-Security{PUBLISH}"""


@pytest.fixture(scope="module")
def site(request, built_iso, program):
    shutil.rmtree(folder := os.path.join(LOGS, "zfs"), ignore_errors=True)
    os.makedirs(folder)
    lab, module = Lab(folder, request.config.lab_boots), compiled_module(LOGS).read_bytes()
    try:
        with Tpm(folder) as tpm, Server(free_port(), reports=Reports(lab.path("events.jsonl"))) as web, \
                ZfsSite(lab, web, Key(folder)) as made:
            made.callback(lab.stop)
            made.install(built_iso, program, tpm)
            made.populate(module)
            yield made
    except LabMissing as missing:
        pytest.skip(str(missing))


def test_the_guest_returns_after_a_kernel_update(site):
    node, (release, archive) = site.node, kernel_update(LOGS)
    pattern = node.write()
    node.put("/var/tmp/update.tar", archive.read_bytes())
    node.sh(OFFER)
    assert "A reboot is required" in node.richtfest("update")
    assert not site.web.reports.find("update/held")
    site.reboot()
    assert node.sh("uname -r").strip() == release
    assert node.state() == "running" and not node.pool_problems()
    node.assert_holds(pattern)


def test_guest_operations(site):
    for part in (operations.export_and_move_while_running, operations.snapshot_grow_move_and_roll_back,
                 operations.back_up_and_restore):
        part(site)


def test_the_model(site):
    site.create_repository()
    site.node.sh("systemctl stop 'richtfest-*.timer'; systemctl start richtfest-apply.service")
    walk.walk(SingleNodeModel(site), walk.given_seeds(1)[0], 25, 0)

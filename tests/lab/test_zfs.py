# SPDX-License-Identifier: GPL-3.0-or-later
"""A pool of kind zfs on a whole machine, with AppArmor. test_zfs_disks.py has the failures of its disks."""

import pytest
import test_encryption
import test_pool_kinds as operations
import test_smoke

from conftest import LOGS
from richtfest_lab.inputs.zfs_module import compiled_module
from richtfest_lab.nodes.zfs_machine import ZfsSite

pytestmark = pytest.mark.long
tpm, web = test_encryption.tpm, test_smoke.site


def test_a_guest_runs_on_an_encrypted_mirror(lab, built_iso, program, web, key, tpm):
    site, module = ZfsSite(lab, web, key), compiled_module(LOGS).read_bytes()
    site.install(built_iso, program, tpm)
    site.populate(module)
    for part in (operations.export_and_move_while_running, operations.snapshot_grow_move_and_roll_back,
                 operations.back_up_and_restore):
        part(site)

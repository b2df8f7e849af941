# SPDX-License-Identifier: GPL-3.0-or-later
"""What each operation answers to each hazard, and which of a guest's files travel where."""

import contextlib
import os
import re

import pytest

from richtfest_lab.nodes.container_node import POOL, STATE
from richtfest_lab.nodes.pooled_site import BULK, richtfest
from richtfest_lab.operations.cases import do
from richtfest_lab.operations.data import DISKS
from richtfest_lab.operations.hazards import check, compare

GUEST_FILES = ("settled.json born address zone lineage.json disk-count was-damaged after-restore configured.json "
               "refused.json untold.json former-admins.json enrolled.json grown certificate.pem image.json "
               "generated.json revocations.json "
               "health.json probes.json logins outage outage-message renewal-warning before-change before-upgrade "
               "retired secrets.json kept.json definition.json definition.local .hidden of-a-later-release").split()


@contextlib.contextmanager
def renamed(node, path):
    node.run("mv", path, f"{path}.away")
    yield
    node.run("mv", f"{path}.away", path)


@contextlib.contextmanager
def deleted_image(model):
    do(model, "start")
    with renamed(model.host, DISKS[0]):
        yield "guest shutdown box", "guest reboot box", "guest start box", f"guest move box {model.standby.name}"


@contextlib.contextmanager
def overlay(model):
    do(model, "start")
    model.host.virsh("snapshot-create-as", "box", "outside", "--disk-only", "--diskspec", "vda,snapshot=external",
                     "--diskspec", "vdd,snapshot=no")
    yield "guest start box", f"guest move box {model.standby.name}", "guest delete box --with-its-disk"
    model.host.virsh("blockcommit", "box", "vda", "--active", "--pivot", "--delete")
    model.host.virsh("snapshot-delete", "box", "outside", "--metadata")


@contextlib.contextmanager
def damage(model):
    do(model, "start")
    os.setxattr(model.host.path(DISKS[1]), "user.richtfest.damaged", b"")
    yield "guest start box", f"guest move box {model.standby.name}"
    os.removexattr(model.host.path(DISKS[1]), "user.richtfest.damaged")


@contextlib.contextmanager
def missing_disk(model):
    with renamed(model.host, DISKS[1]):
        yield "guest start box", "guest shutdown box", f"guest move box {model.standby.name}"


@contextlib.contextmanager
def lost_pool(model):
    richtfest(model.host, "guest move box --pool bulk --disk 2")
    with renamed(model.host, BULK):
        yield "guest start box", "guest shutdown box", "guest delete box --with-its-disk", "guest abandon box"


@pytest.mark.core
@pytest.mark.parametrize("hazard", [deleted_image, overlay, damage, missing_disk, lost_pool])
def test_each_operation_meets_each_hazard(model, hazard):
    do(model, "backup")
    check(model, hazard)


@pytest.mark.core
def test_where_the_files_of_a_guest_travel(model):
    state = model.host.path(f"{STATE}/guests/box")
    added = [state / name for name in GUEST_FILES if not (state / name).exists()]
    for path in added:
        path.write_text("{}\n")
    model.sync()
    bundle = [path.rpartition("/")[2] for path in model.site.bundle()["files"]["guests/box"]["entries"]]
    do(model, "backup", "replicate")
    listing = richtfest(model.host, f"backup restic -- ls {list(model.backups)[-1]}")
    backup = re.findall(r"/state/(\S+)$", listing, flags=re.M)
    copy = os.listdir(model.standby.path(f"{POOL}/copies/box/record/state"))
    for path in added:
        path.unlink(missing_ok=True)
    places = {"bundle": bundle, "backup": backup, "copy": copy}
    compare("files", [" ".join([f"{name}:", *(place for place, names in places.items() if name in names)])
                      for name in GUEST_FILES])

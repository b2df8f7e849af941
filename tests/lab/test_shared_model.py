# SPDX-License-Identifier: GPL-3.0-or-later
"""The model's fixed walks and known cases for a guest in a shared pool."""

import json

import pytest

from richtfest_lab.nodes.pooled_site import richtfest
from richtfest_lab.nodes.shared_site import SharedSite
from richtfest_lab.operations import cases, fixed_walks, walk
from richtfest_lab.operations.shared_model import SharedModel
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def model(program):
    for box in cases.running(LOGS, program, SharedSite):
        yield SharedModel(box.site)


@pytest.mark.parametrize("name", fixed_walks.SHARED)
def test_a_fixed_walk(model, name):
    walk.follow(model, fixed_walks.SHARED[name])


def test_a_failover_without_a_disk_names_the_remedy(model):
    model.reset()
    assert model.in_pool()
    former, heir, image = model.host, model.others[0], model.site.export / "images/box.disk2.qcow2"
    former.power_off()
    away = image.rename(model.site.export / "away")
    assert "put it back" in cases.refused(heir, "richtfest guest failover box --source-is-off")
    away.rename(image)
    model.site.power_on(former)


def test_only_qemu_reaches_the_images(model):
    model.reset()
    (images := model.site.export / "images").chmod(0o755)
    assert not any(key.startswith("pool/") for key in cases.problems(model.host))
    assert images.stat().st_mode & 0o777 == 0o710
    for line in ("backup run box", "backup restore box", "apply --node"):
        richtfest(model.host, line)
    assert {path.stat().st_mode & 0o777 for path in images.glob("box.before-*.qcow2")} == {0o600}


def test_a_missing_owner_record_raises_an_alert(model):
    assert model.in_pool()
    (model.site.export / "box.owner").unlink()
    assert "pool/bulk/failover/box" in cases.problems(model.host)
    assert model.in_pool() and "pool/bulk/failover/box" not in cases.problems(model.host)


def test_an_outdated_owner_record_raises_an_alert(model):
    assert model.in_pool()
    record = json.loads((path := model.site.export / "box.owner").read_text())
    path.write_text(json.dumps(record | {"images": record["images"][:1]}))
    assert "pool/bulk/failover/box" in cases.problems(model.host)


def test_images_that_qemu_cannot_reach_raise_an_alert(model):
    assert model.in_pool()
    node, export, images = model.others[0], model.site.export, model.site.export / "images"
    export.chmod(0o700)
    assert "pool/bulk/degraded" in cases.problems(node) and "QEMU cannot reach" in richtfest(node, "pool start bulk")
    export.chmod(0o711)
    away = images.rename(export / "away")
    assert "pool/bulk/degraded" in cases.problems(node)
    away.rename(images).chmod(0o700)
    assert "pool/bulk/degraded" not in cases.problems(node) and images.stat().st_mode & 0o777 == 0o710


def test_a_deletion_names_the_disks_that_it_leaves(model):
    """The last test, because it removes a node."""
    assert model.in_pool()
    former, heir = model.host, model.others[0]
    richtfest(heir, "cluster takeover")
    former.power_off()
    richtfest(heir, f"cluster remove {former.name} --abandon-guests")
    output = richtfest(heir, "guest delete box --with-its-disk")
    assert "stay in pool bulk" in output and "and its disk" not in output

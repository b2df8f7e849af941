# SPDX-License-Identifier: GPL-3.0-or-later
"""What each operation answers to the hazards of a shared pool."""

import contextlib
import json

import pytest
from test_shared_pools import shared  # noqa: F401

from richtfest_lab.nodes.pooled_site import richtfest
from richtfest_lab.operations.hazards import check
from richtfest_lab.operations.site import ChangingSite


@contextlib.contextmanager
def other_owner(model):
    path = model.site.export / "box.owner"
    record = path.read_text()
    path.write_text(json.dumps(json.loads(record) | {"node": model.others[0].name}))
    yield "guest start box", "guest delete box --with-its-disk", "guest abandon box"
    path.write_text(record)
    richtfest(model.host, "guest snapshot --delete box old")


@contextlib.contextmanager
def no_leader(model):
    with ChangingSite.cut_off(model.site, model.host):
        yield "guest start box", "guest abandon box"
    richtfest(model.host, "guest snapshot --delete box old")


@pytest.mark.long
@pytest.mark.parametrize("hazard", [other_owner, no_leader])
def test_each_operation_meets_each_hazard_of_a_shared_pool(shared, hazard):  # noqa: F811
    check(shared, hazard)

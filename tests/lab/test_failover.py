# SPDX-License-Identifier: GPL-3.0-or-later
"""`make failover`: the part of the HA tests that CI has time for."""

import pytest

from test_ha import assert_one_history, fail_over, site  # noqa: F401

pytestmark = pytest.mark.long


def test_the_guest_and_the_front_role_survive_a_power_cut(site):  # noqa: F811
    fail_over(site)
    assert_one_history(site)

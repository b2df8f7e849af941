# SPDX-License-Identifier: GPL-3.0-or-later
"""What holds of the ISO without starting it."""

import os

import pytest

pytestmark = pytest.mark.long

MOST = 4_000_000_000  # bytes, with the images of all recipes (image/builder/iso_size.h)


def test_it_is_small_enough_for_a_providers_panel(built_iso):
    assert os.path.getsize(built_iso) <= MOST

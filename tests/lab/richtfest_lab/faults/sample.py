# SPDX-License-Identifier: GPL-3.0-or-later
"""RF_SAMPLE=N runs one in N rows of each large matrix. RF_SAMPLE_SEED selects other rows."""

import math
import os
import random
from collections.abc import Sequence
from typing import TypeVar

Row = TypeVar("Row")


def one_in() -> int:
    return int(os.environ.get("RF_SAMPLE") or 1)


def sample(rows: Sequence[Row], *group: str) -> list[Row]:
    """The rows to run, in their order, and at least one. `group` names the part of the matrix."""
    dice = random.Random("/".join([os.environ.get("RF_SAMPLE_SEED", ""), *group]))
    return [rows[index] for index in sorted(dice.sample(range(len(rows)), math.ceil(len(rows) / one_in())))]

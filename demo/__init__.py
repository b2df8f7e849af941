# SPDX-License-Identifier: GPL-3.0-or-later
"""The QEMU demos behind `make run`. They start their machines with the lab library."""

import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "tests/lab"))

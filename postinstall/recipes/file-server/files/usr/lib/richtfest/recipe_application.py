# SPDX-License-Identifier: GPL-3.0-or-later
"""See docs/reference/recipe.md, "Application module"."""
import share_upkeep

UNITS = ["smbd.service"]


def report() -> dict:
    return {"warning": share_upkeep.problem()}

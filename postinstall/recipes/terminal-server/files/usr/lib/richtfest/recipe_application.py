# SPDX-License-Identifier: GPL-3.0-or-later
"""See docs/reference/recipe.md, "Application module"."""
import displays
import drives


def report() -> dict:
    return {"warning": displays.problem() or drives.problem()}

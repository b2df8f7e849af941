# SPDX-License-Identifier: GPL-3.0-or-later
"""See docs/reference/recipe.md, "Application module"."""
import import_jobs
import share_upkeep

UNITS = ["smbd.service"]


def report() -> dict:
    return {"warning": "; ".join(filter(None, (share_upkeep.problem(), import_jobs.problem()))) or None}

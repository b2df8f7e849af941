# SPDX-License-Identifier: GPL-3.0-or-later
"""See docs/reference/recipe.md, "Application module"."""
import import_jobs
import share_upkeep
import smb_sessions

UNITS = ["smbd.service"]


def report() -> dict:
    found = smb_sessions.problem(), share_upkeep.problem(), import_jobs.problem()
    return {"warning": "; ".join(filter(None, found)) or None}

# SPDX-License-Identifier: GPL-3.0-or-later
"""The domain controller's part of condition.py."""
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import ad
import ad_restore


def report() -> dict:
    db = ad.open_directory()
    return {"remember": ad_restore.remember(db), "restore_warning": ad_restore.warning(db)}

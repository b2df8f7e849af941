# SPDX-License-Identifier: GPL-3.0-or-later
"""The domain controller's part of condition.py and debian_release.py."""
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import ad
import ad_reminders
import ad_replay
import ad_restore
import ad_users
import guest


def report() -> dict:
    db = ad.open_directory()
    warnings = ad_users.reenabled_warning(db), ad_replay.warning(db), ad_reminders.warning()
    return {"remember": ad_restore.remember(db), "restore_warning": ad_restore.warning(db),
            "warning": "; ".join(filter(None, warnings)) or None}


def after_debian_upgrade() -> None:
    """A newer Samba finds errors that the older one made. The second check fails the upgrade if any remain."""
    guest.ask("samba-tool", "dbcheck", "--cross-ncs", "--fix", "--yes", timeout=None)
    guest.run("samba-tool", "dbcheck", "--cross-ncs")

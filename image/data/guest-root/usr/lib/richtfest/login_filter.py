# SPDX-License-Identifier: GPL-3.0-or-later
"""Keeps an application's LDAP filter on the guest's group, which has another GUID once it is deleted and recreated."""
import os
import re
import sys
from collections.abc import Callable

sys.path.insert(0, "/usr/lib/richtfest")
import guest

MEMBERS = re.compile(r"\(\|\(memberOf:[\d.]+:=[^()]*\)\(memberOf=<GUID=([-\w]+)>\)\)")  # guest.members_filter()
RESTART = "/run/richtfest-filter-restart"


def renewed(text: str, members: str) -> str:
    """Other terms stay, because an admin may have added them."""
    return MEMBERS.sub(lambda _: members, text, count=1)


def without_dn(text: str) -> str:
    """Release 0.2.0 wrote the group's DN into the filter."""
    return MEMBERS.sub(lambda found: guest.members_filter(found[1]), text)


def replace(before: str, after: str, write: Callable[[str], object], unit: str) -> None:
    """The mark repeats a restart that was interrupted."""
    if after != before:
        guest.put(RESTART, "")
        write(after)
    if os.path.exists(RESTART):
        guest.systemctl("try-restart", unit)
        os.unlink(RESTART)

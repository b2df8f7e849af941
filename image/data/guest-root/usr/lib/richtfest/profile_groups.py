# SPDX-License-Identifier: GPL-3.0-or-later
"""Binds the group names in a guest's settings to SIDs. A name stays with its group until that group is deleted, so a
new group with the name of a renamed one gets no access."""
import json
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import guest

BOUND = "/var/lib/richtfest/profile-groups.json"  # {NAME IN THE SETTINGS: {sid, name: the present one}}, in lower case


def bound() -> dict[str, dict[str, str]]:
    return dict(json.loads(guest.get(BOUND) or "{}"))


def sid(name: str) -> str:
    """Empty while the domain has no such group."""
    return bound().get(name.lower(), {}).get("sid", "")


def bind(names: list[str], sids: dict[str, str]) -> None:
    """`sids` has all groups of the domain, by their names in lower case."""
    present, before, now = {value: name for name, value in sids.items()}, bound(), {}
    for name in map(str.lower, names):
        kept = before.get(name, {}).get("sid")
        if found := kept if kept in present else sids.get(name):
            now[name] = {"sid": found, "name": present[found]}
    guest.put(BOUND, json.dumps(now, sort_keys=True))


def named_in(settings: dict) -> list[str]:
    in_shares = [name for share in settings.get("shares") or [] for right in ("write", "read")
                 for name in share.get(right, [])]
    return [name for name in (settings.get("group"), *(settings.get("admins") or []), *in_shares) if name]


def used_by(g: dict) -> list[str]:
    """With the groups of other guests' shares, if this one shows them."""
    settings = g.get("settings", {})
    drives = g.get("drives", []) if settings.get("drives") else []
    return [*named_in(settings), *(name for drive in drives for name in drive.get("groups", []))]


def problem() -> str | None:
    """For condition.py."""
    g, groups = guest.public(), bound()
    for name in map(str.lower, named_in(g.get("settings", {})) if groups and g.get("directory") else []):
        if name in groups and (present := groups[name]["name"]) != name:
            return f"the group {name} was renamed to {present} and keeps its access; change the name in the profile"
    return None

# SPDX-License-Identifier: GPL-3.0-or-later
"""The record of what ad-provision has applied of the profile, and which accounts the profile's names stand for.

    units, rules     as last applied
    groups           [NAME]                 the last applied profile, by its names; earlier releases have only
    users            {NAME: attributes}     these, and run again if the node returns to its previous programs
    members          {NAME: [GROUP]}
    guids, sids      {name: identifier}     the user or group that a name in the profile stands for
    accounts         {GUID: {details: attributes, groups: [SID]}}, also of users who have left the profile
    kept             [[USER, GROUP or null]], which the profile no longer lists, but which still exist
"""
import contextlib
import hashlib
import json
import os
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import ad
import guest

MADE = ad.STATE + "/made.json"
REPLAYED = ad.STATE + "/replayed-changes.json"  # keys of ad_journal.py that were repeated since the last run


def load() -> dict:
    return {"units": [], "groups": [], "users": {}, "members": {}, "rules": {}, "kept": [], "guids": {}, "sids": {},
            "accounts": {}, **json.loads(guest.get(MADE) or "{}")}


def store(made: dict) -> None:
    guest.put(MADE, json.dumps(made, indent=1, sort_keys=True) + "\n", 0o600)
    with contextlib.suppress(FileNotFoundError):
        os.unlink(REPLAYED)


def replayed() -> set[str]:
    return set(json.loads(guest.get(REPLAYED) or "[]"))


def revision() -> str:
    """Identifies the users of the last applied profile."""
    made = load()
    return hashlib.sha256(json.dumps([made["users"], made["members"]], sort_keys=True).encode()).hexdigest()[:12]


def concerns_profile(key: str) -> bool:
    return key.startswith(("/member/", "/set/"))


def stamped(entries: dict[str, dict]) -> dict[str, dict]:
    """A command's entries, with the revision that it came after."""
    stamp = {"profile": revision()}
    return {key: entry | stamp if concerns_profile(key) else entry for key, entry in entries.items()}


def note_replayed(entries: dict[str, dict]) -> None:
    """A restore also takes the record back, so parts of the profile look new although a command has overruled them."""
    restored = revision()
    if keys := {key for key, entry in entries.items() if concerns_profile(key) and entry.get("profile") != restored}:
        guest.put(REPLAYED, json.dumps(sorted(replayed() | keys)), 0o600)


def bind(names: list[str], before: dict[str, str], present: dict[str, str]) -> dict[str, str]:
    """Maps the profile's names to identifiers. A name stays with its account after a rename, until the profile lists
    that account under the new name. `present` is the directory. The result's names are in lower case."""
    called = {identifier: name for name, identifier in present.items()}
    listed = {name.lower() for name in names}
    current = set(listed)
    while outdated := {name for name in current if called.get(before.get(name, ""), name) not in current}:
        current -= outdated
    while taken := {name for name in listed - current  # by an account whose previous name no longer stands for it
                    if present.get(name) in [before[other] for other in before.keys() - (listed - current)]}:
        current |= taken
    return {name: present[name] for name in current if name in present} | {
        name: before[name] for name in listed - current}


def former_holders(name: str, journal: dict[str, dict]) -> list[str]:
    """The GUIDs of the users whom a command has renamed from `name`, the latest rename first."""
    guids = [entry["id"] for entry in journal.values() if entry.get("id") and name in entry.get("former", [])]
    return sorted(guids, key=lambda guid: -renamed_at(guid, journal))


def renamed_at(guid: str, journal: dict[str, dict]) -> float:
    return float(journal.get(f"/name/{guid}", {}).get("at", 0)) / 1000


def applied_sids(guid: str, groups: list[str], sids: dict[str, str], journal: dict[str, dict]) -> list[str]:
    """A group that is missing may have been renamed, and may be any of those that the user was removed from."""
    found = [sids[name.lower()] for name in groups if name.lower() in sids]
    left = [key.rpartition("/")[2] for key, entry in journal.items()
            if key.startswith(f"/member/{guid}/") and not entry["value"]]
    return sorted({*found, *(left if len(found) < len(groups) else [])})


def migrate(made: dict, guids: dict[str, str], sids: dict[str, str], journal: dict[str, dict]) -> None:
    """Adds the identifiers to what an earlier release has recorded by name. `guids` and `sids` are the directory."""
    for name in map(str.lower, [*made["groups"], *(name for names in made["members"].values() for name in names)]):
        if name in sids:
            made["sids"].setdefault(name, sids[name])
    for name, details in made["users"].items():
        if (key := name.lower()) in made["guids"]:
            continue
        former = former_holders(key, journal)
        since = [guid for guid in former if renamed_at(guid, journal) > os.path.getmtime(MADE)]
        candidates = [*reversed(since), *filter(None, [guids.get(key)]), *former]
        made["guids"][key] = candidates[0] if candidates else ""
        for guid in candidates:  # in doubt, nobody gets these memberships again
            made["accounts"].setdefault(guid, {"details": details, "groups": applied_sids(
                guid, made["members"].get(name, []), made["sids"], journal)})

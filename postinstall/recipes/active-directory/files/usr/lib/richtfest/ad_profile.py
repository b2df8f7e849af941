# SPDX-License-Identifier: GPL-3.0-or-later
"""Applies the profile's users and groups. Each account, detail and membership is applied once, by GUID and SID, so
later changes by commands or other tools stay. `richtfest plan` shows the same comparison through preview()."""
import dataclasses
import shlex
import sys
from typing import Any

sys.path.insert(0, "/usr/lib/richtfest")
import account_hook
import ad
import ad_changes
import ad_groups
import ad_journal
import ad_made
import ad_users
import guest
from ad_users import identity, text

FIELDS = {"given": ("givenName", "given name"), "surname": ("sn", "surname"), "mail": ("mail", "email address")}


def details_of(user: dict) -> dict[str, str]:
    shown = " ".join(filter(None, (user.get("given"), user.get("surname")))) or user["name"]
    return {attribute: user[field] for field, (attribute, _) in FIELDS.items() if user.get(field)} | {
        "displayName": shown}


def lower_keys(by_name: dict) -> dict:
    return {name.lower(): value for name, value in by_name.items()}


@dataclasses.dataclass
class Change:
    """What is new in one of the profile's users, and not yet so in the directory."""

    user: dict
    guid: str  # empty: the account is to be created
    details: dict[str, str]
    groups: list[str]  # by their present names


class Comparison:
    """The profile's settings against the directory and the record. It changes neither."""

    def __init__(self, db: Any, settings: dict, made: dict) -> None:
        self.made, self.journal, self.replayed = made, account_hook.applied(), ad_made.replayed()
        self.users, self.group_names = settings.get("users") or [], settings.get("groups") or []
        found = db.search(db.domain_dn(), expression="(objectClass=user)", attrs=ad_users.ATTRIBUTES)
        self.accounts = {identity(entry)["id"]: entry for entry in found}
        self.groups = {identity(entry)["sid"]: entry for entry in ad_groups.search(db)}
        self.all_guids = {self.name(guid).lower(): guid for guid in self.accounts}
        self.all_sids = {self.name(sid).lower(): sid for sid in self.groups}
        self.retired = {entry.get("id") for entry in self.journal.values() if entry.get("retired")}
        ad_made.migrate(made, self.all_guids, self.all_sids, self.journal)
        self.last_details, self.last_groups = lower_keys(made["users"]), lower_keys(made["members"])
        self.guids = ad_made.bind([user["name"] for user in self.users], made["guids"], self.all_guids)
        self.sids = ad_made.bind([*self.group_names, *(name for user in self.users for name in user.get("groups", []))],
                                 made["sids"], self.all_sids)

    def name(self, identifier: str) -> str:
        return text(self.accounts[identifier] if identifier in self.accounts else self.groups[identifier],
                    "sAMAccountName")

    def is_member(self, guid: str, sid: str) -> bool:
        if guid not in self.accounts or sid not in self.groups:
            return False
        account, group = self.accounts[guid], self.groups[sid]
        return (text(account, "primaryGroupID") == ad_groups.rid_of(group) or
                str(group.dn).lower() in [str(dn).lower() for dn in account.get("memberOf", [])])

    def listed_sids(self, user: dict) -> list[str]:
        return sorted({self.sids[name.lower()] for name in user.get("groups", []) if name.lower() in self.sids})

    def new_groups(self) -> list[str]:
        """A deleted group returns only for a new membership."""
        known = {*self.sids, *map(str.lower, self.made["groups"])}
        needed = {name.lower() for change in self.changes() for name in change.groups} - self.all_sids.keys()
        return [name for name in self.group_names if name.lower() not in known or name.lower() in needed]

    def new_details(self, user: dict, guid: str) -> dict[str, str]:
        applied = (self.last_details.get(user["name"].lower(), {}),
                   self.made["accounts"].get(guid, {}).get("details", {}))
        return {field: user[field] for field, (attribute, _) in FIELDS.items()
                if user.get(field) and f"/set/{guid}/{field}" not in self.replayed and
                user[field] not in (text(self.accounts[guid], attribute), *(one.get(attribute) for one in applied))}

    def new_memberships(self, user: dict, guid: str) -> list[str]:
        key, applied = user["name"].lower(), self.made["accounts"].get(guid, {}).get("groups", [])
        last = [name.lower() for name in self.last_groups.get(key, [])] if key in self.last_details else []
        wanted = {name: self.sids.get(name.lower(), "") for name in user.get("groups", [])
                  if name.lower() not in (*last, "domain users")}
        return [self.name(sid) if sid else name for name, sid in wanted.items() if sid not in applied and
                not self.is_member(guid, sid) and f"/member/{guid}/{sid}" not in self.replayed]

    def changes(self) -> list[Change]:
        """An account that the profile has created and someone has deleted or retired stays so."""
        found = []
        for user in self.users:
            guid = self.guids.get(key := user["name"].lower(), "")
            if guid not in self.retired if guid else key not in self.last_details:
                found.append(Change(user, guid, self.new_details(user, guid) if guid else {},
                                    self.new_memberships(user, guid)))
        return found

    def removal(self, guid: str, group: str) -> str | None:
        """The journal's key if a command has removed that membership."""
        key = f"/member/{guid}/{self.all_sids.get(group.lower())}"
        return key if self.journal.get(key, {}).get("value") is False else None


def describe(now: Comparison, change: Change) -> list[str]:
    name = now.name(change.guid) if change.guid else change.user["name"]
    return [*[f"create the user {name}"] * (not change.guid),
            *(f"set the {FIELDS[field][1]} of {name} to {value}" for field, value in change.details.items()),
            *(f"add {name} to {group}" + " (removed earlier by a command)" * bool(now.removal(change.guid, group))
              for group in change.groups)]


def preview(db: Any, settings: dict) -> dict:
    """`renamed` has the names that leave the profile, if their accounts have another name by now. A deleted
    account is there too if a newcomer has its name."""
    now = Comparison(db, settings, ad_made.load())
    listed = {user["name"].lower() for user in now.users}
    reused = {name: {"name": name, "key": "", "listed": True, "reused": True}
              for name, guid in now.made["guids"].items()
              if name not in listed and guid not in now.accounts and name in now.all_guids}
    return {"changes": [*(f"create the group {name}" for name in now.new_groups()),
                        *(line for change in now.changes() for line in describe(now, change))],
            "renamed": {name: identity(now.accounts[guid]) | {"listed": guid in now.guids.values()}
                        for name, guid in now.made["guids"].items()
                        if name not in listed and guid in now.accounts and now.name(guid).lower() != name} | reused}


def bound_sids(db: Any, names: list[str]) -> dict[str, str]:
    """The groups that these names have stood for since the profile was applied."""
    bound = ad_made.load()["sids"]
    present = {(known := identity(group))["key"]: known["sid"] for group in ad_groups.search(db)}
    return {name: bound[key] if bound.get(key := name.lower()) in present.values() else present.get(key, "")
            for name in names}


def check_kinds(db: Any, settings: dict) -> None:
    """Before anything is created: a group that has a user's name would get that user's memberships."""
    users, groups = settings.get("users") or [], settings.get("groups") or []
    for name in {user["name"].lower() for user in users} & set(map(str.lower, groups)):
        guest.never(f"{name} is both a user and a group in the profile, but names must be unique in a domain. Give one "
                    "of the two another name")
    try:
        for name in {*groups, *(name for user in users for name in user.get("groups", []))}:
            ad.find(db, name, kind="group")
        for user in users:
            ad.find(db, user["name"])
    except ad.OtherKind as why:
        guest.never(str(why))


def create(db: Any, user: dict, password: str) -> None:
    db.newuser(user["name"], password, givenname=user.get("given"), surname=user.get("surname"),
               mailaddress=user.get("mail"))
    ad.change(db, ad.find(db, user["name"]).dn, **details_of(user))
    guest.say(f"created user {user['name']}")


def carry_out(db: Any, now: Comparison, change: Change, password: str) -> None:
    name = now.name(change.guid) if change.guid else change.user["name"]
    if not change.guid:
        create(db, change.user, password)
    elif password and change.user["name"].lower() not in now.last_details:
        guest.say(f"user {name} already exists in the domain: the password is unchanged, and the delivered password is "
                  "not used")
    for field, value in change.details.items():
        ad_changes.set_field(db, change.guid, field, value)
    ad.join_groups(db, name, change.groups)
    overruled: dict[str, dict] = {key: {"value": True} for group in change.groups
                                  if (key := now.removal(change.guid, group))}
    overruled |= {key: {"value": value} for field, value in change.details.items()
                  if (key := f"/set/{change.guid}/{field}") in now.journal}
    if overruled:
        ad_journal.record(overruled)  # or a restored controller would repeat the earlier command
        guest.note(f"the edited profile overrides an earlier command: {', '.join(describe(now, change))}")


def kept(now: Comparison) -> list[list]:
    """The accounts and memberships that have left the profile and still give access, by their present names."""
    listed = {now.guids.get(user["name"].lower()): now.listed_sids(user) for user in now.users}
    earlier = [(now.all_guids.get(name.lower()), group and now.all_sids.get(group.lower(), ""))
               for name, group in now.made["kept"]]
    applied = [(guid, sid) for guid in now.made["guids"].values()
               for sid in (None, *now.made["accounts"].get(guid, {}).get("groups", []))]
    found = []
    for guid, sid in dict.fromkeys(earlier + applied):
        if guid not in now.accounts:
            continue
        if sid is None and guid not in listed and not ad_users.is_disabled(now.accounts[guid]):
            found.append([now.name(guid), None])
        elif guid in listed and sid not in listed[guid] and now.is_member(guid, sid):
            found.append([now.name(guid), now.name(sid)])
    return found


def remember(now: Comparison, waiting: list[str]) -> None:
    made, users = now.made, [user for user in now.users if user["name"] not in waiting]
    made["kept"] = kept(now)
    for user in users:
        key, details = user["name"].lower(), details_of(user)
        unchanged = (now.last_details.get(key), now.last_groups.get(key)) == (details, user.get("groups", []))
        if key in now.guids and not (unchanged and now.guids[key] in made["accounts"]):
            made["accounts"][now.guids[key]] = {"details": details, "groups": now.listed_sids(user)}
    made.update(groups=now.group_names, users={user["name"]: details_of(user) for user in users},
                members={user["name"]: user.get("groups", []) for user in users}, sids=now.sids,
                guids={(key := user["name"].lower()): now.guids.get(key, "") for user in users},
                accounts={guid: one for guid, one in made["accounts"].items() if guid in now.accounts})


def report(now: Comparison) -> None:
    """The profile takes nothing away, but whoever edits it may think so."""
    for name, group in now.made["kept"]:
        if group:
            guest.note(f"{name} is still in the group {group}, although settings.users no longer lists it; to remove "
                       f"the membership, run on the node: sudo richtfest group remove {shlex.join([group, name])}")
        else:
            guest.note(f"{name} was removed from settings.users but can still log in; to disable the account, run on "
                       f"the node: sudo richtfest user disable {shlex.quote(name)}")
    for name in [name for name in now.made["users"] if name.lower() not in now.guids]:
        guest.note(f"{name} has no account, and the profile creates one only once; remove that entry from "
                   "settings.users, or run 'richtfest user add'")
    for name, identifier in sorted([*now.guids.items(), *now.sids.items()]):
        if identifier in now.retired:
            guest.note(f"{name} is retired as {now.name(identifier)}; remove that entry from settings.users")
        elif now.name(identifier).lower() != name:
            guest.note(f"{name} is now called {now.name(identifier)}; change the name in the profile")


def apply(db: Any, settings: dict, secrets: dict[str, str], made: dict) -> list[str]:
    """Updates `made`. Returns the names of the users who were not created, because their passwords are missing."""
    check_kinds(db, settings)
    now, waiting = Comparison(db, settings, made), []
    for name in now.new_groups():
        ad.group(db, name)
    for change in now.changes():
        if (password := secrets.get("user." + change.user["name"], "")) or change.guid:
            carry_out(db, now, change, password)
        else:
            waiting.append(change.user["name"])
    after = Comparison(db, settings, made)
    remember(after, waiting)
    report(after)
    return waiting

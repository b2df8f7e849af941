# SPDX-License-Identifier: GPL-3.0-or-later
"""What a member knows about each person, from the directory and the node's entries. Persons are keyed by objectGUID."""
import copy
import dataclasses
import sys
from typing import NamedTuple

sys.path.insert(0, "/usr/lib/richtfest")
import account_hook

LEFT = "+left/"  # the node's entry for a user who has left a group; the GUID follows
EDITABLE = ("given", "surname", "display", "mail")


@dataclasses.dataclass
class Person:
    id: str = ""  # empty if only the name is known
    name: str = ""  # in lower case
    sid: str = ""
    dn: str = ""  # empty if it has changed, and the directory could not be read since
    given: str = ""
    surname: str = ""
    display: str = ""
    mail: str = ""
    groups: list[str] = dataclasses.field(default_factory=list)  # SIDs
    left: list[str] = dataclasses.field(default_factory=list)  # groups that older Kerberos tickets may still list
    former: list[str] = dataclasses.field(default_factory=list)  # names, for records that have no GUID yet
    edited: list[str] = dataclasses.field(default_factory=list)  # of EDITABLE, until the application has followed
    internal: bool = False  # a service or probe account of a guest
    present: bool = False  # in the directory
    active: bool = False  # and neither disabled nor expired there
    expired: bool = False
    was_active: bool = False
    disabled: bool = False  # by the node
    retired: int = 0  # when
    heir: str = ""
    blocked: bool = False  # this guest must refuse the person
    begun: bool = False  # an interrupted run may or may not have blocked the person

    def key(self) -> str:
        return self.id or f"name/{self.name}"

    def holds_name(self) -> bool:
        """The last name of a deleted account may be someone else's by now."""
        return bool(self.id) and (self.present or self.name.endswith(self.id[:8]))

    def details(self) -> tuple:
        return (self.name, self.sid, self.dn, self.given, self.surname, self.display, self.mail, self.groups,
                self.left, self.former, self.present)


class Revocation(NamedTuple):
    """The person's sessions must end."""

    person: Person
    disable: bool
    enable: bool  # this guest had disabled the person


def in_claim_order(everyone: list[Person]) -> list[Person]:
    """A record without a GUID is older than any rename, so it belongs to the name's former holder."""
    return sorted((person for person in everyone if person.id),
                  key=lambda person: (not person.former, not person.present))


def read_directory(people: dict[str, Person], found: dict[str, dict]) -> None:
    for key, person in people.items():
        if key not in found:
            person.present = person.active = False
    for guid, values in found.items():
        before = people.get(guid, Person(guid))
        edited = [field for field in EDITABLE if before.groups and values[field] != getattr(before, field)]
        people[guid] = dataclasses.replace(before, **values, present=True, edited=sorted({*before.edited, *edited}),
                                           left=sorted({*before.left, *before.groups} - set(values["groups"])))


def pin(entries: dict[str, dict], people: dict[str, Person], current: bool) -> None:
    """An entry without a verified GUID applies to whoever has its name now, also after a later rename. Unless the
    names are `current`, even an unverified GUID is the better guess."""
    ids = {person.name: person.id for person in people.values() if person.present}
    for key, entry in entries.items():
        unverified = not entry.get("id") or (current and entry.get("by_name"))
        if unverified and key in ids and account_hook.is_user(key, entry):
            entries[key] = entry | {"id": ids[key], "by_name": not current}


def person_of(key: str, entry: dict, people: dict[str, Person]) -> Person:
    stub = Person(entry.get("id", ""), key.partition(":")[0], entry.get("sid", ""))
    return people.setdefault(stub.key(), stub)


def read_entries(people: dict[str, Person], entries: dict[str, dict]) -> None:
    for key in [key for key, person in people.items() if not person.id]:
        del people[key]
    for person in people.values():
        person.disabled, person.retired, person.heir = False, 0, ""
    for key, entry in sorted(entries.items(), key=lambda item: item[1]["at"]):
        if not account_hook.is_user(key, entry):
            continue
        person, name = person_of(key, entry, people), key.partition(":")[0]
        person.disabled, person.heir = entry["disabled"], entry.get("heir", "")
        person.retired = entry.get("retired", 0)
        if ":" in key and not person.present:
            person.name = account_hook.parked_name(name, person.id)
        person.former = sorted({*entry.get("former", []), *[name] * person.disabled} - {person.name})


def left_by(key: str) -> str:
    return key.removeprefix(LEFT).partition("/")[0]


def read_left_groups(people: dict[str, Person], entries: dict[str, dict]) -> None:
    """This guest may never have seen the membership, but a ticket lists it."""
    for key, entry in entries.items():
        if key.startswith(LEFT) and (person := people.get(left_by(key))):
            person.left = sorted({*person.left, *entry.get("groups", [])} - set(person.groups))


def assume_renames(people: dict[str, Person], newer: dict[str, dict]) -> None:
    """Without the directory, as after a restore. A newcomer may log in as soon as the guest has a network."""
    for key, entry in newer.items():
        if account_hook.is_user(key, entry) and entry.get("former") and entry.get("id"):
            person = person_of(key, entry, people)
            name = account_hook.parked_name(key.partition(":")[0], person.id) if ":" in key else key
            if (person.name, person.present) != (name, True):
                person.name, person.dn, person.present = name, "", True
            person.former = [other for other in entry["former"] if other != name]


def decide(person: Person, group: str, was_blocked: bool) -> None:
    """Someone who has never been in the guest's group is left alone: an admin may have widened the login filter."""
    person.was_active |= person.active
    lapsed = not person.active and (person.was_active or was_blocked)
    person.blocked = not person.internal and (person.disabled or lapsed or group in person.left)


@dataclasses.dataclass
class Update:
    people: dict[str, Person]
    entries: dict[str, dict]
    revocations: list[Revocation]
    changed: list[str]  # keys of persons whose details differ
    unverified: bool  # someone has left a group, and the directory could not say which


def update(before: dict[str, Person], known: dict[str, dict], newer: dict[str, dict], found: dict[str, dict] | None,
           group: str) -> Update:
    """`known` are the entries that were applied. `found` is None without the directory. `group` is a SID or empty."""
    people, entries = copy.deepcopy(before), known | newer
    was_disabled = {person_of(key, entry, {}).key(): entry for key, entry in known.items()
                    if account_hook.is_user(key, entry) and entry["disabled"]}
    if found is not None:
        read_directory(people, found)
    pin(entries, people, found is not None)
    was_disabled |= {entry["id"]: was_disabled[f"name/{key}"] for key, entry in entries.items()
                     if entry.get("id") and f"name/{key}" in was_disabled}
    was_blocked = {*was_disabled, *(key for key, person in before.items() if person.blocked or person.begun)}
    was_blocked |= {entry["id"] for key, entry in entries.items() if entry.get("id") and f"name/{key}" in was_blocked}
    read_entries(people, entries)
    read_left_groups(people, entries)
    named = {person_of(key, entries[key], people).key() for key in newer if account_hook.is_user(key, entries[key])}
    left = {left_by(key) for key in newer if key.startswith(LEFT)} if found is None else set()
    if found is None:
        assume_renames(people, newer)
    for key in named & set(was_disabled):  # `user enable` reaches the controller first, but a profile's change may not
        if found is None or was_disabled[key].get("by_profile"):
            people[key].active |= not (people[key].disabled or people[key].expired)
    revocations, ended = [], named | left | {key for key, person in before.items() if person.begun}
    for key, person in people.items():
        decide(person, group, key in was_blocked)
        person.begun = False
        if not person.internal and (key in ended or person.blocked != (key in was_blocked)):
            revocations.append(Revocation(person, person.blocked, key in was_blocked and not person.blocked))
    changed = [key for key, person in people.items() if key not in before or person.details() != before[key].details()]
    return Update(people, entries, revocations, changed, bool(left))

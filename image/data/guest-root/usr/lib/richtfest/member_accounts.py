# SPDX-License-Identifier: GPL-3.0-or-later
"""The account hook of a domain member that keys its users by objectGUID.

The node calls it after a change. A timer calls it with the argument `follow`, for changes by other tools and for
handovers, which can take longer than the node waits."""
import contextlib
import dataclasses
import json
import os
import subprocess
import sys
import time

sys.path.insert(0, "/usr/lib/richtfest")
import account_hook
import directory_users
import downtime
import guest
import membership
import people
import profile_groups
import timers
from people import Person, Revocation

# {people, groups: {NAME: SID of its holder} for the setting `group`, unfollowed: keys}; on the disk, like the data
STATE = "/var/lib/richtfest/people.json"
GROUPS = "/var/lib/richtfest/groups.json"  # {GUID: DN}, as the application has last followed them
HANDOVERS = "/var/lib/richtfest/handovers.json"  # {retirement(): "" once done, else why it failed}
FAILURE = "/run/richtfest-accounts-failure"
UNIT = "richtfest-accounts"
QUIET_SECONDS = 1200  # a restart of the controller or a new service password raises no alert
SEARCH_SECONDS = 60


class Application:
    """A recipe's part. All methods must be repeatable; the first two must work without a network."""

    def revoke(self, revocations: list[Revocation], everyone: list[Person]) -> None:
        raise NotImplementedError

    def follow(self, changed: list[Person], everyone: list[Person]) -> None:
        """Moves these persons' records to their present names, and other records out of the way."""
        raise NotImplementedError

    def finish_revocations(self) -> None:
        """In every run, also without a network. Repeats what revoke() or follow() has left undone."""

    def renew_filter(self, members: str) -> None:
        """After each reading of the directory, with the present LDAP term for the members of the guest's group."""

    def follow_groups(self, groups: dict[str, directory_users.Group]) -> None:
        """All groups of the domain by name, after one was created, moved or deleted."""

    def follow_profile_groups(self) -> None:
        """After each reading of the directory, which may have changed the SIDs in profile_groups.py."""

    def has_files(self, person: Person) -> bool:
        """Whether hand_over() may have work. If not, it does not matter what has become of the heir."""
        return type(self).hand_over is not Application.hand_over

    def hand_over(self, person: Person, heir: Person) -> None:
        """Gives a retired person's files to a colleague."""


def stored(path: str) -> dict:
    return dict(json.loads(guest.get(path) or "{}"))


def known_people() -> dict[str, Person]:
    return {key: Person(**values) for key, values in stored(STATE).get("people", {}).items()}


def store(persons: dict[str, Person], groups: dict[str, str], unfollowed: list[str]) -> None:
    guest.put(STATE, json.dumps({"people": {key: vars(person) for key, person in persons.items()}, "groups": groups,
                                 "unfollowed": unfollowed}), 0o600)


def note_failure(text: str) -> None:
    """The file's time is that of the first failure."""
    if not text:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(FAILURE)
    elif not os.path.exists(FAILURE):
        guest.put(FAILURE, text)


def follow_groups(application: Application, groups: dict[str, directory_users.Group]) -> None:
    if groups and (dns := {group.id: group.dn for group in groups.values()}) != stored(GROUPS):
        application.follow_groups(groups)
        guest.put(GROUPS, json.dumps(dns), 0o600)


def bind_groups(g: dict, groups: dict[str, directory_users.Group]) -> None:
    profile_groups.bind(profile_groups.used_by(g), {name: one.sid for name, one in groups.items()})


def renew_filter(application: Application, sid: str, groups: dict[str, directory_users.Group]) -> None:
    for group in groups.values():
        if group.sid == sid:
            application.renew_filter(guest.members_filter(group.id))


def retirement(person: Person) -> str:
    """A person can be enabled and retired again."""
    return f"{person.id}/{person.retired}"


def date_handovers(persons: dict[str, Person]) -> None:
    """Earlier records have only the GUID."""
    if (records := stored(HANDOVERS)).keys() & persons.keys():
        guest.put(HANDOVERS, json.dumps({retirement(persons[key]) if key in persons else key: text
                                         for key, text in records.items()}), 0o600)


def reconcile(application: Application, offered: dict[str, dict], seconds: float) -> tuple[bool, bool]:
    """Returns whether the directory was read, and whether the entries are applied completely."""
    g, state, before, known = guest.public(), stored(STATE), known_people(), account_hook.applied()
    date_handovers(before)
    try:
        found, all_groups = directory_users.read(g, seconds)
        bind_groups(g, all_groups)
    except directory_users.Unavailable as why:
        found, all_groups = None, {}
        note_failure(str(why))
    name = (g.get("settings", {}).get("group") or "").lower()
    known_sid = state.get("groups", {}).get(name, "")  # the group may have been renamed
    groups = {name: all_groups[name].sid if name in all_groups else known_sid}
    now = people.update(before, known, account_hook.newer_entries(known, offered), found,
                        profile_groups.sid(name) or groups[name])
    unfollowed, everyone = sorted({*state.get("unfollowed", []), *now.changed}), list(now.people.values())
    if now.revocations:
        store(before | {one.person.key(): dataclasses.replace(before.get(one.person.key(), one.person), begun=True)
                        for one in now.revocations if one.disable}, groups, unfollowed)
        application.revoke(now.revocations, everyone)
    store(now.people, groups, unfollowed)
    account_hook.store(now.entries)
    if unfollowed:
        application.follow([now.people[key] for key in unfollowed if key in now.people], everyone)
        store({key: dataclasses.replace(person, edited=[]) for key, person in now.people.items()}, groups, [])
    application.finish_revocations()
    renew_filter(application, profile_groups.sid(name), all_groups)
    follow_groups(application, all_groups)
    if found is not None:
        application.follow_profile_groups()
        note_failure("")
    return found is not None, not now.unverified


def open_handovers() -> list[Person]:
    """In order, because an heir may have been retired later."""
    done = stored(HANDOVERS)
    return sorted((person for person in known_people().values() if person.heir and done.get(retirement(person)) != ""),
                  key=lambda person: person.retired)


def heir_of(person: Person) -> Person:
    """The colleague may have been retired before a delayed handover. A restored guest repeats one that had worked."""
    persons, seen = known_people(), {person.id}
    heir = persons.get(person.heir)
    while heir and heir.heir and heir.id not in seen:
        seen.add(heir.id)
        heir = persons.get(heir.heir)
    if not heir or not heir.sid or not heir.present:
        raise account_hook.Refused("the colleague's account no longer exists")
    if heir.retired and (heir.heir or retirement(person) in stored(HANDOVERS)):
        raise account_hook.Refused(f"{heir.name} is retired too")
    return heir


def hand_over(application: Application, person: Person) -> None:
    failure = ""
    try:
        if application.has_files(person):
            application.hand_over(person, heir_of(person))
    except account_hook.Refused as why:
        failure = f"{why}; run 'richtfest user retire {person.name}' with --to COLLEAGUE or --cancel-handover"
    except (OSError, SystemExit, subprocess.SubprocessError) as why:
        print(repr(why), file=sys.stderr)
        failure = f"see 'journalctl -u {UNIT}' in the guest"
    text = failure and f"the files of {person.name} were not handed over: {failure}"
    guest.put(HANDOVERS, json.dumps(stored(HANDOVERS) | {retirement(person): text}), 0o600)


def follow(application: Application) -> None:
    """The timer's run. A failure becomes the guest's warning."""
    if os.path.exists(downtime.STOPPED):
        return
    os.umask(0o077)
    try:
        with account_hook.locked():
            online, _ = reconcile(application, {}, SEARCH_SECONDS)
    except (OSError, SystemExit, subprocess.SubprocessError) as why:
        print(repr(why), file=sys.stderr)
        note_failure(f"see 'journalctl -u {UNIT}' in the guest")
        return
    for person in open_handovers() if online else []:
        hand_over(application, person)


def await_handovers(deadline: float) -> None:
    """Twice, because a run that had begun before does not know the latest."""
    with contextlib.suppress(subprocess.TimeoutExpired):
        for _ in range(2):
            if open_handovers() and (left := deadline - time.monotonic()) > 0:
                guest.ask("systemctl", "reset-failed", f"{UNIT}.service")  # the limit of five starts in ten seconds
                guest.ask("systemctl", "start", f"{UNIT}.service", timeout=left)


def is_due(person: Person, newer: dict[str, dict]) -> bool:
    """A handover that has failed is left to the timer, unless the admin has just asked for it again."""
    return retirement(person) not in stored(HANDOVERS) or any(entry.get("id") == person.id for entry in newer.values())


def sync(application: Application, request: dict) -> dict:
    """A node of an earlier release does not ask for `handovers`, and takes an open one as deferred work."""
    seconds, separately = request.get("seconds", SEARCH_SECONDS), request.get("handovers")
    with account_hook.locked():
        newer = account_hook.newer_entries(account_hook.applied(), request["revocations"])
        online, complete = reconcile(application, request["revocations"], seconds / 3)
    if online and any(not separately or is_due(person, newer) for person in open_handovers()):
        await_handovers(guest.T0 + seconds * 0.75)
    handovers = {person.id: stored(HANDOVERS).get(retirement(person)) or
                 f"the files of {person.name} are being handed over" for person in open_handovers()}
    if handovers and not separately:
        return {"deferred": next(iter(handovers.values()))}
    return ({"handovers": handovers} if handovers else {}) | (
        {} if complete else {"deferred": "the guest cannot read the domain's groups"})


def bound_groups(request: dict) -> dict:
    return {"sids": {name: profile_groups.sid(name) for name in request["names"]}}


def serve(application: Application) -> None:
    if sys.argv[1:] == ["follow"]:
        follow(application)
    else:
        account_hook.serve({"sync": lambda request: sync(application, request), "bound-groups": bound_groups})


def configure(g: dict, hook: str) -> None:
    """For the recipe's `configure`, once g["service_password"] is known."""
    note_failure("")
    if g.get("directory"):
        guest.put(membership.SERVICE_PASSWORD, g["service_password"], 0o600)
        with contextlib.suppress(directory_users.Unavailable), account_hook.locked():  # else at the timer's next run
            bind_groups(g, directory_users.read(g, SEARCH_SECONDS)[1])
        timers.install(UNIT, "follow the domain's users", f"{hook} follow", "OnActiveSec=1min\nOnUnitInactiveSec=4min")
        return
    timers.remove(UNIT)
    with contextlib.suppress(FileNotFoundError):
        os.unlink(membership.SERVICE_PASSWORD)


def problem() -> str | None:
    """For condition.py."""
    if guest.public().get("directory") and os.path.exists(FAILURE) and (
            time.time() - os.path.getmtime(FAILURE) > QUIET_SECONDS):
        return f"renamed and removed users are not followed: {guest.get(FAILURE)}"
    failures = stored(HANDOVERS)
    return next(filter(None, (failures.get(retirement(person)) for person in open_handovers())), None)

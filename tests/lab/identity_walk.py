# SPDX-License-Identifier: GPL-3.0-or-later
"""Random user operations with few names, so that they are reused. After each, every guest must match a model.

The profile lists some of the users, often by a name that they no longer have, and is edited and applied too."""

import dataclasses

from identity_office import cloud_client, cloud_marks, crm_session, crm_user, home_marks, smb, wait_listening

from richtfest_lab.guests.domain import SHARED


@dataclasses.dataclass
class Person:
    name: str
    password: str
    marks: set
    crm_user: int = 0
    session: object = None
    member: bool = True
    disabled: bool = False
    retired: bool = False
    surname: str = ""
    entry: dict = None  # in the profile
    applied: dict = None  # the last entry that was applied, also after leaving the profile

    def admitted(self):
        return self.member and not self.disabled


class Walk:
    def __init__(self, node, random, prefix):
        self.node, self.random, self.domain, self.prefix = node, random, node.domain, prefix
        self.crm, self.cloud = node.guests["crm"], node.guests.get("cloud")
        self.people, self.status = [], 0
        node.apply(users=[])  # without the users of an earlier walk

    def staff(self):
        return [person for person in self.people if not person.retired]

    def free_names(self):
        return sorted({f"{self.prefix}-{name}" for name in ("max", "mia", "moe", "mel")} -
                      {person.name for person in self.staff()})

    def command(self, *words):
        print(*words, flush=True)
        return self.node.json(*words, status=self.status)

    def apply(self, *expected):
        users = [person.entry for person in self.people if person.entry]
        print("apply", users, flush=True)
        assert self.node.apply(users=users) == list(expected)
        assert not self.node.catch_up()

    def update_profile(self):
        """As the commands advise. It changes nothing in the domain."""
        for person in self.people:
            person.entry = person.entry | {"name": person.name} if person.entry and not person.retired else None
        self.apply()

    def edit_profile(self):
        """Only what differs from the person's last entry takes effect."""
        person, expected = self.random.choice(self.staff()), []
        if not person.entry or self.has_swapped_names():
            self.update_profile()
        last = person.applied or {"surname": None, "groups": []}
        entry = {"name": (person.entry or vars(person))["name"], "groups": self.random.choice([[], ["office"]]),
                 "surname": self.random.choice(["Alt", "Neu"])}
        if entry["surname"] not in (last["surname"], person.surname):
            person.surname = entry["surname"]
            expected.append(f"set the surname of {person.name} to {person.surname}")
        if entry["groups"] and not last["groups"] and not person.member:
            person.member = True
            expected.append(f"add {person.name} to office (removed earlier by a command)")
        person.entry = person.applied = entry
        self.apply(*expected)
        self.node.follow()

    def has_swapped_names(self):
        """Then nobody can tell whether the profile is up to date."""
        stale = [person for person in self.staff() if person.entry and person.entry["name"] != person.name]
        return any(person.name == other.entry["name"] for person in stale for other in stale)

    def create(self, person):
        if not self.random.randrange(2):
            person.password = self.node.hire(person.name)
            return
        self.update_profile()
        person.entry = person.applied = {"name": person.name, "surname": person.surname, "groups": ["office"]}
        self.people.append(person)
        self.apply(f"create the user {person.name}", f"add {person.name} to office")
        self.people.pop()

    def hire(self):
        name, mark = self.random.choice(self.free_names()), f"mark-{self.prefix}{len(self.people)}"
        print("hire", name, flush=True)
        self.create(person := Person(name, SHARED, {mark}, surname=name))
        assert smb(self.domain, name, person.password, "Home", f"put /etc/hosts {name}/{mark}") is not None
        person.crm_user = crm_user(crm_session(self.crm, name, person.password))
        assert person.crm_user not in [None, *(other.crm_user for other in self.people)]
        if self.cloud:
            cloud_client(self.cloud, name, person.password).upload(mark, b"text")
        self.people.append(person)

    def rename(self, person):
        person.name = self.command("user", "rename", person.name, self.random.choice(self.free_names()))["name"]

    def rename_outside(self, person):
        name = self.random.choice(self.free_names())
        print("samba-tool user rename", person.name, name, flush=True)
        self.domain.dc.run("samba-tool", "user", "rename", person.name, f"--samaccountname={name}",
                           f"--force-new-cn={name}", f"--upn={name}@ad.test.example")
        self.node.follow()
        person.name = name

    def switch(self, person):
        self.command("user", "enable" if person.disabled else "disable", person.name)
        person.disabled = not person.disabled

    def regroup(self, person):
        if person.member:
            self.command("group", "remove", "office", person.name)
        else:  # nothing is revoked, so a missed guest is no failure
            print("join", person.name, flush=True)
            self.node.run("user", "set", person.name, "--add-groups=office")
        person.member = not person.member

    def marry(self, person):
        person.surname = self.command("user", "set", person.name, "--surname=Anders")["surname"]

    def reset(self, person):
        person.password = self.command("user", "reset", person.name)["password"]

    def retire(self, person):
        heirs = [other for other in self.staff() if other is not person and other.admitted()]
        heir = self.random.choice(heirs) if heirs else None
        person.name = self.command("user", "retire", person.name, *[f"--to={heir.name}"] if heir else [])["name"]
        person.retired = person.disabled = True
        if heir:
            heir.marks |= person.marks

    def change(self, *more):
        """By a command. The controller refuses a name that a disabled user still holds in the node's list."""
        person = self.random.choice(self.staff())
        operation = self.random.choice([self.rename, self.rename, self.switch, self.regroup, self.retire, *more])
        (self.switch if operation == self.rename_outside and person.disabled else operation)(person)

    def interrupted(self):
        guest = self.random.choice([guest for guest in self.node.guests.values() if guest is not self.domain.dc])
        print("without", guest.name, flush=True)
        with self.node.missing(guest):
            self.status = 3
            self.change()
            self.status = 0
        assert not self.node.catch_up()

    def restored(self):
        guest = self.random.choice(list(self.node.guests.values()))
        print("undone in", guest.name, flush=True)
        with self.node.undone(guest):
            self.change()
            self.change()
        wait_listening(guest)
        assert not self.node.catch_up()

    def check(self, person):
        login, admitted = (person.name, person.password), person.admitted()
        assert admitted or not crm_user(person.session)
        person.session = crm_session(self.crm, *login)
        assert crm_user(person.session) == (person.crm_user if admitted else None)
        assert home_marks(self.domain, *login) == (None if person.disabled else person.marks)
        assert (smb(self.domain, *login, "Office", "ls") is not None) == admitted
        if self.cloud:
            assert cloud_marks(self.cloud, *login) == (person.marks if admitted else None)

    def run(self, steps):
        for _ in range(steps):
            if len(self.staff()) < 3:
                self.hire()
            else:
                self.random.choice([self.interrupted, self.restored,
                                    *[lambda: self.change(self.reset, self.rename_outside, self.marry)] * 4,
                                    self.edit_profile, self.edit_profile, self.update_profile])()
            users = self.node.users()
            assert all((users[person.name]["surname"], users[person.name]["groups"]) ==
                       (person.surname, ["office"] * (person.member and not person.retired)) for person in self.people)
            for person in self.staff() + [person for person in self.people if person.retired][-1:]:
                self.check(person)

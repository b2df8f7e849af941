# SPDX-License-Identifier: GPL-3.0-or-later
"""Carries out the entries of ad_journal.py that the directory lacks: a new rename, or all changes since a backup."""
import contextlib
import json
import sys
import time
from collections.abc import Iterator
from typing import Any

sys.path.insert(0, "/usr/lib/richtfest")
import account_hook
import ad
import ad_changes
import ad_groups
import ad_made
import ad_users
import guest

NOTES = ad.STATE + "/replayed.json"  # {at, conflicts: [TEXT], recreated: {GUID: pwdLastSet}}
WARNING_SECONDS = 7 * 86400
NAMES_SHOWN = 4


class Replay:
    def __init__(self, db: Any, entries: dict[str, dict]) -> None:
        self.db, self.entries = db, entries
        self.conflicts: list[str] = []
        self.recreated: dict[str, str] = {}

    def each(self, kind: str) -> list[tuple[list[str], dict]]:
        return [(key.split("/")[2:], entry) for key, entry in self.entries.items() if key.startswith(f"/{kind}/")]

    @contextlib.contextmanager
    def attempt(self) -> Iterator[None]:
        """A conflict must not keep the revocations from being applied."""
        import ldb
        try:
            with ad_users.transaction(self.db):
                yield
        except (account_hook.Refused, ldb.LdbError) as why:
            self.conflicts.append(str(why.args[-1]))

    def is_lost(self, guid: str, sid: str) -> bool:
        """Not if it was deleted, or belongs to an earlier domain."""
        return sid.rpartition("-")[0] == str(self.db.get_domain_sid()) and not self.db.search(
            self.db.domain_dn(), expression=f"(|(objectGUID={guid})(objectSid={sid}))", attrs=[],
            controls=["show_deleted:1", "show_recycled:1"]).count

    def rename(self, guid: str, name: str, retired: bool = False) -> None:
        with self.attempt():
            if (user := ad_users.with_id(self.db, guid)) and (retired or ad_users.identity(user)["name"] != name):
                ad_changes.rename(self.db, user, name, retired)

    def groups(self) -> None:
        """Deletions first, because a new group may have the name."""
        for (sid,), entry in sorted(self.each("group"), key=lambda item: item[1]["value"]):
            with self.attempt():
                if entry["value"] and self.is_lost(entry["guid"], sid):
                    ad_groups.create(self.db, entry["name"], **ad_users.identifiers(entry["guid"], sid))
                elif not entry["value"] and (group := ad_groups.with_sid(self.db, sid)):
                    self.db.delete(group.dn)

    def account(self, guid: str, entry: dict, name: str) -> None:
        """With the same GUID and SID, so the members know the person. The password is lost."""
        with self.attempt():
            if self.is_lost(guid, entry["sid"]):
                ad_users.create(self.db, entry | {"name": name}, ad_users.new_password(self.db), False,
                                **ad_users.identifiers(guid, entry["sid"]))
                user = ad_users.with_id(self.db, guid)
                for sid in entry["groups"]:
                    if group := ad_groups.with_sid(self.db, sid):
                        ad_groups.set_member(self.db, group, user, True)
                self.recreated[guid] = ad_users.text(user, "pwdLastSet")

    def details(self) -> None:
        for (guid, field), entry in self.each("set"):
            with self.attempt():
                ad_changes.set_field(self.db, guid, field, entry["value"])
        for (guid, sid), entry in self.each("member"):
            with self.attempt():
                if (user := ad_users.with_id(self.db, guid)) and (group := ad_groups.with_sid(self.db, sid)):
                    ad_groups.set_member(self.db, group, user, entry["value"])

    def strip(self, guid: str, since: int) -> None:
        """A retired account keeps no groups, and frees its address. Later changes stand."""
        def is_later(key: str) -> bool:
            return bool(self.entries.get(key, {}).get("at", 0) > since)

        with self.attempt():
            if user := ad_users.with_id(self.db, guid):
                for group in ad_groups.groups_of(self.db, user):
                    if not is_later(f"/member/{guid}/{ad_users.identity(group)['sid']}"):
                        ad_groups.set_member(self.db, group, user, False)
                if not is_later(f"/set/{guid}/mail"):
                    ad_changes.set_mail(self.db, user, "")

    def run(self) -> None:
        """Names may have been swapped or reused, so with several changes the accounts get temporary ones first."""
        names = {guid: entry for (guid,), entry in self.each("name")}
        for guid, entry in names.items() if len(names) + len(self.each("account") + self.each("group")) > 1 else []:
            if (user := ad_users.with_id(self.db, guid)) and ad_users.identity(user)["name"] != entry["value"]:
                self.rename(guid, account_hook.parked_name("renaming", guid))
        self.groups()
        for (guid,), entry in self.each("account"):
            self.account(guid, entry, names[guid]["value"] if guid in names else entry["name"])
        for guid, entry in names.items():
            self.rename(guid, entry["value"], entry["retired"])
        self.details()
        retired = {guid: entry for guid, entry in names.items() if entry["retired"]}
        for guid, entry in ({guid: entry for (guid,), entry in self.each("retired")} | retired).items():
            self.strip(guid, entry["at"])


def notes() -> dict:
    known = dict(json.loads(guest.get(NOTES) or "{}"))
    return known if time.time() < known.get("at", 0) + WARNING_SECONDS else {"conflicts": [], "recreated": {}}


def replay(db: Any, entries: dict[str, dict]) -> None:
    run, before = Replay(db, entries), notes()
    ad_made.note_replayed(entries)
    run.run()
    if run.conflicts or run.recreated:
        guest.put(NOTES, json.dumps({"at": int(time.time()), "conflicts": run.conflicts or before["conflicts"],
                                     "recreated": before["recreated"] | run.recreated}), 0o600)


def warning(db: Any) -> str | None:
    known = notes()
    users = [user for guid, since in known["recreated"].items()
             if (user := ad_users.with_id(db, guid)) and ad_users.text(user, "pwdLastSet") == since]
    names = sorted(ad_users.identity(user)["name"] for user in users if not ad_users.is_disabled(user))
    texts = [f"a change to a user or group could not be repeated: {text}; correct it, then delete {NOTES}"
             for text in known["conflicts"][:1]]
    if names:
        shown = ", ".join(names[:NAMES_SHOWN]) + " and others" * bool(names[NAMES_SHOWN:])
        texts.append(f"{shown} had been added after the restored state and lost the password; run 'richtfest user "
                     "reset NAME'")
    return "; ".join(texts) or None

# SPDX-License-Identifier: GPL-3.0-or-later
"""Lists, creates and deletes groups, and changes their members. Changes return their entries for ad_journal.py."""
import sys
from typing import Any

sys.path.insert(0, "/usr/lib/richtfest")
import ad
import ad_users
from account_hook import Refused
from ad_users import identity, text

ATTRIBUTES = ["sAMAccountName", "objectGUID", "objectSid", "member", "isCriticalSystemObject"]
BUILT_IN = ("DnsAdmins", "DnsUpdateProxy")  # although Samba does not mark them
DOMAIN_USERS = "513"


def search(db: Any, term: str = "") -> list[Any]:
    return list(db.search(db.domain_dn(), expression=f"(&{term}(objectClass=group))", attrs=ATTRIBUTES))


def is_built_in(group: Any) -> bool:
    return text(group, "isCriticalSystemObject") == "TRUE" or text(group, "sAMAccountName") in BUILT_IN


def named(db: Any, name: str) -> Any:
    if not (found := search(db, ad_users.named(name))):
        raise Refused(f"the domain has no group '{name}'; see 'richtfest group list'")
    return found[0]


def with_sid(db: Any, sid: str) -> Any:
    return next(iter(search(db, f"(objectSid={sid})")), None)


def members(db: Any) -> dict[str, str]:
    """The names of all persons and groups by DN, so without the guests' own accounts."""
    return {str(entry.dn): text(entry, "sAMAccountName")
            for entry in [*ad_users.persons(db, attributes=["sAMAccountName"]), *search(db)]}


def rid_of(group: Any) -> str:
    return str(identity(group)["sid"].rpartition("-")[2])


def with_rid(db: Any, rid: str) -> Any:
    return with_sid(db, f"{db.get_domain_sid()}-{rid}")


def names_of(groups: list[Any]) -> dict[str, str]:
    """For ad_users.describe()."""
    return {key: text(group, "sAMAccountName") for group in groups for key in (str(group.dn), rid_of(group))
            if key != DOMAIN_USERS}


def describe(db: Any, group: Any, names: dict[str, str]) -> dict:
    """A group does not list those whose primary group it is."""
    primary = ad_users.persons(db, f"(primaryGroupID={rid_of(group)})", [])
    dns = [*group.get("member", []), *(user.dn for user in primary)]
    return {"name": text(group, "sAMAccountName"), "built_in": is_built_in(group),
            "members": sorted(names[str(dn)] for dn in dns if str(dn) in names)}


def listing(db: Any) -> list[dict]:
    """Of the built-in groups only Domain Admins."""
    names = members(db)
    return sorted((describe(db, group, names) | {"sid": identity(group)["sid"]} for group in search(db)
                   if not is_built_in(group) or identity(group)["sid"].endswith("-512")),
                  key=lambda group: group["name"].lower())


def entry_of(group: Any, present: bool) -> dict[str, dict]:
    known = identity(group)
    return {f"/group/{known['sid']}": {"name": known["name"], "guid": known["id"], "value": present}}


def create(db: Any, name: str, **identifiers: Any) -> None:
    dn = f"CN={ad.escaped(name)},CN=Users,{db.domain_dn()}"
    terms = f"(|{ad_users.named(name)}(distinguishedName={ad.quoted(dn)}))"
    if db.search(db.domain_dn(), expression=terms, attrs=[]).count:
        raise Refused(f"the domain already has an account '{name}', and users and groups share their names")
    db.add({"dn": dn, "objectClass": "group", "sAMAccountName": name, **identifiers}, ["relax:0"] * bool(identifiers))


def set_member(db: Any, group: Any, user: Any, wanted: bool) -> dict[str, dict]:
    import ldb
    sid, guid = identity(group)["sid"], identity(user)["id"]
    is_primary = rid_of(group) == text(ad_users.with_id(db, guid), "primaryGroupID")
    if is_primary and rid_of(group) == DOMAIN_USERS:
        raise Refused(f"{text(group, 'sAMAccountName')} is the user's primary group, and cannot be joined or left")
    if is_primary and not wanted:  # this makes the user an ordinary member
        set_member(db, with_rid(db, DOMAIN_USERS), user, True)
        ad.change(db, user.dn, primaryGroupID=DOMAIN_USERS)
    if wanted != (is_primary or any(ldb.Dn(db, str(dn)) == user.dn for dn in with_sid(db, sid).get("member", []))):
        message = ldb.Message(group.dn)
        message["member"] = ldb.MessageElement(str(user.dn), ldb.FLAG_MOD_ADD if wanted else ldb.FLAG_MOD_DELETE,
                                               "member")
        db.modify(message)
    return {f"/member/{guid}/{sid}": {"value": wanted}} | ({} if wanted else {f"+left/{guid}/{sid}": {
        "groups": sorted(identity(one)["sid"] for one in [group, *groups_of(db, group, nested=True)])}})


def groups_of(db: Any, user: Any, nested: bool = False) -> list[Any]:
    """Of a user or group. Domain Users counts only as a way into nested groups."""
    found = search(db, f"(member{':1.2.840.113556.1.4.1941:' * nested}={ad.quoted(str(user.dn))})")
    if "primaryGroupID" in user:
        primary = with_rid(db, text(ad_users.with_id(db, identity(user)["id"]), "primaryGroupID"))
        found += [primary, *(groups_of(db, primary, nested) if nested else [])]
    return [group for group in found if rid_of(group) != DOMAIN_USERS]


def has_member(db: Any, group: Any, user: Any) -> bool:
    return any(other.dn == group.dn for other in groups_of(db, user, nested=True))


def not_a_member(group: Any, user: Any) -> str:
    return f"{text(user, 'sAMAccountName')} is not a member of {text(group, 'sAMAccountName')}"


def leave(db: Any, group: Any, user: Any) -> dict[str, dict]:
    """Refuses to report an end of access that another group still gives."""
    entries = set_member(db, group, user, False)
    if has_member(db, group, user):
        raise Refused(f"{text(user, 'sAMAccountName')} would stay in {text(group, 'sAMAccountName')} through a nested "
                      "group; remove the user from that group first")
    return entries


def add(db: Any, name: str, users: list[str]) -> tuple[dict, dict[str, dict]]:
    entries, created = {}, not search(db, ad_users.named(name))
    if created:
        create(db, name)
        entries = entry_of(named(db, name), True)
    for user in users:
        entries |= set_member(db, named(db, name), ad_users.person(db, user), True)
    return describe(db, named(db, name), members(db)) | {"created": created}, entries


def remove(db: Any, name: str, users: list[str]) -> tuple[dict, dict[str, dict]]:
    """Without users, it deletes the group."""
    group = named(db, name)
    entries: dict[str, dict] = {}
    persons = [ad_users.person(db, user) for user in users]
    strangers = [not_a_member(group, user) for user in persons if not has_member(db, group, user)]
    for user in persons:  # also for those: another tool may have removed them, and their tickets still list the group
        entries |= leave(db, group, user)
    result: dict = describe(db, named(db, name), members(db)) | {"deleted": not users}
    if strangers:
        result |= {"note": "; ".join(strangers), "unchanged": len(strangers) == len(users)}
    if users:
        return result, entries
    if result["built_in"]:
        raise Refused(f"{result['name']} is a built-in group, and cannot be deleted")
    if result["members"]:
        raise Refused(f"{result['name']} still has {len(result['members'])} members, such as {result['members'][0]}; "
                      "remove them first")
    db.delete(group.dn)
    return result, entry_of(group, False) | {f"+deleted/{identity(group)['id']}": {}}

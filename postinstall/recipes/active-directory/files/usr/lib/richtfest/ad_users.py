# SPDX-License-Identifier: GPL-3.0-or-later
"""Reads and creates the accounts of persons, as opposed to those of computers, services and probes."""
import contextlib
import re
import secrets
import sys
import time
import uuid
from collections.abc import Iterator
from typing import Any

sys.path.insert(0, "/usr/lib/richtfest")
import account_hook
import ad
import ad_logon
import directory_users
from account_hook import Refused

PERSONS = "(&(objectCategory=person)(objectClass=user)(!(sAMAccountName=krbtgt))(!(sAMAccountName=Guest)))"
COMPUTED = "msDS-User-Account-Control-Computed"
ATTRIBUTES = ["sAMAccountName", "givenName", "sn", "mail", "memberOf", "userAccountControl", "objectGUID", COMPUTED,
              "isCriticalSystemObject", "objectSid", "accountExpires", "employeeType", "userPrincipalName",
              "displayName", "primaryGroupID", "pwdLastSet"]
DISABLED, LOCKED, NORMAL, KEEPS_PASSWORD, PASSWORD_EXPIRED = 0x2, 0x10, 0x200, 0x10000, 0x800000
SERVICE = "richtfest-service"  # the employeeType of a device's account
NEVER = (1 << 63) - 1
NAME_LENGTH = 64  # of cn, givenName and sn
ALPHABETS = ("abcdefghijkmnpqrstuvwx", "ABCDEFGHJKLMNPQRSTUVWX", "23456789")  # no look-alikes, and no y or z


@contextlib.contextmanager
def transaction(db: Any) -> Iterator[None]:
    db.transaction_start()
    try:
        yield
    except BaseException:
        db.transaction_cancel()
        raise
    db.transaction_commit()


def text(entry: Any, attribute: str) -> str:
    return str(entry[attribute][0]) if attribute in entry else ""


def persons(db: Any, term: str = "", attributes: list[str] = ATTRIBUTES) -> list[Any]:
    internal = f",OU={ad.UNIT},{db.domain_dn()}".lower()
    found = db.search(db.domain_dn(), expression=f"(&{term}{PERSONS})", attrs=attributes)
    return [entry for entry in found if not str(entry.dn).lower().endswith(internal)]


def named(name: str) -> str:
    return f"(sAMAccountName={ad.quoted(name)})"


def shared_address_note(db: Any, name: str, mail: str) -> dict:
    """Nextcloud accepts both the email address and the principal name as a login."""
    for address in filter(None, (mail, text(person(db, name), "userPrincipalName"))):
        terms = f"(|(mail={ad.quoted(address)})(userPrincipalName={ad.quoted(address)}))(!{named(name)})"
        if holders := persons(db, terms):
            return {"note": f"{text(holders[0], 'sAMAccountName')} also has the address {address}; nobody should log "
                            "in to Nextcloud with it, because that can lock the other account"}
    return {}


def person(db: Any, name: str) -> Any:
    if not (found := persons(db, named(name)) if name else []):
        raise Refused(f"the domain has no user '{name}'; see 'richtfest user list'")
    return found[0]


def with_id(db: Any, guid: str) -> Any:
    """None if the account is gone."""
    return next(iter(persons(db, f"(objectGUID={ad.quoted(guid)})")), None)


def identity(entry: Any) -> dict:
    name = text(entry, "sAMAccountName")
    return {"name": name, "key": name.lower(), "id": str(uuid.UUID(bytes_le=bytes(entry["objectGUID"][0]))),
            "sid": directory_users.sid_text(bytes(entry["objectSid"][0]))}


def identifiers(guid: str, sid: str) -> dict[str, bytes]:
    """The attributes that recreate an object."""
    from samba.dcerpc import security
    from samba.ndr import ndr_pack
    return {"objectGUID": uuid.UUID(guid).bytes_le, "objectSid": ndr_pack(security.dom_sid(sid))}


def ticks(since_1970: float) -> int:
    return (int(since_1970) + directory_users.SECONDS_BEFORE_1970) * 10**7


def seconds(value: str) -> int:
    """Since 1970."""
    return int(value or 0) // 10**7 - directory_users.SECONDS_BEFORE_1970


def is_disabled(entry: Any) -> bool:
    return bool(int(text(entry, "userAccountControl")) & DISABLED)


def has_expired(entry: Any) -> bool:
    return bool(directory_users.has_expired(text(entry, "accountExpires")))


def last_day(entry: Any) -> str | None:
    value = text(entry, "accountExpires")
    return time.strftime("%Y-%m-%d", time.localtime(seconds(value) - 1)) if 0 < int(value or 0) < NEVER else None


def unit_path(dn: Any) -> str:
    return "/".join(dn.get_component_value(index) for index in reversed(range(len(dn)))
                    if dn.get_component_name(index).upper() == "OU")


def describe(entry: Any, groups: dict[str, str]) -> dict:
    """`groups` has the names by DN, and those of unusual primary groups by RID."""
    primary = {text(entry, "primaryGroupID")} & groups.keys()
    computed = int(text(entry, COMPUTED) or 0)
    return {**identity(entry), "given": text(entry, "givenName"), "surname": text(entry, "sn"),
            "mail": text(entry, "mail"), "disabled": is_disabled(entry),
            "groups": sorted(groups.get(str(dn), str(dn)) for dn in [*entry.get("memberOf", []), *primary]),
            "locked": bool(computed & LOCKED), "ou": unit_path(entry.dn), "expires": last_day(entry),
            "expired": has_expired(entry), "password_expired": bool(computed & PASSWORD_EXPIRED),
            "service": text(entry, "employeeType") == SERVICE}


def reenabled_warning(db: Any) -> str | None:
    for key, entry in account_hook.applied().items():
        if account_hook.is_user(key, entry) and entry["disabled"] and entry["at"] and entry.get("id"):
            if (user := with_id(db, entry["id"])) and not is_disabled(user):
                return (f"another tool has enabled {identity(user)['name']}, whom the other guests still refuse; run "
                        "'richtfest user enable' or 'richtfest user disable' with that name")
    return None


def new_password(db: Any) -> str:
    """Easy to dictate, and of the four character classes."""
    blocks = max(4, int(db.get_minPwdLength()) // 5 + 1)
    while True:
        password = "-".join("".join(secrets.choice("".join(ALPHABETS)) for _ in range(4)) for _ in range(blocks))
        if all(set(password) & set(alphabet) for alphabet in ALPHABETS):
            return password


def quoted_password(password: str) -> bytes:
    return f'"{password}"'.encode("utf-16-le")


def create(db: Any, user: dict, password: str, must_change: bool, **known: bytes) -> str:
    """Returns the DN. It is made of the account name, because two persons may have the same name. `known` is
    the result of identifiers()."""
    name = user["name"]
    dn = f"CN={ad.escaped(name)},CN=Users,{db.domain_dn()}"
    values = {"givenName": user.get("given"), "sn": user.get("surname"), "mail": user.get("mail"),
              "scriptPath": ad_logon.script_path(db.domain_dns_name()), "pwdLastSet": "0" * must_change,
              "displayName": " ".join(filter(None, (user.get("given"), user.get("surname")))) or name}
    if user.get("service"):
        values |= {"employeeType": SERVICE, "scriptPath": None, "pwdLastSet": None}
    db.add({"dn": dn, "objectClass": "user", "sAMAccountName": name,
            "userAccountControl": str(NORMAL | KEEPS_PASSWORD * user.get("service", False)),
            "userPrincipalName": f"{name}@{db.domain_dns_name()}", "unicodePwd": quoted_password(password),
            **{key: value for key, value in values.items() if value}, **known}, ["relax:0"] * bool(known))
    return dn


def assign_logon_script(db: Any) -> None:
    with transaction(db):
        for entry in persons(db, f"(!(scriptPath=*))(!(isCriticalSystemObject=TRUE))(!(employeeType={SERVICE}))", []):
            ad.change(db, entry.dn, scriptPath=ad_logon.SCRIPT)


def add_members(db: Any, group: str, members: list[str]) -> None:
    """In one change, because Samba rewrites the whole list each time."""
    import ldb
    ad.group(db, group)
    message = ldb.Message(ad.find(db, group, kind="group").dn)
    message["member"] = ldb.MessageElement(members, ldb.FLAG_MOD_ADD, "member")
    db.modify(message)


def is_device_name(name: str) -> bool:
    return bool(re.fullmatch(r"(con|prn|aux|nul|com[1-9]|lpt[1-9])(\..*)?", name.lower()))


def refuse_device_name(name: str) -> None:
    if is_device_name(name):
        raise Refused(f"'{name}' is a device name on Windows, so no home folder can have it; choose another name")


def refuse_former_login(db: Any, name: str, principal: str, own: Any = None) -> None:
    """samba-tool keeps the principal name unless it is told another."""
    for holder in persons(db, f"(userPrincipalName={ad.quoted(principal)})(!{named(name)})"):
        if own is None or holder.dn != own.dn:
            raise Refused(f"{(other := text(holder, 'sAMAccountName'))} still has the login {principal}; change it "
                          f"with 'samba-tool user rename {other} --upn=NAME@DOMAIN' on the controller")


def check(db: Any, user: dict, request: dict, names: set[str]) -> list[str]:
    """Returns the user's groups that do not exist yet. `names` are those of all users in the request."""
    name = user["name"]
    if db.search(db.domain_dn(), expression=named(name), attrs=[]).count:
        raise Refused(f"the domain already has an account or group '{name}'")
    if (entry := request["revocations"].get(name.lower(), {})).get("disabled") and account_hook.is_user(name, entry):
        raise Refused(f"'{name}' was disabled and still holds that name; choose another one, or run 'richtfest user "
                      f"retire {name}' first")
    refuse_former_login(db, name, f"{name}@{db.domain_dns_name()}")
    if any(len(user.get(key, "")) > NAME_LENGTH for key in ("given", "surname")):
        raise Refused(f"the given name or surname of {name} has more than {NAME_LENGTH} characters")
    missing = []
    for group in user.get("groups", []):
        found = db.search(db.domain_dn(), expression=named(group), attrs=["groupType"])
        if "groupType" not in found[0] if found.count else group.lower() in names:
            raise Refused(f"'{group}' is a user, not a group")
        missing += [] if found.count else [group]
    if missing and not request.get("import"):
        raise Refused(f"the domain has no group '{missing[0]}'; create it with 'richtfest group add'")
    return missing


def former_holders(entries: dict[str, dict]) -> dict[str, dict]:
    """The node's entries of renamed and retired users, by each name that they have given up; the latest wins."""
    return {name: entry for key, entry in sorted(entries.items(), key=lambda item: item[1].get("at", 0))
            if account_hook.is_user(key, entry) for name in entry.get("former", [])}


def fate(db: Any, entry: dict | None) -> str | None:
    """What has become of a name's former holder; None if there is none, or the account was only deleted."""
    account = with_id(db, entry["id"]) if entry else None
    if entry and entry.get("retired"):
        return f"retired as {text(account, 'sAMAccountName')}" if account else "retired and deleted"
    return f"now called {text(account, 'sAMAccountName')}" if account else None


def plan(db: Any, request: dict) -> tuple[list[dict], dict]:
    """The users to create, and the reply of a dry run."""
    names = {user["name"].lower() for user in request["users"]}
    present = {text(entry, "sAMAccountName").lower() for entry in persons(db, attributes=["sAMAccountName"])}
    users, existing, refused, groups = [], [], [], {}
    former = former_holders(request["revocations"]) if request.get("import") else {}
    for index, user in enumerate(request["users"]):
        if request.get("import") and user["name"].lower() in present:
            existing.append(user["name"])
            continue
        if known := fate(db, former.get(user["name"].lower())):
            refused.append({"index": index, "skipped": True, "message": f"{user['name']} is {known}; for a new person "
                            "with that name, use 'richtfest user add'"})
            continue
        try:
            groups.update({group.lower(): group for group in check(db, user, request, names)})
            users.append(user)
        except Refused as why:
            refused.append({"index": index, "message": str(why)})
    return users, {"created": [{"name": user["name"]} for user in users], "existing": existing, "refused": refused,
                   "groups": sorted(groups.values())}


def create_all(db: Any, users: list[dict], must_change: bool) -> list[dict]:
    import ldb
    created = []
    members: dict[str, tuple[str, dict[str, None]]] = {}
    with transaction(db):
        for user in users:
            created.append({"name": user["name"], "password": new_password(db)})
            try:
                dn = create(db, user, created[-1]["password"], must_change)
            except ldb.LdbError as why:
                raise Refused(f"no user was created, because the domain refuses {user['name']}: {why.args[1]}") from why
            for group in user.get("groups", []):
                members.setdefault(group.lower(), (group, {}))[1][dn] = None
        for group, dns in members.values():
            add_members(db, group, list(dns))
    return created

# SPDX-License-Identifier: GPL-3.0-or-later
"""Changes a person's details and name."""
import datetime
import sys
from collections.abc import Callable
from typing import Any

sys.path.insert(0, "/usr/lib/richtfest")
import ad
import ad_users
from account_hook import Refused
from ad_users import text


def set_name_part(attribute: str) -> Callable[[Any, Any, str], None]:
    def change(db: Any, entry: Any, value: str) -> None:
        if len(value) > ad_users.NAME_LENGTH:
            raise Refused(f"the given name and the surname may have up to {ad_users.NAME_LENGTH} characters")
        parts = {name: text(entry, name) for name in ("givenName", "sn")} | {attribute: value}
        shown = " ".join(filter(None, parts.values())) or text(entry, "sAMAccountName")
        ad.change(db, entry.dn, displayName=shown, **{attribute: value or []})
    return change


def set_mail(db: Any, entry: Any, value: str) -> None:
    ad.change(db, entry.dn, mail=value or [])


def set_expiry(db: Any, entry: Any, value: str) -> None:
    """The account works through that day, in the guest's time zone."""
    if value and text(entry, "isCriticalSystemObject") == "TRUE":
        raise Refused(f"{text(entry, 'sAMAccountName')} is a built-in account, and cannot expire")
    try:
        end = value and datetime.datetime.strptime(value, "%Y-%m-%d") + datetime.timedelta(days=1)
        if end and not 2000 <= end.year <= 3000:
            raise ValueError
    except (ValueError, OverflowError):
        raise Refused(f"'{value}' is no date from 2000 to 2999; write for example 2027-03-31, or never") from None
    ad.change(db, entry.dn, accountExpires=ad_users.ticks(end.timestamp()) if end else 0)


def exists(db: Any, dn: str) -> bool:
    return bool(db.search(db.domain_dn(), expression=f"(distinguishedName={ad.quoted(dn)})", attrs=[]).count)


def move(db: Any, entry: Any, dn: str) -> None:
    if dn.lower() != str(entry.dn).lower() and exists(db, dn):
        raise Refused(f"the domain already has {dn}")
    if dn != str(entry.dn):
        db.rename(entry.dn, dn)


def set_unit(db: Any, entry: Any, value: str) -> None:
    names = [name.strip() for name in value.split("/") if name.strip()]
    parent = ",".join([*(f"OU={ad.escaped(name)}" for name in reversed(names)), *["CN=Users"] * (not names),
                       str(db.domain_dn())])
    if names and names[0].lower() == ad.UNIT.lower():
        raise Refused(f"the OU {ad.UNIT} is reserved for the guests' accounts")
    if not exists(db, parent):
        raise Refused(f"the domain has no OU '{value}'; add it to the controller's settings.units")
    move(db, entry, f"CN={ad.escaped(entry.dn.get_rdn_value())},{parent}")


FIELDS = {"given": set_name_part("givenName"), "surname": set_name_part("sn"), "mail": set_mail,
          "expires": set_expiry, "ou": set_unit}


def set_field(db: Any, guid: str, field: str, value: str) -> None:
    """An empty value clears it."""
    if entry := ad_users.with_id(db, guid):
        FIELDS[field](db, entry, value)


def renamed_values(entry: Any, name: str, retired: bool) -> tuple[str, dict]:
    """The DN and attributes. Those that do not derive from the account name stay, unless the user retires."""
    old, (user, _, suffix) = text(entry, "sAMAccountName").lower(), text(entry, "userPrincipalName").partition("@")
    values = {"sAMAccountName": name}
    values |= {"userPrincipalName": f"{name}@{suffix}"} if user.lower() == old or (retired and user) else {}
    values |= {"displayName": name} if text(entry, "displayName").lower() == old and not retired else {}
    follows = retired or entry.dn.get_rdn_value().lower() == old
    return f"CN={ad.escaped(name)},{entry.dn.parent()}" if follows else str(entry.dn), values


def check_name(db: Any, entry: Any, name: str, retired: bool = False) -> None:
    if text(entry, "isCriticalSystemObject") == "TRUE":
        raise Refused(f"{text(entry, 'sAMAccountName')} is a built-in account; use 'richtfest user disable'")
    dn, values = renamed_values(entry, name, retired)
    principal = values.get("userPrincipalName", f"{name}@{db.domain_dns_name()}")
    ad_users.refuse_former_login(db, name, principal, entry)
    terms = f"(|{ad_users.named(name)}(userPrincipalName={ad.quoted(principal)})(distinguishedName={ad.quoted(dn)}))"
    if any(other.dn != entry.dn for other in db.search(db.domain_dn(), expression=terms, attrs=[])):
        raise Refused(f"the domain already has an account or group '{name}'")


def rename(db: Any, entry: Any, name: str, retired: bool = False) -> None:
    check_name(db, entry, name, retired)
    dn, values = renamed_values(entry, name, retired)
    ad.change(db, entry.dn, **values)
    move(db, entry, dn)

# SPDX-License-Identifier: GPL-3.0-or-later
"""What a restore undoes in the domain: RIDs that were issued, and accounts that were disabled or deleted."""
import calendar
import json
import sys
import time
from typing import Any

sys.path.insert(0, "/usr/lib/richtfest")
import ad
import guest

WARNING = ad.STATE + "/restored.json"  # {at, revived: RIDs, or null if unknown}
WARNING_SECONDS = 7 * 86400
# More than a small company issues between two backups. Microsoft's 100,000 would push new users beyond SSSD's first
# ID range at the second restore.
MARGIN = 5000
ENABLED = "(&(objectCategory=person)(objectClass=user)(!(userAccountControl:1.2.840.113556.1.4.803:=2)))"
NAMES_SHOWN = 4


def entry(db: Any, dn: object, *attributes: str) -> Any:
    import ldb
    return db.search(str(dn), scope=ldb.SCOPE_BASE, attrs=list(attributes))[0]


def rid_manager(db: Any) -> Any:
    dn = entry(db, db.domain_dn(), "rIDManagerReference")["rIDManagerReference"][0]
    return entry(db, dn, "rIDAvailablePool", "fSMORoleOwner")


def bounds(pool: Any) -> tuple[int, int]:
    """A pool holds its first RID in the low and its last in the high 32 bits."""
    last, first = divmod(int(str(pool[0])), 1 << 32)
    return first, last


def skip_issued_rids(db: Any, issued: int) -> None:
    """Uses up this controller's pools, so that Samba takes a new one, and raises the domain's if it is managed here."""
    import ldb
    manager = rid_manager(db)
    if ldb.Dn(db, str(manager["fSMORoleOwner"][0])) == ldb.Dn(db, str(db.get_dsServiceName())):
        first, last = bounds(manager["rIDAvailablePool"])
        ad.change(db, manager.dn, rIDAvailablePool=last << 32 | max(first, issued) + MARGIN)
    computer = entry(db, db.get_serverName(), "serverReference")["serverReference"][0]
    own = entry(db, entry(db, computer, "rIDSetReferences")["rIDSetReferences"][0], "rIDAllocationPool")
    pool = own["rIDAllocationPool"]
    ad.change(db, own.dn, rIDPreviousAllocationPool=str(pool[0]), rIDNextRID=bounds(pool)[1])


def enabled_users(db: Any) -> dict[int, Any]:
    """By RID."""
    found = db.search(db.domain_dn(), expression=ENABLED, attrs=["objectSid", "sAMAccountName", "whenChanged"])
    return {int.from_bytes(bytes(user["objectSid"][0])[-4:], "little"): user for user in found}


def changed_at(user: Any) -> int:
    return calendar.timegm(time.strptime(str(user["whenChanged"][0]), "%Y%m%d%H%M%S.0Z"))


def after_restore(db: Any, remembered: dict | None) -> None:
    """`remembered` is the last result of remember() before the restore, if the node still has it."""
    if remembered and remembered.get("domain") != str(db.get_domain_sid()):
        remembered = None
    db.transaction_start()
    try:
        skip_issued_rids(db, remembered["issued"] if remembered else 0)
    except BaseException:
        db.transaction_cancel()
        raise
    db.transaction_commit()
    revived = None
    if remembered:  # it says nothing about accounts that changed after it was recorded
        revived = [rid for rid, user in enabled_users(db).items()
                   if rid not in remembered["enabled"] and changed_at(user) <= remembered["at"]]
    guest.put(WARNING, json.dumps({"at": int(time.time()), "revived": revived}) + "\n", 0o600)


def revived_rids() -> list[int] | None:
    state = json.loads(guest.get(WARNING) or "{}")
    return state["revived"] if state and time.time() < state["at"] + WARNING_SECONDS else []


def remember(db: Any) -> dict:
    """Holds no names, because the node keeps it outside its encrypted volume."""
    return {"domain": str(db.get_domain_sid()), "at": int(time.time()),
            "issued": bounds(rid_manager(db)["rIDAvailablePool"])[0],
            "enabled": sorted(set(enabled_users(db)) - set(revived_rids() or []))}


def warning(db: Any) -> str | None:
    revived = revived_rids()
    if revived is None:
        return f"accounts that were disabled or deleted since can log in again; check them, then delete {WARNING}"
    names = sorted(str(user["sAMAccountName"][0]) for rid, user in enabled_users(db).items() if rid in revived)
    if not names:
        return None
    shown = ", ".join(names[:NAMES_SHOWN]) + (" and others" if names[NAMES_SHOWN:] else "")
    return f"{shown} had been disabled or deleted and can log in again; run 'richtfest user disable NAME'"

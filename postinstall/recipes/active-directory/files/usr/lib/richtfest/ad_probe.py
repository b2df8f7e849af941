# SPDX-License-Identifier: GPL-3.0-or-later
"""A member's own probe accounts."""
from typing import Any

import ad
import guest


def account(db: Any, name: str, password: str, description: str, groups: list[str]) -> None:
    found = ad.find(db, name, ["employeeType", "memberOf"])
    if found is not None and str(found.get("employeeType", "")) != guest.PROBE_TYPE:
        raise ad.OtherKind(f"cannot create the probe account {name}: {found.dn} has that name; rename that account")
    ad.change(db, ad.internal_account(db, name, password, description), employeeType=guest.PROBE_TYPE)
    for dn in found.get("memberOf", []) if found is not None else []:
        group = str(db.search(str(dn), attrs=["sAMAccountName"])[0]["sAMAccountName"][0])
        if group.lower() not in map(str.lower, groups):
            db.add_remove_group_members(group, [name], add_members_operation=False)
    ad.join_groups(db, name, groups)


def create(db: Any, member: str, password: str, groups: list[str]) -> None:
    """One account is in exactly these groups. The other is in none, and must be refused where a group is required."""
    user, stranger = guest.own_probe_accounts(member)
    account(db, user, password, f"tests logins to {member}", groups)
    account(db, stranger, password, f"tests that {member} refuses users outside its group", [])

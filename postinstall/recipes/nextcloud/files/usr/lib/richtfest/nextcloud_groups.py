# SPDX-License-Identifier: GPL-3.0-or-later
"""The domain's groups in Nextcloud, where a group keeps its first name as its ID."""
import json
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import guest
import login_filter
import nextcloud
import profile_groups
from directory_users import Group

FILTERS = ("s01ldap_userlist_filter", "s01ldap_login_filter")


def follow(g: dict, groups: dict[str, Group]) -> dict[str, str]:
    """Returns Nextcloud's IDs for the group names in the profile."""
    names, dns = profile_groups.used_by(g), {group.sid: group.dn for group in groups.values()}
    request = {"action": "followGroups", "groups": {group.id: group.dn for group in groups.values()},
               "named": ["Domain Users", *names], "wanted": [dns.get(profile_groups.sid(name)) for name in names]}
    found = json.loads(nextcloud.php_script("nextcloud-account.php", json.dumps(request)))
    return {name: gid for name, gid in zip(names, found, strict=True) if gid}


def renew_filters(members: str) -> None:
    """Also in the record, or the next configuration would overwrite an admin's edits."""
    written = json.loads(guest.get(nextcloud.WRITTEN) or "{}")
    before = written.get("user_ldap", {})
    after = before | {name: login_filter.renewed(before[name], members) for name in FILTERS if name in before}
    if after != before:
        present = {name: nextcloud.occ("config:app:get", "user_ldap", name, check=False)[1].strip() for name in FILTERS}
        nextcloud.import_config({}, {"user_ldap": {name: login_filter.renewed(text or after[name], members)
                                                   for name, text in present.items()}})
        guest.put(nextcloud.WRITTEN, json.dumps(written | {"user_ldap": after}), 0o600)

# SPDX-License-Identifier: GPL-3.0-or-later
"""The domain's network drives as Nextcloud's external storage. Samba checks each user's own login."""
import json
import os
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import guest
from nextcloud import occ, occ_json

MOUNTS = "/var/lib/richtfest/nextcloud-drives.json"  # those that this module has created
LIBRARY = "/etc/php/8.4/mods-available/smbclient.ini"
MARK = "richtfest"  # an option of ours; the admin's own mounts lack it


def wanted(g: dict) -> list[dict]:
    """Sharing is off, because a recipient would act with the owner's rights."""
    drives = g.get("drives", []) if g["settings"].get("drives") else []
    names = [drive["share"].lower() for drive in drives]
    return [{"mount_point": f"/{drive['share']}" + f" ({drive['server'].split('.')[0]})" * (
                 names.count(drive["share"].lower()) > 1),
             "storage": "\\OCA\\Files_External\\Lib\\Storage\\SMB", "authentication_type": "password::logincredentials",
             "configuration": {"host": drive["server"], "share": drive["share"], "root": "",
                               "domain": g["directory"]["domain"], "show_hidden": False, "case_sensitive": False},
             "options": {"enable_sharing": False, "filesystem_check_changes": 1, "previews": False, MARK: True},
             "applicable_users": [], "applicable_groups": drive.get("groups", ["Domain Users"])} for drive in drives]


def configure(g: dict) -> None:
    mounts = wanted(g)
    if mounts == json.loads(guest.get(MOUNTS) or "[]"):
        return
    guest.put(MOUNTS, "null")
    occ("app:enable", "files_external")
    for mount in occ_json("files_external:list") or []:
        if (mount.get("options") or {}).get(MARK):
            occ("files_external:delete", "--yes", str(mount["mount_id"]))
    if mounts:
        occ("files_external:import", "-", input=json.dumps(mounts))
    guest.put(MOUNTS, json.dumps(mounts))
    if text := problem():
        guest.note(text)


def problem() -> str | None:
    g = guest.public()
    if g.get("drives") and g["settings"].get("drives") and not os.path.exists(LIBRARY):
        return ("network drives need a package that the nightly update installs; to get it now, run "
                f"'richtfest guest upgrade {g['name']}'")
    return None

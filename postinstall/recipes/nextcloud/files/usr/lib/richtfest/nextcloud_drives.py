# SPDX-License-Identifier: GPL-3.0-or-later
"""The domain's network drives as Nextcloud's external storage. Samba checks each user's own login."""
import contextlib
import glob
import json
import os
import sys
import time

sys.path.insert(0, "/usr/lib/richtfest")
import guest
import nextcloud_apps
from nextcloud import DRIVES_APP, TREE, occ, occ_json

MOUNTS = "/var/lib/richtfest/nextcloud-drives.json"  # those that this module has created
LIBRARY = "/etc/php/8.4/mods-available/smbclient.ini"
MARK = "richtfest"  # an option of ours; the admin's own mounts lack it
SOURCES = {"lib/Drive.php": "nextcloud-drive.php", "lib/AppInfo/Application.php": "nextcloud-drives-app.php",
           "lib/Overwrite.php": "nextcloud-drive-overwrite.php", "lib/Transfers.php": "nextcloud-drive-transfers.php"}
RESCUE = "/srv/nextcloud/data/.richtfest-rescue"  # see nextcloud-drive-overwrite.php
LONGEST_REQUEST = 3600


def wanted(g: dict, ids: dict[str, str]) -> list[dict]:
    """Sharing is off, because a recipient would act with the owner's rights."""
    drives = g.get("drives", []) if g["settings"].get("drives") else []
    # Under the share's bare name, the mount would hide a team folder or an own folder.
    return [{"mount_point": f"/{drive['share']} ({drive['server'].split('.')[0]})",
             "storage": "\\OCA\\RichtfestDrives\\Drive", "authentication_type": "password::logincredentials",
             "configuration": {"host": drive["server"], "share": drive["share"], "root": "",
                               "login_ldap_attr": "sAMAccountName",  # Samba knows no email addresses
                               "domain": g["directory"]["domain"], "show_hidden": True, "case_sensitive": False},
             "options": {"enable_sharing": False, "filesystem_check_changes": 1, "previews": False, MARK: True},
             "applicable_users": [],
             "applicable_groups": sorted({ids.get(name, name) for name in drive.get("groups", ["Domain Users"])})}
            for drive in drives]


def configure(g: dict, ids: dict[str, str]) -> None:
    """`ids` has Nextcloud's IDs for the group names."""
    mounts = wanted(g, ids)
    if mounts or os.path.isdir(f"{TREE}/apps/{DRIVES_APP}"):
        nextcloud_apps.install(DRIVES_APP, "Shows the file server's shares", SOURCES, "<filesystem/>")
    if mounts == json.loads(guest.get(MOUNTS) or "[]"):
        return
    guest.put(MOUNTS, "null")
    occ("app:enable", "files_external", *[DRIVES_APP] * bool(mounts))
    for mount in occ_json("files_external:list") or []:
        if (mount.get("options") or {}).get(MARK):
            occ("files_external:delete", "--yes", str(mount["mount_id"]))
    if mounts:
        occ("files_external:import", "-", input=json.dumps(mounts))
    guest.put(MOUNTS, json.dumps(mounts))
    if text := problem():
        guest.note(text)


def rescue_problem() -> str | None:
    for path in glob.glob(f"{RESCUE}/*/content"):
        with contextlib.suppress(FileNotFoundError):  # its upload has just finished
            if time.time() - os.path.getmtime(path) > LONGEST_REQUEST:
                return (f"a failed upload may have damaged a file on a drive; restore it from {os.path.dirname(path)} "
                        "in the guest, then delete that folder")
    return None


def problem() -> str | None:
    g = guest.public()
    if g.get("drives") and g["settings"].get("drives") and not os.path.exists(LIBRARY):
        return ("network drives need a package that the nightly update installs; to get it now, run "
                f"'richtfest guest upgrade {g['name']}'")
    return rescue_problem()

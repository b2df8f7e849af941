# SPDX-License-Identifier: GPL-3.0-or-later
"""Which groups matter to a share. A Kerberos ticket keeps a group that its user has left, so smb-admit refuses it for
the shares whose settings or ACLs name that group.

Each share has a file with the GIDs that its ACLs have ever named. Until the share is scanned, every group counts."""
import glob
import sys
from collections.abc import Iterable

sys.path.insert(0, "/usr/lib/richtfest")
import acl_rules
import guest
import shares
import smb_sessions
from people import Person

LEFT = "/var/lib/samba/richtfest-left"  # a file for each UID, with the GIDs that the user has left
SCANNED = "scanned"  # a line among the GIDs


def lines(path: str) -> set[str]:
    return set((guest.get(path) or "").split())


def store(path: str, words: set[str]) -> None:
    guest.put(path, "".join(f"{word}\n" for word in sorted(words)))


def add(folder: str, words: set[str]) -> None:
    with smb_sessions.locked():
        if not (new := words - (known := lines(path := shares.named_groups_file(folder)))):
            return
        # Whoever has connected since leaving one of these groups was admitted with it.
        uids = [int(name) for name in glob.glob("*[0-9]", root_dir=LEFT)
                if SCANNED in known and lines(f"{LEFT}/{name}") & new]
        smb_sessions.schedule(uids)
        store(path, known | new)
    if uids:
        smb_sessions.disconnect_pending()


def note(folder: str, sids: Iterable[str]) -> None:
    """Records SIDs that an ACL in the share with that folder names."""
    domain_admins = f"{guest.get(shares.DOMAIN_SID)}-{shares.DOMAIN_ADMINS}"  # a member of the local Administrators
    named = {domain_admins if sid == acl_rules.ADMINISTRATORS else sid for sid in sids}
    add(folder, set(map(str, shares.unix_ids(named))))


def note_scanned(folder: str) -> None:
    """After note() was called for all ACLs of the share."""
    add(folder, {SCANNED})


def matter_to(g: dict, share: dict, gids: set[str]) -> bool:
    """As smb-admit decides it."""
    in_settings, in_acls = shares.deciding_gids(g, share), lines(shares.named_groups_file(shares.folder(share)))
    return in_settings is None or SCANNED not in in_acls or bool(gids & {*in_acls, *map(str, in_settings)})


def note_left(person: Person) -> None:
    """Schedules the user's disconnection after leaving another group that matters to a share."""
    uid, gids = shares.unix_id(person.sid), set(map(str, shares.unix_ids(person.left)))
    with smb_sessions.locked():
        new, g = gids - lines(path := f"{LEFT}/{uid}"), guest.public()
        if new and (shares.has_local_access_rules() or
                    any(matter_to(g, share, new) for share in g["settings"].get("shares", []))):
            smb_sessions.schedule([uid])
        store(path, gids)

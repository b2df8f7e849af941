# SPDX-License-Identifier: GPL-3.0-or-later
"""A share's recycle bin has a private folder for each user, named as the user has logged in."""
import json
import os
import stat
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import guest
import homes
import share_acl
import shares
import subvolumes

HOLDERS = "/var/lib/richtfest/recycle-bins.json"  # {NAME: UID}, as last arranged
MODE = 0o1777  # Samba creates a user's folder as that user; the Windows ACL keeps clients from doing so


def create(share: dict) -> None:
    """The common bin of release 0.2.0 becomes a folder for the admins, and expires as before. If an admin has
    removed the bin, Samba has created it again for the next user."""
    path, earlier = f"{shares.folder(share)}/{shares.BIN}", f"{shares.folder(share)}/.{shares.BIN} (earlier)"
    if os.path.lexists(path) and os.lstat(path).st_mode != stat.S_IFDIR | MODE:
        os.rename(path, earlier)
    guest.directory(path, MODE)
    if homes.owner(path):
        os.chown(path, 0, 0)
    if os.path.lexists(earlier):
        os.chown(earlier, 0, 0, follow_symlinks=False)
        os.chmod(earlier, 0o700)
        os.rename(earlier, homes.unused(f"{path}/(earlier)"))
    share_acl.make_read_only(path)


def arrange_bin(path: str, names: dict[int, str], before: dict[str, int]) -> None:
    holders = {name: uid for uid, name in names.items()}
    for entry in list(os.scandir(path)):
        holder, last = holders.get(entry.name), before.get(entry.name)
        if not holder and last not in names:
            continue
        if entry.is_dir(follow_symlinks=False) and entry.stat().st_mode & 0o077:  # an admin has created it
            os.chmod(entry.path, 0o700)
            if share_acl.STORED in os.listxattr(entry.path):
                os.removexattr(entry.path, share_acl.STORED)
        # An admin acts as root, but may neither stay one nor keep the name.
        uid = entry.stat(follow_symlinks=False).st_uid or last or holder
        guest.run("find", entry.path, "-type", "d", "-uid", "0", "-execdir", "chown", "--no-dereference", f"+{uid}",
                  "{}", "+")
        if holder and uid != holder:
            os.rename(entry.path, homes.unused(f"{entry.path} (former)"))
    for entry in list(os.scandir(path)):
        name = names.get(entry.stat(follow_symlinks=False).st_uid)
        if name and not os.path.lexists(f"{path}/{name}"):
            os.rename(entry.path, f"{path}/{name}")


def losing_their_names(names: dict[int, str]) -> set[int]:
    """The UIDs whose folders arrange() would rename."""
    wanted = {homes.samba_name(name): uid for uid, name in names.items()}
    return {uid for name, uid in json.loads(guest.get(HOLDERS) or "{}").items()
            if (uid in names or name in wanted) and wanted.get(name) != uid}


def arrange(names: dict[int, str]) -> None:
    """Samba deletes a file for good if its user cannot write to the folder with that name."""
    names = {uid: homes.samba_name(name) for uid, name in names.items()}
    with homes.locked():
        before = json.loads(guest.get(HOLDERS) or "{}")
        for share in guest.public()["settings"].get("shares", []):
            if os.path.isdir(path := f"{shares.folder(share)}/{shares.BIN}"):
                subvolumes.despite_quota(shares.folder(share), share.get("quota_gb"), arrange_bin, path, names, before)
        others = {name: uid for name, uid in before.items() if uid not in names}
        guest.put(HOLDERS, json.dumps(others | {name: uid for uid, name in names.items()}), 0o600)

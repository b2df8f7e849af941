# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks an import's target, and chooses its first folder."""
import os
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import guest
import import_acl
import import_source
import import_target
import profile_groups
import shares
from account_hook import Refused
from import_accounts import Accounts, User
from import_folder import Context, Task
from import_target import Drive, Target
from import_translation import Surroundings, parse

NAMES_SHOWN = 5


def user_of_home(context: Context, task: Task, name: str) -> tuple[User | None, bool]:
    """Also returns whether the map file names the folder. Otherwise its user must have been able to open it."""
    accounts = context.translator.accounts
    if name in accounts.table:
        accounts.used.add(name)
        return accounts.directory.by_sid.get(accounts.table[name]), True
    with context.source.open(task.old, True) as folder:
        old = parse(folder.descriptor())
    entries = import_acl.mapped(old, accounts)[0].entries
    namesakes = [one.new for sid in (old.owner, *(entry.sid for entry in old.entries))
                 if (one := accounts.known[sid]).is_user and one.name.lower().endswith(f"\\{name}")]
    user = accounts.directory.by_sid.get(namesakes[0]) if namesakes else accounts.directory.users.get(name)
    return user if user and import_acl.grants(entries, user.token, import_acl.READ_DATA) else None, False


def into_home(context: Context, task: Task) -> Task | None:
    """For each folder at the top of an old share of homes."""
    try:
        user, is_gift = user_of_home(context, task, task.shown.lower())
    except import_source.Error:  # the folder's own task lists it
        return None
    if not user:
        return None
    home = import_target.home(guest.public()["settings"], user, is_gift)
    return task._replace(path=home.root, target=home, around=Surroundings())


def choose_target(settings: dict, names: list[str], accounts: Accounts) -> tuple[Target, list[str]]:
    """Also returns the folders below it."""
    for share in settings.get("shares", []):
        if share["name"].lower() == names[0].lower():
            return import_target.drive(share), names[1:]
    if names[0].lower() != "home" or not settings.get("home"):
        drives = [*(share["name"] for share in settings.get("shares", [])), *["Home"] * bool(settings.get("home"))]
        raise Refused(f"{guest.public()['name']} has no drive '{names[0]}', only: {', '.join(drives) or 'none'}; add "
                      "it to settings.shares, or set settings.home")
    if not names[1:]:
        return import_target.unclaimed(settings), []
    if not (user := accounts.directory.users.get(names[1].lower())):
        raise Refused(f"the domain has no user '{names[1]}'; see 'richtfest user list'")
    return import_target.home(settings, user, True), names[2:]


def existing_spelling(target: Target, names: list[str]) -> str:
    """Only the last folder may be missing, because nobody has chosen the permissions of the others."""
    path = target.root
    for depth, name in enumerate(names, 1):
        present = os.listdir(path) if os.path.isdir(path) else []
        path = f"{path}/{next((one for one in present if one.lower() == name.lower()), name)}"
        if name.lower() == shares.BIN.lower() or (not os.path.isdir(path) and (
                depth < len(names) or os.path.lexists(path))):
            raise Refused(f"{'/'.join([target.title, *names[:depth]])} is not a folder to import into")
    return str(path)


def first_task(context: Context, old: list[str], names: list[str]) -> Task:
    """`old` are the folders in the old share, and `names` the drive and its folders."""
    target, folders = choose_target(guest.public()["settings"], names, context.translator.accounts)
    if target.has_acls and not shares.is_converted(target.root):
        raise Refused(f"{target.title} has no ACLs yet; run 'systemctl start richtfest-shares' in the guest")
    above = []
    for depth in range(len(old)) if context.translator.is_unix else []:
        with context.source.open("\\".join(old[:depth]), True) as folder:
            above.append(parse(folder.descriptor()))
    if is_all_homes := not target.has_acls and not names[1:]:
        folders = ["-".join([context.source.share, *old]).lower()]
    path = existing_spelling(target, folders)
    return Task("\\".join(old), "", path, target, context.translator.above(above, path, target),
                into_home if is_all_homes else None)


def share_acl_problem(descriptor: bytes, target: Drive, accounts: Accounts) -> str | None:
    """The old share's own ACL is not copied, because the drive's groups take its place."""
    entries, directory = import_acl.mapped(parse(descriptor), accounts)[0].entries, accounts.directory
    for verb, right, groups in (("open", import_acl.READ_DATA, shares.groups(target.share)),
                                ("write to", import_acl.WRITE_DATA, target.share.get("write", []))):
        admitted = set(map(profile_groups.sid, groups))
        names = sorted(user.name for user in directory.users.values() if user.token & admitted and
                       f"{directory.sid}-512" not in user.token and not import_acl.grants(entries, user.token, right))
        if names:
            more = f" and {len(names) - NAMES_SHOWN} others" * (len(names) > NAMES_SHOWN)
            return (f"{', '.join(names[:NAMES_SHOWN])}{more} may {verb} {target.title}, but the share permissions on "
                    "the old server do not allow that; change the drive's groups, or add --ignore-share-permissions")
    return None

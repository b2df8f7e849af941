# SPDX-License-Identifier: GPL-3.0-or-later
"""Checks an import's target, and chooses its first folder."""
import contextlib
import os
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import guest
import import_acl
import import_history
import import_source
import import_target
import member_accounts
import profile_groups
import shares
from account_hook import Refused
from import_accounts import Accounts, Directory, User, mapped_to
from import_metadata import STAMP, read_stamp
from import_target import Drive, Target
from import_task import Context, Task, joined
from import_translation import parse


def user_of_home(context: Context, old_path: str, name: str, tables: list[dict[str, str]]) -> tuple[User | None, bool]:
    """Also returns whether a map names the folder. Otherwise its user must have been able to open it. Only the maps
    that were given for the homes count: a successor on a drive is not meant to get the leaver's private files."""
    accounts = context.translator.accounts
    newest = [table for table in tables if any(key.rpartition("\\")[2] == name for key in table)][:1]
    if new := mapped_to(newest, [name]):
        accounts.used.add(name)
        return accounts.directory.by_sid.get(new), True
    with context.source.open(old_path, True) as folder:
        old = parse(folder.descriptor())
    entries = import_acl.mapped(old, accounts)[0].entries
    namesakes = [one.new if one.by_name else mapped_to(tables, accounts.keys(sid, one.name))
                 for sid in (old.owner, *(entry.sid for entry in old.entries))
                 if (one := accounts.known[sid]).is_user and one.name.lower().endswith(f"\\{name}")]
    user = accounts.directory.by_sid.get(namesakes[0]) if namesakes else accounts.directory.users.get(name)
    return user if user and import_acl.grants(entries, user.token, import_acl.READ_DATA) else None, False


def assign_homes(context: Context, old: str, tables: list[dict[str, str]]) -> dict[str, Target | str]:
    """A home takes one folder."""
    candidates: dict[User, dict[str, Target]] = {}
    for entry in (entry for entry in context.source.listing(old) if entry.is_folder):
        with contextlib.suppress(import_source.Error):  # the folder's own task lists it
            user, is_gift = user_of_home(context, joined(old, entry.name), entry.name.lower(), tables)
            if user:
                home = import_target.home(guest.public()["settings"], user, is_gift)
                candidates.setdefault(user, {})[entry.name] = home
    found: dict[str, Target | str] = {}
    retired = {person.sid for person in member_accounts.known_people().values() if person.retired}
    for user, folders in candidates.items():
        if user.sid in retired:
            found |= dict.fromkeys(folders, f"its user is retired as {user.name}")
            continue
        own = [name for name, home in folders.items() if len(folders) == 1 or name.lower() == user.name or
               read_stamp(home.root, context.origin(joined(old, name)))]
        found |= {name: home if own[:1] == [name] else f"one of several folders for {user.name} (import it to "
                  f"{home.title}/FOLDER)" for name, home in folders.items()}
    return found


def check_unused(path: str, origin: bytes, title: str) -> None:
    """The permissions of one old share would limit those of another."""
    if not os.path.isdir(path) or STAMP not in os.listxattr(path) or read_stamp(path, origin):
        return
    if set(os.listdir(path)) - {shares.BIN}:
        raise Refused(f"{title} holds an import from another source; use the same share name as then, or choose a "
                      "new folder, or empty it")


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


def first_task(context: Context, old: list[str], names: list[str], home_maps: list[dict[str, str]]) -> Task:
    """`old` are the folders in the old share, and `names` the drive and its folders."""
    target, folders = choose_target(guest.public()["settings"], names, context.translator.accounts)
    if target.has_acls and not shares.is_converted(target.root):
        raise Refused(f"{target.title} has no ACLs yet; run 'systemctl start richtfest-shares' in the guest")
    above, top = [], "\\".join(old)
    for depth in range(len(old)) if context.translator.is_unix else []:
        with context.source.open("\\".join(old[:depth]), True) as folder:
            above.append(parse(folder.descriptor()))
    if is_all_homes := not target.has_acls and not names[1:]:
        folders = ["-".join([context.source.share, *old]).lower()]
    path = existing_spelling(target, folders)
    if target.has_acls:
        check_unused(path, context.origin(top), "/".join([target.title, *folders]))
    return Task(top, "", path, target, context.translator.above(above, path, target),
                import_history.new_generation(), homes=assign_homes(context, top, home_maps) if is_all_homes else None)


def share_acl_problem(descriptor: bytes, target: Drive, accounts: Accounts) -> str | None:
    """The old share's own ACL is not copied, because the drive's groups take its place."""
    (acl, unmapped), directory = import_acl.mapped(parse(descriptor), accounts), accounts.directory
    for verb, right, groups in (("open", import_acl.READ_DATA, shares.groups(target.share)),
                                ("write to", import_acl.WRITE_DATA, target.share.get("write", []))):
        if sids := [sid for sid in members(groups, directory) - directory.members.get(f"{directory.sid}-512", set())
                    if not import_acl.grants(acl.entries, directory.by_sid[sid].token, right)]:
            remedy = "".join(f"{one.message}, so add it to --map; " for one in sorted(unmapped)[:1])
            return (f"{directory.list_of(sids)} may {verb} {target.title}, but the share permissions on the old server "
                    f"do not allow that; {remedy}{'or ' * bool(remedy)}change the drive's groups, or add "
                    "--ignore-share-permissions")
    return None


def members(groups: list[str], directory: Directory) -> set[str]:
    return set().union(*(directory.members.get(profile_groups.sid(name), ()) for name in groups))


def shut_out(allowed: set[str], target: Drive, directory: Directory) -> set[str]:
    """The users whom the imported ACLs name, also through a group, but the drive does not admit."""
    admins = directory.members.get(f"{directory.sid}-512", set()) | {f"{directory.sid}-500"}
    named = set().union(*(directory.members.get(sid, ()) for sid in allowed - directory.everybody))
    groups = shares.groups(target.share) + (guest.public()["settings"].get("admins") or [])
    return named - admins - members(groups, directory)

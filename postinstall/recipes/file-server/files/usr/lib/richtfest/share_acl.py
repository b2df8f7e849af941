# SPDX-License-Identifier: GPL-3.0-or-later
"""The Windows ACLs of shares ([MS-DTYP] 2.4.4), written as Samba's acl_xattr stores them.

Release 0.2.0 stored none on a share's root. Its files therefore have an explicit "Everyone: full control", which no
restriction of their folder removes."""
import contextlib
import functools
import importlib.util
import os
import stat
import sys
from collections.abc import Iterator
from typing import Any

sys.path.insert(0, "/usr/lib/richtfest")
import acl_rules
import guest
import member_accounts
import shares
from acl_rules import ADMINISTRATORS, CREATOR, EVERYONE, FILES, FOLDERS, FULL, MODIFY, READ, SYSTEM, Acl, Entry

STORED = "security.NTACL"
OWN_FORMAT = b"\1\0"  # begins an ACL that write() has stored; Samba uses later versions
PRESENT, AUTO_INHERITED, PROTECTED, SELF_RELATIVE = 0x4, 0x400, 0x1000, 0x8000
DEFAULT = Entry(EVERYONE, FULL)
ROOT = [Entry(EVERYONE, MODIFY, FILES | FOLDERS), Entry(CREATOR, FULL, FILES | FOLDERS | acl_rules.INHERIT_ONLY),
        Entry(ADMINISTRATORS, FULL, FILES | FOLDERS), Entry(SYSTEM, FULL, FILES | FOLDERS)]


def available() -> bool:
    """An older image gets python3-samba with the nightly update."""
    return importlib.util.find_spec("samba") is not None


def sid_of(number: int) -> str:
    return f"{guest.get(shares.DOMAIN_SID)}-{number - shares.LOWEST_UID}" if number >= shares.LOWEST_UID else (
        ADMINISTRATORS)


def from_descriptor(descriptor: Any, owner: str, group: str) -> Acl:
    """`owner` and `group` apply if the descriptor names none."""
    entries = [Entry(str(ace.trustee), ace.access_mask, ace.flags, ace.type)
               for ace in descriptor.dacl.aces] if descriptor.dacl else [DEFAULT]
    return Acl(str(descriptor.owner_sid or owner), str(descriptor.group_sid or group), entries,
               bool(descriptor.type & PROTECTED), bool(descriptor.type & AUTO_INHERITED))


@functools.lru_cache(maxsize=4096)
def decode(stored: bytes, uid: int, gid: int) -> Acl:
    from samba.dcerpc import xattr
    from samba.ndr import ndr_unpack
    blob = ndr_unpack(xattr.NTACL, stored)
    return from_descriptor(blob.info if blob.version == 1 else blob.info.sd, sid_of(uid), sid_of(gid))


def read(path: str) -> Acl:
    """Without a stored ACL, what Samba assumes."""
    status = os.lstat(path)
    if STORED not in os.listxattr(path, follow_symlinks=False):
        return Acl(sid_of(status.st_uid), sid_of(status.st_gid), [DEFAULT], False)
    return decode(os.getxattr(path, STORED, follow_symlinks=False), status.st_uid, status.st_gid)


def ace_of(entry: Entry) -> Any:
    from samba.dcerpc import security
    ace = security.ace()
    ace.trustee, ace.access_mask, ace.flags, ace.type = security.dom_sid(entry.sid), *entry[1:]
    return ace


def encode(acl: Acl) -> bytes:
    from samba.dcerpc import security, xattr
    from samba.ndr import ndr_pack
    descriptor, dacl, blob = security.descriptor(), security.acl(), xattr.NTACL()
    dacl.revision, dacl.num_aces, dacl.aces = 2, len(acl.entries), [ace_of(entry) for entry in acl.entries]
    descriptor.owner_sid, descriptor.group_sid = security.dom_sid(acl.owner), security.dom_sid(acl.group)
    descriptor.dacl = dacl
    descriptor.type = SELF_RELATIVE | PRESENT | AUTO_INHERITED * acl.auto_inherited | PROTECTED * acl.protected
    blob.version, blob.info = 1, descriptor
    return bytes(ndr_pack(blob))


def write(path: str, acl: Acl) -> None:
    os.setxattr(path, STORED, encode(acl), follow_symlinks=False)


def convert_one(path: str, parent: list[Entry], is_folder: bool, first: bool) -> None:
    """After the first conversion, only a file without an ACL is changed. An ACL that someone has closed or protected
    stays, as does one with nothing to inherit."""
    stored = STORED in os.listxattr(path, follow_symlinks=False)
    if stored and not first:
        return
    acl = read(path)
    from_parent, explicit = acl_rules.inherited(parent, acl, is_folder), acl_rules.split(acl)[0]
    entries = acl.entries
    if from_parent and DEFAULT in explicit and not acl.protected:
        entries = [entry for entry in explicit if entry not in (DEFAULT, Entry(SYSTEM, FULL))] + from_parent
    elif stored or not first:
        return
    write(path, acl._replace(entries=entries, auto_inherited=bool(from_parent)))


def keep_private(path: str) -> bool:
    """A folder from a recycle bin has lost its ACL and is closed only by its mode, so it must not inherit. Returns
    whether the ACL may decide from now on; not if an earlier run has let the folder inherit."""
    acl = read(path)
    if STORED in os.listxattr(path, follow_symlinks=False):
        return acl.protected or not os.getxattr(path, STORED, follow_symlinks=False).startswith(OWN_FORMAT)
    entries = [Entry(sid, FULL, FILES | FOLDERS) for sid in sorted({acl.owner, ADMINISTRATORS, SYSTEM})]
    write(path, acl._replace(entries=entries, protected=True))
    return True


@functools.lru_cache(maxsize=1)
def wider_groups(_stamp: int) -> acl_rules.Wider:
    """An imported share admits a group where others admit Everyone, and its restricted folders a part of that group."""
    tokens = [{one.sid, *one.groups} for one in member_accounts.known_people().values()
              if one.present and not one.internal]

    @functools.cache
    def wider(sid: str) -> set[str]:
        members = [token for token in tokens if sid in token]
        return set.intersection(*members) if members else set()

    return wider


def repaired(acl: Acl, parent: list[Entry], is_folder: bool) -> tuple[Acl, bool]:
    """The memberships are read only for an ACL that does not follow from its folder's."""
    if (result := acl_rules.repaired(acl, parent, is_folder)) != (acl, False) and os.path.exists(member_accounts.STATE):
        return acl_rules.repaired(acl, parent, is_folder, wider_groups(os.stat(member_accounts.STATE).st_mtime_ns))
    return result


def repair(path: str, parent: list[Entry], is_folder: bool) -> bool:
    """Returns whether it stays more open than its folder. A client may be changing both, so they are read again."""
    if repaired(acl := read(path), parent, is_folder) == (acl, False):
        return False
    better, exposed = repaired(acl, read(os.path.dirname(path)).entries, is_folder)
    if better != acl == read(path):
        write(path, better)
    return exposed


def adopt(path: str, parent: list[Entry], is_folder: bool, first: bool) -> bool:
    """Returns whether its ACL decides the access. The kernel checks the Unix mode as well, which clients cannot change.
    It is opened after the ACL is stored."""
    mode, needed = stat.S_IMODE(os.lstat(path).st_mode), 0o777 if is_folder else 0o666
    if is_folder and not mode & 0o077 and not keep_private(path):
        return False
    convert_one(path, parent, is_folder, first)
    if STORED not in os.listxattr(path, follow_symlinks=False):
        return False
    if mode & needed != needed:
        os.chmod(path, mode & 0o777 | needed)
    return True


def convert_root(root: str, first: bool) -> None:
    acl = read(root)
    if first and DEFAULT in acl.entries:
        kept = [entry for entry in acl.entries if entry != DEFAULT]
        write(root, Acl(ADMINISTRATORS, ADMINISTRATORS, kept + ROOT, True))
    elif not acl.auto_inherited:
        write(root, acl._replace(auto_inherited=True))


def convert(root: str, exposed: set[str]) -> None:
    """From the top, so that files created meanwhile inherit. Later runs serve files that were copied in on the server,
    and complete restrictions. Adds the paths that stay more open than their folders to `exposed`."""
    convert_root(root, first := not shares.is_converted(root))
    todo = [root]
    while todo:
        with contextlib.suppress(FileNotFoundError, NotADirectoryError):
            entries = read(path := todo.pop()).entries
            for child in [child for child in os.scandir(path) if child.path != f"{root}/{shares.BIN}"]:
                with contextlib.suppress(FileNotFoundError):
                    is_folder = child.is_dir(follow_symlinks=False)
                    if (is_folder or child.is_file(follow_symlinks=False)) and adopt(child.path, entries, is_folder,
                                                                                     first):
                        exposed.update([child.path] * repair(child.path, entries, is_folder))
                        todo += [child.path] * is_folder
    if first:
        os.setxattr(root, shares.CONVERTED, b"")


def is_plain(path: str) -> bool:
    """Whether it is a file or a folder."""
    return not os.path.islink(path) and (os.path.isfile(path) or os.path.isdir(path))


def walk(root: str, start: str) -> Iterator[str]:
    """`start` and its contents, each folder first, without the recycle bin. The paths continue `root`."""
    yield start
    todo = [start]
    while todo:
        with contextlib.suppress(FileNotFoundError, NotADirectoryError):
            for child in list(os.scandir(root + (folder := todo.pop()))):
                path, is_folder = f"{folder}/{child.name}", child.is_dir(follow_symlinks=False)
                if path != f"/{shares.BIN}" and (is_folder or child.is_file(follow_symlinks=False)):
                    yield path
                    todo += [path] * is_folder


def make_read_only(path: str) -> None:
    """Unchanged if it is right, or the share would get a new version every hour."""
    if available() and read(path) != (acl := Acl(ADMINISTRATORS, ADMINISTRATORS, [Entry(EVERYONE, READ)], True)):
        write(path, acl)

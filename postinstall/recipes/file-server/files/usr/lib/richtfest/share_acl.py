# SPDX-License-Identifier: GPL-3.0-or-later
"""The Windows ACLs of shares ([MS-DTYP] 2.4.4, 2.5.3.4), written as Samba's acl_xattr stores them.

Release 0.2.0 stored none on a share's root. Its files therefore have an explicit "Everyone: full control", which no
restriction of their folder removes."""
import contextlib
import importlib.util
import os
import stat
import sys
from typing import Any, NamedTuple

sys.path.insert(0, "/usr/lib/richtfest")
import guest
import shares

STORED = "security.NTACL"
OWN_FORMAT = b"\1\0"  # begins an ACL that write() has stored; Samba uses later versions
FILES, FOLDERS, NO_PROPAGATE, INHERIT_ONLY, INHERITED = 0x1, 0x2, 0x4, 0x8, 0x10
PRESENT, AUTO_INHERITED, PROTECTED, SELF_RELATIVE = 0x4, 0x400, 0x1000, 0x8000
FULL, MODIFY, READ = 0x1F01FF, 0x1301BF, 0x1200A9
EVERYONE, CREATOR, SYSTEM, ADMINISTRATORS = "S-1-1-0", "S-1-3-0", "S-1-5-18", "S-1-5-32-544"


class Entry(NamedTuple):
    sid: str
    mask: int
    flags: int = 0
    kind: int = 0  # allow


class Acl(NamedTuple):
    owner: str
    group: str
    entries: list[Entry]
    protected: bool


DEFAULT = Entry(EVERYONE, FULL)
ROOT = [Entry(EVERYONE, MODIFY, FILES | FOLDERS), Entry(CREATOR, FULL, FILES | FOLDERS | INHERIT_ONLY),
        Entry(ADMINISTRATORS, FULL, FILES | FOLDERS), Entry(SYSTEM, FULL, FILES | FOLDERS)]


def available() -> bool:
    """An older image gets python3-samba with the nightly update."""
    return importlib.util.find_spec("samba") is not None


def sid_of(number: int) -> str:
    return f"{guest.get(shares.DOMAIN_SID)}-{number - shares.LOWEST_UID}" if number >= shares.LOWEST_UID else (
        ADMINISTRATORS)


def read(path: str) -> Acl:
    """Without a stored ACL, what Samba assumes."""
    from samba.dcerpc import xattr
    from samba.ndr import ndr_unpack
    status = os.lstat(path)
    if STORED not in os.listxattr(path, follow_symlinks=False):
        return Acl(sid_of(status.st_uid), sid_of(status.st_gid), [DEFAULT], False)
    blob = ndr_unpack(xattr.NTACL, os.getxattr(path, STORED, follow_symlinks=False))
    descriptor = blob.info if blob.version == 1 else blob.info.sd
    entries = [Entry(str(ace.trustee), ace.access_mask, ace.flags, ace.type)
               for ace in descriptor.dacl.aces] if descriptor.dacl else [DEFAULT]
    return Acl(str(descriptor.owner_sid or sid_of(status.st_uid)), str(descriptor.group_sid or sid_of(status.st_gid)),
               entries, bool(descriptor.type & PROTECTED))


def ace_of(entry: Entry) -> Any:
    from samba.dcerpc import security
    ace = security.ace()
    ace.trustee, ace.access_mask, ace.flags, ace.type = security.dom_sid(entry.sid), *entry[1:]
    return ace


def write(path: str, acl: Acl) -> None:
    from samba.dcerpc import security, xattr
    from samba.ndr import ndr_pack
    descriptor, dacl, blob = security.descriptor(), security.acl(), xattr.NTACL()
    dacl.revision, dacl.num_aces, dacl.aces = 2, len(acl.entries), [ace_of(entry) for entry in acl.entries]
    descriptor.owner_sid, descriptor.group_sid = security.dom_sid(acl.owner), security.dom_sid(acl.group)
    descriptor.dacl, descriptor.type = dacl, SELF_RELATIVE | PRESENT | AUTO_INHERITED | PROTECTED * acl.protected
    blob.version, blob.info = 1, descriptor
    os.setxattr(path, STORED, ndr_pack(blob), follow_symlinks=False)


def inherited(parent: list[Entry], owner: str, is_folder: bool) -> list[Entry]:
    found = []
    for entry in parent:
        applies = entry.flags & (FOLDERS if is_folder else FILES)
        onward = entry.flags & (FILES | FOLDERS) if is_folder and not entry.flags & NO_PROPAGATE else 0
        if applies and entry.sid != CREATOR:
            found.append(entry._replace(flags=INHERITED | onward))
            continue
        found += [entry._replace(sid=owner, flags=INHERITED)] * bool(applies)
        found += [entry._replace(flags=INHERITED | INHERIT_ONLY | onward)] * bool(onward)
    return found


def convert_one(path: str, parent: list[Entry], is_folder: bool, first: bool) -> list[Entry]:
    """Returns a folder's entries. After the first conversion, only a file without an ACL is changed. An ACL that
    someone has closed or protected stays, as does one with nothing to inherit."""
    stored = STORED in os.listxattr(path, follow_symlinks=False)
    if stored and not first:
        return read(path).entries if is_folder else []
    acl = read(path)
    from_parent = inherited(parent, acl.owner, is_folder)
    explicit = [entry for entry in acl.entries if not entry.flags & INHERITED]
    entries = acl.entries
    if from_parent and DEFAULT in explicit and not acl.protected:
        entries = [entry for entry in explicit if entry not in (DEFAULT, Entry(SYSTEM, FULL))] + from_parent
    elif stored or not first:
        return entries
    write(path, acl._replace(entries=entries))
    return entries


def keep_private(path: str) -> bool:
    """A folder from a recycle bin has lost its ACL and is closed only by its mode, so it must not inherit. Returns
    whether the ACL may decide from now on; not if an earlier run has let the folder inherit."""
    acl = read(path)
    if STORED in os.listxattr(path, follow_symlinks=False):
        return acl.protected or not os.getxattr(path, STORED, follow_symlinks=False).startswith(OWN_FORMAT)
    entries = [Entry(sid, FULL, FILES | FOLDERS) for sid in sorted({acl.owner, ADMINISTRATORS, SYSTEM})]
    write(path, acl._replace(entries=entries, protected=True))
    return True


def adopt(path: str, parent: list[Entry], is_folder: bool, first: bool) -> list[Entry]:
    """The kernel checks the Unix mode as well, which clients cannot change. It is opened after the ACL is stored."""
    mode, needed = stat.S_IMODE(os.lstat(path).st_mode), 0o777 if is_folder else 0o666
    if is_folder and not mode & 0o077 and not keep_private(path):
        return []
    entries = convert_one(path, parent, is_folder, first)
    if mode & needed != needed and STORED in os.listxattr(path, follow_symlinks=False):
        os.chmod(path, mode & 0o777 | needed)
    return entries


def convert(root: str) -> None:
    """From the top, so that files created meanwhile inherit. Later runs serve files that were copied in on the
    server."""
    acl, first = read(root), not shares.is_converted(root)
    if first:
        kept = [entry for entry in acl.entries if entry != DEFAULT]
        acl = Acl(ADMINISTRATORS, ADMINISTRATORS, kept + ROOT, True) if DEFAULT in acl.entries else acl
        write(root, acl)
    todo = [(root, acl.entries)]
    while todo:
        path, entries = todo.pop()
        with contextlib.suppress(FileNotFoundError, NotADirectoryError):
            for child in [child for child in os.scandir(path) if child.path != f"{root}/{shares.BIN}"]:
                with contextlib.suppress(FileNotFoundError):
                    if child.is_dir(follow_symlinks=False):
                        todo.append((child.path, adopt(child.path, entries, True, first)))
                    elif child.is_file(follow_symlinks=False):
                        adopt(child.path, entries, False, first)
    if first:
        os.setxattr(root, shares.CONVERTED, b"")


def make_read_only(path: str) -> None:
    """Unchanged if it is right, or the share would get a new version every hour."""
    if available() and read(path) != (acl := Acl(ADMINISTRATORS, ADMINISTRATORS, [Entry(EVERYONE, READ)], True)):
        write(path, acl)

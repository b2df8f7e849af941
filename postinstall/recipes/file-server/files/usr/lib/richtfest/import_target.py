# SPDX-License-Identifier: GPL-3.0-or-later
"""Where imported files go: a drive, whose files have ACLs, or a private folder, whose files have one owner."""
import contextlib
import dataclasses
import os
import stat
import sys
from typing import NamedTuple

sys.path.insert(0, "/usr/lib/richtfest")
import acl_rules
import guest
import import_acl
import recycle_bins
import share_acl
import share_homes
import shares
from acl_rules import Acl
from homes import samba_name
from import_accounts import Directory, User
from import_metadata import STAMP, digest, read_stamp
from import_report import Finding, closed, lost

DOMAIN_USERS = shares.LOWEST_UID + shares.DOMAIN_USERS
REMOVED = "(deleted on the old server)"


class Permissions(NamedTuple):
    uid: int
    mode: int
    stored: bytes  # the ACL as Samba stores it; empty in a private folder
    digest: bytes

    @classmethod
    def of(cls, uid: int, mode: int, stored: bytes = b"") -> "Permissions":
        return cls(uid, mode, stored, digest(stored or str(uid).encode()))

    def apply(self, file: int | str) -> None:
        """The mode comes last, because it opens the file to those whom the ACL admits."""
        if self.stored:
            os.setxattr(file, share_acl.STORED, self.stored)
        os.chown(file, self.uid, DOMAIN_USERS * bool(self.uid))
        os.chmod(file, self.mode)


def present(path: str) -> Permissions:
    status, stored = os.lstat(path), b""
    with contextlib.suppress(OSError):
        stored = os.getxattr(path, share_acl.STORED)
    return Permissions.of(status.st_uid, stat.S_IMODE(status.st_mode), stored)


@dataclasses.dataclass(frozen=True)
class Target:
    root: str
    title: str  # as the command names it
    quota_gb: float | None
    has_acls = False

    def prepare(self) -> None:
        """Creates `root`."""

    def permissions(self, acl: Acl, is_folder: bool, directory: Directory) -> tuple[Permissions, set[Finding]]:
        raise NotImplementedError

    def has_default_permissions(self, folder: str) -> bool:
        """Whether nobody has chosen those of a folder that the import has not created."""
        return False

    @property
    def uid(self) -> int:
        return 0

    def bin_for(self, folder: str) -> str:
        """Creates the place for those files of `folder` that were deleted on the old server."""
        path = self.root
        for name in f"{shares.BIN}/{REMOVED}{folder.removeprefix(self.root)}".split("/"):
            with contextlib.suppress(FileExistsError):
                os.mkdir(path := f"{path}/{name}", 0o700)
                os.chown(path, self.uid, DOMAIN_USERS * bool(self.uid))
        return path


@dataclasses.dataclass(frozen=True)
class Drive(Target):
    share: dict = dataclasses.field(compare=False)
    has_acls = True

    def permissions(self, acl: Acl, is_folder: bool, directory: Directory) -> tuple[Permissions, set[Finding]]:
        uid = shares.LOWEST_UID + int(acl.owner.rpartition("-")[2]) if acl.owner in directory.by_sid else 0
        return Permissions.of(uid, 0o777 if is_folder else 0o666, share_acl.encode(acl)), set()

    def has_default_permissions(self, folder: str) -> bool:
        """The files that a folder already has would lose the rights that its new ACL lacks."""
        if set(os.listdir(folder)) - {shares.BIN}:
            return False
        acl = share_acl.read(folder)
        if folder == self.root or STAMP in os.listxattr(folder):  # the latter is another import's
            return bool(STAMP in os.listxattr(folder) or acl.entries == share_acl.ROOT)
        # An interrupted run leaves a folder without an ACL, which the hourly run makes private.
        return not present(folder).stored or not acl_rules.for_users(acl_rules.split(acl)[0])

    def bin_for(self, folder: str) -> str:
        """Also with `recycle_days: 0`."""
        if not os.path.isdir(f"{self.root}/{shares.BIN}"):
            recycle_bins.create(self.share)
        return super().bin_for(folder)


@dataclasses.dataclass(frozen=True)
class Private(Target):
    """Without a user, only root has access."""

    user: User | None = None
    is_gift: bool = False  # the admin has chosen the user, whatever the old ACLs say

    @property
    def uid(self) -> int:
        return shares.LOWEST_UID + int(self.user.sid.rpartition("-")[2]) if self.user else 0

    def prepare(self) -> None:
        if self.user:
            share_homes.of_guest().claim(samba_name(self.user.name), self.uid, DOMAIN_USERS)
        else:
            os.makedirs(self.root, 0o700, exist_ok=True)

    def permissions(self, acl: Acl, is_folder: bool, directory: Directory) -> tuple[Permissions, set[Finding]]:
        mode, user = 0o700 if is_folder else 0o600, self.user
        if user and not self.is_gift and not import_acl.grants(acl.entries, user.token, import_acl.READ_DATA):
            return Permissions.of(0, mode), {closed("the home's user could not open it; only root in the guest can")}
        admins = (f"{directory.sid}-500", f"{directory.sid}-512")
        readers = acl_rules.for_users(import_acl.effective(acl.entries, import_acl.READ_DATA))
        shared = user and any(entry.sid not in (user.sid, *admins) for entry in readers)
        return Permissions.of(self.uid, mode), {lost("others had access, but a home is private")} if shared else set()

    def has_default_permissions(self, folder: str) -> bool:
        return folder != self.root


def drive(share: dict) -> Drive:
    return Drive(shares.folder(share), share["name"], share.get("quota_gb"), share)


def home(settings: dict, user: User, is_gift: bool) -> Private:
    return Private(f"{shares.home(settings)}/{samba_name(user.name)}", f"Home/{user.name}",
                   settings.get("home_quota_gb"), user, is_gift)


def unclaimed(settings: dict) -> Private:
    """For the folders of an old share of homes that belong to no user here."""
    return Private(root := f"{shares.home(settings)}/.imported", root, None)


def other_homes(origin: bytes, own: Target | str) -> list[str]:
    """Those that have a copy of the old folder with that origin."""
    return [f"Home/{os.path.basename(path)}" for path in share_homes.in_use(guest.public()["settings"])
            if read_stamp(path, origin) and not (isinstance(own, Target) and path == own.root)]

# SPDX-License-Identifier: GPL-3.0-or-later
"""Gives each old ACL in a folder its new permissions. The old ACLs are stored by digest, so that a later run can apply
a changed mapping without opening the files again."""
import contextlib
import dataclasses
import os
import sys
from typing import NamedTuple

from samba.dcerpc import security
from samba.ndr import ndr_unpack

sys.path.insert(0, "/usr/lib/richtfest")
import import_acl
import share_acl
from acl_rules import ADMINISTRATORS, Acl, Entry
from import_accounts import Accounts
from import_acl import Gate
from import_metadata import digest
from import_report import Finding
from import_target import Permissions, Target


def parse(descriptor: bytes) -> Acl:
    return share_acl.from_descriptor(ndr_unpack(security.descriptor, descriptor), ADMINISTRATORS, ADMINISTRATORS)


class OldAcls:
    def __init__(self, folder: str, read_only: bool) -> None:
        self.folder, self.read_only = folder, read_only
        self.known: dict[bytes, Acl] = {}

    def add(self, descriptor: bytes) -> bytes:
        """Returns its digest."""
        if (key := digest(descriptor)) not in self.known:
            if not self.read_only and not self.get(key):
                with open(f"{self.folder}/{key.hex()}", "wb") as file:  # get() ignores an incomplete one
                    file.write(descriptor)
            self.known[key] = parse(descriptor)
        return key

    def get(self, key: bytes) -> Acl | None:
        if key not in self.known:
            with contextlib.suppress(FileNotFoundError), open(f"{self.folder}/{key.hex()}", "rb") as file:
                if digest(descriptor := file.read()) == key:
                    self.known[key] = parse(descriptor)
        return self.known.get(key)


class Translated(NamedTuple):
    acl: Acl
    permissions: Permissions
    findings: frozenset[Finding]


@dataclasses.dataclass(frozen=True)
class Surroundings:
    """What a folder passes on to its contents."""

    entries: list[Entry] | None = None  # its ACL here; None above a drive's root
    gates: tuple[Gate, ...] = ()
    findings: frozenset[Finding] = frozenset()  # reported for the folder, so not for each file


@dataclasses.dataclass
class Translator:
    accounts: Accounts
    is_unix: bool

    def translate(self, old: Acl, is_folder: bool, around: Surroundings, target: Target) -> Translated:
        directory = self.accounts.directory
        acl, findings = import_acl.mapped(old, self.accounts)
        for gate in around.gates:
            acl, narrowed = import_acl.limited(acl, gate, is_folder, directory)
            findings |= narrowed
        if self.is_unix and not acl.auto_inherited:  # Samba marks what it derives from a Unix mode as protected
            acl = acl._replace(protected=False)
        if self.is_unix and is_folder:
            acl = import_acl.for_new_files(acl, directory)
        acl, own = import_acl.stable(acl, around.entries, is_folder, directory)
        permissions, more = target.permissions(acl, is_folder, directory)
        return Translated(acl, permissions, frozenset(findings | own | more if target.has_acls else more))

    def inside(self, around: Surroundings, folder: Translated, chosen: Acl | None) -> Surroundings:
        """`chosen` is the folder's ACL if someone has set it here. It then also limits what is copied into it."""
        gates = (*([folder.acl.entries] if self.is_unix else around.gates), *([chosen.entries] if chosen else []))
        return Surroundings((chosen or folder.acl).entries, self.restricting(gates),
                            folder.findings - {import_acl.NOT_INHERITED})

    def restricting(self, gates: tuple[Gate, ...]) -> tuple[Gate, ...]:
        return tuple(gate for gate in gates if not import_acl.is_open(gate, self.accounts.directory))

    def above(self, old_folders: list[Acl], path: str, target: Target) -> Surroundings:
        """For the top of an import to `path`, whose source lies below `old_folders`."""
        gates = [import_acl.mapped(old, self.accounts)[0].entries for old in old_folders if self.is_unix]
        if not target.has_acls or path == target.root:
            return Surroundings(None, self.restricting(tuple(gates)))
        entries = share_acl.read(os.path.dirname(path)).entries
        return Surroundings(entries, self.restricting((*gates, entries)))

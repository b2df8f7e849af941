# SPDX-License-Identifier: GPL-3.0-or-later
"""What the workers of an import get and return. Each task is one folder."""
import collections
import dataclasses
import sys
from typing import Any, NamedTuple

sys.path.insert(0, "/usr/lib/richtfest")
import import_metadata as metadata
from import_history import History, Removed
from import_report import Finding
from import_source import Source
from import_target import Target
from import_translation import OldAcls, Surroundings, Translator


@dataclasses.dataclass
class Context:
    source: Source
    server: str
    translator: Translator
    old_acls: OldAcls
    dry_run: bool
    full: bool  # open unchanged files too
    restores: bool  # copy what was deleted here
    excluded: list[str]  # patterns in lower case
    open_names: set[str]
    progress: Any  # a shared array: files seen, bytes copied
    history: History = dataclasses.field(default_factory=History)

    def origin(self, old: str, name: str = "") -> bytes:
        """For the stamp of the old folder's copy, or of the file `name` in that."""
        return metadata.digest(f"{self.server}\\{self.source.share}\\{old}/{name}".lower().encode(errors="replace"))


class Task(NamedTuple):
    old: str  # the path in the old share
    shown: str  # the path below the top of the import
    path: str
    target: Target
    around: Surroundings
    # Identifies the import that has created a folder, so that the History of an earlier copy does not apply to it.
    generation: int = 0  # of the folder above
    is_new: bool = False
    homes: dict[str, Target | str] | None = None  # for a share of homes: each folder's home, or why it has none


@dataclasses.dataclass
class Outcome:
    tasks: list[Task] = dataclasses.field(default_factory=list)
    findings: list[tuple[Finding, str]] = dataclasses.field(default_factory=list)
    counts: collections.Counter[str] = dataclasses.field(default_factory=collections.Counter)
    sids: set[str] = dataclasses.field(default_factory=set)  # of this domain, in the ACLs
    allowed: set[str] = dataclasses.field(default_factory=set)  # those of them that may read something
    delivered: list[int] = dataclasses.field(default_factory=list)  # keys for the next run's History
    removed: list[Removed] = dataclasses.field(default_factory=list)
    reused: list[int] = dataclasses.field(default_factory=list)  # identities of removed files


def joined(folder: str, name: str, separator: str = "\\") -> str:
    return f"{folder}{separator}{name}" if folder else name

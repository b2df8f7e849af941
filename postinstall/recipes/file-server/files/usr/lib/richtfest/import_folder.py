# SPDX-License-Identifier: GPL-3.0-or-later
"""Brings one folder up to date with the old server's. Only what an import has written, and nobody has changed since, is
ever replaced or removed. A file appears complete, with its permissions, or not at all."""
import collections
import contextlib
import dataclasses
import errno
import fnmatch
import itertools
import os
import shutil
import stat
import sys
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

sys.path.insert(0, "/usr/lib/richtfest")
import homes
import import_metadata as metadata
import import_source
import import_target
import share_acl
import shares
from import_metadata import KEPT_ATTRIBUTES, UNKNOWN, Stamp
from import_report import Finding, Stop, failed, lost
from import_source import File, Listed, Source
from import_target import Permissions, Target
from import_translation import OldAcls, Surroundings, Translated, Translator
from import_writer import Writer

BLOCK = 4096
RECENT_SECONDS = 3  # a listing cannot tell two changes within this time apart
BESIDE = Finding("kept", "the name is taken here, so the old server's version has '(old server)' in its name")
NEWER = Finding("kept", "changed here, and not overwritten")
OWN_ACL = Finding("kept", "its permissions were set here, and not overwritten")
REMOVED = Finding("removed", "deleted on the old server, so moved to the recycle bin")


@dataclasses.dataclass
class Context:
    source: Source
    server: str
    translator: Translator
    old_acls: OldAcls
    dry_run: bool
    full: bool  # open unchanged files too
    excluded: list[str]  # patterns in lower case
    open_names: set[str]
    progress: Any  # a shared array: files seen, bytes copied

    def origin(self, old: str, name: str = "") -> bytes:
        """For the stamp of the old folder's copy, or of the file `name` in that."""
        return metadata.digest(f"{self.server}\\{self.source.share}\\{old}/{name}".lower().encode(errors="replace"))


class Task(NamedTuple):
    old: str  # the path in the old share
    shown: str  # the path below the top of the import
    path: str
    target: Target
    around: Surroundings
    # For a share of homes: the task for a subfolder if it is a user's.
    redirect: Callable[[Context, "Task"], "Task | None"] | None = None


@dataclasses.dataclass
class Outcome:
    tasks: list[Task] = dataclasses.field(default_factory=list)
    findings: list[tuple[Finding, str]] = dataclasses.field(default_factory=list)
    counts: collections.Counter[str] = dataclasses.field(default_factory=collections.Counter)
    sids: set[str] = dataclasses.field(default_factory=set)  # of this domain, in the ACLs


class Ours(NamedTuple):
    """What has a name here."""

    status: os.stat_result
    stamp: Stamp | None

    def is_imported(self) -> bool:
        """By the time alone: a power cut can leave a copy too short."""
        return bool(self.stamp and stat.S_ISREG(self.status.st_mode) and self.status.st_mtime_ns == self.stamp.mtime_ns)


def joined(folder: str, name: str, separator: str = "\\") -> str:
    return f"{folder}{separator}{name}" if folder else name


def blocks(size: int) -> int:
    """With one for the metadata."""
    return (size + BLOCK - 1) // BLOCK * BLOCK + BLOCK


def alternatives(name: str) -> Iterator[str]:
    yield name
    for number in itertools.count(1):
        yield metadata.with_suffix(name, f" (old server{f' {number}' * (number > 1)})")


class Folder:
    def __init__(self, context: Context, task: Task) -> None:
        self.context, self.task, self.outcome, self.writes = context, task, Outcome(), not context.dry_run
        self.names = set(os.listdir(task.path)) if os.path.isdir(task.path) else set()
        self.claimed = {shares.BIN} if task.path == task.target.root else set()
        self.origin = context.origin
        self.translated: dict[bytes, Translated] = {}
        self.writer = Writer(task.path, self.writes, context.progress)

    def note(self, finding: Finding, name: str = "") -> None:
        self.outcome.findings.append((finding, "/".join(filter(None, (self.task.shown, name))) or "."))

    @contextlib.contextmanager
    def attempt(self, name: str = "") -> Iterator[None]:
        """Lists a failure that concerns only this file or folder."""
        try:
            yield
        except import_source.Error as why:
            if import_source.status_of(why) in import_source.LOST:
                raise Stop(f"the connection to the old server was lost: {why.args[1]}") from None
            self.note(failed(import_source.reason(why)), name)
        except OSError as why:
            if why.errno == errno.EDQUOT and self.task.target.has_acls:
                raise Stop(f"the quota of {self.task.target.title} is full; raise its quota_gb") from None
            self.note(failed("the home's quota is full; raise home_quota_gb" if why.errno == errno.EDQUOT else
                             f"cannot be stored: {why.strerror}"), name)

    def run(self) -> Outcome:
        with self.attempt():
            if self.writes and self.task.path == self.task.target.root:
                self.task.target.prepare()
            with self.context.source.open(self.task.old, True) as old:
                entries = sorted(self.context.source.listing(self.task.old))
                self.listed = {entry.name for entry in entries}
                stamp = self.enter(old)
            self.other_case = {name.lower(): name for name in self.names - self.listed - self.claimed}
            for entry in entries:
                with self.attempt(entry.name):
                    self.update(entry)
            for name in sorted(self.names - self.claimed):
                with self.attempt(name):
                    self.remove(self.task.path, self.task.old, name, name)
            self.leave(old, stamp, entries)
        return self.outcome

    def enter(self, old: File) -> Stamp:
        """Sets the folder's own permissions and attributes."""
        task, context = self.task, self.context
        self.descriptor = context.old_acls.add(old.descriptor())
        wanted = context.translator.translate(context.old_acls.known[self.descriptor], True, task.around, task.target)
        exists = os.path.isdir(task.path)
        before = metadata.read_stamp(task.path, self.origin(task.old)) if exists else None
        have = import_target.present(task.path) if exists else wanted.permissions
        is_chosen = have.digest != wanted.permissions.digest and (
            have.digest != before.permissions if before else not task.target.has_default_permissions(task.path))
        chosen = share_acl.read(task.path) if is_chosen and task.target.has_acls else None
        self.report(wanted, task.around)
        if chosen and (not before or before.permissions != wanted.permissions.digest):
            self.note(OWN_ACL)
        self.inside, self.newest = context.translator.inside(task.around, wanted, chosen), before and before.listed
        stamp = Stamp(self.origin(task.old), before.listed if before else UNKNOWN, 0, 0, old.attributes,
                      self.descriptor, b"\0" * 8, before.permissions if before and is_chosen else
                      wanted.permissions.digest)
        if stamp != before or context.full or not (is_chosen or have == wanted.permissions):
            self.outcome.counts["updated"] += bool(before and before.permissions != stamp.permissions)
            if self.writes and not is_chosen:
                wanted.permissions.apply(task.path)
            is_complete = False
            with self.attempt():  # a hidden root would hide a home
                is_complete = task.path == task.target.root or self.describe(task.path, old, "", wanted.permissions)
            stamp = stamp if is_complete else stamp._replace(attributes=0)
            if self.writes:
                metadata.write_stamp(task.path, stamp)
        return stamp

    def leave(self, old: File, stamp: Stamp, entries: list[Listed]) -> None:
        self.outcome.counts["folders"] += 1
        if not self.writes:
            return
        newest = max([stamp.listed, *(min(entry.mtime, int(time.time())) for entry in entries if not entry.is_folder)])
        if newest != stamp.listed and all(finding.kind != "failed" for finding, _ in self.outcome.findings):
            metadata.write_stamp(self.task.path, stamp._replace(listed=newest))
        if os.stat(self.task.path).st_mtime_ns != (mtime := metadata.nanoseconds(old.modified)):
            os.utime(self.task.path, ns=(metadata.nanoseconds(old.accessed), mtime))

    def report(self, wanted: Translated, around: Surroundings, name: str = "") -> None:
        for finding in wanted.findings - around.findings:
            self.note(finding, name)
        if not name:
            self.outcome.sids.update([wanted.acl.owner], (entry.sid for entry in wanted.acl.entries))

    def translate(self, descriptor: bytes) -> Translated | None:
        """For a file. None if its old ACL is not stored."""
        if descriptor not in self.translated and (old := self.context.old_acls.get(descriptor)):
            self.translated[descriptor] = found = self.context.translator.translate(old, False, self.inside,
                                                                                    self.task.target)
            self.outcome.sids.update([found.acl.owner], (entry.sid for entry in found.acl.entries))
        return self.translated.get(descriptor)

    def is_excluded(self, name: str) -> bool:
        name, path = name.lower(), joined(self.task.shown, name, "/").lower()
        return any(fnmatch.fnmatchcase(path if "/" in pattern else name, pattern.lstrip("/"))
                   for pattern in self.context.excluded)

    def update(self, entry: Listed) -> None:
        name = metadata.storable(entry.name)
        if entry.is_link or self.is_excluded(entry.name):
            self.claimed.add(name)
            return self.note(lost("a link or junction, which is not followed") if entry.is_link else
                             Finding("skipped", "excluded, or a system file"), entry.name)
        if len(os.fsencode(self.task.path)) + len(name.encode()) > metadata.PATH_MAX:
            return self.note(failed(f"the path has more than {metadata.PATH_MAX} bytes"), entry.name)
        if name != entry.name:
            self.note(lost(f"the name has more than {metadata.NAME_MAX} bytes, and is shortened"), entry.name)
        return self.update_folder(entry, name) if entry.is_folder else self.update_file(entry, name)

    def claim(self, name: str) -> tuple[str, Ours | None]:
        """Clients ignore case, so another spelling here is the same file."""
        name = name if name in self.names else self.other_case.get(name.lower(), name)
        self.claimed.add(name)
        if name not in self.names:
            return name, None
        path = f"{self.task.path}/{name}"
        return name, Ours(os.lstat(path), metadata.read_stamp(path, self.origin(self.task.old, name)))

    def free_alternatives(self, name: str) -> Iterator[str]:
        return (one for one in alternatives(name) if one not in self.claimed and not (
            one.lower() == shares.BIN.lower() and self.task.path == self.task.target.root))

    def update_folder(self, entry: Listed, wanted: str) -> None:
        task = self.task
        child = Task(joined(task.old, entry.name), joined(task.shown, entry.name, "/"), f"{task.path}/{wanted}",
                     task.target, self.inside)
        if task.redirect and (other := task.redirect(self.context, child)):
            self.claimed.add(wanted)
            if self.writes and os.path.isdir(child.path):  # the closed copy of a run that found no user for it
                shutil.rmtree(child.path)
            return self.outcome.tasks.append(other)
        if task.redirect:
            self.note(Finding("closed", f"no user's home, so copied to {task.path} in the guest"), entry.name)
        for candidate in self.free_alternatives(wanted):
            name, ours = self.claim(candidate)
            if ours and stat.S_ISDIR(ours.status.st_mode):
                break
            if not ours or self.remove(task.path, task.old, name, entry.name):
                if self.writes:
                    os.mkdir(f"{task.path}/{name}", 0o700)
                break
        if candidate != wanted:
            self.note(BESIDE, entry.name)
        return self.outcome.tasks.append(child._replace(path=f"{task.path}/{name}"))

    def update_file(self, entry: Listed, wanted: str) -> None:
        self.outcome.counts.update(files=1, bytes=entry.size)
        self.context.progress[0] += 1
        for candidate, following in itertools.pairwise(self.free_alternatives(wanted)):
            name, ours = self.claim(candidate)
            if ours and stat.S_ISDIR(ours.status.st_mode):
                if not self.remove(self.task.path, self.task.old, name, entry.name):
                    continue
                ours = None
            if not ours or ours.is_imported() or self.is_same(entry, ours):
                break
            if following not in self.names and not self.has_changed(entry, ours):
                return self.note(NEWER, entry.name)
        if candidate != wanted:
            self.note(BESIDE, entry.name)
        if ours and name != candidate and self.writes:
            self.claimed.add(candidate)
            os.rename(f"{self.task.path}/{name}", f"{self.task.path}/{(name := candidate)}")
        if not (ours and self.update_unchanged(entry, name, ours)):
            self.transfer(entry, name, ours)
        return None

    def is_same(self, entry: Listed, ours: Ours) -> bool:
        """Another tool has copied it, but not its permissions."""
        return not ours.stamp and ours.status.st_size == entry.size and abs(ours.status.st_mtime - entry.mtime) < 1

    def has_changed(self, entry: Listed, ours: Ours) -> bool:
        """On the old server, since the last run. Office programs save by replacing a file, which drops its stamp."""
        if ours.stamp:
            return entry.size != ours.stamp.size or abs(ours.stamp.mtime_ns / 1e9 - entry.mtime) >= 1
        return entry.mtime > (self.newest or UNKNOWN)

    def permissions_for(self, entry: Listed, path: str, stamp: Stamp | None,
                        wanted: Translated) -> tuple[Permissions, bytes]:
        """Those to give the file, and the digest for its stamp."""
        self.report(wanted, self.inside, entry.name)
        if not stamp or (have := import_target.present(path)).digest in (stamp.permissions, wanted.permissions.digest):
            return wanted.permissions, wanted.permissions.digest
        if stamp.permissions != wanted.permissions.digest:
            self.note(OWN_ACL, entry.name)
        return have, stamp.permissions

    def update_unchanged(self, entry: Listed, name: str, ours: Ours) -> bool:
        """Without opening the old file. Returns False if that is necessary. A listing does not show a change of the
        ACL, but that of the folder usually changes with it."""
        stamp, context = ours.stamp, self.context
        if not stamp or context.full or entry.name.lower() in context.open_names or (
                (stamp.listed, stamp.size, stamp.size, stamp.attributes, stamp.folder_descriptor) !=
                (entry.mtime, entry.size, ours.status.st_size, entry.attributes & KEPT_ATTRIBUTES, self.descriptor)):
            return False
        if not (wanted := self.translate(stamp.descriptor)) or wanted.permissions.digest != stamp.permissions:
            return False
        self.report(wanted, self.inside, entry.name)
        self.outcome.counts["unopened"] += 1
        return True

    def transfer(self, entry: Listed, name: str, ours: Ours | None) -> None:
        path, before = f"{self.task.path}/{name}", ours and ours.stamp
        with self.context.source.open(joined(self.task.old, entry.name), False) as old:
            descriptor = self.context.old_acls.add(old.descriptor())
            wanted = self.translate(descriptor)
            assert wanted
            permissions, applied = self.permissions_for(entry, path, before, wanted)
            mtime = metadata.nanoseconds(old.modified)
            stamp = Stamp(self.origin(self.task.old, name), entry.mtime, old.size, mtime,
                          old.attributes & KEPT_ATTRIBUTES, descriptor, self.descriptor, applied)
            if before and ours and (before.mtime_ns, before.size, ours.status.st_size) == (mtime, old.size, old.size):
                self.finish(path, old, name, permissions, stamp)
                self.outcome.counts["updated"] += before.permissions != applied
                return
            if self.writes:
                with self.writer.new_file(name, ours.status if ours else None, old.size, old.chunks()) as file:
                    self.finish(file, old, name, permissions, stamp)
            else:
                self.finish(path, old, name, permissions, stamp)
            self.outcome.counts.update(copied=1, copied_bytes=old.size,
                                       growth=blocks(old.size) - (blocks(ours.status.st_size) if ours else 0))

    def finish(self, file: int | str, old: File, name: str, permissions: Permissions, stamp: Stamp) -> None:
        if self.writes:
            permissions.apply(file)
        is_complete = self.describe(file, old, name, permissions)
        if self.writes:
            os.utime(file, ns=(metadata.nanoseconds(old.accessed), stamp.mtime_ns))
            is_settled = is_complete and abs(time.time() - stamp.listed) > RECENT_SECONDS
            metadata.write_stamp(file, stamp._replace(listed=stamp.listed if is_settled else UNKNOWN,
                                                      mtime_ns=os.stat(file).st_mtime_ns))

    def describe(self, file: int | str, old: File, name: str, permissions: Permissions) -> bool:
        """Copies the attributes and streams. Returns whether nothing is lost."""
        losses = self.writer.describe(file, old, name, permissions, has_sidecar=f"._{name}" in self.listed)
        for message in losses:
            self.note(lost(message), name)
        return not losses

    def remove(self, folder: str, old: str, name: str, shown: str) -> bool:
        """Moves what an import has written to the bin, in case the old server has lost it. Returns whether the name is
        free."""
        if not os.path.lexists(path := f"{folder}/{name}"):
            return True
        if stat.S_ISDIR((status := os.lstat(path)).st_mode):
            if not metadata.read_stamp(path, self.origin(joined(old, name))):
                return False
            gone = [self.remove(path, joined(old, name), child, f"{shown}/{child}")
                    for child in sorted(os.listdir(path), key=lambda child: child.startswith("._"))]
            if all(gone) and self.writes:
                os.rmdir(path)
            return all(gone)
        if not Ours(status, metadata.read_stamp(path, self.origin(old, name))).is_imported():
            return False
        if self.writes:
            for one in filter(os.path.lexists, (path, f"{folder}/._{name}")):  # with its resource fork
                os.rename(one, homes.unused(f"{self.task.target.bin_for(folder)}/{os.path.basename(one)}"))
        self.note(REMOVED, shown)
        self.outcome.counts["removed"] += 1
        return True

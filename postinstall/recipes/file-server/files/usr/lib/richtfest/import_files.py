# SPDX-License-Identifier: GPL-3.0-or-later
"""Copies the files of one folder, or updates their permissions. A file appears complete, or not at all."""
import os
import sys
import time

sys.path.insert(0, "/usr/lib/richtfest")
import import_history
import import_metadata as metadata
import import_target
from acl_rules import Acl, for_users
from import_acl import NOT_INHERITED
from import_metadata import KEPT_ATTRIBUTES, UNKNOWN, Ours, Stamp
from import_report import Finding, lost
from import_source import File, Listed
from import_target import Permissions
from import_task import Context, Outcome, Task, joined
from import_translation import Surroundings, Translated
from import_writer import Writer

BLOCK = 4096
RECENT_SECONDS = 3  # a listing cannot tell two changes within this time apart
NEWER = Finding("kept", "changed here, and not overwritten")
OWN_ACL = Finding("kept", "keeps the permissions that it has here")


def blocks(size: int) -> int:
    """With one for the metadata."""
    return (size + BLOCK - 1) // BLOCK * BLOCK + BLOCK


class Files:
    """import_folder.Folder decides which name each file gets."""

    def __init__(self, context: Context, task: Task) -> None:
        self.context, self.task, self.outcome, self.writes = context, task, Outcome(), not context.dry_run
        self.origin, self.writer = context.origin, Writer(task.path, self.writes, context.progress)
        self.translated: dict[bytes, Translated] = {}
        # Of the old folder, once it is read: its names, the digest of its ACL, and what that passes on.
        self.listed, self.descriptor, self.inside = set[str](), b"", Surroundings()

    def note(self, finding: Finding, name: str = "") -> None:
        self.outcome.findings.append((finding, "/".join(filter(None, (self.task.shown, name))) or "."))

    def report(self, wanted: Translated, around: Surroundings, name: str = "") -> None:
        for finding in wanted.findings - around.findings:
            self.note(finding, name)

    def note_sids(self, acl: Acl) -> None:
        self.outcome.sids.update([acl.owner], (entry.sid for entry in acl.entries))
        self.outcome.allowed.update(entry.sid for entry in for_users(acl.entries))

    def translate(self, descriptor: bytes) -> Translated | None:
        """For a file. None if its old ACL is not stored."""
        if descriptor not in self.translated and (old := self.context.old_acls.get(descriptor)):
            self.translated[descriptor] = self.context.translator.translate(old, False, self.inside, self.task.target)
            self.note_sids(self.translated[descriptor].acl)
        return self.translated.get(descriptor)

    def keep_edited(self, entry: Listed, name: str, ours: Ours) -> None:
        """Its permissions still follow the old server's."""
        self.note(NEWER, entry.name)
        if not ours.stamp:
            return
        with self.context.source.open(joined(self.task.old, entry.name), False) as old:
            wanted = self.translate(self.context.old_acls.add(old.descriptor()))
        assert wanted
        permissions, applied = self.permissions_for(entry, path := f"{self.task.path}/{name}", ours.stamp, wanted)
        self.outcome.counts["updated"] += applied != ours.stamp.permissions
        if self.writes and applied != ours.stamp.permissions:
            permissions.apply(path)
            metadata.write_stamp(path, ours.stamp._replace(permissions=applied))

    def permissions_for(self, entry: Listed, path: str, stamp: Stamp | None,
                        wanted: Translated) -> tuple[Permissions, bytes]:
        """Those to give the file, and the digest for its stamp."""
        if not stamp or (have := import_target.present(path)).digest in (stamp.permissions, wanted.permissions.digest):
            self.report(wanted, self.inside, entry.name)
            return wanted.permissions, wanted.permissions.digest
        if stamp.permissions != wanted.permissions.digest:
            self.note(OWN_ACL, entry.name)
        for finding in wanted.findings & {NOT_INHERITED}:
            self.note(finding, entry.name)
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
            if not ours and self.reuse(old, name, permissions, stamp):
                return
            if self.writes:
                with self.writer.new_file(name, ours.status if ours else None, old.size, old.chunks()) as file:
                    self.finish(file, old, name, permissions, stamp)
            else:
                self.finish(path, old, name, permissions, stamp)
            self.outcome.counts.update(copied=1, copied_bytes=old.size,
                                       growth=blocks(old.size) - (blocks(ours.status.st_size) if ours else 0))

    def reuse(self, old: File, name: str, permissions: Permissions, stamp: Stamp) -> bool:
        """A file that was moved on the old server is in our bin by now, and needs no second download."""
        identity = import_history.identity(self.task.target, name, stamp.size, stamp.mtime_ns, old.created)
        if not (binned := self.context.history.spare.get(identity)) or not os.path.exists(binned.place):
            return False
        if binned.has_own_acl:
            permissions = import_target.present(binned.place)
            self.note(OWN_ACL, name)
            self.outcome.counts["updated"] += 1  # so the hourly run starts, and narrows it to its new folder
        if self.writes:
            with self.writer.moved_file(name, binned.place) as path:
                self.finish(path, old, name, permissions, stamp)
        self.outcome.reused.append(identity)
        return True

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

# SPDX-License-Identifier: GPL-3.0-or-later
"""Brings one folder up to date with the old server's. Only what an import has written, and nobody has changed since, is
ever replaced or removed."""
import contextlib
import dataclasses
import errno
import fnmatch
import itertools
import os
import re
import stat
import sys
from collections.abc import Iterator

sys.path.insert(0, "/usr/lib/richtfest")
import import_history
import import_metadata as metadata
import import_source
import import_target
import share_acl
import shares
from import_files import OWN_ACL, Files
from import_history import Removal
from import_metadata import Ours, Stamp
from import_report import Finding, Stop, closed, failed, lost
from import_source import File, Listed
from import_target import Target
from import_task import Context, Outcome, Task, joined
from import_translation import Surroundings

BESIDE = Finding("kept", "the name is taken here, so the old server's version has '(old server)' in its name")
DELETED = Finding("kept", "deleted or moved here, and not copied again; --restore-deleted does that")
MANGLED = re.compile(r"[^a-z.]{6}~[0-9A-Z](\.[^a-z.]{1,3})?")  # Samba's substitute for a name that Windows forbids


def alternatives(name: str) -> Iterator[str]:
    yield name
    for number in itertools.count(1):
        yield metadata.with_suffix(name, f" (old server{f' {number}' * (number > 1)})")


class Folder(Files):
    def __init__(self, context: Context, task: Task) -> None:
        super().__init__(context, task)
        self.names = set(os.listdir(task.path)) if os.path.isdir(task.path) else set()
        self.claimed = {shares.BIN} if task.path == task.target.root else set()

    @contextlib.contextmanager
    def attempt(self, name: str = "") -> Iterator[None]:
        """Lists a failure that concerns only this file or folder."""
        try:
            yield
        except import_source.Error as why:
            if (status := import_source.status_of(why)) in import_source.LOST:
                raise Stop(f"the connection to the old server was lost (NT_STATUS_{status})") from None
            self.note(failed(import_source.reason(why)), name)
        except OSError as why:
            if why.errno == errno.EDQUOT and self.task.target.has_acls:
                raise Stop(f"the quota of {self.task.target.title} is full; raise its quota_gb, or empty its recycle "
                           "bin") from None
            self.note(failed("the home's quota is full; raise home_quota_gb" if why.errno == errno.EDQUOT else
                             f"cannot be stored: {why.strerror}"), name)

    def run(self) -> Outcome:
        with self.attempt():
            if self.writes and self.task.path == self.task.target.root:
                self.task.target.prepare()
            with self.context.source.open(self.task.old, True) as old:
                entries = sorted(self.context.source.listing(self.task.old))
                self.listed = {entry.name for entry in entries}
                self.enter(old)
            self.other_case = {name.lower(): name for name in self.names - self.listed - self.claimed}
            for entry in entries:
                with self.attempt(entry.name):
                    self.update(entry)
            for name in sorted(self.names - self.claimed):
                with self.attempt(name):
                    self.remove_unlisted(name)
            self.leave(old)
        return self.outcome

    def enter(self, old: File) -> None:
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
        self.generation = before.listed if before else task.generation
        if not chosen:
            self.report(wanted, task.around)
        self.note_sids(wanted.acl)
        if chosen and (not before or before.permissions != wanted.permissions.digest):
            self.note(OWN_ACL)
        self.inside = context.translator.inside(task.around, wanted, chosen)
        stamp = Stamp(self.origin(task.old), self.generation, 0, 0, old.attributes, self.descriptor, b"\0" * 8,
                      before.permissions if before and is_chosen else wanted.permissions.digest)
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

    def leave(self, old: File) -> None:
        self.outcome.counts["folders"] += 1
        if self.writes and os.stat(self.task.path).st_mtime_ns != (mtime := metadata.nanoseconds(old.modified)):
            os.utime(self.task.path, ns=(metadata.nanoseconds(old.accessed), mtime))

    def key(self, entry: Listed) -> int:
        return int(import_history.entry_key(self.generation, self.task.old, entry.name,
                                            *() if entry.is_folder else (entry.mtime, entry.size)))

    def keys(self, entry: Listed) -> set[int]:
        """Of its state and of its name."""
        return {self.key(entry), import_history.entry_key(self.generation, self.task.old, entry.name)}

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
        if self.context.translator.is_unix and MANGLED.fullmatch(name):
            self.note(lost("Windows forbids its real name, so it has a substitute; rename it on the old server"), name)
        (self.update_folder if entry.is_folder else self.update_file)(entry, name)
        return self.outcome.delivered.extend(one for one in self.keys(entry) if one not in self.context.history)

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

    def was_deleted_here(self, entry: Listed) -> bool:
        """For an entry that is missing. Moving it into a restricted folder must not bring back an open copy."""
        return not self.context.restores and all(key in self.context.history for key in self.keys(entry))

    def has_nothing_new(self, task: Task) -> bool:
        """For a folder that was deleted here."""
        context, todo = dataclasses.replace(self.context, dry_run=True, progress=[0, 0]), [task]
        while todo:
            outcome = Folder(context, todo.pop()).run()
            if outcome.counts["copied"] or any(finding.kind == "failed" for finding, _ in outcome.findings):
                return False
            todo += outcome.tasks
        return True

    def enter_home(self, child: Task, home: Target) -> None:
        if os.path.isdir(child.path):
            self.note(Finding("kept", f"an earlier run's closed copy is still in {self.task.path}"), child.shown)
        self.claimed.add(os.path.basename(child.path))
        self.outcome.tasks.append(child._replace(path=home.root, target=home, around=Surroundings(),
                                                 generation=import_history.new_generation()))

    def update_folder(self, entry: Listed, wanted: str) -> None:
        task = self.task
        child = Task(joined(task.old, entry.name), joined(task.shown, entry.name, "/"), f"{task.path}/{wanted}",
                     task.target, self.inside, self.generation)
        if task.homes is not None:
            home = task.homes.get(entry.name, "no user's home")
            for other in import_target.other_homes(self.origin(child.old), home):
                self.note(Finding("kept", f"an earlier run's copy is still in {other}"), entry.name)
            if isinstance(home, Target):
                return self.enter_home(child, home)
            self.note(closed(f"{home}, so copied to {task.path} in the guest"), entry.name)
        for candidate in self.free_alternatives(wanted):
            name, ours = self.claim(candidate)
            is_new = not (ours and stat.S_ISDIR(ours.status.st_mode))
            if not is_new or not ours or self.remove(name):
                break
        own = self.context.history.generations.get(self.origin(child.old, path := f"{task.path}/{name}").hex())
        child = child._replace(path=path, is_new=is_new, generation=own or self.generation)
        if is_new and task.homes is None and self.was_deleted_here(entry) and self.has_nothing_new(child):
            return self.note(DELETED, entry.name)
        if is_new and self.writes:
            os.mkdir(child.path, 0o700)
        if candidate != wanted:
            self.note(BESIDE, entry.name)
        return self.outcome.tasks.append(child)

    def update_file(self, entry: Listed, wanted: str) -> None:
        self.outcome.counts.update(files=1, bytes=entry.size)
        self.context.progress[0] += 1
        if self.task.homes is not None:
            self.note(closed(f"in no user's home, so copied to {self.task.path} in the guest"), entry.name)
        for candidate, following in itertools.pairwise(self.free_alternatives(wanted)):
            name, ours = self.claim(candidate)
            if ours and stat.S_ISDIR(ours.status.st_mode):
                if not self.remove(name):
                    continue
                ours = None
            if ours and ours.is_imported() and ours.status.st_mtime > entry.mtime + 1 and self.remove(name):
                return self.transfer(entry, name, None)  # the old server has gone back to an older version
            if not ours or self.is_replaceable(entry, ours):
                break
            if following not in self.names and not self.has_changed(entry, ours):
                return self.keep_edited(entry, name, ours)
        if not ours and self.was_deleted_here(entry):
            return self.note(DELETED, entry.name)
        if candidate != wanted:
            self.note(BESIDE, entry.name)
        if ours and name != candidate and self.writes:
            self.claimed.add(candidate)
            os.rename(f"{self.task.path}/{name}", f"{self.task.path}/{(name := candidate)}")
        if not (ours and self.update_unchanged(entry, name, ours)):
            self.transfer(entry, name, ours)
        return None

    def is_replaceable(self, entry: Listed, ours: Ours) -> bool:
        if ours.stamp:
            return ours.is_imported() or (ours.is_short() and self.key(entry) not in self.context.history)
        # Another tool has copied it, but not its permissions.
        return ours.status.st_size == entry.size and abs(ours.status.st_mtime - entry.mtime) < 1

    def has_changed(self, entry: Listed, ours: Ours) -> bool:
        """On the old server, since the last run. Office programs save by replacing a file, which drops its stamp."""
        return self.key(entry) not in self.context.history and not (
            ours.stamp and entry.size == ours.stamp.size and abs(ours.stamp.mtime_ns / 1e9 - entry.mtime) < 1)

    def remove_unlisted(self, name: str) -> None:
        """A server may hide what the user cannot read. Opening that raises the error."""
        task, origin = self.task, self.origin
        path, old = f"{task.path}/{name}", joined(task.old, name)
        if (import_history.entry_key(self.generation, task.old, name) in self.context.history or
                metadata.read_stamp(path, origin(task.old, name)) or metadata.read_stamp(path, origin(old))):
            self.context.source.check_absent(old)
            self.remove(name, is_gone=True)

    def remove(self, name: str, is_gone: bool = False) -> bool:
        """Returns whether the name is free."""
        task, removal = self.task, Removal(self.task.target, self.origin, self.writes)
        try:
            return bool(removal.remove(f"{task.path}/{name}", joined(task.shown, name, "/"), task.old, self.generation))
        finally:
            self.outcome.removed += removal.files
            self.outcome.findings += removal.findings * is_gone
            if self.writes:
                self.context.history.drop(removal.keys)
            if self.writes and task.target.has_acls:
                import_history.note_gone(task.target.root, removal.gone)

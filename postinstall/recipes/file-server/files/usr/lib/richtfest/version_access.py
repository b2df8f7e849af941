# SPDX-License-Identifier: GPL-3.0-or-later
"""Closes previous versions to those who can no longer read the live file or folder, with the gates of posix_gate.py.

Paths are relative to the share and its versions: empty, or with a leading slash."""
import contextlib
import functools
import glob
import heapq
import os
import sys
from collections.abc import Iterable, Iterator

sys.path.insert(0, "/usr/lib/richtfest")
import acl_rules
import btrfs_ioctl
import homes
import member_accounts
import posix_gate
import share_acl
import shares
import subvolumes
from posix_gate import Readers

LOCK = "/run/richtfest-version-access.lock"
GATED_FOR = "trusted.richtfest.gated-for"  # the identity of the live object whose readers a gate admits
SLACK_SECONDS = 60  # between a change's ctime and the snapshot that may still lack it
EVERYONE = Readers(None, frozenset())
GONE = (FileNotFoundError, NotADirectoryError)


def ancestors(path: str) -> Iterator[str]:
    while path:
        yield (path := path.rpartition("/")[0])


class Share:
    """The live files, with caches that last for one update."""

    def __init__(self, folder: str) -> None:
        self.folder = folder
        self.identity = functools.cache(lambda path: btrfs_ioctl.identity(folder + path))
        self.changed = functools.cache(lambda path: os.lstat(folder + path).st_ctime)
        self.acl = functools.cache(self.read_acl)
        self.persons = functools.cache(member_accounts.known_people)
        self.known: dict[tuple, Readers] = {}

    def readers_of(self, acl: acl_rules.Acl) -> Readers:
        if (key := (acl.owner, *acl.entries)) not in self.known:
            self.known[key] = posix_gate.readers(acl, self.persons().values())
        return self.known[key]

    def readers_of_new_files(self, folder: acl_rules.Acl) -> Readers:
        entries = acl_rules.inherited(folder.entries, folder, is_folder=False)
        return self.readers_of(folder._replace(entries=entries)) if entries else EVERYONE

    def read_acl(self, path: str) -> acl_rules.Acl:
        """As after the next hourly run, which restricts what was moved into a restricted folder."""
        acl = share_acl.read(live := self.folder + path)
        if not path:
            return acl
        return share_acl.repaired(acl, share_acl.read(os.path.dirname(live)).entries, os.path.isdir(live))[0]

    def has(self, identity: tuple[int, int]) -> bool:
        path = btrfs_ioctl.find(self.folder, identity)
        return path is not None and not path.startswith(f"/{shares.BIN}/")


class Version:
    """Collects the changes to one version's gates, so that it is made writable only once."""

    def __init__(self, share: Share, root: str) -> None:
        self.share, self.root = share, root
        self.taken = btrfs_ioctl.subvolume(root).created_at
        self.changes: dict[str, tuple[Readers | None, tuple[int, int]]] = {}
        self.identity = functools.cache(lambda path: btrfs_ioctl.identity(root + path))
        self.stored_gate = functools.cache(lambda path: posix_gate.read(root + path))

    def gate(self, path: str) -> Readers | None:
        return self.changes[path][0] if path in self.changes else self.stored_gate(path)

    def is_deleted(self, path: str) -> bool:
        return share_acl.is_plain(self.root + path) and not self.share.has(self.identity(path))

    def counterparts(self, live: str, names: set[str]) -> set[str]:
        """The object itself, and what it has replaced under one of its names, as saving in Word does."""
        own = {btrfs_ioctl.find(self.root, self.share.identity(live))}
        return {path for path in own if path is not None} | set(filter(self.is_deleted, names - own))

    def is_covered(self, path: str, live: str, readers: Readers) -> bool:
        """Only by a folder that still contains the object, because opening a folder reviews its present contents."""
        return any((gate := self.gate(folder)) and gate.within(readers) and
                   self.identity(folder) in map(self.share.identity, [live, *ancestors(live)])
                   for folder in ancestors(path))

    def may_open(self, path: str, live: str) -> bool:
        """Whoever reuses the name of a deleted folder must not be able to open its versions."""
        if self.identity(path) == self.share.identity(live):
            return True
        return (GATED_FOR in os.listxattr(self.root + path) and
                os.getxattr(self.root + path, GATED_FOR).decode() == str(self.share.identity(live)))

    def limit(self, path: str, live: str, readers: Readers) -> bool:
        """Returns whether its gate now admits more users."""
        present, source = self.gate(path), self.share.identity(live)
        if not present and not os.lstat(self.root + path).st_mode & 0o077:  # private, and a gate would open it
            return False
        is_closed = self.share.readers_of(share_acl.read(self.root + path)).within(readers)
        wanted = None if is_closed or self.is_covered(path, live, readers) else readers
        if present and not self.may_open(path, live):
            wanted, source = present.intersection(wanted or present), self.identity(path)
        if wanted != present:
            self.changes[path] = wanted, source
        return bool(present and not (wanted and wanted.within(present)))

    def limit_deleted(self, folder: str, live: str) -> None:
        """A folder may stay open for listing, and restrict only its files. Deleted ones have no ACL to follow."""
        readers = self.share.readers_of_new_files(self.share.acl(live))
        if self.share.readers_of_new_files(share_acl.read(self.root + folder)).within(readers):
            readers = EVERYONE
        for name in set(os.listdir(self.root + folder)) - set(os.listdir(self.share.folder + live)):
            path = f"{folder}/{name}"
            if self.is_deleted(path) and path != f"/{shares.BIN}":
                self.limit(path, live, readers)

    def review(self, path: str, live: str) -> bool:
        """Returns whether its gate now admits more users."""
        has_opened = self.limit(path, live, self.share.readers_of(self.share.acl(live)))
        if os.path.isdir(self.root + path) and os.path.isdir(self.share.folder + live):
            self.limit_deleted(path, live)
        return has_opened

    def plan(self, objects: dict[str, set[str]]) -> dict[str, set[str]]:
        """`objects` has the earlier names of each live path. Returns those that older versions can contain."""
        objects, todo, remaining = dict(objects), sorted(objects), {}
        while todo:
            live = heapq.heappop(todo)  # a folder precedes its contents
            with contextlib.suppress(*GONE):
                names = objects[live] | {live}
                if self.share.changed(live) < self.taken - SLACK_SECONDS:
                    remaining[live] = names
                elif found := self.counterparts(live, names):
                    remaining[live] = names | found
                    opened = [path for path in found if self.review(path, live)]
                    for inner in share_acl.walk(self.share.folder, live) if opened else ():
                        if inner not in objects:
                            objects[inner] = set()
                            heapq.heappush(todo, inner)
        return remaining

    def write(self) -> None:
        """Contents first, so that they are closed before their folder opens."""
        for path, (gate, source) in sorted(self.changes.items(), reverse=True):
            if gate != posix_gate.read(self.root + path):
                posix_gate.write(self.root + path, gate)
            os.setxattr(self.root + path, GATED_FOR, str(source).encode())

    def apply(self) -> None:
        """A snapshot has a copy of its share's quota, which it does not need."""
        if self.changes:
            with subvolumes.writable(self.root):
                subvolumes.despite_quota(self.root, None, self.write)


def roots(folder: str) -> list[str]:
    """Newest first."""
    pattern = f"{glob.escape(shares.versions(folder))}/@GMT-*"
    return sorted(glob.glob(pattern), reverse=True) if shares.has_versions(folder) else []


def oldest(folder: str) -> float:
    """When the oldest version was taken. Earlier changes are in all of them."""
    return min((btrfs_ioctl.subvolume(root).created_at for root in roots(folder)), default=0)


def close(folder: str, paths: list[str]) -> None:
    """To all but the admins: an import has removed these, and the old server may have them in a restricted folder."""
    with homes.locked(LOCK):
        for root in roots(folder):
            version = Version(Share(folder), root)
            for path in paths:
                if share_acl.is_plain(root + path):
                    version.changes[path] = Readers(frozenset(), frozenset()), version.identity(path)
            version.apply()


def update(folder: str, paths: Iterable[tuple[str, str]]) -> None:
    """`paths` has pairs of a changed object's present path and its former one, which may be the same."""
    objects: dict[str, set[str]] = {}
    for path, former in paths:
        objects.setdefault(path, set()).add(former)
    with homes.locked(LOCK):
        share = Share(folder)
        for root in roots(folder):
            try:
                objects = (version := Version(share, root)).plan(objects)
                version.apply()
            except subvolumes.FAILURES:
                if os.path.exists(root):  # or else it has just expired
                    raise
            if not objects:
                return

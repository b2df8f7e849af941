# SPDX-License-Identifier: GPL-3.0-or-later
"""The service that reacts within seconds to changed ACLs and to deletions that have missed the recycle bin."""
import concurrent.futures
import os
import select
import sys
import time
from collections.abc import Callable

sys.path.insert(0, "/usr/lib/richtfest")
import acl_changes
import bin_rescue
import guest
import quota_snapshots
import share_acl
import share_upkeep
import shares
import smb_journal
import subvolumes
from smb_journal import Event

PROGRAMS = "/usr/lib/richtfest"  # an update replaces the whole folder
ROUND_SECONDS = 1
PAIRING_SECONDS = 5  # a purge's report and its audit record use different sockets, and arrive in any order


def attempt(work: Callable[..., object], *arguments: object) -> None:
    """A failure becomes the guest's warning, and does not stop the other work."""
    try:
        work(*arguments)
    except subvolumes.FAILURES as why:
        print(repr(why), file=sys.stderr)
        guest.put(share_upkeep.WATCH_FAILURE, "")


def follow_acls(moves: dict[str, set[tuple[str, str]]]) -> None:
    for folder, own in moves.items() if share_acl.available() else ():
        attempt(acl_changes.follow, folder, own)


def split(path: str, roots: list[str]) -> tuple[str, str]:
    """The root that contains the path, and the rest; or two empty strings."""
    return next(((root, path[len(root):]) for root in roots if f"{path}/".startswith(f"{root}/")), ("", ""))


class Watch:
    def __init__(self, journal: smb_journal.Journal) -> None:
        self.journal, self.keeper = journal, quota_snapshots.Keeper()
        self.moves: dict[str, set[tuple[str, str]]] = {}
        self.deletions: dict[tuple[str, str], bin_rescue.Deletion] = {}  # by process and path
        self.purges: list[Event] = []
        # A large folder's versions can take minutes, and the snapshots for the bins cannot wait for that.
        self.worker = concurrent.futures.ThreadPoolExecutor(1)
        self.job = self.worker.submit(follow_acls, {})

    def note(self, event: Event, folders: list[str], home: str) -> None:
        if event.operation == smb_journal.PURGED:
            self.purges.append(event)
            return
        root, path = split(event.path, [*folders, home])
        if root and event.operation == "unlinkat":
            self.deletions[event.process, path[1:]] = bin_rescue.Deletion(event.at, event.account, root, path)
        elif root in folders:
            self.moves.setdefault(root, set()).add((path, event.former.removeprefix(root)))

    def read(self, settings: dict) -> bool:
        """For one round. Returns whether it has reached the journal's end."""
        folders, home = [shares.folder(share) for share in settings.get("shares", [])], shares.home(settings)
        until = time.monotonic() + ROUND_SECONDS
        while (left := until - time.monotonic()) > 0:
            if not select.select([self.journal.pipe], [], [], left)[0]:
                return True
            for event in self.journal.read():
                self.note(event, folders, home)
        return False

    def take_purged(self, is_current: bool) -> list[bin_rescue.Deletion]:
        found, waiting = [], []
        times = [purge.at for purge in self.purges] + [deletion.at for deletion in self.deletions.values()]
        overdue = (time.time() if is_current else max(times, default=0)) - PAIRING_SECONDS
        for purge in self.purges:
            if deletion := self.deletions.pop((purge.process, purge.path), None):
                found.append(deletion)
            elif purge.at > overdue:  # without a record, the deletion itself has failed
                waiting.append(purge)
        self.purges = waiting
        self.deletions = {key: deletion for key, deletion in self.deletions.items() if deletion.at > overdue}
        return found

    def run_round(self) -> None:
        settings = guest.public()["settings"]
        is_current, read_until = self.read(settings), time.monotonic()
        attempt(bin_rescue.rescue, self.take_purged(is_current), settings)
        if self.job.done():
            self.job.result()
            if self.moves:
                self.job, self.moves = self.worker.submit(follow_acls, self.moves), {}
            elif not self.purges:
                self.journal.remember()
        has_quota = settings.get("home_quota_gb") or any(share.get("quota_gb") for share in settings.get("shares", []))
        if has_quota and settings.get("recycle_days"):
            attempt(self.keeper.renew, share_upkeep.quotas(settings))
        if is_current:
            attempt(self.keeper.expire, read_until)


def run() -> None:
    """Returns when the programs have been replaced."""
    programs, watch = os.stat(PROGRAMS).st_ino, Watch(smb_journal.Journal())
    try:
        while os.stat(PROGRAMS).st_ino == programs:
            watch.run_round()
    finally:
        watch.worker.shutdown()
        watch.journal.close()

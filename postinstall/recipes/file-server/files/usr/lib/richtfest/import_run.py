# SPDX-License-Identifier: GPL-3.0-or-later
"""One run of an import. Several processes copy a folder each, so that the round trips of a VPN overlap."""
import array
import base64
import collections
import concurrent.futures
import json
import multiprocessing
import os
import sys
import time
from collections.abc import Callable, Iterator

sys.path.insert(0, "/usr/lib/richtfest")
import directory_users
import guest
import import_accounts
import import_history
import import_jobs
import import_start
import import_writer
import share_groups
import share_upkeep
import shares
import subvolumes
from account_hook import Refused
from import_accounts import NOBODY, Account, Accounts, Directory
from import_folder import Folder
from import_history import History, Removed
from import_metadata import read_stamp
from import_report import Finding, Findings, Stop, closed, failed
from import_source import Source
from import_target import Drive, Target
from import_task import Context, Outcome, Task
from import_translation import OldAcls, Translator

WORKERS = 6
SAVE_SECONDS = 30
FILES_PER_POOL = 100000  # Samba's Python binding leaks memory with each file that it opens
ACCOUNTS_SHOWN = 5000
SYSTEM_FILES = ["$recycle.bin", "/recycler", "/system volume information", "/dfsrprivate", "#recycle", "/#snapshot",
                "/@recycle", "/@recently-snapshot", "/.recycle", "/~snapshot", "/.snapshot", "/lost+found", "@eadir",
                ".@__thumb", "~$*", ".~lock.*"]
COUNTS = ("files", "folders", "bytes", "copied", "copied_bytes", "updated", "unopened", "moved", "removed")
REMOVED = Finding("removed", "deleted on the old server, so moved to the recycle bin")
_context: Context  # the workers inherit it; it is too large to send with each task


def work(task: Task) -> tuple[Task, Outcome, dict[str, Account], set[str]]:
    accounts = _context.translator.accounts
    count = len(accounts.used)
    outcome = Folder(_context, task).run()
    return (task, outcome, accounts.known, accounts.used) if len(accounts.used) > count else (task, outcome, {}, set())


def read_directory() -> Directory:
    try:
        users, groups = directory_users.read(guest.public(), 60)
    except directory_users.Unavailable as why:
        raise Refused(f"cannot read the new domain's accounts: {why}") from None
    return Directory(guest.get(shares.DOMAIN_SID), users, {name: group.sid for name, group in groups.items()})


class Run:
    def __init__(self, request: dict, findings: Findings) -> None:
        """Raises Refused before anything is changed."""
        host, share, *old = request["source"]
        self.request, self.findings, self.writes = request, findings, not request["dry_run"]
        self.counts: collections.Counter[str] = collections.Counter()
        self.growth: collections.Counter[Target] = collections.Counter()
        self.sids: set[str] = set()
        self.allowed: set[str] = set()
        self.delivered, self.saved, self.reused = array.array("Q"), time.monotonic(), set[int]()
        self.removed: list[Removed] = []
        self.notes: list[str] = []
        source = Source(host, share, request["user"], request.pop("password"))
        source.check("\\".join(old))
        server = source.identity()
        self.state = f"{import_jobs.STATE}/{server}"
        self.accounts = self.load_accounts(source)
        if (open_names := source.open_names()) is None or source.hides_unreadable():
            self.notes.append(f"The old server may hide folders that {request['user']} cannot read, and those are "
                              "missing here. Compare the number of files with the server's own count.")
        self.context = Context(
            source, server, Translator(self.accounts, source.is_unix()), OldAcls(self.state, not self.writes),
            not self.writes, request["full"], request["restore_deleted"],
            [*SYSTEM_FILES, *(pattern.replace("\\", "/").rstrip("/").lower() for pattern in request["exclude"])],
            open_names or set(), multiprocessing.RawArray("q", 2))
        self.first = import_start.first_task(self.context, old, request["target"], self.home_maps)
        self.context.history = History(f"{self.state}/history")
        self.is_repeated = bool(read_stamp(self.first.path, self.context.origin(self.first.old)))
        if not self.is_repeated:
            self.check_share_acl()  # only now: for the last run, the old share is made read-only
        source.disconnect()

    def load_accounts(self, source: Source) -> Accounts:
        directory, stored = read_directory(), json.loads(guest.get(f"{self.state}/accounts.json") or "{}")
        self.map = import_accounts.read_map(base64.b64decode(self.request.get("map", "")), directory)
        is_for_homes = [name.lower() for name in self.request["target"]] == ["home"]
        self.home_maps = import_accounts.merged(stored.get("home_maps", []), self.map if is_for_homes else {})
        tables = import_accounts.merged(stored.get("maps", []), self.map)
        if any(table != self.map for table in tables):
            self.notes.append("The map files of earlier runs from this server apply too.")
        earlier = {sid: Account(*values) for sid, values in stored.get("accounts", {}).items()}
        return Accounts(directory, tables, earlier, source.names)

    def save_accounts(self) -> None:
        if self.writes:
            import_jobs.store(f"{self.state}/accounts.json", {"maps": self.accounts.tables, "home_maps": self.home_maps,
                                                              "accounts": self.accounts.known})

    def check_share_acl(self) -> None:
        if not isinstance(target := self.first.target, Drive) or self.request["ignore_share_permissions"]:
            return
        descriptor = self.context.source.share_descriptor()
        if problem := descriptor and import_start.share_acl_problem(descriptor, target, self.accounts):
            if self.writes:
                raise Refused(problem)
            self.findings.add(failed(problem), ".")
        elif descriptor is None or self.context.translator.is_unix:
            self.notes.append(f"{target.title} admits these groups: {', '.join(shares.groups(target.share))}. The "
                              "import cannot tell whether the old share admitted all their members.")

    def take(self, task: Task, outcome: Outcome, accounts: dict[str, Account], used: set[str]) -> None:
        self.growth[task.target] += outcome.counts.pop("growth", 0)
        self.counts.update(outcome.counts)
        if self.writes and task.target.has_acls and outcome.sids - self.sids:
            self.sids |= outcome.sids
            share_groups.note(task.target.root, outcome.sids)
        self.allowed |= outcome.allowed
        self.delivered.extend(outcome.delivered)
        self.reused.update(outcome.reused)
        self.removed += outcome.removed
        self.accounts.used |= used
        if accounts.keys() - self.accounts.known.keys():
            self.accounts.known |= accounts
            self.save_accounts()
        for finding, path in outcome.findings:
            self.findings.add(finding, path)

    def walk(self, report: Callable[[dict], None]) -> None:
        """New folders come last, because they may have the files that others have lost."""
        global _context
        _context = self.context
        if self.writes:
            guest.directory(self.state, 0o700)
            self.first.target.prepare()
            os.makedirs(self.first.path, 0o700, exist_ok=True)
            self.context.history.compact()
        if self.writes and not self.is_repeated:
            self.context.history.note_generation(self.context.origin(self.first.old, self.first.path),
                                                 self.first.generation)
        self.save_accounts()
        try:
            postponed: list[Task] = []
            self.process([self.first], postponed if self.is_repeated else None, report)
            equal = collections.Counter(one.identity for one in self.removed)  # their contents may differ
            self.context.history.spare = {one.identity: one for one in self.removed if equal[one.identity] == 1}
            self.process(postponed, None, report)
        finally:
            self.save_history()
            self.close_versions()

    def save_history(self) -> None:
        """Only what is on the disk may count as delivered."""
        if self.writes:
            guest.run("sync", "--file-system", self.first.path)
            self.context.history.add(self.delivered)
        self.saved = time.monotonic()
        del self.delivered[:]

    def close_versions(self) -> None:
        """The import writes past Samba, so files-watch does not see its changes."""
        if self.writes:
            import_history.close_versions()
        if self.writes and self.counts["updated"]:
            guest.systemctl("--no-block", "start", f"{share_upkeep.UNIT}.service")

    def process(self, todo: list[Task], postponed: list[Task] | None, report: Callable[[dict], None]) -> None:
        while todo:
            with concurrent.futures.ProcessPoolExecutor(WORKERS, multiprocessing.get_context("fork")) as pool:
                try:
                    for task in self.feed(pool, todo, report):
                        (postponed if task.is_new and postponed is not None else todo).append(task)
                except Stop:  # or each waiting task would run into its own timeout
                    for worker in multiprocessing.active_children():
                        worker.kill()
                    raise

    def feed(self, pool: concurrent.futures.Executor, todo: list[Task],
             report: Callable[[dict], None]) -> Iterator[Task]:
        """Yields the subfolders' tasks."""
        running: set[concurrent.futures.Future] = set()
        limit, reported = self.counts["files"] + FILES_PER_POOL, time.monotonic()
        while True:
            while todo and len(running) < 2 * WORKERS and self.counts["files"] < limit:
                running.add(pool.submit(work, todo.pop()))
            if not running:
                return
            done, running = concurrent.futures.wait(running, 1, concurrent.futures.FIRST_COMPLETED)
            for future in done:
                self.take(*(result := future.result()))
                yield from reversed(result[1].tasks)
            if time.monotonic() > self.saved + SAVE_SECONDS:
                self.save_history()
            if time.monotonic() > reported + 1:
                reported = time.monotonic()
                report({"files": self.context.progress[0], "copied_bytes": self.context.progress[1]})

    def add_last_findings(self) -> None:
        for one in self.removed:
            self.counts["moved" if one.identity in self.reused else "removed"] += 1
            if one.identity not in self.reused:
                self.findings.add(REMOVED, one.shown)
            if one.identity not in self.reused and one.has_own_acl:
                self.findings.add(import_history.OWN_ACL_GONE, one.shown)
        directory, target = self.accounts.directory, self.first.target
        if isinstance(target, Drive) and (sids := import_start.shut_out(self.allowed, target, directory)):
            self.findings.add(closed(f"{directory.list_of(sids)} had access, but the drive's groups do not include "
                                     "them"), ".")

    def space(self) -> dict:
        """For a dry run: what each quota and the disk must hold afterwards."""
        quotas: list[dict] = [{"name": target.title, "quota": int((target.quota_gb or 0) * subvolumes.GB) or None,
                               "needed": growth + used(target.root)} for target, growth in self.growth.items()]
        for one in quotas:
            if one["quota"] and one["needed"] > one["quota"]:
                self.findings.add(failed("the quota is too small"), str(one["name"]))
        folder = self.first.target.root if self.first.target.has_acls else os.path.dirname(self.first.target.root)
        if (needed := self.growth.total()) > (free := max(import_writer.usable_space(folder), 0)):
            self.findings.add(failed("the disk is too small"), folder)
        return {"quotas": sorted(quotas, key=lambda one: str(one["name"])), "disk_needed": needed, "disk_free": free}

    def summary(self) -> dict:
        self.add_last_findings()
        accounts, space = self.accounts, {} if self.writes else self.space()
        names = accounts.directory.names | {NOBODY: NOBODY, "S-1-5-32-544": "administrators"}
        rows = [{"old": accounts.label(sid), "sid": sid, "new": names.get(one.new)}
                for sid, one in accounts.known.items() if sid in accounts.used and accounts.is_foreign(sid)]
        if unused := accounts.unused(self.map):
            self.notes.append(f"These entries of the map file match nothing in this share: {', '.join(unused[:20])}")
        return {**{key: self.counts[key] for key in COUNTS}, **space, "failed": self.findings.total("failed"),
                "accounts": sorted(rows, key=lambda row: (not row["new"], str(row["old"]).lower()))[-ACCOUNTS_SHOWN:],
                "homes": [{"old": name, "new": home.title} for name, home in sorted((self.first.homes or {}).items())
                          if isinstance(home, Target)][:ACCOUNTS_SHOWN],
                "notes": self.notes, **self.findings.summary()}


def used(path: str) -> int:
    if not os.path.isdir(path):
        return 0
    if shares.has_versions(path) and subvolumes.is_one(path) and subvolumes.has_quotas(path):
        return int(subvolumes.used(path))
    return int(guest.ask("du", "--summarize", "--block-size=1", path, timeout=None)[1].split()[0])

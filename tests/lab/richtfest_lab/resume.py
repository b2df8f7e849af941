# SPDX-License-Identifier: GPL-3.0-or-later
"""The pytest option --resume: leaves out the tests that an unfinished run with the same inputs has passed.

The progress file is named after a fingerprint of the inputs. Each of its lines lists tests that have passed. Usually
that is one test. But once a module has set up a fixture of module or class scope, its later tests may depend on each
other. They get one line together, after all of them have passed, and are carried over together or not at all.
"""

import collections
import hashlib
import json
import os
import pathlib
from collections.abc import Iterator

import pytest

from richtfest_lab.faults.table import whole_lines
from richtfest_lab.suite import ISO, LOGS, PROGRAM

GENERATED_AT_TOP = {".git", "build", "run", "run-tour"}
CACHES = {"__pycache__", ".pytest_cache", ".mypy_cache", ".ruff_cache"}
# These select only where the output goes, and how much of it is kept.
OUTPUT_VARIABLES = {"RF_LAB_LOGS", "RF_KEEP_DISKS", "RF_LAB_SLOT", "RF_MODEL_SHRINK"}
OUTPUT_DIRECTORIES = {"RF_SCREENSHOTS"}  # the value matters, but the tests write the content


def files_below(top: pathlib.Path) -> Iterator[pathlib.Path]:
    """Files and links in a stable order, without build products and logs."""
    left_out = {top / name for name in GENERATED_AT_TOP} | {pathlib.Path(LOGS)}

    def below(directory: pathlib.Path) -> Iterator[pathlib.Path]:
        for path in sorted(directory.iterdir()):
            if path not in left_out and path.name not in CACHES:
                yield from below(path) if path.is_dir() and not path.is_symlink() else [path]

    return below(top)


def content(path: pathlib.Path) -> list[object]:
    """A link's target, and a regular file's executable bit and digest."""
    target = os.readlink(path) if path.is_symlink() else None
    if not path.is_file():
        return [target]
    with path.open("rb") as file:
        return [target, path.stat().st_mode & 0o100, hashlib.file_digest(file, "sha256").hexdigest()]


def named_input(value: str) -> object:
    """What a variable's value names. Directories hold images and applications, so sizes and times stand for them."""
    path = pathlib.Path(value)
    if os.path.isdir(value):
        return [(str(file), file.lstat().st_size, file.lstat().st_mtime_ns) for file in files_below(path)]
    return os.path.isfile(value) and content(path)


def fingerprint(top: pathlib.Path, tests: list[str]) -> str:
    """Of the source tree, the ISO, the program, the RF_* variables and the selected tests."""
    tree = [(str(path.relative_to(top)), content(path)) for path in files_below(top)]
    variables = [(name, value, name in OUTPUT_DIRECTORIES or named_input(value))
                 for name, value in sorted(os.environ.items())
                 if name.startswith("RF_") and name not in OUTPUT_VARIABLES | {"RF_ISO", "RF_PROGRAM"}]
    inputs = [tree, named_input(ISO), named_input(PROGRAM), variables, tests]
    return hashlib.sha256(json.dumps(inputs).encode()).hexdigest()


def skipped_by_mark(item: pytest.Item) -> bool:
    """Such a test sets up no fixture, so its module's other tests cannot depend on it."""
    conditions = [condition for mark in item.iter_markers("skipif") for condition in mark.args]
    return bool(item.get_closest_marker("skip")) or any(one and not isinstance(one, str) for one in conditions)


def module_of(test: str) -> str:
    return test.partition("::")[0]


class Resume:
    def __init__(self, config: pytest.Config) -> None:
        self.config = config
        self.path: pathlib.Path | None = None
        self.modules: dict[str, list[str]] = collections.defaultdict(list)  # the tests that this run is to run
        self.marked: set[str] = set()  # skipped by a mark
        self.carried: set[str] = set()
        self.outcomes: dict[str, str] = {}
        self.finished: set[str] = set()
        self.current = ""
        self.groups: dict[str, list[str]] = {}  # by module: the tests since it has set up shared state
        self.collection_errors = 0

    def passed_earlier(self, tests: list[str]) -> set[str]:
        rows = list(whole_lines(self.path))
        alone = {row["test"] for row in rows if "test" in row}
        carried = set(alone)
        for group in (set(row["group"]) for row in rows if "group" in row):
            # Any other test of that module could use the shared state, and would find it without the group's changes.
            module = module_of(min(group))
            if {test for test in tests if module_of(test) == module} <= group | alone | self.marked:
                carried |= group
        return carried

    def record(self, **row: object) -> None:
        """The line begins with a newline too, in case the last one was cut off."""
        self.path.parent.mkdir(parents=True, exist_ok=True)
        with self.path.open("a", encoding="utf-8") as file:
            file.write(f"\n{json.dumps(row)}\n")
            file.flush()
            os.fsync(file.fileno())

    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        tests = [item.nodeid for item in items]
        self.path = pathlib.Path(LOGS, "resume", f"{fingerprint(self.config.rootpath, tests)}.jsonl")
        self.marked = {item.nodeid for item in items if skipped_by_mark(item)}
        self.carried = self.passed_earlier(tests)
        if self.carried and set(tests) <= self.carried | self.marked:  # that run was killed after its last test
            self.path.unlink()
            self.carried = set()
        items[:] = [item for item in items if item.nodeid not in self.carried]
        for item in items:
            self.modules[module_of(item.nodeid)].append(item.nodeid)

    def pytest_report_collectionfinish(self) -> str:
        return f"resume: progress is kept in {self.path}; {len(self.carried)} tests have passed already"

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        self.collection_errors += report.failed

    def pytest_runtest_logstart(self, nodeid: str) -> None:
        self.current = nodeid

    @pytest.hookimpl(tryfirst=True)
    def pytest_fixture_setup(self, request: pytest.FixtureRequest) -> None:
        """Session fixtures do not count: they are caches, and every module must also run alone."""
        if request.scope in ("class", "module", "package"):
            self.groups.setdefault(module_of(self.current), [])

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if self.outcomes.get(report.nodeid) != "failed" and (report.when == "call" or not report.passed):
            self.outcomes[report.nodeid] = report.outcome

    def pytest_runtest_logfinish(self, nodeid: str) -> None:
        """Runs after the test's teardown, which includes the module's if the test is its last."""
        self.finished.add(nodeid)
        module, outcome = module_of(nodeid), self.outcomes.get(nodeid)
        group = self.groups.get(module)
        if group is None:
            if outcome == "passed":
                self.record(test=nodeid)
            return
        if outcome != "skipped" or nodeid not in self.marked:
            group.append(nodeid)
        if self.finished.issuperset(self.modules[module]) and {self.outcomes.get(test) for test in group} == {"passed"}:
            self.record(group=group)

    def count(self, outcome: str) -> int:
        """A test whose teardown was interrupted has not passed."""
        return sum(own == outcome and (own == "failed" or test in self.finished) for test, own in self.outcomes.items())

    def remaining(self) -> int:
        return sum(map(len, self.modules.values())) - len(self.finished)

    def pytest_sessionfinish(self, exitstatus: int) -> None:
        """After a complete pass, the next run starts anew."""
        if self.path and exitstatus == pytest.ExitCode.OK and not self.remaining():
            self.path.unlink(missing_ok=True)

    def pytest_unconfigure(self) -> None:
        """Prints after pytest's own summary, which counts only this run."""
        terminal = self.config.pluginmanager.getplugin("terminalreporter")
        if self.path and terminal:
            terminal.write_line(f"resume: {len(self.carried)} carried over from earlier runs, {self.count('passed')} "
                                f"passed now, {self.count('skipped')} skipped, {self.remaining()} not run")
            terminal.write_line(f"{len(self.carried) + self.count('passed')} passed, "
                                f"{self.count('failed') + self.collection_errors} failed")


def add_option(parser: pytest.Parser) -> None:
    parser.addoption("--resume", action="store_true",
                     help="leave out the tests that an unfinished run with the same code, ISO and settings has passed")


def configure(config: pytest.Config) -> None:
    """Options that run no test's body must neither record nor discard progress."""
    if config.getoption("resume", False) and not any(map(config.getoption, ("collectonly", "setuponly", "setupplan"))):
        config.pluginmanager.register(Resume(config), "lab-resume")

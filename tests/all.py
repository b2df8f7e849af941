#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs the tests of `make test`, and prints each job's time and one total.

    tests/all.py [NAME...]      parts, or single jobs such as lab-fleet

The default is unit, cli, compat, boot, network, lab and smoke; `check` means the first three. These parts run only
when they are named:

    rehearsal, tour             the sample customer: the rehearsal's core, and the tour's commands
    failover, pools             user-mode Linux, which needs a core of its own
    machine                     a whole machine with a nested Debian guest
    slow                        the core lab tests that exceed the time budget; slow-restore runs one file's

Unit tests (cmocka) report in TAP; the others use pytest. A unit test that is not built counts as failed. A lab test
that lacks QEMU, firmware or the ISO is skipped with its reason.
"""
import concurrent.futures
import io
import os
import pathlib
import re
import selectors
import signal
import subprocess
import sys
import tempfile
import threading
import time
import xml.etree.ElementTree

TOP = pathlib.Path(__file__).resolve().parents[1]
BUILD = pathlib.Path(os.environ.get("BUILD", TOP / "build"))
SANITIZED = BUILD / "asan"
PYTHON = "/usr/bin/python3"  # Debian's, which has Debian's pytest
LOOP_USERS = ("raid/disk/", "raid/inventory/", "installer/engine/", "installer/cli/", "installer/run/")
UNIT_SECONDS = 900
# addr2line gives a sanitizer's report its line numbers if llvm-symbolizer is not installed. With the default quarantine
# of 256 MiB of freed memory, the disk tests spend most of their time in fork() and page faults.
ASAN_OPTIONS = "allow_addr2line=1:quarantine_size_mb=8"


class Counts:
    """Passed, failed and skipped, with the names of what failed and why something was skipped; and the time taken."""

    def __init__(self):
        self.passed, self.failed, self.skipped = 0, [], []
        self.wall, self.cpu = 0.0, 0.0

    def add(self, other):
        self.passed += other.passed
        self.failed += other.failed
        self.skipped += other.skipped
        self.cpu += other.cpu


def scratch_file():
    return tempfile.TemporaryFile("a+", errors="replace")


def contents(file):
    file.seek(0)
    return file.read()


def execute(argv, out, counts, timeout=None, env=None, errors=subprocess.STDOUT):
    """Runs a command, and returns its exit status, or None if it was killed at the timeout.

    Adds its CPU time to `counts`. That includes every descendant that was waited for, but no detached daemon.
    """
    with subprocess.Popen(argv, cwd=TOP, env=env, stdout=out, stderr=errors) as process:
        with open(os.pidfd_open(process.pid), "rb") as handle, selectors.PollSelector() as selector:
            selector.register(handle, selectors.EVENT_READ)
            ended = selector.select(timeout)
        if not ended:
            os.kill(process.pid, signal.SIGKILL)
        _, status, usage = os.wait4(process.pid, 0)
        process.returncode = os.waitstatus_to_exitcode(status)
    counts.cpu += usage.ru_utime + usage.ru_stime
    return process.returncode if ended else None


def unit_program(program, out):
    """One cmocka program: counts its TAP lines; one that dies without a plan line is a failure."""
    counts = Counts()
    env = {"ASAN_OPTIONS": ASAN_OPTIONS, **os.environ, "CMOCKA_MESSAGE_OUTPUT": "TAP"}
    with scratch_file() as stdout, scratch_file() as stderr:
        status = execute([program], stdout, counts, UNIT_SECONDS, env, stderr)
        tap = contents(stdout)
        text = tap + contents(stderr)
    for line in tap.splitlines():
        match = re.match(r"\s*(not )?ok \d+ (?:- )?(.*)", line)
        if not match:
            continue
        if "# SKIP" in match.group(2):  # this cmocka writes "not ok 2 # SKIP name"
            counts.skipped.append(f"{program.name}: {match.group(2).replace('# SKIP', '').strip()}")
        elif match.group(1):
            counts.failed.append(f"{program.name}: {match.group(2)}")
        else:
            counts.passed += 1
    if status is None:
        counts.failed.append(f"{program.name}: did not end within {UNIT_SECONDS} s")
    elif status != 0 and not counts.failed:
        counts.failed.append(f"{program.name}: ended with {status}")
    if counts.failed:
        print(text, file=out)
    for line in text.splitlines():
        if "skipped:" in line:
            print("  ", line.strip(), file=out)
    return counts


def unit_source(source):
    """Runs the source's program; returns its counts and what to print. One that is missing or outdated fails."""
    program = SANITIZED / source.relative_to(TOP).with_suffix("")
    counts, out, started = Counts(), io.StringIO(), time.monotonic()
    if program.exists() and program.stat().st_mtime >= source.stat().st_mtime:
        counts = unit_program(program, out)
    else:
        counts.failed.append(f"{program.name}: not built (make unit-build)")
    print(f"  {program.parent.name}/{program.name}: {counts.passed} passed, {len(counts.failed)} failed "
          f"({time.monotonic() - started:.1f} s, {counts.cpu:.1f} s CPU)", file=out)
    return counts, out.getvalue()


def unit(out):
    """Runs the program of every source below tests/unit, in two queues.

    Users of loop devices would see each other's disks, so they run one at a time. The others mostly wait for timeouts.
    """
    counts, runs = Counts(), []
    with concurrent.futures.ThreadPoolExecutor(1) as disks, concurrent.futures.ThreadPoolExecutor(3) as others:
        for source in sorted((TOP / "tests/unit").rglob("test_*.c")):
            path = source.relative_to(TOP / "tests/unit").as_posix()
            # test_holder needs no loop device, and its 10 s wait would lengthen the slower queue.
            uses_loop = path.startswith(LOOP_USERS) and path != "raid/disk/test_holder.c"
            runs.append((disks if uses_loop else others).submit(unit_source, source))
        for run in runs:
            one, text = run.result()
            print(text, end="", file=out, flush=True)
            counts.add(one)
    if counts.passed == 0:
        counts.failed.append("unit: no test ran")
    return counts


def pytest_part(name, out, *options):
    """Some pytest tests; their junit file is what is counted."""
    counts = Counts()
    report = BUILD / f"test-{name}.xml"
    report.unlink(missing_ok=True)
    status = execute([PYTHON, "-m", "pytest", "-q", "-rs", "-p", "no:cacheprovider", "--durations=10",
                      "--durations-min=10", f"--junitxml={report}", *options], out, counts)
    if not report.exists():
        counts.failed.append(f"{name}: pytest ended with {status}")
        return counts
    for case in xml.etree.ElementTree.parse(report).iter("testcase"):
        test = f"{name}: {case.get('name')}"
        if faults := case.findall("failure") + case.findall("error"):
            place = (faults[0].text or "").rstrip().rpartition("\n")[2]
            counts.failed.append(f"{test}: {' '.join(faults[0].get('message', '').split())[:400]} ({place[:120]})")
        elif case.find("skipped") is not None:
            counts.skipped.append(f"{test}: {case.find('skipped').get('message')}")
        else:
            counts.passed += 1
    if status != 0 and not counts.failed:  # interrupted, or nothing was collected
        counts.failed.append(f"{name}: pytest ended with {status}")
    return counts


def pytest_job(name, *options):
    """A job is (name, work). Its name up to the first hyphen is the part that it belongs to."""
    return name, lambda out: pytest_part(name, out, *options)


def network_jobs():
    """One job per file, the largest first."""
    files = sorted((TOP / "tests/network").rglob("test_*.py"), key=lambda path: -path.stat().st_size)
    return [pytest_job(f"network-{path.stem.removeprefix('test_')}", path) for path in files]


def cli_jobs():
    """Two jobs that take every second file each."""
    files = sorted(path for path in (TOP / "tests/cli").rglob("test_*.py") if path != TOP / BOOT_CHOICE)
    return [pytest_job(f"cli-{half + 1}", *files[half::2]) for half in range(2)]


def lab_files(*names):
    return [f"tests/lab/test_{name}.py" for name in names]


def lab_job(name):
    return pytest_job(f"lab-{name}", *QUICK, *LAB_GROUPS[name])


def slow_jobs():
    """One job per file that has tests marked `slow`, so that .ci/run can choose among them."""
    files = [path for path in sorted((TOP / "tests/lab").glob("test_*.py"))
             if re.search(r"^(\s*@|pytestmark\b.*)pytest\.mark\.slow\b", path.read_text(), re.MULTILINE)]
    return [pytest_job(f"slow-{path.stem.removeprefix('test_')}", "-m", "slow", path) for path in files]


QUICK = ("-m", "core and not slow")
SMOKE, REHEARSAL, TOUR = lab_files("smoke", "rehearsal", "tour")
# These take long, so they are jobs of their own; the job `lab-other` has all remaining files. Files that use the
# fixtures `url_iso` or `house` must share one job, because those have fixed paths.
LAB_GROUPS = {
    "operations": lab_files("hazards", "operations", "pools", "release_state", "replication", "restore",
                            "shared_pools"),
    "accounts": lab_files("existing_domain", "identity", "identity_profile", "office"),
    "drives": lab_files("drives", "shares", "share_watch"),
    "fleet": lab_files("fleet", "fleet_backup", "fleet_cluster", "fleet_status", "workstation"),
    "recover": lab_files("recover"),
    "native": lab_files("native_guests"),
}
SEPARATE = [SMOKE, REHEARSAL, TOUR, *(path for files in LAB_GROUPS.values() for path in files)]
BOOT_CHOICE = "tests/cli/test_boot_choice.py"  # GRUB's emulator needs too much CPU time for `make check`
CHECK = {"unit", "cli", "compat"}
REQUIRED_IN_CI = {"smoke", "rehearsal", "failover", "pools"}
ON_REQUEST = {"rehearsal", "tour", "failover", "pools", "machine", "slow"}
# Each queue is (jobs at a time, jobs), and all queues run at once. Three jobs keep two cores busy, because each also
# waits; more would make timeouts fire. The longest jobs start first, and the short ones fill the end. The unit tests
# run four programs at once, so they wait for the first free place. They must not be last: their disk tests run one at a
# time, and would leave a core idle. The network tests mostly wait for packets that must not arrive. The command-line
# tests follow them, and use the time in which the machine waits.
QUEUES = [
    (3, [pytest_job("smoke", "-m", "core", SMOKE),
         pytest_job("lab-other", *QUICK, *(f"--ignore={path}" for path in SEPARATE), "tests/lab"),
         lab_job("operations"),
         ("unit", unit),
         *(lab_job(name) for name in LAB_GROUPS if name != "operations")]),
    (2, [*network_jobs(), pytest_job("boot", BOOT_CHOICE), *cli_jobs(), pytest_job("compat", "tests/compat")]),
    (1, [pytest_job("rehearsal", *QUICK, REHEARSAL), pytest_job("tour", *QUICK, TOUR)]),
    (2, slow_jobs()),
    (1, [pytest_job("failover", "tests/lab/test_failover.py"),
         pytest_job("pools", "tests/lab/test_pool_kinds.py::test_a_guest_runs_on_a_server_and_on_volumes"),
         pytest_job("machine", "-m", "long", SMOKE)]),
]
PRINTING = threading.Lock()


def counted(name, work, out):
    """Does a job's work; its headline, what it prints and its sum go to `out`."""
    started = time.monotonic()
    print(f"== {name}", file=out, flush=True)
    try:
        counts = work(out)
    except Exception as why:  # it must not be missing from the sum
        counts = Counts()
        counts.failed.append(f"{name}: {why!r}")
    if os.environ.get("CI") and name in REQUIRED_IN_CI and counts.skipped:
        counts.failed.append(f"{name}: CI must not skip it")
    counts.wall = time.monotonic() - started
    print(f"== {name}: {counts.passed} passed, {len(counts.failed)} failed, {len(counts.skipped)} skipped "
          f"({counts.wall:.0f} s, {counts.cpu:.0f} s CPU)", file=out, flush=True)
    return counts


def run_job(name, work):
    """Prints the job's output in one piece when it has ended."""
    with scratch_file() as out:
        counts = counted(name, work, out)
        with PRINTING:
            print(contents(out), end="", flush=True)
    return counts


def part_of(name):
    return name.partition("-")[0]


def run_jobs(names):
    """Runs the jobs that these names select, and returns {job: its counts}."""
    pools, futures = [], {}
    for width, jobs in QUEUES:
        pools.append(concurrent.futures.ThreadPoolExecutor(width))
        futures |= {name: pools[-1].submit(run_job, name, work) for name, work in jobs if names & {name, part_of(name)}}
    try:
        return {name: future.result() for name, future in futures.items()}
    finally:  # after Ctrl-C, start no more jobs
        for pool in pools:
            pool.shutdown(wait=False, cancel_futures=True)


def host_cpu():
    """The CPU seconds that all processes of this host have used since boot."""
    user, nice, system, _idle, _iowait, irq, softirq = map(int, pathlib.Path("/proc/stat").read_text().split()[1:8])
    return (user + nice + system + irq + softirq) / os.sysconf("SC_CLK_TCK")


def print_times(results, wall, host):
    """The host's row also covers what the jobs' rows miss: detached daemons, killed containers and other programs."""
    rows = sorted(((name, one.wall, one.cpu) for name, one in results.items()), key=lambda row: -row[1])
    rows += [("all jobs", wall, sum(one.cpu for one in results.values())), ("whole host", wall, host)]
    width = max(len(row[0]) for row in rows)
    print(f"{'job':{width}}  wall (s)  CPU (s)")
    for name, elapsed, cpu in rows:
        print(f"{name:{width}}  {elapsed:8.0f}  {cpu:7.0f}")


def main(arguments):
    jobs = {name for _, queue in QUEUES for name, _ in queue}
    parts = set(map(part_of, jobs))
    names = set(arguments or parts - ON_REQUEST)
    if "check" in names:
        names = names - {"check"} | CHECK
    if unknown := names - parts - jobs:
        sys.exit(f"unknown part or job {', '.join(sorted(unknown))}; choose from: check, "
                 f"{', '.join(sorted(parts | jobs))}")
    print(f"running: {', '.join(sorted(names))}", flush=True)
    started, host = time.monotonic(), host_cpu()
    results, total = run_jobs(names), Counts()
    for counts in results.values():
        total.add(counts)
    for text in total.skipped:
        print("skipped:", text)
    print_times(results, time.monotonic() - started, host_cpu() - host)
    for text in total.failed:
        print("failed:", text)
    print(f"{total.passed} passed, {len(total.failed)} failed, {len(total.skipped)} skipped")
    return 1 if total.failed or not total.passed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))

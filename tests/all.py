#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs the tests of `make test` and prints one total.

    tests/all.py [PART...]      unit, cli, compat, boot, network, lab, smoke, or check for the first three; default: all
    tests/all.py failover       is no part of that default: fencing needs an idle host
    tests/all.py pools          neither is this: user-mode Linux needs a core of its own
    tests/all.py slow           nor these: the core lab tests that exceed the time budget

Unit tests (cmocka) report in TAP; the others use pytest. A unit test that is not built counts as failed. A lab test
that lacks QEMU, firmware or the ISO is skipped with its reason.
"""
import concurrent.futures
import io
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import threading
import time
import xml.etree.ElementTree

TOP = pathlib.Path(__file__).resolve().parents[1]
BUILD = pathlib.Path(os.environ.get("BUILD", TOP / "build"))
PYTHON = "/usr/bin/python3"  # Debian's, which has Debian's pytest
LOOP_USERS = ("raid/disk/", "raid/inventory/", "installer/engine/", "installer/cli/", "installer/run/")
# RF_UNIT_QUICK=1 skips these, which take most of the unit tests' time.
SLOW_UNITS = ("builder/test_build", "engine/test_kill_points", "system/test_private", "disk/test_step_clear",
              "disk/test_wipe")


class Counts:
    """Passed, failed and skipped, with the names of what failed and why something was skipped."""

    def __init__(self):
        self.passed, self.failed, self.skipped = 0, [], []

    def add(self, other):
        self.passed += other.passed
        self.failed += other.failed
        self.skipped += other.skipped


def unit_program(program, out):
    """One cmocka program: counts its TAP lines; one that dies without a plan line is a failure."""
    counts = Counts()
    env = dict(os.environ, CMOCKA_MESSAGE_OUTPUT="TAP")
    try:
        run = subprocess.run([program], cwd=TOP, env=env, capture_output=True, text=True, errors="replace", timeout=900)
    except subprocess.TimeoutExpired:
        counts.failed.append(f"{program.name}: did not end within 900 s")
        return counts
    for line in run.stdout.splitlines():
        match = re.match(r"\s*(not )?ok \d+ (?:- )?(.*)", line)
        if not match:
            continue
        if "# SKIP" in match.group(2):  # this cmocka writes "not ok 2 # SKIP name"
            counts.skipped.append(f"{program.name}: {match.group(2).replace('# SKIP', '').strip()}")
        elif match.group(1):
            counts.failed.append(f"{program.name}: {match.group(2)}")
        else:
            counts.passed += 1
    if run.returncode != 0 and not counts.failed:
        counts.failed.append(f"{program.name}: ended with {run.returncode}")
    if counts.failed:
        print(run.stdout, run.stderr, file=out)
    for line in (run.stdout + run.stderr).splitlines():
        if "skipped:" in line:
            print("  ", line.strip(), file=out)
    return counts


def unit_source(source):
    """Runs the source's program; returns its counts and what to print. One that is missing or outdated fails."""
    program = BUILD / source.relative_to(TOP).with_suffix("")
    counts, out, started = Counts(), io.StringIO(), time.monotonic()
    if os.environ.get("RF_UNIT_QUICK") == "1" and str(program).endswith(SLOW_UNITS):
        counts.skipped.append(f"{program.name}: RF_UNIT_QUICK=1")
    elif program.exists() and program.stat().st_mtime >= source.stat().st_mtime:
        counts = unit_program(program, out)
    else:
        counts.failed.append(f"{program.name}: not built (make unit-build)")
    print(f"  {program.parent.name}/{program.name}: {counts.passed} passed, {len(counts.failed)} failed "
          f"({time.monotonic() - started:.1f} s)", file=out)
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
    run = subprocess.run([PYTHON, "-m", "pytest", "-q", "-rs", "-p", "no:cacheprovider", f"--junitxml={report}", *options],
                         cwd=TOP, stdout=out, stderr=subprocess.STDOUT)
    if not report.exists():
        counts.failed.append(f"{name}: pytest ended with {run.returncode}")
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
    if run.returncode != 0 and not counts.failed:  # interrupted, or nothing was collected
        counts.failed.append(f"{name}: pytest ended with {run.returncode}")
    return counts


def pytest_job(name, *options):
    """A job is (name, work). Its name up to the first hyphen is the part that it belongs to."""
    return name, lambda out: pytest_part(name, out, *options)


def network_jobs():
    """One job per file, the largest first."""
    files = sorted((TOP / "tests/network").rglob("test_*.py"), key=lambda path: -path.stat().st_size)
    return [pytest_job(f"network-{path.stem.removeprefix('test_')}", path) for path in files]


def lab_files(*names):
    return [f"tests/lab/test_{name}.py" for name in names]


QUICK = ("-m", "core and not slow")
SMOKE = "tests/lab/test_smoke.py"
# These take long, so they are jobs of their own. Otherwise the last lab tests would leave a core idle.
GUEST_OPERATIONS = lab_files("operations", "pools", "release_state", "replication", "restore", "shared_pools")
ACCOUNTS = lab_files("existing_domain", "identity", "office")
DRIVES = lab_files("drives", "shares")
SEPARATE = [SMOKE, *GUEST_OPERATIONS, *ACCOUNTS, *DRIVES]
BOOT_CHOICE = "tests/cli/test_boot_choice.py"  # GRUB's emulator needs too much CPU time for `make check`
CHECK = [("unit", unit), pytest_job("cli", "tests/cli", f"--ignore={BOOT_CHOICE}"),
         pytest_job("compat", "tests/compat")]
# Each queue is (jobs at a time, jobs), and all queues run at once. The longest jobs start first. The network tests
# mostly wait for packets that must not arrive.
QUEUES = [
    (3, [pytest_job("smoke", SMOKE),
         pytest_job("lab", *QUICK, *(f"--ignore={path}" for path in SEPARATE), "tests/lab"),
         *CHECK,
         pytest_job("lab-operations", *QUICK, *GUEST_OPERATIONS),
         pytest_job("lab-accounts", *QUICK, *ACCOUNTS),
         pytest_job("lab-drives", *QUICK, *DRIVES)]),
    (2, [*network_jobs(), pytest_job("boot", BOOT_CHOICE)]),
    (1, [pytest_job("failover", "tests/lab/test_failover.py"),
         pytest_job("pools", "tests/lab/test_pool_kinds.py::test_a_guest_runs_on_a_server_and_on_volumes"),
         pytest_job("slow", "-m", "slow", "tests/lab")]),
]
PRINTING = threading.Lock()


def counted(name, work, out):
    """Does a part's work; its headline, what it prints and its sum go to `out`."""
    started = time.monotonic()
    print(f"== {name}", file=out, flush=True)
    try:
        counts = work(out)
    except Exception as why:  # it must not be missing from the sum
        counts = Counts()
        counts.failed.append(f"{name}: {why!r}")
    print(f"== {name}: {counts.passed} passed, {len(counts.failed)} failed, {len(counts.skipped)} skipped "
          f"({time.monotonic() - started:.0f} s)", file=out, flush=True)
    return counts


def run_job(name, work):
    """Prints the job's output in one piece when it has ended."""
    with tempfile.TemporaryFile("w+", errors="replace") as out:
        counts = counted(name, work, out)
        out.seek(0)
        with PRINTING:
            print(out.read(), end="", flush=True)
    return counts


def part_of(job):
    return job[0].partition("-")[0]


def run_parts(parts):
    """Returns the total of these parts."""
    total, pools, futures = Counts(), [], []
    for width, jobs in QUEUES:
        pools.append(concurrent.futures.ThreadPoolExecutor(width))
        futures += [pools[-1].submit(run_job, *job) for job in jobs if part_of(job) in parts]
    try:
        for future in futures:
            total.add(future.result())
    finally:  # after Ctrl-C, start no more jobs
        for pool in pools:
            pool.shutdown(wait=False, cancel_futures=True)
    return total


def main(names):
    known = {part_of(job) for _, jobs in QUEUES for job in jobs}
    parts = set(names or known - {"failover", "pools", "slow"})
    if "check" in parts:
        parts = parts - {"check"} | set(map(part_of, CHECK))
    if parts - known:
        sys.exit(f"unknown part {', '.join(sorted(parts - known))}; choose from: check, {', '.join(sorted(known))}")
    print(f"running: {', '.join(sorted(parts))}", flush=True)
    total = run_parts(parts)
    for text in total.skipped:
        print("skipped:", text)
    for text in total.failed:
        print("failed:", text)
    print(f"{total.passed} passed, {len(total.failed)} failed, {len(total.skipped)} skipped")
    return 1 if total.failed or not total.passed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))

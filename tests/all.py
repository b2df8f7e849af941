#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""The whole suite, with one line at the end that counts everything.

    tests/all.py [unit] [cli] [network] [lan] [lab]        parts; all of them by default

Those of the network mostly wait for packets that must not come, so the parts run side by side; the machines in QEMU then have both
processors for themselves. Unit tests (cmocka) speak TAP; the others are pytest. A unit test that is not built counts as failed; a machine's test that lacks
QEMU, firmware or the ISO is skipped and says why.
"""
import concurrent.futures
import os
import pathlib
import re
import subprocess
import sys
import tempfile
import time
import xml.etree.ElementTree

TOP = pathlib.Path(__file__).resolve().parents[1]
BUILD = pathlib.Path(os.environ.get("BUILD", TOP / "build"))
PYTHON = "/usr/bin/python3"  # Debian's, which has Debian's pytest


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
        run = subprocess.run([program], cwd=TOP, env=env, capture_output=True, text=True, errors="replace", timeout=300)
    except subprocess.TimeoutExpired:
        counts.failed.append(f"{program.name}: did not end within 300 s")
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


def unit(out):
    """The program of every source below tests/unit; one that is not built, or older than its source, is a failure."""
    counts = Counts()
    for source in sorted((TOP / "tests/unit").rglob("test_*.c")):
        program = BUILD / source.relative_to(TOP).with_suffix("")
        if not program.exists() or program.stat().st_mtime < source.stat().st_mtime:
            counts.failed.append(f"{program.name}: not built (make unit-build)")
            continue
        one = unit_program(program, out)
        print(f"  {program.parent.name}/{program.name}: {one.passed} passed, {len(one.failed)} failed", file=out, flush=True)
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
        if case.find("failure") is not None or case.find("error") is not None:
            counts.failed.append(test)
        elif case.find("skipped") is not None:
            counts.skipped.append(f"{test}: {case.find('skipped').get('message')}")
        else:
            counts.passed += 1
    return counts


LAN = "tests/network/test_lan.py"  # the longest of them
BESIDE = {  # these run side by side
    "unit": unit,
    "cli": lambda out: pytest_part("cli", out, "tests/cli"),
    "network": lambda out: pytest_part("network", out, f"--ignore={LAN}", "tests/network"),
    "lan": lambda out: pytest_part("lan", out, LAN),
}
ALONE = {"lab": lambda out: pytest_part("lab", out, "-m", "core", "tests/lab")}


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


def side_by_side(parts):
    """Each one's output is kept until it has ended, so that they don't mix."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        outs = [tempfile.TemporaryFile("w+", errors="replace") for _ in parts]
        works = [pool.submit(counted, name, work, out) for (name, work), out in zip(parts, outs)]
        for work, out in zip(works, outs):
            work.result()
            out.seek(0)
            print(out.read(), end="", flush=True)
    return [work.result() for work in works]


def main(names):
    unknown = set(names) - set(BESIDE) - set(ALONE)
    if unknown:
        sys.exit(f"there is no part {', '.join(sorted(unknown))}; there are: {', '.join([*BESIDE, *ALONE])}")
    total = Counts()
    for counts in side_by_side([part for part in BESIDE.items() if part[0] in names or not names]):
        total.add(counts)
    for name, work in ALONE.items():
        if name in names or not names:
            total.add(counted(name, work, sys.stdout))
    for text in total.skipped:
        print("skipped:", text)
    for text in total.failed:
        print("failed:", text)
    print(f"{total.passed} passed, {len(total.failed)} failed, {len(total.skipped)} skipped")
    return 1 if total.failed or not total.passed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))

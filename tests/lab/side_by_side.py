#!/usr/bin/python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Long tests whose machines have one processor each, as many at a time as this host has of them:

    side_by_side.py test_kill_points.py test_io_faults.py             all tests of these files
    side_by_side.py -n 3 test_levels.py -k raid5                      three at a time; the rest goes to pytest

Each test is a pytest of its own. What it says lies in RF_LAB_LOGS (build/lab), side-by-side/TEST.log; here is a line for each that has ended, and the tables at the
end. SIGTERM and Ctrl-C end all of them, with their machines. Started again, it goes on where the tests do."""

import argparse
import concurrent.futures
import os
import re
import signal
import subprocess
import sys
import time

HERE = os.path.dirname(os.path.abspath(__file__))
LOGS = os.path.abspath(os.environ.get("RF_LAB_LOGS") or os.path.join(HERE, "..", "..", "build", "lab"))
PYTEST = [sys.executable, "-m", "pytest", "-q", "-p", "no:cacheprovider"]
MEMORY = 3 << 30  # of a machine, with what its disks take of it
NOTHING = 5  # pytest's exit code where a test was not there


def memory_available():
    """Bytes."""
    with open("/proc/meminfo", encoding="ascii") as meminfo:
        return int(re.search(r"^MemAvailable:\s+(\d+) kB", meminfo.read(), re.MULTILINE).group(1)) * 1024


def names_of(words):
    """The tests, as pytest names them. Files are those of this folder; paths in the environment are as they were given."""
    words = [os.path.join(HERE, os.path.basename(word)) if word.endswith(".py") else word for word in words]
    done = subprocess.run([*PYTEST, "--collect-only", *words], capture_output=True, text=True, check=False)
    names = [line for line in done.stdout.splitlines() if "::" in line and " " not in line.partition("[")[0]]
    if not names:
        sys.exit(done.stdout + done.stderr)
    return names


class Hall:
    """Where they run."""

    def __init__(self, places):
        self._free = list(range(places))
        self._running = set()
        self.closed = False

    def run(self, name):
        """One test to its end: (its name, pytest's exit code, where its log is, seconds)."""
        log = os.path.join(LOGS, "side-by-side", re.sub(r"[^A-Za-z0-9_.-]+", "_", name.rpartition("/")[2]) + ".log")
        if self.closed:
            return name, None, log, 0
        place, started = self._free.pop(), time.monotonic()
        with open(log, "w", encoding="utf-8") as said:
            file, _, test = name.partition("::")
            command = ["setpriv", "--pdeathsig", "TERM", *PYTEST, "-rs", "-s", f"{os.path.join(HERE, os.path.basename(file))}::{test}"]
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=said, stderr=said, start_new_session=True,
                                       env={**os.environ, "RF_LAB_SLOT": str(place)})
            self._running.add(process)
            code = process.wait()
        self._running.discard(process)
        self._free.append(place)
        return name, code, log, time.monotonic() - started

    def close(self):
        """Each ends its machines by itself."""
        self.closed = True
        for process in list(self._running):
            process.send_signal(signal.SIGTERM)


def summary_of(log):
    """The tables and pytest's last line."""
    with open(log, encoding="utf-8", errors="replace") as file:
        text = file.read()
    return text.strip().rpartition("\n")[2], re.findall(r"^=+ (\S+\.jsonl) =+\n(.*?)(?=^===|^\d+ \w+|\Z)", text, re.MULTILINE | re.DOTALL)


def interrupt(_number, _frame):
    """SIGTERM, as Ctrl-C."""
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    raise KeyboardInterrupt


def main():
    """0: all have passed."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("-n", type=int, default=max(1, min(len(os.sched_getaffinity(0)), memory_available() // MEMORY)), help="how many at a time")
    options, words = parser.parse_known_args()
    os.makedirs(os.path.join(LOGS, "side-by-side"), exist_ok=True)
    signal.signal(signal.SIGTERM, interrupt)
    hall, wrong, tables = Hall(options.n), 0, {}
    with concurrent.futures.ThreadPoolExecutor(options.n) as pool:
        try:
            for done in concurrent.futures.as_completed([pool.submit(hall.run, name) for name in names_of(words)]):
                name, code, log, seconds = done.result()
                words, found = summary_of(log)
                tables.update(found)  # of one file the newest has all rows
                wrong += code not in (0, NOTHING)
                print(f"{seconds / 60:6.1f} min  {'ok    ' if code == 0 else 'FAILED'}  {name}  {words}{'' if code == 0 else f'  {log}'}", flush=True)
        except KeyboardInterrupt:
            hall.close()
            wrong += 1
    for name, text in tables.items():
        print(f"\n{name}\n{text.rstrip()}")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())

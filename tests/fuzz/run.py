#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs fuzz targets one after the other and prints what each one got. `make fuzz` builds them first.

Exit status 1: a target found a fault. Its log and the input are in BUILD/fuzz/TARGET.
"""

import argparse
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from pathlib import Path

import seeds

BUILD = (seeds.TOP / os.environ.get("BUILD", "build") / "fuzz").resolve()


def cpu_seconds(pid):
    fields = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def supervise(process, limit):
    """Returns the CPU time used. libFuzzer's own limit is wall time, which says little on a busy host."""
    while not os.waitid(os.P_PID, process.pid, os.WEXITED | os.WNOHANG | os.WNOWAIT):
        if limit and cpu_seconds(process.pid) >= limit:
            process.send_signal(signal.SIGUSR1)  # libFuzzer prints its statistics and exits with 0
            limit = None
        time.sleep(0.5)
    used = cpu_seconds(process.pid)
    process.wait()
    return used


def prepare(target, folder, runs):
    """Writes the seeds and returns libFuzzer's arguments. A run with a fixed count ignores earlier runs' corpus."""
    shutil.rmtree(folder / "seeds", ignore_errors=True)
    for name in ("seeds", "corpus"):
        (folder / name).mkdir(parents=True, exist_ok=True)
    for number, seed in enumerate(getattr(seeds, target)()):
        (folder / "seeds" / str(number)).write_bytes(seed)
    arguments = [f"-artifact_prefix={folder}/", "-print_final_stats=1", "-timeout=120"]
    if hasattr(seeds, f"{target}_words"):
        (folder / "words").write_text(getattr(seeds, f"{target}_words")())
        arguments.append(f"-dict={folder}/words")
    return [*arguments, *([f"-runs={runs}", "-seed=1", "-reload=0"] if runs else [folder / "corpus"]), folder / "seeds"]


def fuzz(target, options):
    folder = BUILD / target
    command = [BUILD / f"tests/fuzz/fuzz_{target}", *prepare(target, folder, options.runs)]
    # Several parsers read files, and a disk would slow them down.
    with tempfile.TemporaryDirectory(dir="/dev/shm") as scratch, (folder / "log").open("w") as log:
        env = dict(os.environ, TMPDIR=scratch, RICHTFEST_RECIPES="postinstall/recipes")
        process = subprocess.Popen(command, cwd=seeds.TOP, env=env, stdout=log, stderr=log)
        used = supervise(process, None if options.runs else options.seconds)
    text = (folder / "log").read_text(errors="replace")
    executions = re.search(r"number_of_executed_units: (\d+)", text)
    passed = process.returncode == 0 and executions is not None
    if not passed:
        print("\n".join(text.splitlines()[-60:]))
    print(f"{target}: {'passed' if passed else 'FAILED'}, {executions[1] if executions else 0} executions, "
          f"{used:.0f} s of CPU time", flush=True)
    return passed


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=300, help="CPU time for each target")
    parser.add_argument("--runs", type=int, help="instead, this many executions with a fixed random seed")
    parser.add_argument("targets", nargs="+")
    options = parser.parse_args()
    results = [fuzz(target, options) for target in options.targets]
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main())

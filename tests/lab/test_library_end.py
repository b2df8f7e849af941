# SPDX-License-Identifier: GPL-3.0-or-later
"""A lab that is told to end: its machines end, too, and what has failed so far is not lost."""

import os
import signal
import subprocess
import sys
import time

import pytest

import side_by_side

pytestmark = pytest.mark.long

HERE = os.path.dirname(__file__)
TESTS = """
import os, subprocess
import pytest

@pytest.fixture
def machine():
    made = subprocess.Popen(["sleep", "1000"], start_new_session=True)
    with open("machine.new", "w") as file:
        file.write(str(made.pid))
    os.rename("machine.new", "machine")
    yield made
    made.kill()
    made.wait()

def test_that_fails():
    assert not "seen before the end"

def test_that_takes_hours(machine):
    machine.wait()
"""


def wait_for(path):
    deadline = time.monotonic() + 60
    while not os.path.exists(path):
        assert time.monotonic() < deadline
        time.sleep(0.1)


@pytest.fixture
def folder(tmp_path):
    (tmp_path / "test_it.py").write_text(TESTS)
    return tmp_path


def begin(folder, command):
    return subprocess.Popen(command, cwd=folder, env={**os.environ, "PYTHONPATH": HERE, "RF_LAB_LOGS": str(folder)},
                            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)


def test_its_machines_end_and_its_failures_are_told(folder):
    run = begin(folder, [sys.executable, "-m", "pytest", "-q", "-p", "conftest", "-p", "no:cacheprovider", "test_it.py"])
    wait_for(folder / "machine")
    run.send_signal(signal.SIGTERM)
    said = run.communicate(timeout=60)[0]
    assert not os.path.exists(f"/proc/{(folder / 'machine').read_text()}")
    assert run.returncode == 2 and "seen before the end" in said and "1 failed" in said, said


def test_several_at_a_time(tmp_path):
    """Each has a log of its own, and the tables stand at the end."""
    run = subprocess.run([sys.executable, os.path.join(HERE, "side_by_side.py"), "-n", "2", "test_library_table.py", "-k", "as_a_table or shown_is_known"],
                         env={**os.environ, "RF_LAB_LOGS": str(tmp_path)}, capture_output=True, text=True, timeout=120, check=False)
    assert run.returncode == 0 and run.stdout.count(" ok ") == 2, run.stdout + run.stderr
    assert len(os.listdir(tmp_path / "side-by-side")) == 2


def test_the_newest_table_of_a_log(tmp_path):
    log = tmp_path / "a.log"
    log.write_text("said\n==== a.jsonl ====\nseed  cut\n1     2\n\n        done  left\nsingle  1     2\n==== lab ====\n3 machines\n1 passed in 3 s\n")
    assert side_by_side.summary_of(log) == ("1 passed in 3 s", [("a.jsonl", "seed  cut\n1     2\n\n        done  left\nsingle  1     2\n")])

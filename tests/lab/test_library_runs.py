# SPDX-License-Identifier: GPL-3.0-or-later
"""The lab's rules for a run: marks and --resume. Each test runs pytest with the lab's conftest.py on tiny files."""

import os
import pathlib
import shutil
import signal
import subprocess
import sys

import pytest

from richtfest_lab import resume

pytestmark = pytest.mark.core

HERE = pathlib.Path(__file__).parent
# step() logs its name, and then does what the variable ACT_name says.
HEAD = """import os, signal, pytest
pytestmark = pytest.mark.long

def step(name):
    with open(os.environ["TRACE"], "a") as trace:
        print(name, file=trace)
    act = os.environ.get(f"ACT_{name}", "")
    if act.startswith("SIG"):
        os.kill(os.getpid(), getattr(signal, act))
    elif act:
        getattr(pytest, act)(name)

@pytest.fixture(scope="module")
def shared():
    yield
    step("end")

@pytest.fixture
def own():
    yield
    step("teardown")
"""


class Tree:
    """A source tree without git. The logs, the ISO and the program are outside it."""

    def __init__(self, folder):
        self.folder, self.top = folder, folder / "tree"
        (self.top / "lab").mkdir(parents=True)
        (self.top / "pytest.ini").touch()
        shutil.copy(HERE / "conftest.py", self.top / "lab")

    def module(self, name, *tests):
        """A test is "NAME(FIXTURES)", after any lines of decorators."""
        parts = (test.rpartition("\n") for test in tests)
        (self.top / f"lab/test_{name}.py").write_text(HEAD + "".join(
            f"\n{marks}\ndef test_{test}:\n    step('{test.partition('(')[0]}')\n" for marks, _, test in parts))

    def run(self, options="--resume lab", **acts):
        """Returns the steps that ran."""
        trace = self.folder / "trace"
        trace.write_text("")
        variables = {"PATH": os.environ["PATH"], "PYTHONPATH": HERE, "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1",
                     "TRACE": trace, "RF_LAB_LOGS": self.folder / "logs", "RF_ISO": self.folder / "iso",
                     "RF_PROGRAM": self.folder / "program", **{f"ACT_{name}": act for name, act in acts.items()}}
        done = subprocess.run([sys.executable, "-m", "pytest", "-q", *options.split()], cwd=self.top, env=variables,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=300)
        print(done.stdout)
        self.status, self.output = done.returncode, done.stdout
        return " ".join(trace.read_text().split())

    def ends_with(self, status, carried, total):
        summary, last = self.output.splitlines()[-2:]
        return (self.status, last) == (status, total) and summary.startswith(f"resume: {carried} carried over")


@pytest.fixture
def tree(tmp_path):
    return Tree(tmp_path)


def test_an_unmarked_lab_test_fails_collection_even_if_it_is_not_selected(tree):
    tree.module("marked", "a()")
    (tree.top / "test_elsewhere.py").write_text("def test_outside():\n    assert __name__\n")
    assert tree.run("lab test_elsewhere.py") == "a" and tree.status == 0 and "2 passed" in tree.output
    (tree.top / "lab/test_new.py").write_text(
        "import pytest\ndef test_bare():\n    assert False\n@pytest.mark.slow\ndef test_slow():\n    assert False\n")
    assert tree.run("-m long lab") == "" and tree.status == pytest.ExitCode.USAGE_ERROR
    for text in ("lab/test_new.py::test_bare", "lab/test_new.py::test_slow", "@pytest.mark.core", "@pytest.mark.long"):
        assert text in tree.output
    assert "test_marked" not in tree.output


def test_only_passed_tests_are_carried_over_until_a_run_passes(tree):
    tree.module("plain", "a()", "b()", "c()", "d(own)")
    assert tree.run(b="fail", c="skip", teardown="fail") == "a b c d teardown"
    assert tree.ends_with(1, 0, "1 passed, 2 failed")
    assert tree.run("--resume --collect-only lab") == ""
    assert tree.run(c="skip") == "b c d teardown" and tree.ends_with(0, 1, "3 passed, 0 failed")
    assert tree.run() == "a b c d teardown" and tree.ends_with(0, 0, "4 passed, 0 failed")


def test_killed_and_interrupted_runs_keep_their_progress(tree):
    tree.module("plain", "a()", "b()", "c(own)", "d()")
    assert tree.run(b="SIGKILL") == "a b" and tree.status == -signal.SIGKILL
    (progress,) = (tree.folder / "logs/resume").iterdir()
    with progress.open("a") as file:
        file.write('{"test": "lab/test_pl')
    assert tree.run(teardown="SIGTERM") == "b c teardown" and tree.ends_with(2, 1, "2 passed, 0 failed")
    assert "2 not run" in tree.output
    assert tree.run() == "c teardown d" and tree.ends_with(0, 2, "4 passed, 0 failed")


def test_a_run_that_is_killed_after_its_last_test_is_not_carried_over(tree):
    tree.module("plain", "a()", "@pytest.mark.skip\nb()")
    with (tree.top / "lab/conftest.py").open("a") as file:
        file.write("\n@pytest.hookimpl(tryfirst=True)\ndef pytest_sessionfinish():\n    os.kill(os.getpid(), 9)\n")
    assert tree.run() == "a" and tree.status == -signal.SIGKILL
    assert tree.run() == "a"


def test_tests_that_share_state_are_carried_over_together_or_not_at_all(tree):
    tree.module("1", "a()", "b(shared)", "c()", "d(shared)")
    tree.module("2", "z()")
    assert tree.run(d="SIGKILL") == "a b c d"
    for fault in ({"c": "fail"}, {"d": "skip"}, {"end": "fail"}):
        assert tree.run(z="fail", **fault) == "b c d end z"
    assert tree.run(z="fail") == "b c d end z"
    assert tree.run() == "z" and tree.ends_with(0, 4, "5 passed, 0 failed")


def test_a_test_that_a_mark_skips_repeats_its_module_only_once_it_can_run(tree):
    tree.module("1", "a(shared)", "@pytest.mark.skipif('ACT_tool' not in os.environ, reason='no tool')\nb(shared)")
    tree.module("2", "z()")
    assert tree.run(z="fail") == "a end z"
    assert tree.run(z="fail") == "z" and "1 skipped" in tree.output
    assert tree.run(tool="present") == "a b end z"


def test_other_code_another_iso_or_no_option_carries_nothing_over(tree):
    tree.module("plain", "a()", "b()")
    assert tree.run(b="fail") == "a b"
    assert tree.run("lab") == "a b" and "resume:" not in tree.output
    for changed in (tree.top / "untracked.c", tree.folder / "iso"):
        changed.write_text("new")
        assert tree.run(b="fail") == "a b"
    (tree.top / "lab/test_broken.py").write_text("syntax error")
    assert tree.run() == "" and tree.ends_with(2, 0, "0 passed, 1 failed")


def test_the_fingerprint_follows_inputs_and_ignores_outputs(tmp_path, monkeypatch):
    top, images = tmp_path / "tree", tmp_path / "images"
    for directory in (top / "build", top / "lab/__pycache__", top / "logs", top / "image/run", images):
        directory.mkdir(parents=True)
    for name, path in (("ISO", tmp_path / "iso"), ("PROGRAM", tmp_path / "program"), ("LOGS", top / "logs")):
        monkeypatch.setattr(resume, name, str(path))
    source, tests = top / "image/run/script", ["a"]
    seen = [resume.fingerprint(top, tests)]
    for change in (lambda: source.write_text("1"), lambda: source.write_text("2"), lambda: source.chmod(0o755),
                   lambda: source.rename(top / "other"), lambda: source.symlink_to("missing"),
                   lambda: (tmp_path / "iso").write_text("1"), lambda: (tmp_path / "program").write_text("1"),
                   lambda: monkeypatch.setenv("RF_KILL_SEED", "918273"), lambda: tests.append("b"),
                   lambda: monkeypatch.setenv("RF_GUEST_IMAGES", str(images)), (images / "debian.qcow2").touch):
        change()
        seen.append(resume.fingerprint(top, tests))
    assert len(set(seen)) == len(seen)
    for output in ("build/richtfest.o", "lab/__pycache__/a.pyc", "logs/failures.log"):
        (top / output).touch()
    for rebuilt in (top / "other", tmp_path / "iso"):
        os.utime(rebuilt, (1, 1))
    monkeypatch.setenv("RF_KEEP_DISKS", "1")
    assert resume.fingerprint(top, tests) == seen[-1]

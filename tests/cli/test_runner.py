# SPDX-License-Identifier: GPL-3.0-or-later
"""What tests/all.py counts as a failure."""

import importlib.util

import pytest
from sandbox import TOP

SKIPS = "import pytest\ndef test_one():\n    pytest.skip('no QEMU')\n"


@pytest.fixture
def run_job(tmp_path, monkeypatch):
    """Runs a test file with that text as a job, and returns the job's counts."""
    monkeypatch.setenv("BUILD", str(tmp_path))
    spec = importlib.util.spec_from_file_location("runner", TOP / "tests/all.py")
    spec.loader.exec_module(runner := importlib.util.module_from_spec(spec))

    def run(name, text):
        (path := tmp_path / "test_job.py").write_text(text)
        with runner.scratch_file() as out:
            return runner.counted(*runner.pytest_job(name, path), out)

    return run


@pytest.mark.parametrize("ci, job, failed", [
    ("1", "rehearsal", ["rehearsal: CI must not skip it"]), ("1", "lab-other", []), ("", "rehearsal", [])])
def test_ci_must_not_skip_a_required_job(run_job, monkeypatch, ci, job, failed):
    monkeypatch.setenv("CI", ci)
    counts = run_job(job, SKIPS)
    assert (counts.failed, counts.skipped) == (failed, [f"{job}: test_one: no QEMU"])


def test_a_job_without_tests_fails(run_job):
    assert run_job("cli-1", "").failed == ["cli-1: pytest ended with 5"]

# SPDX-License-Identifier: GPL-3.0-or-later
"""The weekly NVMe self-test, with a mocked smartctl and a directory in place of /dev."""
import pathlib
import subprocess

ROOT = pathlib.Path(__file__).resolve().parents[2] / "image/data"


def start_tests(folder, devices):
    script = (ROOT / "root/usr/lib/richtfest/nvme-self-test").read_text().replace("/dev/", "dev/")
    (folder / "dev").mkdir()
    for name in devices:
        (folder / "dev" / name).touch()
    (folder / "smartctl").write_text('#!/bin/sh\necho "$2 $3"\n[ "$3" != dev/nvme0 ]\n')
    (folder / "smartctl").chmod(0o755)
    done = subprocess.run(["/bin/dash", "-c", script], cwd=folder, env={"PATH": str(folder)}, capture_output=True,
                          text=True)
    return done.returncode, done.stdout.splitlines()


def test_each_controller_is_tested_once_even_after_a_failure(tmp_path):
    devices = ["nvme0", "nvme0n1", "nvme0n1p2", "nvme12", "nvme12n1", "nvme-fabrics", "sda"]
    assert start_tests(tmp_path, devices) == (1, ["--test=short dev/nvme0", "--test=short dev/nvme12"])


def test_a_node_without_nvme_disks_has_nothing_to_do(tmp_path):
    assert start_tests(tmp_path, ["sda"]) == (0, [])

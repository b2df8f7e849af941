# SPDX-License-Identifier: GPL-3.0-or-later
"""The built program still offers what interface.py recorded from each release."""

import functools
import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest
import yaml

import interface
import shape

TOP = interface.HERE.parents[1]
BUILD = Path(os.environ.get("BUILD", TOP / "build"))
PROGRAM = Path(os.environ.get("RF_PROGRAM", BUILD / "richtfest")).absolute()
RECORDED = {path.name: json.loads((path / "interface.json").read_text())
            for path in sorted(interface.RELEASES.iterdir())}
USAGE = 64
# The changelog's number for each release. The program of f22f91fa reports 0.2.0.
VERSIONS = {"f919ad0": "0.1.0", "cb1405d8": "0.1.0", "da8cf7a7": "0.2.0", "f22f91fa": "0.3.0"}


def each(part):
    return [(release, name) for release, recorded in RECORDED.items() for name in recorded[part]]


@pytest.fixture(scope="module")
def observed():
    """A function from a release to the results of its cases."""
    for tool in ("unshare", "age", "ssh-keygen"):
        if not shutil.which(tool):
            pytest.skip(f"{tool} is not installed (make deps)")
    sandbox = subprocess.run([*interface.unshare(), "true"], capture_output=True, text=True)
    if sandbox.returncode:
        pytest.skip(f"cannot create mount and network namespaces: {sandbox.stderr.strip()}")
    return functools.cache(lambda release: interface.observe(release, PROGRAM, TOP))


@pytest.mark.parametrize(("release", "command"), each("flags"))
def test_command_accepts_its_flags(release, command):
    """The parser names the first flag that it rejects. Trailing unknown flags keep the command from running."""
    flags = [f"{flag}value" if flag.endswith("=") else flag for flag in RECORDED[release]["flags"][command]]
    if not flags:
        assert interface.run(PROGRAM, "help", *command.split()).returncode == 0
    for flag in flags:
        done = interface.run(PROGRAM, *command.split(), flag, "--zz-first", "--zz-second")
        assert done.returncode == USAGE and "--zz-first" in done.stderr, f"{flag}: {done.stderr}"


@pytest.mark.parametrize(("release", "case"), each("cases"))
def test_case_gives_the_same_result(release, case, observed):
    old, new = RECORDED[release]["cases"][case], observed(release)[case]
    assert new.get("exit") == old.get("exit"), new["stderr"]
    lost = shape.missing(old["fields"], new["fields"])
    assert not lost, "\n".join(lost)


@pytest.mark.parametrize(("release", "name"), [(path.parts[-3], path.name)
                                               for path in sorted(interface.RELEASES.glob("*/recipes/*"))])
def test_shipped_recipe_keeps_its_settings(release, name):
    """A profile may use any setting of the release's recipes, and omit any that was optional."""
    old, new = (yaml.safe_load((top / "recipes" / name / "recipe.yaml").read_text()).get("settings", {})
                for top in (interface.RELEASES / release, TOP / "postinstall"))
    assert old.keys() <= new.keys()
    for key, setting in new.items():
        assert not setting.get("required") or old.get(key, {}).get("required"), f"{key} is now required"


@pytest.mark.parametrize("release", RECORDED)
def test_every_case_is_recorded(release, observed):
    assert observed(release).keys() == RECORDED[release]["cases"].keys(), "record again: see docs/testing.md"


def test_version_is_higher_than_that_of_every_release():
    """Nodes order ISOs by version, and admit a cluster member only if it has the same one."""
    def numbers(version):
        return [int(part) for part in version.split(".")]

    assert VERSIONS.keys() == RECORDED.keys(), "add the release to VERSIONS"
    assert set(VERSIONS.values()) <= set(re.findall(r"(?m)^## ([\d.]+)", (TOP / "CHANGELOG.md").read_text()))
    assert numbers((TOP / "VERSION").read_text()) > max(map(numbers, VERSIONS.values())), "raise VERSION"


def test_comparison_allows_additions_and_finds_removals():
    old = shape.fields([{"steps": [{"id": "a", "title": "old words"}], "size": 1, "note": None}])
    grown = {"steps": [{"id": "a", "title": "new words"}, {"id": "b"}], "size": 2.5, "note": "x", "more": 1}
    assert shape.missing(old, shape.fields([grown])) == []
    lost = shape.missing(old, shape.fields([{"steps": [{"id": "b"}], "size": "1", "note": None}]))
    assert [line.split(":")[0] for line in lost] == [".size", ".steps[].id", ".steps[].title"]

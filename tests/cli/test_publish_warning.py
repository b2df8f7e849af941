# SPDX-License-Identifier: GPL-3.0-or-later
"""`richtfest check` and `plan` warn about a published application with known vulnerabilities."""
import datetime
import json
import shutil

import pytest
import yaml
from profile_cases import plus
from test_commands import PROFILE, TOP, run
from test_profile_input import MACHINE


def test_check_warns_about_the_pinned_dolibarr():
    version = yaml.safe_load((TOP / "image/data/artefacts.yaml").read_text())["artefacts"]["dolibarr"]["version"]
    done = run("check", "-", stdin=PROFILE.read_text().replace("recipe: tryton", "recipe: dolibarr"))
    assert done.returncode == 0
    assert "warning: guests[1].settings.host: crm is published as crm.musterkunde.example" in done.stderr
    assert f"with version {version}: Dolibarr before 24.0 has known vulnerabilities" in done.stderr
    assert "is published" not in run("check", PROFILE).stderr


def test_plan_prints_the_same_warning_once():
    profile = plus("guests: [{name: crm, recipe: dolibarr, settings: {host: crm.kunde.example}}]")
    [warning] = [line for line in run("check", "-", stdin=profile).stderr.splitlines() if "is published" in line]
    assert run("plan", "-", "--machine", MACHINE, stdin=profile).stderr.count(warning) == 1
    done = run("plan", "-", "--machine", MACHINE, "--json", stdin=profile)
    assert done.stderr.count(warning) == 1 and isinstance(json.loads(done.stdout), list)


@pytest.mark.parametrize("version, days, vulnerable, old", [
    ("22.0.4", 1, True, False), ("24.0.0-beta", 1, True, False),
    ("24.0.3", 179, False, False), ("24.0.3", 181, False, True)])
def test_the_warnings_follow_the_isos_pin(tmp_path, version, days, vulnerable, old):
    pinned = datetime.date.today() - datetime.timedelta(days)
    (tmp_path / "richtfest").mkdir()
    (tmp_path / "richtfest/manifest.json").write_text(json.dumps(
        {"artefacts": [{"name": "dolibarr", "version": version, "state": "included", "pinned": str(pinned)}]}))
    profile = plus("guests: [{name: crm, recipe: dolibarr, settings: {host: crm.kunde.example}}]")
    for command in (["check"], ["plan", "--machine", MACHINE]):
        done = run(*command, "-", "--medium", tmp_path, stdin=profile)
        assert done.returncode == 0
        assert ("known vulnerabilities" in done.stderr) == vulnerable
        assert (f"crm gets dolibarr {version}, which was pinned on {pinned}" in done.stderr) == old


def test_a_medium_without_an_iso_is_reported(tmp_path):
    for command in (["check"], ["plan", "--machine", MACHINE]):
        done = run(*command, "-", "--medium", tmp_path, stdin=plus(""))
        assert done.returncode == 0 and f"no Richtfest ISO is mounted at {tmp_path}" in done.stderr
        assert "is mounted" not in run(*command, "-", stdin=plus("")).stderr


def test_check_reads_the_pins_of_a_copy_of_the_data(tmp_path):
    manifest = shutil.copytree(TOP / "image/data", tmp_path / "data", symlinks=True) / "artefacts.yaml"
    manifest.write_text(manifest.read_text().replace("22.0.4", "24.0.3"))
    profile = plus("guests: [{name: crm, recipe: dolibarr, settings: {host: crm.kunde.example}}]")
    done = run("check", "-", "--data", manifest.parent, stdin=profile)
    assert done.returncode == 0 and "known vulnerabilities" not in done.stderr
    done = run("check", "-", "--data", tmp_path, stdin=profile)
    assert done.returncode == 64 and "artefacts.yaml" in done.stderr

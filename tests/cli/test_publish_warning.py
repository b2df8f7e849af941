# SPDX-License-Identifier: GPL-3.0-or-later
"""`richtfest check` and `plan` warn about a published application with known vulnerabilities."""
import datetime
import json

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
    ("22.0.4", 1, True, False), ("24.0.3", 179, False, False), ("24.0.3", 181, False, True)])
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

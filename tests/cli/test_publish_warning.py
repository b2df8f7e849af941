# SPDX-License-Identifier: GPL-3.0-or-later
"""`richtfest check` warns about a published application with known vulnerabilities."""
import yaml
from test_commands import PROFILE, TOP, run


def test_check_warns_about_the_pinned_dolibarr():
    version = yaml.safe_load((TOP / "image/data/artefacts.yaml").read_text())["artefacts"]["dolibarr"]["version"]
    done = run("check", "-", stdin=PROFILE.read_text().replace("recipe: tryton", "recipe: dolibarr"))
    assert done.returncode == 0
    assert "warning: guests[1].settings.host: crm is published as crm.musterkunde.example" in done.stderr
    assert f"Dolibarr {version}, which has known vulnerabilities" in done.stderr
    assert "is published" not in run("check", PROFILE).stderr

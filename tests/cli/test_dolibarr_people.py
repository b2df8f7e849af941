# SPDX-License-Identifier: GPL-3.0-or-later
"""How the directory's people become Dolibarr's, without a Dolibarr."""
import os
import shutil
import subprocess

import pytest

from guest_scripts import RECIPES

PHP = os.environ.get("RF_PHP") or shutil.which("php")
PEOPLE = """<?php
const DOL_DOCUMENT_ROOT = __DIR__, MAIN_DB_PREFIX = 'llx_';
class Said { function __call($name, $words) { echo "$name "; return $GLOBALS['made']; } }
class User extends Said { public $id = 7, $error = 'taken'; }
$conf = (object) ['entity' => 1];
$db = new Said();
"""


@pytest.mark.skipif(not PHP, reason="there is no PHP (RF_PHP names one)")
@pytest.mark.parametrize("made, said", [(1, "begin create SetInGroup query commit user anna made"), (-6, "begin create rollback")])
def test_a_user_of_dolibarr_is_made_whole(tmp_path, made, said):
    """Cut off in between, she could log in and had no rights; the next run found her there and did nothing."""
    where = RECIPES / "dolibarr/files/usr/lib/richtfest"
    script = (where / "dolibarr.php").read_text().split("$work = ")[0].replace("/var/www/dolibarr/htdocs/", f"{tmp_path}/")
    for path in ("core/lib/admin.lib.php", "user/class/usergroup.class.php"):
        (tmp_path / path).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / path).write_text("<?php class UserGroup { public $id = 3; }" if "group" in path else "<?php")
    (tmp_path / "master.inc.php").write_text(PEOPLE)
    (tmp_path / "dolibarr-people.php").write_text((where / "dolibarr-people.php").read_text())
    (tmp_path / "x.php").write_text(f"{script}$made = {made};\nmake_user(new User(), 'anna', ['objectguid' => ['0123456789abcdef']], new UserGroup());")
    assert subprocess.run([PHP, tmp_path / "x.php"], capture_output=True, text=True, check=True).stdout.strip() == f"escape query num_rows {said}"

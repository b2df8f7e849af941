# SPDX-License-Identifier: GPL-3.0-or-later
"""The shortcuts to a user's network drives. tests/lab/test_rehearsal.py mounts the drives."""

import os
import types

import pytest
from guest_scripts import RECIPES, load


@pytest.mark.skipif(os.geteuid() != 0, reason="the script switches to the user, which needs root")
def test_the_shortcuts_wait_for_the_home_of_a_first_login(tmp_path):
    script = load(RECIPES / "terminal-server/files/usr/lib/richtfest/ts-drives", "ts_drives")
    home = tmp_path / "emma"
    script.time = types.SimpleNamespace(sleep=lambda _: home.mkdir())
    script.add_shortcuts(types.SimpleNamespace(pw_dir=str(home), pw_uid=0, pw_gid=0), "/run/drives/0")
    assert os.readlink(home / "Drives") == os.readlink(home / "Desktop/Drives") == "/run/drives/0"

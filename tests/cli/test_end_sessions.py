# SPDX-License-Identifier: GPL-3.0-or-later
"""The terminal server's account hook ends a disabled user's processes."""
import time

import pytest

from guest_scripts import RECIPES, SHARED, load


@pytest.mark.parametrize("survives", [False, True])
def test_a_slow_kill_is_a_failure_only_if_processes_survive(monkeypatch, survives):
    monkeypatch.syspath_prepend(SHARED)
    monkeypatch.setattr("member_accounts.serve", lambda _: None)
    hook = load(RECIPES / "terminal-server/files/usr/lib/richtfest/ts-account", "ts_account")
    commands = []

    def ask(program, *_):
        gone = "pkill" in commands and not survives
        commands.append(program)
        return int(gone), "", ""

    monkeypatch.setattr(hook.guest, "ask", ask)
    monkeypatch.setattr(time, "monotonic", lambda: 50 * len(commands))
    if survives:
        with pytest.raises(SystemExit):
            hook.end_sessions(1000)
    else:
        hook.end_sessions(1000)
    assert commands == ["loginctl", "pkill", "pkill"]

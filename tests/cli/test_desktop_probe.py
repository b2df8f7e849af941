# SPDX-License-Identifier: GPL-3.0-or-later
"""The probe that gets a desktop on a terminal server, without one."""
import types

import pytest
import yaml

from guest_scripts import RECIPES, load


@pytest.mark.parametrize("login, comes, answer", [
    (2, 50, (0, "richtfest-probe: desktop started")), (60, 500, (0, "richtfest-probe: desktop started")),
    (2, 500, (1, "richtfest-probe: logged in, but no desktop started within 100 s"))])
def test_a_desktop_may_be_as_slow_as_its_login(monkeypatch, login, comes, answer):
    script = load(RECIPES / "terminal-server/files/usr/lib/richtfest/ts-health", "health")
    clock, ended = [0], []

    def sleep(seconds):
        clock[0] += seconds

    monkeypatch.setattr(script, "time", types.SimpleNamespace(monotonic=lambda: clock[0], sleep=sleep))
    monkeypatch.setattr(script, "session", lambda *_: sleep(login) or (0, "ok"))
    monkeypatch.setattr(script, "processes", lambda *_: [1] if clock[0] >= comes else [])
    monkeypatch.setattr(script, "end", ended.append)
    monkeypatch.setattr(script.pwd, "getpwnam", lambda _: types.SimpleNamespace(pw_uid=4242))
    assert script.log_in("pw") == answer and ended == ["richtfest-probe"]


def test_a_desktop_that_nobody_waits_for_is_ended(monkeypatch):
    """The node ends the probe when it takes too long; the session manager went on, and the desktop stayed."""
    script, ended = load(RECIPES / "terminal-server/files/usr/lib/richtfest/ts-health", "health"), []

    def given_up(*_, **__):
        raise KeyboardInterrupt

    monkeypatch.setattr(script, "request_session", given_up)
    monkeypatch.setattr(script, "end", ended.append)
    with pytest.raises(KeyboardInterrupt):
        script.log_in("pw")
    assert ended == ["richtfest-probe"]


def test_the_next_desktop_is_no_dying_one(monkeypatch):
    """Each run of the node asks for ten seconds first, ends that, and asks again: it got the session that was just being ended, and waited in vain for a
    desktop in it."""
    script, clock, killed = load(RECIPES / "terminal-server/files/usr/lib/richtfest/ts-health", "health"), [0], []
    monkeypatch.setattr(script.pwd, "getpwnam", lambda _: types.SimpleNamespace(pw_uid=4242))
    monkeypatch.setattr(script, "time", types.SimpleNamespace(monotonic=lambda: clock[0], sleep=lambda seconds: clock.append(clock.pop() + seconds)))
    monkeypatch.setattr(script, "processes", lambda _, name: [7] if name == "Xorg" and clock[0] < 4 else [])
    monkeypatch.setattr(script.os, "kill", lambda pid, _: killed.append(pid))
    monkeypatch.setattr(script.subprocess, "run", lambda *_, **__: None)
    script.end("richtfest-probe")
    assert killed == [7] and clock == [4]
    monkeypatch.setattr(script, "processes", lambda *_: [7])  # one that does not end
    script.end("richtfest-probe")
    assert clock == [4 + script.ENDING]


def test_new_and_existing_servers_get_xauth_which_keeps_users_out_of_other_desktops():
    recipe = RECIPES / "terminal-server"
    added = yaml.safe_load((recipe / "files/usr/lib/richtfest/added-packages.json").read_text())
    assert {"xauth"} <= set(added) <= set(yaml.safe_load((recipe / "recipe.yaml").read_text())["image"]["packages"])

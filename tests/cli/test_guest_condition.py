# SPDX-License-Identifier: GPL-3.0-or-later
"""What guests report about their updates and their application, and Nextcloud's part in restores and probe accounts."""
import calendar
import json
import sys
import time

import pytest

from guest_scripts import RECIPES, SHARED, load

NEXTCLOUD = RECIPES / "nextcloud/files/usr/lib/richtfest"


@pytest.mark.parametrize("state, age, expected", [
    ({}, 0, None), ({"error": "no route"}, 0, "nightly update failed"), ({"no_source": True}, 0, "no security archive"),
    ({}, 5, "no update has run"),
])
def test_updates_that_do_not_arrive_are_a_problem(tmp_path, state, age, expected):
    updates = load(SHARED / "updates.py", "updates")
    updates.STATE = updates.TIMER = str(tmp_path / "state")
    (tmp_path / "state").write_text(json.dumps({"at": time.time() - age * 86400, "waiting": [], "error": ""} | state))
    assert expected in updates.problem() if expected else updates.problem() is None


def test_a_broken_application_does_not_hide_the_updates(tmp_path, monkeypatch):
    condition = load(SHARED / "condition.py", "condition")
    condition.APPLICATION = __file__
    monkeypatch.setitem(sys.modules, "recipe_application", None)
    (tmp_path / "due").write_text("the kernel\n")
    monkeypatch.setattr(condition.updates, "REBOOT_DUE", str(tmp_path / "due"))
    assert condition.report()["reboot_required"] is True


@pytest.mark.parametrize("major, day", [(34, (2027, 6, 9)), (35, (2027, 9, 21)), (36, (2027, 12, 1))])
def test_nextclouds_support_ends_on_the_announced_day(tmp_path, monkeypatch, major, day):
    monkeypatch.delitem(sys.modules, "upgrade_application", raising=False)
    application = load(NEXTCLOUD / "recipe_application.py", "recipe_application")
    monkeypatch.setattr(application.upgrade_application, "TREE", str(tmp_path))
    monkeypatch.setattr(application.release, "SUPPORT", str(tmp_path / "support"))
    application.release.remember_support({"version": "35.0.1", "end_of_support": "2027-09-21"})
    (tmp_path / "version.php").write_text(f"$OC_VersionString = '{major}.0.4';")
    assert application.report()["application"] == {
        "name": "Nextcloud", "version": f"{major}.0.4",
        "end_of_support": calendar.timegm((*day, 0, 0, 0))}


def test_a_restored_nextcloud_gets_a_new_fingerprint_or_says_why_not(monkeypatch):
    hook, ran, status = load(NEXTCLOUD / "nextcloud-restored", "hook"), [], [1]
    monkeypatch.setattr(hook.guest, "DONE", __file__)
    monkeypatch.setattr(hook.os, "sync", lambda: None)
    monkeypatch.setattr(hook.guest, "systemctl", lambda *words: ran.append(words[-1]))
    monkeypatch.setattr(hook.guest, "ask", lambda *argv, **_: ran.append(argv[-1]) or (
        status[0] if "php" in argv else 0, "", "no space"))
    with pytest.raises(SystemExit) as end:
        hook.main()
    assert end.value.code == 1
    status[0] = 0
    hook.main()
    assert ran[-3:] == ["ping", "maintenance:data-fingerprint", "php8.4-fpm.service"]


def test_own_probe_accounts_keep_a_filter_that_the_administrator_edited(monkeypatch):
    provision = load(NEXTCLOUD / "nextcloud-provision", "provision")
    g = {"directory": {"probe_accounts": ["rfp-cloud", "rfs-cloud"]}}
    terms = provision.guest.probe_filter(g)
    present = {"s01ldap_userlist_filter": "(&(a=1))", "s01ldap_login_filter": "(edited=1)"}
    news = dict.fromkeys(present, f"(&(a=1){terms})")
    monkeypatch.setattr(provision, "occ", lambda *words, **_: (0, present[words[-1]] + "\n", ""))
    provision.keep_edited_filters(g, news, dict.fromkeys(present, "(&(a=1))"))
    assert list(news.values()) == [f"(&(a=1){terms})", f"(&(edited=1){terms})"]

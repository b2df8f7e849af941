# SPDX-License-Identifier: GPL-3.0-or-later
"""What `plan` and `status` list as left to do."""

import json

from profile_cases import BACKUP, plus
from test_profile_input import summary


def test_plan_shows_what_is_missing():
    text = summary(plus("guests: [{name: erp, recipe: custom}]"))
    for line in ("Guest erp: custom", "Backups: none", "Alerts: none", "Add `backup`", "Give erp its system"):
        assert line in text
    text = summary(BACKUP.replace("§", "at: 3:00\n  keep: {daily: 14, yearly: 10}"))
    assert "at 03:00; keeps 14 daily" in text and "10 yearly" in text
    assert "backup login" in text and "Add `backup`" not in text


def test_plan_shows_the_retention_of_each_repository():
    text = summary(BACKUP.replace("§", "prune: elsewhere\n  keep: {yearly: 10}\n  copy: {repository: /mnt/a}"))
    assert "at 02:00; pruned elsewhere" in text and "/mnt/a; keeps 7 daily, 4 weekly, 12 monthly, 10 yearly" in text
    text = summary(BACKUP.replace("§", "copy: {repository: /mnt/a, prune: elsewhere}"))
    assert "at 02:00; keeps 7 daily" in text and "/mnt/a; pruned elsewhere" in text


def test_an_export_leaves_the_checklist(node):
    def keys():
        return {item["key"] for item in json.loads(node("status", "--json").stdout)["go_live"]}

    (node.state / "ssh/ssh_host_ed25519_key").write_text("key\n")
    before = keys()
    assert {"access", "backup", "alerts"} < before and "Before going live" in node("status").stdout
    assert node("state", "export").returncode == 0
    assert before - keys() == {"export"}

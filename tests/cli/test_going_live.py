# SPDX-License-Identifier: GPL-3.0-or-later
"""What `plan` and `status` list as left to do."""

import json
import subprocess

import yaml
from sandbox import INSIDE, PROGRAM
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


def test_the_recovery_key_is_on_the_checklist_until_it_is_fetched(node, tmp_path):
    def is_open():
        return "recovery-key" in {item["key"] for item in json.loads(node("status", "--json").stdout)["go_live"]}

    def show(*words):
        """With a /dev in which the data array is a file."""
        script = ('for name in null random urandom; do touch "$0/$name" && mount --bind "/dev/$name" "$0/$name"; '
                  'done && mount --rbind "$0" /dev && ')
        return subprocess.check_output(["unshare", "-m", "sh", "-c", script + INSIDE, tmp_path / "dev",
                                        tmp_path / "run", node.state.parent, PROGRAM, "secrets", "show", *words],
                                       text=True)

    assert not is_open()
    profile = yaml.safe_load((node.state / "profile.yaml").read_text())
    profile["storage"]["encryption"] = {"unlock": "passphrase"}
    (node.state / "profile.yaml").write_text(yaml.safe_dump(profile))
    assert "secrets show storage/data" in summary(plus("  encryption: {unlock: passphrase}"))
    assert node("secrets", "show", "storage/data").returncode and is_open()

    array = tmp_path / "dev/md/data"
    array.parent.mkdir(parents=True)
    subprocess.run(["truncate", "-s", "20M", array], check=True)
    subprocess.run(["cryptsetup", "luksFormat", "--pbkdf=pbkdf2", "--pbkdf-force-iterations=1000", "--key-file=-", "-q",
                    array], input=b"key", check=True)
    token = {"type": "richtfest", "keyslots": ["0"], "richtfest": {"key": "recovery"}, "age": "sealed\n"}
    subprocess.run(["cryptsetup", "token", "import", array], input=json.dumps(token), text=True, check=True)
    assert "sealed" in show("--json") and is_open()
    assert "sealed" in show("storage/data") and not is_open()

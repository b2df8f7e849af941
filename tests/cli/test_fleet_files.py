# SPDX-License-Identifier: GPL-3.0-or-later
"""What `fleet` makes of the workstation's files. tests/lab/test_fleet*.py have real SSH and real nodes."""

import json
import os

import pytest
from prepared_fleet import PreparedFleet, chain
from test_commands import PROGRAM, run

TOKEN = ("sk-ssh-ed25519@openssh.com AAAAGnNrLXNzaC1lZDI1NTE5QG9wZW5zc2guY29tAAAAIAc3nez8VEJoVG51gCED9iBplwWdMeUphB/h67"
         "psrOsPAAAABHNzaDo=")


@pytest.fixture
def fleet(tmp_path):
    return PreparedFleet(tmp_path, str(PROGRAM))


def test_every_profile_is_read_or_named(fleet):
    for node, file in (("a", "a.yaml"), ("b", "north/bakery/n1.yml"), ("c", "c.json"), ("d", "D.YAML"),
                       ("e", "e.yaml.txt"), ("f", ".archive/f.yaml"), ("a", "copies/a.yaml")):
        fleet.add(node, file)
    fleet.write("north/typo.yaml", "richtfest: 1\nnode: [")
    fleet.write("north/playbook.yaml", "- hosts: all\n")
    (fleet.directory / "north/loop").symlink_to("..")
    assert list(fleet.rows("status", status=3)) == ["north/typo.yaml", "a", "b", "c", "d", "e.yaml.txt"]
    warnings = fleet.run("status", status=3).stderr
    assert "e.yaml.txt: warning: left out" in warnings and "copies/a.yaml: warning: left out" in warnings
    assert fleet.rows("audit", "--only=e*")["e.yaml.txt"]["result"] == "skipped"
    (fleet.directory / "e.yaml.txt").unlink()
    assert list(fleet.rows("status", "--only=north/bakery", "--only=c")) == ["b", "c"]
    assert list(fleet.rows("status", "--only=north/bakery/", f"--only={fleet.directory}/a.yaml")) == ["a", "b"]
    assert list(fleet.rows("status", "--except=north", "--except=D")) == ["a", "c"]
    assert list(fleet.rows("status", "--only=!(b|typo)")) == ["a", "c", "d"]
    assert "matches 'x'" in fleet.run("status", "--except=x", status=64).stderr
    fleet.add("g", "south/n1.yaml")
    assert "could mean" in fleet.run("status", "--only=n1", status=64).stderr
    assert list(fleet.rows("status", "--only=south/n1")) == ["g"]


def test_customers_that_share_what_they_must_not(fleet):
    heartbeat = {"heartbeat": "https://ping.example/SECRET"}
    files = [fleet.add("a", backup={"repository": "s3:s3.example/b"}, monitoring=heartbeat),
             fleet.add("b", backup={"repository": "s3:https://s3.example/b/"}),
             fleet.add("c", monitoring={"heartbeat": "https://PING.example/SECRET/"}),
             fleet.add("d", backup={"repository": "/mnt/b"}), fleet.add("e", backup={"repository": "/mnt/b"}),
             fleet.add("e", "florist.yaml")]
    for text in (run("check", *files).stderr, fleet.run("status", status=3).stderr):
        keys = [line.split(": ")[2] for line in text.splitlines() if "same value" in line]
        assert keys == ["backup.repository", "monitoring.heartbeat", "node.id"] and "SECRET" not in text
    assert "florist" not in fleet.run("status", "--html", "--only=e.yaml", status=3).stdout
    assert fleet.rows("status", "--only=florist", status=3)["e"]["state"] == "failed"


@pytest.mark.parametrize(("one", "other", "same"), [
    ("sftp:u@h.example:/r", "sftp://u@h.example//r", True), ("sftp:u@h.example:./r", "sftp://u@h.example:22/r", True),
    ("rest:https://H.example/r", "rest:https://h.example:443/r/", True),
    ("sftp:u@h.example:r", "sftp:v@h.example:r", False)])
def test_two_spellings_of_one_repository(fleet, one, other, same):
    done = run("check", fleet.add("a", backup={"repository": one}), fleet.add("b", backup={"repository": other}))
    assert done.returncode == 0 and ("same value" in done.stderr) == same


def test_a_lost_profile_counts_against_a_key(fleet):
    fleet.add("a", "a.yaml.txt")
    fleet.write("known_hosts", f"b {fleet.bernd}\n")
    (fleet.directory / "c").symlink_to("unmounted")
    assert list(fleet.rows("status", "--key=SHA256:" + "A" * 43, status=3)) == ["a.yaml.txt", "b", "c"]
    assert "check the fingerprint" in fleet.run("status", "--key=SHA256:" + "A" * 43, status=3).stderr
    fleet.run("status", "--key=SHA256:" + "q" * 43, status=64)


def test_a_different_profile_with_the_same_id_is_listed(fleet):
    fleet.add("a")
    fleet.add("a", "south/florist.yaml", backup={"repository": "/mnt/b"})
    assert set(fleet.rows("status")) == {"a", "south/florist.yaml"}
    assert "south/florist.yaml" in fleet.rows("status", "--key=SHA256:" + "A" * 43, status=3)


def test_an_incomplete_profile_is_named_with_its_error(fleet):
    fleet.write("south/x.yaml", "richtfest: 1\nnode: {hostname: x.example}\n")
    fleet.write("florist.yaml", "richtfest: 1\nnode: {id: b}\n")
    fleet.write("known_hosts", f"b {fleet.bernd}\n")
    assert "south/x.yaml" in fleet.rows("status", status=3)
    for command in ("ssh", "trust"):
        done = run("fleet", command, fleet.directory, "b")
        assert done.returncode == 1 and "florist.yaml" in done.stderr.splitlines()[-1]


def test_a_node_with_an_invalid_profile_fails_under_its_id(fleet):
    fleet.add("a")
    fleet.write("florist.yaml", "richtfest: 1\nnode: {id: b}\ncluster: {nodes: [{id: b}, {id: c}]}\n")
    fleet.write("known_hosts", f"b {fleet.bernd}\nc {fleet.bernd}\n")
    assert list(fleet.rows("status", status=3)) == ["florist.yaml", "a"]
    assert "b c" in fleet.rows("backup", "--yes", "--only=c", status=3)["florist.yaml"]["message"]
    assert list(fleet.rows("status", "--except=b")) == ["a"]
    fleet.write("florist.yaml", "richtfest: 1\nnode: [")
    assert "florist.yaml" in fleet.run("backup", "--yes", "--only=[ab]", status=3).stdout
    (fleet.directory / "florist.yaml").unlink()
    fleet.run("backup", "--yes", "--only=b", status=3)


def test_the_page_of_a_key_check_says_what_was_checked(fleet):
    fleet.add("a")
    fleet.add("skipped")
    key = "SHA256:" + "A" * 43
    page = fleet.run("status", "--html", f"--key={key}", "--except=skipped", status=3).stdout
    assert key in page and "1 of 1 nodes" in page and "Not checked: skipped" in page and "0 failed" not in page


def test_an_invalid_profile_stops_apply_with_a_message(fleet):
    fleet.write("typo.yaml", "richtfest: 1\nnode: [")
    assert "No node was changed" in fleet.run("apply", "--yes", status=3).stderr


def test_one_customer_does_not_stop_the_backups_of_the_others(fleet):
    fleet.add("a")
    for node, code in (("b", 3), ("c", 0)):
        fleet.add(node, status={"digests": {"backup.repository": ""}})
        fleet.answer(node, "backup", code=code)
    for _ in range(2):
        assert [row["result"] for row in fleet.rows("backup", "--yes", status=3).values()] == ["skipped", "failed",
                                                                                               "done"]
    assert not list(fleet.directory.glob(".fleet/*.before"))
    fleet.add("a", backup={"repository": "/mnt/b"})
    assert "fleet apply" in fleet.run("backup", "--yes", "--only=a", status=3).stdout


def test_a_backup_with_other_settings_than_the_files_warns(fleet):
    fleet.add("a", status={"digests": {"backup.repository": ""}}, backup={"repository": "/mnt/b"})
    fleet.answer("a", "backup")
    assert "backup.repository" in fleet.rows("backup", "--yes")["a"]["warnings"][0]


def test_damage_that_one_member_knows_fails_all_that_share_the_repository(fleet):
    cluster = {"id": "a", "nodes": [{"id": node, "endpoint": f"{node}.example"} for node in "abc"]}
    damage = {"healthy": False, "problems": [{"key": "backup-repository/damaged", "message": "lost", "fails": True}]}
    for node, more in (("a", damage), ("b", {}), ("c", {"trusted": {"own_repository": True}}), ("d", {})):
        fleet.add(node, status={"digests": {"backup.repository": ""}}, **({"cluster": cluster} if node != "d" else {}))
        fleet.answer(node, "backup")
        status = fleet.home / f"{node}.example.status"
        status.write_text(json.dumps({**json.loads(status.read_text()), **more}))
    rows = fleet.rows("backup", "--yes", status=3)
    assert [rows[node]["result"] for node in "abcd"] == ["failed", "failed", "done", "done"]


def test_acknowledging_needs_a_selection(fleet):
    fleet.add("a")
    assert "--only" in fleet.run("audit", "--acknowledge", status=64).stderr


@pytest.mark.parametrize(("code", "unfinished"), [(2, False), (3, True)])
def test_a_refusal_leaves_no_unfinished_node(fleet, code, unfinished):
    fleet.add("a")
    fleet.answer("a", "update", ["richtfest: error: the cause", "richtfest: warning: report.url"], code)
    assert "the cause" in fleet.run("update", "--yes", status=3).stdout
    assert (fleet.directory / ".fleet/a.before").exists() == unfinished


def test_the_plan_shows_values_but_no_tokens(fleet):
    def profile(daily, secret):
        guest = {"name": "web", "recipe": "debian",
                 "settings": {"files": [{"text": secret}], "health_path": f"/h?sig={daily}"}}
        return fleet.add("a", backup={"repository": "/mnt/b", "keep": {"daily": daily}}, guests=[guest],
                         report={"url": f"https://hook.example/{secret}"},
                         access={"ssh": {"from": sorted(["192.0.2.1", "192.0.2.2"], reverse=daily == 1)}})

    stored = json.loads(profile(14, "SECRET1").read_text())
    stored["backup"]["keep"]["yearly"] = 10
    fleet.answer("a", "pull", [json.dumps(stored)])
    fleet.answer("a", "plan", ["Nothing to do."])
    profile(1, "SECRET2")
    text = fleet.run("plan").stdout
    assert "backup.keep.daily: 14 -> 1 [at the next backup]\n" in text
    assert "would change: a" in text and "SECRET" not in text
    assert "access.ssh.from: 192.0.2.1, 192.0.2.2 -> 192.0.2.2, 192.0.2.1" in text
    assert text.count("a hidden part differs") == 3 and "yearly: 10 -> 0 (default)" in text
    fleet.add("a")
    assert "backup.keep.daily: 14 -> (backups are off)" in fleet.run("plan").stdout


def test_a_hanging_node_is_named_and_given_up(fleet):
    fleet.add("a")
    os.mkfifo(fleet.home / "a.example.audit")
    done = fleet.run("audit", "--timeout=3", "--read-timeout=4", status=3)
    assert "a: waiting" in done.stderr and "within 4 s" in done.stdout


def test_rotation_is_told_from_rewriting(fleet):
    def audit(lines, status=0):
        fleet.answer("a", "audit", lines)
        return fleet.rows("audit", status=status)["a"]

    fleet.add("a")
    lines = chain(40_000)
    assert [entry["number"] for entry in audit(chain(30))["entries"]] == list(range(11, 31))
    assert "no longer has entry 30" in audit(chain(40, admin="carla"), 3)["message"]
    assert "number 4, 23 are" in audit(lines[:2] + lines[3:21] + lines[22:50], 3)["message"]
    assert "31 to 100 are unseen" in audit(lines[100:])["warning"]
    assert "before number 201" in audit(lines[200:], 3)["message"]
    assert "warning" not in audit(lines[20_000:])


@pytest.mark.parametrize("text", [
    "node:\n  admins:\n<    - name: bernd # gone\n      ssh_keys:\n        - B\n>    # stays\n    - ANNA\n",
    "node:\r\n  admins:\r\n  - ANNA<\r\n  -\r\n    ssh_keys: [B]\r\n    name: 'bernd'>",
    "node: {admins: [<BERND, >ANNA]} # Jürgen's\n", "node: {admins: [ANNA<, BERND>], timezone: UTC}\n"])
def test_deleting_an_admin_keeps_the_rest_of_the_file(fleet, text):
    text = text.replace("ANNA", "{name: anna, ssh_keys: [A]}").replace("BERND", "{name: bernd, ssh_keys: [B]}")
    text = "storage: {level: raid1}\n" + text.translate({ord("A"): fleet.anna + "ü", ord("B"): fleet.bernd})
    shared = fleet.write("base.yaml", text.replace("<", "").replace(">", ""))
    own = fleet.write("b.yaml", "richtfest: 1\ninclude: base.yaml\n"
                      f"node: {{id: b, hostname: b.example, admins: [{{name: bernd, ssh_keys: [{fleet.bernd}]}}]}}\n")
    unused = fleet.write("next/base.yaml", shared.read_text())
    fleet.run("remove-admin", "bernt", "--yes", status=1)
    fleet.run("remove-admin", "bernd", status=2)
    assert "bernd" in shared.read_text()
    assert "cannot tell" in fleet.rows("remove-admin", "bernd", "--yes", status=3)["b"]["message"]
    assert shared.read_bytes().decode() == text[:text.index("<")] + text[text.index(">") + 1:]
    assert own.read_text().endswith("b.example}\n")
    assert "bernd" not in own.read_text() + unused.read_text() and run("check", own).returncode == 0


def test_a_hardware_token_can_be_the_only_login_key(fleet):
    for more, status in (("", 1), (f", recipient_keys: [{fleet.anna}]", 0)):
        fleet.write("base.yaml", f"node: {{admins: [{{name: anna, ssh_keys: [{TOKEN}]{more}}}]}}\n"
                                 "storage: {level: raid1}\n")
        done = run("check", fleet.add("a"))
        assert done.returncode == status and ("recipient_keys" in done.stderr) == bool(status)


def test_the_customers_report(fleet):
    fleet.add("a")
    fleet.answer("a", "events", [json.dumps([{"time": "2990-01-02", "step": f"s/{number}", "state": "failed",
                                              "message": "useradd: raw"} for number in range(507)])])
    page = fleet.run("status", "--html", "--month=2990-01", "--language=de", "--only=a",
                     "--customer=Brot & Co").stdout
    assert "Kunde: Brot &amp; Co" in page and "noch nicht begonnen" in page and "<td>7</td>" in page
    assert "useradd" not in page
    fleet.run("status", "--html", "--customer=Brot", status=64)

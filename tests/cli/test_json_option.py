# SPDX-License-Identifier: GPL-3.0-or-later
"""Every command that reports has --json."""

import json
import os
import subprocess

import pytest
from test_commands import MACHINES, PROFILE, PROGRAM, TOP, run

# These change something or write a file, and print at most progress and a confirmation.
DOES_NOT_REPORT = {
    "new", "report", "unlock", "state export", "recipe seed", "image customize", "image netboot",
    "guest console", "guest screen", "cluster run", "guest resize", "guest delete",
    "guest cdrom", "pool login", "pool start", "pool prune", "pool forget",
    "cluster ticket", "cluster join", "cluster sync", "cluster confirm", "cluster takeover", "cluster remove",
    "cluster maintain", "cluster witness", "ha promote", "alerts login",
    "mail login", "directory login", "backup login", "backup confirm", "backup key", "backup restic",
    "root rollback", "root prune", "root good", "fleet trust", "fleet ssh", "profile flatten",
}  # fmt: skip
NOT_ON_A_NODE = pytest.mark.skipif(os.path.exists("/var/lib/richtfest/profile.yaml"), reason="would change this node")
WRONG = PROFILE.read_text().replace("level: raid1", "level: raid7")


def parsed(*words, status=0, stdin=None):
    done = run(*words, "--json", stdin=stdin)
    assert done.returncode == status, done.stderr
    return json.loads(done.stdout)


def test_a_command_has_json_or_is_listed_as_not_reporting():
    table = json.loads(run("manual", "commands").stdout)
    assert {row["name"] for row in table if not row["hidden"] and "json" not in row["options"]} == DOES_NOT_REPORT


@pytest.mark.parametrize("command", ["check", "plan"])
def test_a_profiles_errors_have_their_position(command):
    (error,) = parsed(command, "-", status=1, stdin=WRONG)["errors"]
    assert error["key"] == "storage.level" and "raid7" in error["message"]
    assert WRONG.splitlines()[error["line"] - 1][error["column"] - 1 :].startswith("raid7")


@pytest.mark.parametrize("command", ["check", "plan"])
def test_an_unreadable_profile_is_an_error_too_even_if_its_name_is_not_utf_8(command):
    done = subprocess.run([PROGRAM, command, "--json", b"/no/\xff.yaml"], capture_output=True)
    (error,) = json.loads(done.stdout)["errors"]
    assert done.returncode and error["line"] is None and "/no/?.yaml" in error["message"]


def test_plan_reports_an_unsuitable_machine():
    errors = parsed("plan", PROFILE, "--machine", MACHINES / "three-match.json", status=2)["errors"]
    assert "storage.disks" in [error["key"] for error in errors]


def test_check_reports_a_valid_profile_with_its_warnings():
    result = parsed("check", "-", stdin=f"{PROFILE.read_text()}delivery: {{expires: 2020-01-01}}\n")
    assert (result["valid"], result["node"], result["errors"]) == (True, "musterkunde-n1", [])
    assert "crm" in result["guests"] and "delivery.expires" in [warning["key"] for warning in result["warnings"]]


def test_recipes(tmp_path):
    debian = parsed("recipe", "check", TOP / "postinstall/recipes/debian")["recipe"]
    assert debian["name"] == "debian" and debian in parsed("recipe", "list")
    result = parsed("recipe", "check", tmp_path, status=1)
    assert not result["valid"] and result["errors"]


def test_artefact_verify(tmp_path):
    (row,) = parsed("artefact", "verify", "--cache", tmp_path / "cache", "nextcloud", status=3)
    assert (row["name"], row["verified"]) == ("nextcloud", False)


def test_secrets_show(node):
    (node.state / "handover").mkdir()
    (node.state / "handover/dc1.age").write_text("sealed\n")
    assert json.loads(node("secrets", "show", "--json").stdout) == [{"name": "dc1", "age": "sealed\n"}]


@pytest.mark.parametrize("line", ["guest export nobody /run/x", "guest import nobody /run/x",
                                  "cluster drain n9 --undo"])
def test_a_failed_operation_ends_with_an_event(node, line):
    done = node(*line.split(), "--json")
    events = [json.loads(text) for text in done.stdout.splitlines()]
    assert [event["state"] for event in events] == ["started", "failed"] and events[1]["code"] == done.returncode


@NOT_ON_A_NODE
@pytest.mark.parametrize("line", [
    "guest start a", "guest shutdown a", "guest reboot a", "guest snapshot a", "guest snapshot --delete a b",
    "guest rollback a", "guest export a /no/x", "guest import a /no/x", "guest upgrade a", "guest move a b",
    "guest replicate a", "guest failover a", "guest abandon a", "guest enroll-keys a", "cluster drain a",
    "backup run a", "backup test", "backup check", "backup prune", "backup copy", "backup restore a",
    "apply --node", "apply /no/x", "update", "reboot", "root deploy /no/x", "image import",
    "install --dry-run server.invalid /no/x", "artefact fetch --pin", "image build surplus",
    "guest start", "guest export a", "guest move --unknown",
])  # fmt: skip
def test_an_early_failure_ends_with_one_failed_event(line):
    done = run(*line.split(), "--json")
    events = [json.loads(text) for text in done.stdout.splitlines()]
    assert [event for event in events if event["state"] == "failed"] == events[-1:] != []
    assert events[-1]["code"] == done.returncode and events[-1]["message"] in done.stderr


def test_an_invalid_profile_is_the_message_of_the_failed_event():
    event = parsed("apply", "-", status=1, stdin=WRONG)
    assert event["state"] == "failed" and "raid7" in event["message"]


def test_a_failure_that_the_operation_has_reported_is_not_repeated(node):
    profile = node.state / "profile.yaml"
    profile.write_text(f"{profile.read_text()}backup: {{repository: /var/lib/absent}}\n")
    events = [json.loads(text) for text in node("backup", "check", "--json").stdout.splitlines()]
    assert [event for event in events if event["state"] == "failed" and "step" not in event] == events[-1:] != []


@NOT_ON_A_NODE
@pytest.mark.parametrize("line", ["guest snapshot --list a", "update --check", "guest list"])
def test_a_failed_query_prints_no_event(line):
    done = run(*line.split(), "--json")
    assert (done.returncode, done.stdout) == (2, "")


def test_the_alert_password_goes_only_to_its_server(node):
    def error(server):
        profile.write_text(f"{original}monitoring: {{email: {{server: '{server}', user: u, from: a@b.example, "
                           "to: [c@b.example]}}\n")
        (result,) = json.loads(node("alerts", "test", "--json").stdout)
        return result["error"]

    profile = node.state / "profile.yaml"
    original = profile.read_text()
    (node.state / "alerts").mkdir()
    (node.state / "alerts/email").write_text("stored by release 0.2.0")
    assert "alerts login" not in error("smtp://127.0.0.1:1") + error("smtps://127.0.0.1:2")
    assert "is for 'u' at 127.0.0.1" in error("smtp://127.0.0.2:1")

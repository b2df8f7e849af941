# SPDX-License-Identifier: GPL-3.0-or-later
"""Ordinary spellings plan like the clean one, ambiguous ones are refused with their position and cause, and a node
keeps what it has stored. The cases are in profile_cases.py."""

import json
import os
import re
import subprocess

import jinja2
import jsonschema
import profile_cases as cases
import pytest
import yaml
from test_commands import PROGRAM, TOP

MACHINE = TOP / "tests/machines/musterkunde-blank.json"
SCHEMA = jsonschema.Draft202012Validator(json.loads((TOP / "docs/reference/profile.schema.json").read_text()))
EXISTING = {"RICHTFEST_EXISTING_NODE": "1"}


def run(text, *words, **env):
    env = dict(os.environ, RICHTFEST_RECIPES=str(TOP / "postinstall/recipes"), **env)
    done = subprocess.run([PROGRAM, *words], input=text if isinstance(text, bytes) else text.encode(), check=False,
                          capture_output=True, env=env)
    done.stdout, done.stderr = done.stdout.decode(), done.stderr.decode()
    return done


def plan(text, machine=MACHINE, **env):
    done = run(text, "plan", "-", "--machine", machine, "--json", **env)
    assert done.returncode == 0, done.stderr
    return done.stdout


def summary(text, **env):
    """The plan as text, which also shows the sections that have no step."""
    done = run(text, "plan", "-", "--machine", MACHINE, **env)
    assert done.returncode == 0, done.stderr
    return done.stdout


def seed(text, guest, folder, **env):
    """Writes the seed, and returns a function that reads one of its files."""
    done = run(text, "recipe", "seed", "-", guest, "--output", folder / "seed.iso", "--state", folder, **env)
    assert done.returncode == 0, done.stderr
    return lambda name: subprocess.check_output(["bsdtar", "-xOf", folder / "seed.iso", name], text=True)


def meaning(text, folder, **env):
    """The plan, and for a profile with guest g1 its settings, most of which no plan shows."""
    shown = plan(text, **env) + summary(text, **env)
    if "name: g1" not in text:
        return shown
    settings = json.loads(seed(text, "g1", folder, **env)("meta-data"))["richtfest"]["settings"]
    return shown + json.dumps(settings, ensure_ascii=False)


def schema_errors(text):
    return [error.message for error in SCHEMA.iter_errors(yaml.safe_load(text))]


def fill(profile, value):
    """The text, and the line and column of the value."""
    before = profile.split("§")[0]
    return profile.replace("§", value), before.count("\n") + 1, len(before.split("\n")[-1]) + 1


@pytest.mark.parametrize("name", cases.SPELLINGS)
def test_a_spelling_means_the_same_as_the_clean_one(name, tmp_path):
    profile, clean, others = cases.SPELLINGS[name]
    expected = meaning(profile.replace("§", clean), tmp_path)
    for value in others:
        assert meaning(profile.replace("§", value), tmp_path) == expected, value
        assert not schema_errors(profile.replace("§", value)), value


@pytest.mark.parametrize("name", cases.VALID)
def test_a_valid_value_arrives_as_written(name, tmp_path):
    profile, value, expected = cases.VALID[name]
    assert expected in meaning(profile.replace("§", value), tmp_path)
    assert not schema_errors(profile.replace("§", value))


def test_generated_and_reencoded_profiles_plan_alike():
    text = cases.directory("groups: [Süd 🔑]\n      users: [{name: anna, groups: [Süd 🔑]}]")
    document = yaml.safe_load(text)
    settings = document["guests"][0]["settings"]
    settings["users"][0]["groups"] = settings["groups"]  # PyYAML writes an anchor for a shared list
    expected = plan(text)
    for form in (yaml.safe_dump(document), json.dumps(document, sort_keys=True), text.encode("utf-8-sig"),
                 text.replace("\n", "\r\n").encode("utf-16"), b"\xfe\xff" + text.encode("utf-16-be")):
        assert plan(form) == expected


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_machine_description_may_have_a_byte_order_mark(encoding, tmp_path):
    (tmp_path / "machine.json").write_text(MACHINE.read_text(), encoding=encoding)
    assert plan(cases.CLEAN, tmp_path / "machine.json") == plan(cases.CLEAN)


def test_twelve_disks_make_one_array(tmp_path):
    machine = json.loads(MACHINE.read_text())
    machine["disks"] = [dict(machine["disks"][0], name=f"vd{c}", path=f"/dev/vd{c}", by_path=c, serial=c)
                        for c in "abcdefghijkl"]
    (tmp_path / "machine.json").write_text(json.dumps(machine))
    assert '"partition/12"' in plan(cases.CLEAN.replace("raid1", "6\n  disks: {count: 12}"), tmp_path / "machine.json")


def test_the_largest_customer_fits():
    text = cases.large(users=1000, guests=200, peers=1000)
    done = run(text, "check", "-")
    assert len(text) > 256 << 10 and (done.returncode, done.stderr) == (0, "")


@pytest.mark.parametrize("name", cases.INVALID)
def test_an_invalid_value_is_refused_with_its_line_and_cause(name):
    profile, value, cause = cases.INVALID[name]
    text, line, _ = fill(profile, value)
    done = run(text, "check", "-", **EXISTING)
    assert done.returncode == 1
    assert re.search(rf"^<stdin>:{line}:\d+: error: .*{re.escape(cause)}", done.stderr, re.M), done.stderr


@pytest.mark.parametrize("name", cases.AGAINST_THE_SCHEMA)
def test_the_schema_refuses_what_check_refuses(name):
    assert run(cases.AGAINST_THE_SCHEMA[name], "check", "-").returncode == 1
    assert schema_errors(cases.AGAINST_THE_SCHEMA[name])


def test_a_serial_number_may_be_a_number():
    text = cases.plus("  foreign: {wipe: [12345678]}")
    assert run(text, "check", "-").returncode == 0 and not schema_errors(text)


def test_the_samples_pass_the_schema():
    for path in [*TOP.glob("profiles/**/*.yaml"), *TOP.glob("tests/machines/*.yaml")]:
        assert not schema_errors(path.read_text()), path


@pytest.mark.parametrize("name", cases.DEPRECATED)
def test_a_deprecated_value_is_an_error_unless_the_node_has_stored_it(name, node):
    profile, value, cause = cases.DEPRECATED[name]
    text, line, column = fill(profile, value)
    new = run(text, "check", "-")
    assert new.returncode == 1 and "geheim" not in new.stderr
    assert re.search(rf"^<stdin>:{line}:{column}: error: .*{re.escape(cause)}", new.stderr, re.M), new.stderr
    (node.state / "profile.yaml").write_text(text)
    stored = node("check", "/var/lib/richtfest/profile.yaml")
    assert stored.returncode == 0
    assert re.search(rf":{line}:{column}: warning: .*{re.escape(cause)}", stored.stderr), stored.stderr


OLD = cases.directory("groups: [„Vertrieb“]") + "    disk: 8.000 GB\n"


def test_a_deprecated_value_keeps_its_meaning(tmp_path):
    assert plan(OLD, **EXISTING) == plan(OLD.replace("8.000", "8").replace("„Vertrieb“", "Vertrieb"))
    assert "two readings" in run(OLD, "plan", "-", "--machine", MACHINE, **EXISTING).stderr
    assert '"groups": ["„Vertrieb“"]' in meaning(OLD, tmp_path, **EXISTING)


def test_a_changed_profile_may_keep_deprecated_values_but_not_add_any(node, tmp_path):
    def check(text):
        (tmp_path / "new.yaml").write_text(text)
        return node("check", tmp_path / "new.yaml")

    (node.state / "profile.yaml").write_text(OLD)
    moved = OLD.replace("guests:\n", "guests:\n  - {name: web, recipe: debian}\n")
    assert check(moved).returncode == 0
    for text in (moved.replace("debian}", "debian, disk: 8.000 GB}"), OLD.replace("8.000", "9.000"),
                 OLD.replace("kunde-n1", "kunde-n2")):
        assert check(text).returncode == 1


def test_commands_on_a_node_work_with_deprecated_values(node):
    (node.state / "profile.yaml").write_text(OLD)
    (node.state / "ssh/ssh_host_ed25519_key").write_text("key\n")
    done = node("state", "export")
    assert done.returncode == 0 and "warning: guests[0].disk" in done.stderr, done.stderr


def test_a_restored_node_keeps_deprecated_values():
    restore = f"  restore: {{url: 'https://msp.example/n1.age', sha256: {cases.SHA256}}}\n  admins:"
    done = run(OLD.replace("  admins:", restore), "check", "-")
    assert done.returncode == 0 and "warning: guests[0].disk" in done.stderr


def test_an_upgrade_accepts_deprecated_values():
    """The way in which `root deploy` of any version asks the new program."""
    text = cases.plus("requires: {storage: 2.000 GB}")
    done = subprocess.run([PROGRAM, "check", "-"], input=text, text=True, capture_output=True, check=False,
                          env={"RICHTFEST_RECIPES": "/usr/share/richtfest/recipes"})
    assert done.returncode == 0 and "two readings" in done.stderr


@pytest.mark.parametrize(("text", "warning"), [
    (cases.setting("tryton", "group: Vertrieb"), "settings.group: is ignored"),
    (cases.plus("guests: [{name: ts1, recipe: terminal-server}]"), "settings.users: no user can log in"),
    ((TOP / "profiles/examples/single.yaml").read_text(), "example key"),
], ids=["group without directory", "no users", "example key"])
def test_check_warns(text, warning):
    done = run(text, "check", "-")
    assert done.returncode == 0 and re.search(rf":\d+:\d+: warning: .*{warning}", done.stderr), done.stderr


def test_a_key_with_an_emoji_reaches_cloud_init(tmp_path):
    """As cloud-init does it: the template is rendered, read as YAML, and the keys are written as UTF-8."""
    text = cases.directory("users: [{name: anna.mueller}]").replace("jiku@msp.example", "jiků 🔑")
    read = seed(text, "g1", tmp_path)
    rendered = jinja2.Template(read("user-data")).render(ds={"meta_data": yaml.safe_load(read("meta-data"))})
    key, = yaml.safe_load(rendered)["users"][0]["ssh_authorized_keys"]
    assert key.encode() == f"ssh-ed25519 {cases.BLOB} jiků".encode()

# SPDX-License-Identifier: GPL-3.0-or-later
"""`include`, `profile flatten`, and `check` of several files."""

import json
import os
import subprocess

import pytest
import yaml

from sandbox import PROGRAM, TOP

KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAILHCZ9Dg3Gm8zHHNywFNCwFZL8rkjBMgw3l3iGphnGcz"
OTHER = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIDecNZ/spsvqKq+aJEfK+UvQNz3lFCzHel0tgNhQIc/S"
BASE = f"""node:
  timezone: Europe/Berlin
  admins: [{{name: anna, ssh_keys: [{KEY}]}}]
storage: {{level: raid1}}
access: {{ssh: {{from: [192.0.2.0/24]}}}}
backup: {{at: "02:00", repository: /srv/backup, keep: {{daily: 14, weekly: 8}}}}
"""
OWN = "richtfest: 1\ninclude: base.yaml\nnode:\n  id: n1\n  hostname: n1.test.example\n"


@pytest.fixture
def richtfest(tmp_path):
    """Keyword arguments become the files c/NAME.yaml."""
    def run(*words, status=0, text="", **files):
        for name, content in {"base": BASE, "own": OWN, **files}.items():
            path = tmp_path / f"c/{name}.yaml"
            path.parent.mkdir(exist_ok=True)
            path.write_bytes(content if isinstance(content, bytes) else content.encode())
        done = subprocess.run([PROGRAM, *words], cwd=tmp_path, input=text, capture_output=True, text=True, timeout=60,
                              env=dict(os.environ, RICHTFEST_RECIPES=str(TOP / "postinstall/recipes")))
        assert done.returncode == status, done.stderr
        return done
    return run


def flat(richtfest, **files):
    return yaml.safe_load(richtfest("profile", "flatten", "c/own.yaml", **files).stdout)


def test_mappings_merge_and_the_profile_wins(richtfest):
    merged = flat(richtfest, own=OWN + "backup: {keep: {daily: 3}}\naccess: {ssh: {from: [198.51.100.0/24]}}\n")
    assert merged["backup"] == {"at": "02:00", "repository": "/srv/backup", "keep": {"daily": 3, "weekly": 8}}
    assert merged["access"]["ssh"]["from"] == ["198.51.100.0/24"] and "include" not in merged


@pytest.mark.parametrize("name, admins", [("bernd", {"anna": KEY, "bernd": OTHER}), ("anna", {"anna": OTHER})])
def test_named_entries_are_added_or_replaced(richtfest, name, admins):
    merged = flat(richtfest, own=OWN + f"  admins: [{{name: {name}, ssh_keys: [{OTHER}]}}]\n")
    assert merged["node"]["admins"] == [{"name": name, "ssh_keys": [key]} for name, key in admins.items()]


def test_null_removes_a_setting_but_an_empty_section_does_not(richtfest):
    merged = flat(richtfest, own=OWN + "backup: null\naccess:\n#  tls: own\n")
    assert "backup" not in merged and merged["access"]["ssh"]["from"] == ["192.0.2.0/24"]


def test_a_later_file_wins_and_paths_are_relative_to_their_file(richtfest):
    files = {"at/zone": "include: [../base.yaml]\nnode: {timezone: Europe/Vienna}\n"}
    merged = flat(richtfest, own=OWN.replace("base.yaml", "[base.yaml, at/zone.yaml]"), **files)
    assert merged["node"]["timezone"] == "Europe/Vienna" and len(merged["node"]["admins"]) == 1


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_shared_file_may_come_from_windows(richtfest, encoding):
    base = BASE.replace("\n", "\r\n").encode(encoding)
    assert flat(richtfest, base=base) == flat(richtfest)
    richtfest("check", "c/base.yaml", "c/own.yaml", base=base)


@pytest.mark.parametrize("path", sorted((TOP / "profiles").glob("**/*.yaml")), ids=lambda path: path.stem)
def test_flattening_changes_no_value(richtfest, path):
    text = path.read_text()
    assert richtfest("profile", "flatten", path).stdout == text
    flattened = richtfest("profile", "flatten", "c/own.yaml", own=f"{text}\ninclude: base.yaml\n", base="{}").stdout
    assert yaml.load(flattened, yaml.BaseLoader) == yaml.load(text, yaml.BaseLoader)


@pytest.mark.parametrize("files, position, reason", [
    ({"base": BASE.replace("raid1", "raid7")}, "c/base.yaml:4:18:", "storage.level"),
    ({"base": BASE + "monitorng: {}\n"}, "c/base.yaml:7:1:", "monitoring"),
    ({"base": BASE + "guests: [{name: box, recipe: debain}]\n"}, "c/base.yaml:7:", "debian"),
    ({"base": BASE + "guests: [{name: box, recipe: debian, settings: {x: 1}}]\n"}, "c/base.yaml:7:", "settings"),
    ({"base": BASE + "node: {timezone: UTC}\n"}, "c/base.yaml:7:1:", "duplicate key"),
    ({"base": BASE + "a: b: c\n"}, "c/base.yaml:7:", "error"),
    ({"own": OWN + "backup: {at: never}\n"}, "c/own.yaml:6:14:", "backup.at"),
    ({"base": BASE + "include: gone.yaml\n"}, "c/base.yaml:7:10:", "No such file"),
    ({"base": "include: more.yaml\n", "more": "\ninclude: ./base.yaml\n"}, "c/more.yaml:2:10:", "cycle"),
    ({"base": "include: own.yaml\n"}, "c/base.yaml:1:10:", "cycle"),
    ({"base": "include: /dev/zero\n"}, "c/base.yaml:1:10:", "not a regular file"),
    ({"base": "include: https://test.example/a.yaml\n"}, "c/base.yaml:1:10:", "path of a file"),
    ({"base": "richtfest: 1\n" + BASE}, "c/own.yaml:2:10:", "without the key `richtfest`"),
    ({"base": f"include: [{'more.yaml, ' * 40}]\n", "more": "{}"}, "c/base.yaml:1:", "at most 32 files")])
def test_an_error_names_its_file_and_line(richtfest, files, position, reason):
    said = richtfest("check", "c/own.yaml", status=1, **files).stderr
    assert said.startswith(position) and reason in said, said


def test_a_text_without_a_file_includes_nothing(richtfest, tmp_path):
    text = OWN.replace("base.yaml", f"{tmp_path}/c/base.yaml")
    assert "profile flatten" in richtfest("check", "-", status=1, text=text).stderr


def test_a_signature_covers_the_shared_file(richtfest, tmp_path):
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", tmp_path / "key"], check=True)
    signature = subprocess.check_output(["ssh-keygen", "-q", "-Y", "sign", "-n", "richtfest", "-f", tmp_path / "key"],
                                        input=richtfest("profile", "flatten", "c/own.yaml").stdout, text=True)
    (tmp_path / "c/own.yaml.sig").write_text(signature)
    check = ("check", "--allowed-signers", "key.pub", "c/own.yaml")
    richtfest(*check)
    assert "changed after it was signed" in richtfest(*check, status=1, base=BASE.replace(KEY, OTHER)).stderr


def test_check_takes_several_files(richtfest):
    done = richtfest("check", "--json", "c/bad.yaml", "c/base.yaml", "c/own.yaml", status=1,
                     bad=OWN.replace("richtfest: 1\n", ""))
    assert {one["file"]: one["valid"] for one in json.loads(done.stdout)} == {"c/bad.yaml": False, "c/own.yaml": True}

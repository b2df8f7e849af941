# SPDX-License-Identifier: GPL-3.0-or-later
"""The recipe of docs/how-to/write-a-recipe.md is put together from the page and checked."""
import io
import json
import os
import pathlib
import re
import shutil
import subprocess
import sys

import pytest

from guest_scripts import guest  # noqa: F401 (a fixture)

TOP = pathlib.Path(__file__).resolve().parents[2]
PROGRAM = pathlib.Path(os.environ.get("BUILD", TOP / "build")).absolute() / "richtfest"
PAGE = TOP / "docs/how-to/write-a-recipe.md"


def files_of(page):
    return {path: text for path, text in re.findall(r"^```\w+ (\S+)\n(.*?)^```$", page.read_text(), re.M | re.S)}


def test_the_page_makes_a_valid_recipe(tmp_path):
    files = files_of(PAGE)
    assert len(files) == 4
    for path, text in files.items():
        target = tmp_path / path
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_text(text)
        target.chmod(0o755 if text.startswith("#!") else 0o644)
    done = subprocess.run([PROGRAM, "recipe", "check", tmp_path / "website"], capture_output=True, text=True)
    assert done.returncode == 0, done.stderr
    script = files["website/files/usr/lib/richtfest/website-provision"]
    compile(script, "website-provision", "exec")


def test_its_user_data_is_that_of_our_own():
    assert files_of(PAGE)["website/user-data.j2"] == (TOP / "postinstall/catalog/user-data.j2").read_text()


def test_the_german_quick_start_knows_the_sample_customers_guests():
    quick, profile = (TOP / "docs/schnellstart.md").read_text(), (TOP / "profiles/musterkunde.yaml").read_text()
    recipes = re.findall(r"^\s*#?\s*recipe: (\S+)$", profile, re.M)
    assert len(recipes) == 6
    assert [recipe for recipe in recipes if f"`{recipe}`" not in quick] == []


def test_the_reference_lists_every_service_of_a_node():
    """Each unit, behind the command that it runs."""
    table = (TOP / "docs/reference/node.md").read_text().split("## Services\n")[1].split("\n## ")[0]
    units = TOP / "image/data/root/usr/lib/systemd/system"
    for path in units.glob("*.service"):
        row = next((line for line in table.splitlines() if f"`{path.name}`" in line), "")
        command = re.search(r"^ExecStart=/usr/bin/richtfest (.*)$", path.read_text(), re.M)
        assert row and (not command or f"`{command.group(1)}`" in row), path.name


def test_the_manual_uplink_bridge_matches_the_installers():
    """The node compares the bridge's definition byte for byte before it starts guests on it."""
    page = (TOP / "docs/how-to/bridge-guests.md").read_text()
    golden = (TOP / "tests/golden/installer/system-files-bridge.txt").read_text()
    written = re.findall(r"^--- /etc/systemd/network/(\S+) 0644\n(.*?)(?=^--- |\Z)", golden, re.M | re.S)
    shown = re.findall(r"^`(\S+)`:\n\n```ini\n(.*?)^```$", page, re.M | re.S)
    assert len(shown) == 3 and dict(shown) == dict(written)


def test_the_page_on_telephones_says_that_its_address_is_no_secret():
    """The handler of tel: links works as the user who clicks, and put() writes 0644 where it is not told otherwise."""
    guest = (TOP / "image/data/guest-root/usr/lib/richtfest/guest.py").read_text()
    assert re.search(r"put\(PUBLIC, .*\+ \"\\n\"\)$", guest, re.M)
    assert "Never put a password into `dial_url`" in (TOP / "docs/how-to/click-to-dial.md").read_text()


def test_nobody_makes_a_guest_before_its_image_is_there(tmp_path):
    """The node's service may start at any time, and would make an empty guest of a profile whose images are still to be brought."""
    if not shutil.which("systemctl"):
        pytest.skip("needs systemctl")
    page = (TOP / "docs/how-to/replace-hardware.md").read_text().split("### Restore the guests\n")[1]
    lines = [line.split("#")[0].strip() for line in re.search(r"^```\n(.*?)^```$", page, re.M | re.S).group(1).splitlines()]
    units = TOP / "image/data/root/usr/lib/systemd/system"
    makers = {path.name for path in units.glob("*.service") if re.search(r"^ExecStart=.* apply --node", path.read_text(), re.M)}
    shutil.copytree(units, tmp_path / "usr/lib/systemd/system")
    held, seen = tmp_path / "run/systemd/system", []
    for line in lines:
        if re.match("sudo systemctl (un)?mask ", line):
            subprocess.run(["sh", "-c", line.replace("sudo systemctl", f"systemctl --quiet --root={tmp_path}")], check=True)
        masked = {path.name for path in held.glob("*") if path.is_symlink()}
        seen.append((" ".join(line.split()[1:3]), masked))
    assert len(makers) > 1 and [what for what, masked in seen if masked == makers] == [
        "systemctl mask", "systemctl stop", "install -m", "richtfest guest"]
    assert seen[-2:] == [("systemctl unmask", set()), ("richtfest apply", set())]


def test_a_password_that_nobody_has_is_set_anew(guest, tmp_path, monkeypatch):
    """What the page types, as far as the recipe's own script, which takes it for what the node would tell it."""
    page = (TOP / "docs/how-to/passwords.md").read_text()
    code = re.search(r"python3 -c '(.*?)' \| sudo /usr/lib/richtfest/tryton-provision -\n", page, re.S).group(1)
    (tmp_path / "guest.json").write_text(json.dumps({"name": "crm", "settings": {"company": "M"}}))
    code = code.replace("/etc/richtfest/guest.json", str(tmp_path / "guest.json"))
    done = subprocess.run([sys.executable, "-W", "ignore", "-c", code], input='a "b\\c\n', capture_output=True, text=True, check=True,
                          start_new_session=True)
    monkeypatch.setattr(sys, "argv", ["tryton-provision", "-"])
    monkeypatch.setattr(sys, "stdin", io.StringIO(done.stdout.rpartition("New password: ")[2]))
    monkeypatch.setattr(guest, "alone", lambda *_: True)
    g = guest.load()
    assert g["secrets"] == {"admin": 'a "b\\c'} and g["settings"] == {"company": "M"}

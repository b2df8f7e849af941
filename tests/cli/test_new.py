# SPDX-License-Identifier: GPL-3.0-or-later
"""`richtfest new`, with options and on a terminal."""

import json
import os
import pty
import re
import subprocess

import pytest
import yaml
from test_commands import PROGRAM, run
from test_netboot import KEY

HOST = ("--hostname", "n1.kunde.example")


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    (tmp_path / ".ssh").mkdir()
    (tmp_path / ".ssh/id_ed25519.pub").write_text(f"{KEY}\n")
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("SUDO_USER", raising=False)


def new(*words):
    done = run("new", *HOST, *words, "-")
    assert done.returncode == 0, done.stderr
    assert run("check", "-", stdin=done.stdout).returncode == 0
    return yaml.safe_load(done.stdout)


def interview(folder, typed):
    """Runs it in `folder` with a terminal on which `typed` is entered."""
    ours, theirs = pty.openpty()
    with open(ours, "wb", buffering=0) as keyboard, open(theirs, "rb") as terminal:
        keyboard.write(typed.encode())
        return subprocess.run([PROGRAM, "new"], stdin=terminal, cwd=folder, capture_output=True, text=True, timeout=60)


def test_the_hostname_alone_gives_a_mirror_with_the_users_key():
    profile = new()
    assert profile["node"]["id"] == "kunde-n1" and profile["node"]["admins"][0]["ssh_keys"] == [KEY]
    assert (profile["storage"]["level"], profile["storage"]["disks"]["count"]) == ("raid1", 2)


def test_every_recipe_without_a_download_can_be_a_guest():
    recipes = [row["name"] for row in json.loads(run("recipe", "list", "--json").stdout)]
    chosen = [name for name in recipes if name not in ("containers", "custom", "image", "node", "swarm")]
    guests = {guest["name"]: guest for guest in new("--guests", ",".join([*chosen, "crm=tryton"]))["guests"]}
    assert len(guests) == len(chosen) + 1 and guests["dc1"]["settings"] == {"realm": "AD.KUNDE.EXAMPLE"}
    assert (guests["crm"]["directory"], guests["crm"]["settings"]["host"]) == ("dc1", "crm.kunde.example")


def uncommented(keys, *words):
    """The new profile after the user has removed the `#` before the indented lines that set one of `keys`."""
    text = re.sub(rf"(?m)^( +)# ( *({keys}):)", r"\1\2", run("new", *HOST, *words, "-").stdout)
    done = run("check", "-", stdin=text)
    assert done.returncode == 0, done.stderr
    return yaml.safe_load(text)


def test_encryption_is_set_or_shown():
    assert new("--encryption", "tpm2")["storage"]["encryption"] == {"unlock": "tpm2"}
    assert "encryption" not in new()["storage"]
    assert uncommented("encryption|unlock")["storage"]["encryption"] == {"unlock": "tpm2"}


def test_the_interview_asks_about_encryption_and_lists_all_recipes(tmp_path):
    done = interview(tmp_path, "n1.kunde.example" + "\n" * 7 + "passphrase" + "\n" * 6)
    assert done.returncode == 0 and "cannot be added later" in done.stderr
    assert yaml.safe_load((tmp_path / "kunde-n1.yaml").read_text())["storage"]["encryption"] == {"unlock": "passphrase"}
    offered, later = done.stderr.split("add them to the file afterwards")
    assert "\n  custom " in offered and "\n  windows " in offered and "\n  image " in later


def test_windows_gets_the_machine_that_it_requires():
    guest = new("--guests", "datev=windows")["guests"][0]
    assert (guest["name"], guest["recipe"], guest["memory"]) == ("datev", "custom", "8 GB")
    assert guest["settings"].items() >= {"firmware": "uefi", "tpm": True, "port": 3389}.items()
    assert uncommented("memory|disk|settings", "--guests", "datev=custom")["guests"] == [guest]
    assert new("--guests", "datev=windows,active-directory")["guests"][0]["directory"] == "dc1"


def test_comments_show_users_groups_and_shares():
    controller, files, desktop = uncommented("settings|groups|users|shares", "--guests",
                                             "active-directory,file-server,terminal-server")["guests"]
    assert controller["settings"]["users"][0]["groups"] == files["settings"]["shares"][0]["write"] == ["staff"]
    assert "settings" not in desktop
    assert uncommented("settings|users", "--guests", "terminal-server")["guests"][0]["settings"]["users"]


@pytest.mark.parametrize("hostname, node", [
    ("server.müller-bau.example", "mueller-bau-server"), ("büro.xn--mller-bau-q9a.example", "mueller-bau-buero"),
    ("n1.例え.example", "n1"), ("例え.kunde.example", "kunde-node"), ("kunde.example", "kunde")])
def test_the_default_id_has_no_punycode(hostname, node):
    assert new("--hostname", hostname)["node"]["id"] == node


@pytest.mark.parametrize("server", [
    "mail.example", "a@mail.example", "a:hunter2@mail.example:587", "mail.example:99999"])
def test_a_wrong_mail_server_is_explained_in_the_terms_of_the_question(server):
    done = run("new", *HOST, "--alerts", "ops@msp.example", "--smtp", server, "-")
    assert done.returncode == 64 and "--smtp: expected [USER@]HOST:PORT" in done.stderr and "hunter2" not in done.stderr


def test_known_vulnerabilities_are_pointed_out():
    done = run("new", *HOST, "--guests", "crm=dolibarr", "-")
    assert "warning: guests[0].settings.host: crm is published" in done.stderr


def test_static_addresses():
    assert new("--ip", "192.0.2.10/24,192.0.2.1")["network"]["uplink"]["gateway"] == "192.0.2.1"
    assert new("--ip", "2001:db8::2/64,fe80::1")["network"]["uplink"]["address6"] == "2001:db8::2/64"


def test_dns_vpn_backups_and_alerts():
    profile = new("--ip", "192.0.2.10/24,192.0.2.1", "--dns", "192.0.2.53, 192.0.2.54", "--vpn-peers", "laptop",
                  "--backup", "sftp:u1@box.example:backup", "--alerts", "ops@msp.example",
                  "--smtp", "alerts@msp.example@mail.msp.example:465")
    assert profile["network"]["uplink"]["dns"] == ["192.0.2.53", "192.0.2.54"]
    assert profile["access"]["vpn"]["peers"] == [{"name": "laptop"}]
    assert profile["backup"]["repository"] == "sftp:u1@box.example:backup"
    email = profile["monitoring"]["email"]
    assert (email["user"], email["to"]) == ("alerts@msp.example", ["ops@msp.example"])


def test_answers_stay_text(tmp_path):
    key = f'{KEY} it\'s #1: "ü"'
    (tmp_path / "keys").write_text(f"# team\r\n{key}\r\n")
    assert new("--ssh-key", tmp_path / "keys", "--admin", "no")["node"]["admins"] == [{"name": "no", "ssh_keys": [key]}]


@pytest.mark.parametrize(
    "option, value, message",
    [
        ("--hostname", "n1", "no domain"),
        ("--admin", "root", "system account"),
        ("--disks", "1", "raid1"),
        ("--disks", "2\nfoo: 1", "number"),
        ("--encryption", "yes", "none, tpm2 or passphrase"),
        ("--ip", "192.0.2.10", "ADDRESS/PREFIX,GATEWAY"),
        ("--guests", "nextclod", "did you mean 'nextcloud'"),
        ("--guests", "image", "needs the setting `url`"),
        ("--ssh-key", "/dev/null", "no usable SSH public key"),
    ],
)
def test_a_wrong_value_names_its_option_and_writes_nothing(tmp_path, option, value, message):
    done = run("new", *HOST, option, value, tmp_path / "p.yaml")
    assert done.returncode == 64 and f"{option}: " in done.stderr and message in done.stderr
    assert not (tmp_path / "p.yaml").exists()


def test_an_existing_file_is_kept(tmp_path):
    (tmp_path / "p.yaml").write_text("mine")
    assert run("new", *HOST, tmp_path / "p.yaml").returncode == 64 and (tmp_path / "p.yaml").read_text() == "mine"


def test_without_a_terminal_it_asks_nothing():
    done = run("new", stdin="")
    assert done.returncode == 64 and "--hostname" in done.stderr


def test_a_wrong_answer_is_asked_again(tmp_path):
    done = interview(tmp_path, "n1\nn1.kunde.example\n\nEurope/Berlin\nanna\n\nraid5\n2\n\n\n\nvm=debian\n\n\n\n")
    assert done.returncode == 0 and done.stderr.count("Hostname") == done.stderr.count("Number of disks [3]") == 2
    assert run("check", tmp_path / "kunde-n1.yaml").stdout.endswith("node kunde-n1 with 1 guest\n")


def test_ctrl_d_writes_nothing(tmp_path):
    done = interview(tmp_path, "n1.kunde.example\n\x04")
    assert done.returncode == 64 and os.listdir(tmp_path) == [".ssh"]


def test_an_office_server_gets_its_bridge_before_the_installation():
    profile = new("--ip", "192.168.1.10/24,192.168.1.1", "--lan", "yes", "--mac", "52:54:00:12:34:56",
                  "--guests", "active-directory")
    assert profile["network"]["bridges"] == [{"name": "lan", "uplink": True}]
    assert profile["guests"][0]["lan"] == {"address": "192.168.1.11/24", "open": "recipe"}

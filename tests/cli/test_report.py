# SPDX-License-Identifier: GPL-3.0-or-later
"""`richtfest report` leaves out every kind of secret, even if the event log quotes it."""
import json
import secrets
import subprocess
import tarfile

import pytest
import yaml

PARTS = {"README.txt", "profile.yaml", "versions.txt", "inventory.json", "firmware.txt", "storage.txt", "network.txt",
         "status.json", "failed-units.txt", "events.jsonl", "kernel.log", "kernel-previous-boot.log", "services.log",
         "updates.log", "qemu.log"}
STORED = {
    "ca/backup/password": "{}\n", "ca/backup.local/password": "{}",
    "ca/backup/credentials": "AWS_SECRET_ACCESS_KEY={}\n",
    "ca/backup.local/credentials": "RESTIC_REST_PASSWORD={}\n", "ca/mail.json": '{{"user": "n1", "password": "{}"}}',
    "ca/pool-nas.json": '{{"password": "{}"}}', "ca/pool-san.local": '{{"password": "{}"}}',
    "ca/directory-corp.json": '{{"password": "{}"}}', "guests/dc1/secrets.json": '{{"administrator": "{}"}}',
    "guests/dc1/kept.json": '{{"probe": "{}"}}', "alerts/email": "{}", "alerts/chat": "https://chat.example/{}",
    "totp/users.oath": "HOTP/T30 jiku - {}\n", "vpn/node.key": "{}\n", "vpn/laptop.peer": "{}\n",
    "cluster/mesh.key": "{}\n", "cluster/client_key": "{}\n", "cluster-ticket": "{}\n", "ca/key.pem": "{}\n",
    "ca/backup/ssh_key": "{}\n", "ssh/ssh_host_ed25519_key": "{}\n"}
LOGGED = ["cannot fetch https://user:{}@host.example/", "richtfest.profile=https://host.example/{}/p.yaml quiet",
          "POST https://host.example?key={}", "AGE-SECRET-KEY-1{}", "RICHTFEST-TICKET-{}", "mount -o password={},x",
          "Authorization: Bearer {}", 'DB_PASSWORD="{}"', "DB_PASSWORD: {}", '{{"password": "{}"}}',
          "-----BEGIN OPENSSH PRIVATE KEY-----\n{0}{0}\n-----END OPENSSH PRIVATE KEY-----"]


class Planted(list):
    def __call__(self, template="{}"):
        self.append(secrets.token_hex(12))
        return template.format(self[-1])


def contents(path):
    with tarfile.open(path) as archive:
        return {member.name.partition("/")[2]: archive.extractfile(member).read().decode()
                for member in archive if member.isfile()}


def profile_with_secrets(text, plant):
    profile = yaml.safe_load(text)
    profile["report"] = {"url": plant("https://hook.example/{}")}
    profile["network"] = {"proxy": plant("http://user:{}@proxy.example:3128")}
    profile["backup"] = {"repository": plant("rest:https://n1:{}@backup.example/n1"), "password": plant()}
    profile["monitoring"] = {"heartbeat": plant("https://ping.example/ping/{}")}
    profile["node"]["admins"][0]["ssh_keys"].append(plant())
    profile["guests"][0]["settings"]["users"] = [{"name": "anna", "password": plant()}]
    profile["guests"].append({"name": "app", "recipe": "containers", "settings": {
        "host": "app.example", "compose": plant("services: {{db: {{command: {}}}}}\n"), "variables": {"name": plant()},
        "files": [{"name": ".env", "text": plant("A={}")}], "dial_url": plant("https://pbx.example/{}"),
        "licence": plant()}})
    return yaml.safe_dump(profile, sort_keys=False) + plant("# the old password: {}\n")


@pytest.mark.parametrize("live", [False, True], ids=["node", "live system"])
def test_no_planted_secret_is_in_the_report(node, tmp_path, live):
    plant, run = Planted(), tmp_path / "run/richtfest"
    run.mkdir()
    text = profile_with_secrets((node.state / "profile.yaml").read_text(), plant)
    (node.state / "profile.yaml").unlink()
    (run / "live-profile.yaml" if live else node.state / "profile.yaml").write_text(text)
    messages = [plant(template) for template in LOGGED]
    for name, template in STORED.items():
        (node.state / name).parent.mkdir(parents=True, exist_ok=True)
        (node.state / name).write_text(content := plant(template))
        messages.append(f"a tool printed {content if name == 'alerts/chat' else plant[-1]}")
    ((run if live else node.state) / "events.jsonl").write_text(
        "".join(json.dumps({"message": f"{message} and failed"}) + "\n" for message in messages))

    done = node("report", tmp_path / "r.tar.gz")
    assert done.returncode == 0 and "serial numbers" in done.stderr, done.stderr
    files = contents(tmp_path / "r.tar.gz")
    assert set(files) == PARTS and (tmp_path / "r.tar.gz").stat().st_mode & 0o777 == 0o600
    assert [line for text in files.values() for line in text.splitlines() if any(one in line for one in plant)] == []
    assert [json.loads(line)["message"][-11:] for line in files["events.jsonl"].splitlines()] == [
        " and failed"] * len(messages)
    shown = yaml.safe_load(files["profile.yaml"])
    assert shown["storage"] == yaml.safe_load(text)["storage"] and "hook.example" in shown["report"]["url"]
    assert "disks" in json.loads(files["inventory.json"]) and node("--version").stdout in files["versions.txt"]


def test_a_profile_that_is_not_yaml_is_left_out(node, tmp_path):
    (node.state / "profile.yaml").write_text("node: [\npassword hunter2\n")
    assert node("report", tmp_path / "r.tar.gz").returncode == 0
    assert "hunter2" not in str(contents(tmp_path / "r.tar.gz"))


def test_it_replaces_no_file_and_needs_root(node, tmp_path):
    (tmp_path / "mine").write_text("mine")
    assert node("report", tmp_path / "mine").returncode == 3 and (tmp_path / "mine").read_text() == "mine"
    assert "as root" in node("report", "/run/r.tar.gz", user=65534).stderr
    assert not subprocess.check_output(["find", tmp_path / "run", "-name", "*report*"])


def test_ordinary_words_stay_although_a_setting_has_them(node, tmp_path):
    profile, message = node.state / "profile.yaml", "warning: paperless is running in /var/lib/richtfest on localhost"
    settings = {"health": "running", "variables": {"LEVEL": "warning", "DB_HOST": "localhost", "DB_USER": "richtfest",
                                                   "DB_PASSWORD": "paperless"}}
    guests = [{"name": "paperless", "recipe": "containers", "settings": settings}]
    profile.write_text(yaml.safe_dump(yaml.safe_load(profile.read_text()) | {"guests": guests}))
    (node.state / "alerts").mkdir()
    (node.state / "alerts/email").write_text("Sommer24\npaperles\n")
    (node.state / "events.jsonl").write_text(f"{message} -pSommer24 paperles")
    node("report", tmp_path / "r.tar.gz")
    files = contents(tmp_path / "r.tar.gz")
    (guest,) = yaml.safe_load(files["profile.yaml"])["guests"]
    assert files["events.jsonl"] == f"{message} -p(hidden) (hidden)" and guest["name"] == "paperless"
    assert set(guest["settings"]["variables"].values()) == {"(hidden)"}

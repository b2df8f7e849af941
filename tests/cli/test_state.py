# SPDX-License-Identifier: GPL-3.0-or-later
"""The way of a node's identity, as docs/how-to/replace-hardware.md has it: exported on a node that is a /var/lib of our own, encrypted again by the
page's own lines. What the installer makes of it is tests/unit/installer/deploy/test_step_restore.c."""
import json
import os
import pathlib
import re
import subprocess

TOP = pathlib.Path(__file__).resolve().parents[2]
PROGRAM = pathlib.Path(os.environ.get("BUILD", TOP / "build")).absolute() / "richtfest"
PAGE = (TOP / "docs/how-to/replace-hardware.md").read_text()


def test_a_node_without_host_keys_has_nothing_to_export(node):
    done = node("state", "export")
    assert done.returncode == 3 and done.stdout == "" and "ssh_host_ed25519_key is missing" in done.stderr


def lock(node):
    """The disks are encrypted, and not unlocked yet: what lies behind that is links that lead nowhere."""
    (node.state / "ssh/ssh_host_ed25519_key").write_text("SECRET HOST KEY\n")
    (node.state / "private").mkdir()
    for name in ("guests", "ca", "vpn", "caddy"):
        (node.state / name).symlink_to(f"private/{name}")


def test_a_locked_node_does_not_export_half_of_its_identity(node):
    lock(node)
    for words in (("state", "export"), ("vpn", "show", "laptop"), ("guest", "list"), ("guest", "delete", "dc1", "--with-its-disk"),
                  ("root", "deploy", "/nowhere.iso")):
        done = node(*words)
        assert done.returncode == 3 and done.stdout == "", (words, done)
        assert "nothing is mounted at /var/lib/richtfest/private" in done.stderr and "richtfest unlock" in done.stderr, done.stderr
    assert not list((node.state / "private").iterdir())
    (node.state / "private/guests").mkdir()
    (node.state / "private/ca").mkdir()
    (node.state / "private/ca/key.pem").write_text("SECRET\n")
    done = node("state", "export")
    assert done.returncode == 0, done.stderr


def test_no_root_is_deployed_without_the_guests_volume(node):
    """Also where an earlier version encrypted the disks, and nothing else is locked: its images would fill the system's array, and be seen by nobody."""
    done = node("root", "deploy", "/nowhere.iso")
    assert done.returncode == 3 and "not mounted at /var/lib/libvirt/images" in done.stderr and "richtfest unlock" in done.stderr, done


def test_the_page_leads_from_the_export_to_the_installer(node, tmp_path):
    (node.state / "ssh/ssh_host_ed25519_key").write_text("SECRET HOST KEY\n")
    (node.state / "guests/dc1").mkdir(parents=True)
    (node.state / "guests/dc1/settled.json").write_text("{}")
    done = node("state", "export")
    assert done.returncode == 0, done.stderr
    assert done.stdout.startswith("-----BEGIN AGE ENCRYPTED FILE-----") and "Guests are not included" in done.stderr
    (tmp_path / "n1.state.age").write_text(done.stdout)
    lines = re.search(r"^```\n(age-keygen .*?)^```$", PAGE, re.M | re.S).group(1)
    typed = subprocess.run(["bash", "-euo", "pipefail", "-c", lines], cwd=tmp_path, env=dict(os.environ, HOME=str(tmp_path)),
                           capture_output=True, text=True, timeout=60, check=False)
    assert typed.returncode == 0 and re.search(r"^[0-9a-f]{64}  n1.restore.age$", typed.stdout, re.M), typed
    opened = subprocess.run(["age", "-d", "-i", "n1.key", "n1.restore.age"], cwd=tmp_path, capture_output=True, check=True)
    identity = json.loads(opened.stdout)
    assert set(identity["files"]) == {"machine-id", "ssh/ssh_host_ed25519_key"}
    assert identity["files"]["ssh/ssh_host_ed25519_key"] == "SECRET HOST KEY\n"
    assert not [path for path in tmp_path.glob("run/**/*") if path.is_file() and "SECRET" in path.read_text()]


def test_the_pages_lines_of_a_profile_are_right(tmp_path):
    text = (TOP / "profiles/examples/directory.yaml").read_text()
    restore = re.search(r"^node:\n(  restore:\n.*?)^```$", PAGE, re.M | re.S).group(1)
    (tmp_path / "p.yaml").write_text(re.sub(r"^node:\n", "node:\n" + restore, text, flags=re.M))
    done = subprocess.run([PROGRAM, "check", tmp_path / "p.yaml"], capture_output=True, text=True, timeout=60, check=False)
    assert done.returncode == 0, done.stderr


def test_who_forgot_sudo_is_told_that(node, tmp_path):
    """And not that a file can't be opened, or that nothing was handed over."""
    (node.state / "profile.yaml").chmod(0o600)
    (tmp_path / "run").chmod(0o755)
    for words in (("status",), ("secrets", "show", "dc1"), ("guest", "list"), ("guest", "snapshot", "dc1"), ("apply", "--node"),
                  ("plan", TOP / "profiles/examples/directory.yaml"), ("vpn", "show", "laptop")):
        done = node(*words, user=65534)
        assert done.returncode == 3 and "run it with `sudo`" in done.stderr and done.stdout == "", (words, done)


def test_a_mistyped_name_has_no_passwords_to_come(node):
    done = node("secrets", "show", "dc2")
    assert done.returncode == 3 and "no credentials are stored for dc2" in done.stderr and "; available:" not in done.stderr, done
    (node.state / "handover/admins").mkdir(parents=True)
    for name in ("dc1", "admins/jiku"):
        (node.state / f"handover/{name}.age").write_text("sealed\n")
    assert node("secrets", "show", "dc2").stderr.endswith("; available: admins/jiku, dc1\n")


def test_status_ends_with_what_is_not_well(node):
    (node.state / "last_run.json").write_text('{"at": "now", "state": "failed", "failures": []}')
    done = node("status")
    assert done.returncode == 3, done
    assert re.search(r"^NOT healthy: a disk, (an array, )?guest dc1, the last run; see above\.$", done.stdout, re.M), done.stdout


def test_before_its_first_run_ends_nothing_has_failed(node):
    done = node("status")
    assert "last run" not in done.stdout and re.search(r"^NOT healthy: .*guest dc1; see above\.$", done.stdout, re.M), done.stdout


def test_the_export_has_the_former_passwords_of_the_repository(node, tmp_path):
    (node.state / "ssh/ssh_host_ed25519_key").write_text("SECRET HOST KEY\n")
    (node.state / "ca/backup").mkdir(parents=True)
    passwords = {"ca/backup/password": "new", "ca/backup/password.before-1": "old"}
    for name, password in passwords.items():
        (node.state / name).write_text(password)
    opened = subprocess.run(["age", "-d", "-i", tmp_path / ".ssh/id_ed25519"], input=node("state", "export").stdout,
                            capture_output=True, text=True, check=True)
    assert passwords.items() <= json.loads(opened.stdout)["files"].items()

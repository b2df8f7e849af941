# SPDX-License-Identifier: GPL-3.0-or-later
"""What `make install` leaves below a prefix, used without the source tree: commands, manual pages and completion."""

import contextlib
import json
import os
import pty
import re
import select
import shutil
import subprocess

import pytest
from test_commands import PROGRAM, TOP, run

SECONDS = 60


@pytest.fixture(scope="module")
def prefix(tmp_path_factory):
    """Installed with a strict umask, and moved afterwards."""
    folder = tmp_path_factory.mktemp("installed")
    make = ["make", "-C", TOP, f"PROGRAM={PROGRAM}", "-o", PROGRAM, f"BUILD={folder}", f"PREFIX={folder}/my prefix"]
    subprocess.run([*make, "install"], check=True, capture_output=True, umask=0o077)
    return (folder / "my prefix").rename(folder / "moved")


@pytest.fixture(scope="module")
def commands():
    return [row for row in json.loads(run("manual", "commands").stdout) if not row["hidden"]]


def installed(prefix, *words):
    environment = {"PATH": os.environ["PATH"]}
    return subprocess.run([prefix / "bin/richtfest", *words], cwd="/", env=environment, capture_output=True, text=True)


def test_commands_use_the_files_below_the_prefix(prefix, tmp_path):
    source = prefix / "share/richtfest/source"
    assert installed(prefix, "recipe", "list").stdout == run("recipe", "list").stdout != ""
    assert installed(prefix, "check", source / "profiles/musterkunde.yaml").returncode == 0
    assert "nextcloud" in installed(prefix, "artefact", "list", "--cache", tmp_path).stdout
    done = installed(prefix, "artefact", "fetch", "--pin", "nextcloud", "--cache", tmp_path)
    assert done.returncode == 64 and str(source) in done.stderr
    done = installed(prefix, "image", "build", "--plan", "--cache", tmp_path, "--keyring", "/no/keyring")
    assert done.returncode == 2 and "/no/keyring is missing" in done.stderr


def test_the_installed_source_is_complete_and_readable(prefix):
    def tree(top):
        return {
            path.relative_to(top): os.readlink(path) if path.is_symlink() else os.stat(path).st_mode & 0o100
            for room in ("base", "profiles", "raid", "postinstall", "image", "installer")
            for path in (top / room).rglob("*")
            if "__pycache__" not in path.parts
        }

    assert tree(prefix / "share/richtfest/source") == tree(TOP)
    assert not [path for path in prefix.rglob("*") if not path.lstat().st_mode & 0o004]


def test_an_empty_recipe_directory_is_named(tmp_path, monkeypatch):
    monkeypatch.setenv("RICHTFEST_RECIPES", str(tmp_path))
    for words in (("recipe", "list"), ("check", "profiles/musterkunde.yaml")):
        done = run(*words)
        assert done.returncode == 1 and str(tmp_path) in done.stderr


def test_each_command_has_a_manual_page_with_its_options(prefix, commands):
    for command in commands:
        page = (prefix / f"share/man/man1/richtfest-{command['name'].replace(' ', '-')}.1").read_text()
        assert all(f"\\fB--{option}\\fR" in page.replace("\\-", "-") for option in command["options"])


def test_the_package_has_the_programs_version():
    assert f"({(TOP / 'VERSION').read_text().strip()})" in (TOP / "debian/changelog").read_text().splitlines()[0]


COMPLETIONS = {
    "ima\tcus\t--allo\tsign\t": "image customize --allowed-signers signers.pub",
    "che\t--js\tcust\t": "check --json customer.yaml",
    "image build --cache c\t": "image build --cache cache",
    "help gue\tsnap\t": "help guest snapshot",
    "guest console cust\t": "guest console cust",
    "md-ev\t": "md-ev",
}
SHELLS = {
    "bash": (["--norc"], ". {}/share/bash-completion/completions/richtfest"),
    "zsh": (["-f"], "fpath=({}/share/zsh/site-functions $fpath); autoload compinit; compinit -u -D"),
}


@pytest.mark.parametrize("shell", SHELLS)
def test_tab_completes_in_a_real_shell(prefix, tmp_path, shell):
    if not shutil.which(shell):
        pytest.skip(f"{shell} is not installed")
    (tmp_path / "cache").mkdir()
    (tmp_path / "customer.yaml").touch()
    (tmp_path / "signers.pub").touch()
    flags, load = SHELLS[shell]
    lines = [load.format(prefix), 'richtfest() { echo "$*" >>typed; }', *(f"richtfest {keys}" for keys in COMPLETIONS)]
    pid, terminal = pty.fork()
    if pid == 0:
        os.chdir(tmp_path)
        os.execvpe(shell, [shell, *flags], {"PATH": os.environ["PATH"], "TERM": "vt100", "PS1": "ready> "})
    with open(terminal, "r+b", buffering=0) as screen:
        for line in [*lines, "exit"]:
            shown = b""
            while b"\x1b[?2004h" not in shown:  # the line editor has switched bracketed paste on, and reads
                assert select.select([screen], [], [], SECONDS)[0], shown
                shown += screen.read(4096)
            screen.write(f"{line}\n".encode())
        with contextlib.suppress(OSError):
            while screen.read(4096):
                pass
    os.waitpid(pid, 0)
    typed = [line.replace("=", " ").rstrip("/") for line in (tmp_path / "typed").read_text().splitlines()]
    assert typed == list(COMPLETIONS.values())


def test_the_installed_manual_has_no_dead_links(prefix):
    for page in (prefix / "share/doc/richtfest").rglob("*.md"):
        for link in re.findall(r"\]\((?!\w+:)([^)#\s]+)", page.read_text()):
            assert (page.parent / link).exists(), f"{page}: {link}"


def test_the_installed_samples_can_be_planned(prefix):
    samples = prefix / "share/doc/richtfest"
    machine = samples / "tests/machines/musterkunde-blank.json"
    assert installed(prefix, "plan", samples / "profiles/musterkunde.yaml", "--machine", machine).returncode == 0


def commit_of(source):
    return subprocess.check_output(["sh", source / "image/builder/commit.sh"], text=True).strip()


def test_program_and_installed_source_name_the_commit(prefix):
    assert run("--version").stdout.endswith(f" (commit {(PROGRAM.parent / 'commit').read_text().strip()})\n")
    assert commit_of(prefix / "share/richtfest/source") == commit_of(TOP)


def test_the_commit_is_known_in_a_checkout_and_in_its_archive(tmp_path):
    checkout = tmp_path / "checkout"
    (checkout / "image/builder").mkdir(parents=True)
    shutil.copy(TOP / "image/builder/commit.sh", checkout / "image/builder")
    (checkout / "COMMIT").write_text("$Format:%H$\n")
    shutil.copy(TOP / ".gitattributes", checkout)
    assert commit_of(checkout) == "unknown"
    script = """git init -q && git add . && git -c user.name=test -c user.email=test@example.org commit -qm test
                git archive --prefix=archive/ HEAD | tar -xC .. && git rev-parse HEAD"""
    commit = subprocess.check_output(["sh", "-ec", script], cwd=checkout, text=True)[:12]
    assert commit_of(checkout) == commit_of(tmp_path / "archive") == commit
    (checkout / "COMMIT").write_text("changed\n")
    assert commit_of(checkout) == f"{commit}-dirty"

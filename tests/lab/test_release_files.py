# SPDX-License-Identifier: GPL-3.0-or-later
"""`make release`, and the commands of docs/how-to/install.md with nothing but its files."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import textwrap

import pytest

from richtfest_lab import host
from richtfest_lab.benches.container import node_root, wait_for
from richtfest_lab.guests.recipe_lab import private_cache
from richtfest_lab.inputs.iso import emulated
from richtfest_lab.inputs.keys import Key
from richtfest_lab.nodes import small
from richtfest_lab.nodes.node import Node
from richtfest_lab.nodes.reports import passwords_in
from richtfest_lab.suite import LOGS

TOP = pathlib.Path(host.TOP)
PACKAGE = f"richtfest_{(TOP / 'VERSION').read_text().strip()}_amd64.deb"


def manual(word):
    """The page's first block of commands with that word."""
    blocks = re.findall(r"```sh\n(.*?) *```", (TOP / "docs/how-to/install.md").read_text(), re.S)
    return textwrap.dedent(next(block for block in blocks if word in block))


def run(*words, check=True, **options):
    done = subprocess.run(words, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          check=False, **options)
    assert not check or done.returncode == 0, f"{words}\n{done.stdout[-4000:]}"
    return done


def make_release(*variables, **options):
    return run("make", "release", "DIRTY=1", *variables, cwd=TOP, **options)


@pytest.fixture(scope="module")
def folder():
    made = pathlib.Path(LOGS, "release")
    shutil.rmtree(made, ignore_errors=True)
    made.mkdir(parents=True)
    yield made
    shutil.rmtree(made)


@pytest.fixture(scope="module")
def publisher(folder):
    return Key(folder, "publisher")


@pytest.fixture(scope="module")
def files(folder, publisher, built_iso, program):
    """With the pools of the ISO under test and only one recipe, so that the cache has everything."""
    if os.geteuid():
        pytest.skip("building an ISO requires root")
    packages = run(program, "image", "inspect", "--spdx", built_iso).stdout
    make_release(f"SIGN={publisher.path}", f"RELEASE_DIR={folder}/files", f"CACHE={private_cache(folder)}",
                 "RECIPE=debian", "REFRESH=0", *([] if "zfs-dkms" in packages else ["WITH="]))
    shutil.rmtree(folder / "cache")
    return folder / "files"


def verify(directory):
    return run("sh", "-ec", manual("ssh-keygen -Y verify"), cwd=directory, check=False)


@pytest.mark.core
@pytest.mark.slow
class TestFiles:
    def test_the_manual_verifies_each_file(self, files, publisher, program):
        signed = [PACKAGE, "richtfest.iso", "richtfest.spdx.json"]
        assert set(os.listdir(files)) == {*signed, "SHA256SUMS", "SHA256SUMS.sig", "allowed_signers", "README.txt"}
        for commands in (manual("ssh-keygen -Y verify"), manual("apt-get install")):
            assert textwrap.indent(commands, "    ") in (files / "README.txt").read_text()
        fingerprint = run("ssh-keygen", "-lf", publisher.path).stdout.split()[1]
        done = verify(files)
        assert done.returncode == 0 and fingerprint in done.stdout, done.stdout
        assert set(re.findall(r"(?m)^(\S+): OK$", done.stdout)) == set(signed)
        assert fingerprint in run(program, "image", "inspect", files / "richtfest.iso").stdout
        bill = json.loads((files / "richtfest.spdx.json").read_text())
        assert {"libvirt-daemon", "cloud-init"} <= {package["name"] for package in bill["packages"]}

    @pytest.mark.parametrize("new_checksums", [False, True])
    def test_a_changed_package_is_noticed(self, files, tmp_path, new_checksums):
        for name in set(os.listdir(files)) - {PACKAGE}:
            (tmp_path / name).symlink_to(files / name)
        (tmp_path / PACKAGE).write_bytes((files / PACKAGE).read_bytes() + b"\n")
        if new_checksums:
            run("sh", "-ec", "rm SHA256SUMS; sha256sum richtfest* >SHA256SUMS", cwd=tmp_path)
        done = verify(tmp_path)
        expected = "incorrect signature" if new_checksums else f"{PACKAGE}: FAILED"
        assert done.returncode and expected in done.stdout, done.stdout

    def test_no_release_is_unsigned_or_overwritten(self, files, publisher, tmp_path):
        assert "must be signed" in make_release(f"RELEASE_DIR={tmp_path}/new", check=False).stdout
        assert "readable SSH key" in make_release(f"RELEASE_DIR={tmp_path}/new", "SIGN=VERSION", check=False).stdout
        assert "exists" in make_release(f"RELEASE_DIR={files}", f"SIGN={publisher.path}", check=False).stdout
        assert not os.listdir(tmp_path) and verify(files).returncode == 0


def workstation(root, suite, files, key, script):
    """Runs the script as the user jiku on a new minimal Debian, which has that key and the release's files."""
    home = "/home/jiku"
    source = pathlib.Path(node_root(), "etc/apt/sources.list").read_text().splitlines()[0]
    run(host.need("mmdebstrap", "mmdebstrap"), "--variant=apt", "--include=sudo,openssh-client,passwd",
        '--aptopt=APT::Get::Assume-Yes "true"',
        "--customize-hook=chroot \"$1\" sh -ec 'useradd -m jiku; echo \"jiku ALL=NOPASSWD: ALL\" >/etc/sudoers.d/jiku'",
        f'--customize-hook=cp {files}/* "$1{home}"; install -D {key.path}.pub "$1{home}/.ssh/id_ed25519.pub"',
        '--customize-hook=chroot "$1" runuser -u jiku -- sh -exc "cd; $SCRIPT"',
        suite, root, source.replace(" trixie", f" {suite}"), env={**os.environ, "SCRIPT": script})
    return pathlib.Path(f"{root}{home}")


@pytest.mark.long
@pytest.mark.parametrize("suite", ["bookworm", "trixie"])
def test_a_workstation_without_a_compiler_installs_a_server(lab, files, key, suite):
    customize = manual("image customize").replace("--output", " ".join([*map(repr, emulated()), "--output"]))
    home = workstation(lab.path("workstation"), suite, files, key, "\n".join([
        manual("ssh-keygen -Y verify"), manual("apt-get install"), 'test -z "$(command -v cc gcc)"',
        manual("richtfest new").replace("new", "new --hostname n1.test.example"), manual("richtfest check"),
        manual("--machine"), customize]))

    machine = lab.start(small.spec(str(home / "customer.iso")))
    machine.wait_reboot(1, small.INSTALL_SECONDS)
    node = Node(machine, key).wait_ssh(small.RUN_SECONDS)
    shown = wait_for(lambda: node.ssh("sudo richtfest secrets show admins/jiku", check=False).stdout, "the password",
                     small.RUN_SECONDS, pause=5)
    (node.password,) = passwords_in(key.decrypt(shown.partition("\n")[2]))
    small.wait_healthy(node)

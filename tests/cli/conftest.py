# SPDX-License-Identifier: GPL-3.0-or-later
"""What the tests share: a node that is a /var/lib of their own. Guests' scripts are imported from where the image build takes them: what Python would leave
beside those would be built in."""
import os
import re
import shutil
import subprocess
import sys

import pytest
from sandbox import INSIDE, PROGRAM, TOP

sys.dont_write_bytecode = True


@pytest.fixture
def node(tmp_path):
    """Runs the program on it; the admin's private key lies where the page expects it."""
    if os.geteuid() or not all(map(shutil.which, ("unshare", "age", "ssh-keygen"))):
        pytest.skip("needs root, for a mount namespace, and age")
    key, lib = tmp_path / ".ssh/id_ed25519", tmp_path / "lib"
    key.parent.mkdir(mode=0o700)
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    (tmp_path / "run").mkdir()
    (lib / "richtfest/ssh").mkdir(parents=True)
    profile = (TOP / "profiles/examples/directory.yaml").read_text()
    public = key.with_suffix(".pub").read_text().strip()
    (lib / "richtfest/profile.yaml").write_text(re.sub(r"ssh-ed25519 AAAA\S+ \S+", public, profile))
    (lib / "richtfest/machine-id").write_text("0123456789abcdef0123456789abcdef\n")

    def run(*words, user=0):
        who = ["setpriv", f"--reuid={user}", f"--regid={user}", "--clear-groups"] if user else []
        return subprocess.run(["unshare", "-m", "sh", "-c", INSIDE, "sh", tmp_path / "run", lib, *who, PROGRAM, *words], capture_output=True,
                              env=dict(os.environ, RICHTFEST_RECIPES=str(TOP / "postinstall/recipes")), text=True, timeout=60, check=False)
    run.state = lib / "richtfest"
    return run

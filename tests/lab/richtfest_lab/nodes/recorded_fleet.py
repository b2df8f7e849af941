# SPDX-License-Identifier: GPL-3.0-or-later
"""Many nodes with prepared answers: one sshd in a network namespace, and a loopback address for each node."""

import contextlib
import json
import os
import pathlib
import shlex
import subprocess
import time
from typing import Any

from richtfest_lab.benches.container import ip, node_root, wait_for
from richtfest_lab.inputs.keys import Key
from richtfest_lab.nodes.workstation import Workstation
from richtfest_lab.page import samples

SSHD = """HostKey /mnt/host
AuthorizedKeysFile /mnt/id_ed25519.pub
StrictModes no
UsePAM no
PidFile none
MaxStartups 200
PerSourcePenalties no
ForceCommand [ "$SSH_ORIGINAL_COMMAND" != true ] || exit 0; set -- $SSH_CONNECTION; . /mnt/answers/$3
"""
# The node image's sshd. Root's account is locked there.
START = """mount --bind -o ro "$1" "$1"; cd "$1"
mount --bind "$2" mnt; mount --bind "$2/passwd" etc/passwd; mount --rbind /dev dev
mount -t tmpfs none run; mkdir -m 755 run/sshd
exec chroot . /usr/sbin/sshd -D -f /mnt/sshd_config -E /mnt/sshd.log
"""
PASSWD = "root:*:0:0::/:/bin/sh\nsshd:*:65534:65534::/:/bin/false\n"
SHARED = "node: {{admins: [{{name: anna, ssh_keys: [{key}]}}]}}\nstorage: {{level: raid1}}\n"
PROFILE = "richtfest: 1\ninclude: base.yaml\nnode: {{id: {node}, hostname: {node}.test.example}}\n"


def answer(name: str, code: int = 0, **changes: Any) -> str:
    """Shell commands that print a healthy node's status with these members replaced."""
    status = samples.healthy()["status"]
    status["node"]["id"] = name
    for job in status["backup"]["jobs"]:
        job["success"]["time"] += int(time.time()) - samples.NOW
    return f"printf %s {shlex.quote(json.dumps({**status, 'time': int(time.time()), **changes}))}; exit {code}"


class RecordedFleet(contextlib.ExitStack):
    def open(self, folder: pathlib.Path, program: str) -> None:
        network, root = f"rff{os.getpid()}", node_root()
        self.folder, self.host_key, self.count = folder, Key(folder, "host"), 0
        self.station = Workstation(folder / "home", program, "root", Key(folder), network)
        (self.station.directory / "base.yaml").write_text(SHARED.format(key=self.station.key.public))
        (folder / "answers").mkdir()
        (folder / "sshd_config").write_text(SSHD)
        (folder / "passwd").write_text(PASSWD)
        ip("netns", "add", network)
        self.callback(ip, "netns", "delete", network)
        ip("-n", network, "link", "set", "lo", "up")
        server = subprocess.Popen([*self.station.inside, "unshare", "--mount", "--pid", "--kill-child",
                                   "sh", "-ec", START, "sh", root, folder])
        self.callback(self.enter_context(server).kill)
        wait_for(lambda: subprocess.check_output([*self.station.inside, "ss", "-Hltn"]), "sshd", 60)

    def add(self, node: str, script: str, port: int = 22, pinned: str | None = None) -> None:
        """`pinned` replaces the host key in known_hosts; "" leaves the node out of it."""
        self.count += 1
        address = f"127.1.{self.count // 200}.{self.count % 200 + 1}"
        (self.folder / "answers" / address).write_text(script)
        (self.station.directory / f"{node}.yaml").write_text(PROFILE.format(node=node))
        self.station.route(f"{node}.test.example", address, port)
        with (self.station.directory / "known_hosts").open("a") as known:
            known.write("" if pinned == "" else f"{node} {pinned or self.host_key.public}\n")

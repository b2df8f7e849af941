# SPDX-License-Identifier: GPL-3.0-or-later
"""Cluster members in containers that run the whole of `apply`, with wireguard-go for the mesh.

A network namespace outlives them, with their switch, a restic REST server and a web server.
"""

import contextlib
import hashlib
import os
import pathlib
import shlex
import shutil
import subprocess
import sys
from collections.abc import Iterator

import pytest

from richtfest_lab import host
from richtfest_lab.benches.container import Container, copy_tree, ip, node_root, source_tree, wait_for
from richtfest_lab.errors import LabMissing
from richtfest_lab.inputs.keys import Key
from richtfest_lab.network import rest_server
from richtfest_lab.nodes.container_node import ARRAYS, POOL, STATE
from richtfest_lab.suite import LOGS

RELEASE = os.path.join(host.TOP, "build/releases/cb1405d8")
RELEASE_PROGRAM = f"{RELEASE}/build/richtfest"
SERVER = "192.0.2.100"
REPOSITORY = f"rest:http://{SERVER}:8000/customer"
NODE = """richtfest: 1
node:
  id: n{number}
  hostname: n{number}.test.example
  admins: [{{name: admin, ssh_keys: ["{key}"]}}]
{restore}storage: {{disks: {{count: 2}}, level: raid1}}
cluster: {{id: n1, nodes: [{{id: n1, endpoint: 192.0.2.1}}, {{id: n2, endpoint: 192.0.2.2}}]}}
"""


def build_helper(name: str, program: str, folder: pathlib.Path) -> pathlib.Path:
    """Links NAME.c of this directory with the library that `program` was made from."""
    tree = source_tree(program)
    words = subprocess.run(["make", "-s", "--eval=flags: ; @echo $(CC) $(STANDARD) $(CPPFLAGS) $(LIBS)", "flags"],
                           cwd=tree, check=True, stdout=subprocess.PIPE, text=True).stdout
    compiler, *flags = shlex.split(words)
    source = tree / f"tests/lab/richtfest_lab/nodes/{name}.c"
    library = pathlib.Path(program).with_name("librichtfest.a")
    subprocess.run([compiler, "-o", folder / name, source, library, *flags], cwd=tree, check=True)
    return folder / name


class Site(contextlib.ExitStack):
    def open(self, folder: str) -> None:
        self.folder, self.world = pathlib.Path(folder), f"rfc{os.getpid()}world"
        self.key, self.nodes = Key(self.folder), dict[int, Container]()
        for part in ("restic", "www"):
            (self.folder / part).mkdir()
        (self.folder / "restic/.htpasswd").write_text(rest_server.HTPASSWD)
        ip("netns", "add", self.world)
        self.callback(ip, "netns", "delete", self.world)
        ip("-n", self.world, "link", "set", "lo", "up")
        ip("-n", self.world, "link", "add", "lan", "up", "type", "bridge")
        ip("-n", self.world, "address", "add", f"{SERVER}/24", "dev", "lan")
        self._serve(8000, rest_server.program(), "--path", f"{folder}/restic", "--listen", f"{SERVER}:8000")
        self._serve(80, sys.executable, "-m", "http.server", "--bind", SERVER, "--directory", f"{folder}/www", "80")
        self.callback(self.lose_all)

    def _serve(self, port: int, *argv: str) -> None:
        inside = ["ip", "netns", "exec", self.world]
        server = self.enter_context(subprocess.Popen([*inside, *argv], stdout=subprocess.DEVNULL,
                                                     stderr=subprocess.DEVNULL))
        self.callback(server.kill)
        wait_for(lambda: subprocess.check_output([*inside, "ss", "-Hltn", f"sport = :{port}"]), argv[0])

    def profile(self, number: int, restore: str = "") -> str:
        return NODE.format(number=number, key=self.key.public, restore=restore)

    def add(self, number: int, program: str, profile: str) -> Container:
        """A node that has yet to be started."""
        node = self.nodes[number] = Container(f"n{number}", self.folder, program)
        if program == RELEASE_PROGRAM:  # today's units call commands that it lacks
            copy_tree(f"{RELEASE}/image/data/root", node.folder / "upper")
        node.install(host.need("wireguard-go", "wireguard-go"), "/usr/bin/wireguard-go")
        node.stored(f"{STATE}/profile.yaml").write_text(profile)
        node.stored(f"{POOL}/base").mkdir()
        node.at_boot("arrays", ARRAYS)
        ip("-n", self.world, "link", "add", node.name, "up", "master", "lan", "type", "veth", "peer", "uplink", "netns",
           node.network)
        ip("-n", node.network, "address", "add", f"192.0.2.{number}/24", "dev", "uplink")
        ip("-n", node.network, "link", "set", "uplink", "up")
        ip("-n", node.network, "route", "add", "default", "via", SERVER)
        return node

    def lose_all(self) -> None:
        while self.nodes:
            node = self.nodes.popitem()[1]
            subprocess.run(["ip", "-n", self.world, "link", "delete", node.name], check=False)
            node.close()
            shutil.rmtree(node.folder)

    def reinstall(self, number: int, program: str, shared: str, export: str) -> Container:
        """Follows the manual with one state key for all nodes. The node applies its profile by itself when started."""
        key, steps = self.folder / "state.key", self.folder / "restore_steps"
        if not key.exists():
            subprocess.run([host.need("age-keygen", "age"), "-o", key], check=True, stderr=subprocess.DEVNULL)
            build_helper("restore_steps", program, self.folder)
            (self.folder / "restic-bin").mkdir()  # the host's may be too old
            (self.folder / "restic-bin/restic").symlink_to(f"{node_root()}/usr/bin/restic")
        script = 'age -d -i "$1" | age -r "$(age-keygen -y "$2")"'
        sealed = subprocess.check_output(["bash", "-eo", "pipefail", "-c", script, "-", self.key.path, key],
                                         input=export.encode())
        (self.folder / f"www/n{number}.age").write_bytes(sealed)
        restore = f"  restore: {{url: 'http://{SERVER}/n{number}.age', sha256: {hashlib.sha256(sealed).hexdigest()}}}\n"
        node = self.add(number, program, self.profile(number, restore) + shared)
        state, target = node.stored(f"{STATE}/profile.yaml").parent, node.folder / "target"
        profile = (state / "profile.yaml").rename(node.folder / "profile.yaml")
        (target / "system/roots/1/etc").mkdir(parents=True)
        (target / "system/state").symlink_to(state)
        subprocess.run(["ip", "netns", "exec", node.network, steps, profile, key.read_text().splitlines()[-1],
                        node.folder / "medium", target], cwd=host.TOP, check=True,
                       env={"PATH": f"{self.folder}/restic-bin:{os.environ['PATH']}"})
        node.make_automatic()
        return node


@contextlib.contextmanager
def opened_site(name: str) -> Iterator[Site]:
    """For a fixture, which it skips if the host lacks something."""
    folder = os.path.join(LOGS, name)
    shutil.rmtree(folder, ignore_errors=True)
    try:
        with Site() as site:
            site.open(folder)
            yield site
    except LabMissing as missing:
        pytest.skip(str(missing))
    shutil.rmtree(folder)

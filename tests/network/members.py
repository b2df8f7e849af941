# SPDX-License-Identifier: GPL-3.0-or-later
"""Cluster nodes in namespaces, with the real program, ssh and sshd.

Each node has its own network, processes, /run, /var/lib and a copy-on-write /etc, and sees no disks. There is no
systemd and no libvirt: a stand-in for systemctl logs its arguments and runs only the cluster's SSH service.
"""
from __future__ import annotations

import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
from collections.abc import Iterable
from typing import Any

TOP = pathlib.Path(__file__).resolve().parents[2]
PROGRAM = pathlib.Path(os.environ.get("RF_PROGRAM", TOP / os.environ.get("BUILD", "build") / "richtfest"))
RELEASE = TOP / "build/releases/cb1405d8/build/richtfest"  # make earlier-releases builds it
RECIPES = "postinstall/recipes"
SSH_UNIT = TOP / "image/data/root/usr/lib/systemd/system/richtfest-cluster-ssh.service"
STATE = "/var/lib/richtfest"
PATH = "/usr/local/sbin:/usr/sbin:/usr/bin:/sbin:/bin"
SECONDS = 300

SETUP = r"""
set -e
mount -t tmpfs -o mode=755 tmpfs /run
mkdir -p /run/etc/upper /run/etc/work /run/sshd /run/dev /run/home
mount -t overlay -o lowerdir=/etc,upperdir=/run/etc/upper,workdir=/run/etc/work overlay /etc
for device in null zero random urandom tty; do touch /run/dev/$device; mount --bind /dev/$device /run/dev/$device; done
ln -s /proc/self/fd /run/dev/fd
ln -s fd/0 /run/dev/stdin
mount --rbind /run/dev /dev
mount -t sysfs -o ro sysfs /sys
for empty in /sys/block /sys/class/block /sys/firmware /var/lib /var/log; do
    [ ! -d $empty ] || mount -t tmpfs -o mode=755 tmpfs $empty
done
mount --bind "$1" /usr/local/sbin
mkdir -p /var/lib/richtfest/guests /var/lib/libvirt/images
# As in the node image: root has no password, but is not locked, and sshd starts bash without a personal .bashrc.
sed -i 's/^root:[^:]*:/root:*:/' /etc/shadow
sed -i 's|^root:.*|root:x:0:0:root:/run/home:/bin/bash|' /etc/passwd
echo HOME=/run/home >>/etc/default/useradd
ip link set lo up
echo ready
read -r _
"""

SYSTEMCTL = r"""#!/bin/sh
echo "$*" >>/run/systemctl.log
case "$*" in
"start richtfest-cluster-ssh.service") [ -e /run/sshd.pid ] || {
    %s -o PidFile=/run/sshd.pid </dev/null >>/run/sshd.log 2>&1 &
    until [ -s /run/sshd.pid ]; do kill -0 $! || exit 1; sleep 0.02; done
} ;;
"stop richtfest-cluster-ssh.service") [ ! -e /run/sshd.pid ] || {
    pid=$(cat /run/sshd.pid)
    kill "$pid"
    while kill -0 "$pid" 2>/dev/null; do sleep 0.02; done
} ;;
esac
"""


def missing() -> str | None:
    """Why nodes cannot run here, or None."""
    if os.geteuid() != 0:
        return "namespaces need root"
    for tool in ("ip", "nft", "unshare", "nsenter", "ssh", "sshd", "age"):
        if not shutil.which(tool, path=PATH):
            return f"{tool} is not installed (make test installs it)"
    if not PROGRAM.exists():
        return f"{PROGRAM} is not built (make all)"
    trial = subprocess.run(["unshare", "--net", "--mount", "--pid", "--fork", "true"], capture_output=True, text=True)
    return f"cannot create namespaces: {trial.stderr.strip()}" if trial.returncode else None


class Host:
    """A set of namespaces that ends with this object, or with this process."""

    def __init__(self, tools: pathlib.Path) -> None:
        self.process = subprocess.Popen(
            ["unshare", "--net", "--mount", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc", "bash", "-c",
             SETUP, "bash", str(tools)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, env={"PATH": PATH})
        assert self.process.stdout and self.process.stdout.readline() == "ready\n", "cannot set up the namespaces"

    def close(self) -> None:
        if self.process.poll() is None:
            self.process.communicate("\n")

    def path(self, name: str) -> pathlib.Path:
        return pathlib.Path(f"/proc/{self.process.pid}/root{name}")

    def argv(self, *argv: str) -> list[str]:
        pid = self.process.pid
        return ["nsenter", f"--target={pid}", "--net", "--mount", "--uts", f"--pid=/proc/{pid}/ns/pid_for_children",
                *argv]

    def run(self, *argv: str, code: int | None = 0, stdin: str = "",
            env: dict[str, str] | None = None) -> subprocess.CompletedProcess[str]:
        """Runs a command and asserts its exit status, unless `code` is None."""
        done = subprocess.run(self.argv(*argv), input=stdin, capture_output=True, text=True, timeout=SECONDS,
                              env={"PATH": PATH, **(env or {})})
        assert code is None or done.returncode == code, f"{argv}: {done.returncode}\n{done.stdout}{done.stderr}"
        return done


class Node(Host):
    """An installed node `nNUMBER`, before its first `apply`."""

    def __init__(self, site: Site, number: int, profile: str) -> None:
        self.recipes = str(site.directory / RECIPES)
        super().__init__(site.tools)
        self.id = f"n{number}"
        self.path(f"{STATE}/profile.yaml").write_text(profile)
        port = f"p{self.process.pid}"
        site.switch.run("sh", "-ec", f"ip link add {port} type veth peer name e{port};"
                        f"ip link set {port} master lan up")
        subprocess.run(["nsenter", f"--target={site.switch.process.pid}", "--net", "ip", "link", "set", f"e{port}",
                        "netns", str(self.process.pid), "name", "eth0"], check=True, env={"PATH": PATH})
        self.run("sh", "-ec", f"ip link set eth0 address 02:00:00:00:00:{number:02x} up;"
                 f"ip address add {endpoint(number)}/24 dev eth0")

    def richtfest(self, *words: str, code: int | None = 0, stdin: str = "") -> str:
        """Returns standard output followed by standard error."""
        done = self.run("richtfest", *words, code=code, stdin=stdin)
        return done.stdout + done.stderr

    def json(self, *words: str) -> Any:
        done = self.run("richtfest", *words, "--json", code=None)
        assert done.stdout, done.stderr
        return json.loads(done.stdout)

    def apply(self, profile: str | None = None, *words: str, code: int = -signal.SIGKILL) -> str:
        """`apply` up to its first step, since guests need libvirt. By then it has founded, joined or published."""
        if profile:
            self.path("/run/new.yaml").write_text(profile)
        done = self.run("richtfest", "apply", "/run/new.yaml" if profile else "--node", *words, code=code,
                        env={"RICHTFEST_KILL_AT": "sshd:before"})
        return done.stdout + done.stderr

    def steps(self) -> list[str]:
        """The ids of the steps that `apply --node` would take."""
        plan = self.json("plan", f"{STATE}/profile.yaml")
        return [step["id"] for step in plan if step["phase"] == "node" and not step["done"]]

    def bundle(self) -> Any:
        return json.loads(self.path(f"{STATE}/cluster/bundle.json").read_text())

    def profile(self) -> str:
        return self.path(f"{STATE}/profile.yaml").read_text()

    def ticket(self, node: str, *words: str) -> str:
        return self.run("richtfest", "cluster", "ticket", node, *words).stdout

    def join(self, ticket: str, code: int | None = 0) -> str:
        return self.richtfest("cluster", "join", "-", stdin=ticket, code=code)

    def sync(self, code: int = 0) -> str:
        return self.richtfest("cluster", "sync", code=code)

    def downgrade(self) -> None:
        """Runs the program of Richtfest 0.1, with its recipes, from now on."""
        shutil.copy(RELEASE, self.path("/run/release"))
        self.run("mount", "--bind", "/run/release", "/usr/local/sbin/richtfest")
        shutil.copytree(RELEASE.parents[1] / RECIPES, self.path("/run/recipes"), symlinks=True, dirs_exist_ok=True)
        self.run("mount", "--bind", "/run/recipes", self.recipes)

    def upgrade(self) -> None:
        self.run("umount", "--lazy", "/usr/local/sbin/richtfest", self.recipes)

    def power_off(self) -> None:
        self.run("sh", "-ec", "systemctl stop richtfest-cluster-ssh.service; rm -rf /run/richtfest /run/systemctl.log")

    def power_on(self) -> None:
        self.run("systemctl", "start", "richtfest-cluster-ssh.service")


def endpoint(number: int) -> str:
    return f"192.0.2.{number}"


class Site:
    """Nodes on one switch, with no route to anywhere else."""

    def __init__(self) -> None:
        self.directory = pathlib.Path(tempfile.mkdtemp(prefix="richtfest-members-"))
        self.tools = self.directory / "bin"
        self.tools.mkdir()
        # Copies, because a node cannot see a checkout below /var/lib. The program finds the recipes beside itself.
        (self.directory / "build").mkdir()
        (self.tools / "richtfest").symlink_to(shutil.copy(PROGRAM, self.directory / "build/richtfest"))
        shutil.copytree(TOP / RECIPES, self.directory / RECIPES, symlinks=True)
        start = next(line for line in SSH_UNIT.read_text().splitlines() if line.startswith("ExecStart="))
        for name, text in (("systemctl", SYSTEMCTL % start.removeprefix("ExecStart=")), ("modprobe", "#!/bin/sh\n")):
            (self.tools / name).write_text(text)
            (self.tools / name).chmod(0o755)
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-C", "", "-f", self.directory / "key"],
                       check=True)
        self.key = (self.directory / "key.pub").read_text().strip()
        self.switch = Host(self.tools)
        self.hosts: list[Host] = [self.switch]
        self.switch.run("sh", "-ec", "ip link add lan type bridge; ip link set lan up")

    def __enter__(self) -> Site:
        return self

    def __exit__(self, *_: object) -> None:
        for host in self.hosts:
            host.close()
        shutil.rmtree(self.directory)

    def profile(self, number: int, nodes: int, guests: Iterable[str] = (), admins: Iterable[str] = ("ada",)) -> str:
        """The profile of node `number` in a cluster of `nodes`; standalone if that is 0."""
        accounts = ", ".join(f'{{name: {name}, ssh_keys: ["{self.key}"]}}' for name in admins)
        text = (f"richtfest: 1\nnode: {{id: n{number}, hostname: n{number}.example.org, admins: [{accounts}]}}\n"
                "storage: {level: raid1, disks: {count: 2}}\n")
        if nodes:
            listed = ", ".join(f"{{id: n{i}, endpoint: {endpoint(i)}}}" for i in range(1, nodes + 1))
            text += f"cluster: {{id: n1, nodes: [{listed}]}}\n"
        return text + (f"guests: [{', '.join(guests)}]\n" if guests else "")

    def install(self, number: int, profile: str) -> Node:
        node = Node(self, number, profile)
        self.hosts.append(node)
        return node

    def cluster(self, members: int, listed: int = 0, guests: Iterable[str] = ()) -> list[Node]:
        """Founds a cluster whose profile lists `listed` nodes, and joins the first `members` of them."""
        listed = listed or members
        nodes = [self.install(1, self.profile(1, listed, guests))]
        nodes[0].apply()
        for number in range(2, members + 1):
            nodes.append(self.install(number, self.profile(number, listed)))
            nodes[-1].join(nodes[0].ticket(f"n{number}"))
        if members > 1:
            nodes[-1].sync()
        return nodes

# SPDX-License-Identifier: GPL-3.0-or-later
"""The image's node root in namespaces, with its real libvirt, QEMU and sshd but without systemd."""

import glob
import os
import pathlib
import shutil
import signal
import subprocess
import time
import uuid

from richtfest_lab import host
from richtfest_lab.errors import LabError, LabMissing

PATIENCE = 300
ENVIRONMENT = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin", "HOME": "/root", "LC_ALL": "C.UTF-8"}
QEMU_CONF = 'security_driver = "none"\ncgroup_controllers = []\nnamespaces = []\nremember_owner = 0\n'


def wait_for(condition, what):
    """Returns the first true result."""
    deadline = time.monotonic() + PATIENCE
    while time.monotonic() < deadline:
        if result := condition():
            return result
        time.sleep(0.1)
    raise LabError(f"waited {PATIENCE} s for {what}")


def ip(*words):
    subprocess.run(["ip", *words], check=True)


def node_root():
    roots = glob.glob(os.path.join(host.CACHE, "node-root-*/root"))
    if os.geteuid() != 0 or not os.path.exists("/dev/net/tun"):
        raise LabMissing("containers need root and /dev/net/tun")
    if not roots:
        raise LabMissing(f"{host.CACHE} has no node root (make iso creates it)")
    return max(roots, key=os.path.getmtime)


class Container:
    def __init__(self, name, folder, program):
        self.name, self.folder, self.lower = name, pathlib.Path(folder) / name, node_root()
        self.network = f"rfc{os.getpid()}{name}"
        self.starter = self.pid = None
        for part in ("upper", "work", "root"):
            (self.folder / part).mkdir(parents=True)
        top = pathlib.Path(host.TOP)
        self.install(program, "/usr/bin/richtfest")
        self.install(top / "image/data/root/usr/lib/richtfest/libvirt-ssh", "/usr/lib/richtfest/libvirt-ssh")
        self.install("/bin/true", "/usr/bin/systemctl")
        shutil.copytree(top / "postinstall/recipes", self.stored("/usr/share/richtfest/recipes"))
        self.stored("/etc/libvirt/qemu.conf").write_text(QEMU_CONF)
        self.stored("/etc/libvirt/libvirtd.conf").write_text(f'host_uuid = "{uuid.uuid4()}"\nauth_unix_rw = "none"\n')
        self.stored("/etc/hosts").write_text(f"127.0.0.1 localhost\n127.0.1.1 {name}\n")
        ip("netns", "add", self.network)
        ip("-n", self.network, "link", "set", "lo", "up")

    def stored(self, path):
        """Where a file that differs from the image is kept. Write there only while the container is off."""
        place = self.folder / "upper" / path.lstrip("/")
        place.parent.mkdir(parents=True, exist_ok=True)
        return place

    def install(self, source, path):
        shutil.copy(source, self.stored(path))

    def path(self, path):
        """A file of the running container."""
        return pathlib.Path(f"/proc/{self.pid}/root{path}")

    def start(self):
        script = pathlib.Path(__file__).with_suffix(".sh")
        with open(self.folder / "log", "ab") as log:
            self.starter = subprocess.Popen(
                ["setpriv", "--pdeathsig", "KILL", "nsenter", f"--net=/run/netns/{self.network}", "unshare", "--mount",
                 "--uts", "--ipc", "--pid", "--kill-child", script, self.lower, self.folder, self.name], stderr=log)
        children = pathlib.Path(f"/proc/{self.starter.pid}/task/{self.starter.pid}/children")
        self.pid = int(wait_for(lambda: children.read_text().strip(), f"PID 1 of {self.name}"))
        wait_for(lambda: self.starter.poll() is not None or self.path("/run/booted").exists(), f"{self.name} to boot")
        if self.starter.returncode is not None:
            raise LabMissing(f"this host cannot run a container: {(self.folder / 'log').read_text()}")
        self.start_services()

    def start_services(self):
        self.run("virtlogd", "--daemon")
        self.run("libvirtd", "--daemon")

    def power_off(self):
        """Kills every process at once. Unlike a real power cut, it loses no cached write."""
        if self.starter and self.starter.poll() is None:
            os.kill(self.pid, signal.SIGKILL)
            self.starter.wait()

    def close(self):
        self.power_off()
        ip("netns", "delete", self.network)

    def spawn(self, *words, **variables):
        return subprocess.Popen(
            [host.need("nsenter", "util-linux"), "--target", str(self.pid), "--mount", "--uts", "--ipc", "--net",
             "--pid", *map(str, words)],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            env={**ENVIRONMENT, **variables})

    def run(self, *words, check=True, input=None, **variables):
        """Standard error is part of the result's `stdout`."""
        process = self.spawn(*words, **variables)
        output = process.communicate(input, timeout=PATIENCE)[0]
        if check and process.returncode:
            raise LabError(f"{self.name}: {' '.join(map(str, words))}: exit {process.returncode}\n{output}")
        return subprocess.CompletedProcess(words, process.returncode, output)

    def virsh(self, *words, **options):
        return self.run("virsh", "--quiet", *words, **options).stdout.strip()

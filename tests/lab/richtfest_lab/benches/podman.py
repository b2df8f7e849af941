# SPDX-License-Identifier: GPL-3.0-or-later
"""The recipe `containers` in namespaces: Debian 13's Podman and compose without systemd, cgroups or an uplink."""

import glob
import hashlib
import os
import pathlib
import shutil
import subprocess

import yaml

from richtfest_lab import host
from richtfest_lab.benches.container import Container, ip, wait_for
from richtfest_lab.errors import LabMissing

RECIPE = pathlib.Path(host.TOP, "postinstall/recipes/containers")
SHARED = pathlib.Path(host.TOP, "image/data/guest-root/usr/lib/richtfest")
INSTALL = """mount -t proc proc "$0/proc" && mount --rbind /dev "$0/dev" &&
exec chroot "$0" env DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-install-recommends "$@\""""
CONTAINERS_CONF = """[containers]
cgroups = "disabled"
log_driver = "k8s-file"
default_ulimits = []
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
"""
STORAGE_CONF = '[storage]\ndriver = "vfs"\nrunroot = "/run/containers"\ngraphroot = "/var/lib/containers/storage"\n'


def guest_root(kept: str) -> pathlib.Path:
    """The guests' base system with the recipe's packages, installed once and kept below `kept`."""
    packages = yaml.safe_load((RECIPE / "recipe.yaml").read_text())["image"]["packages"]
    root = pathlib.Path(kept, "podman-" + hashlib.sha256(" ".join(packages).encode()).hexdigest()[:8])
    bases = glob.glob(os.path.join(host.CACHE, "guest-packages-*/root"))
    if os.geteuid() != 0 or not (bases or root.exists()):
        raise LabMissing(f"needs root, and the guests' base system in {host.CACHE} (make iso creates it)")
    if not root.exists():
        new = root.with_suffix(".new")
        shutil.rmtree(new, ignore_errors=True)
        os.makedirs(kept, exist_ok=True)
        subprocess.run(["cp", "-a", max(bases, key=os.path.getmtime), new], check=True)
        subprocess.run(["cp", "--remove-destination", "/etc/resolv.conf", "/etc/hosts", new / "etc"], check=True)
        shutil.copy("/bin/true", new / "usr/sbin/update-initramfs")
        subprocess.run(["unshare", "--mount", "sh", "-c", INSTALL, new, *packages], check=True)
        new.rename(root)
    return root


class PodmanGuest(Container):
    """Its only network has no other host, so it cannot reach a registry."""

    init = ("sh", "-c", "sleep infinity & wait")  # a shell reaps orphans while it waits
    options = ("--system-call-filter=@keyring bpf",)

    def __init__(self, folder: pathlib.Path, root: pathlib.Path, address: str) -> None:
        self.prepare("app", folder, root)
        self.service = None
        shutil.copytree(SHARED, self.stored("/usr/lib/richtfest"))
        shutil.copytree(RECIPE / "files", folder / "upper", dirs_exist_ok=True)
        self.install("/bin/true", "/usr/bin/systemctl")
        self.stored("/etc/containers/containers.conf").write_text(CONTAINERS_CONF)
        self.stored("/etc/containers/storage.conf").write_text(STORAGE_CONF)
        ip("-n", self.network, "link", "add", "eth0", "up", "type", "veth", "peer", "unused")
        ip("-n", self.network, "address", "add", f"{address}/24", "dev", "eth0")
        ip("-n", self.network, "link", "set", "unused", "up")

    def wait_ready(self) -> None:
        self.service = self.spawn("sh", "-c", "mkdir -p /run/podman; exec podman --log-level=warn system service "
                                  "--time=0 >>/var/log/podman.log 2>&1")  # fmt: skip
        wait_for(lambda: self.service.poll() is not None or self.path("/run/podman/podman.sock").exists(), "Podman")
        if self.service.returncode is not None:
            raise LabMissing(f"this host cannot run Podman: {self.path('/var/log/podman.log').read_text()}")

# SPDX-License-Identifier: GPL-3.0-or-later
"""The image's node root under systemd-nspawn, with its own systemd, polkit, libvirt, QEMU and sshd."""

import base64
import contextlib
import glob
import json
import os
import pathlib
import re
import shutil
import signal
import subprocess
import time
import uuid

from richtfest_lab import host
from richtfest_lab.benches import qemu_capabilities
from richtfest_lab.errors import LabError, LabMissing
from richtfest_lab.native.mounts import power_cut

PATIENCE = 300
ENVIRONMENT = {"PATH": "/usr/local/bin:/usr/sbin:/usr/bin", "HOME": "/root", "LC_ALL": "C.UTF-8"}
QEMU_CONF = 'security_driver = "none"\ncgroup_controllers = []\nnamespaces = []\nremember_owner = 0\n'
TOP, HERE = pathlib.Path(host.TOP), pathlib.Path(__file__).parent
LAST_RELEASE = TOP / "build/releases/da8cf7a7"  # tests/compat/build_release.sh builds it
VOLUMES = ("/var/lib/richtfest", "/var/lib/libvirt/images")
RUNNING = ("starting", "running", "degraded")
LOGIND = ("org.freedesktop.login1", "/org/freedesktop/login1", "org.freedesktop.login1.Manager")
REBOOT = 133  # the exit status of systemd-nspawn
# These need disks, firmware or the clock, or would configure the NIC that the bench owns.
NEED_HARDWARE = ("chrony.service", "smartmontools.service", "mdmonitor.service", "lvm2-monitor.service",
                 "lvm2-lvmpolld.socket", "dm-event.socket", "blk-availability.service", "fstrim.timer",
                 "console-getty.service", "richtfest-ntp.service", "richtfest-ntp.path", "richtfest-uplink.service")
# Unless the container is `automatic`, these do nothing, and the test runs their commands.
STARTED_BY_THE_NODE = ("richtfest-apply.service", "richtfest-cluster-sync.service", "richtfest-.timer")
MANUAL = "[Unit]\nConditionPathExists=/etc/bench/automatic\n"
# What the ISO build and the installer would have done. The network namespace outlives a reboot, unlike a kernel.
BOOT = """
if [ ! -e /etc/bench/deployed ]; then
    systemctl --quiet unmask {enable}
    systemctl --quiet enable {enable}
    systemctl --quiet mask {mask}
    touch /etc/bench/deployed
fi
if [ ! -e /etc/bench/installed ]; then
    : >/etc/fstab
    rm -f /etc/machine-id; systemd-machine-id-setup 2>/dev/null
    touch /etc/bench/installed
fi
install -d -m 700 /var/lib/richtfest/ssh
for type in ed25519 ecdsa; do
    key=/var/lib/richtfest/ssh/ssh_host_${{type}}_key
    [ -e $key ] || ssh-keygen -q -t $type -N '' -f $key
done
nft flush ruleset
for link in /sys/class/net/*/bridge; do
    [ ! -e $link ] || ip link delete $(basename $(dirname $link))
done
"""
INSTALLER_FILES = ("/etc/ssh/sshd_config.d/05-host-keys.conf", "/etc/sudoers.d/richtfest")


def wait_for(condition, what, seconds=PATIENCE, pause=0.1):
    """Returns the first true result."""
    deadline = time.monotonic() + seconds
    while time.monotonic() < deadline:
        if result := condition():
            return result
        time.sleep(pause)
    raise LabError(f"waited {seconds} s for {what}")


def ip(*words):
    subprocess.run(["ip", *words], check=True)


def node_root():
    roots = glob.glob(os.path.join(host.CACHE, "node-root-*/root"))
    if os.geteuid() != 0 or not os.path.exists("/dev/net/tun"):
        raise LabMissing("containers need root and /dev/net/tun")
    if not roots:
        raise LabMissing(f"{host.CACHE} has no node root (make iso creates it)")
    return max(roots, key=os.path.getmtime)


def own_cgroup():
    """This process's directory in the unified hierarchy."""
    top = next(path for path in ("/sys/fs/cgroup/unified", "/sys/fs/cgroup") if os.path.isdir(path))
    found = re.search(r"^0::/(.*)", pathlib.Path("/proc/self/cgroup").read_text(), re.M)
    if not found or not os.access(f"{top}/cgroup.procs", os.W_OK):
        raise LabMissing("containers need a writable cgroup2 hierarchy")
    return pathlib.Path(top, found[1])


def remove_cgroup(cgroup):
    """Once its processes have ended."""
    if cgroup.exists():
        wait_for(lambda: "populated 0" in (cgroup / "cgroup.events").read_text(), f"the end of {cgroup.name}")
    for path, _, _ in os.walk(cgroup, topdown=False):
        os.rmdir(path)


def source_tree(program):
    """The tree whose units, hooks and recipes belong to the program."""
    tree = pathlib.Path(program).parents[1]
    return tree if tree == LAST_RELEASE or tree.parent == TOP / "build/releases" else TOP


def units(tree, name):
    return re.findall(r"^[^#\s]+", (tree / "image/data" / name).read_text(), re.M)


def installer_file(path):
    """(mode, text) of a file that the installer writes."""
    golden = (TOP / "tests/golden/installer/system-files.txt").read_text()
    mode, text = re.search(rf"^--- {re.escape(path)} (\d+)\n(.*?)(?=^--- |\Z)", golden, re.M | re.S).groups()
    return int(mode, 8), text


def copy_tree(source, target):
    """With the modes that the ISO build gives, whatever the checkout's umask."""
    os.makedirs(target, exist_ok=True)
    archive = subprocess.run(["tar", "-cC", source, "--exclude=__pycache__", "--mode=u+rw,go=rX", "."], check=True,
                             stdout=subprocess.PIPE).stdout
    subprocess.run(["tar", "-xpC", target, "--no-same-owner"], input=archive, check=True)


class Container:
    """An existing folder is used as it is, with the program and the static files of its tree."""

    init = ("/usr/lib/systemd/systemd", "--log-target=journal", "--show-status=no")
    options = ()  # of systemd-nspawn

    def __init__(self, name, folder, program):
        self.prepare(name, pathlib.Path(folder) / name, node_root())
        self._install_system(program)
        qemu_capabilities.stage(self.lower, self.folder / "upper")
        self.at_boot("qemu-capabilities", qemu_capabilities.BOOT)
        self.stored("/etc/libvirt/qemu.conf").write_text(QEMU_CONF)
        self.stored("/etc/libvirt/libvirtd.conf").write_text(f'host_uuid = "{uuid.uuid4()}"\n')
        self.stored("/etc/hostname").write_text(f"{name}\n")
        self.stored("/etc/hosts").write_text(f"127.0.0.1 localhost\n127.0.1.1 {name}\n")
        for path in INSTALLER_FILES:
            mode, text = installer_file(path)
            self.stored(path).write_text(text)
            self.stored(path).chmod(mode)
        for unit in STARTED_BY_THE_NODE:
            self.stored(f"/etc/systemd/system/{unit}.d/bench.conf").write_text(MANUAL)
        self.options = [f"--bind={self.stored(path + '/file').parent}:{path}" for path in VOLUMES]
        self.options += ["--system-call-filter=pidfd_getfd"]  # a stalled move closes QEMU's connections with it
        self.options += ["--bind=/dev/fuse"] * os.path.exists("/dev/fuse")

    def _install_system(self, program):
        tree = self.tree = source_tree(program)
        copy_tree(tree / "image/data/root", self.folder / "upper")
        copy_tree(tree / "postinstall/recipes", self.stored("/usr/share/richtfest/recipes"))
        copy_tree(tree / "image/data/guest-root/usr/lib/richtfest", self.stored("/usr/share/richtfest/guest"))
        self.install(program, "/usr/bin/richtfest")
        self.at_boot("install", BOOT.format(enable=" ".join(units(tree, "node.enable")),
                                            mask=" ".join([*units(tree, "node.mask"), *NEED_HARDWARE])))

    def upgrade(self, program):
        """Reboots with another program and its static files. Unlike `root deploy`, it keeps the rest of the system."""
        self.shut_down()
        static = self.tree / "image/data/root"
        for path in static.rglob("*"):
            if not path.is_dir():
                self.stored(str(path.relative_to(static))).unlink(missing_ok=True)
        self.stored("/etc/bench/deployed").unlink()
        self._install_system(program)
        self.start()

    def prepare(self, name, folder, lower):
        host.need("systemd-nspawn", "systemd-container")
        self.name, self.folder, self.lower = name, folder, lower
        self.network = f"rfc{os.getpid()}{name}"
        self.cgroup = own_cgroup() / self.network
        self.starter = self.pid = None
        for part in ("upper", "work", "root", "srv", "srv-work"):
            (self.folder / part).mkdir(parents=True, exist_ok=True)
        self.install(HERE / "container-init.sh", "/etc/bench/init")
        ip("netns", "add", self.network)
        ip("-n", self.network, "link", "set", "lo", "up")

    def stored(self, path):
        """Where a file that differs from the image is kept. Write there only while the container is off."""
        place = self.folder / ("" if path.startswith("/srv/") else "upper") / path.lstrip("/")
        place.parent.mkdir(parents=True, exist_ok=True)
        return place

    def install(self, source, path):
        shutil.copy(source, self.stored(path))

    def at_boot(self, name, script):
        """Shell commands that run at every boot, before systemd."""
        self.stored(f"/etc/bench/boot.d/{name}").write_text(script)

    def make_automatic(self):
        """From the next start on, the node applies its profile at boot, and its timers run."""
        self.stored("/etc/bench/automatic").touch()

    def path(self, path):
        """A file of the running container."""
        return pathlib.Path(f"/proc/{self.pid}/root{path}")

    def start(self):
        remove_cgroup(self.cgroup)
        self.cgroup.mkdir()
        with open(self.folder / "log", "ab") as log:
            self.starter = subprocess.Popen(
                ["setpriv", "--pdeathsig", "TERM", "unshare", "--mount", HERE / "container.sh", self.lower, self.folder,
                 self.network, self.cgroup, f"--hostname={self.name}", *self.options, "/etc/bench/init", *self.init],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        wait_for(lambda: self.starter.poll() is not None or self._booted(), f"{self.name} to boot")
        if self.starter.returncode is not None:
            raise LabError(f"container {self.name} did not start: {(self.folder / 'log').read_text()}")
        self.wait_ready()

    def _booted(self):
        with contextlib.suppress(OSError):
            for child in pathlib.Path(f"/proc/{self.starter.pid}/task/{self.starter.pid}/children").read_text().split():
                if os.path.exists(f"/proc/{child}/root/run/booted"):
                    self.pid = int(child)
                    return True
        return False

    def wait_ready(self):
        wait_for(self.path("/run/systemd/private").exists, f"systemd of {self.name}")
        self.run("systemctl", "start", "libvirtd.service", "ssh.service", "nftables.service", "cockpit.socket")

    def journal(self, *options):
        return self.run("journalctl", "--no-pager", "--quiet", *options).stdout

    def wait_off(self, seconds=PATIENCE):
        """Returns whether the node has asked for a reboot."""
        return self.starter.wait(seconds) == REBOOT

    def shut_down(self, seconds=PATIENCE):
        self.run("systemctl", "--no-block", "poweroff", check=False)
        self.wait_off(seconds)

    def follow_reboot(self, seconds=PATIENCE):
        """Returns whether the node was rebooting. If so, it is up again."""
        # logind waits for libvirt's inhibitor before it tells systemd.
        preparing = self.run("busctl", "get-property", *LOGIND, "PreparingForShutdown", check=False).stdout
        if "b false" in preparing and self.run("systemctl", "is-system-running", check=False).stdout.strip() in RUNNING:
            return False
        if not self.wait_off(seconds):
            raise LabError(f"{self.name} powered off instead of rebooting")
        self.start()
        return True

    def power_off(self):
        """Kills every process at once. Unlike a real power cut, it loses no cached write."""
        if self.starter and self.starter.poll() is None:
            with power_cut(self.cgroup):
                os.kill(self.pid or self.starter.pid, signal.SIGKILL)
            self.starter.wait()
        self.pid = None

    def close(self):
        self.power_off()
        remove_cgroup(self.cgroup)
        ip("netns", "delete", self.network)
        qemu_capabilities.keep(self.lower, self.folder / "upper")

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

    def in_guest(self, guest, *argv, check=True, input=None):
        """Runs a program through the guest's agent. Standard error is part of the result's `stdout`."""
        def agent(command, **arguments):
            request = json.dumps({"execute": command, "arguments": arguments})
            return json.loads(self.virsh("qemu-agent-command", "--timeout", "120", guest, request))["return"]

        given = {"input-data": base64.b64encode(input.encode()).decode()} if input else {}
        pid = agent("guest-exec", path=argv[0], arg=argv[1:], **{"capture-output": True}, **given)["pid"]
        done = wait_for(lambda: (now := agent("guest-exec-status", pid=pid))["exited"] and now, argv[0], pause=0.2)
        output = "".join(base64.b64decode(done.get(name, "")).decode() for name in ("out-data", "err-data"))
        if check and done.get("exitcode") != 0:
            raise LabError(f"{guest}: {' '.join(argv)}: exit {done.get('exitcode')}\n{output}")
        return subprocess.CompletedProcess(argv, done.get("exitcode"), output)

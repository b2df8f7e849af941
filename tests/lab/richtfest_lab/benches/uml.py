# SPDX-License-Identifier: GPL-3.0-or-later
"""A workbench that needs no emulator: Debian's user-mode Linux, a kernel that is an ordinary process, with the root of the ISO under test. It has real
md, LVM, LUKS and file systems at nearly the speed of this host, whatever kernel that one has. What it has not: that ISO's kernel, firmware, more than
one processor.

Its disks are virtio disks, served by qemu-storage-daemon (vhost-user) from the same backends that a machine in QEMU has: so they may hang on the lab's
current (power.py), lose what was not flushed, and break."""

import contextlib
import functools
import json
import os
import random
import shutil
import signal
import socket
import subprocess
import tempfile
import time

from richtfest_lab import host
from richtfest_lab.benches import small_medium
from richtfest_lab.benches.installation import Bench
from richtfest_lab.benches.workbench import PROGRAM, THIN_MEDIUM
from richtfest_lab.errors import LabError, LabMissing
from richtfest_lab.inputs.iso import extract
from richtfest_lab.vm.command_line import blockdev
from richtfest_lab.vm.console import Console
from richtfest_lab.vm.machine import launch_command, prepare

PACKAGE = "user-mode-linux"
MODULES = os.environ.get("RF_UML_MODULES") or "/usr/lib/uml/modules"
SLOT = "RF_LAB_SLOT"  # which of those that work side by side this is (side_by_side.py): each has a processor of its own
VIRTIO_BLOCK = 2  # Virtio 1.2, 5: device types
DAEMON_SECONDS = 30
# Linux 6.12 (Debian 13) accepts a directory as an option only from mount(2), not through the new mount API.
MOUNT_HOSTFS = "LIBMOUNT_FORCE_MOUNT2=always mount -t hostfs"

# The first process: a file beside the tools of the ISO's own initrd. The modules are this host's, for all.
INIT = """#!/bin/dash
export PATH=/usr/sbin:/usr/bin:/sbin:/bin
mount -t devtmpfs -o mode=0755,nosuid dev /dev
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t tmpfs -o mode=0755,nosuid,nodev run /run
exec >/dev/console 2>&1 </dev/console
mkdir -p /run/rootfsbase /run/overlay /sysroot
{mount_hostfs} -o {modules} none /usr/lib/modules
modprobe -a squashfs overlay
mount -t squashfs -o ro /dev/ubda /run/rootfsbase
mount -t tmpfs -o mode=0755 overlay /run/overlay
mkdir /run/overlay/up /run/overlay/work
mount -t overlay -o lowerdir=/run/rootfsbase,upperdir=/run/overlay/up,workdir=/run/overlay/work overlay /sysroot
mount -o move /usr/lib/modules /sysroot/usr/lib/modules
exec switch_root /sysroot /bin/sh </dev/console >/dev/console 2>&1
"""

# Before udev. The daemon gives all disks one serial number, so each gets its own where everybody reads it; and it says that they have no write cache, so that
# nobody would flush. Rules for what a workbench has not got cost time at each event.
PREPARE = """
modprobe virtio_blk
name() { # NUMBER SERIAL
    printf %s "$2" >/run/serial$1
    mount --bind /run/serial$1 /sys/bus/virtio/devices/virtio$1/block/*/serial
    echo 'write back' | tee /sys/bus/virtio/devices/virtio$1/block/*/cache_type >/dev/null
}
cd /usr/lib/udev/rules.d
set -- *
for rule in "$@"; do
    shift
    case $rule in
    *-md-* | *dm* | *rbd* | *lvm* | *btrfs* | *persistent-storage.rules | 60-block.rules | 50-udev-default.rules) ;;
    *) set -- "$@" "$rule" ;;
    esac
done
rm "$@"
cd /
"""
# A BIOS starts no disk with sectors of 4096 bytes, so a plan refuses it there.
AS_UEFI = "mount -t tmpfs firmware /sys/firmware && mkdir /sys/firmware/efi\n"
UDEV = """
/usr/lib/systemd/systemd-udevd --daemon --children-max=2
udevadm trigger --subsystem-match=block --action=add
"""


@functools.cache
def xstate_library():
    """Compiles uml_xstate.c into the build directory."""
    path = os.path.join(host.TOP, os.environ.get("BUILD") or "build", "uml_xstate.so")
    os.makedirs(os.path.dirname(path), exist_ok=True)
    subprocess.run([host.need("gcc", "gcc"), "-O2", "-shared", "-fPIC", "-o", f"{path}.{os.getpid()}",
                    os.path.join(os.path.dirname(__file__), "uml_xstate.c")], check=True)
    os.rename(f"{path}.{os.getpid()}", path)
    return path


def program():
    """The command that starts the kernel, or why there is none."""
    kernel = host.need("linux.uml", PACKAGE)
    host.need("qemu-storage-daemon", "qemu-utils")
    if not os.path.isdir(MODULES):
        raise LabMissing(f"{MODULES} is not there (apt install {PACKAGE})")
    return ["env", f"LD_PRELOAD={xstate_library()}", kernel]


@functools.lru_cache(maxsize=None)
def check_it_runs():
    """Raises LabMissing if it cannot start a program on this host, as when ptrace(2) is forbidden."""
    command = [*program(), "mem=64M", "rootfstype=hostfs", "ro", "con=null", "con0=null,fd:1", "init=/bin/false"]
    with tempfile.TemporaryFile() as said:
        with subprocess.Popen(["prlimit", "--core=0", *command], stdin=subprocess.DEVNULL, stdout=said, stderr=said, start_new_session=True) as probe:
            with contextlib.suppress(subprocess.TimeoutExpired):
                probe.wait(DAEMON_SECONDS)
            with contextlib.suppress(ProcessLookupError):
                os.killpg(probe.pid, signal.SIGKILL)
        said.seek(0)
        text = said.read().decode(errors="replace")
    if "exitcode=0x00000100" not in text:  # of its first process
        raise LabMissing(f"user-mode Linux starts no program on this host: {text[-300:]}")


def processor():
    """One for this machine."""
    ours = sorted(os.sched_getaffinity(0))
    slot = os.environ.get(SLOT)
    return str(ours[int(slot) % len(ours)] if slot else random.choice(ours))


def padded(data):
    """To the next multiple of 4 bytes."""
    return data + bytes(-len(data) % 4)


def archived(name, data, mode):
    """A file in the kernel's own kind of cpio archive ("newc")."""
    fields = (0, mode, 0, 0, 1, 0, len(data), 0, 0, 0, 0, len(name) + 1, 0)
    head = b"070701" + b"".join(b"%08x" % field for field in fields) + name.encode() + b"\0"
    return padded(padded(head) + data)


def without_modules(archive):
    """The entries of such an archive that are not for another kernel, without the one that ends it."""
    place, kept = 0, []
    while True:
        size, length = (int(archive[place + at:place + at + 8], 16) for at in (54, 94))  # of the data, of the name
        name = archive[place + 110:place + 110 + length - 1].decode()
        end = place + (110 + length + 3) // 4 * 4 + (size + 3) // 4 * 4
        if name == "TRAILER!!!":
            return b"".join(kept)
        if "lib/modules/" not in name and "lib/firmware/" not in name:
            kept.append(archive[place:end])
        place = end


def write_initrd(iso, folder):
    """The ISO's own, unpacked, with another first process: the kernel's unpacking takes seconds here."""
    packed = extract(iso, "/live/initrd.img", folder)
    theirs = subprocess.run([host.need("zstd", "zstd"), "-dqc", packed], stdout=subprocess.PIPE, check=True).stdout
    init = INIT.format(modules=MODULES, mount_hostfs=MOUNT_HOSTFS).encode()
    with open(os.path.join(folder, "initrd"), "wb") as file:
        file.write(without_modules(theirs) + archived("uml-init", init, 0o100755) + archived("TRAILER!!!", b"", 0))


def boot_files(iso, shared):
    """(initrd, root) of that ISO; made once in the folder `shared`."""
    folder = os.path.join(os.path.abspath(shared), f"uml-{small_medium.stamp(iso)}")
    if not os.path.exists(folder):
        made = tempfile.mkdtemp(dir=shared)
        write_initrd(iso, made)
        extract(iso, "/live/root.squashfs", made)
        try:
            os.rename(made, folder)
        except OSError:  # another test has made them, too
            shutil.rmtree(made)
    return f"{folder}/initrd", f"{folder}/root.squashfs"


def daemon_arguments(disk):
    """A disk at a socket of its name."""
    export = {"type": "vhost-user-blk", "id": disk.name, "node-name": f"{disk.name}-node", "writable": True, "logical-block-size": disk.logical,
              "addr": {"type": "unix", "path": f"{disk.name}.sock"}}
    return ["--blockdev", json.dumps(blockdev(disk)), "--export", json.dumps(export)]


class UmlBench(Bench):
    """A Bench like any other, with the small medium. `shared`: a folder for what all of them take from the ISO."""

    def __init__(self, spec, folder, shared):
        super().__init__(spec, folder)
        self._initrd, self._root = boot_files(spec.iso, shared)
        self._medium = small_medium.image(spec.iso, shared)
        self._daemon = None

    def put_program_on_medium(self):
        """From the next start on the medium's root has the program, with its libraries and the links to them."""
        paths = self.run(r"""for path in /usr/bin/richtfest $(ldd /usr/bin/richtfest | grep -o '/\S*'); do
            echo "$(realpath "${path%/*}")/${path##*/}"; realpath "$path"; done""")[1].split()
        self._medium = small_medium.image(self.spec.iso, os.path.dirname(self._medium), sorted(set(paths)))

    def _serve_disks(self, pinned):
        """The daemon writes its id when its sockets are there."""
        ready = os.path.join(self.folder, "daemon.pid")
        with contextlib.suppress(FileNotFoundError):
            os.unlink(ready)
        disks = [word for disk in self.spec.disks for word in daemon_arguments(disk)]
        self._daemon = launch_command([*pinned, "qemu-storage-daemon", "--pidfile", ready, *disks], self.folder)
        deadline = time.monotonic() + DAEMON_SECONDS
        while not os.path.exists(ready):
            if self._daemon.poll() is not None or time.monotonic() > deadline:
                raise LabError(f"the disks are not served\n{self.qemu_log()}")
            time.sleep(0.01)

    def _command(self, line):
        """The kernel with its console at this descriptor."""
        disks = [f"virtio_uml.device={disk.name}.sock:{VIRTIO_BLOCK}" for disk in self.spec.disks]
        return [host.need("setpriv", "util-linux"), "--pdeathsig", "KILL", *program(), f"mem={self.spec.memory}M", f"initrd={self._initrd}",
                "rdinit=/uml-init", f"ubd0r={self._root}", f"ubd1r={self._medium}", "con=null", f"con0=fd:{line}", "loglevel=4", "stderr=1", "panic=1",
                *disks]

    def _boot(self):
        """On one processor: the kernel takes turns with its programs, and on two each waits for the other's to wake."""
        pinned = [host.need("taskset", "util-linux"), "--cpu-list", processor()]
        prepare(self.spec, self.folder)
        self._serve_disks(pinned)
        log = os.path.join(self.folder, "console.log")
        self._ours, theirs = socket.socketpair()
        with open(log, "ab") as said, theirs:
            self.process = subprocess.Popen([*pinned, *self._command(theirs.fileno())], cwd=self.folder, stdin=subprocess.DEVNULL, stdout=said,
                                            stderr=said, start_new_session=True, pass_fds=[theirs.fileno()])
        self.console = Console(log, self.alive)

    def _connect(self):
        return self._ours

    def _udev(self):
        large = any(disk.logical == 4096 for disk in self.spec.disks)
        return PREPARE + AS_UEFI * large + "".join(f"name {number} {disk.serial}\n" for number, disk in enumerate(self.spec.disks)) + UDEV

    def _take_program(self):
        folder, name = os.path.split(os.path.abspath(PROGRAM))
        self.run(f'mkdir /run/host && {MOUNT_HOSTFS} -o ro,{folder} none /run/host && '
                 f'cp /run/host/{name} "$(command -v richtfest)"')

    def make_thin_medium(self):
        self.run(f"mkdir -p {THIN_MEDIUM} && mount -t squashfs -o ro /dev/ubdb {THIN_MEDIUM}")

    def kill(self):
        """With its helpers, which would keep its memory and its console."""
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGKILL)

    def stop(self):
        if self.process is not None:
            self.kill()
        if self._daemon is not None:
            self._daemon.kill()  # one that ends in order would flush
            self._daemon.wait()
        super().stop()

# SPDX-License-Identifier: GPL-3.0-or-later
"""Boots a native guest under systemd-nspawn, in a systemd scope that may open only the guest's own disks."""

import contextlib
import fcntl
import os
import pathlib
import shutil
import signal
import subprocess
import threading
import time
from collections.abc import Callable
from typing import Any

from richtfest_lab.native import disks, mounts, network
from richtfest_lab.native.threads import background

HERE = pathlib.Path(__file__).parent
REBOOT = 133  # the exit status of systemd-nspawn
POWER_OFF = signal.SIGRTMIN + 4
MOUNT = 'mount -o noinit_itable,errors=remount-ro "$1" "$2"; shift 2; exec "$@"'
ENVIRONMENT = {"PATH": "/usr/sbin:/usr/bin", "SYSTEMD_NSPAWN_LOCK": "0", "SYSTEMD_NSPAWN_API_VFS_WRITABLE": "network"}
NSPAWN = ("systemd-nspawn", "--quiet", "--register=no", "--keep-unit", "--console=pipe", "--settings=no",
          "--resolv-conf=off", "--timezone=off", "--link-journal=no", "--capability=CAP_NET_ADMIN",
          "--drop-capability=CAP_AUDIT_CONTROL", "--system-call-filter=@keyring bpf",
          "--setenv=SYSTEMD_SYSFS_CHECK=0")  # or systemd would ignore the data disks in /etc/fstab


def scope(unit: str, devices: list[str]) -> list[str]:
    """Ordered like libvirt's own scope of a guest, so that the node's shutdown first lets libvirt shut it down."""
    allowed = [f"DeviceAllow={device} rwm" for device in (*devices, "/dev/fuse", "/dev/net/tun", "char-pts")]
    properties = ["Delegate=yes", "After=libvirtd.service", "Before=virt-guest-shutdown.target",
                  "DevicePolicy=closed", *allowed]
    return ["systemd-run", "--quiet", "--scope", "--collect", "--slice=-.slice", f"--unit={unit}",
            *(f"--property={one}" for one in properties)]


class Machine:
    def __init__(self, hardware: Any, on_shutdown: Callable[[], None], fail: Callable[[], None]) -> None:
        self._hardware, self._on_shutdown, self._fail = hardware, on_shutdown, fail
        self._shared = hardware.folder / "shared"  # /run/native in the guest
        self.agent_socket = self._shared / "agent"
        self._lock, self._thread, self._process = threading.RLock(), None, None
        self._boots, self._powered, self._paused = 0, False, False

    @property
    def started(self) -> bool:
        return self._thread is not None

    @property
    def _cgroup(self) -> pathlib.Path:
        return pathlib.Path(f"/sys/fs/cgroup/native-{self._hardware.name}-{os.getpid()}-{self._boots}.scope")

    def power_on(self) -> None:
        self._powered = True
        self._thread = background(self._fail, self._run)

    def _run(self) -> None:
        # The lock waits for the power cut of this guest's previous QEMU.
        with (self._hardware.folder.parent / f"{self._hardware.name}.lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            self._prepare()
            while (status := self._boot()) == REBOOT:
                pass
        if self._powered and status:
            raise RuntimeError(f"the native guest ended with status {status}; see {self._log}")
        if self._powered:
            self._on_shutdown()

    @property
    def _log(self) -> str:
        return f"/var/log/libvirt/qemu/{self._hardware.name}-native.log"

    def _prepare(self) -> None:
        if self._shared.exists():
            return
        shutil.copytree(HERE / "guest", self._shared)
        (self._hardware.folder / "root").mkdir()
        if self._hardware.seed:
            disks.unpack_seed(self._hardware.seed, self._hardware.folder / "seed")

    def _command(self, devices: dict[str, str]) -> list[str]:
        """`devices` is by serial number, and starts with the root file system."""
        folder = self._hardware.folder
        seed = [f"--bind-ro={folder}/seed:/var/lib/cloud/seed/nocloud"] if self._hardware.seed else []
        return [*scope(self._cgroup.name, list(devices.values())), "unshare", "--mount", "--propagation=slave",
                "sh", "-ec", MOUNT, "-", next(iter(devices.values())), f"{folder}/root",
                *NSPAWN, f"--directory={folder}/root", f"--machine=native-{os.getpid()}-{self._boots}",
                f"--bind={self._shared}:/run/native", *seed, "/run/native/init",
                *(f"{serial}:{device}" for serial, device in devices.items())]

    def _boot(self) -> int:
        """Returns the exit status, once everything is written to the disks."""
        folder, (system, *data) = self._hardware.folder, self._hardware.disks
        with contextlib.ExitStack() as stack:
            devices = {"root": stack.enter_context(disks.root_device(folder / system["id"]))}
            devices |= {disk["serial"]: stack.enter_context(disks.loop_device(folder / disk["id"])) for disk in data}
            stack.enter_context(network.connected(self._hardware.nics, lambda: self._paused, self._fail))
            with self._lock, open(self._log, "ab") as log:
                if not self._powered:
                    return 0
                self._start(devices, log)
            roots = stack.enter_context(mounts.file_systems(self._cgroup))[:1]
            status = self._process.wait()
            for root in roots:
                mounts.forget_tickets(mounts.domain_users(f"/proc/self/fd/{root}"))
            return status

    def _start(self, devices: dict[str, str], log: Any) -> None:
        self._boots += 1
        self._process = subprocess.Popen(self._command(devices), stdin=subprocess.DEVNULL, stdout=log, stderr=log,
                                         env=ENVIRONMENT)
        while self._process.poll() is None and not mounts.guest_inits(self._cgroup):
            time.sleep(0.02)
        self._set_paused(self._paused)

    def _write(self, name: str, value: int) -> None:
        with contextlib.suppress(OSError):  # the guest is between two boots
            (self._cgroup / name).write_text(str(value))

    def _set_paused(self, paused: bool) -> None:
        with self._lock:
            self._paused = paused
            self._write("cgroup.freeze", int(paused))

    def pause(self) -> None:
        self._set_paused(True)

    def resume(self) -> None:
        self._set_paused(False)

    def flush(self) -> None:
        mounts.flush(self._cgroup)

    def press_power_button(self) -> None:
        for pid in mounts.guest_inits(self._cgroup):
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, POWER_OFF)

    def cut_power(self) -> None:
        with self._lock, mounts.power_cut(self._cgroup):
            self._powered = False
            self._write("cgroup.kill", 1)
        if self._thread:
            self._thread.join()

    def reset(self) -> None:
        if self.started:
            self.cut_power()
            self.power_on()

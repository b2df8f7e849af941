# SPDX-License-Identifier: GPL-3.0-or-later
"""Makes a native guest's disks files, through its QEMU, whose bitmaps and block jobs therefore see every write.

QEMU's own FUSE export holds the permission to resize the disk, which excludes live restores and moves between pools.
So QEMU exports by NBD, and a storage daemon turns that into files. QEMU has one NBD server, which libvirt shares."""

import contextlib
import pathlib
import subprocess
import time
from typing import Any

from richtfest_lab.native.control import Control

OWN = "native-"


class Exports:
    def __init__(self, hardware: Any, control: Control) -> None:
        self._folder, self._disks, self._control = hardware.folder, hardware.disks, control
        self._socket, self._links, self._daemon = hardware.folder / "nbd", [], None

    def listen(self) -> None:
        self._control.call("nbd-server-start", addr={"type": "unix", "data": {"path": str(self._socket)}})

    def _options(self, name: str) -> list[str]:
        return [f"--blockdev=driver=nbd,node-name={name},export={OWN}{name},discard=unmap,server.type=unix,"
                f"server.path={self._socket}",
                f"--export=type=fuse,id={name},node-name={name},writable=on,allow-other=off,"
                f"mountpoint={self._folder / name}"]

    def mount(self) -> None:
        """Each disk becomes a file in the guest's folder, named after its device."""
        ready, options = self._folder / "daemon.pid", []
        for disk in self._disks:
            self._control.call("block-export-add", type="nbd", id=OWN + disk["id"], name=OWN + disk["id"],
                               writable=True, **{"node-name": disk["drive"]})
            (self._folder / disk["id"]).touch()
            options += self._options(disk["id"])
        self._daemon = subprocess.Popen(["qemu-storage-daemon", *options, f"--pidfile={ready}"])
        while not ready.exists():
            if self._daemon.poll() is not None:
                raise RuntimeError("qemu-storage-daemon has not exported the disks")
            time.sleep(0.02)

    def unmount(self) -> None:
        if self._daemon:
            self._daemon.kill()
            self._daemon.wait()
        for disk in self._disks:
            subprocess.run(["umount", "--quiet", "--lazy", "--no-canonicalize", self._folder / disk["id"]], check=False)

    def share_server(self, path: str) -> None:
        """In place of libvirt's nbd-server-start."""
        self._links.append(link := pathlib.Path(path))
        link.unlink(missing_ok=True)
        link.symlink_to(self._socket)

    def stop_sharing(self) -> None:
        """In place of libvirt's nbd-server-stop, which returns once the exports are gone."""
        while theirs := [one for one in self._control.call("query-block-exports") if not one["id"].startswith(OWN)]:
            for export in theirs:
                with contextlib.suppress(RuntimeError):  # it is ending already
                    self._control.call("block-export-del", id=export["id"], mode="hard")
        while self._links:
            self._links.pop().unlink(missing_ok=True)

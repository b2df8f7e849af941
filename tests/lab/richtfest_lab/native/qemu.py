#!/usr/bin/python3 -S
# SPDX-License-Identifier: GPL-3.0-or-later
"""Takes the place of qemu-system-x86_64 on a container node.

For a native guest, the real QEMU keeps the monitor and the disk images, but its processor halts. A child process runs
the guest, and takes over its NICs and the agent's socket. Every other use of QEMU passes unchanged."""

import json
import os
import pathlib
import re
import socket
import sys

sys.path.insert(0, "/usr/local/lib/bench")

QEMU = "/usr/bin/qemu-system-x86_64.real"
NATIVE = pathlib.Path("/etc/bench/native")  # has a file for each native guest
CONTROL_FD = 999  # above those that libvirt passes
HALT = b"\xf4" * 65536


def native_name(argv: list[str]) -> str | None:
    """A trial, its controller and a restore test run like their guest."""
    if "-name" not in argv or not (found := re.match(r"guest=([^,]+)", argv[argv.index("-name") + 1])):
        return None
    return found[1] if (NATIVE / re.sub(r"\.(trial|trial\.dc|restore-test)$", "", found[1])).exists() else None


class Hardware:
    """What libvirt's arguments describe. `argv` is left without the parts that the native guest takes over."""

    def __init__(self, name: str, argv: list[str]) -> None:
        self.name, self.argv = name, list(argv)
        self.folder = pathlib.Path(f"/run/native/{name}.{os.getpid()}")
        self.sockets: dict[str, socket.socket] = {}
        self.disks: list[dict] = []  # the writable ones, the system disk first
        self.nics: list[tuple[str, list[int]]] = []  # MAC address, and the queues of libvirt's tap device
        self.seed: str | None = None
        self._nodes: dict[str, dict] = {}
        self._taps: dict[str, list[int]] = {}
        takers = {"-chardev": self._chardev, "-netdev": self._netdev, "-blockdev": self._blockdev,
                  "-device": self._device}
        for place, (option, value) in enumerate(zip(argv, argv[1:], strict=False), 1):
            if option in takers:
                self.argv[place] = takers[option](value)
        self.argv += ["-bios", str(self.folder / "halt.rom"), "-chardev", f"socket,id=native,fd={CONTROL_FD}",
                      "-mon", "chardev=native,mode=control"]

    def descriptors(self) -> list[int]:
        return [*(one.fileno() for one in self.sockets.values()), *(fd for _, queues in self.nics for fd in queues)]

    def _chardev(self, value: str) -> str:
        if not (found := re.match(r"socket,id=(charmonitor|charchannel0),fd=(\d+)", value)):
            return value
        self.sockets[found[1]] = socket.socket(fileno=int(found[2]))
        if found[1] == "charchannel0":
            return "null,id=charchannel0"
        return f"socket,id=charmonitor,path={self.folder}/monitor,server=on,wait=off"

    def _netdev(self, value: str) -> str:
        spec = json.loads(value)
        self._taps[spec["id"]] = [int(fd) for fd in (spec.get("fds") or spec["fd"]).split(":")]
        return json.dumps({"type": "hubport", "hubid": len(self._taps), "id": spec["id"]})

    def _blockdev(self, value: str) -> str:
        spec = json.loads(value)
        self._nodes[spec["node-name"]] = spec
        return value

    def _device(self, value: str) -> str:
        spec = json.loads(value)
        if "netdev" in spec:
            self.nics.append((spec["mac"], self._taps[spec["netdev"]]))
        if "drive" not in spec:
            return value
        node = self._nodes[spec["drive"]]
        if spec.get("serial") == "seed":
            self.seed = self._nodes.get(node.get("file"), node)["filename"]
            return value
        if node.get("read-only"):
            sys.exit(f"the native guest {self.name} cannot have the read-only drive {spec['id']}; run it emulated")
        self.disks.append(spec)
        return json.dumps(spec | {"share-rw": True})


def main() -> None:
    if not (name := native_name(sys.argv)):
        os.execv(QEMU, sys.argv)
    os.environ["PATH"] = "/usr/sbin:/usr/bin"
    hardware = Hardware(name, sys.argv)
    hardware.folder.mkdir(parents=True, exist_ok=True)
    (hardware.folder / "halt.rom").write_bytes(HALT)
    ours, theirs = socket.socketpair()
    if os.fork() == 0:
        from richtfest_lab.native.supervisor import supervise
        theirs.close()
        os.setsid()
        supervise(hardware, ours)
    os.dup2(theirs.fileno(), CONTROL_FD)
    for descriptor in hardware.descriptors():
        os.set_inheritable(descriptor, False)
    os.execv(QEMU, hardware.argv)


if __name__ == "__main__":
    main()

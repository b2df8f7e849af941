# SPDX-License-Identifier: GPL-3.0-or-later
"""Keeps a native guest in the state of its QEMU: running, paused or off. It has a QMP monitor of its own for that."""

import json
import os
import shutil
import signal
import socket
import traceback
from collections.abc import Iterator
from typing import Any, NoReturn

from richtfest_lab.native.agent import relay_agent
from richtfest_lab.native.machine import Machine
from richtfest_lab.native.monitor import MonitorProxy
from richtfest_lab.native.threads import background


class Control:
    """Only one thread reads."""

    def __init__(self, connection: socket.socket) -> None:
        self._connection, self._lines, self._events = connection, connection.makefile("rb"), []

    def send(self, command: str, **arguments: object) -> None:
        """Its reply is ignored."""
        self._connection.sendall(json.dumps({"execute": command, "arguments": arguments, "id": command}).encode())

    def _read(self) -> dict:
        if not (line := self._lines.readline()):
            raise EOFError
        return json.loads(line)

    def call(self, command: str, **arguments: object) -> None:
        self.send(command, **arguments)
        while (message := self._read()).get("id") != command:
            self._events.append(message.get("event"))
        if "error" in message:
            raise RuntimeError(f"{command}: {message['error']['desc']}")

    def events(self) -> Iterator[str | None]:
        while True:
            yield self._events.pop(0) if self._events else self._read().get("event")


def export_disks(hardware: Any, control: Control) -> None:
    """As exports of this QEMU, so that its bitmaps and block jobs see every write."""
    for disk in hardware.disks:
        path = hardware.folder / disk["id"]
        path.touch()
        control.call("block-export-add", type="fuse", id=f"native-{disk['id']}", writable=True, mountpoint=str(path),
                     **{"node-name": disk["drive"], "allow-other": "off"})


def follow(hardware: Any, control: Control, machine: Machine) -> None:
    """The guest boots at the first resume, because a snapshot is loaded before that."""
    for event in control.events():
        if event == "RESUME" and not machine.started:
            export_disks(hardware, control)
            machine.power_on()
        elif event == "RESUME":
            machine.resume()
        elif event == "STOP":
            machine.pause()
        elif event == "POWERDOWN":
            machine.press_power_button()


def supervise(hardware: Any, connection: socket.socket) -> NoReturn:
    """Until QEMU ends, which is a power cut. A failure here ends QEMU, and is in libvirt's log of the guest."""
    qemu, control = os.getppid(), Control(connection)

    def fail() -> None:
        traceback.print_exc()
        if os.getppid() == qemu:
            os.kill(qemu, signal.SIGTERM)

    for descriptor in hardware.descriptors():
        os.set_inheritable(descriptor, False)
    machine = Machine(hardware, lambda: proxy.event("SHUTDOWN", guest=True, reason="guest-shutdown"), fail)
    # No guest kernel confirms the removal of a device, but a reset completes it.
    proxy = MonitorProxy(hardware.folder / "monitor", machine, lambda: control.send("system_reset"))
    try:
        control.call("qmp_capabilities")
        background(fail, proxy.serve, hardware.sockets["charmonitor"])
        background(fail, relay_agent, hardware.sockets["charchannel0"], machine.agent_socket, proxy.set_agent_open)
        follow(hardware, control, machine)
    except (EOFError, ConnectionError):
        pass
    except Exception:
        fail()
    finally:
        machine.cut_power()
        for disk in hardware.disks:
            os.spawnlp(os.P_WAIT, "umount", "umount", "--quiet", "--lazy", "-c", str(hardware.folder / disk["id"]))
        shutil.rmtree(hardware.folder, ignore_errors=True)
        os._exit(0)

# SPDX-License-Identifier: GPL-3.0-or-later
"""Keeps a native guest in the state of its QEMU: running, paused or off."""

import os
import shutil
import signal
import socket
import traceback
from typing import Any, NoReturn

from richtfest_lab.native.agent import relay_agent
from richtfest_lab.native.control import Control
from richtfest_lab.native.exports import Exports
from richtfest_lab.native.machine import Machine
from richtfest_lab.native.monitor import MonitorProxy
from richtfest_lab.native.threads import background


def follow(control: Control, exports: Exports, machine: Machine) -> None:
    """The guest boots at the first resume, because a snapshot is loaded before that."""
    for event in control.events():
        if event == "RESUME" and not machine.started:
            exports.mount()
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
    exports = Exports(hardware, control)
    proxy = MonitorProxy(hardware.folder / "monitor", machine, exports, control)
    try:
        control.call("qmp_capabilities")
        exports.listen()
        background(fail, proxy.serve, hardware.sockets["charmonitor"])
        background(fail, relay_agent, hardware.sockets["charchannel0"], machine.agent_socket, proxy.set_agent_open)
        follow(control, exports, machine)
    except EOFError:
        pass
    except Exception:
        fail()
    finally:
        machine.cut_power()
        exports.unmount()
        shutil.rmtree(hardware.folder, ignore_errors=True)
        os._exit(0)

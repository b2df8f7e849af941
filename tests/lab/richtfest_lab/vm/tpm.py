# SPDX-License-Identifier: GPL-3.0-or-later
"""A TPM 2.0 that belongs to a mainboard: it outlives power cuts, and another mainboard has another one."""

import os
import shutil
import subprocess
import tempfile
import time

from richtfest_lab import host
from richtfest_lab.errors import LabError


class Tpm:
    """`with Tpm(folder) as tpm: Spec(…, extra=tpm.arguments())`."""

    def __init__(self, folder):
        self.state = os.path.join(os.path.abspath(folder), "tpm")
        self._sockets = tempfile.mkdtemp(prefix="rf-tpm-")  # a socket's address holds 107 bytes only
        self._process = None

    @property
    def socket(self):
        """Where QEMU talks to it."""
        return os.path.join(self._sockets, "control")

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.stop()
        shutil.rmtree(self._sockets, ignore_errors=True)

    def start(self):
        """Power for it; it stays on when QEMU ends, and is reset by the next one."""
        os.makedirs(self.state, exist_ok=True)
        command = [host.need("swtpm", "swtpm"), "socket", "--tpm2", "--tpmstate", f"dir={self.state}", "--ctrl",
                   f"type=unixio,path={self.socket}"]
        self._process = subprocess.Popen(
            [host.need("setpriv", "util-linux"), "--pdeathsig", "KILL", *command], stdin=subprocess.DEVNULL, start_new_session=True)
        deadline = time.monotonic() + 10
        while not os.path.exists(self.socket):
            if self._process.poll() is not None or time.monotonic() > deadline:
                raise LabError("swtpm does not start")
            time.sleep(0.05)
        return self

    def stop(self):
        """It ends, and keeps what it knows."""
        if self._process:
            self._process.kill()
            self._process.wait()
            self._process = None

    def replace(self):
        """Another mainboard's: it knows nothing. The machine is off."""
        self.stop()
        shutil.rmtree(self.state)
        if os.path.exists(self.socket):
            os.unlink(self.socket)
        self.start()

    def arguments(self):
        """QEMU's."""
        return ["-chardev", f"socket,id=tpm-control,path={self.socket}", "-tpmdev", "emulator,id=tpm0,chardev=tpm-control",
                "-device", "tpm-crb,tpmdev=tpm0"]

# SPDX-License-Identifier: GPL-3.0-or-later
"""Slows an emulated machine's clock, which makes the host look faster from inside.

Each exit of a nested guest costs the emulator about a millisecond. At normal speed, the guest then spends most of each
4 ms timer tick on the tick itself, and on a slow host it never finishes booting.
"""

import glob
import os
import pathlib
import time

from richtfest_lab import host
from richtfest_lab.errors import LabError, LabMissing

DEFAULT_FACTOR = 4
LIBRARY = "/usr/lib/*/faketime/libfaketimeMT.so.1"
# All machines fall behind from this moment, so that the members of a cluster agree on the time.
ORIGIN = time.monotonic()


def factor(wanted: bool) -> int:
    """How many seconds of the host one second of the machine lasts. RF_CLOCK_FACTOR overrides `wanted`."""
    if host.accelerator().name != "tcg":
        return 1
    text = os.environ.get("RF_CLOCK_FACTOR")
    if not text:
        return DEFAULT_FACTOR if wanted else 1
    if not text.isdecimal() or int(text) < 1:
        raise LabError(f"RF_CLOCK_FACTOR={text}: expected a whole number of at least 1")
    return int(text)


def prefix(slower: int) -> list[str]:
    """The words to put before QEMU's command line."""
    if slower == 1:
        return []
    found = glob.glob(LIBRARY)
    if not found:
        raise LabMissing("libfaketime is not installed (apt install libfaketime)")
    behind = round((time.monotonic() - ORIGIN) * (1 - 1 / slower))
    return ["env", f"LD_PRELOAD={found[0]}", f"FAKETIME=-{behind} x{1 / slower}", "NO_FAKE_STAT=1"]


def clean_up(pid: int) -> None:
    """Removes the shared memory that libfaketime leaves behind when its process is killed."""
    for name in (f"faketime_shm_{pid}", f"sem.faketime_sem_{pid}"):
        pathlib.Path("/dev/shm", name).unlink(missing_ok=True)

# SPDX-License-Identifier: GPL-3.0-or-later
"""Access control of the desktops. Without xauth, xrdp creates no cookie, and Xorg then admits every local user."""
import re
import shutil
import socket

import guest

SETUP_WITHOUT_COOKIE = b"l\0\x0b\0" + bytes(8)  # X protocol 11.0, "Connection Setup"
SUCCESS = b"\1"


def is_open(number: str) -> bool:
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(2)
        try:
            connection.connect(f"\0/tmp/.X11-unix/X{number}")
            connection.sendall(SETUP_WITHOUT_COOKIE)
            return connection.recv(1) == SUCCESS
        except OSError:  # it has ended or is busy; the next report tries again
            return False


def problem() -> str | None:
    if not shutil.which("xauth"):
        return ("users can access each other's desktops until the nightly update installs xauth; to get it now, run "
                f"'richtfest guest upgrade {guest.public()['name']}'")
    with open("/proc/net/unix", errors="replace") as sockets:
        numbers = set(re.findall(r" @/tmp/\.X11-unix/X([0-9]+)$", sockets.read(), re.M))
    if exposed := sorted(filter(is_open, numbers), key=int):
        return f"other users can access the desktop on display :{', :'.join(exposed)} until its user logs out"
    return None

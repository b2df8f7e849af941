# SPDX-License-Identifier: GPL-3.0-or-later
"""The program under test, and the script that gives it a /run and a /var/lib of its own."""

import os
import pathlib

TOP = pathlib.Path(__file__).resolve().parents[2]
PROGRAM = pathlib.Path(os.environ.get("BUILD", TOP / "build")).absolute() / "richtfest"
# Without /sys/class/tty it knows no console of this machine that it could write to.
INSIDE = """mount --make-rprivate / && mount --bind "$1" /run && mount --bind "$2" /var/lib &&
mount -t tmpfs none /sys/class/tty && shift 2 && exec "$@\""""

# SPDX-License-Identifier: GPL-3.0-or-later
"""Fills a file system without writing its size in data."""

import errno
import os
import shutil
from pathlib import Path


def allocate(file: Path, leave: int = 0) -> None:
    """Grows `file` until about `leave` bytes are free in its file system.

    Allocates in steps, because XFS can refuse to allocate nearly all its free space at once.
    """
    with file.open("ab") as filler:
        for step in (1 << 30, 32 << 20, 1 << 20):
            try:
                while shutil.disk_usage(file).free - step >= leave:
                    os.posix_fallocate(filler.fileno(), file.stat().st_size, step)
            except OSError as why:
                if why.errno != errno.ENOSPC:
                    raise

# SPDX-License-Identifier: GPL-3.0-or-later
"""The guest of counter.s: its boot sector, and the writes that it acknowledges on its serial console."""

from __future__ import annotations

import re
import subprocess
from pathlib import Path

from richtfest_lab import host


def boot_sector(folder: Path, ticks: int = 2, name: str = "counter") -> bytes:
    """The guest pauses for `ticks` times 55 ms between writes. `name` selects another source beside this file."""
    source, code = Path(__file__).with_name(f"{name}.s"), folder / name
    subprocess.run([host.need("as", "binutils"), "--32", "--defsym", f"TICKS={ticks}", "-o", code, source], check=True)
    subprocess.run(["objcopy", "-O", "binary", "-j", ".text", code], check=True)
    return code.read_bytes()


def acknowledged(console: Path) -> list[tuple[int, int]]:
    """The writes in a console log, as (boots so far, writes so far)."""
    text = console.read_text(errors="replace") if console.exists() else ""
    return [(int(boots, 16), int(writes, 16)) for boots, writes in re.findall(r"(\w{4}) (\w{4})\n", text)]

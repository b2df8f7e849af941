# SPDX-License-Identifier: GPL-3.0-or-later
"""The guest of counter.s: its boot sector, and the writes that it acknowledges on its serial console."""

from __future__ import annotations

import os
import re
import subprocess
from pathlib import Path

from richtfest_lab import host

# Ticks for a guest that runs through many tests. The BIOS polls while the host flushes each write, so the default rate
# takes up to a fifth of a core.
SLOW = 9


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


def installer_iso(folder: Path, padding: int = 0) -> Path:
    """An ISO on which installer.s installs this guest. It also has a file of `padding` random bytes."""
    tree, iso = folder / "iso", folder / "Setup Größe 1.iso"
    tree.mkdir(exist_ok=True)
    (tree / "boot").write_bytes((boot_sector(folder, name="installer") + boot_sector(folder)).ljust(2048, b"\0"))
    (tree / "padding").write_bytes(os.urandom(padding))
    subprocess.run([host.need("xorrisofs", "xorriso"), "-quiet", "-o", iso, "-b", "boot", "-no-emul-boot",
                    "-boot-load-size", "4", tree], check=True, capture_output=True)
    return iso

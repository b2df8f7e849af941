# SPDX-License-Identifier: GPL-3.0-or-later
"""The guest of uefi_counter.c: its disks, UEFI variables that trust it, and what it prints on its serial console."""

from __future__ import annotations

import dataclasses
import re
import subprocess
from pathlib import Path

from richtfest_lab import host

# Debian's published test key, which these variables trust for Secure Boot.
VARIABLES, KEY = "/usr/share/OVMF/OVMF_VARS_4M.snakeoil.fd", "/usr/share/ovmf/PkKek-1-snakeoil"
COUNTER_SECTOR, MARKER = 8192, b"CONT"
SIZE = 9 << 20  # whole cylinders, or the partition that mformat enters would end beyond the disk
FLAGS = ["-Os", "-Wall", "-Wextra", "-Werror", "-ffreestanding", "-fpie", "-fno-stack-protector", "-fno-ident",
         "-fno-asynchronous-unwind-tables", "-mno-red-zone", "-mgeneral-regs-only"]


def application(folder: Path) -> Path:
    def run(*argv: str | Path) -> None:
        subprocess.run(argv, cwd=folder, check=True, stdout=subprocess.DEVNULL)

    run(host.need("gcc", "gcc"), *FLAGS, "-c", "-o", "counter.o", Path(__file__).with_suffix(".c"))
    run("ld", "-m", "i386pep", "--subsystem", "10", "-e", "efi_main", "-s", "-o", "counter.efi", "counter.o")
    run("openssl", "rsa", "-in", f"{KEY}.key", "-passin", "pass:snakeoil", "-out", "test.key")
    run(host.need("sbsign", "sbsigntool"), "--key", "test.key", "--cert", f"{KEY}.pem", "counter.efi")
    return folder / "counter.efi.signed"


def disks(folder: Path) -> tuple[Path, Path]:
    """Raw images of the boot disk, which is one FAT file system, and of a data disk."""
    boot, data = folder / "boot.raw", folder / "data.raw"
    for disk in (boot, data):
        disk.write_bytes((bytes(COUNTER_SECTOR * 512) + MARKER).ljust(SIZE, b"\0"))
    subprocess.run([host.need("mformat", "mtools"), "-i", boot, "-T", "2880", "-h", "2", "-s", "18", "::"], check=True)
    subprocess.run(["mmd", "-i", boot, "::EFI", "::EFI/BOOT"], check=True)
    subprocess.run(["mcopy", "-i", boot, application(folder), "::EFI/BOOT/BOOTX64.EFI"], check=True)
    return boot, data


@dataclasses.dataclass
class Found:
    """What the guest found when it booted: its earlier boots by two counts, and (boots, writes) of each disk."""

    variable: int
    tpm: int
    disks: list[tuple[int, int]]


def found(console: str) -> list[Found]:
    lines = ([int(word, 16) for word in line.split()] for line in re.findall(r"^found((?: \w{8})+)\n", console, re.M))
    return [Found(variable, tpm, list(zip(rest[::2], rest[1::2], strict=True))) for variable, tpm, *rest in lines]


def acknowledged(console: str) -> list[tuple[int, int]]:
    """The writes that all disks have flushed, as (boots so far, writes so far)."""
    return [(int(boots, 16), int(writes, 16)) for boots, writes in re.findall(r"wrote (\w{8}) (\w{8})\n", console)]

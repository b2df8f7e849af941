# SPDX-License-Identifier: GPL-3.0-or-later
"""The logon script that maps the network drives on Windows."""
import os
import sys

sys.path.insert(0, "/usr/lib/richtfest")
import ad
import guest

SCRIPT = "richtfest-drives.cmd"


def path(zone: str) -> str:
    return f"{ad.SAMBA}/sysvol/{zone}/scripts/{SCRIPT}"


def script_path(zone: str) -> str | None:
    """The value of scriptPath for a user who has none."""
    return SCRIPT if os.path.exists(path(zone)) else None


def write(g: dict) -> None:
    """Once it exists it stays, because users refer to it. Mapping fails silently for a user without access."""
    lines = ["@echo off", "rem Written by richtfest; changes are overwritten.", "chcp 65001 >nul"]
    for drive in g.get("drives", []):
        # Samba writes an apostrophe in a home folder's name as an underscore.
        target = rf"\\{drive['server']}\{drive['share']}" + r"\%USERNAME:'=_%" * drive["personal"]
        if drive.get("letter"):
            lines.append(f'net use {drive["letter"]}: "{target}" /persistent:no <nul >nul 2>&1')
    if g.get("drives") or script_path(g["zone"]):
        guest.put(path(g["zone"]), "\r\n".join([*lines, ""]), 0o755)

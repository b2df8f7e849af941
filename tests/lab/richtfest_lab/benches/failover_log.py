# SPDX-License-Identifier: GPL-3.0-or-later
"""The phases of a failover, from the surviving node's `journalctl -o short-precise`."""

from __future__ import annotations

import re
from datetime import datetime
from typing import NamedTuple

LINE = re.compile(r"^(\w{3} +\d+ [\d:]{8}\.\d+) (.*)$", re.M)
SILENT = r"A processor failed.*token timed out \((\d+)ms\)"
LOST = r"pacemaker-controld.*Node \S+ state is now lost"
FENCED = r"Self-fencing .* assumed complete"
STARTED = r"Result of start operation for guest-\S+ on \S+: (?i:ok)"


class Phases(NamedTuple):
    """In seconds."""

    detection: float  # from the last token until Pacemaker knows that the node is lost
    fencing: float  # until it counts as reset
    start: float  # until the replica is primary and the guest's QEMU runs

    @property
    def total(self) -> float:
        return sum(self)

    def __str__(self) -> str:
        return f"{self.total:.1f} s: detection {self.detection:.1f}, fencing {self.fencing:.1f}, start {self.start:.1f}"


def phases(journal: str) -> Phases | None:
    """Of the last failure in the journal; None until its first guest has started. All times are the survivor's, so the
    failure is dated to the last token that it received, which is at most a second early."""
    times: list[float] = []
    for stamp, text in LINE.findall(journal):
        now = datetime.strptime(f"2000 {stamp}", "%Y %b %d %H:%M:%S.%f").timestamp()
        if silent := re.search(SILENT, text):
            times = [now - int(silent[1]) / 1000]
        elif 0 < len(times) < 4 and re.search((LOST, FENCED, STARTED)[len(times) - 1], text):
            times.append(now)
    return Phases(times[1] - times[0], times[2] - times[1], times[3] - times[2]) if len(times) == 4 else None

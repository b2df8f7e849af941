# SPDX-License-Identifier: GPL-3.0-or-later
"""What an import has counted and found."""
import collections
import json
from typing import NamedTuple, TextIO

KINDS = ("failed", "closed", "lost", "kept", "removed", "skipped")  # in the order of the report
PATHS_SHOWN, GROUPS_SHOWN = 5, 300  # a reply of the guest agent has up to 3 MB


class Stop(Exception):
    """The whole import cannot continue."""


class Finding(NamedTuple):
    kind: str
    message: str


def failed(message: str) -> Finding:
    return Finding("failed", message)


def closed(message: str) -> Finding:
    return Finding("closed", message)


def lost(message: str) -> Finding:
    return Finding("lost", message)


class Findings:
    """Grouped for the summary. All of them go to `file`, a JSON line each."""

    def __init__(self, file: TextIO) -> None:
        self.file = file
        self.counts: collections.Counter[Finding] = collections.Counter()
        self.paths: dict[Finding, list[str]] = {}

    def add(self, finding: Finding, path: str) -> None:
        self.file.write(json.dumps({**finding._asdict(), "path": path}) + "\n")
        self.counts[finding] += 1
        if self.counts[finding] <= PATHS_SHOWN:
            self.paths.setdefault(finding, []).append(path)

    def total(self, kind: str) -> int:
        return sum(count for finding, count in self.counts.items() if finding.kind == kind)

    def summary(self) -> dict:
        order = sorted(self.counts, key=lambda finding: (KINDS.index(finding.kind), finding.message))
        return {"findings": [{**one._asdict(), "count": self.counts[one], "paths": sorted(self.paths[one])}
                             for one in order[:GROUPS_SHOWN]],
                "findings_total": self.counts.total()}

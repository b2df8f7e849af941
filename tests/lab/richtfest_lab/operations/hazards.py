# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs each operation against a hazard, and compares the answers with hazards.txt.

RF_GOLDEN_UPDATE=1 rewrites the sections that have run.
"""

import difflib
import os
import pathlib
import re

from richtfest_lab.nodes.pooled_site import richtfest

EXPECTED = pathlib.Path(__file__).with_name("hazards.txt")
# If admitted, these fail on their arguments or change nothing that matters, so the hazard stays for the next one.
OPERATIONS = ("backup run box", "guest export box /nowhere", "guest replicate box", "guest snapshot box old",
              "guest snapshot --delete box none", "guest rollback box none", "guest resize box 1MB",
              "guest resize box 1MB --disk 2", "guest upgrade box", "backup restore box --at 2001-01-01",
              "guest import box /nowhere --replace-its-disk", "guest move box --pool main --disk 2",
              "guest failover box")


def compare(title, lines):
    sections = dict(re.findall(r"^## (.*)\n((?:.+\n)*)", EXPECTED.read_text(), flags=re.M))
    text = "".join(f"{line}\n" for line in lines)
    if os.environ.get("RF_GOLDEN_UPDATE"):
        sections[title] = text
        EXPECTED.write_text("\n".join(f"## {name}\n{body}" for name, body in sorted(sections.items())))
    recorded = sections.get(title, "")
    assert text == recorded, "\n".join(difflib.unified_diff(recorded.splitlines(), text.splitlines(), n=0))


def answer(node, line):
    done = node.run("richtfest", *line.split(), check=False)
    errors = re.findall(r"(?:error: |\[FAILED\] )(.*)", done.stdout)
    message = re.sub(r"\bn\d\b", "NODE", errors[0]) if done.returncode and errors else ""
    message = re.sub(r" \((\d+ min )?[\d.]+ s\)$", "", message)  # a step's time is printed only above 50 ms
    message = re.sub(r"\d{4}-\d\d-\d\d \d\d:\d\d[\d:]*|(?<=backup )\b[0-9a-f]{8}\b|\([\d.]+ \w+[\w ]*\)", "…", message)
    message = re.sub(r"\S+ has an older snapshot", "… has an older snapshot", message)
    return f"{line}: {done.returncode} {message}".rstrip()


def check(model, hazard):
    richtfest(model.host, "guest snapshot box old")
    with hazard(model) as further:
        lines = [re.sub(r"box n\d", "box NODE", answer(model.host, line)) for line in (*OPERATIONS, *further)]
    compare(hazard.__name__.replace("_", " "), lines)

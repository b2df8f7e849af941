# SPDX-License-Identifier: GPL-3.0-or-later
"""The page's sample data, types and translations against the real program and the page's source."""

import json
import os
import re

import pytest

from richtfest_lab.errors import LabMissing
from richtfest_lab.nodes.container_pair import Pair
from richtfest_lab.page import samples
from richtfest_lab.page.container import PAGE, TOP, page_node
from richtfest_lab.suite import LOGS

# A container has no disks, web application or updates, and its backups are too small for progress events.
NOT_IN_A_CONTAINER = re.compile(r"status\.(smart\[|storage\.joining\[|updates\.(succeeded|installed)|"
                                r"guests\.guests\[\]\.published)|backup\[\]\.(done|total|unit)")


def shape(value, path):
    """Yields the path and type of each value. Guests' names are no part of a path."""
    if value is not None:
        yield path, "number" if type(value) in (int, float) else type(value).__name__
    if isinstance(value, list):
        for item in value:
            yield from shape(item, f"{path}[]")
    elif isinstance(value, dict):
        for key, item in value.items():
            yield from shape(item, f"{path}.{'*' if path.endswith('[].guests') and 'cpu' in item else key}")


def shapes(answers):
    return {entry for name, value in answers.items() for entry in shape(value, name)}


@pytest.mark.core
def test_the_samples_have_the_shape_of_the_real_output(program):
    try:
        with page_node(os.path.join(LOGS, "page-contract"), program) as node:
            real = node.record()
    except LabMissing as missing:
        pytest.skip(str(missing))
    wanted = set().union(*map(shapes, (samples.healthy(), samples.degraded(), samples.rebuilding())))
    lacking = {path for path, _ in wanted - shapes(real) if not NOT_IN_A_CONTAINER.match(path)}
    assert lacking <= {"status.disks[].name", "status.disks[].identity"}  # null for a missing disk
    assert real["status"]["guests"]["guests"][0]["healthy"] and real["load"][0]["guests"]["box"]["memory"] > 0
    assert len(real["history"]) == 1 and real["snapshot"][0]["message"] == "box: snapshot first"
    assert real["shutdown"][0]["message"] == "box is shut down"
    code = real["vpn"]["qr"]
    assert {len(row) for row in code} == {len(code)} and [row[:8] for row in code[:2]] == ["11111110", "10000010"]


@pytest.mark.long
def test_the_cluster_samples_have_the_shape_of_the_real_output(program, tmp_path):
    def status(node):
        return json.loads(node.richtfest("status", "--json", "--recorded", "--cluster", check=False).stdout)

    with Pair() as pair:
        try:
            pair.form(tmp_path, program)
        except LabMissing as missing:
            pytest.skip(str(missing))
        pair.create("box")
        source, target = pair.ends("box")
        moved = source.richtfest("guest", "move", "--json", "--", "box", target.name).stdout
        whole = status(source)
        target.power_off()
        split = status(source)
    assert [json.loads(line) for line in moved.splitlines()][-1]["message"] == f"box is on {target.name}"
    assert [node["status"]["recorded"] for node in whole["nodes"]] == [True, True]
    wanted = shapes({"cluster": samples.cluster(online=1)["cluster"]})
    lacking = wanted - shapes({"cluster": whole}) - shapes({"cluster": split})
    assert {path for path, _ in lacking if not re.match(r".*\.status\.(?!cluster|guests\.elsewhere)", path)} == set()


@pytest.mark.core
def test_the_program_knows_every_key_that_the_page_reads():
    source = "".join(path.read_text() for room in ("base", "raid", "postinstall", "installer")
                     for path in (TOP / room).rglob("*.c"))
    types = (PAGE / "types.d.ts").read_text()
    keys = set(re.findall(r"(\w+)\??:", types[types.index("interface Probe"):types.index("/** The latest answer")]))
    assert len(keys) > 100 and {key for key in keys if f'"{key}"' not in source} == set()


@pytest.mark.core
def test_every_text_is_translated():
    used = {text for path in PAGE.rglob("*.js") for text in re.findall(r'\b_\("([^"]+)"', path.read_text())}
    catalogue = re.sub(r'" \+\s+"', "", (PAGE / "po.de.js").read_text())
    german = dict(re.findall(r'^ {8}"([^"]+)":\s+"([^"]+)",$', catalogue, re.M))
    assert used == set(german)
    assert all(set(re.findall(r"\$\d", text)) == set(re.findall(r"\$\d", german[text])) for text in used)

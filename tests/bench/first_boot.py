# SPDX-License-Identifier: GPL-3.0-or-later
"""From the first guest's start until all are healthy, against release cb1405d8, on a node in a container.

Both sides get the guests that the sample customer had then, without Nextcloud, which needs a download.
"""

import contextlib
import datetime
import json
import os
import pathlib
import shutil
from collections.abc import Callable

import host_cpu
from richtfest_lab import host
from richtfest_lab.benches.container import TOP, copy_tree
from richtfest_lab.guests import recipe_lab
from richtfest_lab.nodes.container_node import POOL, STATE, ContainerNode
from richtfest_lab.nodes.container_site import RELEASE

RECIPES = ["active-directory", "tryton", "terminal-server"]
PROFILE = """access: {tls: own}
guests:
  - {name: dc1, recipe: active-directory, cores: 1, disk: 10 GB,
     settings: {realm: AD.TEST.EXAMPLE, groups: [sales], users: [{name: berta, groups: [sales]}]}}
  - {name: crm, recipe: tryton, cores: 1, disk: 10 GB, directory: dc1, settings: {host: crm.test.example, group: sales}}
  - {name: ts1, recipe: terminal-server, cores: 1, memory: 2 GB, disk: 10 GB, directory: dc1, settings: {group: sales}}
"""


def timeline(node: ContainerNode) -> list[tuple[float, str]]:
    """(seconds since the first start, a finished step or a passed probe)"""
    found = []
    for event in map(json.loads, node.path(f"{STATE}/events.jsonl").read_text().splitlines()):
        step, probe = event.get("step", ""), event.get("health", {})
        passed = event.get("state") == "done" or probe.get("state") == "ok"
        if passed and step.startswith(("start/", "enrol/", "health/")):
            found.append((datetime.datetime.fromisoformat(event["time"]), f"{step} {probe.get('probe', '')}"))
    return [((when - found[0][0]).total_seconds(), what) for when, what in found]


def provision(folder: str, tree: str, program: str, cache: str) -> float:
    images = pathlib.Path(folder, "images")
    images.parent.mkdir(parents=True)
    recipe_lab.build_images(program, str(images), RECIPES, cache, f"{tree}/postinstall/recipes")
    with contextlib.closing(ContainerNode(folder, program)) as node:
        copy_tree(f"{tree}/image/data/root", node.folder / "upper")  # today's units call commands that a release lacks
        for source, name in (("postinstall/recipes", "recipes"), ("image/data/guest-root/usr/lib/richtfest", "guest")):
            shutil.rmtree(node.stored(f"/usr/share/richtfest/{name}"))
            copy_tree(f"{tree}/{source}", node.stored(f"/usr/share/richtfest/{name}"))
        shutil.copytree(images, node.stored(f"{POOL}/base"), dirs_exist_ok=True)
        node.start()
        node.configure(PROFILE)
        with host_cpu.report(f"{program} apply --node"):
            run = node.spawn("richtfest", "apply", "--node")
            output = run.communicate()[0]
        assert run.returncode == 0, output
        steps = timeline(node)
    shutil.rmtree(folder)
    print(*(f"{seconds:6.0f} s  {what}" for seconds, what in steps), sep="\n", flush=True)
    return steps[-1][0]


def rows(add: Callable[[str, str, str], None], folder: str, program: str) -> None:
    name = "sample customer to all healthy / cb1405d8"
    if not os.path.exists(f"{RELEASE}/build/richtfest"):
        add(name, "not measured", "tests/compat/build_release.sh cb1405d8 has not run")
        return
    before = provision(f"{folder}/before", RELEASE, f"{RELEASE}/build/richtfest", f"{RELEASE}/build/cache")
    after = provision(f"{folder}/after", str(TOP), program, host.CACHE)
    add(name, f"{after:.0f} s / {before:.0f} s = {after / before:.2f}", "0.6")

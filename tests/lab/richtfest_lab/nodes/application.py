# SPDX-License-Identifier: GPL-3.0-or-later
"""One recipe's native guest beside the sample customer's domain controller, as its users reach it."""

import contextlib
import functools
import json
import pathlib
import shutil
from collections.abc import Iterator

import pytest

from richtfest_lab.clients.web import Site
from richtfest_lab.errors import LabMissing
from richtfest_lab.guests import recipe_lab
from richtfest_lab.inputs.profile import Profile
from richtfest_lab.native.bench import add_images, run_natively
from richtfest_lab.network.relay import relay
from richtfest_lab.nodes.container_node import ADDRESS, STATE
from richtfest_lab.nodes.customer import RECIPES, CustomerNode
from richtfest_lab.suite import LOGS


class Application:
    def __init__(self, node: CustomerNode, name: str, stack: contextlib.ExitStack) -> None:
        self.node, self.name, self._stack = node, name, stack
        self.about, self.ca = node.guest(name), str(node.stored(f"{STATE}/ca/ca.pem"))
        self.https = stack.enter_context(relay(node.world, ADDRESS, 443))

    @functools.cached_property
    def people(self) -> dict[str, str]:
        """The passwords of the domain's accounts, by name."""
        kept = json.loads(self.node.path(f"{STATE}/guests/dc1/kept.json").read_text())
        return self.node.passwords("dc1") | {"richtfest-stranger": kept["probe"]}

    def secret(self, title: str) -> str:
        """The delivered secret whose title has these words."""
        deliveries = "".join(self.node.key.decrypt(one["age"]) for one in self.node.json("secrets", "show", self.name))
        (line,) = (line for line in deliveries.splitlines() if title in line)
        return line.rpartition(": ")[2]

    def site(self, host: str) -> Site:
        return Site(host, self.https, self.ca)

    def port(self, port: int) -> int:
        """A port on the host's loopback that leads there, from the node."""
        return self._stack.enter_context(relay(self.node.network, self.about["address"], port))

    def run(self, *argv: str, **options: object) -> str:
        return str(self.node.in_guest(self.name, *argv, **options).stdout)


def application(program: str, recipe: str) -> Iterator[Application]:
    """The body of a fixture. A failed setup leaves the node's journal beside its folder."""
    if lacking := recipe_lab.lacking_artefacts(program, recipe):
        pytest.skip(f"waiting for artefact {', '.join(lacking)} (richtfest artefact list)")
    name = next((name for name in RECIPES if RECIPES[name] == recipe), recipe)
    folder = pathlib.Path(LOGS, f"application-{recipe}")
    shutil.rmtree(folder, ignore_errors=True)
    try:
        with contextlib.ExitStack() as stack:
            node = stack.enter_context(contextlib.closing(CustomerNode(folder, program, ["dc1", name])))
            profile = Profile(node.profile(""))
            if name not in RECIPES:
                further = recipe_lab.further_guest(recipe, recipe_lab.FURTHER[recipe], profile)
                node.stored(f"{STATE}/profile.yaml").write_text(recipe_lab.add_guest(profile, further).text)
            run_natively(node, ["dc1", name])
            add_images(node, program, [RECIPES["dc1"], recipe])
            node.start()
            stack.callback(node.save_journal)
            node.wait_applied()
            yield Application(node, name, stack)
    except LabMissing as missing:
        pytest.skip(str(missing))
    shutil.rmtree(folder)

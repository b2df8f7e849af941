# SPDX-License-Identifier: GPL-3.0-or-later
"""Today's program takes over the cluster state and the ticket that a release wrote (tests/compat/stored.py)."""
import json
import subprocess

import pytest
from members import STATE, Site, missing

from tests.compat import stored

pytestmark = pytest.mark.skipif(bool(missing()), reason=missing() or "")


def lost(old, new, path=""):
    """The paths of `old` whose values `new` lacks or has changed."""
    if isinstance(old, dict) and isinstance(new, dict):
        return [found for key in old for found in lost(old[key], new.get(key), f"{path}.{key}")]
    return [] if old == new else [path]


def upgraded(site, number, folder):
    node = site.install(number, "")
    subprocess.run(["cp", "-a", f"{folder}/n{number}/.", node.path(STATE)], check=True)
    node.power_on()
    return node


@pytest.mark.parametrize("archive", stored.archives(stored.CLUSTER), ids=lambda path: path.parent.name)
def test_the_cluster_carries_on_and_admits_an_old_ticket(archive, tmp_path):
    subprocess.run(["tar", "-xzf", archive, "-C", tmp_path], check=True)
    old = json.loads((tmp_path / "n1/cluster/bundle.json").read_text())
    del old["serial"]
    with Site() as site:
        n1, n2 = upgraded(site, 1, tmp_path), upgraded(site, 2, tmp_path)
        for node in (n1, n2):
            node.apply()
            node.sync()
            assert lost(old, node.bundle()) == []
            assert node.json("status")["cluster"]["healthy"]
        assert "disk/box" in n2.steps() and "disk/box" not in n1.steps()

        n3 = site.install(3, (tmp_path / "n3.yaml").read_text())
        assert "n3 has joined cluster n1" in n3.join((tmp_path / "n3.ticket").read_text())
        n2.sync()
        assert n2.bundle() == n1.bundle() and set(n2.bundle()["members"]) == {"n1", "n2", "n3"}
        for name in ("ca/ca.pem", "ca/key.pem", "guests/web/settled.json"):
            assert n3.path(f"{STATE}/{name}").read_text() == (tmp_path / "n1" / name).read_text()

# SPDX-License-Identifier: GPL-3.0-or-later
"""`guest upgrade` with the real Debian guest, its apt and its probes, on a node in a container."""

import glob
import json
import os
import re
import shutil

import pytest

from richtfest_lab import host
from richtfest_lab.nodes.container_node import POOL, publish_command, running_node
from richtfest_lab.suite import IMAGES, LOGS

pytestmark = pytest.mark.long


def in_guest(node, *argv):
    return node.in_guest("box", *argv).stdout.strip()


def guest_state(node):
    """(the package's version, the boot ID, the user's data)"""
    script = "dpkg-query -Wf '${Version}\\n' demo; cat /proc/sys/kernel/random/boot_id /srv/data"
    return tuple(in_guest(node, "sh", "-ec", script).split())


@pytest.fixture(scope="module")
def empty(program):
    yield from running_node(os.path.join(LOGS, "guest-upgrade"), program)


@pytest.fixture(scope="module")
def node(empty):
    folders = [IMAGES] if IMAGES else [f"{host.CACHE}/guest-base-*", f"{host.CACHE}/guest-image-debian-*"]
    images = [path for folder in folders for path in glob.glob(f"{folder}/*.qcow2")]
    if not images:
        pytest.skip(f"{host.CACHE} has no guest image (make iso creates it)")
    for image in images:
        shutil.copyfile(image, empty.path(f"{POOL}/base/{os.path.basename(image)}"))
    empty.configure("guests: [{name: box, recipe: debian, cores: 1, memory: 512 MB, disk: 8 GB}]")
    assert empty.finish("apply", "--node")[0] == 0
    in_guest(empty, *publish_command("demo", "1"))
    in_guest(empty, "sh", "-ec", "dpkg -i /srv/security/demo.deb; echo precious >/srv/data; "
             "echo 'deb [trusted=yes] file:/srv/security ./' >/etc/apt/sources.list")
    return empty


def test_bad_input_changes_nothing(node):
    code, said = node.finish("guest", "upgrade", "box", "--release", "https://a.example/a.zip", "--sha256", "0" * 64)
    assert code == 2 and "no application" in said
    code, said = node.finish("guest", "upgrade", "box", "--debian")
    assert code == 2 and "Debian 13 already" in said
    assert node.finish("guest", "upgrade", "nobody")[0] == 64
    assert "-upgrade" not in node.virsh("snapshot-list", "--name", "box")


def test_a_broken_upgrade_is_rolled_back(node):
    """apt succeeds, so only the probes can notice."""
    before = guest_state(node)
    in_guest(node, *publish_command("demo", "2", "echo ruined >/srv/data; systemctl mask --now ssh.socket ssh.service"))
    code, said = node.finish("guest", "upgrade", "box", "--timeout", "60")
    assert code == 3 and "was rolled back" in said and "is healthy" in said and 'probe "SSH" fails' in said
    assert guest_state(node) == before


def test_a_good_upgrade_stays_and_reboots_the_guest(node):
    _, boot, data = guest_state(node)
    in_guest(node, *publish_command("demo", "3", "touch /run/reboot-required"))
    code, said = node.finish("guest", "upgrade", "box")
    assert code == 0 and "1 upgraded" in said and "rebooted for the kernel" in said
    after = guest_state(node)
    assert (after[0], after[2]) == ("3", data) and after[1] != boot


def test_the_hook_runs_disconnected_after_a_rollback_and_an_import(node):
    def genid():
        return re.search("<genid>(.*)</genid>", node.virsh("dumpxml", "box"))[1]

    hook = "if timeout 5 bash -c ': </dev/tcp/10.20.0.1/53'; then echo connected; else echo cut; fi >>/srv/hook"
    with node.path("/usr/share/richtfest/recipes/debian/recipe.yaml").open("a") as recipe:
        recipe.write(f"after_restore: {json.dumps(['/bin/sh', '-c', hook])}\n")
    in_guest(node, "sh", "-c", hook)
    seen = {genid()}
    assert node.finish("guest", "snapshot", "box", "mine")[0] == 0
    code, said = node.finish("guest", "rollback", "box")
    assert code == 0 and "hook has run" in said and "to undo" in said and "clock" not in said
    seen.add(genid())
    node.run("mkdir", "/srv/export")
    for words in (["shutdown", "box"], ["export", "box", "/srv/export"],
                  ["import", "box", "/srv/export/box.qcow2", "--replace-its-disk"]):
        assert node.finish("guest", *words)[0] == 0
    assert node.finish("apply", "--node")[0] == 0
    in_guest(node, "sh", "-c", hook)
    assert in_guest(node, "cat", "/srv/hook").split() == ["connected", "cut", "cut", "connected"]
    assert len(seen | {genid()}) == 3


def test_a_full_disk_is_reported(node):
    in_guest(node, "sh", "-c", "fallocate -l $(df --output=avail -B1 / | tail -1) /srv/ballast")
    assert node.finish("watch-guests")[0] == 0
    code, said = node.finish("status")
    in_guest(node, "rm", "/srv/ballast")
    assert code != 0 and "/ is full" in said


def test_the_guest_follows_the_node_to_the_next_debian_release(node):
    """The archive of Debian 14 is made up; test_debian_release.py has real ones."""
    def relabel(path):
        return f"sed -i s/13/14/g\\;s/trixie/forky/g {path}"

    _, boot, data = guest_state(node)
    node.run("sh", "-c", relabel("/usr/lib/os-release"))
    in_guest(node, *publish_command("demo", "14", relabel("/usr/lib/os-release")))
    in_guest(node, "sh", "-ec", "cd /srv/security; for suite in trixie forky; do for kind in all amd64; do "
             "install -Dm644 /dev/null dists/$suite/main/binary-$kind/Packages; done; done; "
             "cp Packages dists/forky/main/binary-amd64/; "
             "echo 'deb [trusted=yes] copy:/srv/security trixie main' >/etc/apt/sources.list")
    assert node.finish("guest", "upgrade", "box", "--debian")[0] == 0
    after = guest_state(node)
    assert (after[0], after[2]) == ("14", data) and after[1] != boot
    assert "forky" in in_guest(node, "cat", "/etc/apt/sources.list")

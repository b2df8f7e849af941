# SPDX-License-Identifier: GPL-3.0-or-later
"""The commands behind the web page's consoles, uploads, staff passwords and forms, between two members."""

import json
import shutil

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.guests import counter
from richtfest_lab.nodes.container_node import POOL
from richtfest_lab.nodes.pooled_site import richtfest
from richtfest_lab.operations import recovery_site
from richtfest_lab.page.requests import batch, console_until

pytestmark = pytest.mark.core


@pytest.fixture(scope="module")
def pair(program, tmp_path_factory):
    """The guest runs on n1."""
    with recovery_site.opened(tmp_path_factory.mktemp("page"), program, {"box": recovery_site.guest()},
                              with_pool=()) as site:
        yield site.nodes[1], site.nodes[2]


def test_the_consoles_of_another_members_guest_are_relayed(pair):
    _, n2 = pair
    remote = ["richtfest", "cluster", "run", "n1", "guest"]
    console_until(n2, [*remote, "screen", "box"], "RFB 003.008")
    console_until(n2, [*remote, "console", "box"], "0001 ")


def test_an_upload_reaches_another_member_whole_or_not_at_all(pair, tmp_path):
    n1, n2 = pair
    iso = shutil.copy(counter.installer_iso(tmp_path, 3 << 20), n2.path("/root/setup.iso"))
    insert = [["guest", "cdrom", "box", {"upload": "setup.iso"}]]
    done = batch(n2, insert, "/root/setup.iso", member="n1", missing=1)
    assert done.returncode == 3 and "was interrupted" in done.stdout and ".iso" not in n1.virsh("domblklist", "box")
    assert not list(n1.path(f"{POOL}/transfer").iterdir())
    done = batch(n2, insert, "/root/setup.iso", member="n1")
    assert done.returncode == 0, done.stdout
    assert n1.path(n1.virsh("domblklist", "box").split()[-1]).read_bytes() == iso.read_bytes()
    assert not list(n1.path(f"{POOL}/transfer").iterdir())


def test_a_download_is_sent_once_and_only_from_its_directory(pair):
    n1, _ = pair
    n1.path(f"{POOL}/transfer/abc").mkdir(parents=True)
    n1.path(f"{POOL}/transfer/abc/1").write_text("letter")
    assert richtfest(n1, "download abc/1") == "letter"
    assert [n1.run("richtfest", "download", name, check=False).returncode for name in ("abc/1", "../box.qcow2")] == [
        3, 64]


def test_a_member_that_missed_a_staff_password_gets_it_later(pair):
    def hashes():
        return [node.run("getent", "shadow", "otto").stdout.split(":")[1] for node in pair]

    n1, n2 = pair
    n1.run("richtfest", "profile", "set", "access.staff+={name: otto, role: viewer}", "--yes", "--accept-risks")
    richtfest(n2, "cluster sync")
    richtfest(n2, "apply --node")
    richtfest(n1, "staff password otto")
    first, copy = hashes()
    assert first == copy != "!"
    n2.run("systemctl", "stop", "richtfest-cluster-ssh.service")
    assert n1.run("richtfest", "staff", "password", "otto", check=False).returncode == 3
    assert hashes()[0] != hashes()[1] == first
    n2.run("systemctl", "start", "richtfest-cluster-ssh.service")
    richtfest(n2, "cluster sync")
    assert hashes()[0] == hashes()[1] != first
    otto = ("runuser", "-u", "otto", "--", "sudo", "-n", "richtfest", "as", "cluster", "run", "n1", "guest")
    assert [guest["name"] for guest in json.loads(n2.run(*otto, "list", "--json").stdout)] == ["box"]
    assert n2.run(*otto, "reboot", "box", check=False).returncode == 2
    richtfest(n1, "profile set access.staff= --yes")
    richtfest(n2, "cluster sync")
    assert n2.run("getent", "shadow", "otto", check=False).stdout.split(":")[1:2] in ([], ["!"])


def test_any_member_edits_a_guest(pair):
    def expect(state):
        richtfest(n1, "cluster sync")
        richtfest(n1, "apply --node --unattended")
        wait_for(lambda: n1.virsh("domstate", "box") == state, state)

    n1, n2 = pair
    assert "on node n1" in richtfest(n2, "guest clone box twin", check=False)
    assert "twin" not in richtfest(n2, "profile show")
    richtfest(n2, "guest set box state=stopped --yes")
    expect("shut off")
    cluster = n2.run("sh", "-c", "richtfest status --cluster --json 2>/dev/null", check=False).stdout
    assert [guest["stopped"] for guest in json.loads(cluster)["guests"]] == [True]
    richtfest(n2, "guest set box state= --yes")
    expect("running")
    richtfest(n1, "guest resize box 2GiB")
    richtfest(n2, "cluster sync")
    assert "2GiB" in richtfest(n2, "profile show")
    richtfest(n2, "guest add new --recipe custom --yes")
    assert "node: n2" in richtfest(n2, "profile show")
    richtfest(n1, "guest remove box --yes --accept-risks")
    richtfest(n2, "cluster sync")
    assert "add box on node n1" in richtfest(n2, "guest add box --recipe custom --dry-run", check=False)
    assert "kept disks of a removed guest" in richtfest(n1, "guest add box --recipe custom data_disks+=1GiB --dry-run")

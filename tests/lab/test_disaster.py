# SPDX-License-Identifier: GPL-3.0-or-later
"""A node is backed up and loses all its disks; the ISO brings its guests back with the same data and logins."""

import dataclasses
import pathlib
import subprocess
import urllib.parse

import pytest

from richtfest_lab import host
from richtfest_lab.benches.container import wait_for
from richtfest_lab.inputs import profile
from richtfest_lab.inputs.iso import Iso
from richtfest_lab.network import rest_server
from richtfest_lab.network.httpd import GUEST_SEES, Server
from richtfest_lab.network.slow_link import SlowLink
from richtfest_lab.nodes import drill, kept, small
from richtfest_lab.nodes.reports import Reports
from richtfest_lab.vm.disks import Disk
from richtfest_lab.vm.machine import free_port
from test_full_uefi import check_directory
from test_swap import sealed_again

pytestmark = pytest.mark.long

REALM, MEMORY, SECONDS = "AD.MUSTERKUNDE.EXAMPLE", 5120, 3600
DOMAIN = f"""guests:
  - {{name: dc1, recipe: active-directory, cores: 1, memory: 1 GB, disk: 8 GB, settings: {{realm: {REALM}}}}}
  - {{name: {drill.GUEST}, recipe: debian, cores: 1, memory: 512 MB, disk: 8 GB, directory: dc1}}
"""
IDENTITY = "sha256sum /var/lib/richtfest/ca/ca.pem /var/lib/richtfest/ssh/ssh_host_ed25519_key"


@pytest.fixture
def repository(lab):
    folder, port = pathlib.Path(lab.path("restic")), free_port()
    folder.mkdir()
    (folder / ".htpasswd").write_text(rest_server.HTPASSWD)
    with subprocess.Popen([rest_server.program(), *rest_server.arguments(str(folder), port)]) as server:
        yield f"rest:http://{GUEST_SEES}:{port}/customer"
        server.kill()


def install(lab, name, iso, site, key):
    spec = dataclasses.replace(small.spec(iso.path), name=name, memory=MEMORY, slow_clock=True,
                               cores=host.nesting_cores(), disks=[Disk(f"{name}0"), Disk(f"{name}1")])
    return small.up_to_the_node(lab, lab.start(spec), site, key, seconds=SECONDS)


def jobs(node):
    return {job["id"]: job for job in node.status()["backup"]["jobs"]}


def back_up(node, text):
    """Once through the timer's service, and again after the data was written."""
    node.sudo("systemctl is-active richtfest-backup.timer")
    node.sudo("systemctl stop richtfest-backup.timer")
    node.sudo(f"tee {drill.PROFILE}", input=text)
    node.sudo("richtfest backup login", input=rest_server.CREDENTIALS)
    exported = node.sudo("richtfest state export").stdout
    node.sudo("systemctl start richtfest-backup.service", timeout=SECONDS)
    drill.put_mark(node)
    node.sudo(f"richtfest backup run {drill.GUEST}", timeout=SECONDS)
    last = jobs(node)[f"backup/{drill.GUEST}"]["success"]
    assert last["consistency"] == "frozen" and "full" not in last and last["read"] < last["size"]
    return exported


def check_file_restore(node, checksum):
    node.sudo(f"richtfest backup files {drill.GUEST} {drill.MARK} --output /var/tmp/mark", timeout=SECONDS)
    assert node.sudo("sha256sum /var/tmp/mark").stdout.split()[0] == checksum


def test_the_iso_brings_the_customer_back(lab, built_iso, program, key, kinit, shipped_profile, repository):
    backup = f"backup: {{repository: '{repository}', prune: elsewhere, test: never}}\n"

    def profile_for(site):
        text = profile.for_lab(shipped_profile, key, site.url("/report")).remove("guests")
        profile.shrink(text, cores=host.nesting_cores(), memory=MEMORY)
        return f"{text.text.rstrip()}\n{DOMAIN}"

    with Server(free_port(), reports=Reports(lab.path("old.jsonl"))) as old:
        old.pages[kept.PAGE] = profile_for(old)
        iso = Iso(built_iso, lab.path("node.iso"), program).profile_url(old.url(kept.PAGE))
        node = install(lab, "old", iso, old, key)
        exported = back_up(node, profile_for(old) + backup)
        checksum, identity = drill.in_guest(node, f"cat {drill.MARK}.sum").split()[0], node.sudo(IDENTITY).stdout
        lab.drop(node.machine)

    state_key, sealed, sha256 = sealed_again(lab, key, exported)
    with Server(free_port(), reports=Reports(lab.path("new.jsonl"))) as new:
        text = profile.Profile(profile_for(new) + backup)
        text.set("node.restore", {"url": new.url("/state"), "sha256": sha256})
        new.pages.update({kept.PAGE: text.text, "/state": sealed})
        node = install(lab, "new", iso.profile_url(new.url(kept.PAGE), "--state-key", state_key), new, key)

        assert new.reports.find(f"restore/{drill.GUEST}", "done")
        assert not new.reports.find(f"seed/{drill.GUEST}", "done")
        assert node.sudo(IDENTITY).stdout == identity
        assert drill.in_guest(node, f"sha256sum {drill.MARK}").split()[0] == checksum
        check_directory(node, lab, old.reports, REALM)
        small.wait_healthy(node)

        check_file_restore(node, checksum)
        node.sudo(f"richtfest backup test {drill.GUEST}", timeout=SECONDS)
        assert wait_for(lambda: new.reports.find(f"backup-test/{drill.GUEST}", "done"), "the test's report")
        assert node.status()["backup"]["healthy"]


@pytest.fixture
def link(repository):
    with SlowLink(None, "127.0.0.1", 0, urllib.parse.urlsplit(repository.removeprefix("rest:")).port) as made:
        yield made


def test_a_live_rebuild_survives_a_power_cut(lab, built_iso, program, key, shipped_profile, link):
    def profile_for(site):
        text = profile.for_lab(shipped_profile, key, site.url("/report")).remove("guests")
        profile.shrink(text, cores=host.nesting_cores(), memory=MEMORY)
        return f"{text.text.rstrip()}\n{drill.GUESTS}"

    repository = f"rest:http://{GUEST_SEES}:{link.server_address[1]}/customer"
    backup = f"backup: {{repository: '{repository}', prune: elsewhere, test: never, restore: live}}\n"
    with Server(free_port(), reports=Reports(lab.path("old.jsonl"))) as old:
        old.pages[kept.PAGE] = profile_for(old)
        iso = Iso(built_iso, lab.path("node.iso"), program).profile_url(old.url(kept.PAGE))
        node = install(lab, "old", iso, old, key)
        drill.put_mark(node)
        node.sudo(f"tee {drill.PROFILE}", input=profile_for(old) + backup)
        node.sudo("richtfest backup login", input=rest_server.CREDENTIALS)
        exported = node.sudo("richtfest state export").stdout
        node.sudo("richtfest backup run", timeout=SECONDS)
        lab.drop(node.machine)

    state_key, sealed, sha256 = sealed_again(lab, key, exported)
    with Server(free_port(), reports=Reports(lab.path("new.jsonl"))) as new:
        text = profile.Profile(profile_for(new) + backup)
        text.set("node.restore", {"url": new.url("/state"), "sha256": sha256})
        new.pages.update({kept.PAGE: text.text, "/state": sealed})
        link.rate = 600_000  # so that the pull outlasts the boot
        node = install(lab, "new", iso.profile_url(new.url(kept.PAGE), "--state-key", state_key), new, key)
        drill.in_guest(node, "echo written during the restore >/var/lib/later && sync")
        assert "backing file" in node.sudo(f"qemu-img info -U /var/lib/libvirt/images/{drill.GUEST}.qcow2").stdout
        node.machine.power_cut()
        link.rate = 0
        node.machine.start()
        wait_for(lambda: new.reports.find(f"backup-restore/{drill.GUEST}/live", "done"), "the pull", SECONDS, 5)
        node.wait_ssh(180).sudo("systemctl stop richtfest-backup.timer")
        small.wait_healthy(node)
        node.sudo("systemctl start richtfest-backup.service", timeout=SECONDS)  # a due backup freezes the guest's agent
        drill.check_mark(node)
        assert drill.in_guest(node, "cat /var/lib/later") == "written during the restore\n"
        assert "restores" not in node.status()["backup"]

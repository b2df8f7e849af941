# SPDX-License-Identifier: GPL-3.0-or-later
"""A node installed by the last release's ISO keeps its identity and its guest's data in this version: upgraded in
place, and restored from its exports on a new server. Both tests start from one cached node."""

import functools
import json
import os
from pathlib import Path

import pytest

from richtfest_lab.inputs import profile
from richtfest_lab.inputs.iso import Iso
from richtfest_lab.inputs.keys import Key
from richtfest_lab.nodes import drill, kept, small
from richtfest_lab.nodes.drill import GUEST
from richtfest_lab.nodes.reports import is_news
from richtfest_lab.vm.disks import GB, Disk, overlay
from tests.compat import shape

from test_swap import STICK, bring_guest, sealed_again

pytestmark = pytest.mark.long

TOP = Path(__file__).resolve().parents[2]
RELEASE = TOP / "build/releases/f919ad0/build"
RELEASE_PROFILE = TOP / "tests/compat/releases/f919ad0/profiles/directory.yaml"
IDENTITY = ("/etc/machine-id /var/lib/richtfest/ssh/ssh_host_ed25519_key.pub "
            "/var/lib/richtfest/ssh/ssh_host_ecdsa_key.pub /var/lib/richtfest/ca/ca.pem")
# These need real disks and libvirt, so tests/compat cannot cover them.
JSON_COMMANDS = ("status", "guest list", "root list", "verify-boot")
# Keys that come and go with what the node happens to be doing.
TRANSIENT = (".resync", ".probes[].error", ".md_news.", ".report.since", ".storage.joining[]")
SNAPSHOT = "before-upgrade"


def checksums(node, files):
    return node.sudo(f"sha256sum {files}").stdout


def program_checksum(node):
    return checksums(node, "/usr/bin/richtfest")


def json_of(node, command):
    return json.loads(node.sudo(f"richtfest {command} --json", timeout=kept.RUN_SECONDS).stdout)


def json_fields(node):
    """The keys and enumerated values that a healthy node prints."""
    small.wait_healthy(node)
    found = {}
    for command in JSON_COMMANDS:
        found |= shape.fields([json_of(node, command)], command)
    return {path: values for path, values in found.items() if not any(part in path for part in TRANSIENT)}


def last_run_steps(site):
    return {event.get("step") for event in site.reports.find(run=site.reports.runs()[-1])}


def export_disk(folder):
    return Disk("stick", 12 * GB, path=os.path.join(folder, "exports.img"))


def fill_and_export(node):
    """Runs once, on the freshly installed release. The exports are cached beside the node's disks."""
    folder = os.path.dirname(node.key.path)
    drill.put_mark(node)
    node.machine.plug(export_disk(folder))
    node.sudo("sh -e", timeout=kept.RUN_SECONDS, input=f"""udevadm wait --timeout=300 {STICK}
        mkfs.xfs -q {STICK}
        mount {STICK} /mnt
        richtfest guest export {GUEST} /mnt
        umount /mnt
        richtfest guest snapshot {GUEST} {SNAPSHOT}
        """)
    Path(folder, "state.age").write_text(node.sudo("richtfest state export").stdout)
    Path(folder, "identity.txt").write_text(checksums(node, IDENTITY))


@pytest.fixture
def released(cached_node):
    """(the cached node of the last release, its web server)"""
    source = str(RELEASE / "richtfest.iso"), str(RELEASE / "richtfest")
    if not all(map(os.path.exists, source)):
        pytest.skip(f"the last release's ISO is not at {source[0]} (make release-iso)")
    text = functools.partial(drill.profile_text, RELEASE_PROFILE)
    return cached_node("release", text, drill.SIZE, drill.MEMORY, fill_and_export, source, slow_clock=True)


def test_root_deploy_upgrades_the_node(lab, released, built_iso, program):
    old, site = released
    iso = Iso(built_iso, lab.path("new.iso"), program, nesting=True).profile_url(site.url(kept.PAGE))
    node = old.start(lab, site, old.spec(old.overlays(lab.folder), iso=iso.path))
    assert not site.reports.find(step="medium"), "the new ISO must boot the installed node, not the installer"
    own_files = f"{IDENTITY} {drill.PROFILE} /var/lib/richtfest/handover/admins/{node.user}.age"
    files, fields, old_program = checksums(node, own_files), json_fields(node), program_checksum(node)
    steps = last_run_steps(site)

    node.sudo("richtfest root deploy /dev/sr0", timeout=kept.RUN_SECONDS)
    node.machine.eject()
    small.back_after(node, lab, site, lambda: node.sudo("systemctl reboot", check=False), kept.RUN_SECONDS)
    node.apply_again(kept.RUN_SECONDS)

    assert program_checksum(node) != old_program
    assert checksums(node, own_files) == files
    assert steps <= last_run_steps(site)
    assert [event for event in site.reports.find(state="failed") if not is_news(event)] == []
    drill.check_mark(node)
    assert SNAPSHOT in node.sudo(f"richtfest guest snapshot --list {GUEST}").stdout
    assert shape.missing(fields, json_fields(node)) == []
    roots = json_of(node, "root list")
    assert (roots["running"], roots["before"], roots["on_trial"]) == (2, 1, False), roots
    assert node.ssh("systemctl --failed --no-legend").stdout == ""


def test_exports_are_imported_on_a_new_node(lab, released, built_iso, program):
    old, site = released
    key = Key(old.folder)
    state_key, state, sha256 = sealed_again(lab, key, Path(old.path("state.age")).read_text())
    text = profile.Profile(site.pages[kept.PAGE]).set("node.restore", {"url": site.url("/state"), "sha256": sha256})
    with_guests = text.text
    site.pages.update({kept.PAGE: text.remove("guests").text, "/state": state})
    iso = Iso(built_iso, lab.path("new.iso"), program, nesting=True)
    iso.profile_url(site.url(kept.PAGE), "--state-key", state_key)
    disks = [Disk("n0", **drill.NEW), Disk("n1", **drill.NEW), overlay(export_disk(old.folder), lab.folder)]

    machine = lab.start(old.spec(disks, "new-server", iso=iso.path))
    node = small.up_to_the_node(lab, machine, site, key, seconds=kept.RUN_SECONDS)
    assert checksums(node, IDENTITY) == Path(old.path("identity.txt")).read_text()
    bring_guest(node, with_guests)
    drill.check_mark(node)
    small.wait_healthy(node)

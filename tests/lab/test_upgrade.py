# SPDX-License-Identifier: GPL-3.0-or-later
"""A node installed by a release's ISO keeps its identity and its guest's data in this version: upgraded in place,
restored from its exports on a new server, and restored from its backup. Each release has one cached node."""

import contextlib
import json
import os
import re
import shutil
import socket
import subprocess
from pathlib import Path
from urllib.parse import urlsplit

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.inputs import profile
from richtfest_lab.inputs.iso import Iso
from richtfest_lab.inputs.keys import Key
from richtfest_lab.network import httpd, rest_server
from richtfest_lab.nodes import drill, kept, small
from richtfest_lab.nodes.drill import GUEST
from richtfest_lab.nodes.reports import is_news
from richtfest_lab.vm.disks import GB, Disk, overlay
from richtfest_lab.vm.machine import free_port
from tests.compat import shape

from test_swap import STICK, bring_guest, sealed_again

pytestmark = pytest.mark.long

TOP = Path(__file__).resolve().parents[2]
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


def release_node(cached_node, release, furnish, more=""):
    """(the cached node of that release, its web server). `more` is added to its profile."""
    source = [str(TOP / "build/releases" / release / "build" / name) for name in ("richtfest.iso", "richtfest")]
    if not all(map(os.path.exists, source)):
        pytest.skip(f"the ISO of release {release} is not at {source[0]} (make earlier-releases)")

    def text(key, report):
        shipped = TOP / "tests/compat/releases" / release / "profiles/directory.yaml"
        return drill.profile_text(shipped, key, report) + more

    return cached_node(f"release-{release}", text, drill.SIZE, drill.MEMORY, furnish, source, slow_clock=True)


@pytest.fixture
def released(cached_node):
    return release_node(cached_node, "f919ad0", fill_and_export)


def start_with_new_iso(lab, old, site, built_iso, program):
    iso = Iso(built_iso, lab.path("new.iso"), program).profile_url(site.url(kept.PAGE))
    node = old.start(lab, site, old.spec(old.overlays(lab.folder), iso=iso.path))
    assert not site.reports.find(step="medium"), "the new ISO must boot the installed node, not the installer"
    return node


def upgrade(node, lab, site):
    node.sudo("richtfest root deploy /dev/sr0", timeout=kept.RUN_SECONDS)
    node.machine.eject()
    small.back_after(node, lab, site, lambda: node.sudo("systemctl reboot", check=False), kept.RUN_SECONDS)


def assert_upgrade_is_final(node):
    roots = json_of(node, "root list")
    assert (roots["running"], roots["before"], roots["on_trial"]) == (2, 1, False), roots
    assert node.ssh("systemctl --failed --no-legend").stdout == ""


def test_root_deploy_upgrades_the_node(lab, released, built_iso, program):
    old, site = released
    node = start_with_new_iso(lab, old, site, built_iso, program)
    own_files = f"{IDENTITY} {drill.PROFILE} /var/lib/richtfest/handover/admins/{node.user}.age"
    files, fields, old_program = checksums(node, own_files), json_fields(node), program_checksum(node)
    steps = last_run_steps(site)

    upgrade(node, lab, site)
    node.apply_again(kept.RUN_SECONDS)

    assert program_checksum(node) != old_program
    assert checksums(node, own_files) == files
    assert steps <= last_run_steps(site)
    assert [event for event in site.reports.find(state="failed") if not is_news(event)] == []
    drill.check_mark(node)
    assert SNAPSHOT in node.sudo(f"richtfest guest snapshot --list {GUEST}").stdout
    assert shape.missing(fields, json_fields(node)) == []
    assert_upgrade_is_final(node)


def test_exports_are_imported_on_a_new_node(lab, released, built_iso, program):
    old, site = released
    key = Key(old.folder)
    state_key, state, sha256 = sealed_again(lab, key, Path(old.path("state.age")).read_text())
    text = profile.Profile(site.pages[kept.PAGE]).set("node.restore", {"url": site.url("/state"), "sha256": sha256})
    with_guests = text.text
    site.pages.update({kept.PAGE: text.remove("guests").text, "/state": state})
    iso = Iso(built_iso, lab.path("new.iso"), program)
    iso.profile_url(site.url(kept.PAGE), "--state-key", state_key)
    disks = [Disk("n0", **drill.NEW), Disk("n1", **drill.NEW), overlay(export_disk(old.folder), lab.folder)]

    machine = lab.start(old.spec(disks, "new-server", iso=iso.path))
    node = small.up_to_the_node(lab, machine, site, key, seconds=kept.RUN_SECONDS)
    assert checksums(node, IDENTITY) == Path(old.path("identity.txt")).read_text()
    bring_guest(node, with_guests)
    drill.check_mark(node)
    small.wait_healthy(node)


@contextlib.contextmanager
def backup_server(folder, port):
    """On this host, so that the emulated node spends no time on it."""
    Path(folder).mkdir(exist_ok=True)
    Path(folder, ".htpasswd").write_text(rest_server.HTPASSWD)

    def listens():
        assert server.poll() is None, "the REST server has ended"
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    with subprocess.Popen([rest_server.program(), *rest_server.arguments(str(folder), port)]) as server:
        try:
            wait_for(listens, "the REST server")
            yield
        finally:
            server.kill()


def pause_scheduled_backups(node):
    """Until the next boot. Their reports would be mistaken for those of the run that the test waits for."""
    node.sudo("systemctl stop richtfest-backup.timer richtfest-backup.service", timeout=600)


def fill_and_back_up(node, port):
    """Runs once, on the freshly installed release. The repository is cached beside the node's disks."""
    folder = Path(node.key.path).parent
    pause_scheduled_backups(node)
    drill.put_mark(node)
    with backup_server(folder / "restic", port):
        node.sudo("richtfest backup login", input=rest_server.CREDENTIALS, timeout=600)
        node.sudo("richtfest state export", timeout=600)  # or `status` would miss it
        node.sudo("richtfest backup run", timeout=kept.RUN_SECONDS)
        node.sudo("richtfest backup check", timeout=kept.RUN_SECONDS)  # or it would be due in every test
        before = {"snapshot": json_of(node, f"backup list {GUEST}")[-1]["id"],
                  "mark": drill.in_guest(node, f"cat {drill.MARK}.sum"),
                  "fields": {path: sorted(values) for path, values in json_fields(node).items()}}
    (folder / "before.json").write_text(json.dumps(before))


@pytest.fixture
def backed_up(lab, cached_node):
    """The cached node of cb1405d8 and its web server, while a copy of its repository is served."""
    rest_server.program()  # fails now rather than after the installation
    port = free_port()
    url = f"rest:http://{httpd.GUEST_SEES}:{port}/customer"
    section = f'backup: {{repository: "{url}", prune: elsewhere, test: never}}\n'
    old, site = release_node(cached_node, "cb1405d8", lambda node: fill_and_back_up(node, port), section)
    repository = profile.Profile(site.pages[kept.PAGE]).get("backup.repository").removeprefix("rest:")
    shutil.copytree(old.path("restic"), lab.path("restic"), copy_function=os.link)  # restic never changes a file
    with backup_server(lab.path("restic"), urlsplit(repository).port):
        yield old, site


def admin_reaches_libvirt(node):
    """Without a password, and with the right to change things."""
    return node.ssh("virsh -c qemu:///system list", check=False).returncode == 0


def test_an_upgraded_node_has_the_security_fixes_and_restores_an_old_backup(lab, backed_up, built_iso, program):
    old, site = backed_up
    before = json.loads(Path(old.path("before.json")).read_text())
    node = start_with_new_iso(lab, old, site, built_iso, program)
    pause_scheduled_backups(node)
    identity, old_program = checksums(node, IDENTITY), program_checksum(node)
    assert admin_reaches_libvirt(node)

    upgrade(node, lab, site)
    assert program_checksum(node) != old_program and checksums(node, IDENTITY) == identity
    drill.check_mark(node)

    drill.in_guest(node, f"rm {drill.MARK} {drill.MARK}.sum && sync")
    node.sudo(f"virsh -c qemu:///system destroy {GUEST}")
    node.sudo(f"richtfest backup restore {GUEST} --at {before['snapshot']}", timeout=kept.RUN_SECONDS)
    node.apply_again(kept.RUN_SECONDS)
    assert drill.in_guest(node, f"cat {drill.MARK}.sum") == before["mark"]
    drill.check_mark(node)

    assert "libvirt" not in node.ssh("id -nG").stdout.split()
    assert not admin_reaches_libvirt(node)
    assert re.search(r"(?m)^LoginTo *= *false$", node.sudo("cat /etc/cockpit/cockpit.conf").stdout)
    assert shape.missing(before["fields"], json_fields(node)) == []
    assert_upgrade_is_final(node)

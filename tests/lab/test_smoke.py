# SPDX-License-Identifier: GPL-3.0-or-later
"""Whole machines from one ISO: from blank disks to a mirrored node with a running guest.

Without KVM, Debian boots as a nested guest only with a slowed clock, which takes long. `make test`
therefore nests a boot sector, and boots Debian's image on its own. `make machine` proves both together.
"""

import dataclasses
import hashlib
import json
import pathlib
import subprocess

import pytest
from richtfest_lab import host
from richtfest_lab.benches.container import wait_for
from richtfest_lab.guests import counter, recipe_lab
from richtfest_lab.inputs import profile
from richtfest_lab.inputs.iso import Iso, extract
from richtfest_lab.network.httpd import Server
from richtfest_lab.nodes import drill, kept, small
from richtfest_lab.nodes.reports import Reports
from richtfest_lab.suite import ROOT
from richtfest_lab.vm.machine import free_port
from test_full_uefi import check_disks, check_logins, check_secrets

POOL = "/var/lib/libvirt/images"
# The first run waits five minutes before it removes a third-party image's seed, and `make test` loads both cores.
FIRST_RUN_SECONDS = 1500
# Arguments: an AppArmor profile, then files. Prints for each file whether the profile may read it.
READ_AS_PROFILE = """
import os, sys
os.write(os.open("/proc/self/attr/apparmor/current", os.O_WRONLY), b"changeprofile " + sys.argv[1].encode())
for path in sys.argv[2:]:
    try:
        os.open(path, os.O_RDONLY)
        print("allowed")
    except PermissionError:
        print("denied")
"""


@pytest.fixture
def site(lab):
    """Independent of `url_iso`, whose file the other lab tests use at the same time."""
    with Server(free_port(), reports=Reports(lab.path("events.jsonl"))) as server:
        yield server


@pytest.fixture
def install(lab, built_iso, program, site, key, shipped_profile):
    """Returns a function that installs a node with the given `guests` section, and waits for its first run."""

    def installed(guests, slow_clock=False):
        text = profile.for_lab(shipped_profile, key, site.url("/report")).remove("guests")
        profile.shrink(text, cores=host.nesting_cores(), memory=drill.MEMORY)
        site.pages[kept.PAGE] = f"{text.text.rstrip()}\n{guests}"
        iso = Iso(built_iso, lab.path("node.iso"), program).profile_url(site.url(kept.PAGE))
        spec = dataclasses.replace(small.spec(iso.path), cores=host.nesting_cores(), memory=drill.MEMORY,
                                   slow_clock=slow_clock)
        node = small.up_to_the_node(lab, lab.start(spec), site, key, seconds=FIRST_RUN_SECONDS)
        node.share_connection()
        return node

    return installed


def publish_boot_sector(lab, site):
    """Serves the counter's disk image, and returns a `guests` section that uses it. The guest writes once a second."""
    image = counter.boot_sector(pathlib.Path(lab.folder), ticks=18).ljust(1 << 20, b"\0")
    site.pages["/counter.raw"] = image
    settings = (f"url: '{site.url('/counter.raw')}', sha256: '{hashlib.sha256(image).hexdigest()}', format: raw, "
                "health: running")
    return (f"guests:\n  - {{name: {drill.GUEST}, recipe: image, cores: 1, memory: 128 MiB, disk: 1 GiB, "
            f"settings: {{{settings}}}}}\n")


def check_node(node, site):
    check_disks(node)
    check_logins(node)
    check_secrets(node, site.reports, node.machine.console, [node.password])


def check_status(node):
    status = node.status()
    assert status["healthy"], status
    assert [(guest["name"], guest["healthy"]) for guest in status["guests"]["guests"]] == [(drill.GUEST, True)]


def check_guest_executes(node, lab):
    """The guest prints a line after each write to its disk, and halts at the first I/O error."""
    console = pathlib.Path(lab.path("guest-console.log"))

    def writes():
        console.write_text(node.sudo(f"cat /var/log/libvirt/qemu/{drill.GUEST}-console.log").stdout)
        return counter.acknowledged(console)

    seen = len(writes())
    wait_for(lambda: len(writes()) >= seen + 2, "two more writes of the guest", node.patience(180), pause=2)
    acknowledged = counter.acknowledged(console)
    assert acknowledged == [(1, number + 1) for number in range(len(acknowledged))]


def check_guest_is_confined(node):
    """Its QEMU uses KVM, and runs unprivileged, under seccomp and under an AppArmor profile of its own."""
    process = "/proc/" + node.sudo(f"cat /run/libvirt/qemu/{drill.GUEST}.pid").stdout.strip()
    assert "anon_inode:kvm-vcpu:0" in node.sudo(f"ls -l {process}/fd").stdout
    status = dict(line.split(":", 1) for line in node.ssh(f"cat {process}/status").stdout.splitlines())
    assert "0" not in status["Uid"].split() and status["Seccomp"].strip() == "2", status
    label = "libvirt-" + node.sudo(f"virsh domuuid {drill.GUEST}").stdout.strip()
    assert node.sudo(f"cat {process}/attr/apparmor/current").stdout.strip() == f"{label} (enforce)"
    kernel_log = node.sudo("journalctl --dmesg --output=cat").stdout.splitlines()
    assert [line for line in kernel_log if 'apparmor="DENIED"' in line] == []
    own, other = f"{POOL}/{drill.GUEST}.qcow2", f"{POOL}/neighbour.qcow2"
    node.sudo(f"touch {other}")
    assert node.sudo(f"python3 - {label} {own} {other}", input=READ_AS_PROFILE).stdout.split() == ["allowed", "denied"]


def check_start_hook(node):
    """Containers have no AppArmor, which could keep libvirt from running the hook's program."""
    record = "/var/lib/richtfest/operations/probe.json"
    domain = ("<domain type='qemu'><name>probe</name><memory>16384</memory><os><type>hvm</type></os>"
              "<metadata><r:guest xmlns:r='urn:richtfest:guest:1'/></metadata></domain>")
    node.sudo(f"install -D /dev/null {record}")
    done = node.sudo("sh -c 'cat >/run/probe.xml; virsh create /run/probe.xml'", input=domain, check=False)
    assert "richtfest guest abandon probe" in done.stderr


@pytest.mark.core
def test_from_blank_disks_to_a_running_guest(lab, site, install):
    node = install(publish_boot_sector(lab, site))
    check_node(node, site)
    check_status(node)
    check_guest_executes(node, lab)
    check_guest_is_confined(node)
    check_start_hook(node)


@pytest.mark.core
def test_the_debian_image_of_the_iso_boots_to_healthy(lab, built_iso, program, key):
    """The image gets the seed that a node would write, and must pass its recipe's probes."""
    image = extract(built_iso, "/guests/debian.qcow2", lab.folder)
    info = json.loads(subprocess.check_output([host.need("qemu-img", "qemu-utils"), "info", "--output=json", image]))
    extract(built_iso, f"/guests/{info['backing-filename']}", lab.folder)
    text, name = recipe_lab.profile_text(f"{ROOT}/profiles/musterkunde.yaml", "debian", key)
    with recipe_lab.RecipeLab(lab.folder, program, f"{ROOT}/postinstall/recipes", lab.folder, text, print) as guests:
        guest = guests.up(name)
        assert guest.run("/usr/bin/uname", "-n").out.strip().partition(".")[0] == name


@pytest.mark.long
def test_from_blank_disks_to_a_healthy_guest(site, install):
    node = install(drill.GUESTS, slow_clock=True)
    check_node(node, site)
    assert drill.in_guest(node, "uname -n").strip().partition(".")[0] == drill.GUEST
    check_status(node)
    check_guest_is_confined(node)
    check_start_hook(node)

# SPDX-License-Identifier: GPL-3.0-or-later
"""What a native guest cannot prove: its own kernel, snapshots of its memory, and the agent's serial port."""

import contextlib

from rehearsal_office import TEXT, disabled_in_domain
from richtfest_lab.inputs.staff import LARGE_IMPORT, LARGE_IMPORT_USERS
from richtfest_lab.native.bench import set_native


def restart(node, guest, native):
    node.succeed("guest", "shutdown", guest)
    set_native(node, guest, native)
    node.succeed("apply", "--node")
    assert node.in_guest(guest, "systemd-detect-virt").stdout.strip() == ("systemd-nspawn" if native else "qemu")


@contextlib.contextmanager
def emulated(node, guest):
    """The same disk boots through GRUB and the guest's kernel."""
    try:
        restart(node, guest, native=False)
        yield
    finally:
        restart(node, guest, native=True)


def send_a_large_request(node):
    node.path("/run/many.csv").write_text(LARGE_IMPORT)
    assert len(node.json("user", "import", "--dry-run", "/run/many.csv")["created"]) == LARGE_IMPORT_USERS


def roll_back_the_controller(node, laptop):
    """It reuses no SID and enables nobody."""
    def new_sid(name):
        node.in_guest("dc1", "samba-tool", "user", "add", name, "--random-password")
        return node.in_guest("dc1", "samba-tool", "user", "show", name, "--attributes=objectSid").stdout.split()[-1]

    def in_memory():
        return node.in_guest("dc1", "cat", "/run/moment").stdout.strip()

    node.in_guest("dc1", "sh", "-c", "echo earlier >/run/moment")
    node.succeed("guest", "snapshot", "dc1", "before")
    node.in_guest("dc1", "sh", "-c", "echo later >/run/moment")
    forgotten = new_sid("clara")
    node.succeed("user", "disable", "anna")
    node.succeed("guest", "rollback", "dc1", "before")
    assert in_memory() == "earlier" and new_sid("dieter") != forgotten and forgotten.startswith("S-1-5-21-")
    desktop = node.guest("ts1")["address"], 3389
    assert disabled_in_domain(node, "anna") and not laptop.reaches(*desktop, seconds=3)
    node.succeed("user", "enable", "anna")
    assert not disabled_in_domain(node, "anna") and laptop.reaches(*desktop, seconds=60)


def use_the_kernels_mounts(node, office, folder):
    (folder / "kernel.txt").write_text(TEXT)
    with office.desktop(folder) as drive:
        home = f"{office.drives('anna')}/Home"
        assert office.as_anna("findmnt", "--noheadings", "--output=FSTYPE", home).stdout.strip() == "cifs"
        assert office.as_anna("cp", f"{drive}/kernel.txt", home).returncode == 0
        assert "denied" in office.as_user("bernd", "ls", node.in_guest("ts1", "realpath", home).stdout.strip()).stdout
    assert node.in_guest("files", "cat", "/srv/disk2/home/anna/kernel.txt").stdout == TEXT

# SPDX-License-Identifier: GPL-3.0-or-later
"""The plain Debian: what every guest begins with. Its power goes in the middle of its first boot, when what cloud-init has written is on
the disk, and what it has yet to do is not; and it becomes the guest that it should be."""

import pytest

pytestmark = pytest.mark.long

# Description, host key and admins are written in this stage, and provisioning starts only after it.
WRITTEN = "Completed socket interaction for boot stage network"
# The kernel writes everything out, and may say when it has: else a quick machine is here before its disk has any trace of the first boot.
SYSRQ = {"8": "Loglevel set to 8", "s": "Emergency Sync complete"}
# The unit runs before journald, so its messages carry no unit name to filter by.
CLEANUP_LOG = ["/usr/bin/journalctl", "--boot", "--output=cat", "--grep=richtfest-begin-again", "--identifier=systemd"]


def test_a_first_boot_that_was_cut_off_is_begun_again(house):
    """Seen as a fault: description, host key and cloud-init's marks were there and empty, and no boot could mend it."""
    guest = house.guest("debian").start()
    try:
        guest.machine.console.wait_for(WRITTEN, 600, ())
        for letter, said in SYSRQ.items():
            guest.machine.qmp.monitor(f"sendkey alt-sysrq-{letter}")
            guest.machine.console.wait_for(said, 60, ())
        guest.machine.reset()
        house.wait_healthy(guest)
        for path in ("/etc/ssh/ssh_host_ed25519_key", "/etc/sudoers.d/90-cloud-init-users", "/var/lib/richtfest/done"):
            assert guest.run("/usr/bin/test", "-s", path).status == 0, path
        assert guest.run("/usr/bin/test", "-e", "/var/lib/richtfest/guest.json").status != 0
        assert [line.split()[0] for line in guest.run(*CLEANUP_LOG).out.splitlines()] == ["Starting", "Finished"]
    finally:
        house.down("debian")

# SPDX-License-Identifier: GPL-3.0-or-later
"""An encrypted machine of release f22f91fa, with a pool, users and backups, is upgraded, rolled back and upgraded
again. Each version changes data and users, and finds what the other has left. Then the first backup is restored."""

import pytest
import yaml
from test_upgrade import IDENTITY, TOP, backup_server, checksums, json_of, program_checksum

from richtfest_lab import host
from richtfest_lab.benches.container import wait_for
from richtfest_lab.inputs.iso import Iso
from richtfest_lab.network import httpd, rest_server
from richtfest_lab.nodes import kept, small
from richtfest_lab.nodes.node import SSH
from richtfest_lab.nodes.reports import Reports
from richtfest_lab.vm.disks import GB, Disk
from richtfest_lab.vm.machine import Spec, forwards, free_port

pytestmark = pytest.mark.long

RELEASE = TOP / "build/releases/f22f91fa/build"
POOLS = {"dc1": "/var/lib/libvirt/images", "box": "/var/lib/libvirt/pools/bulk"}
MARKS = "/var/lib/marks"
SHOWN = "--property=ExecMainCode,ExecMainStatus"  # the code is 1 once the program has exited


def profile_text(site, key, port):
    return yaml.safe_dump({
        "richtfest": 1,
        "node": {"id": "n1", "hostname": "n1.test.example", "reserve": {"memory": "1 GiB"},
                 "admins": [{"name": "jiku", "ssh_keys": [key.public]}]},
        "storage": {"level": "raid1", "disks": {"match": {"size": "100 GB"}}, "encryption": {"unlock": "tpm2"},
                    "pools": [{"name": "bulk", "kind": "xfs", "level": "raid1",
                               "disks": {"match": {"size": "20 GB"}}}]},
        "guests": [{"name": "dc1", "recipe": "active-directory", "cores": 1, "memory": "2 GB", "disk": "10 GB",
                    "settings": {"realm": "AD.TEST.EXAMPLE"}},
                   {"name": "box", "recipe": "debian", "cores": 1, "memory": "512 MB", "disk": "8 GB", "pool": "bulk"}],
        "backup": {"repository": f"rest:http://{httpd.GUEST_SEES}:{port}/customer", "prune": "elsewhere",
                   "test": "never"},
        "updates": {"automatic": False},
        "report": {"url": site.url("/report")}}, sort_keys=False)


def pause_backups(node):
    """Until the next boot. A job that has begun may finish, because an interrupted one makes the node unhealthy."""
    node.sudo("systemctl stop richtfest-backup.timer")
    wait_for(lambda: node.ssh("systemctl is-active richtfest-backup", check=False).stdout in ("inactive\n", "failed\n"),
             "the end of the scheduled backup jobs", kept.RUN_SECONDS, pause=5)


class Customer:
    """The node, and what its guests and its domain must contain."""

    def __init__(self, node):
        self.node = node
        self.marks = {guest: "" for guest in POOLS}
        self.disabled = {}
        self.identity = checksums(node, IDENTITY)

    def richtfest(self, command, **options):
        return self.node.sudo(f"richtfest {command}", timeout=kept.RUN_SECONDS, **options).stdout

    def in_guest(self, guest, script):
        code, output = self.node.guest_exec(guest, "/bin/sh", "-ec", script, timeout=600)
        assert code == 0, output
        return output

    def read_marks(self, guest):
        return self.in_guest(guest, f"sha256sum {MARKS}/*")

    def work(self, name):
        """Writes a file of this name in each guest, and adds a user."""
        for guest in POOLS:
            self.in_guest(guest, f"mkdir -p {MARKS}; dd if=/dev/urandom of={MARKS}/{name} bs=1M count=8 conv=fsync")
            self.marks[guest] = self.read_marks(guest)
        self.richtfest(f"user add {name} --given {name} --surname Test")
        self.disabled[name] = False

    def disable(self, name):
        self.richtfest(f"user disable {name}")
        self.disabled[name] = True

    def back_up(self):
        """Returns each guest's newest backup."""
        self.richtfest("backup run")
        return {guest: json_of(self.node, f"backup list {guest}")[-1]["id"] for guest in POOLS}

    def reboot(self, root):
        """Until the new boot's run has succeeded, and the boot environment is confirmed."""
        def last_run():
            shown = self.node.ssh(f"cat /proc/sys/kernel/random/boot_id; systemctl show {SHOWN} richtfest-apply",
                                  check=False).stdout
            return boot not in shown and "ExecMainCode=1" in shown and shown

        boot = self.node.boot_id()
        self.richtfest("reboot", check=False)
        assert "ExecMainStatus=0" in wait_for(last_run, "the run after the reboot", kept.RUN_SECONDS, pause=10)
        pause_backups(self.node)
        wait_for(lambda: not json_of(self.node, "root list")["on_trial"], "the confirmation", kept.RUN_SECONDS, 5)
        assert json_of(self.node, "root list")["running"] == root

    def check(self):
        assert {guest: self.read_marks(guest) for guest in POOLS} == self.marks
        users = {user["name"]: user["disabled"] for user in json_of(self.node, "user list")["users"]}
        assert users.items() >= self.disabled.items()
        assert checksums(self.node, IDENTITY) == self.identity
        for guest, pool in POOLS.items():
            assert pool in self.node.sudo(f"virsh domblklist {guest}").stdout
            assert "crypt" in self.node.sudo(f"sh -c 'lsblk -snro TYPE $(findmnt -nvo SOURCE {pool})'").stdout
        small.wait_healthy(self.node)
        assert self.node.ssh("systemctl --failed --no-legend").stdout == ""


@pytest.fixture
def customer(lab, built_iso, key, tpm):
    """Installed by the release. The new ISO is in its /var/tmp."""
    if not (RELEASE / "richtfest.iso").exists():
        pytest.skip(f"the ISO of release f22f91fa is not in {RELEASE} (make earlier-releases)")
    port = free_port()
    with httpd.Server(free_port(), reports=Reports(lab.path("events.jsonl"))) as site, \
            backup_server(lab.path("restic"), port):
        site.pages[kept.PAGE] = profile_text(site, key, port)
        iso = Iso(RELEASE / "richtfest.iso", lab.path("release.iso"), RELEASE / "richtfest")
        disks = [Disk(f"d{place}", size * GB, detect_zeroes=True) for place, size in enumerate((100, 100, 20, 20))]
        machine = lab.start(Spec(name="node", cores=host.nesting_cores(), memory=5120, disks=disks,
                                 iso=iso.profile_url(site.url(kept.PAGE)).path, forwards=forwards(SSH),
                                 slow_clock=True, extra=tpm.arguments()))
        node = small.up_to_the_node(lab, machine, site, key, seconds=kept.RUN_SECONDS)
        node.share_connection()
        pause_backups(node)
        node.sudo("systemctl reset-failed richtfest-backup.service", check=False)  # it may have run without a login
        node.sudo("richtfest backup login", input=rest_server.CREDENTIALS, timeout=600)
        node.sudo("richtfest state export", timeout=600)
        key.scp(machine.port(SSH), built_iso, "/var/tmp/richtfest.iso", timeout=kept.RUN_SECONDS)
        yield Customer(node)


def test_upgrade_rollback_upgrade_and_restore(customer):
    node = customer.node
    customer.work("anna")
    backups, backed_up = customer.back_up(), dict(customer.marks)
    customer.check()
    released = program_checksum(node)

    customer.richtfest("root deploy /var/tmp/richtfest.iso")
    customer.reboot(root=2)
    upgraded = program_checksum(node)
    assert upgraded != released
    customer.check()
    customer.work("bernd")
    customer.disable("anna")
    customer.back_up()

    customer.richtfest("root rollback 1")
    customer.reboot(root=1)
    assert program_checksum(node) == released
    customer.check()
    customer.work("clara")
    customer.back_up()

    customer.richtfest("root deploy /var/tmp/richtfest.iso")
    customer.reboot(root=json_of(node, "root list")["default"])
    assert program_checksum(node) == upgraded
    customer.check()

    for guest, backup in backups.items():
        customer.richtfest(f"guest shutdown {guest}")
        customer.richtfest(f"backup restore {guest} --at {backup}")
    node.apply_again(kept.RUN_SECONDS)
    customer.marks = backed_up  # the users are as they were: the node repeats their changes in a restored controller
    customer.check()

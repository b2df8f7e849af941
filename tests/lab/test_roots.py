# SPDX-License-Identifier: GPL-3.0-or-later
"""A node's roots, by BIOS and by UEFI: apt's snapshots and the way back, a root deployed beside the running one with the ISO still in the drive,
and two that are broken: one that does not start at all, one that starts and is not healthy. The node comes back by itself each time. A disk that was out
when the root was switched does not switch it back."""

import json
import re
import time

import pytest

from richtfest_lab.errors import LabError
from richtfest_lab.nodes import small

from test_degraded_boot import installed_level

pytestmark = pytest.mark.long

TOP = "/run/lab-top"
BOOT_SECONDS = 600  # an emulated machine's boot, with the run that follows
PANIC_SECONDS = 5  # until a broken root's kernel restarts; a node has 60, so that a person can read why
UNHEALTHY_SECONDS = 90  # until a root without SSH is given up; a node waits for 15 minutes
TRIES = 3
PACKAGES = 4  # one snapshot more than are kept


@pytest.fixture
def installed(lab, built_iso, program, shipped_profile):
    """A small node, installed once for all tests."""
    with installed_level("raid1x2", lab, built_iso, program, shipped_profile) as kept:
        yield kept
        lab.stop()  # before the next test has its port


@pytest.fixture
def site(lab, installed):
    """That node's."""
    with installed.site(lab) as server:
        yield server


def start(lab, site, installed, firmware):
    """That node on disks of its own. The ISO is in the drive, and its GRUB boots the node."""
    return installed.start(lab, site, installed.spec(installed.overlays(lab.folder), firmware=firmware, iso=installed.iso))


def roots(node):
    """`richtfest root list --json`, and the roots by their numbers."""
    listed = json.loads(node.sudo("richtfest root list --json").stdout)
    return listed, {root["number"]: root for root in listed["roots"]}


def try_roots(node):
    """The same while the node may be going down or coming up: None then."""
    try:
        return roots(node)[0]
    except (LabError, ValueError):
        return None


def boot_until(node, settled, timeout):
    """Restarts the node, however often it then does so itself, until `settled` says yes to its list."""
    before = node.boot_id()
    node.sudo("systemctl reboot", check=False)
    deadline = time.monotonic() + timeout
    while time.monotonic() < deadline:
        time.sleep(5)
        try:
            if node.ssh("cat /proc/sys/kernel/random/boot_id", check=False, timeout=45).stdout.strip() in ("", before):
                continue
        except LabError:
            continue
        listed = try_roots(node)
        if listed and settled(listed):
            return roots(node)
    raise LabError(f"not in {timeout} s\n{node.machine.console.tail(60)}")


def runs_well(number):
    """That root runs, and nothing is on trial."""
    return lambda listed: listed["running"] == listed["default"] == number and not listed["on_trial"]


def identity(node):
    """What no other root may change."""
    files = "/var/lib/richtfest/ssh/ssh_host_ed25519_key.pub /etc/machine-id /etc/hostname /var/lib/richtfest/profile.yaml"
    return node.sudo(f"sha256sum {files}").stdout + node.sudo(f"getent shadow {node.user}").stdout.split(":")[1]


def package(node, name):
    """apt installs a package that was made there: no archive is needed."""
    script = (f"set -e; d=$(mktemp -d); mkdir -p $d/p/DEBIAN $d/p/usr/share/{name}; touch $d/p/usr/share/{name}/mark\n"
              f"printf 'Package: {name}\\nVersion: 1\\nArchitecture: all\\nMaintainer: lab <lab@lab.example>\\nDescription: lab\\n' "
              ">$d/p/DEBIAN/control\n"
              f"dpkg-deb --build $d/p $d/{name}.deb >/dev/null; chmod 755 $d; apt-get -q -y install $d/{name}.deb\n")
    return node.sudo("sh", input=script, timeout=300)


def check_apt_takes_snapshots(node):
    """One before each run, and the newest three stay; returns the newest one, which lacks only the last package."""
    for number in range(1, PACKAGES + 1):
        said = package(node, f"lab-{number}")
        assert re.search(r"boot environment \d+ is a snapshot of boot environment 1", said.stdout), said.stdout + said.stderr
    listed, by_number = roots(node)
    assert listed["running"] == listed["default"] == 1
    taken = sorted(number for number, root in by_number.items() if root["how"] == "snapshot")
    assert len(taken) == 3 and all(by_number[number]["of"] == 1 and by_number[number]["good"] for number in taken), by_number
    return taken[-1]


def check_apt_goes_on_without_one(node):
    """A snapshot that can't be taken is said, and the package is there."""
    node.sudo("mv /usr/bin/btrfs /usr/bin/btrfs.away")
    said = package(node, "lab")
    node.sudo("mv /usr/bin/btrfs.away /usr/bin/btrfs")
    assert "cannot snapshot the boot environment" in said.stdout + said.stderr
    node.ssh("test -e /usr/share/lab/mark")


def check_rollback(node, newest):
    """Back to before the last package; the profile and the identity are no part of it."""
    before = identity(node)
    assert f"boot environment {newest} boots next, with boot counting" in node.sudo("richtfest root rollback").stdout
    assert "with boot counting" in node.sudo("richtfest status", check=False).stdout
    node.sudo("touch /etc/libvirt/qemu/after-the-snapshot")
    listed, by_number = boot_until(node, runs_well(newest), BOOT_SECONDS)
    node.sudo("rm /etc/libvirt/qemu/after-the-snapshot")  # libvirt's state follows the switch
    assert listed["before"] == 1 and by_number[newest]["good"], listed
    assert node.ssh("ls -d /usr/share/lab-*").stdout.split() == [f"/usr/share/lab-{number}" for number in range(1, PACKAGES)]
    assert re.search(rf"subvol=/?roots/{newest}\b", node.ssh("findmnt -no OPTIONS /").stdout)
    assert identity(node) == before
    small.wait_healthy(node)


def deploy(node, medium, *more):
    """From a drive or an ISO; returns the number of the root that is booted next."""
    done = node.sudo(f"richtfest root deploy {medium} {' '.join(more)}", timeout=1200)
    return int(re.search(r"boot environment (\d+) boots next, with boot counting", done.stdout).group(1))


def check_same_medium(node, running):
    """The first root is of this very ISO: it is switched to, and nothing is unpacked. What was not booted yet can be taken back."""
    numbers = set(roots(node)[1])
    assert deploy(node, "/dev/sr0") == 1
    assert set(roots(node)[1]) == numbers
    assert f"boot environment {running} is now the default" in node.sudo(f"richtfest root rollback {running}").stdout
    listed, _ = roots(node)
    assert listed["default"] == running and not listed["on_trial"], listed


def check_deploy(node, running):
    """A new root, with everything that makes this node, and without what was installed by hand."""
    before = identity(node)
    number = deploy(node, "/dev/sr0", "--again")
    assert roots(node)[0]["running"] == running
    listed, by_number = boot_until(node, runs_well(number), BOOT_SECONDS)
    assert by_number[number]["how"] == "deployed" and listed["before"] == running, listed
    assert identity(node) == before
    assert node.ssh("ls -d /usr/share/lab-*", check=False).stdout == ""
    small.wait_healthy(node)
    node.sudo("richtfest verify-boot")


def in_root(node, number, script):
    """Does something to a root that does not run."""
    node.sudo("sh", input=f"set -e; mkdir -p {TOP}; mount -o subvolid=5 /dev/md/system {TOP}; cd {TOP}/roots/{number}\n{script}\n"
                          f"cd /; btrfs filesystem sync {TOP}; umount {TOP}\n")


def keep_medium(node):
    """The ISO as a file on the node, and the drive empty: from here on the disks' own loaders boot it."""
    path = "/var/lib/libvirt/images/lab.iso"
    node.sudo(f"dd if=/dev/sr0 of={path} bs=4M status=none", timeout=600)
    node.machine.eject()
    node.machine.spec.iso = None
    return path


def check_given_up(node, site, number, running, timeout):
    """The node came back by itself, says why, and reports it."""

    def told():
        return [event for event in site.reports.find("", "failed") if f"boot environment {number} did not" in event.get("message", "")]

    before = len(told())
    listed, by_number = boot_until(node, runs_well(running), timeout)
    assert by_number[number]["failed"] and not by_number[number]["good"], by_number
    failed = site.reports.wait(lambda: told()[before:], 120, "the report of the fall back", allow_failed=True)
    assert failed[0]["code"] == 3
    site.reports.forgive()
    assert f"Boot environment {number} did not boot or did not become healthy" in small.wait_healthy(node)


def try_again(node, number, script):
    """The root that was given up, broken in another way, gets another trial."""
    in_root(node, number, script)
    assert f"boot environment {number} boots next, with boot counting" in node.sudo(f"richtfest root rollback {number}").stdout


def check_broken_roots(node, site, medium, running):
    """One without an init (three boots, a panic each); one without a kernel (GRUB itself goes on); one without SSH (the timer)."""
    number = deploy(node, medium, "--again")
    in_root(node, number, f"mv usr/lib/systemd/systemd usr/lib/systemd/away; sed -i 's/ panic=60 / panic={PANIC_SECONDS} /' boot/grub/grub.cfg\n"
                          f"grep -q ' panic={PANIC_SECONDS} ' boot/grub/grub.cfg")
    check_given_up(node, site, number, running, (TRIES + 1) * (BOOT_SECONDS // 2 + PANIC_SECONDS))
    try_again(node, number, "mv usr/lib/systemd/away usr/lib/systemd/systemd; mkdir boot/away; mv boot/vmlinuz-* boot/away\n"
                            "for kernel in boot/away/*; do echo no kernel >boot/${kernel##*/}; done")
    check_given_up(node, site, number, running, BOOT_SECONDS)
    try_again(node, number, "mv boot/away/* boot; ln -sf /dev/null etc/systemd/system/ssh.service; ln -sf /dev/null etc/systemd/system/ssh.socket\n"
                            "mkdir -p etc/systemd/system/richtfest-trial.timer.d\n"
                            f"printf '[Timer]\\nOnBootSec=\\nOnBootSec={UNHEALTHY_SECONDS}s\\n' "
                            ">etc/systemd/system/richtfest-trial.timer.d/lab.conf")
    check_given_up(node, site, number, running, (TRIES + 1) * BOOT_SECONDS)


def check_prune(node, running):
    """What is needed stays."""
    refused = node.sudo(f"richtfest root prune {running}", check=False)
    assert refused.returncode == 2 and f"cannot remove boot environment {running}: it is running" in refused.stderr
    node.sudo("richtfest root prune", timeout=600)
    listed, by_number = roots(node)
    assert set(by_number) == {running} and listed["default"] == running, listed


@pytest.mark.parametrize("firmware", ["uefi", "bios"])
def test_roots_come_and_go(lab, site, installed, firmware):
    """With the ISO in the drive all the time: its GRUB reads the same choice, and counts on the disks' ESPs."""
    node = start(lab, site, installed, firmware)
    newest = check_apt_takes_snapshots(node)
    check_rollback(node, newest)
    check_same_medium(node, newest)
    check_deploy(node, newest)


@pytest.mark.parametrize("firmware", ["uefi", "bios"])
def test_a_broken_root_is_given_up(lab, site, installed, firmware):
    node = start(lab, site, installed, firmware)
    check_apt_goes_on_without_one(node)
    medium = keep_medium(node)
    check_broken_roots(node, site, medium, 1)
    check_prune(node, 1)


def wait_in_step(node):
    """Until both arrays have both members."""
    deadline = time.monotonic() + BOOT_SECONDS
    while any(state != "UU" for _, _, state in node.arrays().values()):
        assert time.monotonic() < deadline, node.ssh("cat /proc/mdstat").stdout
        time.sleep(5)


@pytest.mark.parametrize("firmware", ["uefi", "bios"])
def test_a_disk_that_was_out_does_not_choose(lab, site, installed, firmware):
    """GRUB reads the mirror's first member, which knows nothing of the root that was switched to without it."""
    node = start(lab, site, installed, firmware)
    node.machine.eject()
    node.machine.spec.iso = None
    first = node.machine.disk("d0")
    small.lose_first_disk(node, lab, site)
    node.sudo("richtfest root snapshot")
    number = max(roots(node)[1])
    node.sudo(f"richtfest root rollback {number}")
    boot_until(node, runs_well(number), BOOT_SECONDS)
    node.machine.power_cut()
    node.machine.spec.disks.insert(0, first)
    node.machine.start()
    node.wait_ssh(BOOT_SECONDS)
    listed, _ = roots(node)
    assert "richtfest.chosen=1" in node.ssh("cat /proc/cmdline").stdout
    assert listed["running"] == listed["default"] == number, listed
    assert "GRUB booted from an out-of-date disk" in node.sudo("richtfest status", check=False).stdout
    node.sudo("richtfest apply --node", timeout=BOOT_SECONDS)
    wait_in_step(node)
    boot_until(node, runs_well(number), BOOT_SECONDS)
    small.wait_healthy(node)

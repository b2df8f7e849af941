# SPDX-License-Identifier: GPL-3.0-or-later
"""The bench for native guests: it behaves like a VM, and leaves the host alone. The host's disk here is a loop device
of the test. The tests run in order."""

import json
import os
import pathlib
import signal
import subprocess

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.guests.container import output
from richtfest_lab.native.bench import add_images, run_natively
from richtfest_lab.nodes.container_node import STATE, running_node
from richtfest_lab.nodes.first_boot import abandon_first_boot
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.core
GUEST = "guests: [{name: box, recipe: debian, cores: 2, memory: 512 MiB, disk: 9 GB, data_disks: [{size: 64 MiB}]}]\n"
DATA = "/dev/disk/by-id/virtio-disk2"
INSTALLED = "/usr/local/lib/bench/richtfest_lab/native"
CAPABILITIES = {"net_admin": 12, "sys_module": 16, "sys_rawio": 17, "sys_time": 25}


@pytest.fixture(scope="module")
def host_disk(tmp_path_factory):
    """(device, mount point)"""
    folder = tmp_path_factory.mktemp("host")
    (folder / "mounted").mkdir()
    output("mkfs.ext4", "-q", str(folder / "image"), "16M")
    output("mount", "-o", "loop", str(folder / "image"), str(folder / "mounted"))
    yield output("findmnt", "--noheadings", "--output=SOURCE", str(folder / "mounted")).strip(), folder / "mounted"
    output("umount", "--lazy", str(folder / "mounted"))


@pytest.fixture(scope="module")
def node(program, host_disk):
    def prepare(node):
        run_natively(node, ["box", "late"])
        add_images(node, program, ["debian"])
        node.options.append(f"--bind={host_disk[1]}:/mnt")

    for node in running_node(os.path.join(LOGS, "native"), program, prepare):
        node.apply(GUEST)
        shell(node, f"mkfs.ext4 -q {DATA}; mkdir /srv/data; echo '{DATA} /srv/data ext4' >>/etc/fstab; mount /srv/data")
        yield node


def shell(node, script, check=True):
    return node.in_guest("box", "sh", "-ec", script, check=check).stdout.strip()


def wait_booted(node):
    wait_for(lambda: "Time:" in node.virsh("domtime", "box", check=False), "the agent", 120)
    assert shell(node, "systemctl is-system-running --wait || systemctl --failed") == "running"


def boot_id(node):
    return shell(node, "cat /proc/sys/kernel/random/boot_id")


def freeze(node):
    return json.loads(node.virsh("qemu-agent-command", "box", '{"execute": "guest-fsfreeze-freeze"}'))["return"]


def loop_devices(node):
    """Those of the guest, each with the sequence number of this use."""
    names = shell(node, "cd /dev; echo loop*").split()
    assert len(names) == 2
    return {(path := pathlib.Path("/sys/block", name, "diskseq")): path.read_text() for name in names}


def wait_detached(devices):
    wait_for(lambda: all(path.read_text() != number for path, number in devices.items()), "free loop devices", 60)


def test_the_guest_is_provisioned_on_its_whole_disk_and_loses_its_seed(node):
    assert node.json("status")["guests"]["guests"][0]["healthy"]
    assert shell(node, "systemd-detect-virt") == "systemd-nspawn"
    assert int(shell(node, "df --output=size --block-size=GB / | tr -dc 0-9")) >= 8
    assert "box.iso" not in node.virsh("domblklist", "box")


def test_a_guest_that_was_never_healthy_gets_corrected_settings(node):
    def with_late(host):
        late = {"name": "late", "recipe": "debian", "memory": "512 MiB", "settings": {"host": host}}
        return f"{GUEST.rstrip()[:-1]}, {json.dumps(late)}]\n"

    node.configure(with_late("typo.example"))
    abandon_first_boot(node, "late", until="test -e /var/lib/richtfest/done")
    assert "Shut down late" not in node.run("richtfest", "plan", f"{STATE}/profile.yaml").stdout
    node.configure(with_late("right.example"))
    assert "Shut down late" in node.run("richtfest", "plan", f"{STATE}/profile.yaml").stdout
    killed = node.run("sh", "-c", "richtfest apply --node; exit $?", check=False,
                      RICHTFEST_KILL_AT="reseed/late:applied")
    assert killed.returncode == 128 + signal.SIGKILL
    node.apply(with_late("right.example"))
    told = json.loads(node.in_guest("late", "cat", "/etc/richtfest/guest.json").stdout)
    assert told["settings"]["host"] == "right.example"
    node.virsh("destroy", "late")
    node.configure(GUEST)
    node.run("richtfest", "guest", "delete", "late", "--with-its-disk")


def test_it_outlives_a_restart_of_libvirt_and_keeps_its_data_through_a_reboot(node):
    before = boot_id(node)
    node.run("systemctl", "restart", "libvirtd.service")
    wait_booted(node)
    assert boot_id(node) == before
    shell(node, "echo kept >/srv/data/file")
    devices = loop_devices(node)
    node.virsh("reboot", "box")
    wait_detached(devices)
    wait_booted(node)
    assert boot_id(node) != before and shell(node, "cat /srv/data/file") == "kept"


def test_a_paused_guest_does_not_answer_and_its_memory_cannot_be_saved(node):
    address = node.json("status", "--recorded")["guests"]["guests"][0]["address"]
    connect = ("timeout", "2", "bash", "-c", f":</dev/tcp/{address}/22")
    node.run(*connect)
    node.virsh("suspend", "box")
    assert node.run(*connect, check=False).returncode
    node.virsh("resume", "box")
    assert "native guest cannot be saved" in node.virsh("managedsave", "box", check=False)
    wait_booted(node)


def test_the_agent_freezes_only_the_guests_own_disks(node, host_disk):
    assert freeze(node) == 2
    try:
        subprocess.run(["timeout", "10", "touch", host_disk[1] / "written"], check=True)
    finally:
        node.virsh("domfsthaw", "box")


def test_an_agent_that_refuses_a_command_is_not_reported_as_silent(node):
    freeze(node)
    status = node.run("richtfest", "status", check=False).stdout
    node.virsh("domfsthaw", "box")
    assert "the guest agent of box reports an error" in status and "does not respond" not in status


def test_the_guest_cannot_open_a_disk_of_the_host(node, host_disk):
    device = os.stat(host_disk[0]).st_rdev
    assert "not permitted" in shell(node, f"mknod /dev/host b {os.major(device)} {os.minor(device)}", check=False)
    (scope,) = node.cgroup.rglob("native-box-*.scope")
    reader = subprocess.run(["sh", "-ec", 'echo $$ >"$1/supervisor/cgroup.procs"; head -c1 "$2"', "-", scope,
                             host_disk[0]], capture_output=True, text=True, check=False)
    assert f"'{host_disk[0]}' for reading: Operation not permitted" in reader.stderr


def test_the_guest_cannot_change_the_hosts_kernel_or_clock(node):
    allowed = int(shell(node, "grep CapBnd /proc/self/status").split()[1], 16)
    assert [name for name, bit in CAPABILITIES.items() if allowed >> bit & 1] == ["net_admin"]
    paths = "/proc/sys/kernel/panic /proc/sys/vm/swappiness /sys/kernel /proc/sys/net/ipv4/ip_forward"
    assert shell(node, f"find {paths} -maxdepth 0 -writable") == "/proc/sys/net/ipv4/ip_forward"
    networks = {os.readlink(path) for path in ("/proc/self/ns/net", f"/proc/{node.pid}/ns/net")}
    assert shell(node, "readlink /proc/self/ns/net") not in networks


def test_setting_the_guests_clock_succeeds_without_reaching_its_agent(node):
    """The agent lacks the capability, so it would answer with an error."""
    assert node.virsh("domtime", "box", "--now") == ""


def test_a_power_cut_of_a_frozen_guest_leaves_nothing_in_the_kernel(node):
    devices = loop_devices(node)
    shell(node, "systemd-run sh -c 'while date >/srv/data/busy; do sleep 0.01; done'")
    freeze(node)
    node.virsh("destroy", "box")
    wait_detached(devices)
    wait_for(lambda: not list(node.path("/run/native").glob("box.*[0-9]")), "the end of the bench", 60)


@pytest.mark.parametrize("right, wrong, refusal", [
    ('"--settings=no",', '"--settings=no", "--bind=/mnt",', "could freeze a file system of the host: /mnt"),
    ('"DevicePolicy=closed", *allowed', "", "could open the host's disks")], ids=["mount", "devices"])
def test_a_guest_that_could_reach_the_host_does_not_boot(node, right, wrong, refusal):
    source, log = node.path(f"{INSTALLED}/machine.py"), node.path("/var/log/libvirt/qemu/box-native.log")
    text = source.read_text()
    assert right in text
    log.write_text("")
    source.write_text(text.replace(right, wrong))
    try:
        node.virsh("start", "box", check=False)
        wait_for(lambda: node.virsh("domstate", "box") == "shut off", "the refusal", 60)
    finally:
        source.write_text(text)
    assert log.read_text().strip() == f"refusing to boot: the guest {refusal}"


def test_a_power_cut_of_the_node_releases_a_frozen_guest(node):
    node.virsh("start", "box")
    wait_booted(node)
    devices = loop_devices(node)
    shell(node, "systemd-run sh -c 'while date >/srv/data/busy; do sleep 0.01; done'")
    freeze(node)
    node.power_off()
    wait_detached(devices)

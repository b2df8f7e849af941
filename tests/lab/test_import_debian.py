# SPDX-License-Identifier: GPL-3.0-or-later
"""A complete Debian is imported from an OVA and a VMA with the entry that `guest inspect` prints. The tests run in
order."""

import os
import pathlib
import shutil

import pytest

from richtfest_lab import host
from richtfest_lab.benches.container import wait_for
from richtfest_lab.inputs import debian_vm, vma
from richtfest_lab.inputs.profile import Profile
from richtfest_lab.nodes.container_node import POOL, STATE, running_node
from richtfest_lab.suite import KEPT, LOGS

pytestmark = pytest.mark.long

VOLUMES = """
disk=$(findmnt -no SOURCE /srv | tr -d 1)
vgcreate vg ${disk}2; lvcreate -n lv -L 32M vg; mkfs.ext4 -q /dev/vg/lv; mkntfs -Q ${disk}3
mkdir /mnt/lvm /mnt/ntfs; mount /dev/vg/lv /mnt/lvm; mount ${disk}3 /mnt/ntfs
echo LVM >/mnt/lvm/logical; echo NTFS >/mnt/ntfs/Übersicht.txt
umount /mnt/ntfs; ntfsfix ${disk}3  # marks it dirty, as a running Windows does
"""
PROXMOX = ("name: imported\nagent: 1\nbios: ovmf\ncores: 1\nmemory: 1024\nostype: l26\nscsihw: virtio-scsi-single\n"
           "net0: virtio=BC:24:11:00:00:01,bridge=vmbr0,firewall=1\n")
DEAF = "<domain type='qemu'><name>{}</name><memory unit='MiB'>32</memory><os><type>hvm</type></os></domain>"


@pytest.fixture(scope="module")
def node(program):
    yield from running_node(os.path.join(LOGS, "import-debian"), program)


def wait_for_agent(node):
    """The health probe is SSH, which may start before the guest agent."""
    wait_for(lambda: "return" in node.virsh("qemu-agent-command", "imported", '{"execute": "guest-ping"}', check=False),
             "the guest agent", 300, 2)


def test_it_boots_with_its_data_disk_and_network(node):
    shutil.copy(debian_vm.exported(KEPT), node.path("/root/vm.ova"))
    entry = node.run("richtfest", "guest", "inspect", "/root/vm.ova").stdout
    entry = entry.replace("    settings:\n", "    settings:\n      nic_name: ens18\n")  # an OVA does not say
    node.apply(f"backup: {{repository: /srv/backup}}\nguests:\n{entry}")
    node.run("richtfest", "guest", "import", "imported", "/root/vm.ova")
    assert node.finish("apply", "--node")[0] == 0
    assert node.json("status")["guests"]["guests"][0]["healthy"]
    wait_for_agent(node)
    node.in_guest("imported", "test", "-d", "/sys/firmware/efi")
    assert node.in_guest("imported", "cat", "/srv/orders.txt").stdout == "customer data\n"


def test_it_boots_from_a_proxmox_backup_on_virtio_scsi(node):
    node.virsh("shutdown", "imported")
    wait_for(lambda: node.virsh("domstate", "imported") == "shut off", "the shutdown")
    raws = [node.path(f"/root/{number}.raw") for number in (1, 2)]
    for raw, infix in zip(raws, ("", ".disk2"), strict=True):
        node.run("qemu-img", "convert", f"{POOL}/imported{infix}.qcow2", f"/root/{raw.name}")
    drives = "".join(f"scsi{number}: local:d{number},size={raw.stat().st_size}\n" for number, raw in enumerate(raws))
    vma.write_file(node.path("/root/vm.vma"), *raws, config=PROXMOX + drives)
    node.run("sh", "-c", "rm /root/?.raw; zstd -1 --quiet --rm /root/vm.vma")
    entry = node.run("richtfest", "guest", "inspect", "/root/vm.vma.zst").stdout
    node.run("richtfest", "guest", "delete", "imported", "--with-its-disk")
    node.apply(f"backup: {{repository: /srv/backup}}\nguests:\n{entry}")
    node.run("richtfest", "guest", "import", "imported", "/root/vm.vma.zst")
    assert node.finish("apply", "--node")[0] == 0 and node.json("status")["guests"]["guests"][0]["healthy"]
    wait_for_agent(node)
    assert "virtio_scsi" in node.in_guest("imported", "cat", "/sys/class/scsi_host/host0/proc_name",
                                          "/proc/modules").stdout
    address = node.json("guest", "list")[0]["address"]
    assert address in node.in_guest("imported", "ip", "address", "show", "ens18").stdout
    assert "SSH-2.0" in node.run("ssh-keyscan", "-T", "120", address).stdout
    assert node.in_guest("imported", "cat", "/srv/orders.txt").stdout == "customer data\n"


def test_files_are_restored_from_lvm_and_ntfs(node):
    shutil.copy(next(pathlib.Path(host.CACHE).glob("guest-base-*/base-*.qcow2")), node.path(f"{POOL}/base"))
    node.in_guest("imported", "sh", "-ec", VOLUMES)
    node.run("richtfest", "backup", "login", input="")
    assert node.finish("backup", "run", "imported")[0] == 0
    for path, text in (("/logical", "LVM"), ("/übersicht.TXT", "NTFS")):
        assert node.finish("backup", "files", "imported", path, "--disk", "2", "--output", f"/root/{text}")[0] == 0
        assert node.path(f"/root/{text}").read_text() == f"{text}\n"


@pytest.mark.parametrize("name", ["enp6s18", "enp0s3"])
def test_the_nic_gets_its_name_from_other_platforms_too(node, name):
    """On Q35, Debian 13 prefers ens18 and has enp6s18 as an alternative name, as on Proxmox VE."""
    stored = node.path(f"{STATE}/profile.yaml")
    node.run("richtfest", "guest", "shutdown", "imported")
    profile = Profile(stored.read_text()).set("guests.0.settings.nic_name", name)
    stored.write_text(profile.set("guests.0.settings.health", "agent").text)  # the guest configures only ens18
    assert node.finish("apply", "--node")[0] == 0
    assert name in node.in_guest("imported", "ip", "link").stdout


def test_guests_that_ignore_the_shutdown_delay_no_other(node):
    for name in ("a", "z"):
        node.virsh("create", "/dev/stdin", input=DEAF.format(name))
    node.run("systemctl", "start", "libvirt-guests")
    node.run("systemctl", "stop", "--no-block", "libvirt-guests")
    wait_for(lambda: node.virsh("domstate", "imported") == "shut off", "the shutdown")
    log = node.run("journalctl", "--unit=libvirt-guests", "--output=cat").stdout
    assert all(f"Starting shutdown on guest: {name}" in log for name in ("a", "z", "imported")), log

# SPDX-License-Identifier: GPL-3.0-or-later
"""Proxmox VE's backups, answer files, clones and added devices, in a container with the image's libvirt and QEMU."""

import hashlib
import json
import os
import random
import re
import subprocess

import pytest
import test_import
from test_import import BOTH, DISKS, TOP, apply_and_boot, boot, configure, files, overwrite, refused, richtfest

from richtfest_lab import host
from richtfest_lab.benches.container import wait_for
from richtfest_lab.inputs import vma
from richtfest_lab.nodes.container_node import POOL, STATE, running_node
from richtfest_lab.nodes.pooled_site import add_xfs
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.core
prepared, node = test_import.prepared, test_import.node
SAMPLE = TOP / "tests/cli/vzdump/two-disks"
UUID = "00000000-0000-4000-8000-000000000100"
ANSWERS = "/run/richtfest-seeds/box.answers.iso"
SECOND = """  - {name: twin, recipe: custom, cores: 1, memory: 128 MiB, disk: 1 GiB, data_disks: [{size: 9 MiB}],
     settings: {health: running}}
"""
BY_HAND = {
    "usb": "<hostdev type='usb'><source startupPolicy='optional'><vendor id='0x1234'/><product id='0x5678'/></source>"
           "</hostdev>",
    "nic": "<interface type='user'><mac address='52:54:00:00:00:77'/></interface>"}


@pytest.fixture(scope="module")
def empty(program):
    yield from running_node(os.path.join(LOGS, "platforms"), program,
                            lambda node: (add_xfs(node, POOL) / "base").mkdir())


def test_a_backup_from_proxmoxs_writer_has_its_checksums(node):
    checksums = {name: value for value, name in re.findall(r"(\w{64})  (\S+)", SAMPLE.with_suffix(".txt").read_text())}
    node.path("/root/vm.vma.zst").write_bytes(SAMPLE.with_suffix(".vma.zst").read_bytes())
    refused(node, "firmware: uefi", "guest", "import", "box", "/root/vm.vma.zst")
    configure(node, drivers="plain, firmware: uefi")
    output = richtfest(node, "guest", "import", "box", "/root/vm.vma.zst")
    assert all(hint in output for hint in ("`drivers: virtio-scsi`", f"`uuid: {UUID}`", "not imported: efidisk0"))
    assert all(hint in output for hint in ("`mac: ", "`clock: local`", "`hyperv: true`"))
    for disk, stream in zip(DISKS, ("drive-scsi1", "drive-scsi0"), strict=True):
        node.run("qemu-img", "check", disk)
        node.run("qemu-img", "convert", "-O", "raw", disk, "/tmp/raw")
        assert hashlib.sha256(node.path("/tmp/raw").read_bytes()).hexdigest() == checksums[stream]
    refused(node, "'richtfest apply --node' defines it", "guest", "clone", "box", "--trial")
    assert (variables := node.path("/var/lib/libvirt/qemu/nvram/box_VARS.qcow2")).exists()
    richtfest(node, "guest", "delete", "box", "--with-its-disk")
    assert not variables.exists()


def test_a_shuffled_backup_boots_on_virtio_scsi_and_a_truncated_one_leaves_nothing(node):
    disks = {"scsi0": node.path("/root/boot").read_bytes(), "scsi1": node.path("/root/data").read_bytes()}
    whole = vma.archive(disks, change=lambda clusters: random.Random(1).sample(clusters, len(clusters)))
    configure(node, drivers=f"virtio-scsi, uuid: {UUID}")
    node.path("/root/vm.vma").write_bytes(whole[:whole.rindex(b"VMAE")])
    refused(node, "truncated", "guest", "import", "box", "/root/vm.vma")
    node.path("/root/vm.vma").write_bytes(whole)
    richtfest(node, "guest", "import", "box", "/root/vm.vma")
    for disk, source in zip(DISKS, ("/root/boot", "/root/data"), strict=True):
        node.run("qemu-img", "compare", source, disk)
    assert apply_and_boot(node) == "system\nbooted from disk\n"  # the BIOS offers only a SCSI disk that may boot
    assert node.virsh("dumpxml", "box").count("bus='scsi'") == 2
    assert UUID in node.virsh("qemu-monitor-command", "--hmp", "box", "info uuid")
    richtfest(node, "guest", "snapshot", "box", "running")


def test_an_answer_file_is_attached_only_while_the_disks_are_blank(node, tmp_path):
    (tmp_path / "boot").write_bytes(node.path("/root/boot").read_bytes()[:2048])
    node.path("/root/own.iso").write_bytes(subprocess.check_output(
        [host.need("xorriso", "xorriso"), "-as", "mkisofs", "-quiet", "-b", "boot", "-no-emul-boot", tmp_path]))
    insert = ("guest", "cdrom", "box", "/root/own.iso", "--answers", "/root/a.xml", "--drivers", "/root/own.iso")
    typos = "{{pasword}}", "{{ Password }}", "{{password}", "{password}}", "{password}", "password}}", "{{join.data}}"
    script = "{if (1) {$_.Name}} {${name}} {echo {{name}}} {{join_data}}"
    for text, error in (*((typo, "unknown placeholder") for typo in typos), (script, "has no `directory`")):
        node.path("/root/a.xml").write_text(f"<unattend>{text}</unattend>")
        assert error in node.run("richtfest", *insert, check=False).stdout and not node.path(ANSWERS).exists()
    node.path("/root/a.xml").write_text("<unattend>{{name}} {{password}}</unattend>")
    password = re.search(r"only now: (\S+)", richtfest(node, *insert))[1]
    assert apply_and_boot(node) == "booted from CD\n"
    node.virsh("destroy box; start box")
    assert "started without its answer CD" in node.run("richtfest", "apply", "--node", check=False).stdout
    node.virsh("destroy", "box")
    richtfest(node, "apply", "--node")
    assert re.search(rf"sdc +{ANSWERS}\n.*sds +\S+drivers.iso", node.virsh("domblklist", "box"), re.S)
    content = subprocess.check_output(["bsdtar", "-xOf", node.path(ANSWERS), "autounattend.xml"], text=True)
    assert content == f"<unattend>box {password}</unattend>"
    richtfest(node, "guest", "snapshot", "box", "blank")
    richtfest(node, "watch-guests")
    assert ANSWERS in node.virsh("domblklist", "box") and ANSWERS not in node.virsh("dumpxml", "--inactive", "box")

    node.virsh("qemu-monitor-command", "--hmp", "box", 'qemu-io -d sata0-0-0 "write 1M 4k"')
    richtfest(node, "guest", "snapshot", "box", "written")
    cd = node.path(ANSWERS).read_bytes()
    richtfest(node, "watch-guests")
    assert not node.path(ANSWERS).exists()
    node.path(ANSWERS).write_bytes(cd)
    assert "add them again" not in richtfest(node, "guest", "rollback", "box", "written")
    assert ANSWERS not in node.virsh("domblklist", "box") and not node.path(ANSWERS).exists()
    assert node.run("grep", "-rqF", password, STATE, "/var/log", "/etc/libvirt", check=False).returncode == 1
    node.virsh("destroy", "box")
    refused(node, "which an answer file would erase", *insert)
    richtfest(node, "guest", "cdrom", "box", "--eject")
    assert ".iso" not in node.virsh("domblklist", "box") + "".join(files(node))

    richtfest(node, "guest", "delete", "box", "--with-its-disk")
    node.run("sh", "-c", "mkdir -p /root/cd/conf; echo router >/root/saved; cp /root/a.xml /root/cd/Autounattend.xml;"
                         "ln -s /root/saved /root/cd/conf/config.xml")
    relative = ("env", "--chdir=/root", "richtfest", *insert[:5], "cd")
    assert "config.xml is no regular file" in node.run(*relative, check=False).stdout
    node.run("mv", "/root/saved", "/root/cd/conf/config.xml")
    (script := node.path("/root/cd/setup.ps1")).write_text("net user x {{Password}}", "utf-16")
    assert "setup.ps1 has placeholders" in node.run(*relative, check=False).stdout
    script.unlink()
    password = re.search(r"only now: (\S+)", node.run(*relative).stdout)[1]
    assert password.encode() in subprocess.check_output(["bsdtar", "-xOf", node.path(ANSWERS), "Autounattend.xml"])
    assert "removed the earlier answer CD" in richtfest(node, *insert[:4])
    node.run(*relative)
    assert "/root/absent" in node.run("richtfest", *insert[:5], "/root/absent", check=False).stdout
    (stray := node.path(ANSWERS.replace("box", "former"))).touch()
    richtfest(node, "watch-guests")
    assert not stray.exists()
    assert subprocess.check_output(["bsdtar", "-xOf", node.path(ANSWERS), "conf/config.xml"]) == b"router\n"
    richtfest(node, "apply", "--node")
    node.virsh("destroy", "box")
    cd, definition = node.path(ANSWERS).read_bytes(), node.virsh("dumpxml", "box")
    node.run("qemu-img", "create", "-qf", "qcow2", "-F", "qcow2", "-b", DISKS[0], "/srv/overlay")
    node.virsh("define", "/dev/stdin", input=definition.replace(DISKS[0], "/srv/overlay"))
    assert "instead of its image" in node.run(*relative, check=False).stdout
    node.run("richtfest", "watch-guests", check=False)
    assert not node.path(ANSWERS).exists()
    node.virsh("define", "/dev/stdin", input=definition)
    node.path(ANSWERS).write_bytes(cd)
    node.run("qemu-io", "-c", "write 1M 4k", DISKS[0])
    richtfest(node, "apply", "--node")
    assert ANSWERS not in node.virsh("domblklist", "box") and not node.path(ANSWERS).exists()


def test_a_clone_has_the_data_and_an_identity_of_its_own(node):
    richtfest(node, "guest", "import", "box", "/root/boot", "/root/data")
    node.configure(test_import.PROFILE.format(disks="{size: 9 MiB}", drivers="plain", more="") + SECOND)
    assert apply_and_boot(node) == BOTH
    node.virsh("attach-device", "--config", "box", "/dev/stdin", input=BY_HAND["nic"])
    assert "none of its added devices: the NIC" in richtfest(node, "guest", "clone", "box", "twin")
    refused(node, "twin already has a disk", "guest", "clone", "box", "twin")
    overwrite(node, 1, "changed\n")
    richtfest(node, "apply", "--node")
    wait_for(lambda: node.path("/var/log/libvirt/qemu/twin-console.log").read_text() == BOTH, "the clone's boot")
    lineages = [json.loads(node.path(f"{STATE}/guests/{name}/lineage.json").read_text()) for name in ("box", "twin")]
    assert lineages[0]["id"] != lineages[1]["id"] and not node.path(f"{POOL}/clone.partial").exists()
    node.virsh("destroy", "twin")
    node.virsh("attach-device", "--config", "twin", "/dev/stdin", input=BY_HAND["nic"])
    assert "will lack these devices: the NIC" in richtfest(node, "guest", "delete", "twin", "--with-its-disk")
    (partial := node.path(f"{POOL}/twin.disk2.qcow2")).touch()
    refused(node, "or delete it first", "guest", "clone", "box", "twin")
    richtfest(node, "guest", "delete", "twin", "--with-its-disk")
    assert not partial.exists()


def test_a_trial_is_isolated_and_leaves_nothing(node):
    richtfest(node, "guest", "import", "box", "/root/boot", "/root/data")
    assert apply_and_boot(node) == BOTH
    before = sorted(os.listdir(node.path(POOL)))
    richtfest(node, "guest", "clone", "box", "--trial")
    wait_for(lambda: node.path("/var/log/libvirt/qemu/box.trial-console.log").read_text() == BOTH, "the trial's boot")
    links = node.run("ip", "-n", "box.trial", "-brief", "link").stdout
    assert re.search(r"^guests .*\nrfc-\d+-0 .*\n\Z", links, re.M) and "rfc-" not in node.run("ip", "link").stdout
    assert ":67 " in node.run("ss", "-N", "box.trial", "-Hlun").stdout
    node.virsh("qemu-monitor-command", "--hmp", "box.trial", 'qemu-io -d sata0-0-3 "write -P 65 512 8"')
    refused(node, "box.trial exists", "guest", "clone", "box", "--trial")
    richtfest(node, "watch-guests")
    assert apply_and_boot(node) == BOTH and node.virsh("domstate", "box.trial") == "running"
    node.configure("guests: []\n")
    assert "guest delete box.trial" in node.run("richtfest", "status", check=False).stdout
    assert re.search("box.trial +temporary copy$", richtfest(node, "guest", "list"), re.M)
    configure(node)
    richtfest(node, "guest", "delete", "box.trial", "--with-its-disk")
    assert node.virsh("list", "--all", "--name") == "box" and sorted(os.listdir(node.path(POOL))) == before
    assert not node.run("ip", "netns").stdout and not node.is_active("richtfest-dns-box.trial")


def test_devices_that_were_added_by_hand_are_kept_or_named(node):
    richtfest(node, "guest", "import", "box", "/root/boot", "/root/data")
    richtfest(node, "apply", "--node")
    node.virsh("destroy", "box")
    for device in BY_HAND.values():
        node.virsh("attach-device", "--config", "box", "/dev/stdin", input=device)
    more = ("<serial type='pty'/><tpm><backend type='emulator'/></tpm><video><model type='virtio'/></video>"
            "<watchdog model='i6300esb'/><controller type='usb' index='1'/></devices>")
    xml = re.sub("<boot .*", "", node.virsh("dumpxml", "box")).replace("</hostdev>", "<boot order='1'/></hostdev>")
    xml = xml.replace("type='pty'", "type='null'")
    node.virsh("define", "/dev/stdin", input=xml.replace("</devices>", more))
    node.run("qemu-img", "create", "-qf", "qcow2", "/srv/third", "1M")
    node.virsh("attach-disk", "--config", "box", "/srv/third", "vdx", "--subdriver=qcow2", "--serial=disk3")
    dropped = ("the disk vdx (/srv/third), the <controller> device, the NIC 52:54:00:00:00:77, "
               "the redirection of COM1, <serial> device 2, the <tpm> device, <video> device 2, "
               "the <watchdog> device\n")
    configure(node, drivers="virtio")
    assert f"lacks: {dropped}" in richtfest(node, "plan", f"{STATE}/profile.yaml")
    output = node.run("richtfest", "apply", "--node", check=False).stdout
    assert f"add them again: {dropped}" in output
    assert "0x5678" in node.virsh("dumpxml", "--inactive", "box")
    node.virsh("define", "/dev/stdin",
               input="<domain type='qemu'><name>other</name><memory>16384</memory><os><type>hvm</type></os></domain>")
    node.virsh("attach-disk", "--config", "other", "/srv/third", "vdb", "--subdriver=qcow2")
    refused(node, "includes /srv/third, which other uses now", "guest", "rollback", "box", "--discard-newer")
    node.virsh("undefine", "other")


def test_a_rollback_and_an_import_name_added_devices_and_no_copy_lacks_a_disk(node):
    def add_devices():
        for device in BY_HAND.values():
            node.virsh("attach-device", "--config", "box", "/dev/stdin", input=device)

    lost = "add them again: the NIC 52:54:00:00:00:77, the host's usb device 0x1234:0x5678"
    richtfest(node, "guest", "import", "box", "/root/boot", "/root/data")
    richtfest(node, "apply", "--node")
    node.virsh("destroy", "box")
    richtfest(node, "guest", "snapshot", "box", "early")
    add_devices()
    assert lost in richtfest(node, "guest", "rollback", "box", "early")
    add_devices()
    node.run("qemu-img", "create", "-qf", "qcow2", "/srv/extra", "1M")
    node.virsh("attach-disk", "--config", "box", "/srv/extra", "vdx", "--subdriver=qcow2", "--serial=disk-archive")
    refused(node, "box has 3 disks, but its profile only 2", "guest", "clone", "box", "--trial")
    output = richtfest(node, "guest", "import", "box", "/root/boot", "/root/data", "--replace-its-disk")
    assert "the disk vdx (/srv/extra), " + lost.partition(": ")[2] in output


def test_a_copy_by_virt_clone_is_recognized(node):
    richtfest(node, "guest", "import", "box", "/root/boot", "/root/data")
    assert boot(node, "richtfest", "apply", "--node") == BOTH
    copy = re.sub(r"<uuid>.*|<mac .*", "", node.virsh("dumpxml", "--inactive", "box"))
    node.virsh("define", "/dev/stdin", input=copy.replace("<name>box<", "<name>box-clone<"))
    output = richtfest(node, "apply", "--node")
    node.virsh("undefine", "box-clone")
    assert "this copy keeps box from starting, so use 'richtfest guest clone'" in output


def test_a_guest_that_has_left_the_profile_is_rolled_back(node):
    richtfest(node, "guest", "import", "box", "/root/boot", "/root/data")
    richtfest(node, "apply", "--node")
    node.virsh("destroy", "box")
    richtfest(node, "guest", "snapshot", "box", "early")
    node.virsh("attach-device", "--config", "box", "/dev/stdin", input=BY_HAND["nic"])
    node.configure("guests: []\n")
    assert "add them again: the NIC" in richtfest(node, "guest", "rollback", "box", "early")
    configure(node)

# SPDX-License-Identifier: GPL-3.0-or-later
"""Imported VMs, data disks and own ISOs in a container with the image's libvirt, QEMU and restic."""

import gzip
import json
import os
import pathlib
import re
import subprocess

import pytest

from richtfest_lab import host
from richtfest_lab.benches.container import wait_for
from richtfest_lab.guests.reader import write_reader_ova
from richtfest_lab.inputs.appliance import ova, ovf
from richtfest_lab.nodes.container_node import POOL, STATE, running_node
from richtfest_lab.page.requests import console_until
from richtfest_lab.suite import LOGS

MIB = 1 << 20
TOP = pathlib.Path(host.TOP)
DISKS = [f"{POOL}/box.qcow2", f"{POOL}/box.disk2.qcow2"]
PROFILE = """backup: {{repository: /srv/backup}}
guests:
  - {{name: box, recipe: custom, cores: 1, memory: 128 MiB, disk: 1 GiB, data_disks: [{disks}], {more}
     settings: {{health: running, drivers: {drivers}}}}}
"""
BOTH = "system\ncustomer data\nbooted from disk\n"


def configure(node, disks="{size: 9 MiB}", drivers="plain", more=""):
    node.configure(PROFILE.format(disks=disks, drivers=drivers, more=more))


def richtfest(node, *words):
    return node.run("richtfest", *words).stdout


def refused(node, text, *words):
    before = files(node)
    done = node.run("richtfest", *words, check=False)
    assert done.returncode == 3 and text in done.stdout, done.stdout
    assert files(node) == before


def files(node):
    return sorted(name for name in os.listdir(node.path(POOL)) if "box" in name)


def boot(node, *command):
    """What the guest prints after `command`; by default, after a power cycle."""
    console = node.path("/var/log/libvirt/qemu/box-console.log")
    node.virsh("destroy", "box", check=False)
    seen = len(console.read_text()) if console.exists() else 0
    node.run(*command or ("virsh", "start", "box"))
    return wait_for(lambda: re.fullmatch(r".*booted from \w+\n", console.read_text()[seen:], re.S), "the boot")[0]


def apply_and_boot(node):
    return boot(node, "richtfest", "apply", "--node")


def overwrite(node, disk, text):
    node.virsh("destroy", "box", check=False)
    node.path("/tmp/sector").write_bytes(text.encode().ljust(512, b"\0"))
    node.run("qemu-io", "-c", "write -s /tmp/sector 512 512", DISKS[disk])


def allow_backups(node):
    if not os.path.exists("/dev/fuse"):
        pytest.skip("backups need /dev/fuse")
    node.run("rm", "-rf", "/srv/backup", f"{STATE}/backup")  # an earlier test's backups are of another disk


@pytest.fixture(scope="module")
def empty(program):
    yield from running_node(os.path.join(LOGS, "import"), program)


@pytest.fixture(scope="module")
def prepared(empty, tmp_path_factory):
    write_reader_ova(empty, tmp_path_factory.mktemp("reader"))
    return empty


@pytest.fixture
def node(prepared):
    """The guest is in the profile and has no system."""
    configure(prepared)
    prepared.virsh("destroy", "box", check=False)
    prepared.run("sh", "-c", f"rm -rf {POOL}/box.before-*; richtfest guest delete box --with-its-disk", check=False)
    assert files(prepared) == []
    return prepared


@pytest.mark.core
def test_an_imported_two_disk_ova_boots_with_its_data(node):
    richtfest(node, "apply", "--node")
    assert files(node) == [] and "guest import box FILE" in node.run("richtfest", "status", check=False).stdout
    assert "set `memory: 192 MiB`" in richtfest(node, "guest", "import", "box", "/root/vm.ova")
    node.run("qemu-img", "compare", "/root/boot", DISKS[0])
    node.run("qemu-img", "compare", "/root/data", DISKS[1])
    assert apply_and_boot(node) == BOTH
    assert node.json("guest", "list")[0]["data_disks"] == [9 * MIB]

    richtfest(node, "guest", "snapshot", "box", "mine")
    overwrite(node, 1, "changed\n")
    assert boot(node) == "system\nchanged\nbooted from disk\n"
    richtfest(node, "guest", "rollback", "box", "mine")
    richtfest(node, "guest", "resize", "box", "16 MiB", "--disk", "2")
    assert boot(node) == BOTH and node.json("guest", "list")[0]["data_disks"] == [16 * MIB]

    node.virsh("destroy", "box")
    exported = richtfest(node, "guest", "export", "box", "/var/tmp").split()[:-1]
    overwrite(node, 1, "changed\n")
    refused(node, "the import has 1 disk, but box has 2", "guest", "import", "box", exported[0], "--replace-its-disk")
    assert ".disk2.qcow2" in richtfest(node, "guest", "import", "box", *exported, "--replace-its-disk")
    assert apply_and_boot(node) == BOTH


@pytest.mark.core
def test_a_compressed_disk_in_chunks_and_a_blank_disk(node):
    def archive(data):
        text = ovf("a", "b").replace('ovf:fileRef="file1"', f'ovf:capacity="{9 * MIB}"')
        text = text.replace("<File ", f'<File ovf:compression="gzip" ovf:size="{len(data)}" ovf:chunkSize="150000" ')
        parts = [("a.000000000", data[:150000]), ("a.000000001", data[150000:])]
        node.path("/root/parts.ova").write_bytes(ova(text, parts))
        return "guest", "import", "box", "/root/parts.ova"

    whole = gzip.compress(node.path("/root/boot.vmdk").read_bytes())
    refused(node, "truncated", *archive(whole[:-4]))
    refused(node, "damaged", *archive(whole[:-8] + bytes(8)))
    richtfest(node, *archive(whole))
    node.run("qemu-img", "compare", "/root/boot", DISKS[0])
    node.run("qemu-io", "-c", "read -P 0 0 9M", DISKS[1])
    assert sorted(os.listdir(node.path(POOL))) == ["base", "box.disk2.qcow2", "box.qcow2"]
    configure(node, drivers="plain, clock: local, hyperv: true", more="mac: 00-50-56-00-00-0A,")
    assert apply_and_boot(node) == "system\nbooted from disk\n"
    assert "<clock offset='localtime'" in node.virsh("dumpxml", "box")
    for listing in (node.virsh("domiflist", "box"), node.virsh("net-dumpxml", node.virsh("net-list", "--name"))):
        assert "00:50:56:00:00:0a" in listing


@pytest.mark.long
def test_every_format_converts_exactly_and_a_truncated_one_leaves_nothing(node):
    configure(node, disks="")
    for name in ("raw", "qcow2", "qcow2 -c", "vmdk", "vmdk -o subformat=streamOptimized", "vhdx -o block_size=1M",
                 "vdi", "vpc -o force_size=on", "vpc -o subformat=fixed,force_size=on"):
        path = "/root/disk.vhd" if "vpc" in name else "/root/disk"
        node.run("qemu-img", "convert", "-f", "raw", "-O", *name.split(), "/root/boot", path)
        richtfest(node, "guest", "import", "box", path)
        node.run("qemu-img", "compare", "/root/boot", DISKS[0])
        richtfest(node, "guest", "delete", "box", "--with-its-disk")
        if name != "raw":  # it has no partition table
            node.run("truncate", "--size=-150000", path)
            refused(node, "truncated", "guest", "import", "box", path)
    assert files(node) == [] and not node.path(f"{STATE}/guests/box").exists()


@pytest.mark.long
def test_a_refused_import_keeps_the_current_disks(node):
    richtfest(node, "guest", "import", "box", "/root/boot", "/root/data")
    node.path("/root/short.vmdk").write_bytes(node.path("/root/data.vmdk").read_bytes()[:-100000])
    node.path("/root/efi.ovf").write_text(ovf("boot.vmdk", "data.vmdk", firmware="efi"))
    for text, *sources in (("short.vmdk", "/root/boot.vmdk", "/root/short.vmdk"), ("firmware: uefi", "/root/efi.ovf")):
        refused(node, text, "guest", "import", "box", *sources, "--replace-its-disk")
    node.run("qemu-img", "compare", "/root/data", DISKS[1])


@pytest.mark.long
def test_qemu_img_runs_unprivileged_and_sees_only_its_input(node):
    node.path("/usr/local/bin/qemu-img").write_text("#!/usr/bin/sh\necho $(id -u) $(ls /) >&2; exit 1\n")
    node.path("/usr/local/bin/qemu-img").chmod(0o755)
    try:
        refused(node, "(65533 input lib lib64 usr)", "guest", "import", "box", "/root/vm.ova")
    finally:
        node.path("/usr/local/bin/qemu-img").unlink()


@pytest.mark.long
def test_backups_cover_every_disk_or_fail(node):
    def save():
        richtfest(node, "backup", "run", "box")
        return json.loads(node.path(f"{STATE}/backup/jobs/backup.box.json").read_text())["success"]

    allow_backups(node)
    richtfest(node, "guest", "import", "box", "/root/vm.ova")
    assert apply_and_boot(node) == BOTH
    node.run("richtfest", "backup", "login", input="")
    assert save()["full"]
    node.virsh("qemu-monitor-command", "--hmp", "box", 'qemu-io -d sata0-0-3 "write -P 7 8M 4k"')
    assert save()["read"] == MIB  # the short last segment of disk 2
    overwrite(node, 1, "changed\n")
    assert save()["read"] == 4 * MIB
    node.run("cp", DISKS[1], "/tmp/expected")
    overwrite(node, 1, "lost\n")

    richtfest(node, "backup", "test", "box")
    richtfest(node, "backup", "restore", "box")
    node.run("qemu-img", "compare", DISKS[1], "/tmp/expected")
    assert apply_and_boot(node) == "system\nchanged\nbooted from disk\n"

    page = (TOP / "docs/how-to/restore.md").read_text().partition("## Recover with restic alone")[2]
    script = "".join(re.findall(r"```sh\n((?:restic|offset=).*?)```", page, re.S)).replace("crm", "box")
    node.run("sh", "-ec", f"mkdir /tmp/plain; cd /tmp/plain\n{script}", RESTIC_REPOSITORY="/srv/backup",
             RESTIC_PASSWORD_FILE=f"{STATE}/ca/backup/password")
    node.run("qemu-img", "compare", "/tmp/plain/box.disk2.qcow2", "/tmp/expected")

    configure(node, disks="")
    refused(node, "disk 2 of box is not in the profile", "backup", "run", "box")
    refused(node, "disk 2 of box is not in the profile", "apply", "--node")
    configure(node, disks="{size: 12 MiB}, {size: 1 GiB}", drivers="virtio")
    richtfest(node, "apply", "--node")
    refused(node, "disk 3 of box is not attached yet", "backup", "run", "box")
    boot(node)
    assert node.json("guest", "list")[0]["data_disks"] == [12 * MIB, 1024 * MIB]
    node.virsh("destroy", "box")
    node.path(DISKS[1]).unlink()
    refused(node, "is not recreated", "apply", "--node")


@pytest.mark.core
def test_new_guests_trust_the_certificates_of_2023_and_older_ones_on_request(node):
    variables = "/var/lib/libvirt/qemu/nvram/box_VARS.qcow2"

    def certificates():
        node.run("qemu-img", "convert", "-U", variables, "/run/variables.fd")
        listing = node.run("virt-fw-vars", "--input", "/run/variables.fd", "--print", "--verbose").stdout
        return {(block.split()[0], name) for block in listing.split("\nname=")
                for name in re.findall(r"subject CN=(.* 2023)", block)}

    wanted = {("KEK", "Microsoft Corporation KEK 2K CA 2023"), ("db", "Windows UEFI CA 2023"),
              ("db", "Microsoft UEFI CA 2023")}
    configure(node, disks="", drivers="virtio, firmware: uefi, tpm: true")
    richtfest(node, "guest", "import", "box", "/root/boot")
    richtfest(node, "apply", "--node")
    assert certificates() == wanted and "guest/box/secure-boot" not in node.json("alerts", "list")
    node.virsh("destroy", "box")
    node.run("qemu-img", "convert", "-nOqcow2", "/usr/share/OVMF/OVMF_VARS_4M.ms.fd", variables)  # as in 0.3.0
    node.run("qemu-img", "snapshot", "-c", "earlier", variables)
    richtfest(node, "apply", "--node")
    assert certificates() == set() and "enroll-keys box" in node.json("alerts", "list")["guest/box/secure-boot"]
    assert node.finish("guest", "enroll-keys", "box", "--yes")[0] == 2
    node.virsh("destroy", "box")
    assert "BitLocker" in node.finish("guest", "enroll-keys", "box")[1] and certificates() == set()
    richtfest(node, "guest", "enroll-keys", "box", "--yes")
    assert "earlier" in node.run("qemu-img", "snapshot", "-l", variables).stdout
    node.virsh("start", "box")
    assert certificates() == wanted and "guest/box/secure-boot" not in node.json("alerts", "list")
    assert "nothing to do" in richtfest(node, "guest", "enroll-keys", "box")
    node.virsh("destroy", "box")
    node.run("sh", "-ec", f"qemu-img snapshot -c later {variables}; qemu-img snapshot -a earlier {variables}")
    assert "guest/box/secure-boot" in node.json("alerts", "list")


@pytest.mark.long
def test_a_restore_brings_back_uefi_variables_and_the_tpm(node):
    def firmware():
        node.virsh("destroy", "box", check=False)
        script = "cd /var/lib/libvirt; sha256sum qemu/nvram/* swtpm/*/*/*.permall"
        return node.run("sh", "-c", script, check=False).stdout

    allow_backups(node)
    configure(node, disks="", drivers="virtio, firmware: uefi, tpm: true")
    richtfest(node, "guest", "import", "box", "/root/boot")
    richtfest(node, "apply", "--node")
    saved = firmware()
    assert re.fullmatch(r"\w{64}  qemu/nvram/box_VARS.*\n\w{64}  swtpm/.*\n", saved)
    node.run("richtfest", "backup", "login", input="")
    richtfest(node, "backup", "run", "box")
    richtfest(node, "backup", "test", "box")
    assert firmware() == saved

    richtfest(node, "guest", "delete", "box", "--with-its-disk")
    assert firmware().count("No such file") == 2
    richtfest(node, "backup", "restore", "box")
    assert firmware() == saved
    log = node.path("/var/log/swtpm/libvirt/qemu/box-swtpm.log")
    log.unlink(missing_ok=True)
    richtfest(node, "apply", "--node")
    assert node.virsh("domstate", "box") == "running"
    assert "Starting vTPM" not in log.read_text()  # swtpm_setup prints this when it creates a new TPM


@pytest.mark.core
@pytest.mark.slow
def test_exports_and_kept_disks_carry_uefi_variables_and_the_tpm(node):
    variables, exported = "/var/lib/libvirt/qemu/nvram/box_VARS.qcow2", node.path("/srv/box.firmware")
    again = ("guest", "import", "box", "/srv/box.qcow2", "--replace-its-disk")

    def tpm():
        return [path.read_bytes() for path in node.path("/var/lib/libvirt/swtpm").glob("*/*/*.permall")]

    configure(node, disks="", drivers="virtio, firmware: uefi, tpm: true")
    richtfest(node, "guest", "import", "box", "/root/boot")
    richtfest(node, "apply", "--node")
    node.virsh("destroy", "box")
    node.run("qemu-io", "-c", "write -P 0x5a 500k 1k", variables)
    saved = tpm()
    assert "omits box's TPM state" in richtfest(node, "guest", "export", "box", "/srv")
    assert os.listdir(exported) == ["nvram.raw"]
    richtfest(node, "guest", "export", "--with-tpm", "box", "/srv")
    richtfest(node, *again)
    node.run("qemu-io", "-r", "-f", "qcow2", "-c", "read -P 0x5a 500k 1k", variables)
    assert tpm() == saved != []
    richtfest(node, "apply", "--node")
    node.virsh("destroy", "box")
    saved = tpm()
    kept = re.search(r"kept as (\S+);", richtfest(node, "guest", "import", "box", "/root/boot", again[-1]))[1]
    assert tpm() == []
    richtfest(node, "guest", "import", "box", kept, again[-1])
    node.run("qemu-io", "-r", "-f", "qcow2", "-c", "read -P 0x5a 500k 1k", variables)
    assert tpm() == saved
    os.truncate(exported / "nvram.raw", 1000)
    refused(node, "does not hold this firmware's UEFI variables", *again)


@pytest.mark.long
def test_a_guest_boots_its_iso_until_a_system_is_installed(node, tmp_path):
    (tmp_path / "tree").mkdir()
    (tmp_path / "tree/boot").write_bytes(node.path("/root/boot").read_bytes()[:2048])
    iso = subprocess.run([host.need("xorriso", "xorriso"), "-as", "mkisofs", "-quiet", "-b", "boot", "-no-emul-boot",
                          tmp_path / "tree"], check=True, stdout=subprocess.PIPE).stdout
    node.path("/root/own.iso").write_bytes(iso)
    node.path("/root/short.iso").write_bytes(iso[:40000])
    refused(node, "truncated", "guest", "cdrom", "box", "/root/short.iso")
    richtfest(node, "guest", "cdrom", "box", "/root/own.iso")
    assert apply_and_boot(node) == "booted from CD\n"
    console_until(node, ["richtfest", "guest", "screen", "box"], "RFB 003.008")
    richtfest(node, "guest", "snapshot", "box", "installing")

    richtfest(node, "guest", "cdrom", "box", "--eject")
    assert "installer.iso" not in node.virsh("domblklist", "box") + "".join(files(node))
    richtfest(node, "guest", "cdrom", "box", "/root/own.iso")
    assert "installer.iso" in node.virsh("domblklist", "box")

    node.virsh("destroy", "box")
    node.run("qemu-io", "-c", "write -s /root/boot 0 1024", DISKS[0])
    assert boot(node) == "system\nbooted from disk\n"
    richtfest(node, "guest", "cdrom", "box", "--eject")
    richtfest(node, "guest", "rollback", "box", "installing")
    assert node.virsh("domstate", "box") == "running"

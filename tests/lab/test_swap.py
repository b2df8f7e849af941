# SPDX-License-Identifier: GPL-3.0-or-later
"""Hardware that is replaced around a node: the whole server, with the disks moved, and so the network card that the profile names; and all disks,
where only a backup of the identity and an export of the guest are left. Nobody types anything before the node answers again. And the system, made anew
beside the old one. In the end the guest has its data."""

import dataclasses
import json
import os
import subprocess

import pytest

from richtfest_lab import host
from richtfest_lab.inputs import profile
from richtfest_lab.inputs.iso import Iso
from richtfest_lab.nodes import kept, small
from richtfest_lab.nodes.drill import GUEST, NEW, PROFILE, check_mark
from richtfest_lab.vm.command_line import nic_mac
from richtfest_lab.vm.disks import GB, Disk

pytestmark = pytest.mark.long

STICK = "/dev/disk/by-id/scsi-0QEMU_QEMU_HARDDISK_RF-STICK"
SERVICES = "richtfest-apply richtfest-disk@"
ANOTHER_SERVER, NEW_SERVER = 0x20, 0x30


def identity(node):
    """What others know a node by."""
    files = "/var/lib/richtfest/ssh/ssh_host_ed25519_key.pub /var/lib/richtfest/ssh/ssh_host_ecdsa_key.pub /etc/machine-id"
    return node.sudo(f"sha256sum {files}").stdout


def stands_in(node):
    """What `richtfest status` says of the uplink's card; None: nothing."""
    return node.status()["node"].get("uplink")


def last_words(site):
    """The messages of the last run."""
    return "\n".join(event.get("message") or "" for event in site.reports.find(run=site.reports.runs()[-1]))


def check_another_server(installed, lab, site):
    """The disks at other ports and in another order, another firmware, another card: the same node, by the host keys that its admin knows. It comes up by that card
    and says so."""
    disks = [dataclasses.replace(disk, bus="sata") for disk in reversed(installed.overlays(lab.folder))]
    node = installed.start(lab, site, installed.spec(disks, "another-server", firmware="bios", serial="RF-LAB-2", nic_first=ANOTHER_SERVER, iso=installed.iso))
    words = f"the uplink NIC {nic_mac(0)} is not in this machine, and {nic_mac(ANOTHER_SERVER)} is used as the fallback NIC"
    assert words in last_words(site) and words in stands_in(node)
    with open(node.key.known_hosts, encoding="ascii") as known:
        assert known.readline().split()[2] in node.sudo("cat /var/lib/richtfest/ssh/ssh_host_ed25519_key.pub").stdout
    assert all(state == "UU" for _, _, state in node.arrays().values())
    check_mark(node)
    return node


def name_the_card(node):
    """The profile names the new one."""
    old, new = nic_mac(0), nic_mac(ANOTHER_SERVER)
    node.sudo(f"sh -c 'sed s/{old}/{new}/ {PROFILE} >/run/new.yaml'")
    node.sudo("richtfest apply /run/new.yaml", timeout=kept.RUN_SECONDS)
    assert stands_in(node) is None
    assert new in node.ssh("cat /etc/systemd/network/20-uplink.network").stdout


def check_new_system(node, lab, site):
    """Deployed while the guest runs, and booted by the disks' own loaders. That start is an ordinary one, by the card that is named now."""
    before = identity(node)
    node.sudo("richtfest root deploy /dev/sr0 --again", timeout=kept.RUN_SECONDS)
    node.machine.eject()
    small.back_after(node, lab, site, lambda: node.sudo("systemctl reboot", check=False), kept.RUN_SECONDS)
    assert "fallback NIC" not in last_words(site)
    roots = json.loads(node.sudo("richtfest root list --json").stdout)
    assert (roots["running"], roots["before"], roots["on_trial"]) == (2, 1, False), roots
    assert identity(node) == before
    small.wait_healthy(node)
    check_mark(node)


def test_the_disks_move_into_another_server_and_get_a_new_system(lab, drilled):
    installed, site = drilled
    node = check_another_server(installed, lab, site)
    print("moved", flush=True)
    name_the_card(node)
    check_new_system(node, lab, site)


def sealed_again(lab, key, armored):
    """The how-to's lines: the backup, encrypted to a key for one installation; (that key's file, the text, its checksum)."""
    files = {name: lab.path(name) for name in ("n1.key", "n1.state.age", "n1.restore.age")}
    with open(files["n1.state.age"], "w", encoding="ascii") as file:
        file.write(armored)
    host.need("age-keygen", "age")
    script = (f"age-keygen -o n1.key; age -d -i {key.path} n1.state.age | age -a -r \"$(age-keygen -y n1.key)\" >n1.restore.age; "
              "sha256sum n1.restore.age")
    said = subprocess.run(["bash", "-euo", "pipefail", "-c", script], cwd=lab.folder, capture_output=True, text=True, check=True).stdout
    with open(files["n1.restore.age"], encoding="ascii") as file:
        return files["n1.key"], file.read(), said.split()[0]


def bring_guest(node, whole_profile):
    """The how-to's lines."""
    node.sudo("tee /run/customer.yaml", input=whole_profile)
    node.sudo("sh -e", timeout=kept.RUN_SECONDS, input=f"""mount {STICK} /mnt
        systemctl mask --runtime {SERVICES}
        systemctl stop richtfest-apply 'richtfest-disk@*'
        install -m 600 /run/customer.yaml {PROFILE}
        richtfest guest import {GUEST} /mnt/{GUEST}.qcow2
        systemctl unmask --runtime {SERVICES}
        richtfest apply --node
        """)


def test_all_disks_are_new(lab, drilled, built_iso, program):
    """A server with nothing but blank disks is the same node to everybody else."""
    installed, site = drilled
    stick = Disk("stick", 12 * GB)
    node = installed.start(lab, site, installed.spec([*installed.overlays(lab.folder), stick]))
    before = identity(node)
    node.sudo(f"sh -ec 'mkfs.xfs -q {STICK}; mount {STICK} /mnt; richtfest guest export {GUEST} /mnt; umount /mnt'", timeout=kept.RUN_SECONDS)
    state_key, text, sha256 = sealed_again(lab, node.key, node.sudo("richtfest state export").stdout)
    lab.drop(node.machine)

    changed = profile.Profile(site.pages[kept.PAGE]).set("node.restore", {"url": site.url("/n1.restore.age"), "sha256": sha256})
    whole_profile = changed.set("network.uplink.match", {"mac": nic_mac(NEW_SERVER)}).text
    site.pages.update({kept.PAGE: changed.remove("guests").text, "/n1.restore.age": text})
    iso = Iso(built_iso, lab.path("restore.iso"), program).profile_url(site.url(kept.PAGE), "--state-key", state_key)
    assert os.stat(iso.path).st_mode & 0o777 == 0o600
    spec = installed.spec([Disk("n0", **NEW), Disk("n1", **NEW), stick], "new-disks", iso=iso.path, serial="RF-LAB-3", nic_first=NEW_SERVER)
    again = small.up_to_the_node(lab, lab.start(spec), site, node.key, run=len(site.reports.runs()) + 1)
    assert site.reports.find(step="restore", state="done") and identity(again) == before
    bring_guest(again, whole_profile)
    check_mark(again)

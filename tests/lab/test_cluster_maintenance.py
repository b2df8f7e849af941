# SPDX-License-Identifier: GPL-3.0-or-later
"""Two encrypted servers and a witness carry an HA guest through a Corosync update, their reboots and a power cut."""

import json

import pytest

from richtfest_lab.benches.failover_log import phases
from richtfest_lab.errors import LabMissing
from richtfest_lab.guests import uefi_counter
from richtfest_lab.inputs import debian
from richtfest_lab.nodes.cluster import GUEST, LONG, wait_until
from richtfest_lab.nodes.container_node import PUBLISH
from richtfest_lab.nodes.encrypted_cluster import EncryptedCluster, upload

pytestmark = pytest.mark.long
TURN = "/var/lib/richtfest/update-turn.json"


@pytest.fixture
def cluster(lab, built_iso, program):
    try:
        with EncryptedCluster(lab.folder, built_iso, program) as made:
            yield made
            made.delete_disks()
    except LabMissing as missing:
        pytest.skip(str(missing))


def corosync(member):
    """(the installed version, the process that runs)"""
    return member.ssh("dpkg-query -Wf '${Version} ' corosync; pidof corosync").stdout.split()


def wait_settled(cluster, member):
    """Returns (active, standby) once the member has passed its turn on, and HTTPS is back where DNS points."""
    wait_until(lambda: member.sudo(f"test ! -e {TURN}"), f"{member.id} to finish its maintenance", pause=20)
    wait_until(cluster.https, "HTTPS at the address in DNS")
    return cluster.wait_protected(member)


def update_corosync(cluster, member):
    version, process = corosync(member)
    folder = cluster.folder / f"package-{member.id}"
    folder.mkdir()
    member.sudo("mkdir -p /srv/security")
    upload(member, "/srv/security/corosync.deb", debian.newer("corosync", f"{version}+lab1", folder))
    member.sudo("sh -es security Debian-Security", input=PUBLISH + "rm -f /etc/apt/sources.list.d/*\n"
                "echo 'deb [trusted=yes] file:/srv/security ./' >/etc/apt/sources.list\n")
    member.richtfest("update")
    wait_settled(cluster, member)
    assert corosync(member)[0] == f"{version}+lab1" and corosync(member)[1] != process


def reboot(cluster, member):
    boot = member.boot_id()
    done = member.richtfest("reboot", check=False)
    assert done.returncode in (0, 255), done.stdout + done.stderr  # 255: SSH was stopped first
    wait_until(lambda: member.boot_id() != boot, f"{member.id} to boot", pause=15)
    assert wait_settled(cluster, member)[1] is member


def cut_power(cluster, active, standby):
    earlier = len(uefi_counter.found(cluster.console(standby)))
    with cluster.recording(active) as console:
        active.machine.power_cut()
    boots, writes = uefi_counter.acknowledged(console.read_text())[-1]
    cluster.wait_guest(standby)
    (found,) = uefi_counter.found(cluster.console(standby))[earlier:]
    assert (found.variable, found.tpm, len(found.disks)) == (boots, boots, 2)
    assert all(disk[0] == boots and disk[1] >= writes for disk in found.disks)
    print("failover:", phases(standby.sudo("journalctl -b -o short-precise").stdout))
    cluster.power_on(active)
    assert wait_settled(cluster, active) == (standby, active)


def export_and_import(cluster, active):
    """The guest continues from its export, and is replicated again."""
    active.richtfest(f"guest shutdown {GUEST}")
    last = uefi_counter.acknowledged(cluster.console(active))[-1]
    earlier = len(uefi_counter.found(cluster.console(active)))
    active.richtfest(f"guest export --with-tpm {GUEST} /root")
    active.richtfest(f"guest import {GUEST} /root/{GUEST}.qcow2 /root/{GUEST}.disk2.qcow2 --replace-its-disk")
    active.richtfest("apply --node")
    wait_settled(cluster, active)
    assert uefi_counter.found(cluster.console(active))[earlier] == uefi_counter.Found(last[0], last[0], [last, last])


def resets(members):
    return [member.machine.qmp.count("RESET") for member in members]


def boots_of_the_guest(cluster, members):
    return sum(len(uefi_counter.found(cluster.console(member))) for member in members)


def test_the_guest_and_https_survive_maintenance_and_a_power_cut(cluster):
    members = n1, n2 = cluster.build_highly_available()
    wait_settled(cluster, n1)
    before, boots = resets(members), boots_of_the_guest(cluster, members)

    for member in members:
        update_corosync(cluster, member)
    assert resets(members) == before
    for member in members:
        reboot(cluster, member)
    assert boots_of_the_guest(cluster, members) == boots, "the guest was restarted instead of moved"

    survivor = n2.boot_id()
    cut_power(cluster, n1, n2)
    assert n2.boot_id() == survivor
    export_and_import(cluster, n2)
    numbers = [write for member in members for _, write in uefi_counter.acknowledged(cluster.console(member))]
    assert len(numbers) == len(set(numbers)), "the guest ran twice, or from an older disk"
    wait_until(lambda: json.loads(n1.richtfest("status --cluster --json").stdout)["healthy"], "a healthy cluster", LONG)

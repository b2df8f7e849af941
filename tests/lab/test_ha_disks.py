# SPDX-License-Identifier: GPL-3.0-or-later
"""A highly available guest with data disks and a TPM, on one cluster in user-mode Linux. The tests run in order.

The guest writes only to its boot disk, so the tests write to the others through its QEMU. UEFI is too slow here, so the
TPM is added to the BIOS guest's definition, and a file among its state stands for a key."""

import os
import shutil

import pytest

from richtfest_lab.benches import uml
from richtfest_lab.benches.ha_bench import GUEST, SECONDS, Site, until
from richtfest_lab.errors import LabMissing
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.long

TPM = "<tpm model='tpm-crb'><backend type='emulator' version='2.0'/></tpm>"
POOL = "/var/lib/libvirt/images"


class DiskSite(Site):
    data_disks, ha = ["64 MiB"], "true"

    def profile(self, node):
        sizes = ", ".join(f"{{size: {size}}}" for size in self.data_disks)
        return super().profile(node).replace("ha: true", f"ha: {self.ha}, data_disks: [{sizes}]")

    def form(self):
        self.found()
        write(self.n1, 1, 0x11)
        self.n1.sh(f"virsh dumpxml --inactive {GUEST} | sed \"s|</devices>|{TPM}&|\" >/run/tpm.xml\n"
                   "virsh define /run/tpm.xml")
        self.complete()


@pytest.fixture(scope="module")
def site(built_iso):
    folder = os.path.join(LOGS, "ha-disks")
    shutil.rmtree(folder, ignore_errors=True)
    try:
        uml.check_it_runs()
        made = DiskSite(built_iso, folder)
    except LabMissing as missing:
        pytest.skip(str(missing))
    with made:
        made.form()
        yield made


def qemu_io(node, index, command):
    """Returns what QEMU has printed, which goes to its log."""
    log = f"/var/log/libvirt/qemu/{GUEST}.log"
    device = f"/machine/peripheral/virtio-disk{index + 2}/virtio-backend"
    return node.sh(f"seen=$(wc -c <{log})\n"
                   f"virsh qemu-monitor-command {GUEST} --hmp 'qemu-io -d {device} \"{command}\"'\n"
                   f"sleep 2; tail -c +$((seen + 1)) {log}")


def write(node, index, byte):
    assert "wrote 4096/4096" in qemu_io(node, index, f"write -f -P {byte} 0 4k")


def holds(node, index, byte):
    said = qemu_io(node, index, f"read -P {byte} 0 4k")
    assert "read 4096/4096" in said
    return "verification failed" not in said


def sources(node):
    return [line.split()[1] for line in node.sh(f"virsh -q domblklist {GUEST}").splitlines() if line.strip()]


def refusal(node, command):
    code, said = node.run(f"richtfest {command} 2>&1", SECONDS, check=False)[:2]
    assert code != 0, said
    return said


def entry(node):
    return node.bundle()["guests"][GUEST].get("ha", {})


def assert_one_history(site):
    numbers = [number for node in (site.n1, site.n2) for _, number in node.counted()]
    assert len(numbers) == len(set(numbers))


def test_enabling_replicates_every_disk(site):
    active, standby = site.protected(site.n1)
    assert sources(active) == ["/dev/drbd0", "/dev/drbd256"]
    assert holds(active, 1, 0x11) and not holds(active, 1, 0x12)
    assert standby.replica().count("ds:UpToDate/UpToDate") == 2
    until("the image files are deleted", lambda: not active.sh(f"ls -A {POOL} | grep -E 'qcow2|original' || :"))


def test_live_move(site):
    active, standby = site.protected(site.n1)
    boots = active.counted()[-1][0]
    write(active, 1, 0x22)
    active.sh(f"richtfest guest move {GUEST} {standby.name}")
    assert site.protected(standby)[0] is standby and standby.counted()[-1][0] == boots
    assert holds(standby, 1, 0x22)


def test_power_cut_keeps_the_data_disk_and_a_new_tpm_key(site):
    active, standby = site.protected(site.n1)
    key = f"/var/lib/libvirt/swtpm/$(virsh -q domuuid {GUEST})/tpm2/key"
    active.sh(f"systemctl stop richtfest-cluster-sync.timer; echo new >{key}")
    until("the key is published", lambda: standby.sh(f"cat /var/lib/richtfest/guests/{GUEST}/tpm/tpm2/key 2>&- || :"))
    write(active, 1, 0x33)
    active.power_cut()
    standby.wait_writing()
    assert holds(standby, 1, 0x33) and standby.sh(f"cat {key}").strip() == "new"
    active.start()
    assert site.protected(standby)[0] is standby
    assert_one_history(site)


def test_adding_and_growing_a_data_disk(site):
    active, standby = site.protected(site.n1)
    boots = active.counted()[-1][0]
    site.data_disks = ["64 MiB", "32 MiB"]
    site.apply(active)
    assert site.protected(active)[0] is active and active.counted()[-1][0] == boots + 1
    assert sources(active)[2] == "/dev/drbd512" and standby.replica().count("ds:UpToDate/UpToDate") == 3
    write(active, 2, 0x44)
    active.sh(f"richtfest guest resize {GUEST} '96 MiB' --disk 3; richtfest cluster sync")
    assert entry(active)["data_sizes"] == [80 << 20, 120 << 20]
    assert int(standby.sh("cat /sys/block/drbd512/size")) * 512 == 120 << 20


def test_shutdown_export_and_start(site):
    active, standby = site.protected(site.n1)
    write(active, 1, 0x55)
    active.sh(f"mkdir -p {POOL}/export")
    assert "shut it down first" in refusal(active, f"guest export {GUEST} {POOL}/export")
    assert "run the command there" in refusal(standby, f"guest shutdown {GUEST}")
    active.sh(f"richtfest guest shutdown {GUEST}")
    last = active.counted()[-1]
    active.sh("richtfest cluster sync; systemctl start richtfest-apply.service\n"
              f"richtfest guest export {GUEST} {POOL}/export; cp {POOL}/export/*.qcow2 /run/lab")
    assert "verification failed" not in active.sh(f"qemu-io -r -c 'read -P 0x55 0 4k' /run/lab/{GUEST}.disk2.qcow2")
    assert active.counted()[-1] == last and active.protection()["reason"] == "stopped"
    active.sh("richtfest apply --node")
    assert site.protected(active)[0] is active and active.counted()[-1][0] == last[0] + 1
    assert_one_history(site)


def import_command(site):
    files = [f"/run/lab/{GUEST}{infix}.qcow2" for infix in ("", ".disk2", ".disk3")[:1 + len(site.data_disks)]]
    return f"guest import {GUEST} {' '.join(files)} --replace-its-disk"


def test_import_keeps_the_replicated_disks_as_files(site):
    active, standby = site.protected(site.n1)
    volume = active.volume()
    write(active, 1, 0x66)
    assert "shut it down first" in refusal(active, import_command(site))
    assert "run the command there" in refusal(standby, import_command(site))
    active.sh(f"richtfest guest shutdown {GUEST}; richtfest {import_command(site)}")
    assert "verification failed" not in active.sh(f"qemu-io -r -c 'read -P 0x66 0 4k' {POOL}/*.before-*.disk2.qcow2")
    until("the old replica is deleted", lambda: volume not in standby.sh("lvs; losetup"))
    active.sh("richtfest apply --node")
    active = site.protected(active)[0]
    assert active.volume() != volume and holds(active, 1, 0x55)


def test_import_when_the_host_is_lost_during_a_resync(site):
    active, standby = site.protected(site.n1)
    volume = active.volume()
    standby.throttle_resync()
    standby.sh(f"drbdadm adjust {volume}; drbdadm invalidate {volume}/0")
    standby.wait_replica("cs:SyncTarget")
    active.power_cut()
    until("no replica is usable", lambda: standby.protection().get("reason") == "no-current-replica", 15)
    until("the leader follows", lambda: standby.bundle()["leader"] == standby.name)
    assert f"replica {volume} on {active.name}" in standby.sh(f"richtfest {import_command(site)}")
    standby.sh("echo 'global { usage-count no; }' >/etc/drbd.d/global_common.conf\n"
               "richtfest apply --node")
    standby.wait_writing()
    assert not entry(standby) and holds(standby, 1, 0x55)
    active.start()
    until("the old host retires the replica", lambda: volume not in active.sh("ls /etc/drbd.d"))
    assert volume in active.sh(f"lvs; ls {POOL}/replicas 2>&- || :") and GUEST not in active.sh("virsh list --all")

# SPDX-License-Identifier: GPL-3.0-or-later
"""The disks of a ZFS pool with the node's kernel in QEMU, because user-mode Linux has no ZFS; and its module."""

import json
import os
import subprocess

import pytest
from test_pool_disks import MARK, MOUNT, Node

from richtfest_lab.benches.container import TOP
from richtfest_lab.benches.ha_bench import until
from richtfest_lab.benches.installation import KILLED, SIZE
from richtfest_lab.benches.workbench import file_arguments
from richtfest_lab.faults.powered import QEMU, bench_with
from richtfest_lab.inputs.zfs_module import beside_node_root, compiled_module
from richtfest_lab.nodes.container_node import STATE
from richtfest_lab.suite import LOGS
from richtfest_lab.vm.disks import GB, Disk

pytestmark = pytest.mark.long
STOP = f"""umount {MOUNT}; zpool export rf_pool_bulk; udevadm settle
for name in /dev/mapper/*_data?; do test ! -e $name || cryptsetup close $name; done"""
# The newer kernel is a copy without headers. It gets the calls that its package would make.
KERNELS = """tar -C root -xf "$2"; cp -r "$3/." root; chroot root sh -ex <<'END'
old=$(ls /usr/lib/modules) new=9.9-amd64 module=/usr/lib/richtfest/zfs-module
echo 'link_in_boot = yes' >/etc/kernel-img.conf; echo initrd | tee /boot/initrd.img-$old >/boot/initrd.img-$new
$module update; test -z "$(find /usr/lib/modules -name 'zfs.ko*')"
mkdir -p /var/lib/richtfest/pools; echo '{"kind": "zfs"}' >/var/lib/richtfest/pools/bulk.json
$module update; modinfo -k $old -n zfs
cp /boot/vmlinuz-$old /boot/vmlinuz-$new; linux-update-symlinks install $new /boot/vmlinuz-$new
/etc/kernel/postinst.d/00-richtfest-zfs; test $(readlink /boot/vmlinuz) = vmlinuz-$old
if $module update; then exit 1; fi; test $(readlink /boot/initrd.img) = initrd.img-$old
ln -s $old /usr/lib/modules/$new; $module update; test $(readlink /boot/vmlinuz) = vmlinuz-$new
END"""


class ZfsNode(Node):
    def boot(self, lab, iso, folder, count):
        self.text = self.text.replace("kind: xfs", "kind: zfs")
        subprocess.run(["sh", "-ec", 'tar -xf "$0"; cp var/lib/dkms/zfs/*/*/*/module/*.xz .; rm -r var; xz -d *.xz; '
                        "strip pool_steps richtfest; tar -cf ../own.tar .", compiled_module(LOGS)],
                       cwd=folder, check=True)
        disks = [Disk("d0", SIZE), *(Disk(f"p{place}", 2 * GB) for place in range(count))]
        self.bench = bench_with(QEMU, iso, disks, lab.path("bench"), LOGS)
        self.bench.spec.extra += file_arguments(lab.path("own.tar"), "own")
        lab.take(self.bench)
        self.run(f"mkdir -p /run/own {STATE}; cd /run/own; tar -xf /dev/disk/by-id/virtio-RF-OWN\n"
                 "insmod spl.ko; insmod zfs.ko; ln -sf true /usr/bin/systemctl")

    def unplug(self, name):
        disk = self.bench.disk(name)
        self.bench.pull(name)
        until("the disk is gone", lambda: disk.serial not in self.run("udevadm settle; lsblk -dno SERIAL"))
        return disk

    def plug(self, disk):
        self.bench.plug(disk)
        until("the disk appears", lambda: disk.serial in self.run("udevadm settle; lsblk -dno SERIAL"))

    def write(self, text):
        self.run(f"echo {text} >{MARK}; zpool sync")

    def replace(self, name, fresh):
        self.write("replaced")
        self.unplug(name)  # of an idle pool
        assert self.problems() == ["pool/bulk/degraded"]
        self.plug(Disk(fresh, 2 * GB))
        self.apply()
        self.run("zpool wait rf_pool_bulk")
        self.apply()  # records the disk as in sync, as the monitoring would
        assert self.problems() == []


def test_a_kernel_is_selected_only_with_its_module():
    beside_node_root(LOGS, KERNELS, compiled_module(LOGS), TOP / "image/data/root")


def test_a_mirror_is_created_repaired_and_never_starts_outdated(lab, built_iso, program):
    node = ZfsNode(lab, built_iso, program)
    for step in ("zpool", "mark/1"):
        node.apply(KILLED, f"pool/bulk/{step}:applied")
    node.apply()
    node.run(f"cd {os.path.dirname(MARK)}; qemu-img create -qf qcow2 a 1G\n"
             "qemu-io -t none -c 'write -P 7 512 1M' -c flush -c 'read -P 7 512 1M' a; rm a")
    node.replace("p0", "p2")
    node.run(STOP)
    outdated = node.unplug("p1")
    node.apply()
    assert node.run(f"cat {MARK}") == "replaced\n" and node.problems() == ["pool/bulk/degraded"]
    node.run(f"echo newest >{MARK}; {STOP}")
    current = node.unplug("p2")
    node.plug(outdated)
    assert "outdated data" in node.apply(3)
    node.unplug("p1")
    node.plug(current)
    node.apply()
    node.plug(outdated)
    node.apply()
    assert node.run(f"zpool wait rf_pool_bulk; cat {MARK}") == "newest\n" and node.problems() == []
    node.bench.put(f"{STATE}/profile.yaml", node.text.replace("count: 2", "count: 3"))
    assert "cannot be changed" in node.apply(3)
    for name in ("p1", "p2"):
        node.unplug(name)
    node.run(f"echo lost >{MARK} &")
    until("the alert", lambda: "suspended" in str(node.pool()["problems"]))
    assert "suspended" in node.apply(3)


def test_each_disk_of_an_encrypted_raidz_has_a_recovery_key(lab, built_iso, program):
    node = ZfsNode(lab, built_iso, program, 3, "raid5", "  encryption: {unlock: passphrase}\n")
    node.encrypt()
    node.apply()
    assert node.run("zpool status -P").count("/dev/mapper/") == 3
    node.replace("p0", "p3")
    node.run(STOP)
    node.apply()
    node.run(f"""{STOP}; awk '$2 ~ "^/run/richtfest/" {{ print $2 }}' /proc/mounts | sort -r | xargs -r umount
             vgchange -an; dmsetup remove_all""")
    assert "--key" in node.apply(3)
    for member in (1, 2, 3):
        (sealed,) = json.loads(node.run(f"richtfest secrets show --json storage/pool-bulk.{member}"))
        key = node.key.decrypt(sealed["age"]).split()[-1]
        node.run(f"echo {key} | richtfest pool start bulk --key", 3 * (member < 3))
    node.run(f"richtfest pool start bulk; grep replaced {MARK}")

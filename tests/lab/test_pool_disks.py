# SPDX-License-Identifier: GPL-3.0-or-later
"""A pool's disks with real md, LUKS and XFS in user-mode Linux."""

import json
import os
import pathlib
import re
import shutil

import pytest
from richtfest_lab.benches.installation import HEAD, KILLED, SIZE
from richtfest_lab.benches.uml import MOUNT_HOSTFS
from richtfest_lab.faults.powered import UML, bench_with
from richtfest_lab.inputs.keys import Key
from richtfest_lab.nodes.container_node import STATE
from richtfest_lab.nodes.container_site import build_helper
from richtfest_lab.vm.disks import GB, Disk

pytestmark = pytest.mark.parametrize("kernel", [UML], indirect=True)

MOUNT, ARRAY = "/var/lib/libvirt/pools/bulk", "/dev/md/pool-bulk"
MARK = f"{MOUNT}/images/mark"
STORAGE = """storage:
  disks: {{match: {{serial: RF-D*}}}}
  level: single
  pools: [{{name: bulk, kind: xfs, disks: {{match: {{serial: RF-P*}}, count: {count}}}, level: {level}}}]
"""
STOP = f"""umount {MOUNT}; udevadm settle
for name in $(lsblk -nro NAME,TYPE {ARRAY} | sed -n 's/ crypt$//p'); do cryptsetup close $name; done
mdadm --stop {ARRAY}; udevadm settle"""


class Node:
    """Its system disk is vda, and the pool's disks follow."""

    def __init__(self, lab, iso, program, count=2, level="raid1", more=""):
        folder = pathlib.Path(lab.path("programs"))
        folder.mkdir()
        build_helper("pool_steps", program, folder)
        shutil.copy(program, folder)
        self.key = Key(folder)
        head = HEAD[:HEAD.index("ssh-ed25519")] + self.key.public + HEAD[HEAD.index("]\nnetwork"):]
        self.text = head + STORAGE.format(count=count, level=level) + more
        self.boot(lab, iso, folder, count)
        self.run("cp /run/own/richtfest /usr/bin")
        self.bench.put(f"{STATE}/profile.yaml", self.text)

    def boot(self, lab, iso, folder, count):
        disks = [Disk("d0", SIZE), *(Disk(f"p{place}", 2 * GB, detect_zeroes=True) for place in range(count))]
        self.bench = lab.take(bench_with(UML, iso, disks, lab.path("bench"), os.path.dirname(lab.folder)))
        self.run(f"mkdir -p /run/own {STATE}; {MOUNT_HOSTFS} -o ro,{folder} none /run/own")

    def encrypt(self):
        """Installs as far as the unlocked array data."""
        self.run(f"mv {STATE}/profile.yaml /run/stored.yaml")
        assert self.bench.install(self.text, "root/unpack:before")[0] == KILLED
        self.run(f"mv /run/stored.yaml {STATE}/profile.yaml")

    def run(self, script, status=0):
        code, output = self.bench.run(f"set -e; {script}", 900, check=False)
        print(output)
        assert code == status, script
        return output

    def apply(self, status=0, kill_at=""):
        return self.run(f"udevadm settle; RICHTFEST_KILL_AT={kill_at} /run/own/pool_steps", status)

    def pool(self):
        return json.loads(self.run("udevadm settle; richtfest pool list --json || true"))[0]

    def problems(self):
        return [problem["key"] for problem in self.pool()["problems"]]

    def synchronize(self):
        """With the call that mdadm's monitor makes on a node."""
        self.run(f"mdadm --wait {ARRAY} || true; richtfest md-event RebuildFinished {ARRAY}")

    def unplug(self, number):
        self.run(f"udevadm settle; echo virtio{number} >/sys/bus/virtio/drivers/virtio_blk/unbind; udevadm settle")

    def plug(self, number):
        self.run(f"""echo virtio{number} >/sys/bus/virtio/drivers/virtio_blk/bind
                 mount --bind /run/serial{number} /sys/bus/virtio/devices/virtio{number}/block/*/serial
                 udevadm settle""")


@pytest.mark.core
def test_a_pool_is_created_repaired_and_never_formatted_again(lab, built_iso, program, kernel):
    node = Node(lab, built_iso, program)
    node.run("mkfs.xfs -q /dev/vdc")
    assert "RF-P1" in node.apply(3) and "vdb1" not in node.run("lsblk; blkid /dev/vdc | grep xfs")
    node.bench.put(f"{STATE}/profile.yaml", node.text + "  foreign: {wipe: [RF-P1]}\n")
    for step in ("partition/1", "array/pool-bulk", "filesystem", "mark/1"):
        node.apply(KILLED, f"pool/bulk/{step}:applied")
    node.bench.put(f"{STATE}/profile.yaml", node.text)
    node.apply()
    node.run(f"echo first >{MARK}; {STOP}")
    assert node.problems()[0] == "pool/bulk"
    node.apply()
    assert node.problems() == [] and len(node.pool()["disks"]) == 2
    node.run(f"mdadm {ARRAY} --fail /dev/vdb4")
    assert "RF-P0" in node.pool()["problems"][0]["message"]
    node.run(f"mdadm {ARRAY} --remove /dev/vdb4; blkdiscard -f /dev/vdb; udevadm settle; blockdev --rereadpt /dev/vdb")
    node.apply()
    node.synchronize()
    node.run(STOP)
    node.unplug(2)
    node.apply()
    assert node.run(f"cat {MARK}") == "first\n" and node.problems() == ["pool/bulk/degraded"]
    node.run(f"echo second >{MARK}; {STOP}")
    node.unplug(1)
    node.plug(2)
    assert "outdated data" in node.apply(3)
    node.plug(1)
    node.apply()
    assert node.run(f"cat {MARK}") == "second\n"
    node.run(STOP)
    node.run("for disk in /dev/vd[b-z]; do blkdiscard -f $disk; udevadm settle; blockdev --rereadpt $disk; done")
    assert "not created empty" in node.apply(3)
    node.run("richtfest pool forget bulk")
    node.apply()
    assert node.run(f"ls {MOUNT}/images") == ""


@pytest.mark.long
def test_the_nodes_key_or_the_pools_recovery_key_unlocks_it(lab, built_iso, program, kernel):
    node = Node(lab, built_iso, program, 3, "raid5", "  encryption: {unlock: passphrase}\n")
    node.encrypt()
    assert "part" not in node.run("lsblk /dev/vd[b-d]")
    node.apply()
    node.run(f"echo top-secret >{MARK}; sync; blkid {ARRAY} | grep crypto_LUKS; {STOP}")
    node.apply()
    (sealed,) = json.loads(node.run("richtfest secrets show --json storage/pool-bulk"))
    key = node.key.decrypt(sealed["age"]).split()[-1]
    node.run(f"""{STOP}; awk '$2 ~ "^/run/richtfest/" {{ print $2 }}' /proc/mounts | sort -r | xargs -r umount
             vgchange -an; dmsetup remove_all""")
    assert "--key" in node.apply(3)
    node.run("echo wrong | richtfest pool start bulk --key", 3)
    node.run(f"echo {key} | richtfest pool start bulk --key; grep top-secret {MARK}")


CEPH = """cluster:
  id: {id}
  nodes: [{{id: {id}, endpoint: 192.0.2.1}}, {{id: n2, endpoint: 192.0.2.2}}, {{id: n3, endpoint: 192.0.2.3}}]
  pools: [{{name: bulk, kind: ceph, disks: {{match: {{serial: RF-P*}}, count: 2}}}}]
"""


@pytest.mark.long
def test_ceph_gets_encrypted_disks_that_are_labelled_only_once(lab, built_iso, program, kernel):
    node, osds = Node(lab, built_iso, program, more="  encryption: {unlock: passphrase}\n"), "/run/richtfest/pool-osds"
    node.encrypt()
    text = re.sub(r"  pools: .*\n", "", node.text) + CEPH.format(id=re.search(r"id: (\S+)", node.text)[1])
    node.bench.put(f"{STATE}/profile.yaml", text)
    for step in ("encryption/1", "label/1", "mark/1"):
        node.apply(KILLED, f"pool/bulk/{step}:applied")
    node.apply()
    assert node.run(f"head -qn1 {osds}/*") == "richtfest blank device\n" * 2
    assert node.run("lsblk -nro FSTYPE /dev/vd[bc]").count("crypto_LUKS") == 2
    node.run(f"""for osd in {osds}/*; do echo used | dd of=$osd conv=fsync; udevadm settle
             cryptsetup close $(readlink $osd); done
             sgdisk --zap-all /dev/vdc; udevadm settle; blockdev --rereadpt /dev/vdc""")
    node.apply()
    assert node.run(f"head -qn1 {osds}/*") == "used\nrichtfest blank device\n"

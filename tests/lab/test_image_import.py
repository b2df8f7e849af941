# SPDX-License-Identifier: GPL-3.0-or-later
"""`richtfest image import` after a real installation, with an ISO file and with a drive."""

import json

import pytest
from richtfest_lab.benches.installation import OTHER, text_of
from richtfest_lab.benches.small_medium import xxh3
from richtfest_lab.benches.workbench import THIN_MEDIUM
from richtfest_lab.faults.powered import UML, bench_at_power

pytestmark = [pytest.mark.long, pytest.mark.parametrize("kernel", [UML], indirect=True)]

POOL = "/var/lib/libvirt/images"
SPARE = f"{POOL}/base/spare.qcow2"


def make_medium(bench):
    """/run/m: the bench's medium plus an image that no guest needs. /run/m.iso: the same without the root."""
    manifest = json.loads(bench.run(f"cat {THIN_MEDIUM}/richtfest/manifest.json")[1])
    manifest = {key: manifest[key] for key in ("richtfest", "version", "kernel", "payloads")}  # the console is slow
    manifest["payloads"].append({"path": "/guests/spare.qcow2", "size": 5, "sha256": "0" * 64, "xxh3": xxh3(b"spare")})
    bench.run(f"mkdir -p /run/m/richtfest && cp -r {THIN_MEDIUM}/guests /run/m && ln -s {THIN_MEDIUM}/live /run/m")
    bench.put("/run/m/guests/spare.qcow2", "spare")
    bench.put("/run/m/richtfest/manifest.json", json.dumps(manifest))
    bench.run("xorriso -as mkisofs -r -volid RICHTFEST -o /run/m.iso /run/m")


def refused(bench, arguments, status, reason):
    code, said = bench.run(f"richtfest image import {arguments}", check=False)
    assert code == status and reason in said, said


def test_spare_images_are_imported_later(lab, built_iso, kernel):
    with bench_at_power(lab, built_iso, "raid1x2", "bench") as (bench, _):
        bench.start()
        make_medium(bench)
        for event in bench.events(text_of("raid1x2"), command="richtfest apply /run/profile.yaml --medium /run/m"):
            print(event, flush=True)
            assert event.get("exit", 0) == 0
        bench.run(f"mkdir -p /var/lib/richtfest {POOL} && mount -o subvol=state /dev/md/system /var/lib/richtfest")
        refused(bench, "/run/m.iso", 3, "is not mounted")
        bench.run(f"mount /dev/rf_*/images {POOL}")
        refused(bench, "", 2, "no Richtfest ISO is attached")
        refused(bench, "/run/none.iso", 2, "No such file")
        bench.run(f"richtfest image import --unattended && test ! -e {SPARE}")

        drive = f"/dev/disk/by-id/virtio-RF-{OTHER.upper()}"
        bench.run(f"wipefs -a {drive} && dd if=/run/m.iso of={drive} conv=fsync && udevadm trigger --settle {drive}")
        assert "1 image imported" in bench.run("richtfest image import --unattended")[1]
        bench.run(f"test ! -e {POOL}/base/.pending && rm {SPARE}")

        bench.run("modprobe loop")  # on a node, the initrd loads it
        assert "1 image imported" in bench.run("richtfest image import /run/m.iso")[1]
        assert bench.run(f"cat {SPARE}")[1] == "spare"
        assert "iso9660" not in bench.run("cat /proc/mounts")[1]

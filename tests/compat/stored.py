#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Records what a release stores: backups, and a cluster's state with an unused ticket. Run it as root, after make iso.

    tests/compat/stored.py COMMIT SOURCE_TREE/build/richtfest

The archives in releases/COMMIT hold keys that were made for this recording and protect nothing.
tests/lab/test_release_backups.py and tests/network/test_members_release.py open them with today's program.
"""

import contextlib
import glob
import os
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).resolve().parent
STATE, POOL = "/var/lib/richtfest", "/var/lib/libvirt/images"
BACKUPS, CLUSTER = "test-only-backups.tar.gz", "test-only-cluster.tar.gz"
MIB = 1 << 20
# `box` is stored in format 1, and `erp` in format 2.
GUESTS = """backup: {repository: /srv/backup}
guests:
  - {name: box, recipe: custom, cores: 1, memory: 128 MiB, disk: 1 GiB,
     settings: {health: running, firmware: uefi, tpm: true}}
  - {name: erp, recipe: custom, cores: 1, memory: 128 MiB, disk: 1 GiB, data_disks: [{size: 9 MiB}],
     settings: {health: running, firmware: bios}}
"""
DISKS = ("box", "erp", "erp.disk2")
FIRMWARE = "cd /var/lib/libvirt; sha256sum qemu/nvram/box* swtpm/*/*/*.permall"
CLUSTER_GUESTS = ("{name: web, recipe: debian}", "{name: box, recipe: debian, node: n2}")


def archives(name: str) -> list[Path]:
    """One for each release that has it."""
    return sorted(HERE.glob(f"releases/*/{name}"))


def disk_content(name: str, generation: int) -> bytes:
    """A boot sector that halts, then data in the first and third segment, with a hole between them."""
    halt = b"\xfa\xf4\xeb\xfd".ljust(510, b"\0") + b"\x55\xaa"
    return (halt + f"{name}, generation {generation}".encode()).ljust(9 * MIB - 512, b"\0") + name.encode().ljust(512)


def record_backups(program: str, scratch: Path, archive: Path) -> None:
    """Two generations of both guests: the first one while they run, the second one incremental."""
    from richtfest_lab.nodes.container_node import ContainerNode

    with contextlib.closing(ContainerNode(str(scratch), program)) as node:
        node.start()
        node.configure(GUESTS)
        for name in DISKS:
            node.path(f"/root/{name}").write_bytes(disk_content(name, 1))
        node.run("richtfest", "guest", "import", "box", "/root/box")
        node.run("richtfest", "guest", "import", "erp", "/root/erp", "/root/erp.disk2")
        node.run("richtfest", "apply", "--node")
        node.run("richtfest", "backup", "login", input="RESTIC_PASSWORD=test-only\n")
        node.run("richtfest", "backup", "run")
        node.virsh("destroy box; destroy erp")
        for name in DISKS:
            node.path("/root/start").write_bytes(disk_content(name, 2)[:1024])
            node.run("qemu-io", "-c", "write -s /root/start 0 1024", f"{POOL}/{name}.qcow2")
        node.run("richtfest", "backup", "run")
        node.run("sh", "-ec", f"{FIRMWARE} >/root/firmware.sha256")
        node.run("tar", "-czf", "/root/archive", "-C", "/", "srv/backup", STATE[1:], "root/firmware.sha256")
        archive.write_bytes(node.path("/root/archive").read_bytes())


def record_cluster(scratch: Path, archive: Path) -> None:
    """n1 and n2 are members, `web` is provisioned, and n3 has a ticket."""
    import members

    with members.Site() as site:
        n1 = site.install(1, site.profile(1, 0, CLUSTER_GUESTS[:1]))
        web = n1.path(f"{STATE}/guests/web")
        web.mkdir()
        (web / "address").write_text("10.20.0.77\n")
        (web / "settled.json").write_text('{"recipe": "debian"}\n')
        n1.apply(site.profile(1, 3, CLUSTER_GUESTS))
        n2 = site.install(2, site.profile(2, 3))
        n2.join(n1.ticket("n2"))
        # A ticket lasts 30 days at most, so this one is issued in the future.
        library = glob.glob("/usr/lib/*/faketime/libfaketime.so.1")[0]
        script = f"mkdir /dev/shm; LD_PRELOAD={library} FAKETIME=+70y richtfest cluster ticket n3"
        (scratch / "n3.ticket").write_text(n1.run("sh", "-ec", script).stdout)
        (scratch / "n3.yaml").write_text(site.profile(3, 3))
        n2.sync()
        for node in (n1, n2):
            subprocess.run(["cp", "-a", node.path(STATE), scratch / node.id], check=True)
    # pax keeps the nanoseconds of modification times, which the bundle records.
    subprocess.run(["tar", "--format=pax", "-czf", archive, "-C", scratch, "n1", "n2", "n3.ticket", "n3.yaml"],
                   check=True)


def main(release: str, program: str) -> None:
    os.environ["RF_PROGRAM"] = program
    sys.path += [str(HERE.parent / "lab"), str(HERE.parent / "network")]
    with tempfile.TemporaryDirectory() as scratch:
        record_cluster(Path(scratch), HERE / "releases" / release / CLUSTER)
    with tempfile.TemporaryDirectory() as scratch:
        record_backups(program, Path(scratch), HERE / "releases" / release / BACKUPS)


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit(__doc__)
    main(sys.argv[1], os.path.abspath(sys.argv[2]))

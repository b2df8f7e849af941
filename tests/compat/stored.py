#!/usr/bin/env python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""Records what a release stores, as releases/COMMIT/test-only-PART.tar.gz. Run it as root, after make iso.

    tests/compat/stored.py COMMIT build/releases/COMMIT/build/richtfest PART...

    backups     both backup formats, with firmware state             tests/lab/test_release_backups.py
    cluster     a cluster's state and an unused ticket               tests/network/test_members_release.py
    replica     a standby with a guest's replica                     tests/lab/test_release_state.py
    restores    an interrupted restore, and the installer's mark     tests/lab/test_release_state.py
    records     user records, a fleet request and the audit log      tests/lab/test_release_state.py
    rollback    an interrupted rollback, with a disk in a pool       tests/lab/test_release_state.py
    shared      a cluster's shared pool, with its owner record       tests/lab/test_release_state.py
    users       the list of changes to users and groups              tests/lab/test_release_users.py

The archives hold keys that were made for this recording and protect nothing.
"""

import contextlib
import glob
import json
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
STATE, POOL = "/var/lib/richtfest", "/var/lib/libvirt/images"
BACKUPS, CLUSTER = "test-only-backups.tar.gz", "test-only-cluster.tar.gz"
REPLICA, RESTORES, RECORDS = (f"test-only-{part}.tar.gz" for part in ("replica", "restores", "records"))
ROLLBACK, SHARED, USERS = (f"test-only-{part}.tar.gz" for part in ("rollback", "shared", "users"))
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
BOX_DISKS = ("box", "box.disk2")
BOX_IMAGES = tuple(f"{POOL}/{name}.qcow2" for name in BOX_DISKS)
SPLIT_IMAGES = (BOX_IMAGES[0], "/var/lib/libvirt/pools/bulk/images/box.disk2.qcow2")
BOX = """guests:
  - {name: box, recipe: custom, cores: 1, memory: 128 MiB, disk: 1 GiB, data_disks: [{size: 1 GiB}],
     settings: {health: running, firmware: bios}%s}
"""
FLEET = "access: {fleet: true}\n"
OFFICE = """access:
  fleet: true
  vpn:
    endpoint: n1.test.example
    peers: [{name: lost, public_key: "xTIBA5rboUvnH4htodjb6e697QjLERt1NAB4mZqp8Dg="}]
directories:
  - {name: office, realm: corp.example, server: dc01.corp.example, address: 192.0.2.50, ou: Hosted, ca: %s}
"""
# Keeps a copy of each request that the workstation sends.
COPYING_SSH = """#!/bin/sh
case "$*" in *"fleet serve"*) tee "$(mktemp "$HOME/request.XXXXXX")" | /usr/bin/ssh "$@"; exit; esac
exec /usr/bin/ssh "$@"
"""
# libvirt reverts one disk after the other. This qemu-img stops it before the second.
STALLING_QEMU_IMG = """#!/bin/sh
case "$*" in *snapshot*-a*disk2*) touch /run/stalled; exec sleep infinity;; esac
exec /usr/bin/qemu-img.real "$@"
"""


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


def record_cluster(_program: str, scratch: Path, archive: Path) -> None:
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


def pack(archive: Path, folder: Path, *names: str) -> None:
    subprocess.run(["tar", "--format=pax", "--sparse", "--exclude=*/backup/cache", "-czf", archive, "-C", folder,
                    *names], check=True)


def keep(node: Any, folder: Path, *paths: str) -> None:
    """Copies files of a container to the same paths below `folder`."""
    folder.mkdir()
    subprocess.run(["cp", "-a", "--parents", *(path[1:] for path in paths), folder], cwd=node.folder / "upper",
                   check=True)


def import_box(node: Any) -> None:
    for name in BOX_DISKS:
        node.path(f"/root/{name}").write_bytes(disk_content(name, 1))
    node.run("richtfest", "guest", "import", "box", *(f"/root/{name}" for name in BOX_DISKS))
    node.run("richtfest", "apply", "--node")


def advance_box(node: Any, images: tuple[str, ...] = BOX_IMAGES) -> None:
    """Stops the guest and turns its disks into generation 2."""
    node.virsh("destroy", "box")
    for name, image in zip(BOX_DISKS, images, strict=True):
        node.path("/root/start").write_bytes(disk_content(name, 2)[:1024])
        node.run("qemu-io", "-c", "write -s /root/start 0 1024", image)


def record_replica(program: str, scratch: Path, archive: Path) -> None:
    """The standby n2 after a first transfer and an increment, which brought generation 2."""
    from richtfest_lab.nodes.container_site import Site

    with Site() as site:
        site.open(str(scratch))
        n1 = site.add(1, program, site.profile(1) + BOX % ", replicate: {to: n2, every: 1h}")
        n2 = site.add(2, program, site.profile(2))
        for node in (n1, n2):
            node.stored("/etc/systemd/system/richtfest-replicate@.service.d/bench.conf").write_text(
                "[Unit]\nConditionPathExists=/nonexistent\n")
            node.start()
        n1.run("richtfest", "apply", "--node")
        n1.run("richtfest", "cluster", "ticket", "n2", "--output", "/root/ticket")
        n2.run("richtfest", "cluster", "join", "-", input=n1.path("/root/ticket").read_text())
        n2.run("richtfest", "apply", "--node")
        import_box(n1)
        for node in (n1, n2):
            node.run("richtfest", "cluster", "sync")
        n1.run("richtfest", "guest", "replicate", "box")
        advance_box(n1)
        n1.run("richtfest", "guest", "replicate", "box")
        n2.run("richtfest", "cluster", "sync")
        keep(n2, scratch / "standby", STATE, f"{POOL}/copies")
    pack(archive, scratch, "standby")


def record_restores(program: str, scratch: Path, archive: Path) -> None:
    """A repository with two generations, and two nodes that are to get the first: `interrupted` has restored its boot
    disk but not its data disk, and `reinstalled` has not booted yet."""
    from richtfest_lab.network import rest_server
    from richtfest_lab.nodes.container_site import REPOSITORY
    from richtfest_lab.nodes.release_site import StandaloneSite, interrupt_restore

    shared = f"backup: {{repository: '{REPOSITORY}', test: never}}\n" + BOX % ""
    with StandaloneSite() as site:
        site.open(str(scratch))
        node = site.add(1, program, site.profile(1) + shared)
        node.start()
        import_box(node)
        node.run("richtfest", "backup", "login", input=rest_server.CREDENTIALS)
        node.run("richtfest", "backup", "run")
        node.run("richtfest", "state", "export", "/root/export")
        export = node.path("/root/export").read_text()
        time.sleep(61 - time.time() % 60)  # node.restore.before has whole minutes
        site.before = time.strftime("%Y-%m-%d %H:%M", time.gmtime())
        advance_box(node)
        node.run("richtfest", "backup", "run")
        first = json.loads(node.run("richtfest", "backup", "list", "box", "--json").stdout)[0]["id"]
        interrupt_restore(site, node, "box", first)
        keep(node, scratch / "interrupted", STATE, POOL)
        site.lose_all()
        keep(site.reinstall(1, program, shared, export), scratch / "reinstalled", STATE)
    (scratch / "snapshot").write_text(first)
    pack(archive, scratch, "restic/customer", "snapshot", "interrupted", "reinstalled")


def record_records(program: str, scratch: Path, archive: Path) -> None:
    """A workstation has changed the time zone of before.yaml with `request`. Then joerg and a device were revoked."""
    from richtfest_lab.nodes.release_site import StandaloneSite
    from richtfest_lab.nodes.workstation import Workstation

    with StandaloneSite() as site:
        site.open(str(scratch))
        before = site.profile(1) + FLEET
        after = before.replace("  id: n1\n", "  id: n1\n  timezone: Asia/Tokyo\n")
        node = site.add(1, program, before)
        node.start()
        node.run("richtfest", "apply", "--node")
        station = Workstation(scratch / "home", program, "admin", site.key, site.world)
        (station.directory / "n1.yaml").write_text(after)
        station.route("n1.test.example", "192.0.2.1")
        station.trust("n1")
        (station.home / "ssh").write_text(COPYING_SSH)
        (station.home / "ssh").chmod(0o755)
        station.environment["PATH"] = f"{station.home}:{os.environ['PATH']}"
        station.run("apply", "--yes", "--timeout=120")
        (request,) = (path for path in station.home.glob("request.*") if '"apply"' in path.read_text())
        request.rename(scratch / "request")
        (scratch / "before.yaml").write_text(before)

        ca = subprocess.check_output(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-keyout", "/dev/null",
                                      "-subj", "/CN=office", "-days", "36500"], text=True)
        node.path(f"{STATE}/profile.yaml").write_text(after.replace(FLEET, OFFICE % json.dumps(ca)))
        for words in (("user", "disable", "joerg"), ("vpn", "revoke", "lost")):
            print(node.run("richtfest", *words, check=False).stdout)
        (scratch / "audit.json").write_text(node.run("richtfest", "audit", "--json", "--limit=10000").stdout)
        keep(node, scratch / "node", STATE)
    pack(archive, scratch, "node", "request", "before.yaml", "audit.json")


def record_rollback(program: str, scratch: Path, archive: Path) -> None:
    """The power fails during a rollback to the snapshot `first`. The boot disk is back at generation 1, and the data
    disk, which is in the pool `bulk`, still has generation 2."""
    from richtfest_lab.benches.container import wait_for
    from richtfest_lab.nodes.pooled_site import BULK_MOUNT, XFS_POOL, mount_bulk
    from richtfest_lab.nodes.release_site import StandaloneSite

    with StandaloneSite() as site:
        site.open(str(scratch))
        profile = site.profile(1).replace("level: raid1}", f"level: raid1, pools: [{json.dumps(XFS_POOL)}]}}")
        node = site.add(1, program, profile + BOX % "")
        node.start()
        mount_bulk(node)
        import_box(node)
        node.virsh("destroy", "box")
        node.run("richtfest", "guest", "move", "box", "--pool", "bulk", "--disk", "2")
        node.run("richtfest", "guest", "snapshot", "box", "first")
        node.virsh("start", "box")
        advance_box(node, SPLIT_IMAGES)
        node.run("mv", "/usr/bin/qemu-img", "/usr/bin/qemu-img.real")
        node.run("install", "/dev/stdin", "/usr/bin/qemu-img", input=STALLING_QEMU_IMG)
        node.run("systemd-run", "richtfest", "guest", "rollback", "box", "first")
        wait_for(node.path("/run/stalled").exists, "the rollback of the second disk")
        subprocess.run(["cp", "-a", node.path(BULK_MOUNT), scratch / "bulk"], check=True)
        node.power_off()
        keep(node, scratch / "node", STATE, POOL, "/etc/libvirt/qemu", "/var/lib/libvirt/qemu/snapshot")
    pack(archive, scratch, "node", "bulk")


def record_shared(program: str, scratch: Path, archive: Path) -> None:
    """Three members and the export of their pool `bulk`. n1 owns `box`, whose disks there have generation 2."""
    from richtfest_lab.nodes.pooled_site import BULK
    from richtfest_lab.nodes.shared_site import SharedSite

    with SharedSite() as site:
        site.open(str(scratch))
        site.program, site.export = program, scratch / "export"
        site.export.mkdir()
        n1 = site.add(1, program, site.profile(1) + BOX % ", pool: bulk")
        n1.start()
        n1.run("richtfest", "apply", "--node")
        for number in (2, 3):
            site.join(number, n1)
        import_box(n1)
        advance_box(n1, tuple(f"{BULK}/{name}.qcow2" for name in BOX_DISKS))
        n1.run("richtfest", "guest", "start", "box")
        site.sync()
        for node in site.members:
            node.power_off()
            keep(node, scratch / f"member{node.name[1:]}", STATE)
    pack(archive, scratch, "export", "member1", "member2", "member3")


def record_users(program: str, scratch: Path, archive: Path) -> None:
    """The node's state after a change of every kind in a new domain, and the users and groups that it then listed."""
    from richtfest_lab.guests.domain import Domain
    from richtfest_lab.guests.managed import Manager

    with Domain(str(scratch / "domain")) as domain:
        manager = Manager(domain.found(), program)
        for name in ("anna", "bernd", "clara", "dora"):
            manager.hire(name, "--mail", f"{name}@test.example")
        for line in ("user add scanner --service", "group add sales anna bernd", "group add interns",
                     "group remove interns", "group remove sales bernd",
                     "user set anna --surname Neumann --expires 2099-03-31", "user rename anna aneumann",
                     "user reset bernd", "user disable clara", "user rename clara cweber",
                     "user retire dora --to bernd"):
            manager.run(*line.split())
        manager.hire("dora")
        listed = {kind: manager.json(kind, "list")[f"{kind}s"] for kind in ("user", "group")}
        (scratch / "listed.json").write_text(json.dumps(listed))
        keep(manager.node, scratch / "node", STATE)
    pack(archive, scratch, "node", "listed.json")


RECORDERS = {"backups": record_backups, "cluster": record_cluster, "replica": record_replica,
             "restores": record_restores, "records": record_records, "rollback": record_rollback,
             "shared": record_shared, "users": record_users}


def main(release: str, program: str, parts: list[str]) -> None:
    os.environ["RF_PROGRAM"] = program
    sys.path += [str(HERE.parent / "lab"), str(HERE.parent / "network")]
    from richtfest_lab.benches import container

    container.LAST_RELEASE = Path(program).parents[1]  # the containers get that tree's units, hooks and recipes
    for part in parts:
        with tempfile.TemporaryDirectory() as scratch:
            RECORDERS[part](program, Path(scratch), HERE / "releases" / release / f"test-only-{part}.tar.gz")


if __name__ == "__main__":
    if len(sys.argv) < 4 or not set(sys.argv[3:]) <= RECORDERS.keys():
        sys.exit(__doc__)
    main(sys.argv[1], os.path.abspath(sys.argv[2]), sys.argv[3:])

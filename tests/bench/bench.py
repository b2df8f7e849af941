#!/usr/bin/python3
# SPDX-License-Identifier: GPL-3.0-or-later
"""The figures of docs/benchmarks.md: what building, customising and installing cost, beside the floor of the same run.

    tests/bench/bench.py [--cold] [--rows NAME,…] [--gigabytes N…] [--steps] [--write]

--cold starts from nothing besides: the ISO with an empty cache, and `make run` in a fresh clone (minutes, downloads; a server
of `make run` that is up already is left alone and takes the ports, so stop it first). --write puts the table into docs/benchmarks.md. The
floor is the same payload unpacked by plain unsquashfs onto a fresh btrfs on a fresh RAID1 of the same kind of disks, on the node
that was just installed, so that the installer's own overhead is a ratio of one run. The guests' floor is in guests.py, that of the RAID
levels in levels.py.
"""
import argparse
import os
import pathlib
import shutil
import subprocess
import sys
import tempfile
import time

TOP = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(TOP / "tests/lab"))
sys.path.append(str(TOP / "tests/cli"))

import drive_import  # noqa: E402
import drives  # noqa: E402
import failover  # noqa: E402
import check  # noqa: E402
import backups  # noqa: E402
import first_boot  # noqa: E402
import fleet  # noqa: E402
import fleet_answers  # noqa: E402
import forwarding  # noqa: E402
import guests  # noqa: E402
import imports  # noqa: E402
import join  # noqa: E402
import levels  # noqa: E402
import page_scale  # noqa: E402
import pools  # noqa: E402
import replication  # noqa: E402
import restores  # noqa: E402
import users  # noqa: E402
import web_page  # noqa: E402
from richtfest_lab import host  # noqa: E402
from richtfest_lab.errors import LabError  # noqa: E402
from richtfest_lab.inputs import profile  # noqa: E402
from richtfest_lab.inputs.iso import Iso  # noqa: E402
from richtfest_lab.inputs.keys import Key  # noqa: E402
from richtfest_lab.network.httpd import Server  # noqa: E402
from richtfest_lab.nodes.node import SSH, Node  # noqa: E402
from richtfest_lab.vm.disks import Disk  # noqa: E402
from richtfest_lab.vm.machine import Machine, Spec, forwards  # noqa: E402

BUILD = TOP / os.environ.get("BUILD", "build")
PROGRAM = BUILD / "richtfest"
ISO = BUILD / "richtfest.iso"
CACHE = TOP / (os.environ.get("CACHE") or BUILD / "cache")


class Table:
    """Rows of figure, value, goal; printed as they come."""

    def __init__(self):
        self.rows = []

    def add(self, name, value, goal=""):
        self.rows.append((name, value, goal))
        print(f"{name:<58} {value:>14}   {goal}", flush=True)

    def markdown(self):
        lines = ["| Figure | Value |", "|---|---|"]
        return "\n".join(lines + [f"| {name} | {value} |" for name, value, _ in self.rows]) + "\n"


def timed(command, steps=False, **options):
    """Seconds of a command that must succeed."""
    started = time.monotonic()
    subprocess.run(command, check=True, stdout=None if steps else subprocess.DEVNULL, **options)
    return time.monotonic() - started


def build(source, cache, output, *options, steps=False):
    return timed([PROGRAM, "image", "build", "--source", source, "--recipes", f"{source}/postinstall/recipes", "--data",
                  f"{source}/image/data", "--cache", cache, "--output", output, *options], steps)


def changed_source(folder):
    """A copy of the sources in which one line of the program differs."""
    copy = pathlib.Path(folder) / "source"
    shutil.copytree(TOP, copy, symlinks=True, ignore=shutil.ignore_patterns("build", ".git", "run", "run-tour"))
    with open(copy / "installer/cli/say.c", "a", encoding="utf-8") as file:
        file.write(f'\nextern const char rf_bench[];\nconst char rf_bench[] = "{time.time()}";\n')
    return copy


def make_run(folder, commit, steps):
    clone = f"{folder}/clone-{commit}"
    subprocess.run(["git", "clone", "-q", TOP, clone], check=True)
    subprocess.run(["git", "-C", clone, "checkout", "-q", commit], check=True)
    env = {key: value for key, value in os.environ.items() if key not in ("BUILD", "CACHE", "MAKEFLAGS", "MAKELEVEL")}
    try:
        return timed(["make", "run"], steps, cwd=clone, env=env)
    finally:
        subprocess.run(["make", "stop"], cwd=clone, env=env, check=False, stdout=subprocess.DEVNULL)


def rows_run(table, options, folder):
    """What somebody sees who has just cloned the project."""
    if options.cold:
        after, before = (make_run(folder, commit, options.steps) for commit in ("HEAD", "cb1405d8"))
        table.add("`make run` in a fresh clone / cb1405d8", restores.ratio(after, before), "0.5")


def rows_build(table, options, folder):
    if options.cold:
        seconds = build(TOP, f"{folder}/cold", f"{folder}/cold.iso", steps=options.steps)
        table.add("ISO build, cold (downloads included)", f"{seconds:.0f} s", "300 s")
    seconds = build(changed_source(folder), CACHE, f"{folder}/warm.iso", steps=options.steps)
    table.add("ISO build, only the program changed", f"{seconds:.1f} s", "40 s")
    table.add("ISO build, nothing changed", f"{build(TOP, CACHE, ISO):.1f} s")


def rows_iso(table, _options, folder):
    table.add("ISO with all recipes", f"{ISO.stat().st_size / 1e6:.0f} MB", "1600 MB")
    alone = pathlib.Path(f"{folder}/directory.iso")
    build(TOP, CACHE, alone, "--recipe", "active-directory")
    table.add("ISO with the AD guest alone", f"{alone.stat().st_size / 1e6:.0f} MB", "900 MB")
    copy = f"{folder}/custom.iso"
    shutil.copyfile(ISO, copy)
    seconds = min(timed([PROGRAM, "image", "customize", "--profile-url", "http://10.0.2.2/p", copy]) for _ in range(5))
    table.add("customising an ISO in place", f"{seconds * 1000:.0f} ms", "200 ms")


class Installation:
    """One unattended run, watched from outside."""

    def __init__(self, folder, memory, cores=6, guests=False):
        self.folder = pathlib.Path(folder)
        self.folder.mkdir(parents=True)
        self.key = Key(self.folder)
        self.server = Server(certificate=None)
        self.memory, self.cores, self.guests = memory, cores, guests
        self.machine = None

    def start(self):
        self.server.start()
        text = profile.for_lab(TOP / "profiles/examples/directory.yaml", self.key, self.server.url("/report"))
        if not self.guests:
            text.remove("guests")
        profile.shrink(text, cores=self.cores, memory=self.memory)
        self.server.pages["/profile.yaml"] = text.text
        iso = Iso(ISO, self.folder / "bench.iso", PROGRAM).profile_url(self.server.url("/profile.yaml"))
        spec = Spec(name="bench", cores=self.cores, memory=self.memory, disks=[Disk("d0"), Disk("d1")], iso=iso.path,
                    forwards=forwards(SSH), balloon=True)
        self.machine = Machine(spec, self.folder / "machine")
        self.started = time.monotonic()
        self.machine.start()
        return self

    def __enter__(self):
        return self.start()

    def __exit__(self, *_):
        self.machine.stop()
        self.server.stop()

    def elapsed(self):
        return time.monotonic() - self.started

    def trouble(self):
        return None if self.machine.alive() else self.machine.console.tail()

    def first_write(self):
        while not self.machine.writes("d0") and not self.machine.writes("d1"):
            if self.elapsed() > 240:
                raise LabError("no write to any disk within 240 s\n" + self.machine.console.tail())
            time.sleep(0.1)
        return self.elapsed()

    def rebooting(self):
        self.machine.wait_reboot(1, 400)
        return self.elapsed()

    def print_steps(self):
        for event in self.server.reports.find(state="done", run=self.server.reports.runs()[0]):
            print(f"  {event['time']}  {event.get('seconds', 0):5.1f} s  {event.get('step', '')}", flush=True)

    def step_seconds(self, step):
        return sum(event.get("seconds", 0) for event in self.server.reports.find(step, "done"))


def libvirt_started(installation):
    """Seconds from power-on. Asks systemd, because its message does not always reach the console."""
    node = Node(installation.machine, installation.key).wait_ssh(240)
    command = "systemctl show --value -p ActiveEnterTimestampMonotonic libvirtd; cat /proc/uptime"
    microseconds, uptime, _ = map(float, node.ssh(command).stdout.split())
    return installation.elapsed() - uptime + microseconds / 1e6


def floor(installation):
    """Seconds of plain unsquashfs plus sync, on fresh disks of the same kind, with the same file system."""
    node = Node(installation.machine, installation.key).wait_ssh(240).learn(installation.server.reports)
    # Waits for the background import, which would slow the floor down.
    node.sudo("systemctl start richtfest-images.service", timeout=600)
    node.sudo("test ! -e /var/lib/libvirt/images/base/.pending")
    for name in ("f0", "f1"):
        installation.machine.plug(Disk(name))
    script = """set -e
udevadm settle; sleep 2
a=/dev/disk/by-id/scsi-0QEMU_QEMU_HARDDISK_RF-F0; b=/dev/disk/by-id/scsi-0QEMU_QEMU_HARDDISK_RF-F1
[ -e $a ] || { ls /dev/disk/by-id >&2; exit 1; }
mdadm --create /dev/md/floor --run --level=1 --raid-devices=2 --size=32G --assume-clean --bitmap=internal $a $b >&2
mkfs.btrfs -q -f -K --csum xxhash -m dup -d single /dev/md/floor
mkdir -p /mnt/floor /mnt/medium; mount -o noatime /dev/md/floor /mnt/floor; mount -o ro /dev/sr0 /mnt/medium
btrfs subvolume create /mnt/floor/root >&2
t=$(date +%s%N); unsquashfs -q -n -f -d /mnt/floor/root /mnt/medium/live/root.squashfs >&2; sync
echo $(( $(date +%s%N) - t ))
"""
    done = node.sudo("bash -s", input=script, timeout=600)
    return int(done.stdout.split()[-1]) / 1e9


def rows_install(table, options, folder):
    with Installation(f"{folder}/install", memory=24000) as run:
        write = run.first_write()
        table.add("power-on to first disk write", f"{write:.1f} s", "30 s")
        installed = run.rebooting()
        table.add("power-on to installed and rebooting", f"{installed:.1f} s", "85 s")
        if options.steps:
            run.print_steps()
        unpack = run.step_seconds("root/unpack")
        run.server.reports.wait_run_end(2, 300, run.trouble)
        table.add("reboot to the node's libvirtd", f"{libvirt_started(run) - installed:.1f} s", "60 s")
        lowest = floor(run)
        table.add("floor: plain unsquashfs and sync onto RAID1 and btrfs", f"{lowest:.1f} s")
        table.add("unpacking by the installer / floor", f"{unpack / lowest:.2f}", "1.5, better 1.3")
        table.add("first write to reboot / floor", f"{(installed - write) / lowest:.2f}", "1.3")


def rows_memory(table, _options, folder, sizes=(768, 512)):
    for memory in sizes:
        try:
            with Installation(f"{folder}/memory{memory}", memory=memory, cores=2) as run:
                end = run.server.reports.wait_run_end(1, 600, run.trouble, allow_failed=True)
                verdict = f"{run.elapsed():.0f} s" if end["state"] == "done" else "failed"
        except LabError as error:
            verdict = "failed"
            print(error, file=sys.stderr)
        table.add(f"full install with {memory} MiB of memory", verdict, "must")


def rows_quick(table, options, folder):
    rows_install(table, options, folder)
    rows_memory(table, options, folder, sizes=(512,))


def rows_guests(table, options, folder):
    guests.rows(table, folder, PROGRAM, options.steps)


def rows_levels(table, _options, folder):
    levels.rows(table, f"{folder}/levels", os.environ.get("RF_ISO") or ISO)


def rows_join(table, _options, _folder):
    join.rows(table.add)


def rows_move(table, _options, folder):
    failover.rows_move(table.add, f"{folder}/move", PROGRAM)


def rows_ha(table, _options, folder):
    failover.rows_ha(table.add, f"{folder}/ha", os.environ.get("RF_ISO") or str(ISO))


def rows_check(table, _options, _folder):
    check.rows(table.add, PROGRAM)


def rows_forwarding(table, _options, folder):
    forwarding.rows(table.add, f"{folder}/forwarding")


def rows_backup(table, options, folder):
    backups.rows(table.add, f"{folder}/backup", PROGRAM, options.gigabytes)


def rows_complete_restore(table, options, folder):
    restores.rows_complete(table.add, f"{folder}/complete-restore", PROGRAM, options.gigabytes)


def rows_restore(table, _options, folder):
    restores.rows(table.add, f"{folder}/restore", PROGRAM)


def rows_first_boot(table, _options, folder):
    first_boot.rows(table.add, f"{folder}/first-boot", PROGRAM)


def rows_fleet(table, _options, folder):
    fleet.rows(table.add, f"{folder}/fleet", PROGRAM)
    fleet.rows_containers(table.add, f"{folder}/fleet-containers", str(PROGRAM))


def rows_fleet_answers(table, _options, folder):
    fleet_answers.rows(table.add, f"{folder}/fleet-answers", str(PROGRAM))


def rows_drive_import(table, _options, folder):
    drive_import.rows(table.add, f"{folder}/drive-import", str(PROGRAM))


def rows_drives(table, _options, folder):
    drives.rows(table.add, f"{folder}/drives")


def rows_users(table, _options, folder):
    users.rows(table.add, f"{folder}/users", PROGRAM)


def rows_replication(table, _options, folder):
    replication.rows(table.add, f"{folder}/replication", PROGRAM, sizes=(1, 10))


def rows_import(table, _options, folder):
    imports.rows(table.add, f"{folder}/import", PROGRAM)


def rows_pool_io(table, _options, folder):
    pools.rows_io(table.add, folder, os.environ.get("RF_ISO") or str(ISO))


def rows_pool_moves(table, _options, folder):
    pools.rows_moves(table.add, f"{folder}/pool-moves", str(PROGRAM))


def rows_pool_failover(table, _options, folder):
    pools.rows_failover(table.add, folder, os.environ.get("RF_ISO") or str(ISO))


def rows_page(table, _options, folder):
    web_page.rows(table.add, f"{folder}/page", os.environ.get("RF_ISO") or str(ISO), str(PROGRAM))


def rows_page_scale(table, _options, folder):
    page_scale.rows(table.add, f"{folder}/page-scale", str(PROGRAM))


ROWS = {"run": rows_run, "build": rows_build, "iso": rows_iso, "install": rows_install, "levels": rows_levels, "memory": rows_memory,
        "guests": rows_guests, "page": rows_page, "join": rows_join, "backup": rows_backup, "move": rows_move, "ha": rows_ha, "check": rows_check,
        "import": rows_import, "replication": rows_replication, "users": rows_users, "drives": rows_drives,
        "restore": rows_restore, "first-boot": rows_first_boot, "fleet": rows_fleet,
        "fleet-answers": rows_fleet_answers, "page-scale": rows_page_scale, "forwarding": rows_forwarding,
        "drive-import": rows_drive_import}
ON_REQUEST = {"quick": rows_quick, "complete-restore": rows_complete_restore, "pool-io": rows_pool_io,
              "pool-moves": rows_pool_moves, "pool-failover": rows_pool_failover}


def write_page(table):
    page = TOP / "docs/benchmarks.md"
    marker = "<!-- table: make bench -->\n"
    head = page.read_text(encoding="utf-8").split(marker)[0]
    version = subprocess.check_output([PROGRAM, "--version"], text=True).strip()
    note = f"{version}, {os.cpu_count()} cores, accelerator {host.accelerator().name}.\n\n"
    page.write_text(head + marker + note + table.markdown(), encoding="utf-8")


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--cold", action="store_true")
    parser.add_argument("--steps", action="store_true", help="print the steps of installations, builds and guests")
    parser.add_argument("--write", action="store_true")
    parser.add_argument("--rows", default=",".join(ROWS))
    parser.add_argument("--gigabytes", type=int, nargs="+", default=(1, 10),
                        help="set the data sizes of the rows backup and complete-restore, in ascending order")
    options = parser.parse_args()
    table = Table()
    with tempfile.TemporaryDirectory(prefix="richtfest-bench-", dir=BUILD) as folder:
        for name in options.rows.split(","):
            (ROWS | ON_REQUEST)[name](table, options, folder)
    if options.write:
        write_page(table)


if __name__ == "__main__":
    main()

# SPDX-License-Identifier: GPL-3.0-or-later
"""One function for each operation of the table of claims that runs as one command on the guest's host.

It returns a Command without running it, or None if the operation does not apply now. A new operation joins COMMANDS.
"""

import dataclasses
import re
import time
from collections.abc import Callable

from richtfest_lab.benches.container import wait_for
from richtfest_lab.guests import counter
from richtfest_lab.nodes.pooled_site import richtfest
from richtfest_lab.operations.data import COPY, kept, which

EXPORT = ["/srv/export/box.qcow2", "/srv/export/box.disk2.qcow2"]


@dataclasses.dataclass
class Command:
    operation: str  # its row in the table
    line: str
    done: Callable[[str], None] = lambda output: None  # updates the model after a success
    unsure: Callable[[], None] = lambda: None  # finds out what a killed or preempted run has done
    needs_off: bool = False


def await_boot(data):
    """The guest obeys the power button only once it has booted."""
    log = data.host.path("/var/log/libvirt/qemu/box-console.log")
    before = len(counter.acknowledged(log))
    wait_for(lambda: len(counter.acknowledged(log)) > before, "the guest's writes", 120, 0.05)


def backup(data, random):
    return Command("backup", "richtfest backup run box",
                   lambda output: data.note_backup(re.search(r"backup (\w{8}),", output)[1]), data.find_backups)


def export(data, random):
    def done(output):
        which(data.host, EXPORT, data.disks)
        data.keep_export()
        data.exported = data.disks

    data.host.path("/srv/export").mkdir(exist_ok=True)
    return Command("export", "richtfest guest export box /srv/export", done)


def replicate(data, random):
    def done(output):
        data.standby = data.site.named(re.search(r"the copy of box on (\w+)", output)[1])
        data.copy, data.copy_is_newest = which(data.standby, COPY, data.disks), True
        data.copies[data.standby] = data.copy

    def unsure():
        for node in data.others:
            wait_for(lambda node=node: node.run("pgrep", "-f", "cluster serve", check=False).returncode, "the receiver")
        data.find_copy(data.disks)

    if data.shared or not data.others:
        return None
    return Command("replicate", "richtfest guest replicate box", done, unsure)


def snapshot(data, random):
    name = f"s{random.randrange(10**9)}"
    return Command("snapshot", f"richtfest guest snapshot box {name}",
                   lambda output: data.snapshots.update({name: data.disks}))


def rollback(data, random):
    if not data.snapshots:
        return None
    name = random.choice(list(data.snapshots))
    target, before, known = data.snapshots[name], data.disks, data.snapshot_names()

    def done(output):
        data.snapshots[re.search(r"rollback box (\S+)'", output)[1]] = data.disks
        data.disks = target

    def unsure():
        undo = [name for name in data.snapshot_names() if name not in known]
        data.snapshots.update(dict.fromkeys(undo[:1], before))
        data.disks = which(data.host, data.paths, before, target if undo else None)

    return Command("rollback", f"richtfest guest rollback box {name}", done, unsure)


def resize(data, random):
    disk = random.randrange(2)
    return Command("resize", f"richtfest guest resize box {data.size(disk) // 10**6 + 7}MB --disk {disk + 1}")


def start(data, random):
    line = random.choice(["richtfest guest start box"] * 3 + ["richtfest apply --node"])
    return None if data.running() else Command("start", line)


def virsh_start(data, random):
    defined = data.host.path("/etc/libvirt/qemu/box.xml").exists()
    return Command("start", "virsh start box") if defined and not data.running() else None


def shutdown(data, random):
    if not data.running():
        return None
    await_boot(data)
    return Command("shutdown", "richtfest guest shutdown box")


def replacement(data, operation, line, content):
    """`content` is asked for afterwards, because a command that waits sees what has happened meanwhile."""
    def unsure():
        if kept(data.host, "2"):
            data.replaced(content())

    return Command(operation, line, lambda output: data.replaced(content()), unsure, needs_off=True)


def restore(data, random):
    if not data.backups:
        return None
    chosen = random.choice([None, *random.sample(list(data.backups), 1)])
    return replacement(data, "restore", "richtfest backup restore box" + (f" --at {chosen}" if chosen else ""),
                       lambda: data.backups[chosen or list(data.backups)[-1]])


def recover(data, random):
    if not data.backups:
        return None
    chosen = random.choice(list(data.backups))
    return replacement(data, "recover", f"richtfest guest recover box --yes --at {chosen}",
                       lambda: data.backups[chosen])


def load(data, random):
    if not data.exported:
        return None
    content = data.exported
    data.fetch_export()
    files = " ".join(EXPORT).replace("/export/", "/import/")
    return replacement(data, "import", f"richtfest guest import box {files} --replace-its-disk", lambda: content)


def move(data, random):
    def done(output=""):
        data.sync()
        data.find_copy(data.disks)
        left = data.snapshot_names() if data.host is not source else data.snapshots  # as --drop-snapshots allows
        data.snapshots = {name: content for name, content in data.snapshots.items() if name in left}

    def unsure():
        wait_for(lambda: [time.sleep(0.2), data.site.sync()] and "move" not in data.site.bundle()["guests"]["box"],
                 "the end of the move")
        done()

    if not data.others:
        return None
    source, offline = data.host, random.choice(["", " --offline"])
    target = random.choice([*data.others, *[data.standby] * bool(data.standby)])
    if data.running():
        await_boot(data)
    return Command("move", f"richtfest guest move box {target.name} --drop-snapshots{offline}", done, unsure)


def pool_move(data, random):
    def done(output=""):
        if not offline:
            left = data.snapshot_names()
            data.snapshots = {name: content for name, content in data.snapshots.items() if name in left}

    def unsure():
        richtfest(data.host, "apply --node")
        done()

    offline, disk = random.choice(["", " --offline"]), random.choice(["", "", " --disk 1", " --disk 2"])
    pool, disk = random.choice(["main", "bulk", "bulk"]), "" if data.shared else disk
    if data.running():
        await_boot(data)
    return Command("move", f"richtfest guest move box --pool {pool}{disk} --drop-snapshots{offline}", done, unsure)


def abandon(data, random):
    return Command("abandon", "richtfest guest abandon box")


COMMANDS = {function.__name__: function for function in (
    backup, export, replicate, snapshot, rollback, resize, start, virsh_start, shutdown, restore, load, move, abandon,
    pool_move, recover)}

# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps of the model test. Each gets a random generator of its own, and returns False if it does not apply."""

import contextlib
import json
import pathlib
import re
import time

from richtfest_lab import host
from richtfest_lab.benches.container import wait_for
from richtfest_lab.nodes.container_node import POOL, STATE
from richtfest_lab.nodes.pooled_site import richtfest, state
from richtfest_lab.operations.commands import COMMANDS
from richtfest_lab.operations.data import BLOCKS, COPY, DISKS, kept
from richtfest_lab.operations.recovery import Emergencies

LONG = ("backup", "export", "replicate", "snapshot", "rollback", "resize", "restore", "load", "move", "pool_move",
        "recover")
SILENCE = 15  # seconds, after which a command counts as waiting


def verdicts():
    """{(first, second): "run", "wait", ...} from the manual."""
    page = pathlib.Path(host.TOP, "docs/reference/operations.md").read_text()
    table = page[page.index("| First"):].split("\n\n")[0]
    head, _, *rows = [[cell.strip() for cell in line.strip("|").split("|")] for line in table.splitlines()]
    words = {"": "run", "W": "wait", "P": "preempt", "R": "refuse"}
    return {(row[0], second): words[cell] for row in rows for second, cell in zip(head[1:], row[1:], strict=True)}


class Background:
    """A command on a node. The shell keeps nsenter from stopping with it."""

    def __init__(self, node, command, guest="box"):
        self.node, self.command, self.guest = node, command, guest
        self.log = node.path(f"/run/model-{time.monotonic_ns()}.log")
        self.process = node.spawn("sh", "-c", f"{command.line} >/run/{self.log.name} 2>&1; exit $?")

    def ended(self):
        return self.process.poll() is not None

    def output(self):
        return self.log.read_text() if self.log.exists() else ""

    def holder(self):
        """The process that holds the command's claim, if any."""
        with contextlib.suppress(FileNotFoundError):
            text = self.node.path(f"/run/richtfest/guest/{self.guest}.{self.command.operation}.lock").read_text()
            found = re.search(r"process (\d+)", text)
            return found and self.node.path(f"/proc/{found[1]}").exists() and found[1]

    def signal(self, name, delay):
        """Signals the holder a while after it has taken the claim. Returns its pid, unless the command was faster."""
        wait_for(lambda: self.holder() or self.ended(), self.command.line, pause=0.002)
        time.sleep(delay)
        pid = self.holder()
        return pid if pid and self.node.run("kill", f"-{name}", pid, check=False).returncode == 0 else None

    def finish(self):
        self.process.communicate(timeout=600)
        return self.process.returncode


class Model(Emergencies):
    first_pool, jobs = "main", ("guest replicate box --if-due", "watch-guests", "cluster sync")

    def __init__(self, site):
        super().__init__(site)
        self.verdicts, self.durations = verdicts(), {}

    def reset(self):
        """A known state, from whichever one a walk has left."""
        for node in self.site.members:
            node.run("pkill", "-KILL", "-x", "richtfest", check=False)
        self.sync()
        richtfest(self.host, "guest abandon box")
        if self.host.path(f"{STATE}/locations/box.move").exists():
            richtfest(self.host, "apply --node")
        richtfest(self.host, "guest start box")
        self.stop(None)
        for name in self.snapshot_names():
            richtfest(self.host, f"guest snapshot --delete box {name}")
        if self.paths != DISKS or self.first_pool != "main":
            richtfest(self.host, f"guest move box --pool {self.first_pool}")
        self.put(dict.fromkeys(BLOCKS, 0))
        self.find_backups()
        self.snapshots, self.backups, self.exported = {}, {}, None
        self.command("replicate", None)
        if any(node.path(COPY[0]).exists() for node in self.others if node is not self.standby):
            self.sync()
        self.forget_kept()

    def define(self):
        """A restore or import leaves the guest undefined."""
        if not self.host.path("/etc/libvirt/qemu/box.xml").exists():
            richtfest(self.host, "guest start box")

    def prepare(self, name, random):
        command = COMMANDS[name](self, random)
        if command and command.needs_off:
            self.stop(random)
        return command

    def run(self, command):
        began = time.monotonic()
        output = self.host.run(*command.line.split()).stdout
        self.durations[command.operation] = time.monotonic() - began
        command.done(output)
        self.define()

    def command(self, name, random):
        command = self.prepare(name, random)
        return bool(command) and self.run(command)

    def write(self, random):
        self.put({block: random.choice([0, *random.sample(range(1, 256), 4)]) for block in random.sample(BLOCKS, 3)})

    def stop(self, random):
        return self.running() and self.host.virsh("destroy", "box")

    def crash(self, random):
        if not self.running():
            return False
        self.host.run("kill", "-KILL", self.host.path("/run/libvirt/qemu/box.pid").read_text())
        return wait_for(lambda: state(self.host) == "shut off" and not self.running(), "the crash", 60)

    def live_restore(self, random):
        command = self.prepare("restore", random)
        if not command:
            return False
        command.line += " --live"
        self.run(command)
        self.write(random)
        return wait_for(lambda: not list(self.host.path(f"{POOL}/backup").glob("*.live")), "the pull", pause=0.2)

    def timers(self, random):
        """What the node's timers run, with a backup and a transfer due."""
        for path, keys in ((f"{STATE}/backup/jobs/backup.box.json", ("success", "failure")),
                           (f"{STATE}/replication/box.json", ("attempt",))):
            with contextlib.suppress(FileNotFoundError):
                record = json.loads(self.host.path(path).read_text())
                self.host.path(path).write_text(json.dumps({k: v for k, v in record.items() if k not in keys}))
        for words in self.jobs:
            richtfest(self.host, words)
        self.find_copy(self.disks)
        for name in re.findall(r'"backup/box".*"backup (\w{8}),', richtfest(self.host, "backup due")):
            self.note_backup(name)

    def delay(self, command, random):
        return random.choice([0, 1, 1]) * random.random() * min(self.durations.get(command.operation, 1), 3)

    def overlap(self, random, names=None):
        """Stops one command in the middle, starts another, and lets both end."""
        names = names or (random.choice(LONG), random.choice([*COMMANDS, "virsh_start", "backup"]))
        first = COMMANDS[names[0]](self, random)
        if first and (first.needs_off or names[1] in ("restore", "load", "recover", "start", "virsh_start")):
            self.stop(random)
        second = first and COMMANDS[names[1]](self, random)
        if not second:
            return False
        one = Background(self.host, first)
        pid = one.signal("STOP", self.delay(first, random) / 2)
        if not pid or not one.holder():
            return self.conclude(one, pid)
        other, began = Background(self.host, second), time.monotonic()
        wait_for(lambda: other.ended() or "waiting for" in other.output() or time.monotonic() > began + SILENCE,
                 second.line, pause=0.02)
        overtook, verdict = other.process.poll() == 0, self.verdicts[first.operation, second.operation]
        self.host.run("kill", "-CONT", pid)
        codes = one.finish(), other.finish()
        story = f"{first.line}:\n{one.output()}\n{second.line}:\n{other.output()}"
        assert not overtook or verdict == "run", f"the second command must {verdict}, but ran meanwhile\n{story}"
        assert not codes[0] or verdict == "preempt" or second.operation in ("start", "shutdown"), story
        for code, job in zip(codes, (one, other), strict=True):
            self.more_kept = job is one and second.needs_off and not codes[1]
            if not code:
                job.command.done(job.output())
            elif job is one:
                job.command.unsure()
        return self.define()

    def conclude(self, job, pid):
        """For a command that was too fast to be caught."""
        if pid:
            self.host.run("kill", "-CONT", pid, check=False)
        assert job.finish() == 0, job.output()
        job.command.done(job.output())
        self.define()

    def settle(self):
        """libvirt and the programs that a killed command has started go on for a moment."""
        pattern = "^(qemu-img|qemu-nbd|restic|richtfest backup cleanup)"
        wait_for(lambda: self.host.run("pgrep", "-f", pattern, check=False).returncode, "the end of the command")
        self.host.virsh("setvcpus", "box", "1", "--config", check=False)  # waits for the domain's job
        if self.host.path(f"{STATE}/locations/box.move").exists():
            return
        if state(self.host) == "paused" and "move" not in self.site.bundle()["guests"]["box"]:
            richtfest(self.host, "watch-guests")
            assert state(self.host) == "running", "the killed command has left the guest paused"

    def kill(self, random, name=None):
        """Kills a command in the middle, runs the timers, then repeats or abandons it."""
        command = self.prepare(name or random.choice([*LONG, "restore", "rollback"]), random)
        if not command:
            return False
        job = Background(self.host, command)
        job.signal("KILL", self.delay(command, random))
        if job.finish() == 0:
            return self.conclude(job, None)
        self.settle()
        if self.unfinished():
            self.resolve(command, random)
        else:
            command.unsure()
        return self.define()

    def resolve(self, command, random):
        backups, copy = len(self.backups), self.copy
        self.timers(random)
        assert (len(self.backups), self.copy) == (backups, copy), "a timer has run during an unfinished operation"
        assert "operation/box " in richtfest(self.host, "status --recorded", check=False)
        assert self.running() or self.host.run("virsh", "start", "box", check=False).returncode
        untouched = command.needs_off and not kept(self.host, "2")
        if untouched and random.random() < 0.3:
            richtfest(self.host, "guest abandon box")
        elif command.operation == "rollback":  # the disks may be half reverted
            first_undo = max(name for name in self.snapshot_names() if name.endswith("-rollback"))
            self.snapshots[first_undo] = self.disks
            self.disks = self.snapshots[command.line.split()[-1]]
            richtfest(self.host, "guest rollback box")
        else:
            command.line = command.line.split(" --at")[0]
            self.run(command)

    def failover(self, random):
        """The host is only cut off, and may go on writing backups."""
        if not self.copy:
            return False
        former, standby = self.host, self.standby
        with self.site.cut_off(former):
            if random.random() < 0.3:
                point = f"failover/{random.choice(['place', 'define', 'disks'])}:{random.choice(['before', 'after'])}"
                richtfest(standby, "guest failover box --source-is-off", check=False, RICHTFEST_KILL_AT=point)
            richtfest(standby, "guest failover box --source-is-off")
            if self.backups and random.random() < 0.5:
                time.sleep(1)  # epochs have whole seconds
                self.write(random)
                self.seen.add(re.search(r"backup (\w{8}),", richtfest(former, "backup run box"))[1])
        self.sync()
        self.sync()
        self.take_kept(former, "failover-", self.disks)
        self.disks, self.copy, self.standby, self.snapshots = self.copy, None, None, {}
        return True

    def lose_host(self, random, discard=False, while_lost=lambda: None):
        """The host is removed for good as the manual says, the guest returns, and a new member joins."""
        if not self.backups or not self.others:
            return False
        lost, survivor = self.host, random.choice(self.others)
        self.forget_kept()
        self.site.lose(lost)
        richtfest(survivor, "cluster takeover --leader-is-off")
        richtfest(survivor, f"cluster remove {lost.name} --abandon-guests")
        self.site.publish(survivor, check=False)  # fails for the lost guest
        self.sync()
        while_lost()
        self.restore_lost(discard or random.random() < 0.5)
        self.snapshots = {}
        self.site.join()
        self.command("replicate", random)
        self.sync()
        if self.left_behind:
            self.take_kept(self.left_behind[0], "copy-", self.left_behind[1])
        for node in self.site.members:
            node.run("sh", "-c", f"rm -f {POOL}/box.before-copy-*")
        return True

    def restore_lost(self, discard):
        newest, self.left_behind = list(self.backups.values())[-1], None
        done = self.host.run("richtfest", "backup", "restore", "box", check=False)
        if done.returncode:
            named = re.search(r"the copy of box on (\w+).*--discard-newer", done.stdout)
            assert named, done.stdout
            self.standby = self.site.named(named[1])
            self.copy = self.copies[self.standby]
        assert done.returncode or not self.copy or not self.copy_is_newest or self.copy == newest, \
            "the backup was restored although the copy is newer"
        if done.returncode and not discard:
            richtfest(self.standby, "guest failover box")
            newest = self.copy
        elif done.returncode:
            richtfest(self.host, "backup restore box --discard-newer")
            self.left_behind = self.standby, self.copy
        self.sync()
        self.disks, self.copy, self.standby = newest, None, None
        self.define()
        self.sync()

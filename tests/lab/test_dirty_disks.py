# SPDX-License-Identifier: GPL-3.0-or-later
"""Disks that are not blank: each state is made in a live system by real tools, refused with the consent that would be needed, and then
cleared with that consent, down to this node's own tables; a third disk with data of its own stays as it is, bit for bit.

One boot for each size of sectors serves all states: all of them in a user-mode Linux, and those in which something runs on the disks also in the ISO's own
shell. A run is killed behind the partitioning, because what comes then is shown elsewhere; one state goes the whole way to a node. What was shown stands in a
file beside the logs, and is not shown again for the same ISO: an evening that was cut short goes on."""

import os
import re
import time

import pytest

from richtfest_lab.benches.installation import KILLED, text_of
from richtfest_lab.benches.network_bench import NetworkBench
from richtfest_lab.benches.workbench import MEDIUM, PROGRAM, THIN_MEDIUM
from richtfest_lab.errors import LabError
from richtfest_lab.faults.dirty import BLANK, MIRROR, PRELUDE, STACK, STATES
from richtfest_lab.faults.powered import UML
from richtfest_lab.inputs import profile
from richtfest_lab.inputs.iso import Iso
from richtfest_lab.network.httpd import Server
from richtfest_lab.nodes import small
from richtfest_lab.nodes.node import SSH
from richtfest_lab.nodes.reports import Reports
from richtfest_lab.suite import LOGS
from richtfest_lab.vm import disks, keyboard
from richtfest_lab.vm.console import plain
from richtfest_lab.vm.disks import GB, Disk
from richtfest_lab.vm.machine import Spec, forwards

pytestmark = pytest.mark.long

SHELL_SECONDS = 150  # until the shell answers, on a loaded host without KVM
STATE_SECONDS = 300  # the medium is read once by each run
SIZE = 40 * GB
DONE_AT = "array/system:before"  # behind all of clear/* and partition/*
COLUMNS = {"state": "state", "sector": "sectors", "seconds": "refused and cleared in (s)"}


class Shell:
    """The live system's root shell at the serial line. Scripts come by HTTP: what is typed is echoed, wrapped and slow."""

    def __init__(self, machine, site):
        self.machine = machine
        self.site = site
        self._count = 0

    def run(self, script, timeout=STATE_SECONDS):
        """(exit code, all that was said)."""
        self._count += 1
        path = f"/script-{self._count}"
        self.site.pages[path] = PRELUDE + script + "\n"
        curl = f"curl -sS --retry 20 --retry-delay 1 --retry-all-errors -o /tmp/s {self.site.url(path)}"
        line = f"{curl}; bash -eu /tmp/s 2>&1; echo co''de=$?; echo al''l-said\r"
        text = plain(keyboard.press(self.machine, line, b"all-said", timeout).decode("utf-8", "replace"))
        found = re.search(r"code=(\d+)", text)
        if not found:
            raise LabError(f"the shell said no exit code:\n{text}")
        return int(found.group(1)), text

    def check(self, script, timeout=STATE_SECONDS):
        """The same, and it must succeed."""
        code, text = self.run(script, timeout)
        assert code == 0, f"{script}\nexit {code}\n{text}"
        return text

    def put(self, path, text):
        """A file."""
        self.site.pages[path] = text
        self.check(f"curl -fsS -o {path} {self.site.url(path)}")


class BenchShell(Shell):
    """The same on a workbench."""

    def run(self, script, timeout=STATE_SECONDS):
        self.put("/run/state", PRELUDE + script + "\n")
        return self.machine.run("bash -eu /run/state", timeout, check=False)

    def put(self, path, text):
        self.machine.put(path, text)


def profile_text(shipped_profile, key, url, foreign):
    """Of a whole node, for two disks of this size."""
    text = profile.for_lab(shipped_profile, key, url).remove("guests")
    profile.shrink(text, cores=2, memory=small.MEMORY, storage=SIZE)
    return text.set("storage.disks.count", 2).set("storage.foreign", {"wipe": foreign}).text


def members(folder, sector):
    """Two disks for the node, and one that no profile means: too small, and full of somebody's data."""
    sizes = {"d0": SIZE, "d1": SIZE, "other": SIZE // 5}  # each of whole sectors
    found = [Disk(name, size=size, logical=sector, physical=4096).create(folder) for name, size in sizes.items()]
    disks.put_gpt(found[2].path, "somebodys")
    return found


def bench_shell(lab, built_iso, site, sector):
    """With its medium where the live system has it, and with the NIC that the live system requires."""
    spec = Spec(name="bench", firmware="bios", cores=1, memory=1536, disks=members(lab.folder, sector), iso=built_iso)
    bench = lab.take(NetworkBench(spec, lab.path("bench"), os.path.dirname(lab.folder)))
    bench.plug(0)
    bench.run(f"mkdir -p {MEDIUM} && mount --bind {THIN_MEDIUM} {MEDIUM}")
    return BenchShell(bench, site)


def shell_of(lab, built_iso, program, site, sector, **more):
    """A machine at its menu's second entry."""
    iso = Iso(built_iso, lab.path("plain.iso"), program).no_profile()
    found = members(lab.folder, sector)
    firmware = "bios" if sector == 512 else "uefi"  # a BIOS starts no 4Kn disks, so they are refused there
    machine = lab.start(Spec(name=f"dirty-{sector}", firmware=firmware, cores=2, memory=small.MEMORY, disks=found, iso=iso.path, **more))
    keyboard.choose_second(machine, b"Richtfest: root shell", SHELL_SECONDS)
    return Shell(machine, site)


def sums(machine):
    """What each disk holds."""
    return {disk.name: disks.checksum(disk.path) for disk in machine.spec.disks}


def refused(shell, state):
    """Named in words, with the consent to paste, and nothing is written."""
    shell.check("sync; blockdev --flushbufs $A $B")
    before = sums(shell.machine)
    code, text = shell.run("richtfest plan /root/refuse.yaml")
    assert code == 2, text
    flat = re.sub(r"\s+", " ", text)
    for words in state.words:
        assert re.search(words, flat), f"{state.name}: {words!r} is not in\n{text}"
    assert re.search(r"foreign: \{wipe: \[[^\]]*RF-D0", flat), text
    code, text = shell.run("richtfest apply /root/refuse.yaml")
    assert code == 2, text
    after = sums(shell.machine)
    assert after["other"] == before["other"]
    running = any("RAID array" in words for words in state.words)  # md marks a writable array as clean by itself, some time after
    assert running or after == before, f"{state.name}: a refused disk was written to"


def cleared(shell, state):
    """With the consent both disks become this node's, wherever the run is killed on the way."""
    before = sums(shell.machine)
    for point in (*state.kills, DONE_AT):
        code, text = shell.run(f"RICHTFEST_KILL_AT={point} richtfest apply /root/consent.yaml")
        assert code == KILLED, f"{state.name}: {point}: exit {code}\n{text}"
    text = shell.check("richtfest plan /root/consent.yaml; cat /proc/mdstat || true; dmsetup ls")
    assert "Wipe disk" not in text and "Partition disk" not in text, text
    assert "No devices found" in text and not re.search(r"^md\d+ :", text, re.MULTILINE), text
    assert sums(shell.machine)["other"] == before["other"]


def show(shell, state):
    """That state, from blank disks; the seconds that it took."""
    started = time.monotonic()
    shell.check(BLANK)
    shell.check(state.script + "\nsettle")
    refused(shell, state)
    cleared(shell, state)
    return time.monotonic() - started


def load_profiles(shell):
    """Three files in the shell's home: no consent, consent, and another node's."""
    text = text_of("raid1x2", SIZE)
    shell.put("/root/refuse.yaml", text)
    shell.put("/root/consent.yaml", text + "  foreign: {wipe: [RF-D0, RF-D1]}\n")
    shell.put("/root/other.yaml", text.replace("id: bench-n1", "id: another-n9"))


@pytest.mark.parametrize("sector", [512, 4096])
def test_every_state_is_refused_and_then_cleared(lab, built_iso, long_table, program, kernel, sector):
    """One that goes wrong does not keep the others from being shown."""
    wrong = {}
    table = long_table(os.path.join(LOGS, f"dirty-disks-{kernel}.jsonl"), COLUMNS, PROGRAM if kernel == UML else None)
    with Server(reports=Reports(lab.path("events.jsonl"))) as site:
        shell = bench_shell(lab, built_iso, site, sector) if kernel == UML else shell_of(lab, built_iso, program, site, sector)
        load_profiles(shell)
        for state in (state for state in STATES if sector in state.sectors and kernel in state.kernels):
            if table.has(state=state.name, sector=sector):
                print(f"{state.name}, {sector}: shown before")
                continue
            try:
                seconds = show(shell, state)
            except AssertionError as why:
                wrong[state.name] = str(why)
                print(f"{state.name}, {sector}: {why}", flush=True)
                continue
            table.add({"state": state.name, "sector": sector, "seconds": round(seconds, 1)})
    assert not wrong, "\n\n".join(f"{name}: {why}" for name, why in wrong.items())


def test_half_an_array_without_consent_stays_as_it_is(lab, built_iso, program):
    """An array over a member and the disk that no profile means: it is not stopped, and the other disk not written. One that was started
    read-only is stopped, because that writes nothing."""
    with Server(reports=Reports(lab.path("events.jsonl"))) as site:
        shell = shell_of(lab, built_iso, program, site, 512)
        load_profiles(shell)
        shell.check(f'tables; O=$(disk RF-OTHER); {MIRROR} /dev/md/half "$A1" "$(part "$O" 1)"; settle')
        code, text = shell.run("richtfest apply /root/consent.yaml")
        assert code == 2, text
        assert re.search(r"that also uses disk \S+ \(serial RF-OTHER\), which the consent does not name", re.sub(r"\s+", " ", text)), text
        shell.check("grep -q ^md /proc/mdstat")
        shell.check("mdadm --stop /dev/md/half; echo 1 >/sys/module/md_mod/parameters/start_ro; "
                    'O=$(disk RF-OTHER); mdadm --assemble /dev/md/half "$A1" "$(part "$O" 1)"; settle; grep -q auto-read-only /proc/mdstat; sync')
        before = sums(shell.machine)["other"]
        code, text = shell.run(f"RICHTFEST_KILL_AT={DONE_AT} richtfest apply /root/consent.yaml")
        assert code == KILLED, text
        assert sums(shell.machine)["other"] == before


def test_a_dirty_server_becomes_a_node(lab, built_iso, program, key, shipped_profile):
    """Arrays, encryption and volumes of somebody's on both disks, found at rest after a restart, because the live system begins none: the ISO with a
    consenting profile makes a healthy node of it."""
    with Server(reports=Reports(lab.path("events.jsonl"))) as site:
        shell = shell_of(lab, built_iso, program, site, 512, forwards=forwards(SSH))
        shell.check(f"{STACK}sync")
        site.pages["/p.yaml"] = profile_text(shipped_profile, key, site.url("/report"), foreign=["RF-D0", "RF-D1"])
        machine = shell.machine
        before = sums(machine)["other"]
        machine.console.skip()
        machine.reset()
        keyboard.add_to_kernel_line(machine, f"richtfest.profile={site.url('/p.yaml')}")
        started = site.reports.wait_event("clear/1", "progress", 300, lab.trouble)
        assert "member of a Linux RAID" in started["message"] and "shut down first" not in started["message"], started
        node = small.up_to_the_node(lab, machine, site, key)
        assert node.sudo("richtfest status").returncode == 0
        assert sums(machine)["other"] == before

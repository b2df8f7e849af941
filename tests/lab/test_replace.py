# SPDX-License-Identifier: GPL-3.0-or-later
"""A disk swapped in a running node, which is never restarted for it, and neither is its guest, whose data stay as they are. `ask`: the node
says that the blank disk can take the place, and writes nothing to it; the same with a used one. `auto`: it is brought in by itself, filled, and
boots the node alone. Then the wrong slot: a good disk is pulled and put back, and only what it has missed is copied. Then the mirror grows onto a third
disk. And a disk that is swapped while the power is off, and brought in by the ISO."""

import json
import re
import time

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.inputs import profile
from richtfest_lab.inputs.iso import Iso
from richtfest_lab.nodes import kept, small
from richtfest_lab.nodes.drill import NEW, PROFILE, SIZE, check_mark, in_guest, wait_filled
from richtfest_lab.vm.console import FAILURES
from richtfest_lab.vm.disks import GB, Disk, put_ext4

pytestmark = pytest.mark.long

NOTICED_SECONDS, RUN_SECONDS = 240, 900


def after(site, lab, action):
    """Does something to a disk, waits for the end of the run that the node begins by itself, and returns that run's events."""
    number = len(site.reports.runs()) + 1
    action()
    site.reports.wait(lambda: len(site.reports.runs()) >= number, NOTICED_SECONDS, "a run of the node's own", lab.trouble)
    assert site.reports.wait_run_end(number, RUN_SECONDS, lab.trouble)["state"] == "done"
    return site.reports.find(run=site.reports.runs()[number - 1])


def said(events):
    """All messages of a run."""
    return "\n".join(event["message"] for event in events if event.get("message"))


def done(events):
    """The steps that a run did."""
    return [event["step"] for event in events if event.get("step") and event["state"] == "done"]


def storage(node):
    """What `richtfest status` says of disks that could come in: ([(word, text), …], problems)."""
    look = node.status()["storage"]
    return [(disk["word"], disk["text"]) for disk in look["joining"]], look["problems"] or ""


def guest_boot(node):
    """Changes with each boot of the guest."""
    return in_guest(node, "cat /proc/sys/kernel/random/boot_id")


def check_every_disk_boots(node, members):
    """Proved from the bytes. A rebuilt disk is shown to GRUB when mdadm's monitor has noticed the rebuild's end."""
    wait_for(lambda: "still hidden" not in node.sudo("richtfest verify-boot", check=False).stdout, "mdadm's event",
             NOTICED_SECONDS, 5)
    listed = node.sudo("richtfest verify-boot --json", check=False)
    assert listed.returncode == 0 and {disk["member"] for disk in json.loads(listed.stdout)} == members, listed.stdout


def check_ask(node, lab, site):
    """Said and left alone; then a used disk, which no `apply` writes to either."""
    machine = node.machine
    gone = after(site, lab, lambda: machine.pull("d0"))
    assert "this node no longer matches its profile" in said(gone), said(gone)
    small.check_runs_on_one_disk(node)
    waiting = after(site, lab, lambda: machine.plug(Disk("d2", **NEW)))
    assert re.search(r"RF-D2\) is blank and can replace member 1 \(replace\): `richtfest apply --node`", said(waiting)), said(waiting)
    assert [word for word, _ in storage(node)[0]] == ["replace"]
    assert machine.writes("d2") == 0
    after(site, lab, lambda: machine.pull("d2"))
    used = Disk("used", **NEW).create(machine.folder)
    put_ext4(used.path, "customer")
    refused = after(site, lab, lambda: machine.plug(used))
    assert "these disks hold data that does not belong to node" in said(refused) and "foreign: {wipe: [RF-USED]}" in said(refused), said(refused)
    node.sudo("richtfest apply --node", timeout=RUN_SECONDS)
    assert machine.writes("used") == 0
    after(site, lab, lambda: machine.pull("used"))


def check_auto(node, lab, site):
    """Nobody types anything; the disk, a larger one, boots the node alone in the end."""
    machine, boots = node.machine, (node.boot_id(), guest_boot(node))
    node.sudo(f"sed -i 's/replace: ask/replace: auto/' {PROFILE}")
    steps = done(after(site, lab, lambda: machine.plug(Disk("d3", SIZE + 8 * GB, detect_zeroes=True))))
    assert [step for step in steps if not re.search(r"(?:health|start)/", step)] == [
        "partition/1", "replace/system", "replace/data", "filesystem/esp-1", "boot/1"], steps
    states = wait_filled(node)
    assert any(array["state"] == "rebuilding" and array["onto"] and "seconds_left" in array["resync"] for array in states), states
    assert (node.boot_id(), guest_boot(node)) == boots
    check_every_disk_boots(node, {1, 2})
    small.wait_healthy(node)
    check_mark(node)


def check_wrong_slot(node, lab, site):
    """A good disk was pulled, written around, and put back: it is re-added, and not filled anew."""
    machine = node.machine
    back = machine.disk("d1")
    after(site, lab, lambda: machine.pull("d1"))
    node.sudo("sh -c 'dd if=/dev/urandom of=/var/lib/libvirt/images/more bs=1M count=8 conv=fsync 2>/dev/null'")
    begun = time.monotonic()
    steps = done(after(site, lab, lambda: machine.plug(back)))
    assert {"readd/system", "readd/data"} <= set(steps) and not any(step.startswith("replace/") for step in steps), steps
    wait_filled(node)
    assert machine.writes("d1") > 0 and machine.statistics("d1")["wr_bytes"] < 4 * GB, machine.statistics("d1")
    print(f"re-added in {time.monotonic() - begun:.0f} s, {machine.statistics('d1')['wr_bytes'] // 10**6} MB written")
    check_mark(node)


def check_grow(node, lab, site):
    """A third disk waits until the profile has it."""
    after(site, lab, lambda: node.machine.plug(Disk("d4", **NEW)))
    assert node.machine.writes("d4") == 0
    larger = profile.Profile(node.sudo(f"cat {PROFILE}").stdout).set("storage.disks.count", 3).text
    node.sudo(f"tee {PROFILE}", input=larger)
    assert {"grow/system", "grow/data"} <= set(node.apply_again())
    wait_filled(node)
    check_every_disk_boots(node, {1, 2, 3})
    check_mark(node)


def check_new_one_alone(node, lab, site):
    """The power goes, and with it all disks but the one that has replaced another."""

    def action():
        node.machine.power_cut()
        node.machine.spec.disks = [node.machine.disk("d3")]
        node.machine.start()

    small.back_after(node, lab, site, action, kept.RUN_SECONDS)
    assert [state.count("U") for _, _, state in node.arrays().values()] == [1, 1]
    check_mark(node)


def test_a_disk_is_replaced_in_the_running_node(lab, drilled):
    installed, site = drilled
    node = installed.start(lab, site, installed.spec(installed.overlays(lab.folder)))
    for check in (check_ask, check_auto, check_wrong_slot, check_grow, check_new_one_alone):
        check(node, lab, site)
        print(f"{check.__name__}: passed", flush=True)


def test_a_disk_is_replaced_by_the_iso(lab, drilled, built_iso, program):
    """The first one, which GRUB reads whatever it holds: so the installer restarts the machine only when the system is on it. An ISO for the node's own URL would
    boot the node."""
    installed, site = drilled
    site.pages["/again.yaml"] = site.pages[kept.PAGE]
    iso = Iso(built_iso, lab.path("again.iso"), program).profile_url(site.url("/again.yaml"))
    machine = lab.start(installed.spec([Disk("d2", **NEW), installed.overlays(lab.folder)[1]], iso=iso.path))
    assert site.reports.wait_run_end(1, kept.RUN_SECONDS, lab.trouble)["state"] == "done"
    steps = done(site.reports.all())
    assert {"partition/1", "replace/system", "replace/data", "boot/1"} <= set(steps) and "root/unpack" not in steps, steps
    machine.eject()
    machine.console.wait_for(r"md/raid1:md\d+: active with 2 out of 2 mirrors", RUN_SECONDS, (*FAILURES, "I/O error, dev sd"))
    assert site.reports.wait_run_end(2, kept.RUN_SECONDS, lab.trouble)["state"] == "done"
    node = installed.node(machine)
    wait_filled(node)
    check_every_disk_boots(node, {1, 2})
    small.wait_healthy(node)
    check_mark(node)

# SPDX-License-Identifier: GPL-3.0-or-later
"""A guest's seeding, killed at every step of its lane: when the run has looked and is about to work, and when it has worked and did not get
to say so. Each time the run is repeated, and in the end there is the guest that an undisturbed run makes.

One node serves for all: the directory, and a member of it. A seeding is killed many times over, by one run after the other, each of
which takes up what the one before has left; so a guest is seeded once, not once for each of some twenty points. What was shown stands
in a file beside the logs (RF_KILLS names another), and is not shown again for the same ISO: an evening that was cut short goes on."""

import json
import os
import re
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from richtfest_lab.errors import LabError
from richtfest_lab.guests import recipe_lab
from richtfest_lab.inputs import profile
from richtfest_lab.nodes.node import SSH, Node
from richtfest_lab.nodes.reports import is_news
from richtfest_lab.suite import LOGS
from richtfest_lab.vm.disks import Disk
from richtfest_lab.vm.machine import Spec, forwards

from test_bad_guests import PROFILE, put_profile

pytestmark = pytest.mark.long

# The other two places leave the guest as these do: nothing is written between the end of one step and the work of the next, nor by
# looking again. tests/unit/postinstall/test_plan_guest.c has all four, for the steps that need no libvirt.
POINTS = ("probed", "applied")
SEEDING_SECONDS = 2400
BOOT_SECONDS = 1200  # until cloud-init has written what a guest is, its disk's making included
BUSY_SECONDS = 300  # what a short command may take on an emulated node whose guests boot
KILLED = 137  # 128 + SIGKILL
COLUMNS = {"point": "killed at", "seconds": "after (s)", "words": "left to the next run"}
PLAIN = {"name": "box", "recipe": "debian", "cores": 1, "memory": "512 MB", "disk": "8 GB"}
MEMBER = {**PLAIN, "directory": "dc1"}
CONSOLE = "/var/log/libvirt/qemu/box-console.log"


def install(lab, url_iso, site, key, directory=True):
    """A node with the directory, seeded without anybody's disturbing it; or with no guest yet."""
    iso, _, page = url_iso
    shipped = os.path.join(os.path.dirname(__file__), "..", "..", "profiles", "examples", "directory.yaml")
    text = profile.for_lab(shipped, key, site.url("/report"))
    if not directory:
        text.remove("guests")
    profile.shrink(text, cores=4, memory=6144)
    site.pages[page] = text.text
    site.start()
    members = [Disk("d0"), Disk("d1")]
    spec = Spec(name="n1", cores=4, memory=6144, disks=members, iso=iso, forwards=forwards(SSH), balloon=True)
    machine = lab.start(spec)
    assert site.reports.wait_run_end(1, 600, lab.trouble)["state"] == "done"
    machine.wait_reboot(1, 90)
    assert site.reports.wait_run_end(2, SEEDING_SECONDS, lab.trouble)["state"] == "done"
    return Node(machine, key).wait_ssh(120).learn(site.reports)


def add_member(node):
    """A second guest, as its admin would add it."""
    put_profile(node, recipe_lab.add_guest(profile.Profile(node.sudo(f"cat {PROFILE}").stdout), MEMBER).text)


def steps_of(node, guest):
    """The steps of a guest's lane that are still to do, as the plan has them."""
    plan = json.loads(node.sudo(f"richtfest plan --json {PROFILE}", timeout=BUSY_SECONDS).stdout)
    return [step["id"] for step in plan if step["id"].endswith(f"/{guest}") and not step["done"]]


def events(node):
    """Those of the last run; not what the node's watch has to say, which may come behind it."""
    text = node.sudo("tail -n 400 /var/lib/richtfest/events.jsonl", timeout=BUSY_SECONDS).stdout
    every = [json.loads(line) for line in text.splitlines()]
    news = {event["run"] for event in every if is_news(event)}
    runs = [event["run"] for event in every if event["run"] not in news]
    return [event for event in every if event["run"] == runs[-1]]


def apply(node, kill_at=None):
    """`richtfest apply --node`: (exit code, seconds)."""
    started = time.monotonic()
    where = f"RICHTFEST_KILL_AT={kill_at} " if kill_at else ""
    said = node.sudo(f"sh -c '{where}richtfest apply --node >/dev/null 2>&1; echo exit $?'", timeout=SEEDING_SECONDS).stdout
    found = re.search(r"^exit (\d+)$", said, re.MULTILINE)
    if not found:
        raise LabError(f"apply --node: {said}")
    return int(found.group(1)), time.monotonic() - started


def remove(node, guest):
    """Gone, as if it had never been there."""
    node.sudo(f"virsh -q -c qemu:///system destroy {guest}", check=False, timeout=BUSY_SECONDS)
    node.sudo(f"richtfest guest delete {guest} --with-its-disk", timeout=BUSY_SECONDS)


def picture(node, guest):
    """All that a seeding leaves, but what is random in it."""
    script = (
        f"virsh -c qemu:///system dumpxml --inactive {guest}; virsh -c qemu:///system dominfo {guest} | grep -E ^Auto.*; "
        f"cd /var/lib/richtfest/guests/{guest}; "
        "find . -type f -not -name probes.json -not -name outage -not -name logins -printf \"%p %m %U %G\\n\" | sort; "
        "cat settled.json generated.json grown; "
        "ls -A /var/lib/libvirt/images; ls -A /var/lib/richtfest/handover; ls -A /run/richtfest-seeds"
    )
    text = node.sudo(f"sh -c '{script}'", timeout=BUSY_SECONDS).stdout
    inside = ["/etc/cloud/cloud-init.disabled", "/var/lib/cloud/instance"]
    return text, [node.guest_exec(guest, "/usr/bin/test", "-e", path)[0] for path in inside]


def killed_over_and_over(node, guest):
    """One seeding, its run killed at each point in turn, then left alone. What was seen of each kill."""
    remove(node, guest)
    seen = []
    for step in steps_of(node, guest):
        for point in POINTS:
            code, seconds = apply(node, f"{step}:{point}")
            assert code == KILLED, (step, point, code, [event for event in events(node) if event["state"] == "failed"])
            assert not any(event["state"] == "failed" for event in events(node)), events(node)
            print(f"killed at {step}:{point} after {seconds:.0f} s", flush=True)
            seen.append({"point": f"{step}:{point}", "seconds": round(seconds, 1)})
    code, seconds = apply(node)
    assert code == 0, [event for event in events(node) if event["state"] == "failed"]
    for here, following in zip(seen, [*seen[1:], None]):
        here["words"] = f"which was killed at {following['point']}" if following else f"which came to its end in {seconds:.0f} s"
    return seen


def check_nothing_left(node):
    """The same once more finds nothing to do."""
    code, _ = apply(node)
    assert code == 0
    done = {event["step"] for event in events(node) if event.get("step") and event["state"] == "done"}
    assert not {step for step in done if not step.startswith("health/")}, done


def seed_again_and_again(node, guest, table):
    """A guest that was seeded undisturbed is made anew, disturbed, and compared."""
    wanted = picture(node, guest)
    seen = killed_over_and_over(node, guest)
    assert picture(node, guest) == wanted
    check_nothing_left(node)
    table.add(*({"guest": guest, **point} for point in seen))


def test_a_killed_seeding_converges(lab, long_table, url_iso, site, key):
    table = long_table(os.environ.get("RF_KILLS") or os.path.join(LOGS, "seeding-kills.jsonl"), COLUMNS)
    left = [guest for guest in ("box", "dc1") if not table.has(guest=guest)]
    if not left:
        return  # shown before, all of it: the summary has the table
    node = install(lab, url_iso, site, key)
    # before the directory is made anew: its member's enrolment is a step of its own
    add_member(node)
    assert apply(node)[0] == 0, events(node)
    for guest in left:
        seed_again_and_again(node, guest, table)


def cut_off_in_its_first_boot(node, guest):
    """Its power goes a moment after cloud-init has written its description, before anything of it is on the disk; and comes back. Its
    console says when: whoever asked the agent would often come too late."""
    wait = f"until grep -aq modules:config {CONSOLE} 2>/dev/null; do sleep 0.3; done; exec virsh -q -c qemu:///system reset {guest}"
    node.sudo(f"timeout {BOOT_SECONDS} sh -c '{wait}'", timeout=BOOT_SECONDS + BUSY_SECONDS)


def test_a_guest_whose_power_goes_in_its_first_boot(lab, url_iso, site, key):
    """Seen as a fault: its description, its host key and cloud-init's marks were there and empty, and no run could ever finish it."""
    node = install(lab, url_iso, site, key, directory=False)
    text = node.sudo(f"cat {PROFILE}").stdout
    put_profile(node, f"{text.rstrip()}\nguests:\n  - {json.dumps(PLAIN)}\n")
    with ThreadPoolExecutor(1) as beside:
        run = beside.submit(apply, node)
        cut_off_in_its_first_boot(node, "box")
        assert run.result()[0] == 0, [event for event in events(node) if event["state"] == "failed"]
    assert node.guest_exec("box", "/usr/bin/test", "-s", "/etc/ssh/ssh_host_ed25519_key")[0] == 0
    assert node.guest_exec("box", "/usr/bin/test", "-s", f"/home/{node.user}/.ssh/authorized_keys")[0] == 0

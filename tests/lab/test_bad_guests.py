# SPDX-License-Identifier: GPL-3.0-or-later
"""Guests that fail while others on the node work: one lacks memory, one has an image that does not boot, one has a
domain controller that does not boot, and one does not fit into the pool. The run and the status name each guest and its
cause, and the exit status is 3. A wrong profile is refused before anything changes."""

import json
import re
import time

import pytest

from richtfest_lab import host
from richtfest_lab.inputs import profile
from richtfest_lab.nodes import small
from richtfest_lab.nodes.node import SSH
from richtfest_lab.vm.disks import Disk
from richtfest_lab.vm.machine import Spec, forwards

pytestmark = pytest.mark.long

MEMORY = 8192  # MiB
RECIPES, IMAGES = "/usr/share/richtfest/recipes", "/var/lib/libvirt/images"
PROFILE = "/var/lib/richtfest/profile.yaml"
RUN_SECONDS = 3600
GOOD = "  - {name: good, recipe: debian, cores: 1, memory: 512 MB, disk: 8 GB}\n"
BAD = (  # none of their disks has any content, so that making them costs nothing
    "  - {name: huge, recipe: broken, cores: 1, memory: 200 GB, disk: 8 GB}\n"
    "  - {name: dead, recipe: broken, cores: 1, memory: 512 MB, disk: 8 GB}\n"
    "  - {name: dc9, recipe: broken-directory, cores: 1, memory: 1 GB, disk: 8 GB, settings: {realm: DEAD.MUSTERKUNDE.EXAMPLE}}\n"
    "  - {name: orphan, recipe: broken, cores: 1, memory: 512 MB, disk: 8 GB, directory: dc9}\n"
)
REASONS = {
    "start/huge": r"cannot start huge: it needs \S+ GiB of memory, but this node has only \S+ \S+ left \(.*\); reduce the guests' memory",
    "health/dead": r"dead is unhealthy: guest agent: .* \(timed out\)",
    "health/dc9": r"dc9 is unhealthy: guest agent: .* \(timed out\)",
    "enrol/orphan": r"not started because a prerequisite failed: Wait until dc9 is healthy",
}
DIRECTORY = "  - {name: dc1, recipe: active-directory, cores: 1, memory: 1536 MB, disk: 10 GB, settings: {realm: AD.MUSTERKUNDE.EXAMPLE}}\n"
FULL = "  - {name: fat, recipe: debian, cores: 1, memory: 512 MB, disk: 8 GB}\n"
ROW = r"(?m)^(\S+) +\S+ +\S.*? +\d+(?:\.\d+){3} +(booting|unhealthy|healthy)\b"  # of a guest in the status
ANSWER_SECONDS = 600  # until all probes of healthy guests answer in time: a busy node's may not at once
WRONG = {
    "{name: x, recipe: nextclod}": r"recipe: .*nextclod.*nextcloud",
    "{name: x, recipe: active-directory, settings: {realm: AD.X.EXAMPLE, lockout: many}}": r"lockout: ",
    "{name: x, recipe: debian, directory: nobody}": r"directory: .*nobody",
    "{name: good, recipe: debian}": r"name: .*good",
    "{name: x, recipe: debian, address: 10.20.0.77}\n  - {name: y, recipe: debian, address: 10.20.0.77}": r"address: .*10\.20\.0\.77",
}


def install(lab, url_iso, site, key, shipped_profile):
    """A node with one healthy guest, and the images of all recipes."""
    iso, _, page = url_iso
    text = profile.for_lab(shipped_profile, key, site.url("/report")).remove("guests").set("access.tls", "own")
    profile.shrink(text, cores=host.nesting_cores(), memory=MEMORY)
    head = text.text.rstrip() + "\nguests:\n" + GOOD
    site.pages[page] = head
    site.start()
    spec = Spec(name="n1", cores=host.nesting_cores(), memory=MEMORY, disks=[Disk("d0"), Disk("d1")], iso=iso,
                forwards=forwards(SSH), balloon=True)
    node = small.up_to_the_node(lab, lab.start(spec), site, key, seconds=RUN_SECONDS, eject=False)
    node.sudo("systemctl start richtfest-images.service", timeout=RUN_SECONDS)  # joins the background import
    return node, head


def put_profile(node, text):
    """The node's profile, changed by its admin."""
    node.sudo(f"sh -c 'umask 077; cat >{PROFILE}.new; mv {PROFILE}.new {PROFILE}'", input=text)


def apply(node):
    """`richtfest apply --node`: its exit code and what failed, {step: message}."""
    done = node.sudo("richtfest apply --node --json", check=False, timeout=RUN_SECONDS)
    events = [json.loads(line) for line in done.stdout.splitlines()]
    return done.returncode, {event["step"]: event["message"] for event in events if event.get("step") and event["state"] == "failed"}


def health(node, expected):
    """The status as text and its exit code, once it says {guest: healthy}."""
    deadline = time.monotonic() + node.patience(ANSWER_SECONDS)
    while True:
        status = node.sudo("richtfest status", check=False)
        found = {name: word == "healthy" for name, word in re.findall(ROW, status.stdout)}
        if found == expected:
            return status.stdout, status.returncode
        assert time.monotonic() < deadline, status.stdout + status.stderr


def bad_recipes(node):
    """Recipes whose image holds no system, beside ours, as a user would put them there. They give up after a minute."""
    script = (
        f"set -e; cd {RECIPES}; cp -a debian broken; cp -a active-directory broken-directory; "
        "sed -i -e \"s/seconds: 600/seconds: 60/\" -e \"s/file: .*/file: broken.qcow2/\" broken/recipe.yaml; "
        "sed -i -e \"s/seconds: 900/seconds: 60/\" -e \"s/file: .*/file: broken.qcow2/\" broken-directory/recipe.yaml; "
        f"[ -e broken/recipe.yaml ] || exit 1; qemu-img create -q -f qcow2 {IMAGES}/base/broken.qcow2 4G"
    )
    node.sudo(f"sh -c '{script}'")
    for name in ("broken", "broken-directory"):
        node.sudo(f"richtfest recipe check {RECIPES}/{name}")


def check_bad_ones_are_said(node, head):
    """Four that can't be, and one that can: all in one run."""
    put_profile(node, head + BAD + DIRECTORY)
    code, failed = apply(node)
    assert code == 3
    assert set(failed) == set(REASONS), failed
    for step, reason in REASONS.items():
        assert re.search(reason, failed[step]), (step, failed[step])
    shown, code = health(node, {"good": True, "huge": False, "dead": False, "dc9": False, "orphan": False, "dc1": True})
    assert code == 3 and "NOT healthy" in shown
    for reason in ("cannot start huge: it needs", "dead is unhealthy", "not started because a prerequisite failed: Wait until dc9"):
        assert reason in shown, shown


def remove_bad_ones(node):
    """As an admin would: what boots nothing does not shut down either."""
    for name in ("dead", "dc9"):
        node.sudo(f"virsh -q -c qemu:///system destroy {name}")
    for name in ("huge", "dead", "dc9", "orphan"):
        node.sudo(f"richtfest guest delete {name} --with-its-disk")
    assert node.sudo(f"sh -c 'ls {IMAGES}/*.qcow2'").stdout.split() == [f"{IMAGES}/dc1.qcow2", f"{IMAGES}/good.qcow2"]


def check_a_full_pool(node, head):
    """A guest for which there is no room is not begun. What is left is less than the node keeps free, and more than its guests write."""
    put_profile(node, head + DIRECTORY + FULL)
    script = f"set -e; free=$(df --output=avail -B1M {IMAGES} | tail -n 1); fallocate -l $((free - 1500))M {IMAGES}/filler"
    node.sudo(f"sh -c '{script}'")
    code, failed = apply(node)
    assert code == 3 and set(failed) == {"disk/fat"}, failed
    assert re.search(r"the disk of fat: at least \S+ [MG]B is required, but pool \S+ has only \S+ \S+ free", failed["disk/fat"]), failed
    shown, code = health(node, {"good": True, "dc1": True, "fat": False})
    assert code == 3 and "the disk of fat: at least" in shown, shown
    assert node.sudo(f"find {IMAGES} -name '*.new'").stdout == ""
    node.sudo(f"rm {IMAGES}/filler")
    assert apply(node) == (0, {})


def check_wrong_profiles(node, head):
    """1 and the place of each mistake; the guests stay as they are."""
    before = node.sudo("virsh -c qemu:///system list --all").stdout
    for guest, message in WRONG.items():
        put_profile(node, f"{head}  - {guest}\n")
        done = node.sudo("richtfest apply --node", check=False)
        assert done.returncode == 1, (guest, done)
        assert re.search(rf"profile\.yaml:\d+:\d+: error: guests\S*{message}", done.stderr), (guest, done.stderr)
    assert node.sudo("virsh -c qemu:///system list --all").stdout == before
    put_profile(node, head)


def test_guests_that_cannot_be_leave_the_others(lab, url_iso, site, key, shipped_profile):
    node, head = install(lab, url_iso, site, key, shipped_profile)
    check_wrong_profiles(node, head)
    bad_recipes(node)
    check_bad_ones_are_said(node, head)
    remove_bad_ones(node)
    check_a_full_pool(node, head)

# SPDX-License-Identifier: GPL-3.0-or-later
"""The provisioning of a native guest is killed before and after each of its steps, and repeated each time. It must
end with the guest that an undisturbed run creates."""

import json
import os
from concurrent.futures import ThreadPoolExecutor

import pytest

from richtfest_lab.benches.container import wait_for
from richtfest_lab.native.bench import add_images, run_natively
from richtfest_lab.native.mounts import guest_inits
from richtfest_lab.nodes.container_node import STATE, running_node
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.long

# The other two places leave the guest as these do: nothing is written between the end of one step and the work of the next, nor by
# looking again. tests/unit/postinstall/test_plan_guest.c has all four, for the steps that need no libvirt.
POINTS = ("probed", "applied")
KILLED = 137  # 128 + SIGKILL
PLAIN = {"name": "box", "recipe": "debian", "cores": 1, "memory": "512 MB", "disk": "8 GB"}
CONTROLLER = {"name": "dc1", "recipe": "active-directory", "disk": "10 GB", "settings": {"realm": "AD.TEST.EXAMPLE"}}


@pytest.fixture
def node(program):
    def prepare(node):
        run_natively(node, ["box", "dc1"])
        add_images(node, program, ["debian", "active-directory"])

    yield from running_node(os.path.join(LOGS, "seeding-kills"), program, prepare)


def steps_of(node, guest):
    """The steps of a guest's lane that are still to do, as the plan has them."""
    plan = json.loads(node.run("sh", "-c", f"richtfest plan --json {STATE}/profile.yaml 2>/dev/null").stdout)
    return [step["id"] for step in plan if step["id"].endswith(f"/{guest}") and not step["done"]]


def apply(node, kill_at=""):
    """Returns the exit status, and the steps that are done. None may fail."""
    variables = {"RICHTFEST_KILL_AT": kill_at} if kill_at else {}
    done = node.run("sh", "-c", "exec 2>/dev/null; richtfest apply --node --json; exit $?", check=False, **variables)
    events = [json.loads(line) for line in done.stdout.splitlines()]
    assert not [event for event in events if event["state"] == "failed"], kill_at
    return done.returncode, {event["step"] for event in events if event.get("step") and event["state"] == "done"}


def picture(node, guest):
    """All that a seeding leaves, but what is random in it."""
    script = (
        f"virsh dumpxml --inactive {guest} | grep -v genid; virsh dominfo {guest} | grep -E ^Auto.*; "
        f"cd /var/lib/richtfest/guests/{guest}; "
        "find . -type f -not -name probes.json -not -name outage -not -name logins -printf \"%p %m %U %G\\n\" | sort; "
        "cat settled.json generated.json grown; "
        "ls -A /var/lib/libvirt/images; ls -A /var/lib/richtfest/handover; ls -A /run/richtfest-seeds"
    )
    inside = ["/etc/cloud/cloud-init.disabled", "/var/lib/cloud/instance"]
    return (*node.run("sh", "-c", script).stdout.splitlines(),
            [node.in_guest(guest, "/usr/bin/test", "-e", path, check=False).returncode for path in inside])


def test_a_killed_seeding_converges(node):
    node.apply(f"guests: {json.dumps([CONTROLLER, PLAIN | {'directory': 'dc1'}])}")
    for guest in ("box", "dc1"):  # the member first, because a new controller enrols it in a step of its own
        wanted = picture(node, guest)
        node.virsh("destroy", guest)
        node.run("richtfest", "guest", "delete", guest, "--with-its-disk")
        steps = steps_of(node, guest)
        assert f"settle/{guest}" in steps
        for step in steps:
            for point in POINTS:
                assert apply(node, f"{step}:{point}")[0] == KILLED, (step, point)
        assert apply(node)[0] == 0
        assert picture(node, guest) == wanted
        status, done = apply(node)
        assert status == 0 and not {step for step in done if not step.startswith("health/")}


def test_a_guest_whose_power_goes_in_its_first_boot(node):
    """Just after cloud-init has written the guest's description, which can leave its files empty."""
    def described():
        return any(os.path.exists(f"/proc/{pid}/root/var/lib/richtfest/guest.json") for pid in guest_inits(node.cgroup))

    node.configure(f"guests: {json.dumps([PLAIN])}")
    with ThreadPoolExecutor(1) as beside:
        run = beside.submit(apply, node)
        wait_for(described, "cloud-init", pause=0.05)
        node.virsh("reset", "box")
        assert run.result()[0] == 0
    for path in ("/etc/ssh/ssh_host_ed25519_key", "/home/anna/.ssh/authorized_keys"):
        node.in_guest("box", "/usr/bin/test", "-s", path)

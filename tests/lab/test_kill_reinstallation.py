# SPDX-License-Identifier: GPL-3.0-or-later
"""A new root beside the old one, from the ISO's shell, killed at each place around each of its steps (as in test_kill_points.py). After each kill the old root is
as it was and is the one that boots, or the new one is whole; in the end there is what an undisturbed run makes."""

import json
import os
import random
import time

import pytest

from richtfest_lab.benches.installation import KILLED, OTHER, PRELUDE, difference, text_of
from richtfest_lab.benches.workbench import PROGRAM, THIN_MEDIUM
from richtfest_lab.faults.kills import COLUMNS, DURING, LOOKS, PLACES, SEED
from richtfest_lab.faults.powered import SECONDS, UML, bench_at_power, installed_again_and_again
from richtfest_lab.suite import LOGS
from richtfest_lab.vm.disks import checksum

pytestmark = [pytest.mark.long, pytest.mark.parametrize("kernel", [UML], indirect=True)]

SHAPE, SWITCH = "raid1x2", "root/switch"
DEPLOY = f"richtfest root deploy {THIN_MEDIUM} --profile /run/profile.yaml --again"
# The choice in the first line, and then each root that has its name.
LOOK = PRELUDE + r"""
mdadm --assemble --scan --run --homehost=any --config=partitions >/dev/null 2>&1 || true
udevadm settle; mount -o subvolid=5 /dev/md/system /run/look; cd /run/look
sed -n '2s/^# //p' richtfest/grub.cfg
for root in roots/*[0-9]; do
    echo "$root $(list "$root" | sha256sum)"
    find "$root/etc" "$root/boot" -type f -exec sha256sum {} + | sort -k2
done
sha256sum state/profile.yaml state/machine-id state/ssh/*
cd /; umount /run/look
"""


def look(bench):
    """((the root that is booted, the one before, whether on trial), the picture of the roots)."""
    line, _, picture = bench.run(LOOK)[1].partition("\n")
    choice = json.loads(line)
    return (choice["root"], choice["before"], bool(choice["trial"])), picture


def deploy(bench, stop=""):
    """Up to there, or to the end."""
    bench.put("/run/profile.yaml", text_of(SHAPE))
    code, said = bench.run(f"RICHTFEST_KILL_AT={stop} {DEPLOY}", SECONDS, check=False)
    assert code == (KILLED if stop else 0), f"{stop}: exit {code}\n{said}"


def undisturbed(bench):
    """{step: its seconds}, of those that had something to do."""
    events = list(bench.events(text_of(SHAPE), SECONDS, DEPLOY))
    assert events[-1]["exit"] == 0, events[-2]["message"]
    return {event["step"]: event["seconds"] for event in events if event.get("step") and event["state"] == "done"}


def run_into(bench, step, seconds):
    """Returns somewhere in the middle of that step."""
    for event in bench.events(text_of(SHAPE), SECONDS, DEPLOY):
        assert "exit" not in event, f"{step}: the run has ended without coming there"
        if event.get("step") == step and event["state"] == "started":
            break
    time.sleep(random.Random(f"{SEED}/{step}").random() * seconds)


def cut(bench, power, point):
    """The power goes, and comes back; what was lost."""
    power.cut(bench.kill)
    bench.power_cut()
    loss = power.come_back(f"{SEED}/{point}")
    bench.start()
    return str(loss)


def same(wanted, found, point):
    assert wanted == found, f"RF_KILL_SEED={SEED}, {point}: {found[0]} for {wanted[0]}\n{difference(wanted[1], found[1])}"


@pytest.mark.parametrize("how", list(PLACES))
def test_a_deployment_may_be_cut_off_anywhere(lab, built_iso, long_table, kernel, how):
    table = long_table(os.path.join(LOGS, f"kill-points-reinstallation-{kernel}.jsonl"), COLUMNS, PROGRAM)
    if table.is_complete(shape=SHAPE, how=how):
        return
    with bench_at_power(lab, built_iso, SHAPE, "bench") as (bench, power):
        others = checksum(bench.disk(OTHER).path)
        bench.start().put_program_on_medium()  # a new root checks the profile itself
        begin = installed_again_and_again(bench, power, text_of(SHAPE))
        old, steps, new = look(bench), undisturbed(bench), look(bench)
        assert (old[0], new[0]) == ((1, 0, False), (2, 1, True)) and SWITCH in steps
        table.expect(len(steps) * len(PLACES[how]), "point", shape=SHAPE, how=how)
        begin()
        rows = []
        for step, place in ((step, place) for step in steps for place in PLACES[how]):
            point = f"{step}:{place}"
            if place == DURING:
                run_into(bench, step, steps[step])
            else:
                deploy(bench, point)
            rows.append({"shape": SHAPE, "how": how, "point": point, "loss": cut(bench, power, point) if how == "power" else None})
            found = look(bench)
            if place == DURING and found != old:  # the switch has begun: the new root may have its name before it is chosen
                assert found[0] in (old[0], new[0]), found[0]
                same(new, (new[0], found[1]), point)
            else:
                same(new if step == SWITCH and place not in (*LOOKS, DURING) else old, found, point)
            if found != old:
                begin()
        bench.stop()
        assert checksum(bench.disk(OTHER).path) == others, "a disk that no profile means was written to"
    table.add(*rows)

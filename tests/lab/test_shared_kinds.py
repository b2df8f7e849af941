# SPDX-License-Identifier: GPL-3.0-or-later
"""A shared pool on a real server, with the kernel's clients and watchdog fencing, in user-mode Linux.

The tests of a kind run in order on one pair of nodes. The guest is not highly available until the witness joins."""

import json
import os
import shutil
from concurrent.futures import ThreadPoolExecutor

import pytest
from test_ha import assert_one_history, assert_taken_over, has_snapshot

from richtfest_lab.benches import uml
from richtfest_lab.benches.ha_bench import GUEST, until
from richtfest_lab.benches.shared_bench import KINDS, SharedPair
from richtfest_lab.errors import LabMissing
from richtfest_lab.suite import LOGS

pytestmark = pytest.mark.long


@pytest.fixture(scope="module", params=KINDS)
def site(built_iso, request):
    folder = os.path.join(LOGS, f"shared-{request.param}")
    shutil.rmtree(folder, ignore_errors=True)
    try:
        uml.check_it_runs()
        with SharedPair(built_iso, folder) as made:
            made.form(request.param)
            yield made
    except LabMissing as missing:
        pytest.skip(str(missing))


def move(site):
    source, target = site.roles()
    source.sh(f"richtfest guest move {GUEST} {target.name}")
    target.wait_writing()
    assert target.counted()[-1][0] == source.counted()[-1][0] and has_snapshot(target)
    assert_one_history(site)
    assert_released(source)


def assert_released(node):
    assert not node.sh("virsh -q list --all --name; ls /dev/rbd[0-9]* /dev/rf_pool_bulk 2>/dev/null || :").strip()
    assert not pool_problems(node)


def is_paused(node):
    return "I/O error" in node.sh(f"virsh domstate --reason {GUEST}")


@pytest.fixture
def lun(site):
    if site.pool["kind"] != "iscsi":
        pytest.skip("only a LUN has reservations")
    return site


def pool_problems(node):
    return "".join(one["message"] for one in json.loads(node.sh("richtfest pool list --json"))[0]["problems"])


def key_of(node):
    return int(node.sh("cat /run/richtfest/pools/bulk.key").split()[0], 16)


def test_a_node_that_joins_a_reserved_lun_flushes_its_cache(lun):
    assert lun.n2.sh("cat /sys/block/sda/queue/write_cache").strip() == "write back"


def test_a_live_move_keeps_the_snapshots(site):
    move(site)


def test_the_server_rejects_a_former_host_that_returns(site):
    former, heir = site.roles()
    seen = len(heir.counted())
    former.sh("systemctl mask --runtime --now richtfest-cluster-sync.service richtfest-apply.service")
    site.isolate(former)
    heir.sh(f"richtfest guest failover {GUEST} --source-is-off")
    assert_taken_over(former, heir, seen)
    acknowledged = former.counted()
    site.isolate(former, False)

    def has_failed():
        if is_paused(former):
            return True
        disks = json.loads(former.sh(f"virsh qemu-monitor-command {GUEST} query-blockstats"))["return"]
        return any(disk["stats"]["failed_wr_operations"] + disk["stats"]["failed_flush_operations"] for disk in disks)

    until("its write ends", lambda: len(former.counted()) > len(acknowledged) + 1 or has_failed(), 10)
    if is_paused(former):  # a LUN admits the node again, but not to these volumes
        until("it registers again", lambda: "unavailable" not in pool_problems(former), 15)
        former.sh(f"virsh resume {GUEST}")
        until("its next write ends", lambda: len(former.counted()) > len(acknowledged) + 1 or is_paused(former))
    assert former.counted()[:-1] in (acknowledged, acknowledged[:-1])  # the reply to one write may have been delayed
    former.sh("systemctl unmask --runtime richtfest-cluster-sync.service richtfest-apply.service\n"
              "systemctl start richtfest-cluster-sync.timer")
    records = "richtfest cluster sync >/dev/null 2>&1 || :; ls /var/lib/richtfest/locations"
    until("it lets go", lambda: GUEST not in former.sh(records))
    assert_released(former)
    heir.wait_writing()
    move(site)


def test_a_guest_continues_after_its_node_has_lost_its_key(lun):
    host, other = lun.roles()
    boots = host.counted()[-1][0]
    other.sh(f"sg_persist --out --preempt -T 5 -K {key_of(other):x} -S {key_of(host):x} /dev/sda")
    host.sh("sleep 5; richtfest cluster sync")
    host.wait_writing()
    assert host.counted()[-1][0] == boots
    assert_one_history(lun)


def test_a_lock_whose_holder_hangs_is_taken_away(lun):
    host, other = lun.roles()
    key = key_of(other)
    other.sh("systemd-run -q -u holder flock /run/richtfest/pools/bulk.key.lock sh -c "
             f"'sg_persist --out --register -K {key:x} -S {key + 1:x} /dev/sda && touch /run/held; sleep inf'\n"
             "until test -e /run/held; do sleep 1; done")
    other.sh(f"sg_persist --out --preempt -T 5 -K {key + 1:x} -S {key_of(host):x} /dev/sda")
    assert "has locked the LUN" in pool_problems(host)
    until("the lock expires", lambda: not pool_problems(host), 15)
    host.sh(f"richtfest cluster sync; richtfest guest resize {GUEST} 3GiB")
    assert "lost its reservation key" in pool_problems(other)
    assert other.run("vgchange --devices /dev/sda --addtag late rf_pool_bulk", check=False)[0]
    other.sh("systemctl stop holder")
    until("it registers again", lambda: not pool_problems(other), 15)
    assert key_of(other) != key
    host.wait_writing()


def test_a_volume_that_is_deleted_by_hand_raises_an_alert(lun):
    host, other = lun.roles()
    other.sh("vgcfgbackup -f /run/saved rf_pool_bulk; lvremove -y rf_pool_bulk")
    assert "was deleted while" in pool_problems(host)
    other.sh("vgcfgrestore -y -f /run/saved rf_pool_bulk")
    assert not pool_problems(host)


def test_nodes_change_the_volume_group_at_once(lun):
    for node in lun.roles():
        node.sh(f"for n in $(seq 8); do lvcreate --devices /dev/sda -an -Zn -l 1 -n rf_{node.name}_$n "
                f"--addtag node.{node.name} rf_pool_bulk; done")
    with ThreadPoolExecutor() as threads:
        outputs = list(threads.map(lambda node: node.sh("richtfest pool prune bulk --yes"), lun.roles()))
    assert [output.count("deleted") for output in outputs] == [8, 8]
    assert len(lun.n1.sh("vgck --devices /dev/sda; lvs --devices /dev/sda --noheadings -o name").split()) == 1


@pytest.fixture(scope="module")
def witness(site):
    site.add_witness()


def test_a_host_that_is_alive_is_not_fenced(lun, witness):
    active, standby = lun.protected(lun.n1)
    key, seen = key_of(active), len(standby.counted())
    active.sh("crm_standby --lifetime reboot --update on")
    assert_taken_over(active, standby, seen)
    active.sh("crm_standby --lifetime reboot --delete")
    until("the placement follows", lambda: lun.roles()[0] is standby)
    assert f"{key:x}"[:-2] in active.sh("sg_persist --read-keys /dev/sda")


def test_the_guest_survives_a_power_cut(site, witness):
    active, standby = site.protected(site.n1)
    seen = len(standby.counted())
    active.power_cut()
    assert_taken_over(active, standby, seen)
    assert_one_history(site)
    assert has_snapshot(standby)

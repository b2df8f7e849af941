# SPDX-License-Identifier: GPL-3.0-or-later
"""A whole node whose first disk is swapped after a power cut, and that loses power again during the rebuild. A guest
that is not in the profile, like one made in Cockpit, must start as soon as the images volume is mounted."""

import re

import pytest
from richtfest_lab.inputs import profile
from richtfest_lab.nodes import small
from richtfest_lab.vm.disks import GB, Disk

pytestmark = pytest.mark.long

SIZE = 12 * GB
POOL = "/var/lib/libvirt/images"
MD = "/sys/block/$(basename $(readlink -f /dev/md/system))/md"
MAKE_GUEST = f"""
cat >/run/manual.xml <<END
<domain type='qemu'><name>manual</name><memory unit='MiB'>32</memory><os><type>hvm</type></os><devices>
<disk type='file'><source file='{POOL}/manual.img'/><target dev='vda'/></disk></devices></domain>
END
virsh 'pool-define-as images dir --target {POOL}; pool-start images; pool-autostart images;
       vol-create-as images manual.img 1M; define /run/manual.xml; autostart manual; start manual'
sync
"""


def script(node, text):
    return node.sudo("sh -e", input=text, timeout=small.RUN_SECONDS).stdout


def check_guest_runs(node):
    script(node, "timeout 180 sh -c 'until virsh domstate manual | grep running; do sleep 3; done'")
    assert "manual.img" in node.sudo("virsh vol-list images").stdout
    size = node.ssh(f"findmnt -bno SIZE {POOL}").stdout.strip()
    assert re.search(rf"Capacity: +{size}\b", node.sudo("virsh pool-info --bytes images").stdout)


def check_watchdog(node):
    states = node.ssh("cd /sys/class/watchdog/watchdog0 && cat state timeout").stdout
    assert states.split() == ["active", "240"]


def check_blank_first_disk(node, lab, site):
    def swap():
        node.machine.power_cut()
        node.machine.spec.disks[0] = Disk("blank", SIZE, detect_zeroes=True)
        node.machine.start()

    small.back_after(node, lab, site, swap)
    check_guest_runs(node)


def cut_during_rebuild(node, lab, site):
    """Also keeps the images volume from appearing at the next boot. Returns the last event of that boot's run."""
    script(node, f"echo 2048 >{MD}/sync_max; richtfest apply --node")
    assert "in_sync" not in script(node, f"cat {MD}/rd0/state")
    script(node, f"lvchange --setautoactivation n $(findmnt -no SOURCE {POOL}); sync")
    node.machine.power_cut()
    run = len(site.reports.runs()) + 1
    node.machine.start()
    return site.reports.wait_run_end(run, small.RUN_SECONDS, lab.trouble, allow_failed=True)


def check_missing_volume(node, ended):
    assert ended["state"] == "failed" and f"not mounted at {POOL}" in ended["message"], ended
    status = node.wait_ssh().sudo("richtfest status", check=False)
    assert status.returncode == 3 and "the images volume is not mounted" in status.stdout, status.stdout
    assert "Failed to connect socket" in node.sudo("virsh list", check=False).stderr
    assert not node.sudo(f"ls -A {POOL}").stdout
    script(node, f"systemctl stop richtfest-apply {POOL}; vgchange --activate y; udevadm settle; mount {POOL}")
    check_guest_runs(node)


def check_rebuild_finishes(node):
    script(node, """echo 1000000 | tee /proc/sys/dev/raid/speed_limit_max /proc/sys/dev/raid/speed_limit_min
                    mdadm --wait /dev/md/system || true
                    timeout 90 sh -c 'until richtfest verify-boot; do sleep 5; done'""")
    assert sorted(re.findall(r"Richtfest disk (\d)", node.sudo("efibootmgr").stdout)) == ["1", "2"]
    assert "ordering cycle" not in node.sudo("journalctl --boot _PID=1").stdout


def test_guests_start_once_the_volume_is_mounted(lab, url_iso, site, key, shipped_profile):
    iso, _, page = url_iso
    text = profile.for_lab(shipped_profile, key, site.url("/report")).remove("guests").remove("access")
    profile.shrink(text, cores=2, memory=small.MEMORY, storage=SIZE)
    site.pages[page] = text.set("storage.replace", "ask").text
    site.start()
    spec = small.spec(iso)
    spec.disks = [Disk(name, SIZE, detect_zeroes=True) for name in ("d0", "d1")]
    spec.extra = ["-device", "i6300esb"]
    node = small.up_to_the_node(lab, lab.start(spec), site, key)
    script(node, MAKE_GUEST)
    check_blank_first_disk(node, lab, site)
    check_missing_volume(node, cut_during_rebuild(node, lab, site))
    check_rebuild_finishes(node)
    check_watchdog(node)

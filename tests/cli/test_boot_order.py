# SPDX-License-Identifier: GPL-3.0-or-later
"""What a node starts at boot, and in which order, as far as units say it; most of it is about encrypted disks."""
import pathlib
import re

TOP = pathlib.Path(__file__).resolve().parents[2]
UNITS = TOP / "image/data/root/usr/lib/systemd/system"


def values(unit, key):
    return [word for line in re.findall(rf"^{key}=(.*)$", (UNITS / unit).read_text(), re.M) for word in line.split()]


def test_guests_and_the_nodes_run_wait_for_the_first_try():
    assert set(values("richtfest-unlock.service", "Before")) >= {"libvirtd.service", "richtfest-apply.service"}


def test_the_vpn_comes_up_as_soon_as_its_key_can_be_read():
    """networkd has passed over its interface. The run would make it anew, but behind libvirt and the guests' network, which may fail."""
    assert values("richtfest-unlock.service", "ExecStartPost") == ["-/usr/bin/networkctl", "reload"]


def test_an_array_that_comes_late_is_mounted_by_the_next_run():
    """systemd gives up after a minute, and every further run found the guests' volume not mounted until somebody did it by hand."""
    before = " ".join(values("richtfest-apply.service", "ExecStartPre"))
    assert before.endswith('[ -e /etc/crypttab ] || exec /usr/bin/systemctl start var-lib-libvirt-images.mount"')
    assert before.index("udevadm settle") < before.index("systemctl start")


def test_libvirt_follows_the_images_volume_and_does_not_delay_ssh():
    sockets = ("libvirtd.socket", "libvirtd-ro.socket", "libvirtd-admin.socket")
    for unit in ("libvirtd.service", *sockets):
        assert values(f"{unit}.d/richtfest.conf", "RequiresMountsFor") == ["/var/lib/libvirt/images"]
    for unit in sockets:
        assert values(f"{unit}.d/richtfest.conf", "DefaultDependencies") == ["no"]
    assert values("var-lib-libvirt-images.mount.d/richtfest.conf", "Wants") == ["libvirtd.service"]

# SPDX-License-Identifier: GPL-3.0-or-later
"""For maintenance on the site of ha_bench.py: hosts that change their release, and what `update` and `reboot` need.

The hosts boot the ISO's root file system directly, so they have no boot environments."""

from __future__ import annotations

from typing import Any
from unittest import mock

from richtfest_lab.benches import ha_bench, uml, workbench
from richtfest_lab.benches.ha_bench import FIRST_BOOT, FORMAT, SECONDS, Host, Site, until
from richtfest_lab.nodes.container_node import PUBLISH

TURN = "/var/lib/richtfest/update-turn.json"

# Like `root deploy`: a new /etc and no CIB, with the machine ID and libvirt's definitions of the previous system.
NEW_SYSTEM = FIRST_BOOT + FORMAT.split("vgcreate")[0].format() + r"""
modprobe dm-mod
vgchange -q -a y
mount /dev/rf_bench/state /mnt
cp /mnt/etc/machine-id /etc
for folder in qemu storage; do rm -rf /etc/libvirt/$folder; cp -a /mnt/etc/libvirt/$folder /etc/libvirt; done
rm -r /mnt/etc; cp -a /etc /mnt
find /mnt/var/lib/pacemaker -type f -delete
umount /mnt
"""
# The checks of a healthy node ask for two arrays and SSH. Boot environments are mocked.
EQUIP = r"""
modprobe raid1
for name in system data; do
    truncate -s 8M /run/$name.1 /run/$name.2
    mdadm --create --quiet --run --assume-clean --bitmap=none --homehost=any -l 1 -n 2 /dev/md/$name \
        $(losetup -f --show /run/$name.1) $(losetup -f --show /run/$name.2)
done
cat >/usr/local/bin/richtfest <<'END'
#!/bin/sh
case "$1 $2" in
"root list") echo '{"running": 1, "default": 1}' ;;
"root snapshot") echo '{"number": 7, "source": 1}' ;;
verify-boot*) ;;
*) exec /usr/bin/richtfest "$@" ;;
esac
END
chmod 755 /usr/local/bin/richtfest
systemctl start ssh.service richtfest-rejoin.service
"""
# Debian's own files and maintainer scripts, under a higher version.
REPACK = r"""
umask 022; tree=/run/repacked; rm -rf $tree; mkdir -p $tree/DEBIAN /srv/security
dpkg -L corosync | grep -v '^/\.$\|^/etc' | tar -c --no-recursion --ignore-failed-read -T - 2>/dev/null | tar -xC $tree
for script in preinst postinst prerm postrm; do cp /var/lib/dpkg/info/corosync.$script $tree/DEBIAN; done
dpkg -s corosync | grep '^\(Package\|Version\|Architecture\|Maintainer\|Depends\|Description\):' |
    sed 's/^Version: .*/&+lab/' >$tree/DEBIAN/control
dpkg-deb -Znone --build $tree /srv/security/corosync.deb >/dev/null
rm -f /etc/apt/sources.list.d/*; echo 'deb [trusted=yes] file:/srv/security ./' >/etc/apt/sources.list
set -- security Debian-Security
""" + PUBLISH


class ReleaseHost(Host):
    """Runs the site's ISO exactly as it was released, until `upgrade`."""

    released, deployed = True, False

    def start(self) -> Host:
        if not self.released:
            return super().start()
        with mock.patch.object(ha_bench, "PROGRAM", None), mock.patch.object(workbench, "PROGRAM", None):
            return super().start()

    def _set_up(self) -> None:
        super()._set_up()
        if self.deployed:
            self.deployed = False
            self.sh(NEW_SYSTEM)

    def upgrade(self, iso: str) -> None:
        """Shuts the node down, and starts it with the root file system of that ISO."""
        self.power_off()
        self._initrd, self._root = uml.boot_files(iso, str(self.site.folder.parent))
        self.released, self.deployed = False, True
        self.start()


class ReleaseSite(Site):
    def __init__(self, iso: str, folder: str) -> None:
        with mock.patch.object(ha_bench, "Host", ReleaseHost):
            super().__init__(iso, folder)


def equip(node: Host) -> None:
    """Needed after each start."""
    if workbench.PROGRAM:
        node.sh("cp /run/tree/image/data/root/etc/apt/apt.conf.d/90richtfest-stack /etc/apt/apt.conf.d")
    node.sh(EQUIP)


def richtfest(node: Host, words: str) -> tuple[int, str]:
    """(exit status, output), with the mocked boot environments."""
    code, said = node.run(f"PATH=/usr/local/bin:$PATH richtfest {words} 2>&1", SECONDS, check=False)[:2]
    print(f"{node.name}: richtfest {words}: exit {code}\n{said}", flush=True)
    return int(code), str(said)


def wait_turn_passed(node: Host) -> None:
    until(f"{node.name} passes the turn on", lambda: node.run(f"test -e {TURN}", SECONDS, check=False)[0], 10)


def history(site: Site) -> dict[str, Any]:
    """What shows a reset of a node, a restart of the guest, or a write that it has acknowledged twice."""
    lines = site.n1.counted() + site.n2.counted()
    writes = [write for _, write in lines]
    return {"node boots": (site.n1.boots(), site.n2.boots()), "guest boots": max(boots for boots, _ in lines),
            "repeated writes": len(writes) - len(set(writes))}

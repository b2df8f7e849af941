# SPDX-License-Identifier: GPL-3.0-or-later
"""A PooledSite whose nodes have the links and mounts of encrypted nodes, and boot locked.

A container has no dm-crypt. The volumes are below /crypt, their mount units fail until the node is unlocked, and
`unlock` does what `richtfest unlock` does once LUKS is open (installer/engine/encryption.c)."""

from richtfest_lab.benches.container import Container, wait_for
from richtfest_lab.network.slow_link import SlowLink
from richtfest_lab.nodes.container_node import POOL, STATE
from richtfest_lab.nodes.container_site import SERVER
from richtfest_lab.nodes.pooled_site import PooledSite

PRIVATE, OPEN = f"{STATE}/private", "/run/luks-is-open"
SLOW_PORT = 8001
# As in installer/system/private.c.
LINKED = {"guests": 0o700, "ca": 0o700, "vpn": 0o750, "caddy": 0o700}
MOUNTED = {"/var/lib/libvirt/swtpm": 0o711, "/var/lib/libvirt/qemu/nvram": 0o755, "/etc/richtfest": 0o755}
FSTAB = "".join([f"/crypt/private {PRIVATE} none bind,nofail 0 0\n",
                 *(f"{PRIVATE}/{path.rpartition('/')[2]} {path} none bind,nofail 0 0\n" for path in MOUNTED),
                 f"/crypt/images {POOL} none bind,nofail",
                 *(f",x-systemd.requires-mounts-for={path}" for path in MOUNTED), " 0 0\n"])


def unlock(node: Container) -> None:
    """Returns when the node's own run has ended."""
    node.run("touch", OPEN)
    for path in (PRIVATE, *MOUNTED, POOL):
        node.run("systemctl", "start", path)
    node.run("systemctl", "restart", "richtfest-apply.service")


class LockingSite(PooledSite):
    """Until boot_locked, a node unlocks while it boots, as with a TPM. Backups pass through `link`."""

    def open(self, folder: str) -> None:
        super().open(folder)
        self.link = self.enter_context(SlowLink(self.world, SERVER, SLOW_PORT, 8000))

    def add(self, number: int, program: str, profile: str) -> Container:
        node = super().add(number, program, profile.replace(f"{SERVER}:8000", f"{SERVER}:{SLOW_PORT}"))
        volume = node.stored("/crypt/private/file").parent
        for path, mode in (LINKED | MOUNTED).items():
            (volume / path.rpartition("/")[2]).mkdir(mode)
        for name in LINKED:
            node.stored(f"{STATE}/{name}").symlink_to(f"private/{name}")
        node.options = [option.replace(f":{POOL}", ":/crypt/images") for option in node.options]
        node.stored("/etc/systemd/system/var-lib-richtfest-private.mount.d/bench.conf").write_text(
            f"[Unit]\nAssertPathExists={OPEN}\n")
        node.at_boot("locking", f"cat >/etc/fstab <<END\n{FSTAB}END\n[ ! -e /etc/bench/tpm ] || touch {OPEN}\n")
        node.stored("/etc/bench/tpm").touch()
        return node

    def boot_locked(self, node: Container) -> None:
        """After a power cut. The node's run at boot is enabled from now on, but not its timers."""
        node.power_off()
        node.stored("/etc/bench/tpm").unlink(missing_ok=True)
        node.stored("/etc/systemd/system/richtfest-apply.service.d/bench.conf").unlink(missing_ok=True)
        node.wait_ready = lambda: wait_for(node.path("/run/systemd/private").exists, "systemd")
        node.start()
        wait_for(lambda: node.run("systemctl", "show", "-P", "ExecMainExitTimestamp",
                                  "richtfest-apply.service").stdout.strip(), "the run at boot")

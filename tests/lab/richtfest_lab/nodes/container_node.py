# SPDX-License-Identifier: GPL-3.0-or-later
"""A standalone node in a container, which runs `apply` for real. The arrays' sysfs files are mocked."""

import contextlib
import ctypes
import json
import shlex
import shutil
import subprocess
import textwrap
from collections.abc import Callable, Iterator

import pytest

from richtfest_lab.benches.container import Container, ip
from richtfest_lab.errors import LabMissing
from richtfest_lab.inputs.keys import Key

STATE, POOL = "/var/lib/richtfest", "/var/lib/libvirt/images"
ADDRESS, ADDRESS6 = "192.0.2.1", "2001:db8::1"
CLIENTS = ("192.0.2.7", "192.0.2.8", "192.0.2.200", "2001:db8::7", "2001:db8::8")
HOST_SPACE = {"space/system", "space/images"}  # in a container, these problems describe the host's disk
CLONE_NEWNET = 0x40000000
PROFILE = """richtfest: 1
node:
  id: n1
  hostname: n1.test.example
  admins: [{{name: anna, ssh_keys: ["{key}"]}}]
storage: {{disks: {{match: {{size: ">= 100 GB"}}, count: 2}}, level: raid1}}
"""
ARRAYS = """
mkdir -p /dev/md
for array in md126:system md127:data; do
    folder=/sys/block/${array%:*}/md
    mkdir -p $folder
    ln -s ../${array%:*} /dev/md/${array#*:}
    echo raid1 >$folder/level; echo 2 >$folder/raid_disks; echo 0 >$folder/degraded; echo clean >$folder/array_state
done
"""
# The security archive is a directory; apt and unattended-upgrades know it by its Release file.
PUBLISH = """
cd /srv/$1
for file in *.deb; do
    dpkg-deb --field $file; echo "Filename: ./$file"; echo "Size: $(stat -c %s $file)"
    echo "SHA256: $(sha256sum <$file | cut -c-64)"; echo
done >Packages
printf 'Origin: Debian\\nLabel: %s\\nSuite: %s\\nDate: %s\\nSHA256:\\n %s %s Packages\\n' "$2" "$1" "$(date -Ru)" \\
    "$(sha256sum <Packages | cut -c-64)" "$(stat -c %s Packages)" >Release
[ $1 = security ] || sed -i "1i Codename: ${CODENAME:-$(. /etc/os-release; echo $VERSION_CODENAME)}" Release
"""
NO_APT_SOURCES = ("sh", "-c", "rm -f /etc/apt/sources.list /etc/apt/sources.list.d/*")
PACKAGE = """
umask 022; tree=$(mktemp -d); chmod 755 $tree; mkdir -p $tree/DEBIAN $tree/usr/bin /srv/$1
printf 'Package: %s\\nVersion: %s\\nArchitecture: all\\nMaintainer: lab <lab@test.example>\\nDescription: test\\n' \\
    $3 $4 >$tree/DEBIAN/control
printf '#!/bin/sh\\n%s\\n' "$5" >$tree/DEBIAN/postinst; chmod 755 $tree/DEBIAN/postinst
cp /usr/bin/sleep $tree/usr/bin/$3
rm -f /srv/$1/$3.deb; dpkg-deb -Znone --build $tree /srv/$1/$3.deb >/dev/null
"""


def publish_command(name: str, version: str, postinst: str = "", security: bool = True) -> list[str]:
    """Puts a package with the program /usr/bin/NAME into the archive /srv/security or /srv/stable."""
    archive = ["security", "Debian-Security"] if security else ["stable", "Debian"]
    return ["sh", "-ec", PACKAGE + PUBLISH, "-", *archive, name, version, postinst]


@contextlib.contextmanager
def in_network(name: str) -> Iterator[None]:
    """Sockets and threads that are created inside belong to that network namespace."""
    setns = ctypes.CDLL(None).setns
    with open("/proc/thread-self/ns/net", "rb") as own, open(f"/run/netns/{name}", "rb") as other:
        assert setns(other.fileno(), CLONE_NEWNET) == 0
        try:
            yield
        finally:
            setns(own.fileno(), CLONE_NEWNET)


class ContainerNode(Container):
    """`world` is a network namespace at its uplink, with the addresses CLIENTS."""

    def __init__(self, folder: str, program: str) -> None:
        super().__init__("node", folder, program)
        self.key, self.world, self.daemons = Key(self.folder), self.network + "w", contextlib.ExitStack()
        self.stored(f"{STATE}/profile.yaml").write_text(self.profile(""))
        self.stored(f"{POOL}/base").mkdir(exist_ok=True)
        self.at_boot("arrays", ARRAYS)
        ip("netns", "add", self.world)
        self.connect("uplink", [f"{ADDRESS}/24", f"{ADDRESS6}/64"], [f"{a}/{64 if ':' in a else 24}" for a in CLIENTS])
        ip("-n", self.network, "route", "add", "default", "via", CLIENTS[0])

    def connect(self, link: str, ours: list[str], theirs: list[str]) -> None:
        ip("-n", self.network, "link", "add", link, "type", "veth", "peer", link, "netns", self.world)
        for network, addresses in ((self.network, ours), (self.world, theirs)):
            for address in addresses:
                ip("-n", network, "address", "add", address, "dev", link, *["nodad"] * (":" in address))
            ip("-n", network, "link", "set", link, "up")

    def close(self) -> None:
        super().close()
        self.daemons.close()
        ip("netns", "delete", self.world)

    def profile(self, more: str) -> str:
        return PROFILE.format(key=self.key.public) + textwrap.dedent(more)

    def allow_plain_cockpit(self) -> None:
        """Without TLS, and with patience for a loaded host. Call it before the first connection."""
        with self.path("/etc/cockpit/cockpit.conf").open("a") as settings:
            settings.write("\n[WebService]\nAllowUnencrypted = true\n[basic]\ntimeout = 300\n")

    def finish(self, *words: str) -> tuple[int, str]:
        """The exit code and output of a richtfest command that may wait for a guest to boot."""
        process = self.spawn("richtfest", *words)
        output = process.communicate(timeout=3600)[0]
        print(output)
        return process.returncode, output

    def configure(self, more: str) -> None:
        """Replaces the stored profile without applying it."""
        self.path(f"{STATE}/profile.yaml").write_text(self.profile(more))

    def apply(self, more: str, **options: object) -> subprocess.CompletedProcess:
        self.path("/run/new.yaml").write_text(self.profile(more))
        return self.run("richtfest", "apply", "/run/new.yaml", **options)

    def json(self, *words: str) -> dict:
        output = self.run("richtfest", *words, "--json", check=False).stdout
        assert not output.startswith("richtfest: "), output
        return json.loads(output)

    def passwords(self, guest: str) -> dict[str, str]:
        """By account, as an admin decrypts them. A later delivery replaces an earlier one."""
        lines = "".join(self.key.decrypt(entry["age"]) for entry in self.json("secrets", "show", guest)).splitlines()
        pairs = (line.partition(": ") for line in lines)
        return {title.split()[-1]: value for title, _, value in pairs if "password" in title}

    def daemon(self, *words: str) -> None:
        """Runs until the container ends; its output goes to /run/daemons.log."""
        self.daemons.enter_context(self.spawn("sh", "-c", f"exec {shlex.join(words)} >>/run/daemons.log 2>&1"))

    def is_active(self, unit: str) -> bool:
        return bool(self.run("systemctl", "is-active", "--quiet", unit, check=False).returncode == 0)


def running_node(folder: str, program: str,
                 prepare: Callable[[ContainerNode], object] = lambda node: None) -> Iterator[ContainerNode]:
    """The body of a fixture. `prepare` gets the node before it starts."""
    shutil.rmtree(folder, ignore_errors=True)
    try:
        with contextlib.closing(ContainerNode(folder, program)) as node:
            prepare(node)
            node.start()
            yield node
    except LabMissing as missing:
        pytest.skip(str(missing))
    shutil.rmtree(folder)

# SPDX-License-Identifier: GPL-3.0-or-later
"""A node starts with another network card than its profile names: the program, a real systemd-networkd and a DHCP server in a namespace. Its
cards are veth. Those are no cards to the program, so /sys/class/net is made of links that give each a device; and they have no permanent
address, so the files that it has written name the present one before networkd reads them again."""
import json
import os
import pathlib
import shutil
import subprocess

import pytest

from house import GOLDEN

TOP = pathlib.Path(__file__).resolve().parents[2]
PROGRAM = pathlib.Path(os.environ.get("BUILD", TOP / "build")).absolute() / "richtfest"
NETWORKD = "/lib/systemd/systemd-networkd"
NAMED, NEW, GUESTS = "52:54:00:12:34:56", "52:54:00:00:00:01", "52:54:00:12:34:57"
SCRIPT = """
set -e
mount -t sysfs -o ro sysfs /sys
mount -t tmpfs tmpfs /run
mount -t tmpfs tmpfs /var/lib
mkdir -p /run/dbus /run/systemd/netif/links /run/systemd/netif/leases /run/systemd/netif/lldp /var/lib/richtfest
chown -R systemd-network:systemd-network /run/systemd/netif
mount --bind "$1" /etc/systemd/network
program=$2
shift 2
for pair in "$@"; do
    ip link add name "${pair%%=*}" address "${pair#*=}" type veth peer name "peer-${pair%%=*}"
    ip link set "peer-${pair%%=*}" up
done
ip addr add 203.0.113.9/24 dev peer-n0
mount -t tmpfs tmpfs /sys/class/net
for pair in "$@"; do
    mkdir -p "/sys/class/net/${pair%%=*}/device"
    for file in address carrier flags; do
        ln -s "/sys/devices/virtual/net/${pair%%=*}/$file" "/sys/class/net/${pair%%=*}/$file"
    done
done
dbus-daemon --system --fork --nopidfile --nosyslog --print-pid >/run/dbus.pid
timeout 90 dnsmasq --keep-in-foreground --conf-file=/dev/null --user=root --port=0 --interface=peer-n0 --bind-interfaces --no-ping \
    --dhcp-authoritative --dhcp-leasefile=/run/leases --pid-file= --dhcp-range=203.0.113.40,203.0.113.50,255.255.255.0 >&2 &
started=$!
timeout 90 /lib/systemd/systemd-networkd >&2 &
started="$started $!"
sleep 2
status=0
"$program" uplink >&2 || status=$?
for file in /run/systemd/network/*; do
    [ ! -e "$file" ] || sed -i s/PermanentMACAddress/MACAddress/ "$file"
done
networkctl reload
for try in 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20; do
    ip -o -4 addr | grep -v peer- | grep -q 203.0.113 && break
    sleep 0.5
done
echo "{\\"status\\": $status, \\"addr\\": $(ip -j -4 addr), \\"link\\": $(ip -j link)}"
cat /var/lib/richtfest/events.jsonl
kill $started $(cat /run/dbus.pid)
"""


@pytest.fixture
def start(tmp_path):
    """Starts a node with these files and cards, {name: address}: what the kernel says then, and the events."""
    if os.geteuid() or not os.access(NETWORKD, os.X_OK) or not all(map(shutil.which, ("unshare", "dbus-daemon", "dnsmasq"))):
        pytest.skip("needs root, systemd-networkd, dbus-daemon and dnsmasq")

    def run(files, cards):
        tmp_path.chmod(0o755)  # networkd reads them as its own user
        for name, text in files.items():
            (tmp_path / name).write_text(text)
        done = subprocess.run(["unshare", "-n", "-m", "sh", "-c", SCRIPT, "sh", tmp_path, PROGRAM, *(f"{n}={m}" for n, m in cards.items())],
                              capture_output=True, text=True, timeout=150)
        if "mount:" in done.stderr and done.returncode:
            pytest.skip(f"no mounts in a namespace here: {done.stderr.splitlines()[0]}")
        assert done.returncode == 0, done.stderr
        seen, *events = map(json.loads, done.stdout.splitlines())
        addresses = {card["ifname"]: a["local"] for card in seen["addr"] for a in card["addr_info"] if not card["ifname"].startswith(("lo", "peer"))}
        return seen["status"], addresses, {link["ifname"]: link for link in seen["link"]}, events
    return run


def files_of(golden):
    """The uplink's, as an installation writes them; networkd asks for an address as on a node."""
    parts = (GOLDEN / golden).read_text().split("--- ")[1:]
    return {path.rsplit("/", 1)[1]: text for path, text in (part.split("\n", 1) for part in parts)}


def test_the_only_card_with_a_carrier_gets_the_address(start):
    """The guests' own card has one too, and is left alone."""
    plain = f"[Match]\nPermanentMACAddress={NAMED}\n\n[Network]\nDHCP=yes\n\n[DHCPv4]\nClientIdentifier=mac\n"
    guests = {name: text for name, text in files_of("bridges.networkd").items() if "dmz" in name}
    status, addresses, _, events = start({"20-uplink.network": plain, **guests}, {"n0": NEW, "c0": GUESTS})
    assert status == 0 and list(addresses) == ["n0"], (addresses, events)
    assert f"{NAMED} (network.uplink.match.mac) is not in this machine: n0 {NEW} is used as the fallback NIC" in events[-1]["message"]


def test_under_the_uplinks_bridge(start):
    """The bridge was there already, with the lost card's address."""
    files = {name: text.replace("VLANFiltering=yes\nDefaultPVID=1\n", "").split("\n[BridgeVLAN]")[0]
             for name, text in files_of("bridges.networkd").items() if "uplink" in name}
    status, addresses, links, events = start(files, {"n0": NEW})
    assert status == 0 and list(addresses) == ["rfb-lan"], (addresses, events)
    assert links["n0"]["master"] == "rfb-lan" and links["rfb-lan"]["address"] == NEW


def test_the_run_that_reports_it_comes_behind():
    """It would else look before another card stands in, and say nothing until the next start."""
    unit = (TOP / "image/data/root/usr/lib/systemd/system/richtfest-apply.service").read_text()
    assert [line for line in unit.splitlines() if line.startswith("After=") and "richtfest-uplink.service" in line]

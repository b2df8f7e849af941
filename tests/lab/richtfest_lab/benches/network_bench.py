# SPDX-License-Identifier: GPL-3.0-or-later
"""The ISO's root in user-mode Linux, with NICs whose cables end in the network namespace `provider`.

Unlike a namespace on the host, this has the node's own systemd-networkd, VLAN and bonding drivers on any host kernel,
and NICs with a permanent MAC address. NIC ethN is cabled to the provider's portN; unplugged NICs wait in `shelf`."""

import json

from richtfest_lab.benches.uml import UmlBench

NICS = 3
GATEWAY_SECONDS = 12

CABLES = f"""
modprobe -a ipv6 8021q bridge; modprobe bonding max_bonds=0
ip link set lo up
ip netns add provider; ip netns add shelf; ip -n provider link set lo up
for n in $(seq 0 {NICS - 1}); do
    ip link set vec$((2 * n)) name eth$n; ip link set eth$n netns shelf
    ip link set vec$((2 * n + 1)) name port$n; ip link set port$n netns provider
done
ip netns exec provider sh -c 'cd /proc/sys/net; echo 1 >ipv4/conf/all/arp_ignore; echo 1 >ipv6/conf/all/forwarding
    for port in ipv6/conf/*; do echo 0 >$port/accept_dad; done'
for n in $(seq 0 {NICS - 1}); do ip -n provider link set port$n up; done
"""

# What the live system's init does for the network.
LIVE = """
systemd-machine-id-setup
cp -r /usr/lib/richtfest/live/run/systemd /run/
mkdir -p /run/initramfs/live /run/systemd/netif/links /run/systemd/netif/leases /run/systemd/netif/lldp
chown -R systemd-network: /run/systemd/netif
/usr/lib/systemd/systemd-networkd >/run/networkd.log 2>&1 &
echo $! >/run/networkd.pid
"""

# The live root becomes the node: it has the files that the installer copies. The shell moves into a service.
# nft is mocked, because Debian's user-mode kernel lacks the inet tables; test_rented_server.py has the real firewall.
NODE = f"""
kill $(cat /run/networkd.pid); udevadm control --exit
rm -r /run/networkd.pid /run/initramfs
echo virtio0 >/sys/bus/virtio/drivers/virtio_blk/unbind # the node would take the blank disk for a replacement
install -D -m 600 /run/profile.yaml /var/lib/richtfest/profile.yaml
ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key; mkdir -p /run/sshd
echo '#!/bin/sh
cat /etc/nftables.conf' >/usr/sbin/nft
rm -r /usr/lib/systemd/system-generators /usr/lib/systemd/system/sysinit.target.wants
cd /etc/systemd/system; rm -r sockets.target.wants timers.target.wants sysinit.target.wants
echo DefaultEnvironment=RICHTFEST_GATEWAY_SECONDS={GATEWAY_SECONDS} >>../system.conf
echo 'DAEMON_OPTS=-x' >/etc/default/chrony
cat >bench.service <<END
[Unit]
Wants=systemd-udevd.service paths.target
Wants=dbus.service systemd-networkd.service richtfest-uplink.service richtfest-ntp.service chrony.service
After=dbus.service systemd-networkd.service richtfest-uplink.service richtfest-ntp.service
[Service]
ExecStart=/bin/sh -c "stty -echo; echo node-is-up; exec sh"
StandardInput=tty-force
END
"""


def mac(number):
    """The MAC address of NIC eth`number`."""
    return f"52:54:00:00:01:{number:02x}"


def cable_end(index):
    """Two neighbouring devices exchange frames by UDP on the loopback of a network namespace of their own."""
    address = f"52:54:00:00:02:{index:02x}" if index % 2 else mac(index // 2)
    return (f"vec{index}:transport=l2tpv3,udp=1,src=127.0.0.1,dst=127.0.0.1,srcport={1701 + index},"
            f"dstport={1701 + (index ^ 1)},rx_session=1,tx_session=1,mac={address}")


class NetworkBench(UmlBench):
    """Starts without a NIC: plug() some, then start_live()."""

    def _command(self, line):
        isolated = ["unshare", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
        return [*isolated, *super()._command(line), *map(cable_end, range(2 * NICS))]

    def start(self):
        super().start()
        self.tell(f"export RICHTFEST_GATEWAY_SECONDS={GATEWAY_SECONDS}")
        self.sh(CABLES)
        return self

    def sh(self, script):
        """The output of a script, in which every command must succeed."""
        return self.run(f"set -e\n{script}")[1]

    def provider(self, script):
        """The same, in the provider's namespace."""
        self.put("/run/provider.sh", script)
        return self.sh("ip netns exec provider sh -e /run/provider.sh")

    def dhcp(self, port, network, *options):
        """A DHCP server and router at `network`.1 that leases `network`.50."""
        self.provider(f"ip address add {network}.1/24 dev {port}\n"
                      f"dnsmasq --conf-file=/dev/null --port=0 --interface={port} --bind-interfaces --no-ping "
                      f"--pid-file= --leasefile-ro --dhcp-authoritative --dhcp-range={network}.50,{network}.60 "
                      f"--dhcp-sequential-ip {' '.join(options)}")

    def plug(self, *numbers):
        for number in numbers:
            self.sh(f"ip -n shelf link set eth{number} netns 1; udevadm settle")

    def unplug(self, number):
        self.sh(f"ip link set eth{number} netns shelf")

    def start_live(self, arguments=""):
        self.put("/run/cmdline", arguments + "\n")
        self.sh("mount --bind /run/cmdline /proc/cmdline" + LIVE)

    def become_node(self):
        """Hands over to systemd, with the profile that was last applied."""
        self.sh("echo >/run/cmdline" + NODE)
        self.tell("exec /usr/lib/systemd/systemd --unit=bench.service")
        self._hear(rb"node-is-up", 300)

    def default_routes(self):
        """{(interface, gateway)}"""
        routes = json.loads(self.sh("ip -j route show table all"))
        return {(route["dev"], route["gateway"]) for route in routes if route["dst"] == "default"}

    def reachable(self, address):
        """Whether the provider's connection to a closed port is refused, which takes a packet in each direction."""
        _, output = self.run(f"ip netns exec provider curl -sv --connect-timeout 10 http://{address}:9090", check=False)
        return "Connection refused" in output

    def until(self, condition):
        """Waits for a shell condition."""
        self.run(f"until {condition}; do sleep 0.3; done")

# SPDX-License-Identifier: GPL-3.0-or-later
"""Every shape of uplink, in the installer and on the node, against a provider in a network namespace."""

import json
import os

import pytest

from richtfest_lab.benches.installation import HEAD, KILLED, SIZE
from richtfest_lab.benches.network_bench import NetworkBench, mac
from richtfest_lab.faults.powered import UML
from richtfest_lab.vm.command_line import Spec
from richtfest_lab.vm.disks import Disk

pytestmark = pytest.mark.parametrize("kernel", [UML], indirect=True)

ADDRESS, GATEWAY = "203.0.113.10", "198.51.100.1"
STATIC = f"address: {ADDRESS}/32, gateway: {GATEWAY}"
ARGUMENT = f"ip={ADDRESS}::{GATEWAY}:32:::none"


@pytest.fixture
def bench(lab, built_iso, kernel):
    spec = Spec(name="bench", iso=built_iso, memory=768, disks=[Disk(name="d1", size=SIZE, serial="RF-NET-1")])
    return lab.take(NetworkBench(spec, lab.path("bench"), os.path.dirname(lab.folder)))


def profile(uplink="", network="", more=""):
    parts = filter(None, ["guests: {subnet: 10.20.0.0/24}", uplink and f"uplink: {{{uplink}}}", network])
    return f"{HEAD.split('network:')[0]}network: {{{', '.join(parts)}}}\nstorage: {{level: single}}\n{more}"


def route(bench, port):
    """The provider routes 203.0.113.0/24 to this port, from a gateway outside that network."""
    bench.provider(f"ip address add {GATEWAY}/32 dev {port}; ip route replace 203.0.113.0/24 dev {port}")


def preflight(bench, text, stop="medium:before"):
    """Runs the installer up to its first step."""
    code, output = bench.install(text, stop)
    assert code == KILLED, output + bench.sh("ip -br address; ip route; tail -20 /run/networkd.log")
    return output


def refused(bench, text):
    code, output = bench.install(text)
    assert code == 2 and bench.sh("wipefs /dev/vda") == "", output
    return output


def node(bench, text, *nics):
    bench.plug(*nics)
    bench.start_live()
    preflight(bench, text)
    bench.become_node()


def change(bench, text, expected=0):
    code, output = bench.apply(text)
    assert code == expected, output + bench.sh("ip -br address; ip route; journalctl -n 20")
    return output


def network_status(bench):
    output = bench.run("richtfest status --json", check=False)[1]
    assert output.startswith("{"), output
    return json.loads(output)["network"]


@pytest.mark.core
@pytest.mark.slow
def test_boot_arguments_find_their_nic_and_reach_the_installed_root(bench):
    bench.dhcp("port0", "192.168.7")
    route(bench, "port1")
    bench.plug(0, 1)
    bench.start_live(f"{ARGUMENT} nameserver={GATEWAY}")
    assert "network.uplink" not in preflight(bench, profile(), "root/configure:after")
    assert bench.default_routes() == {("eth1", GATEWAY)}
    assert bench.reachable(ADDRESS) and bench.reachable("192.168.7.50")
    installed = bench.sh("mount -o subvol=roots/1 /dev/md/system /mnt; cat /mnt/etc/systemd/network/20-uplink.network")
    assert all(line in installed for line in (mac(1), f"Address={ADDRESS}/32", f"DNS={GATEWAY}"))


@pytest.mark.core
def test_of_two_leases_the_public_one_gives_route_mtu_and_ntp(bench):
    bench.dhcp("port0", "192.168.7")
    bench.dhcp("port1", "203.0.113", "--dhcp-option=26,1400", "--dhcp-option=42,203.0.113.123")
    bench.plug(0, 1)
    bench.start_live()
    bench.until("[ $(ip route | grep -c default) = 2 ]")
    preflight(bench, profile())
    assert bench.default_routes() == {("eth1", "203.0.113.1")}
    assert bench.sh("cat /sys/class/net/eth1/mtu") == "1400\n"
    assert bench.sh("/usr/lib/richtfest/ntp-sources; cat /run/chrony-dhcp/*") == "server 203.0.113.123 iburst\n"


@pytest.mark.core
@pytest.mark.slow
def test_a_vlan_on_a_bond_survives_the_loss_of_a_member(bench):
    bench.provider("""ip link add switch type bridge; ip link set port0 master switch; ip link set port1 master switch
        ip link add link switch name tagged type vlan id 4000; ip link set switch up; ip link set tagged up""")
    route(bench, "tagged")
    bench.plug(0, 1)
    bench.start_live(f"{ARGUMENT}:1400 bond=bond0:eth0,eth1:mode=1 vlan=bond0.4000:bond0")
    preflight(bench, profile())
    assert bench.default_routes() == {("rf-vlan", GATEWAY)} and bench.reachable(ADDRESS)
    assert bench.sh("cd /sys/class/net/rf-vlan; cat mtu address").split() == ["1400", mac(0)]
    bench.sh("ip link set $(cat /sys/class/net/rf-bond/bonding/active_slave) down")
    assert bench.reachable(ADDRESS)


@pytest.mark.long
@pytest.mark.parametrize("gateway", ["fe80::1", "2001:db8:ffff::1"])
def test_ipv6_only(bench, gateway):
    bench.dhcp("port0", "192.168.7")
    bench.provider("""ip address add fe80::1/64 dev port0; ip address add 2001:db8:ffff::1/128 dev port0
        ip route add 2001:db8::/48 dev port0""")
    bench.plug(0)
    bench.start_live()
    preflight(bench, profile(f"address: none, address6: '2001:db8::10/64', gateway6: '{gateway}', "
                             "extra_addresses: ['2001:db8:0:7::7']"))
    assert bench.default_routes() == {("eth0", gateway)}
    assert bench.reachable("[2001:db8::10]") and bench.reachable("[2001:db8:0:7::7]")
    assert "src 2001:db8::10 " in bench.sh("ip route get 2001:db8:0:7::99")


@pytest.mark.long
def test_ipv6_only_by_router_advertisement(bench):
    bench.provider("ip address add 2001:db8::1/64 dev port0")
    bench.dhcp("port0", "192.168.7", "--enable-ra", "--dhcp-range=2001:db8::,ra-only")
    bench.plug(0)
    bench.start_live("ip=auto6")
    preflight(bench, profile())
    assert [gateway[:5] for _, gateway in bench.default_routes()] == ["fe80:"]
    assert bench.reachable("[2001:db8::5054:ff:fe00:100]")


@pytest.mark.long
def test_a_failover_address_answers_but_is_no_source(bench):
    bench.dhcp("port0", "203.0.113")
    bench.provider("ip route add 192.0.2.7 dev port0")
    bench.plug(0)
    bench.start_live()
    preflight(bench, profile("extra_addresses: [192.0.2.7]"))
    assert bench.reachable("192.0.2.7")
    # Without a preferred source the kernel chooses as it does for masquerading.
    bench.sh(f"ip route add 192.0.2.99 via {GATEWAY} dev eth0 onlink")
    assert "src 203.0.113.5" in bench.sh("ip route get 192.0.2.99")


@pytest.mark.long
def test_an_unreachable_server_is_not_installed(bench):
    bench.start_live()
    assert "no NIC was found" in refused(bench, profile())
    bench.plug(0)
    assert "no DHCP server offered an address" in refused(bench, profile())
    bench.dhcp("port0", "10.21.0")
    assert f"gateway {GATEWAY} does not answer" in refused(bench, profile(STATIC))
    bench.until("ip route | grep -q 10.21.0.1")
    assert "partition/1" in bench.left(profile())
    assert "overlaps the provider's network" in refused(bench, profile(more="access: {vpn: {peers: [{name: a}]}}"))
    bench.put("/run/cmdline", f"ip={ADDRESS}\n")
    assert f"invalid kernel argument ip={ADDRESS}" in refused(bench, profile())


@pytest.mark.long
def test_dhcp_in_the_profile_does_not_move_a_working_uplink_to_the_private_nic(bench):
    bench.dhcp("port0", "192.168.7")
    route(bench, "port1")
    bench.plug(0, 1)
    bench.start_live(ARGUMENT)
    assert "remove `address: dhcp`" in refused(bench, profile("address: dhcp"))
    assert bench.default_routes() == {("eth1", GATEWAY)}


@pytest.mark.long
def test_a_late_public_lease_replaces_a_private_one(bench):
    bench.dhcp("port0", "192.168.7")
    bench.plug(0, 1)
    bench.start_live()
    bench.sh("richtfest uplink --live")
    assert bench.default_routes() == {("eth0", "192.168.7.1")}
    bench.dhcp("port1", "203.0.113")
    bench.until("ip address | grep -q 203.0.113")
    preflight(bench, profile())
    assert bench.default_routes() == {("eth1", "203.0.113.1")}


@pytest.mark.long
def test_a_lan_without_a_router_is_installed_with_a_warning(bench):
    bench.dhcp("port0", "192.168.7", "--dhcp-option=3")
    bench.plug(0)
    bench.start_live()
    assert "there is no default route" in preflight(bench, profile())


@pytest.mark.long
def test_reports_and_apt_use_the_proxy(bench):
    route(bench, "port0")
    bench.put("/run/Caddyfile", "{\nadmin off\n}\n:3128 {\nlog\n"
              '@known header Proxy-Authorization "Basic dXNlcjpzZWNyZXQ="\nrespond @known 204\nrespond 407\n}\n')
    bench.provider("caddy run --config /run/Caddyfile >/run/proxy.log 2>&1 &")
    bench.until("grep -q 'serving initial' /run/proxy.log")
    node(bench, profile(STATIC), 0)
    output = change(bench, profile(STATIC, f"proxy: 'http://user:secret@{GATEWAY}:3128'",
                                   "report: {url: 'http://hooks.example/'}"))
    bench.run("/usr/lib/apt/apt-helper download-file http://mirror.example/x /tmp/x", check=False)
    entries = map(json.loads, bench.sh("grep 'handled request' /run/proxy.log").splitlines())
    assert {(entry["request"]["host"], entry["status"]) for entry in entries} == {
        ("hooks.example", 204), ("mirror.example", 204)}
    assert "user:secret" not in output + bench.sh("journalctl; richtfest inventory")
    assert "Stop using the HTTP proxy" in change(bench, profile(STATIC))


@pytest.mark.core
def test_a_change_that_loses_the_gateway_is_rolled_back(bench):
    route(bench, "port0")
    node(bench, profile(STATIC), 0)
    assert "previous network configuration was restored" in change(bench, profile(f"{STATIC}, vlan: 7, mtu: 1400"), 2)
    assert bench.default_routes() == {("eth0", GATEWAY)} and bench.reachable(ADDRESS)
    assert bench.sh("cd /sys/class/net; ls -d */; cat eth0/mtu").split() == ["eth0/", "lo/", "1500"]
    assert bench.run("richtfest apply --node --unattended", check=False)[0] == 2
    assert "rolled back earlier" in bench.sh("tail -1 /var/lib/richtfest/events.jsonl")
    change(bench, profile(f"address: 203.0.113.11/32, gateway: {GATEWAY}, ntp: [{GATEWAY}]"))
    assert bench.reachable("203.0.113.11") and ADDRESS not in bench.sh("ip address")
    bench.until(f"chronyc -n sources | grep -q {GATEWAY}")


@pytest.mark.long
def test_a_killed_change_is_rolled_back(bench):
    route(bench, "port0")
    node(bench, profile(STATIC), 0)
    bench.put("/run/wrong.yaml", profile(f"address: {ADDRESS}/32, gateway: 198.51.100.99"))
    bench.sh("richtfest apply /run/wrong.yaml & until ip route | grep -q 100.99; do sleep 0.2; done; kill -9 $!")
    bench.until("grep -q 'interrupted network change was rolled back' /var/lib/richtfest/events.jsonl")
    assert bench.reachable(ADDRESS) and bench.default_routes() == {("eth0", GATEWAY)}


@pytest.mark.long
def test_a_node_moves_to_a_bond_to_one_nic_and_to_dhcp(bench):
    bench.provider("""ip link add switch type bridge; ip link set port0 master switch; ip link set port1 master switch
        ip link set switch up""")
    bench.dhcp("switch", "192.168.7")
    route(bench, "switch")
    node(bench, profile(STATIC), 0, 1)
    for uplink, expected in [(f"{STATIC}, bond: {{members: ['{mac(0)}', '{mac(1)}']}}", ("rf-bond", GATEWAY)),
                             (f"{STATIC}, match: {{mac: '{mac(0)}'}}", ("eth0", GATEWAY)),
                             (f"{STATIC}, match: {{mac: '{mac(1)}'}}", ("eth1", GATEWAY)),
                             (f"match: {{mac: '{mac(1)}'}}", ("eth1", "192.168.7.1"))]:
        change(bench, profile(uplink))
        assert bench.default_routes() == {expected}


@pytest.mark.long
@pytest.mark.parametrize("naming", ["", f", match: {{mac: '{mac(1)}'}}", f", bond: {{members: ['{mac(1)}']}}"],
                         ids=["automatic", "named", "bond"])
def test_a_static_node_survives_a_nic_swap(bench, naming):
    bench.dhcp("port0", "192.168.7")
    route(bench, "port1")
    node(bench, profile(STATIC + naming), 0, 1)
    bench.unplug(1)
    route(bench, "port2")
    bench.plug(2)
    bench.sh("systemctl restart richtfest-uplink || { journalctl -n 40; false; }")
    assert bench.default_routes() == {("rf-bond" if "bond" in naming else "eth2", GATEWAY)}
    assert bench.reachable(ADDRESS)


@pytest.mark.long
def test_a_dead_uplink_is_reported_and_not_replaced_by_the_private_network(bench):
    bench.dhcp("port0", "192.168.7")
    bench.dhcp("port1", "203.0.113")
    node(bench, profile(), 0, 1)
    status = network_status(bench)
    assert status["healthy"] and not status["clock_synchronized"]
    bench.provider("ip address flush dev port1")
    assert "the gateway does not answer" in network_status(bench)["problem"]
    bench.unplug(1)
    assert bench.run("richtfest uplink", check=False)[0] == 2
    assert bench.default_routes() == set()
    output = bench.run("richtfest status", check=False)[1]
    assert "NOT healthy: the network" in output and "the clock is not synchronized" in output
    assert "the node has no default route" in change(bench, profile())


def links(*entries):
    return profile(f"{STATIC}, match: {{mac: '{mac(0)}'}}", f"links: {json.dumps(entries)}")


@pytest.mark.long
def test_storage_links_are_added_changed_rolled_back_and_removed(bench):
    bench.provider("""ip link add link port0 name private up type vlan id 40; ip address add 192.168.40.1/24 dev private
        ip link add link port1 name tagged up type vlan id 42; ip address add 192.168.42.1/24 dev tagged
        ip address add 192.168.41.1/24 dev port1""")
    route(bench, "port0")
    node(bench, links(), 0, 1)
    private = {"name": "private", "vlan": 40, "mtu": 1400, "address": "192.168.40.11/24"}
    san = {"name": "san", "mac": mac(1), "mtu": 1450, "address": "192.168.41.11/24"}
    tagged = {"name": "tagged", "mac": mac(1), "vlan": 42, "mtu": 1300, "address": "192.168.42.11/24"}
    change(bench, links(private, san, tagged))
    assert all(bench.reachable(f"192.168.{network}.11") for network in (40, 41, 42))
    assert bench.sh("cd /sys/class/net; cat eth0/mtu rfs-private/mtu eth1/mtu rfs-tagged/mtu").split() == [
        "1500", "1400", "1450", "1300"]
    assert [link.get("problem") for link in network_status(bench)["links"]] == [None] * 3
    assert bench.default_routes() == {("eth0", GATEWAY)}

    assert "no NIC has the MAC address" in change(bench, links(san | {"mac": mac(2)}), 2)
    wrong = links(private | {"vlan": 50}).replace(f"gateway: {GATEWAY}", "gateway: 198.51.100.99")
    assert "the previous network configuration was restored" in change(bench, wrong, 2)
    assert all(bench.reachable(f"192.168.{network}.11") for network in (40, 41, 42))

    index = bench.sh("cat /sys/class/net/rfs-tagged/ifindex")
    change(bench, links(tagged))
    assert bench.sh("cat /sys/class/net/rfs-tagged/ifindex") == index and bench.reachable("192.168.42.11")
    assert not {"192.168.40.11/24", "192.168.41.11/24"} & set(bench.sh("ip -br address").split())
    bench.unplug(1)
    assert "rfs-tagged has no carrier" in network_status(bench)["links"][0]["problem"]
    bench.plug(1)
    assert "192.168.42.0/24" in bench.sh("nft list ruleset")
    change(bench, links())
    assert "192.168.4" not in bench.sh("ip -br address; nft list ruleset") and bench.reachable(ADDRESS)

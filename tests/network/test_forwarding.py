# SPDX-License-Identifier: GPL-3.0-or-later
"""What the node forwards besides the guests' traffic to the internet, and how its firewall is loaded."""
import shutil

import pytest
from house import GOLDEN, NODE_OUTSIDE, TOP, WORLD, run

LOADER = TOP / "image/data/root/usr/lib/richtfest/load-firewall"
PRINTER, OTHER_VM, LINK_LOCAL = "198.51.100.9", "192.168.122.9", "169.254.77.7"


@pytest.fixture(scope="module")
def site(ruled):
    """A NIC and a libvirt network that were configured by hand, and a link-local address on the host outside."""
    for name, port, address in (("printer", "eth9", PRINTER), ("vm", "virbr0", OTHER_VM)):
        router = address[:-1] + "1"
        ruled.wire(name, port, address, gateway=router, node_address=router)
        ruled.serve(ruled.space(name))
        run("ip", "-n", ruled.space("world"), "route", "add", address, "via", NODE_OUTSIDE)
    run("ip", "-n", ruled.space("world"), "address", "add", LINK_LOCAL, "dev", "eth0")
    run("ip", "-n", ruled.node, "route", "add", LINK_LOCAL, "dev", "up0")
    return ruled


def nft(house, command):
    return run("ip", "netns", "exec", house.node, "nft", command).stdout


def test_the_node_is_no_router_unless_custom_rules_mark_the_traffic(site):
    assert site.tcp("world", PRINTER, 22) == "silent" and site.tcp("printer", WORLD, 22) == "silent"
    nft(site, "table inet custom { chain forward { type filter hook forward priority filter - 1; "
              f"ct original ip saddr {PRINTER} meta mark set 0x7266; }}; }}")
    assert site.tcp("printer", WORLD, 22) == "open" and site.tcp("world", PRINTER, 22) == "silent"
    nft(site, "delete table inet custom")


def test_guests_and_other_libvirt_networks_still_get_out(site):
    assert site.tcp("crm", PRINTER, 8000) == "open" and site.tcp("vm", WORLD, 443) == "open"


@pytest.mark.parametrize("guest", ["crm", "hand", "vm"])
def test_guests_do_not_reach_link_local_addresses(site, guest):
    assert site.tcp("node", LINK_LOCAL, 80) == "open"
    assert site.tcp(guest, LINK_LOCAL, 80) == "refused"


def test_guests_do_not_reach_protected_services(site):
    nft(site, f"add element inet richtfest_guests protected {{ {WORLD} . 9090 }}")
    assert site.tcp("crm", WORLD, 9090) == "refused" and site.tcp("crm", WORLD, 443) == "open"
    assert site.tcp("node", WORLD, 9090) == "open"


@pytest.mark.parametrize("faulty", ["table inet broken {", "flush ruleset", None])
def test_a_faulty_custom_file_costs_only_its_own_rules(house, tmp_path, faulty):
    main, folder = tmp_path / "nftables.conf", tmp_path / "nftables.d"
    folder.mkdir()
    main.write_text((GOLDEN / "nftables.conf").read_text().replace("/etc/", f"{tmp_path}/"))
    shutil.copy(GOLDEN / "richtfest-guests.nft", folder)
    (folder / "good.nft").write_text("# never flush ruleset here\ntable inet good {}\n")
    if faulty:
        (folder / "z.nft").write_text(faulty + "\n")
    done = run("unshare", "--net", "sh", "-ec", '"$0" "$1"; nft list tables', LOADER, main)
    assert {line.split()[2] for line in done.stdout.splitlines()} == {"richtfest", "richtfest_guests", "good"}
    checked = run("unshare", "--net", LOADER, "--check", main, check=False)
    assert (checked.returncode, "z.nft" in checked.stderr) == ((1, True) if faulty else (0, False))

/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/remote/host_network.h"
#include "profiles/uplink_args.h"
#include "tests/unit/unit.h"

/* Excerpts of `ip -json`, written with single quotes. */
#define LINK(name, more) "{'ifname':'" name "','link_type':'ether'," more "}"
#define NIC(n, more) LINK("eth" #n, "'address':'52:54:00:00:00:0" #n "'," more)
#define IFNAME(n) "ifname=eth" #n ":52:54:00:00:00:0" #n " "
#define MEMBER(n)                                                                                                      \
    LINK("eth" #n, "'master':'lag','address':'02:00:00:00:00:99','linkinfo':{'info_slave_data':{'perm_hwaddr':'52:54:" \
                   "00:00:00:0" #n "'}}")
#define ADDRESSES(list) "'addr_info':[" list "]"
#define PUBLIC "{'family':'inet','local':'203.0.113.10','prefixlen':32}"
#define LEASE "{'family':'inet','local':'10.0.0.5','prefixlen':24,'dynamic':true}"
#define STATIC6 "{'family':'inet6','local':'2001:db8::2','prefixlen':64}"
#define SLAAC "{'family':'inet6','local':'2001:db8::a','prefixlen':64,'dynamic':true}"
#define LINK_LOCAL "{'family':'inet6','local':'fe80::2','prefixlen':64,'scope':'link'}"
#define VIA(dev) "{'gateway':'192.0.2.1','dev':'" dev "'}"
#define PUBLIC_ON(name) "ip=203.0.113.10::192.0.2.1:32::" name ":none"

static int translate(const char *links, const char *more, const char *reached, char **ret, rf_error **err)
{
    rf_autofree char *quoted = rf_format("{'links':[%s],%s}", links, more), *text = rf_replace(quoted, "'", "\"");
    rf_autojson json_t *network = json_loads(text, 0, NULL);
    assert_non_null(network);
    return rf_host_network_arguments(network, reached, ret, err);
}

static void expect(const char *links, const char *more, const char *reached, const char *expected)
{
    rf_autofree char *words = NULL;
    rf_autouplinkargs struct rf_uplink_args parsed = {0};
    assert_int_equal(translate(links, more, reached, &words, NULL), 0);
    assert_string_equal(words, expected);
    assert_int_equal(rf_uplink_args_parse(words, &parsed, NULL), 0);
}

static void expect_refusal(const char *links, const char *more, const char *reached, const char *message)
{
    rf_autofree char *words = NULL;
    rf_error *error = NULL;
    assert_int_equal(translate(links, more, reached, &words, &error), -1);
    assert_int_equal(rf_error_code(error), RF_BAD_MACHINE);
    assert_error_has(error, message);
}

static void the_default_route_selects_the_uplink(void **state)
{
    (void)state;
    const char *links = NIC(0, ADDRESSES(LEASE)) "," NIC(1, ADDRESSES(PUBLIC "," LINK_LOCAL));
    const char *ranked = "'inet':[{'gateway':'10.0.0.1','dev':'eth0','metric':100}," VIA("eth1") "]";
    expect(links, ranked, "", IFNAME(1) PUBLIC_ON("eth1"));
    expect(links, "'inet':[" VIA("eth0") "," VIA("eth1") "]", "203.0.113.10", IFNAME(1) PUBLIC_ON("eth1"));
    expect_refusal(links, ranked, "10.0.0.5", "SSH reaches the server at 10.0.0.5");
    expect_refusal(links, "'inet':[]", "", "no default route");
    expect_refusal(links, "'inet':[{'dev':'eth1'}]", "", "no IPv4 gateway");
}

static void dhcp_keeps_failover_addresses_and_mtu(void **state)
{
    (void)state;
    expect(NIC(0, "'mtu':1450," ADDRESSES(PUBLIC "," LEASE)), "'inet':[" VIA("eth0") "],'resolv':'nameserver 10.0.0.1'",
           "10.0.0.5", IFNAME(0) "ip=eth0:dhcp:1450 ip=203.0.113.10:::32::eth0:none:1450");
}

static void ipv6_only(void **state)
{
    (void)state;
    expect(NIC(0, ADDRESSES(SLAAC "," STATIC6 "," LINK_LOCAL)),
           "'inet6':[{'nexthops':[{'gateway':'fe80::1','dev':'eth0'}]}],"
           "'resolv':'nameserver 127.0.0.53\\nnameserver 2001:db8::53\\nnameserver 2001:db8::53'",
           "2001:db8::2", IFNAME(0) "ip=[2001:db8::2]::[fe80::1]:64::eth0:none nameserver=2001:db8::53");
    expect(NIC(0, ADDRESSES(SLAAC)), "'inet6':[{'gateway':'fe80::1','dev':'eth0','protocol':'ra'}]", "2001:db8::a",
           IFNAME(0) "ip=eth0:auto6 ip=[2001:db8::a]:::64::eth0:none");
}

#define BOND LINK("lag", "'linkinfo':{'info_kind':'bond','info_data':{'mode':'802.3ad'}}")
#define VLAN                                                                                                           \
    LINK("wan", "'link':'lag','master':'br0','linkinfo':{'info_kind':'vlan','info_data':{'protocol':'802.1Q','id':40}" \
                "}")
#define TAP LINK("tap0", "'master':'br0','linkinfo':{'info_kind':'tun'}")
#define BRIDGE LINK("br0", "'linkinfo':{'info_kind':'bridge'}," ADDRESSES(PUBLIC))

static void stacked_links(void **state)
{
    (void)state;
    const char *route = "'inet':[" VIA("br0") "]";
    expect(MEMBER(0) "," MEMBER(1) "," BOND "," VLAN "," TAP "," BRIDGE, route, "",
           IFNAME(0) IFNAME(1) "bond=bond0:eth0,eth1:mode=802.3ad vlan=bond0.40:bond0 " PUBLIC_ON("bond0.40"));
    expect_refusal(TAP "," BRIDGE, route, "", "br0 is not an Ethernet NIC");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_default_route_selects_the_uplink),
        cmocka_unit_test(dhcp_keeps_failover_addresses_and_mtu),
        cmocka_unit_test(ipv6_only),
        cmocka_unit_test(stacked_links),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

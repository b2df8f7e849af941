/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/schema/uplink.h"
#include "profiles/uplink_args.h"
#include "tests/unit/unit.h"

#define STATIC "ip=203.0.113.10::203.0.113.1:32::eth0:none"
#define MEANS "address 203.0.113.10/32, gateway 203.0.113.1"
#define MAC "52:54:00:00:00:01"

static const struct {
    const char *cmdline, *settings, *nic;
} valid[] = {
    {"quiet skip=1", "DHCP", ""},
    {"ip=dhcp,dhcp6 BOOTIF=01-52-54-00-00-00-01", "DHCP", MAC},
    {"ip=:::::eth1:dhcp", "DHCP", "eth1"},
    {"ip=eth1:dhcp:1400", "MTU 1400", "eth1"},
    {"ip=auto6", "address none", ""},
    {STATIC " ifname=eth0:" MAC, MEANS, MAC},
    {STATIC ":9.9.9.9:[2001:db8::53]:192.0.2.1", MEANS ", DNS 9.9.9.9 2001:db8::53, NTP 192.0.2.1", "eth0"},
    {STATIC " ip=198.51.100.7:::32::eth0:none", MEANS ", extra addresses 198.51.100.7/32", "eth0"},
    {"ip=198.51.100.7:::32:::none ip=dhcp", "extra addresses 198.51.100.7/32", ""},
    {"ip=192.0.2.9::192.0.2.1:255.255.255.192:host", "address 192.0.2.9/26, gateway 192.0.2.1", ""},
    {"ip=[2001:db8::10]::[fe80::1]:64:::none nameserver=2001:db8::53",
     "address none, address6 2001:db8::10/64, gateway6 fe80::1, DNS 2001:db8::53", ""},
    {"vlan=vlan0005:eth2 ip=vlan0005:dhcp", "VLAN 5", "eth2"},
    {"bond=b:x,eth1:miimon=100,mode=4 vlan=b.7:b ifname=x:" MAC, "VLAN 7, bond " MAC " eth1, mode 802.3ad", "b"},
};

static void dracut_forms_are_understood(void **state)
{
    (void)state;
    for (size_t i = 0; i < RF_COUNT(valid); i++) {
        rf_autouplinkargs struct rf_uplink_args args = {0};
        assert_int_equal(rf_uplink_args_parse(valid[i].cmdline, &args, NULL), 0);
        rf_autofree char *settings = rf_uplink_describe(&args.uplink);
        assert_string_equal(settings, valid[i].settings);
        assert_string_equal(args.nic ? args.nic : "", valid[i].nic);
    }
}

static void mistakes_are_named(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"ip=", "expected ip=ADDRESS::GATEWAY"},
        {"ip=2001:db8::10::fe80::1:64", "IPv6 addresses in brackets"},
        {"ip=203.0.113.10", "prefix length must be a number from 1 to 32"},
        {"ip=203.0.113.10::203.0.113.1:255.0.255.0", "is not a netmask"},
        {"ip=203.0.113.10::[fe80::1]:32", "cannot be the gateway"},
        {"ip=:::::eth0:ibft", "unknown method"},
        {STATIC " ip=eth1:dhcp", "different interface"},
        {STATIC ":68", "MTU must be"},
        {STATIC "::" MAC, "changing the MAC address"},
        {"vlan=eth0.4095:eth0", "VLAN ID"},
        {"bond=bond0", "expected one bond="},
        {"nameserver=dns.example", "not a valid IP address"},
        {"richtfest.proxy=http://u:secret@p:1", "argument richtfest.proxy=: the kernel logs"},
    };
    for (size_t i = 0; i < RF_COUNT(cases); i++) {
        rf_autouplinkargs struct rf_uplink_args args = {0};
        rf_error *error = NULL;
        assert_int_equal(rf_uplink_args_parse(cases[i][0], &args, &error), -1);
        assert_error_has(error, cases[i][1]);
    }
}

static void a_mutated_argument_is_parsed_or_explained(void **state)
{
    (void)state;
    unsigned seed = 16;
    for (unsigned round = 0; round < 2000; round++) {
        rf_autofree char *line = rf_strdup(valid[round % RF_COUNT(valid)].cmdline);
        rf_autouplinkargs struct rf_uplink_args args = {0};
        rf_autoerror rf_error *error = NULL;
        const size_t length = strlen(line);
        for (unsigned i = 0; i < 2; i++) {
            const size_t at = (size_t)rand_r(&seed) % length;
            line[at] = ":[],./= 9\xff"[rand_r(&seed) % 11];
        }
        const int result = rf_uplink_args_parse(line, &args, &error);
        assert_int_equal(rf_error_code(error), result < 0 ? RF_USAGE : RF_OK);
    }
}

static void assert_merged(const struct rf_uplink *own, const char *expected)
{
    rf_autouplinkargs struct rf_uplink_args args = {0};
    assert_int_equal(rf_uplink_args_parse(STATIC ":1400 nameserver=9.9.9.9", &args, NULL), 0);
    const struct rf_uplink merged = rf_uplink_merge(own, &args.uplink);
    rf_autofree char *settings = rf_uplink_describe(&merged);
    assert_string_equal(settings, expected);
}

static void the_profile_overrides_the_arguments(void **state)
{
    (void)state;
    assert_merged(&(struct rf_uplink){.mtu = 9000}, MEANS ", DNS 9.9.9.9, MTU 9000");
    assert_merged(&(struct rf_uplink){.address = "dhcp"}, "DHCP");
    assert_merged(&(struct rf_uplink){.address = "192.0.2.9/24"}, "address 192.0.2.9/24, DNS 9.9.9.9");
}

static void network_arguments_are_told_from_others(void **state)
{
    (void)state;
    rf_autofree char *others = rf_uplink_args_filter("console=ttyS1 " STATIC " skip=1\n", false);
    assert_string_equal(others, "console=ttyS1 skip=1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(dracut_forms_are_understood),
        cmocka_unit_test(mistakes_are_named),
        cmocka_unit_test(a_mutated_argument_is_parsed_or_explained),
        cmocka_unit_test(the_profile_overrides_the_arguments),
        cmocka_unit_test(network_arguments_are_told_from_others),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}

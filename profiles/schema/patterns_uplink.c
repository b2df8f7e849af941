/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/schema/patterns_uplink.h"

#include "base/core/ip.h"
#include "base/core/memory.h"

#include <string.h>

#define IP "[0-9A-Fa-f:.]+"
#define PREFIX "/[1-9][0-9]{0,2}"
#define HOST "[A-Za-z0-9]([A-Za-z0-9.-]*[A-Za-z0-9])?"
#define SPELT_HOST RF_SPELT_LETTER "([.-]*" RF_SPELT_LETTER ")*[.]?"
#define NONE "[Nn][Oo][Nn][Ee]"

const struct rf_choice rf_bond_modes[] = {{"balance-rr", 0}, {"active-backup", 1}, {"balance-xor", 2}, {"broadcast", 3},
                                          {"802.3ad", 4},    {"balance-tlb", 5},   {"balance-alb", 6}, {NULL, 0}};

const struct rf_choice rf_bond_hashes[] = {{"layer2", 0},   {"layer3+4", 1}, {"layer2+3", 2},
                                           {"encap2+3", 3}, {"encap3+4", 4}, {NULL, 0}};

static char *check_ip(const char *text)
{
    if (!rf_ip_family(text))
        return rf_format("\"%s\" is not a valid IP address; compare it with the provider's panel", text);
    return rf_ip_is_unicast(text) ? NULL : rf_format("\"%s\" is not a unicast address of a host", text);
}

static char *check_static(const char *text)
{
    return strchr(text, '/') ? check_ip(text) : NULL;
}

static char *address_mistake(const char *text, enum rf_family expected)
{
    const unsigned family = rf_ip_family(text);
    if (family && family != expected)
        return rf_format("\"%s\" belongs in `%s`", text, family == RF_IPV6 ? "address6" : "address");
    if (!family || strchr(text, '/'))
        return NULL;
    return rf_format("\"%s\" has no prefix length; add the provider's, for example \"%s/%d\"", text, text,
                     family == RF_IPV6 ? 64 : 32);
}

static char *mistake4(const char *text)
{
    return address_mistake(text, RF_IPV4);
}

static char *mistake6(const char *text)
{
    return address_mistake(text, RF_IPV6);
}

static char *public_mistake(const char *text, enum rf_family expected)
{
    if (rf_ip_family(text) == expected && strchr(text, '/'))
        return rf_format("write one address without a prefix length: \"%.*s\"", (int)strcspn(text, "/"), text);
    return rf_ip_family(text) == expected ? NULL : address_mistake(text, expected);
}

static char *public_mistake4(const char *text)
{
    return public_mistake(text, RF_IPV4);
}

static char *public_mistake6(const char *text)
{
    return public_mistake(text, RF_IPV6);
}

static char *check_host(const char *text)
{
    const bool numeric = strchr(text, ':') || strspn(text, "0123456789.") == strlen(text);
    return numeric ? check_ip(text) : NULL;
}

static char *check_proxy(const char *text)
{
    return rf_pattern_url.check(text);
}

const struct rf_pattern rf_pattern_uplink_address = {
    .name = "IPv4 setting",
    .regex = "^(dhcp|none|[0-9.]+" PREFIX ")$",
    .max = 18,
    .wants = "`dhcp`, `none`, or an address with its prefix length, for example \"203.0.113.10/32\"",
    .mistake = mistake4,
    .check = check_static,
    .respell = rf_spell_network,
    .spellings = "^[Dd][Hh][Cc][Pp]|" NONE "|[0-9.]+" PREFIX "|" RF_SPELT_NETMASK "$",
};

const struct rf_pattern rf_pattern_uplink_address6 = {
    .name = "IPv6 setting",
    .regex = "^(auto|none|" IP PREFIX ")$",
    .max = 49,
    .wants = "`auto`, `none`, or an address with its prefix length, for example \"2001:db8::10/64\"",
    .mistake = mistake6,
    .check = check_static,
    .respell = rf_spell_lower,
    .spellings = "^[Aa][Uu][Tt][Oo]|" NONE "|" IP PREFIX "$",
};

const struct rf_pattern rf_pattern_ip = {
    .name = "IP address",
    .regex = "^" IP "$",
    .max = 45,
    .wants = "one address without a prefix length, for example \"203.0.113.1\" or \"2001:db8::1\"",
    .check = check_ip,
};

const struct rf_pattern rf_pattern_extra_address = {
    .name = "IP address with an optional prefix length",
    .regex = "^" IP "(" PREFIX ")?$",
    .max = 49,
    .wants = "for example \"198.51.100.7\" or \"2001:db8:1::7/64\"",
    .check = check_ip,
    .respell = rf_spell_network,
    .spellings = "^" IP "(" PREFIX ")?|" RF_SPELT_NETMASK "$",
};

const struct rf_pattern rf_pattern_node_endpoint = {
    .name = "host name or IP address",
    .regex = "^(" HOST "|" IP ")$",
    .max = 253,
    .wants = "for example \"n1.musterkunde.example\" or \"192.0.2.1\", without a port",
    .check = check_host,
    .respell = rf_spell_host,
    .spellings = "^" SPELT_HOST "|" IP "$",
};

const struct rf_pattern rf_pattern_time_server = {
    .name = "host name or IP address",
    .regex = "^(" HOST "|" IP ")$",
    .max = 253,
    .wants = "for example \"ntp.provider.example\" or \"203.0.113.123\"",
    .check = check_host,
    .respell = rf_spell_host,
    .spellings = "^" SPELT_HOST "|" IP "$",
};

/* No character that apt.conf(5) or an environment file would interpret. The port is required, because curl, apt and
 * Caddy have different defaults. */
const struct rf_pattern rf_pattern_proxy = {
    .name = "proxy URL",
    .regex = "^http://([A-Za-z0-9._~%:-]+@)?(" HOST "|\\[" IP "\\]):[0-9]{1,5}/?$",
    .max = 512,
    .wants = "\"http://HOST:PORT\" or \"http://USER:PASSWORD@HOST:PORT\", with special characters percent-encoded",
    .secret = true,
    .check = check_proxy,
};

const struct rf_pattern rf_pattern_no_proxy = {
    .name = "domain, IP address or network",
    .regex = "^([.]?" HOST "|" IP "(" PREFIX ")?)$",
    .max = 253,
    .wants = "for example \"msp.example\" or \"10.0.0.0/8\"",
    .respell = rf_spell_network,
    .spellings = "^([.]?" HOST "|" IP "(" PREFIX ")?)|" RF_SPELT_NETMASK "$",
};

const struct rf_pattern rf_pattern_link = {
    .name = "link name",
    .regex = "^[a-z]([a-z0-9-]{0,9}[a-z0-9])?$",
    .max = 11, /* it is part of an interface name */
    .wants = "1 to 11 letters, digits and hyphens, starting with a letter, for example \"san\"",
    .respell = rf_spell_lower,
    .spellings = "^[A-Za-z]([A-Za-z0-9-]{0,9}[A-Za-z0-9])?$",
};

const struct rf_pattern rf_pattern_link_address = {
    .name = "IPv4 address with its prefix length",
    .regex = "^[0-9.]+/([89]|[12][0-9]|3[01])$",
    .max = 18,
    .wants = "for example \"192.168.40.11/24\"; the length is 8 to 31",
    .check = check_ip,
    .respell = rf_spell_network,
    .spellings = "^[0-9.]+/([89]|[12][0-9]|3[01])|" RF_SPELT_NETMASK "$",
};

const struct rf_pattern rf_pattern_public_address = {
    .name = "IPv4 address",
    .regex = "^[0-9.]+$",
    .max = 15,
    .wants = "for example \"203.0.113.25\"",
    .mistake = public_mistake4,
    .check = check_ip,
};

const struct rf_pattern rf_pattern_public_address6 = {
    .name = "IPv6 address",
    .regex = "^[0-9A-Fa-f]*:[0-9A-Fa-f:]+$",
    .max = 39,
    .wants = "for example \"2001:db8:1::25\"",
    .mistake = public_mistake6,
    .check = check_ip,
};

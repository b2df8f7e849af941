/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Rules between the fields of network.uplink and of the HTTP proxy. */
#include "base/core/ip.h"
#include "base/core/memory.h"
#include "profiles/schema/rule.h"
#include "profiles/schema/uplink.h"

#include <string.h>

#define KEY "network.uplink."

static void check_gateway(const struct rf_rule_run *run, enum rf_family family, const char *address,
                          const char *gateway)
{
    const bool six = family == RF_IPV6;
    const char *address_key = six ? KEY "address6" : KEY "address", *key = six ? KEY "gateway6" : KEY "gateway";
    if (rf_rule_broken(run, address_key) || rf_rule_broken(run, key))
        return;
    if (!gateway && !six && rf_ip_family(address))
        rf_rule_report(run, address_key, "a static address needs a gateway; add `gateway`");
    if (!gateway)
        return;
    if (rf_ip_family(gateway) != family)
        rf_rule_report(run, key, "\"%s\" belongs in `%s`", gateway, six ? "gateway" : "gateway6");
    else if (!rf_ip_family(address))
        rf_rule_report(run, key, "a gateway needs a static address; set `%s` or remove this key", address_key);
    else if (rf_ip_equal(address, gateway))
        rf_rule_report(run, key, "%s is the node's own address; enter the provider's router", gateway);
}

static void check_extra_address(const struct rf_rule_run *run, const struct rf_uplink *uplink, size_t index)
{
    const char *address = uplink->extra_addresses.items[index];
    const char *taken[] = {uplink->address, uplink->address6, uplink->gateway, uplink->gateway6};
    rf_autofree char *key = rf_format(KEY "extra_addresses[%zu]", index);
    bool repeated = false;
    for (size_t i = 0; i < RF_COUNT(taken); i++)
        repeated |= rf_ip_equal(address, taken[i]);
    for (size_t i = 0; i < index; i++)
        repeated |= rf_ip_equal(address, uplink->extra_addresses.items[i]);
    if (repeated)
        rf_rule_report(run, key, "%s is already an address or gateway of the uplink; remove it", address);
    else if (!(rf_ip_family(address) & rf_uplink_families(uplink)))
        rf_rule_report(run, key, "the address family of %s is set to `none`; enable it or remove the address", address);
}

static void check_member(const struct rf_rule_run *run, const struct rf_texts *members, size_t index)
{
    const char *mac = members->items[index];
    rf_autofree char *key = rf_format(KEY "bond.members[%zu]", index);
    for (size_t i = 0; i < index; i++)
        if (strcasecmp(mac, members->items[i]) == 0)
            rf_rule_report(run, key, "%s is listed twice; remove one", mac);
    for (size_t i = 0; i < run->profile->network.bridges_count; i++) {
        const char *bridged = run->profile->network.bridges[i].mac;
        if (bridged && strcasecmp(mac, bridged) == 0)
            rf_rule_report(run, key, "%s is also the NIC of network.bridges[%zu]; use it for one of them", mac, i);
    }
}

static void check_bond(const struct rf_rule_run *run, const struct rf_uplink *uplink)
{
    const struct rf_texts *members = &uplink->bond.members;
    if ((uplink->bond.mode || uplink->bond.hash) && !members->count && !rf_rule_broken(run, KEY "bond.members"))
        rf_rule_report(run, uplink->bond.mode ? KEY "bond.mode" : KEY "bond.hash_policy",
                       "the bond has no NICs; list their MAC addresses in `members`");
    if (members->count && uplink->match_mac)
        rf_rule_report(run, KEY "match.mac", "`bond.members` already selects the NICs; remove `match.mac`");
    for (size_t i = 0; i < members->count; i++)
        check_member(run, members, i);
}

void rf_rule_uplink(const struct rf_rule_run *run)
{
    const struct rf_uplink *uplink = &run->profile->network.uplink;
    check_gateway(run, RF_IPV4, uplink->address, uplink->gateway);
    check_gateway(run, RF_IPV6, uplink->address6, uplink->gateway6);
    if (!rf_uplink_families(uplink))
        rf_rule_report(run, KEY "address6", "IPv4 and IPv6 are both `none`, so the node is unreachable; enable one");
    for (size_t i = 0; i < uplink->extra_addresses.count; i++)
        check_extra_address(run, uplink, i);
    check_bond(run, uplink);
}

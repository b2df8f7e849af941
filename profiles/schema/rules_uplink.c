/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Rules between the fields of network.uplink and network.links. */
#include "base/core/ip.h"
#include "base/core/memory.h"
#include "profiles/schema/rule.h"
#include "profiles/schema/uplink.h"

#include <string.h>

#define KEY "network.uplink."

enum { ETHERNET_MTU = 1500 };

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

bool rf_rule_nic_in_use(const rf_profile *profile, const char *mac)
{
    const struct rf_uplink *uplink = &profile->network.uplink;
    bool used = uplink->match_mac && strcasecmp(mac, uplink->match_mac) == 0;
    for (size_t i = 0; i < uplink->bond.members.count; i++)
        used |= uplink->bond.members.items[i] && strcasecmp(mac, uplink->bond.members.items[i]) == 0;
    for (size_t i = 0; i < profile->network.bridges_count; i++)
        used |= profile->network.bridges[i].mac && strcasecmp(mac, profile->network.bridges[i].mac) == 0;
    return used;
}

char *rf_rule_network_of(const rf_profile *profile, const char *address, size_t links)
{
    const char *const own[][2] = {
        {"network.guests.subnet", profile->network.guests.subnet},
        {"access.vpn.subnet", profile->access.vpn.peers_count ? profile->access.vpn.subnet : NULL},
        {"cluster.subnet", profile->cluster.id ? profile->cluster.subnet : NULL}};
    for (size_t i = 0; i < RF_COUNT(own); i++)
        if (rf_ip_overlap(address, own[i][1]))
            return rf_strdup(own[i][0]);
    for (size_t i = 0; i < profile->access.vpn.peers_count; i++)
        for (size_t k = 0; k < profile->access.vpn.peers[i].networks.count; k++)
            if (rf_ip_overlap(address, profile->access.vpn.peers[i].networks.items[k]))
                return rf_format("access.vpn.peers[%zu].networks", i);
    for (size_t i = 0; i < links; i++)
        if (rf_ip_overlap(address, profile->network.links[i].address))
            return rf_format("network.links[%zu]", i);
    return NULL;
}

static void check_link_address(const struct rf_rule_run *run, size_t index)
{
    const rf_profile *profile = run->profile;
    const char *address = profile->network.links[index].address;
    rf_autofree char *key = rf_format("network.links[%zu].address", index);
    rf_autofree char *other = rf_rule_network_of(profile, address, index);
    struct rf_prefix prefix;
    if (!rf_prefix_parse(address, &prefix))
        return;
    const uint32_t host = prefix.address & ~prefix.mask;
    if (other || rf_uplink_overlap(&profile->network.uplink, address))
        rf_rule_report(run, key, "its network overlaps %s; renumber one of them", other ?: "network.uplink");
    else if (prefix.length < 31 && (host == 0 || host == ~prefix.mask))
        rf_rule_report(run, key, "%s is a network or broadcast address; enter this node's address in that network",
                       address);
    for (size_t i = 0; i < profile->directories_count; i++)
        if (rf_ip_overlap(address, profile->directories[i].address))
            rf_rule_report(run, key, "guests cannot enter a link, so they would not reach directories[%zu]", i);
}

static void check_link_on_uplink(const struct rf_rule_run *run, const char *key, const struct rf_storage_link *link)
{
    const rf_profile *profile = run->profile;
    const unsigned mtu = profile->network.uplink.mtu ?: ETHERNET_MTU;
    if (!link->vlan)
        rf_rule_report(run, key, "set `mac` for a dedicated NIC, or `vlan` for a VLAN on the uplink's NIC");
    else if (link->vlan == profile->network.uplink.vlan)
        rf_rule_report(run, key, "VLAN %u is that of network.uplink; choose another", link->vlan);
    else if (link->mtu > mtu)
        rf_rule_report(run, key, "`mtu` exceeds the uplink's (%u); lower it, or use a dedicated NIC", mtu);
    for (size_t i = 0; i < profile->network.bridges_count; i++)
        if (profile->network.bridges[i].uplink)
            rf_rule_report(run, key, "the uplink's NIC is bridged; give the link a dedicated NIC (`mac`)");
}

static void check_link_on_nic(const struct rf_rule_run *run, const char *key, const struct rf_storage_link *link)
{
    const rf_profile *profile = run->profile;
    if (!profile->network.uplink.match_mac && !profile->network.uplink.bond.members.count)
        rf_rule_report(run, key, "without `network.uplink.match.mac` every NIC is an uplink; set that key");
    else if (rf_rule_nic_in_use(profile, link->mac))
        rf_rule_report(run, key, "the uplink or a bridge uses this NIC; for a VLAN on the uplink, remove `mac`");
    else if (strcasecmp(link->mac, profile->network.second_link.mac ?: "") == 0)
        rf_rule_report(run, key,
                       "network.second_link uses this NIC; remove that key, and make the link's address this node's "
                       "`second_address`");
}

static void check_earlier_link(const struct rf_rule_run *run, const char *key, const struct rf_storage_link *link,
                               const struct rf_storage_link *other)
{
    const bool same_nic = strcasecmp(link->mac ?: "", other->mac ?: "") == 0;
    const struct rf_storage_link *untagged = link->vlan ? other : link, *tagged = link->vlan ? link : other;
    if (link->name && rf_same(link->name, other->name))
        rf_rule_report(run, key, "\"%s\" is the name of an earlier link; choose another", link->name);
    else if (same_nic && link->vlan == other->vlan)
        rf_rule_report(run, key, "an earlier link has the same NIC and VLAN; change `mac` or `vlan`");
    else if (same_nic && !untagged->vlan && (tagged->mtu ?: ETHERNET_MTU) > (untagged->mtu ?: ETHERNET_MTU))
        rf_rule_report(run, key, "a VLAN's MTU cannot exceed that of the untagged link on its NIC; change one `mtu`");
}

void rf_rule_links(const struct rf_rule_run *run)
{
    const struct rf_storage_link *links = run->profile->network.links;
    for (size_t i = 0; i < run->profile->network.links_count; i++) {
        rf_autofree char *key = rf_format("network.links[%zu]", i), *mac = rf_format("%s.mac", key);
        rf_autofree char *vlan = rf_format("%s.vlan", key);
        check_link_address(run, i);
        if (rf_rule_broken(run, mac) || rf_rule_broken(run, vlan))
            continue;
        (links[i].mac ? check_link_on_nic : check_link_on_uplink)(run, key, &links[i]);
        for (size_t k = 0; k < i; k++)
            check_earlier_link(run, key, &links[i], &links[k]);
    }
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "profiles/schema/uplink.h"

#include "base/core/ip.h"
#include "base/core/memory.h"

#include <string.h>

unsigned rf_uplink_families(const struct rf_uplink *uplink)
{
    return (rf_same(uplink->address, "none") ? 0 : RF_IPV4) | (rf_same(uplink->address6, "none") ? 0 : RF_IPV6);
}

struct rf_uplink rf_uplink_merge(const struct rf_uplink *own, const struct rf_uplink *boot)
{
    struct rf_uplink merged = *own;
    if (!own->dns.count && !rf_same(own->address, "dhcp"))
        merged.dns = boot->dns;
    if (own->address || own->address6)
        return merged;
    merged.address = boot->address;
    merged.gateway = boot->gateway;
    merged.address6 = boot->address6;
    merged.gateway6 = boot->gateway6;
    merged.extra_addresses = own->extra_addresses.count ? own->extra_addresses : boot->extra_addresses;
    merged.ntp = own->ntp.count ? own->ntp : boot->ntp;
    merged.mtu = own->mtu ? own->mtu : boot->mtu;
    merged.vlan = own->vlan ? own->vlan : boot->vlan;
    if (!own->match_mac && !own->bond.members.count)
        merged.bond = boot->bond;
    return merged;
}

static char *join(const struct rf_texts *list)
{
    char *text = NULL;
    for (size_t i = 0; i < list->count; i++)
        rf_append(&text, "%s%s", i ? " " : "", list->items[i]);
    return text;
}

static void add(char **text, const char *name, const char *value)
{
    if (value)
        rf_append(text, "%s%s %s", *text ? ", " : "", name, value);
}

static void add_list(char **text, const char *name, const struct rf_texts *list)
{
    rf_autofree char *value = join(list);
    add(text, name, value);
}

static void add_number(char **text, const char *name, unsigned number)
{
    rf_autofree char *value = number ? rf_format("%u", number) : NULL;
    add(text, name, value);
}

char *rf_uplink_describe(const struct rf_uplink *uplink)
{
    char *text = NULL;
    add(&text, "address", rf_same(uplink->address, "dhcp") ? NULL : uplink->address);
    add(&text, "gateway", uplink->gateway);
    add(&text, "address6", rf_same(uplink->address6, "auto") ? NULL : uplink->address6);
    add(&text, "gateway6", uplink->gateway6);
    add_list(&text, "extra addresses", &uplink->extra_addresses);
    add_list(&text, "DNS", &uplink->dns);
    add_list(&text, "NTP", &uplink->ntp);
    add_number(&text, "MTU", uplink->mtu);
    add_number(&text, "VLAN", uplink->vlan);
    add_list(&text, "bond", &uplink->bond.members);
    add(&text, "mode", uplink->bond.mode);
    add(&text, "hash policy", uplink->bond.hash);
    return text ? text : rf_strdup(RF_UPLINK_DEFAULT);
}

char *rf_uplink_macs(const struct rf_uplink *uplink)
{
    return uplink->match_mac ? rf_strdup(uplink->match_mac) : join(&uplink->bond.members);
}

static const char *first_overlap(const char *subnet, const struct rf_texts *list)
{
    for (size_t i = 0; i < list->count; i++)
        if (rf_ip_overlap(subnet, list->items[i]))
            return list->items[i];
    return NULL;
}

const char *rf_uplink_overlap(const struct rf_uplink *uplink, const char *subnet)
{
    char *primary[] = {uplink->address, uplink->gateway};
    const char *found = first_overlap(subnet, &(struct rf_texts){primary, RF_COUNT(primary)});
    return found ? found : first_overlap(subnet, &uplink->extra_addresses);
}

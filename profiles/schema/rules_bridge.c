/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Rules between fields: the customer's own networks. */
#include "base/core/ip.h"
#include "base/core/memory.h"
#include "profiles/schema/rule.h"
#include "profiles/yaml/suggest.h"

#include <string.h>
#include <strings.h>

enum { VLAN_UNTAGGED = 1, BRIDGES_MAX = 16 };

static bool same_text(const char *left, const char *right)
{
    return left && right && strcasecmp(left, right) == 0;
}

static void check_uplink(const struct rf_rule_run *run, size_t index)
{
    const rf_profile *profile = run->profile;
    rf_autofree char *path = rf_format("network.bridges[%zu].uplink", index);
    if (profile->network.bridges[index].mac)
        rf_rule_report(run, path, "a bridge uses either the uplink or a dedicated NIC; remove `mac` or `uplink`");
    else if (profile->network.uplink.bond.members.count || profile->network.uplink.vlan)
        rf_rule_report(run, path,
                       "an uplink with `bond` or `vlan` cannot be bridged; give the bridge its own NIC (`mac`)");
    else if (!profile->network.uplink.match_mac)
        rf_rule_report(run, path,
                       "the bridged NIC must be unambiguous, because two NICs on one switch would form a loop; set "
                       "`network.uplink.match.mac`");
    for (size_t i = 0; i < index; i++)
        if (profile->network.bridges[i].uplink)
            rf_rule_report(run, path, "network.bridges[%zu] already uses the uplink", i);
}

static void check_card(const struct rf_rule_run *run, size_t index)
{
    const rf_profile *profile = run->profile;
    const struct rf_bridge *bridge = &profile->network.bridges[index];
    rf_autofree char *path = rf_format("network.bridges[%zu].mac", index),
                     *whole = rf_format("network.bridges[%zu]", index);
    if (!bridge->mac && !rf_rule_broken(run, path))
        rf_rule_report(run, whole, "the bridge has no NIC; set `mac: …` or `uplink: true`");
    if (bridge->mac && !profile->network.uplink.match_mac && !profile->network.uplink.bond.members.count)
        rf_rule_report(
            run, path,
            "without `network.uplink.match.mac` every NIC is an uplink, so this one would get an address and a second "
            "default route before the bridge is created; set that key to the uplink's MAC address");
    if (same_text(bridge->mac, profile->network.uplink.match_mac))
        rf_rule_report(run, path, "this is the uplink's NIC; write `uplink: true` instead");
    for (size_t i = 0; i < index; i++)
        if (same_text(bridge->mac, profile->network.bridges[i].mac))
            rf_rule_report(run, path, "network.bridges[%zu] already uses that NIC; one bridge carries every VLAN", i);
}

void rf_rule_bridges(const struct rf_rule_run *run)
{
    const struct rf_bridge *bridges = run->profile->network.bridges;
    for (size_t i = 0; i < run->profile->network.bridges_count; i++) {
        rf_autofree char *path = rf_format("network.bridges[%zu].name", i);
        for (size_t k = 0; k < i; k++)
            if (same_text(bridges[i].name, bridges[k].name))
                rf_rule_report(run, path, "\"%s\" duplicates network.bridges[%zu]; bridge names must be unique",
                               bridges[i].name, k);
        if (bridges[i].uplink)
            check_uplink(run, i);
        else
            check_card(run, i);
    }
}

/* The guest would not know by which of its cards to go. */
static void check_apart(const struct rf_rule_run *run, const char *path, const char *address)
{
    const rf_profile *profile = run->profile;
    const struct {
        const char *key, *subnet;
    } networks[] = {{"network.guests.subnet", profile->network.guests.subnet},
                    {"access.vpn.subnet", profile->access.vpn.peers_count ? profile->access.vpn.subnet : NULL}};
    for (size_t i = 0; i < RF_COUNT(networks); i++)
        if (rf_ip_overlap(address, networks[i].subnet))
            rf_rule_report(run, path, "its network overlaps %s (%s); change that subnet", networks[i].key,
                           networks[i].subnet);
}

static void check_lan_address(const struct rf_rule_run *run, size_t index, const struct rf_prefix *lan)
{
    const struct rf_guest *guests = run->profile->guests, *guest = &guests[index];
    rf_autofree char *path = rf_format("guests[%zu].lan.address", index);
    uint32_t host = lan->address & ~lan->mask;
    if (host == 0 || host == ~lan->mask)
        rf_rule_report(run, path, "%s is the network's own %s; choose another address", guest->lan.address,
                       host ? "broadcast address" : "address");
    check_apart(run, path, guest->lan.address);
    for (size_t i = 0; i < index; i++) {
        struct rf_prefix other;
        if (guests[i].vlan == guest->vlan && same_text(guests[i].bridge, guest->bridge) &&
            rf_prefix_parse(guests[i].lan.address, &other) && other.address == lan->address)
            rf_rule_report(run, path, "guests[%zu] already uses that address in the same network", i);
    }
}

static void check_gateway(const struct rf_rule_run *run, size_t index, const struct rf_prefix *lan)
{
    const struct rf_guest *guest = &run->profile->guests[index];
    rf_autofree char *path = rf_format("guests[%zu].lan.gateway", index);
    struct rf_prefix gateway;
    if (!rf_prefix_parse(guest->lan.gateway, &gateway))
        return;
    if (!lan)
        rf_rule_report(run, path, "DHCP provides the gateway; remove this key, or set a static `lan.address`");
    else if (gateway.address == lan->address)
        rf_rule_report(run, path, "this is the guest's own address");
    else if ((gateway.address & lan->mask) != (lan->address & lan->mask))
        rf_rule_report(run, path, "%s is not in the network of %s", guest->lan.gateway, guest->lan.address);
}

static void check_bridge_named(const struct rf_rule_run *run, size_t index)
{
    const rf_profile *profile = run->profile;
    const char *name = profile->guests[index].bridge, *names[BRIDGES_MAX] = {0};
    rf_autofree char *path = rf_format("guests[%zu].bridge", index);
    size_t count = 0;
    for (size_t i = 0; i < profile->network.bridges_count; i++) {
        const char *other = profile->network.bridges[i].name;
        if (same_text(other, name))
            return;
        if (other && count < BRIDGES_MAX)
            names[count++] = other;
    }
    const char *meant = count ? rf_suggest(name, names, count) : NULL;
    if (meant)
        rf_rule_report(run, path, "no bridge is named \"%s\"; did you mean `%s`?", name, meant);
    else
        rf_rule_report(run, path, "no bridge is named \"%s\"; define it in `network.bridges`", name);
}

/* On the uplink, it could answer the provider's other customers, and send as any of them. */
static void check_router(const struct rf_rule_run *run, size_t index, bool fixed)
{
    const rf_profile *profile = run->profile;
    const struct rf_guest *guest = &profile->guests[index];
    rf_autofree char *path = rf_format("guests[%zu].lan.router", index);
    if (!fixed)
        rf_rule_report(run, path, "a router requires a static `lan.address`");
    if (guest->lan.open_count)
        rf_rule_report(run, path, "a router is not filtered; remove `lan.open`, and use the guest's own firewall");
    for (size_t i = 0; i < profile->network.bridges_count; i++)
        if (profile->network.bridges[i].uplink && same_text(profile->network.bridges[i].name, guest->bridge))
            rf_rule_report(run, path, "bridge %s is the node's uplink; use a bridge on a dedicated NIC", guest->bridge);
}

static void check_bridged(const struct rf_rule_run *run, size_t index)
{
    const struct rf_guest *guest = &run->profile->guests[index];
    rf_autofree char *vlan = rf_format("guests[%zu].vlan", index), *lan = rf_format("guests[%zu].lan", index),
                     *bridge = rf_format("guests[%zu].bridge", index);
    struct rf_prefix own;
    if (!guest->bridge) {
        bool said = rf_rule_broken(run, bridge);
        if (guest->vlan && !said)
            rf_rule_report(run, vlan, "`vlan` requires a bridge; add `bridge: …`");
        if ((guest->lan.address || guest->lan.gateway || guest->lan.open_count || guest->lan.router) && !said)
            rf_rule_report(run, lan, "`lan` requires a bridge; add `bridge: …`");
        return;
    }
    if (!run->profile->cluster.id || same_text(rf_profile_home(run->profile, guest), run->profile->node.id))
        check_bridge_named(run, index); /* each node of a cluster has its own bridges */
    if (guest->vlan == VLAN_UNTAGGED)
        rf_rule_report(run, vlan, "VLAN 1 is reserved for untagged traffic; remove `vlan`, or use 2 to 4094");
    bool fixed = rf_prefix_parse(guest->lan.address, &own);
    if (fixed)
        check_lan_address(run, index, &own);
    check_gateway(run, index, fixed ? &own : NULL);
    if (guest->lan.router)
        check_router(run, index, fixed);
}

void rf_rule_bridged(const struct rf_rule_run *run)
{
    for (size_t i = 0; i < run->profile->guests_count; i++)
        check_bridged(run, i);
}

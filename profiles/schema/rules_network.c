/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Rules between fields: addresses, who reaches whom, the VPN. */
#include "base/core/ip.h"
#include "base/core/memory.h"
#include "profiles/schema/rule.h"

#include <string.h>

static void check_address(const struct rf_rule_run *run, size_t index, const struct rf_prefix *subnet)
{
    const rf_profile *profile = run->profile;
    const char *text = profile->guests[index].address;
    rf_autofree char *path = rf_format("guests[%zu].address", index);
    struct rf_prefix parsed = {0};
    rf_prefix_parse(text, &parsed); /* its pattern was checked */
    const uint32_t address = parsed.address, network = subnet->address & subnet->mask, last = network | ~subnet->mask;
    if ((address & subnet->mask) != network) {
        rf_rule_report(run, path, "%s is not in network.guests.subnet (%s)", text, profile->network.guests.subnet);
        return;
    }
    if (address == network || address == last)
        rf_rule_report(run, path, "%s is the %s of the network itself; choose another address", text,
                       address == last ? "broadcast address" : "address");
    else if (address == network + 1)
        rf_rule_report(run, path, "%s is the node's own address; choose another address", text);
    for (size_t i = 0; i < index; i++)
        if (profile->guests[i].address && !strcmp(profile->guests[i].address, text)) {
            rf_rule_report(run, path, "%s is already used by guests[%zu]; guest addresses must be unique", text, i);
            break;
        }
}

void rf_rule_addresses(const struct rf_rule_run *run)
{
    struct rf_prefix subnet;
    if (!rf_prefix_parse(run->profile->network.guests.subnet, &subnet))
        return;
    for (size_t i = 0; i < run->profile->guests_count; i++)
        if (run->profile->guests[i].address)
            check_address(run, i, &subnet);
}

static void check_reach(const struct rf_rule_run *run, size_t index)
{
    const struct rf_guest *guest = &run->profile->guests[index];
    for (size_t i = 0; i < guest->reach_count; i++) {
        const char *name = guest->reach[i];
        rf_autofree char *path = rf_format("guests[%zu].reach[%zu]", index, i);
        bool twice = false;
        for (size_t j = 0; j < i; j++)
            twice |= !strcmp(guest->reach[j], name);
        if (twice)
            rf_rule_report(run, path, "\"%s\" is listed twice", name);
        else if (guest->name && !strcmp(guest->name, name))
            rf_rule_report(run, path, "a guest can always reach itself; remove this entry");
        else if (!rf_profile_guest(run->profile, name))
            rf_rule_no_guest(run, guest, path, name);
    }
}

void rf_rule_reach(const struct rf_rule_run *run)
{
    for (size_t i = 0; i < run->profile->guests_count; i++)
        check_reach(run, i);
}

/* The index of an earlier peer with this name or key, or -1; `seen` remembers it otherwise. */
static json_int_t earlier_peer(json_t *seen, const char *text, size_t index)
{
    const json_int_t first = text ? rf_json_integer(seen, text, -1) : -1;
    if (text && first < 0)
        json_object_set_new(seen, text, json_integer((json_int_t)index));
    return first;
}

static void check_peers(const struct rf_rule_run *run)
{
    const struct rf_peer *peers = run->profile->access.vpn.peers;
    rf_autojson json_t *names = json_object(), *keys = json_object();
    for (size_t i = 0; i < run->profile->access.vpn.peers_count; i++) {
        rf_autofree char *name = rf_format("access.vpn.peers[%zu].name", i);
        rf_autofree char *key = rf_format("access.vpn.peers[%zu].public_key", i);
        json_int_t first = earlier_peer(names, peers[i].name, i);
        if (first >= 0)
            rf_rule_report(run, name, "\"%s\" duplicates access.vpn.peers[%zu]; peer names must be unique",
                           peers[i].name, (size_t)first);
        first = earlier_peer(keys, peers[i].public_key, i);
        if (first >= 0)
            rf_rule_report(run, key, "access.vpn.peers[%zu] has the same key; each device needs its own",
                           (size_t)first);
    }
}

/* The key of what else uses addresses of the peer's network, or NULL. The caller frees it. */
static char *clash_of(const rf_profile *profile, size_t peer, size_t index)
{
    const struct rf_peer *peers = profile->access.vpn.peers;
    const char *network = peers[peer].networks.items[index];
    const char *const own[][2] = {{"network.guests.subnet", profile->network.guests.subnet},
                                  {"access.vpn.subnet", profile->access.vpn.subnet},
                                  {"cluster.subnet", profile->cluster.id ? profile->cluster.subnet : NULL}};
    for (size_t i = 0; i < RF_COUNT(own); i++)
        if (rf_ip_overlap(network, own[i][1]))
            return rf_strdup(own[i][0]);
    for (size_t i = 0; i < profile->guests_count; i++)
        if (rf_ip_overlap(network, profile->guests[i].lan.address))
            return rf_format("guests[%zu].lan.address", i);
    for (size_t i = 0; i < profile->cluster.nodes_count; i++)
        if (rf_ip_overlap(network, profile->cluster.nodes[i].endpoint) ||
            rf_ip_overlap(network, profile->cluster.nodes[i].second_address))
            return rf_format("cluster.nodes[%zu]", i);
    for (size_t i = 0; i <= peer; i++)
        for (size_t j = 0; j < (i < peer ? peers[i].networks.count : index); j++)
            if (rf_ip_overlap(network, peers[i].networks.items[j]))
                return rf_format("access.vpn.peers[%zu].networks[%zu]", i, j);
    return NULL;
}

static void check_site(const struct rf_rule_run *run, size_t index)
{
    const struct rf_peer *peer = &run->profile->access.vpn.peers[index];
    rf_autofree char *user = rf_format("access.vpn.peers[%zu].user", index);
    struct rf_prefix parsed;
    if (peer->networks.count && peer->user)
        rf_rule_report(run, user, "disabling this user would disconnect the whole site; remove `user` or `networks`");
    for (size_t i = 0; i < peer->networks.count; i++) {
        rf_autofree char *key = rf_format("access.vpn.peers[%zu].networks[%zu]", index, i);
        rf_autofree char *clash =
            rf_rule_subnet(run, key, peer->networks.items[i], &parsed) ? clash_of(run->profile, index, i) : NULL;
        if (clash)
            rf_rule_report(run, key, "\"%s\" overlaps %s; renumber one of them", peer->networks.items[i], clash);
    }
}

void rf_rule_vpn(const struct rf_rule_run *run)
{
    static const char key[] = "access.vpn.subnet";
    const rf_profile *profile = run->profile;
    struct rf_prefix vpn;
    if (!profile->access.vpn.peers_count && !profile->access.vpn.subnet)
        return;
    check_peers(run);
    for (size_t i = 0; i < profile->access.vpn.peers_count; i++)
        check_site(run, i);
    if (!rf_rule_subnet(run, key, profile->access.vpn.subnet, &vpn))
        return;
    uint64_t room = (uint64_t)~vpn.mask + 1;
    if (room < profile->access.vpn.peers_count + 3)
        rf_rule_report(run, key, "\"%s\" is too small for %zu peers and the node; write for example \"10.21.0.0/%d\"",
                       profile->access.vpn.subnet, profile->access.vpn.peers_count,
                       profile->access.vpn.peers_count + 3 > 256 ? 22 : 24);
    if (profile->access.vpn.peers_count && rf_ip_overlap(profile->access.vpn.subnet, profile->network.guests.subnet))
        rf_rule_report(run, key, "\"%s\" overlaps network.guests.subnet (%s); choose another subnet",
                       profile->access.vpn.subnet, profile->network.guests.subnet);
}

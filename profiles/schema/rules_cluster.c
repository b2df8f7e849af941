/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Rules between fields: cluster members, guest placement and high availability. */
#include "base/core/ip.h"
#include "base/core/memory.h"
#include "profiles/schema/rule.h"

#include <string.h>
#include <strings.h>

enum { MESH_ADDRESSES = 32, HA_VOTES = 3 };

static bool same_endpoint(const char *left, const char *right)
{
    return left && right && (strcasecmp(left, right) == 0 || rf_ip_equal(left, right));
}

/* Compares with the first `count` nodes. */
static void check_endpoint(const struct rf_rule_run *run, const char *path, const char *endpoint, size_t count)
{
    const rf_profile *profile = run->profile;
    for (size_t i = 0; i < count; i++)
        if (same_endpoint(endpoint, profile->cluster.nodes[i].endpoint))
            rf_rule_report(run, path, "%s is also the endpoint of cluster.nodes[%zu]; each host needs its own",
                           endpoint, i);
    if (rf_ip_overlap(endpoint, profile->cluster.subnet))
        rf_rule_report(run, path, "%s is inside cluster.subnet (%s); choose another subnet", endpoint,
                       profile->cluster.subnet);
    if (rf_ip_overlap(endpoint, profile->network.guests.subnet))
        rf_rule_report(run, path, "%s is inside network.guests.subnet (%s); choose another subnet", endpoint,
                       profile->network.guests.subnet);
}

static void check_node(const struct rf_rule_run *run, size_t index)
{
    const struct rf_cluster_node *node = &run->profile->cluster.nodes[index];
    rf_autofree char *id = rf_format("cluster.nodes[%zu].id", index);
    rf_autofree char *endpoint = rf_format("cluster.nodes[%zu].endpoint", index);
    if (node->id && rf_profile_cluster_node(run->profile, node->id) != node)
        rf_rule_report(run, id, "\"%s\" is listed twice; each node needs its own id", node->id);
    check_endpoint(run, endpoint, node->endpoint, index);
}

static void check_mesh_subnet(const struct rf_rule_run *run)
{
    static const char key[] = "cluster.subnet";
    const rf_profile *profile = run->profile;
    const char *subnet = profile->cluster.subnet;
    struct rf_prefix parsed;
    if (!rf_rule_subnet(run, key, subnet, &parsed))
        return;
    if (~parsed.mask < MESH_ADDRESSES - 1)
        rf_rule_report(run, key, "\"%s\" is too small; use a /27 or a larger network", subnet);
    if (rf_ip_overlap(subnet, profile->network.guests.subnet))
        rf_rule_report(run, key, "\"%s\" overlaps network.guests.subnet; choose another subnet", subnet);
    if (profile->access.vpn.peers_count && rf_ip_overlap(subnet, profile->access.vpn.subnet))
        rf_rule_report(run, key, "\"%s\" overlaps access.vpn.subnet; choose another subnet", subnet);
}

static void check_second_addresses(const struct rf_rule_run *run)
{
    const rf_profile *profile = run->profile;
    const struct rf_cluster_node *nodes = profile->cluster.nodes;
    size_t count = 0;
    for (size_t i = 0; i < profile->cluster.nodes_count; i++)
        count += nodes[i].second_address != NULL;
    for (size_t i = 0; count && i < profile->cluster.nodes_count; i++) {
        rf_autofree char *node = rf_format("cluster.nodes[%zu]", i), *path = rf_format("%s.second_address", node);
        if (!nodes[i].second_address) {
            rf_rule_report(run, node, "has no `second_address`; set it on all nodes or on none");
            continue;
        }
        check_endpoint(run, path, nodes[i].second_address, profile->cluster.nodes_count);
        for (size_t earlier = 0; earlier < i; earlier++)
            if (same_endpoint(nodes[i].second_address, nodes[earlier].second_address))
                rf_rule_report(run, path, "is also that of cluster.nodes[%zu]; each node needs its own", earlier);
    }
    if (profile->cluster.timing == RF_TIMING_LAN && !count)
        rf_rule_report(run, "cluster.timing", "`lan` requires two links; give every node a `second_address`");
}

static void check_second_link(const struct rf_rule_run *run)
{
    static const char key[] = "network.second_link.mac";
    const rf_profile *profile = run->profile;
    const struct rf_cluster_node *self = profile->node.id ? rf_profile_cluster_node(profile, profile->node.id) : NULL;
    if (!profile->network.second_link.mac)
        return;
    if (!self || !self->second_address)
        rf_rule_report(run, key, "this node has no `second_address` in cluster.nodes; add one, or remove this key");
    if (!profile->network.uplink.match_mac && !profile->network.uplink.bond.members.count)
        rf_rule_report(run, key, "without `network.uplink.match.mac` every NIC is an uplink; set that key");
    if (rf_rule_nic_in_use(profile, profile->network.second_link.mac))
        rf_rule_report(run, key, "the uplink or a bridge already uses this NIC; the second link needs its own");
}

static void check_listed(const struct rf_rule_run *run, const char *path, const char *node)
{
    if (node && !rf_profile_cluster_node(run->profile, node))
        rf_rule_report(run, path, "\"%s\" is not in cluster.nodes; add it there, or remove this key", node);
}

void rf_rule_cluster(const struct rf_rule_run *run)
{
    const rf_profile *profile = run->profile;
    check_second_link(run);
    if (!profile->cluster.nodes_count)
        return;
    for (size_t i = 0; i < profile->cluster.nodes_count; i++)
        check_node(run, i);
    check_endpoint(run, "cluster.witness.endpoint", profile->cluster.witness.endpoint, profile->cluster.nodes_count);
    if (profile->node.id && !rf_profile_cluster_node(profile, profile->node.id))
        rf_rule_report(run, "cluster.nodes", "does not list this node; add `{id: %s, endpoint: ADDRESS}`",
                       profile->node.id);
    check_mesh_subnet(run);
    check_second_addresses(run);
    check_listed(run, "cluster.tie_breaker", profile->cluster.tie_breaker);
    if (profile->cluster.timing == RF_TIMING_LAN && profile->cluster.fencing == RF_FENCING_SOFTDOG)
        rf_rule_report(run, "cluster.timing", "`lan` requires a hardware watchdog; remove `fencing: softdog`");
}

void rf_rule_placement(const struct rf_rule_run *run)
{
    const rf_profile *profile = run->profile;
    for (size_t i = 0; i < profile->guests_count; i++) {
        const struct rf_guest *guest = &profile->guests[i];
        rf_autofree char *node = rf_format("guests[%zu].node", i), *to = rf_format("guests[%zu].replicate.to", i);
        check_listed(run, node, guest->node);
        check_listed(run, to, guest->replicate.to);
        if (guest->replicate.to && guest->ha)
            rf_rule_report(run, to, "`ha` already replicates this guest; remove `ha` or `replicate`");
        else if (guest->replicate.to && profile->cluster.nodes_count == 1)
            rf_rule_report(run, to, "replication requires a second node in cluster.nodes");
    }
}

void rf_rule_ha(const struct rf_rule_run *run)
{
    const rf_profile *profile = run->profile;
    const size_t nodes = profile->cluster.nodes_count ? profile->cluster.nodes_count : 1;
    const size_t votes = nodes + (profile->cluster.witness.endpoint != NULL);
    for (size_t i = 0; i < profile->guests_count; i++) {
        if (!profile->guests[i].ha)
            continue;
        rf_autofree char *path = rf_format("guests[%zu].ha", i);
        if (votes < HA_VOTES)
            rf_rule_report(run, path,
                           "needs three votes to tell a failed node from a broken link, but the profile has %zu; list "
                           "three nodes in cluster.nodes, or two and a cluster.witness",
                           votes);
        if (profile->storage.encryption.unlock == RF_UNLOCK_PASSPHRASE)
            rf_rule_report(run, path,
                           "a fenced node must unlock its disks unattended; set storage.encryption.unlock to `tpm2` "
                           "or `tang`");
    }
}

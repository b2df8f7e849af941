/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/harden/access.h"

#include "base/core/config_file.h"
#include "base/core/ip.h"
#include "base/core/memory.h"
#include "postinstall/network/mesh.h"
#include "postinstall/network/sources.h"
#include "postinstall/network/vpn.h"

#include <string.h>

#define TABLE "inet richtfest_access"

static bool restricts(const struct rf_admin_port *port)
{
    return port->from.count || port->rate_limit;
}

bool rf_access_restricted(const rf_profile *profile)
{
    return restricts(&profile->access.ssh) || restricts(&profile->access.cockpit) || profile->cluster.from.count;
}

static bool vpn_only(const rf_profile *profile)
{
    return profile->access.ssh.from.count && !rf_sources_have_address(&profile->access.ssh.from);
}

/* A full set matches nothing, so a flood from many addresses cannot block everyone. */
static void append_rate_limit(char **text, const char *name, unsigned limit)
{
    static const struct {
        const char *type, *key;
    } families[] = {{"ipv4_addr", "ip saddr"}, {"ipv6_addr", "ip6 saddr & ffff:ffff:ffff:ffff::"}};
    for (size_t i = 0; limit && i < RF_COUNT(families); i++)
        rf_append(text, "    set %s_%s { type %s; size 65535; flags dynamic, timeout; timeout 2m; }\n", name,
                  families[i].type, families[i].type);
    rf_append(text, "    chain %s_allowed {\n", name);
    for (size_t i = 0; limit && i < RF_COUNT(families); i++)
        rf_append(text, "        update @%s_%s { %s limit rate over %u/minute burst %u packets } counter drop\n", name,
                  families[i].type, families[i].key, limit, limit);
    rf_append(text, "        accept\n    }\n\n");
}

static void append_port(char **text, const char *name, const struct rf_admin_port *port, bool open)
{
    rf_autofree char *allow = rf_format("goto %s_allowed", name);
    append_rate_limit(text, name, port->rate_limit);
    rf_append(text, "    chain %s {\n", name);
    rf_sources_rules(text, &port->from, allow);
    rf_append(text, "        %s\n    }\n\n", open || !port->from.count ? allow : "counter drop");
}

/* Members call each other at their endpoints, not through the mesh. */
static void append_cluster(char **text, const rf_profile *profile)
{
    rf_append(text, "    chain cluster {\n");
    rf_sources_rules(text, &profile->cluster.from, "accept");
    for (size_t i = 0; i < profile->cluster.nodes_count; i++)
        rf_sources_rules(text, &(struct rf_sources){&profile->cluster.nodes[i].endpoint, 1}, "accept");
    rf_append(text, "        counter drop\n    }\n\n");
}

static bool lists_vpn(const rf_profile *profile)
{
    return rf_sources_have(&profile->access.ssh.from, RF_SOURCE_VPN);
}

static char *body(const rf_profile *profile, bool vpn_used)
{
    char *text = NULL;
    if (lists_vpn(profile))
        rf_append(&text, "    set " RF_VPN_SSH_SET " { type ipv4_addr; size 1024; flags dynamic; }\n");
    if (profile->cluster.from.count)
        append_cluster(&text, profile);
    append_port(&text, "sshd", &profile->access.ssh, vpn_only(profile) && !vpn_used);
    append_port(&text, "cockpit", &profile->access.cockpit, false);
    rf_append(&text, "    chain input {\n"
                     "        type filter hook input priority filter - 1; policy accept;\n"
                     "        iif lo accept\n"
                     "        iifname \"" RF_MESH_PREFIX "*\" accept\n");
    if (lists_vpn(profile))
        rf_append(&text, "        iifname \"" RF_VPN_INTERFACE "\" ct state new tcp dport 22 add @" RF_VPN_SSH_SET
                         " { ip saddr }\n");
    if (profile->cluster.from.count)
        rf_append(&text, "        ct state new tcp dport %d goto cluster\n", RF_CLUSTER_SSH_PORT);
    rf_append(&text, "        ct state new tcp dport vmap { 22 : goto sshd, 9090 : goto cockpit }\n"
                     "    }\n");
    return text;
}

static char *body_before_vpn(const rf_node_model *model, size_t table)
{
    (void)table;
    return body(model->profile, false);
}

static char *body_after_vpn(const rf_node_model *model, size_t table)
{
    (void)table;
    return body(model->profile, true);
}

static struct rf_ruleset ruleset(bool vpn_used)
{
    static const char *const tables[] = {TABLE, NULL};
    return (struct rf_ruleset){
        .path = RF_ACCESS_FILE, .tables = tables, .body = vpn_used ? body_after_vpn : body_before_vpn};
}

char *rf_access_text(const rf_node_model *model, bool vpn_used)
{
    const struct rf_ruleset rules = ruleset(vpn_used);
    return rf_ruleset_text(&rules, model);
}

bool rf_access_deferred(const char *root, const rf_profile *profile)
{
    return vpn_only(profile) && rf_config_file_is(root, RF_ACCESS_VPN_USED, NULL);
}

bool rf_access_lists(const struct rf_sources *from, const char *client)
{
    if (!from->count || rf_ip_is_loopback(client))
        return true;
    for (size_t i = 0; i < from->count; i++)
        if (rf_ip_overlap(client, from->items[i]))
            return true;
    return false;
}

/* Whether the peer with this address can still connect after the VPN is configured as in `profile`. */
static bool keeps_peer(const char *root, const rf_profile *profile, const char *client)
{
    rf_autofree char *peer = rf_vpn_peer_in_force(root, client), *kept = rf_vpn_peers_kept(root, profile);
    rf_autofree char *line = peer ? rf_format("%s\n", peer) : NULL;
    return line && strstr(kept, line);
}

bool rf_access_port_admits(const char *root, const rf_profile *profile, const struct rf_admin_port *port,
                           const char *client)
{
    rf_autofree char *peer = rf_vpn_peer_in_force(root, client);
    if (peer && port->from.count)
        return keeps_peer(root, profile, client) &&
               (rf_sources_have(&port->from, RF_SOURCE_VPN) || rf_access_lists(&port->from, client));
    return rf_access_lists(&port->from, client) ||
           (profile->cluster.id && rf_ip_overlap(client, profile->cluster.subnet));
}

bool rf_access_admits(const char *root, const rf_profile *profile, rf_runner *runner, const char *client)
{
    if (rf_access_port_admits(root, profile, &profile->access.ssh, client))
        return true;
    rf_autofree char *peer = rf_vpn_peer_in_force(root, client);
    if (peer || !vpn_only(profile))
        return false;
    rf_autofree char *proven = rf_vpn_proven_peers(root, profile, runner, NULL);
    return !proven;
}

static char *proven_peers(struct rf_step_env *env, const rf_node_model *model, bool *ret_stale)
{
    return lists_vpn(model->profile) ? rf_vpn_proven_peers(model->root, model->profile, env->runner, ret_stale) : NULL;
}

/* The record is left alone while `vpn` is not listed. A stale address is flushed before another peer gets it. */
static enum rf_probe probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_node_model *model = arg;
    if (!rf_access_restricted(model->profile))
        return rf_config_file_is(model->root, RF_ACCESS_FILE, NULL) ? RF_PROBE_DONE : RF_PROBE_TODO;
    bool stale = false;
    rf_autofree char *proven = proven_peers(env, model, &stale);
    if (stale || (lists_vpn(model->profile) && !rf_config_file_is(model->root, RF_ACCESS_VPN_USED, proven)))
        return RF_PROBE_TODO;
    const struct rf_ruleset rules = ruleset(proven != NULL);
    return rf_ruleset_probe(&rules, model, env, err);
}

static int remove_rules(struct rf_step_env *env, const rf_node_model *model, rf_error **err)
{
    if (rf_run_argv(env->runner, RF_ARGV("nft", "add table " TABLE "; delete table " TABLE), err) < 0)
        return -1;
    return rf_config_file_set(model->root, RF_ACCESS_FILE, NULL, 0, err);
}

static int apply(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_node_model *model = arg;
    if (!rf_access_restricted(model->profile))
        return remove_rules(env, model, err);
    rf_autofree char *proven = proven_peers(env, model, NULL);
    if (vpn_only(model->profile) && !proven)
        rf_step_note(env, "SSH stays open to the internet until a VPN peer has connected to it through the VPN");
    if (lists_vpn(model->profile) && rf_config_file_set(model->root, RF_ACCESS_VPN_USED, proven, 0600, err) < 0)
        return -1;
    const struct rf_ruleset rules = ruleset(proven != NULL);
    return rf_ruleset_apply(&rules, model, env, err);
}

const struct rf_step_ops rf_step_access = {"admin-access", probe, apply, NULL};

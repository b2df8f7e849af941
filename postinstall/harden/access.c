/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/harden/access.h"

#include "base/core/config_file.h"
#include "base/core/ip.h"
#include "base/core/memory.h"
#include "postinstall/network/mesh.h"
#include "postinstall/network/sources.h"

#include <string.h>

#define TABLE "inet richtfest_access"

static bool restricts(const struct rf_admin_port *port)
{
    return port->from.count || port->rate_limit;
}

bool rf_access_restricted(const rf_profile *profile)
{
    return restricts(&profile->access.ssh) || restricts(&profile->access.cockpit);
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

static char *body(const rf_profile *profile, bool vpn_used)
{
    char *text = NULL;
    append_port(&text, "sshd", &profile->access.ssh, vpn_only(profile) && !vpn_used);
    append_port(&text, "cockpit", &profile->access.cockpit, false);
    rf_append(&text, "    chain input {\n"
                     "        type filter hook input priority filter - 1; policy accept;\n"
                     "        iif lo accept\n"
                     "        iifname \"" RF_MESH_PREFIX "*\" accept\n"
                     "        ct state new tcp dport vmap { 22 : goto sshd, 9090 : goto cockpit }\n"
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

/* wg(8) prints "KEY<tab>TIME" for each peer, with 0 for never. */
static bool handshake_seen(rf_runner *runner)
{
    rf_autofree char *out = NULL;
    if (rf_run_output(runner, RF_ARGV("wg", "show", RF_VPN_INTERFACE, "latest-handshakes"), &out, NULL) < 0)
        return false;
    for (const char *tab = out; (tab = strchr(tab, '\t')); tab++)
        if (strtoull(tab + 1, NULL, 10))
            return true;
    return false;
}

static bool stays_open(const char *root, const rf_profile *profile, rf_runner *runner)
{
    return rf_access_deferred(root, profile) && !handshake_seen(runner);
}

bool rf_access_admits(const char *root, const rf_profile *profile, rf_runner *runner, const char *client)
{
    const struct rf_sources *from = &profile->access.ssh.from;
    if (!from->count || rf_ip_overlap(client, "127.0.0.0/8") || rf_ip_overlap(client, "::1"))
        return true;
    for (size_t i = 0; i < from->count; i++)
        if (rf_ip_overlap(client, from->items[i]))
            return true;
    return (rf_sources_have(from, RF_SOURCE_VPN) && rf_ip_overlap(client, profile->access.vpn.subnet)) ||
           (profile->cluster.id && rf_ip_overlap(client, profile->cluster.subnet)) || stays_open(root, profile, runner);
}

static enum rf_probe probe(struct rf_step_env *env, const void *arg, rf_error **err)
{
    const rf_node_model *model = arg;
    if (!rf_access_restricted(model->profile))
        return rf_config_file_is(model->root, RF_ACCESS_FILE, NULL) ? RF_PROBE_DONE : RF_PROBE_TODO;
    const struct rf_ruleset rules = ruleset(!stays_open(model->root, model->profile, env->runner));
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
    const bool open = stays_open(model->root, model->profile, env->runner);
    if (open)
        rf_step_note(env, "SSH stays open to the internet until a VPN peer has connected");
    else if (vpn_only(model->profile) && rf_config_file_set(model->root, RF_ACCESS_VPN_USED, "", 0600, err) < 0)
        return -1;
    const struct rf_ruleset rules = ruleset(!open);
    return rf_ruleset_apply(&rules, model, env, err);
}

const struct rf_step_ops rf_step_access = {"admin-access", probe, apply, NULL};

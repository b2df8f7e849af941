/* SPDX-License-Identifier: GPL-3.0-or-later */
/* From model and facts to steps. */
#include "postinstall/plan.h"

#include "base/core/digest.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/cluster/steps.h"
#include "postinstall/guest/early_start.h"
#include "postinstall/guest/health_step.h"
#include "postinstall/ha/steps.h"
#include "postinstall/health/health.h"
#include "postinstall/host/admins.h"
#include "postinstall/host/host.h"
#include "postinstall/host/locked.h"
#include "postinstall/libvirt/domain.h"
#include "postinstall/libvirt/network.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/model/workers.h"
#include "postinstall/network/cluster_steps.h"
#include "postinstall/network/firewall.h"
#include "postinstall/network/http_proxy.h"
#include "postinstall/network/isolation.h"
#include "postinstall/network/isolation_lan.h"
#include "postinstall/network/proxy.h"
#include "postinstall/network/public_step.h"
#include "postinstall/network/vpn.h"
#include "postinstall/node/facts.h"
#include "postinstall/node/upkeep_plan.h"
#include "postinstall/office/profile_users.h"
#include "postinstall/plan_guest.h"
#include "postinstall/replication/follow.h"
#include "postinstall/secrets/ca.h"
#include "postinstall/secrets/handover.h"
#include "postinstall/uplink/bridge.h"
#include "postinstall/uplink/links.h"
#include "postinstall/uplink/uplink.h"
#include "profiles/schema/public.h"

#include <string.h>

/* libvirtd is started by the node's own boot; a slow machine needs that long. */
enum { PATIENCE = 60 };

static bool same_digest(const json_t *digest, const char *text)
{
    char hex[RF_SHA256_HEX];
    rf_sha256(text, strlen(text), hex);
    return json_is_string(digest) && strcmp(json_string_value(digest), hex) == 0;
}

static bool network_done(const rf_node_model *model, const json_t *facts)
{
    const json_t *network = json_object_get(facts, "network");
    const char *xml = rf_json_string(network, "xml");
    return xml && rf_json_true(network, "active") && rf_json_true(network, "autostart") && rf_network_same(model, xml);
}

/* Either those who have their password already, or the others. Returns how many of them are not shut out. */
static size_t add_admins(const rf_node_model *model, const json_t *facts, bool established, rf_plan *plan)
{
    size_t count = 0;
    for (size_t i = 0; i < model->admins_count; i++) {
        const struct rf_node_admin *admin = &model->admins[i];
        const json_t *known = json_object_get(json_object_get(facts, "admins"), admin->asked->name);
        if ((rf_json_true(known, "handed_over") && rf_json_true(known, "ours")) != established)
            continue;
        count += !rf_json_true(known, "shut_out");
        rf_autofree char *id = rf_format("admin/%s", admin->asked->name);
        if (rf_json_true(known, "suspended")) {
            rf_plan_add(plan, &rf_step_admin, admin, RF_PHASE_NODE, id,
                        "Keep the account %s locked: its removal is unfinished", admin->asked->name);
            continue;
        }
        rf_autofree char *keys = rf_admin_keys(admin->asked);
        const bool shut_out = rf_json_true(known, "shut_out");
        const bool current = same_digest(json_object_get(known, "keys"), keys) && !shut_out;
        struct rf_step *step = rf_plan_add(
            plan, &rf_step_admin, admin, RF_PHASE_NODE, id, "%s account %s with %zu SSH key%s%s",
            established && !current ? "Update" : "Create", admin->asked->name, admin->asked->ssh_keys_count,
            admin->asked->ssh_keys_count == 1 ? "" : "s",
            established && shut_out ? ", and restore its login and sudo; a locked one gets a new password" : "");
        step->done = current;
    }
    return count;
}

static void add_passwords(const rf_node_model *model, const json_t *facts, rf_plan *plan)
{
    for (size_t i = 0; i < model->admins_count; i++) {
        const struct rf_node_admin *admin = &model->admins[i];
        const json_t *known = json_object_get(json_object_get(facts, "admins"), admin->asked->name);
        rf_autofree char *id = rf_format("password/%s", admin->asked->name);
        struct rf_step *step = rf_plan_add(plan, &rf_step_admin_password, admin, RF_PHASE_NODE, id,
                                           "Deliver an encrypted Cockpit and sudo password to %s", admin->asked->name);
        step->done = rf_json_true(known, "handed_over");
    }
}

/* Left-overs of a former profile are what the facts know beyond this one. */
static void add_admins_old(const rf_node_model *model, const json_t *facts, rf_plan *plan)
{
    const char *name;
    json_t *known;
    rf_autofree char *names = NULL;
    json_object_foreach(json_object_get(facts, "admins"), name, known)
    {
        bool asked = false;
        for (size_t i = 0; i < model->admins_count; i++)
            asked |= strcmp(model->admins[i].asked->name, name) == 0;
        if (!asked && rf_json_true(known, "ours"))
            rf_append(&names, "%s%s", names ? ", " : "", name);
    }
    if (names)
        rf_plan_add(plan, &rf_step_admins_old, model, RF_PHASE_NODE, "admins-old",
                    "Lock the account and remove the SSH keys of %s: no longer in the profile", names);
}

static void add_isolation(const rf_node_model *model, const json_t *files, rf_plan *plan)
{
    rf_autofree char *rules = rf_isolation_text(model);
    struct rf_step *step = rf_plan_add(plan, &rf_step_isolation, model, RF_PHASE_NODE, "isolation",
                                       "Isolate the guests from each other, except for their service ports%s",
                                       rf_profile_has_public(model->profile) ? ", and forward their public ports" : "");
    step->done = same_digest(json_object_get(files, RF_ISOLATION_FILE), rules);
}

static void add_node(const rf_node_model *model, const json_t *facts, rf_plan *plan)
{
    const json_t *files = json_object_get(facts, "files"), *pool = json_object_get(facts, "pool");
    rf_autofree char *rules = rf_firewall_text(model);
    struct rf_step *step =
        rf_plan_add(plan, &rf_step_firewall, model, RF_PHASE_NODE, "firewall",
                    "Configure the firewall to allow only SSH, Cockpit%s%s",
                    rf_node_published(model) ? ", the public hostnames" : "", rf_node_vpn(model) ? ", the VPN" : "");
    step->done = same_digest(json_object_get(files, RF_FIREWALL_FILE), rules);
    rf_cluster_network_plan_add(model, facts, plan);
    if (model->guests_count == 0 && json_object_get(facts, "public")) /* the last guest's ports are still forwarded */
        add_isolation(model, files, plan);
    if (model->guests_count == 0 || rf_json_true(facts, "pool_unmounted"))
        return;
    step = rf_plan_add(plan, &rf_step_ca, model, RF_PHASE_NODE, "ca", "Create the node's certificate authority");
    step->done = rf_json_true(facts, "ca");
    const bool outdated = rf_json_string(json_object_get(facts, "network"), "xml") && !network_done(model, facts);
    step =
        rf_plan_add(plan, &rf_step_network, model, RF_PHASE_NODE, "network/" RF_NETWORK_NAME, "%s the guest network %s",
                    outdated ? "Update" : "Create", model->profile->network.guests.subnet);
    step->done = network_done(model, facts);
    add_isolation(model, files, plan);
    step = rf_plan_add(plan, &rf_step_pool, model, RF_PHASE_NODE, "pool/" RF_POOL_NAME,
                       "Create the storage pool for guest disks");
    step->done = rf_json_true(pool, "active") && rf_json_true(pool, "autostart");
}

/* "Publish crm.firma.example, cloud.firma.example by HTTPS" */
static char *proxy_title(const rf_node_model *model)
{
    char *text = NULL;
    for (size_t i = 0; i < model->guests_count; i++)
        if (model->guests[i].published)
            rf_append(&text, "%s%s", text ? ", " : "Publish ", model->guests[i].published);
    if (!text)
        return rf_strdup("Stop the reverse proxy: no guest is published");
    rf_append(&text, " over HTTPS");
    return text;
}

/* Beside the guests: neither waits for the other, and a name that can't be published is no reason to leave a guest down. */
static void add_access(const rf_node_model *model, const json_t *facts, rf_plan *plan)
{
    const json_t *proxy = json_object_get(json_object_get(facts, "files"), RF_PROXY_FILE);
    const char *vpn = rf_json_string(facts, "vpn");
    if (rf_node_published(model) || proxy) {
        rf_autofree char *title = proxy_title(model), *text = rf_proxy_text(model);
        struct rf_step *step = rf_plan_add(plan, &rf_step_proxy, model, RF_PHASE_NODE, "proxy", "%s", title);
        step->lane = RF_LANE_PROXY;
        step->independent = true;
        step->done = rf_node_published(model) && same_digest(proxy, text);
    }
    if (rf_node_vpn(model) || vpn) {
        size_t peers = model->profile->access.vpn.peers_count;
        char digest[RF_SHA256_HEX];
        rf_vpn_digest(model->profile, digest);
        struct rf_step *step =
            rf_plan_add(plan, &rf_step_vpn, model, RF_PHASE_NODE, "vpn",
                        peers ? "Configure the VPN for %zu peer%s" : "Remove the VPN: %zu peers%s", peers,
                        peers == 1 ? ""
                        : peers    ? "s"
                                   : "");
        step->lane = RF_LANE_VPN;
        step->independent = true;
        step->done = peers && vpn && strcmp(vpn, digest) == 0;
    }
}

static void add_bridge(const struct rf_node_bridge *bridge, size_t index, const json_t *facts, rf_plan *plan)
{
    const json_t *known = json_object_get(facts, "bridges");
    const char *digest = rf_json_string(known, bridge->asked->uplink ? "uplink" : bridge->asked->name);
    rf_autofree char *id = rf_format("bridge/%s", bridge->asked->name);
    char wanted[RF_SHA256_HEX];
    rf_bridge_digest(bridge->asked, bridge->node->profile, wanted);
    struct rf_step *step =
        bridge->asked->uplink
            ? rf_plan_add(plan, &rf_step_bridge, bridge, RF_PHASE_NODE, id,
                          "Verify that the installer created bridge %s on the uplink", bridge->asked->name)
            : rf_plan_add(plan, &rf_step_bridge, bridge, RF_PHASE_NODE, id, "Create bridge %s on NIC %s",
                          bridge->asked->name, bridge->asked->mac);
    if (rf_uplink_differs(bridge->node->profile, json_object_get(facts, "uplink")))
        rf_step_after(step, "uplink", true);
    step->lane = RF_LANE_BRIDGES + (unsigned)index;
    step->independent = true;
    step->done = digest && strcmp(digest, wanted) == 0;
}

/* The installation writes both; only what the profile has changed since is a step. */
static void add_host(const rf_node_model *model, const json_t *facts, rf_plan *plan)
{
    const json_t *host = json_object_get(facts, "host");
    if (rf_hostname_differs(model->profile, host)) {
        struct rf_step *step = rf_plan_add(plan, &rf_step_hostname, model, RF_PHASE_NODE, "hostname",
                                           "Change the node's hostname to %s", model->profile->node.hostname);
        step->lane = RF_LANE_HOSTNAME;
        step->independent = true;
    }
    if (rf_timezone_differs(model->profile, host)) {
        struct rf_step *step = rf_plan_add(plan, &rf_step_timezone, model, RF_PHASE_NODE, "timezone",
                                           "Change the node's time zone to %s", model->profile->node.timezone);
        step->lane = RF_LANE_TIMEZONE;
        step->independent = true;
    }
}

/* The installation writes it; only what was replaced since is a step. */
static void add_uplink(const rf_node_model *model, const json_t *facts, rf_plan *plan)
{
    const char *mac = model->profile->network.uplink.match_mac;
    if (!rf_uplink_differs(model->profile, json_object_get(facts, "uplink")))
        return;
    rf_autofree char *settings = rf_uplink_new_settings(model->profile, json_object_get(facts, "uplink"));
    rf_autofree char *title = settings ? rf_format("Reconfigure the uplink: %s", settings)
                                       : rf_format("Use %s%s as the uplink", mac ? "NIC " : "any NIC", mac ? mac : "");
    const struct rf_step_ops *ops = rf_json_true(facts, "unattended") ? &rf_step_uplink_unattended : &rf_step_uplink;
    struct rf_step *step = rf_plan_add(plan, ops, model, RF_PHASE_NODE, "uplink", "%s", title);
    step->lane = RF_LANE_UPLINK;
    step->independent = true;
}

static void add_after_uplink(const rf_node_model *model, const struct rf_step_ops *ops, const char *whom, rf_plan *plan)
{
    rf_autofree char *id = rf_format("%s/links", ops->name);
    struct rf_step *step =
        rf_plan_add(plan, ops, model, RF_PHASE_NODE, id, "Remove the rules of former storage links for %s", whom);
    step->lane = RF_LANE_UPLINK;
    step->independent = true;
}

/* A former link's rules stay until the uplink's change can no longer be rolled back. */
static void add_link_rules(const rf_node_model *model, const json_t *facts, rf_plan *plan)
{
    const json_t *uplink = json_object_get(facts, "uplink");
    if (!rf_links_configured(uplink) || !rf_uplink_differs(model->profile, uplink))
        return;
    add_after_uplink(model, &rf_step_firewall, "the node", plan);
    if (model->guests_count && !rf_json_true(facts, "pool_unmounted"))
        add_after_uplink(model, &rf_step_isolation, "the guests", plan);
}

/* Before everything that downloads. The facts hold no digest of the settings, because those may include a password. */
static void add_http_proxy(const rf_node_model *model, const json_t *facts, rf_plan *plan)
{
    rf_autofree char *proxy = rf_http_proxy_describe(model->profile);
    const char *current = rf_json_string(facts, "http_proxy");
    if (proxy)
        rf_plan_add(plan, &rf_step_http_proxy, model, RF_PHASE_NODE, "http-proxy", "Use the HTTP proxy %s", proxy)
            ->done = current && strcmp(current, proxy) == 0;
    else if (current)
        rf_plan_add(plan, &rf_step_http_proxy, model, RF_PHASE_NODE, "http-proxy", "Stop using the HTTP proxy");
}

/* Never anything to be done, so no plan shows it; but each run looks. */
static void add_lan_addresses(const rf_node_model *model, rf_plan *plan)
{
    bool any = false;
    for (size_t i = 0; i < model->guests_count && !any; i++) {
        rf_autofree char *fixed = rf_guest_lan_address(&model->guests[i]);
        any = fixed != NULL;
    }
    if (!any)
        return;
    struct rf_step *step = rf_plan_add(plan, &rf_step_lan_addresses, model, RF_PHASE_NODE, "lan-addresses",
                                       "Check that no guest has one of the node's IP addresses");
    step->lane = RF_LANE_LAN_ADDRESSES;
    step->independent = true;
    step->done = true;
}

/* Beside the rest: a guest waits for its own bridge, and no other one does. */
static void add_bridges(const rf_node_model *model, const json_t *facts, rf_plan *plan)
{
    const char *name;
    json_t *digest;
    bool old = false;
    for (size_t i = 0; i < model->bridges_count; i++)
        add_bridge(&model->bridges[i], i, facts, plan);
    json_object_foreach(json_object_get(facts, "bridges"), name, digest)
    {
        bool wanted = strcmp(name, "uplink") == 0;
        for (size_t i = 0; i < model->bridges_count && !wanted; i++)
            wanted = !model->bridges[i].asked->uplink && strcmp(model->bridges[i].asked->name, name) == 0;
        old |= !wanted;
    }
    if (!old)
        return;
    struct rf_step *step = rf_plan_add(plan, &rf_step_bridges_old, model, RF_PHASE_NODE, "bridges-old",
                                       "Remove bridges that are no longer in the profile");
    step->lane = RF_LANE_BRIDGES_OLD;
    step->independent = true;
}

/* Each guest begins when the one before it is up, or given up. Emulated processors leave a guest for each tick of its clock, which costs more
 * than a tick lasts as soon as several boot at once: none of them gets on then. */
static void start_in_turn(rf_plan *plan)
{
    const char *before = NULL;
    for (size_t i = 0; i < plan->count; i++) {
        struct rf_step *step = &plan->steps[i];
        if ((step->ops == &rf_step_start || step->ops == &rf_step_start_early) && before)
            rf_step_after(step, before, true);
        if (step->ops == &rf_step_health && !rf_has_peers(step->arg)) /* its health may need the next guest */
            before = step->id;
    }
}

/* A step can wait only for an earlier one, so the guests that this one waits for come first. */
static void add_guest(const rf_node_model *model, const char *name, const json_t *facts, bool *added, rf_plan *plan)
{
    const struct rf_node_guest *guest = name ? rf_node_guest_named(model, name) : NULL;
    if (!guest || added[guest - model->guests])
        return;
    added[guest - model->guests] = true;
    add_guest(model, guest->asked->directory, facts, added, plan);
    add_guest(model, guest->asked->joins, facts, added, plan);
    add_guest(model, guest->asked->start_after, facts, added, plan);
    rf_guest_plan_add(guest, facts, plan);
}

void rf_node_plan_add(const rf_node_model *model, const json_t *facts, rf_plan *plan)
{
    rf_autofree char *sshd = rf_sshd_config();
    struct rf_step *step =
        rf_plan_add(plan, &rf_step_sshd, model, RF_PHASE_NODE, "sshd", "Restrict SSH logins to the admins' keys");
    step->done = same_digest(json_object_get(json_object_get(facts, "files"), RF_SSHD_CONFIG), sshd);
    /* Removed admins are locked before other steps can fail, unless nobody else could log in yet. */
    const bool someone_stays = add_admins(model, facts, true, plan) > 0;
    if (someone_stays)
        add_admins_old(model, facts, plan);
    add_admins(model, facts, false, plan);
    rf_restrictions_plan_add(model, facts, plan);
    add_passwords(model, facts, plan);
    if (!someone_stays)
        add_admins_old(model, facts, plan);
    add_http_proxy(model, facts, plan);
    if (rf_json_true(facts, "locked")) { /* people get in, with what `sudo richtfest unlock` takes */
        add_host(model, facts, plan);
        add_uplink(model, facts, plan);
        rf_upkeep_plan_add(model, facts, plan);
        rf_locked_plan_add(model, plan);
        return;
    }
    rf_cluster_plan_add(model, plan);
    if (!rf_cluster_ready(model)) { /* the CA, the VPN and the guests come with the cluster's bundle */
        add_host(model, facts, plan);
        add_uplink(model, facts, plan);
        rf_upkeep_plan_add(model, facts, plan);
        return;
    }
    add_node(model, facts, plan);
    rf_profile_users_plan_add(model, plan);
    add_access(model, facts, plan);
    add_host(model, facts, plan);
    add_uplink(model, facts, plan);
    add_link_rules(model, facts, plan);
    rf_upkeep_plan_add(model, facts, plan);
    add_bridges(model, facts, plan);
    add_lan_addresses(model, plan);
    if (rf_json_true(facts, "pool_unmounted")) {
        rf_pool_unmounted_plan_add(model, plan);
        return;
    }
    rf_public_plan_add(model, facts, plan);
    rf_autofree bool *added = rf_alloc((model->guests_count + 1) * sizeof(*added));
    for (size_t i = 0; i < model->guests_count; i++)
        add_guest(model, model->guests[i].asked->name, facts, added, plan);
    rf_replication_plan_add(model, plan);
    if (rf_json_true(facts, "emulated"))
        start_in_turn(plan);
    rf_retired_plan_add(model, facts, plan);
    rf_ha_plan_add(model, facts, plan);
}

char *rf_node_left_off(const rf_node_model *model, const json_t *facts)
{
    char *text = NULL;
    for (size_t i = 0; i < model->guests_count; i++) {
        const char *name = model->guests[i].asked->name;
        if (rf_guest_left_off(&model->guests[i], facts))
            rf_append(&text, "%s%s was shut down and stays off; start it with 'sudo richtfest guest start %s'",
                      text ? "\n" : "", name, name);
        else if (rf_guest_skipped(&model->guests[i], facts))
            rf_append(&text, "%s%s was unhealthy at its last check, and this run does not wait for it",
                      text ? "\n" : "", name);
    }
    return text;
}

int rf_node_plan(const rf_profile *profile, const json_t *facts, const char *recipes_dir, rf_plan *plan,
                 struct rf_node_model **ret_model, rf_problems *problems, rf_error **err)
{
    const struct rf_node_options options = {.recipes_dir = recipes_dir, .patience = PATIENCE};
    size_t before = problems->count;
    rf_handover_check(profile, problems);
    rf_autonodemodel rf_node_model *model = rf_node_model_new(profile, facts, &options, problems);
    if (model)
        rf_ha_check(model, facts, problems);
    if (!model || problems->count > before) {
        rf_autofree char *text = rf_problems_text(problems);
        const size_t length = strlen(text);
        return rf_fail(err, RF_BAD_PROFILE, "the profile conflicts with this node's state or recipes:\n%.*s",
                       (int)(length ? length - 1 : 0), text);
    }
    rf_node_plan_add(model, facts, plan);
    *ret_model = RF_STEAL(model);
    return 0;
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/status/cluster_status.h"

#include "base/core/memory.h"
#include "base/core/private.h"
#include "postinstall/cluster/activate.h"
#include "postinstall/cluster/bundle.h"
#include "postinstall/cluster/leader.h"
#include "postinstall/cluster/state.h"
#include "postinstall/ha/corosync.h"
#include "postinstall/ha/protection.h"
#include "postinstall/ha/stack.h"

#include <string.h>

enum { STATUS_SECONDS = 900, COCKPIT_PORT = 9090 }; /* login probes of slow guests take minutes */

static const char *text_of(const json_t *object, const char *key)
{
    return rf_json_string(object, key) ? rf_json_string(object, key) : "-";
}

/* Messages may quote a tool's output, which need not be UTF-8. */
static json_t *error_json(const rf_error *error)
{
    rf_autofree char *text = rf_error_text(error);
    for (char *c = text; c && *c; c++)
        if (*c & 0x80)
            *c = '?';
    return text ? json_string(text) : NULL;
}

static void add_peers(json_t *membership, const rf_cluster *cluster)
{
    rf_autojson json_t *answers = rf_cluster_answers_load(cluster->root);
    json_t *peers = json_array();
    bool all_asked = true;
    for (size_t i = 0; i < cluster->members_count; i++) {
        const char *id = cluster->members[i].id;
        const bool asked = json_object_get(answers, id);
        if (&cluster->members[i] == cluster->self)
            continue;
        all_asked &= asked;
        json_array_append_new(peers, json_pack("{s:s,s:o*}", "node", id, "reachable",
                                               asked ? json_boolean(rf_rpc_result(answers, id)) : NULL));
    }
    json_object_set_new(membership, "peers", peers);
    if (all_asked)
        json_object_set_new(membership, "majority",
                            json_boolean(rf_cluster_majority(cluster, answers, NULL, NULL) == 0));
}

static void add_witness(json_t *membership, const rf_cluster *cluster, rf_runner *runner)
{
    if (!rf_corosync_uses_witness(cluster) || !rf_stack_started())
        return;
    const struct rf_quorum quorum = rf_quorum_query(runner);
    if (quorum.present)
        json_object_set_new(membership, "witness",
                            json_pack("{s:s,s:b}", "endpoint", cluster->witness->endpoint, "votes", quorum.witness));
}

static const char *member_with_backups(const rf_cluster *cluster)
{
    for (size_t i = 0; i < cluster->members_count; i++) {
        const struct rf_cluster_member *member = &cluster->members[i];
        if (member != cluster->self &&
            rf_json_string(rf_bundle_entry(cluster->shared, "members", member->id), "repository"))
            return member->id;
    }
    return NULL;
}

static void add_profile_problems(json_t *membership, const rf_cluster *cluster, const rf_profile *profile)
{
    json_t *problems = json_array();
    rf_autofree char *refused = rf_bundle_profile_refused(cluster->root, profile->text);
    const char *other = member_with_backups(cluster);
    if (refused)
        json_array_append_new(
            problems, json_pack("{s:s,s:s++,s:b}", "key", "cluster-profile", "message",
                                "this node keeps its previous profile, because it cannot use the cluster's (", refused,
                                "); upgrade this node, or change the profile on another member", "fails", false));
    if (other && !profile->backup.repository)
        json_array_append_new(
            problems,
            json_pack(
                "{s:s,s:s+,s:b}", "key", "cluster-backup", "message", other,
                " makes backups, but this node has no `backup` section, so guests that run here are not backed up",
                "fails", false));
    json_object_set_new(membership, "profile_problems", problems);
}

json_t *rf_membership_json(const rf_profile *profile, rf_runner *runner)
{
    static const char *const states[] = {"founding", "joining", "member", "removed"};
    rf_autoproblems rf_problems ignored = {0};
    rf_autoerror rf_error *problem = NULL;
    rf_autojson json_t *facts = json_object();
    rf_cluster_facts(facts, "");
    rf_autocluster rf_cluster *cluster = rf_private_locked("") ? NULL : rf_cluster_new(profile, facts, "", &ignored);
    if (!cluster)
        return NULL;
    rf_cluster_problem(cluster, &problem);
    json_t *membership =
        json_pack("{s:s,s:s,s:s?,s:o,s:b,s:o*}", "id", cluster->id, "state", states[cluster->state], "leader",
                  rf_json_string(cluster->shared, "leader"), "bundle", rf_bundle_version(cluster->shared), "healthy",
                  !problem, "problem", error_json(problem));
    if (cluster->state == RF_CLUSTER_MEMBER) {
        add_peers(membership, cluster);
        add_profile_problems(membership, cluster, profile);
        add_witness(membership, cluster, runner);
    }
    return membership;
}

char *rf_membership_text(const json_t *membership)
{
    if (!json_is_object(membership))
        return rf_strdup("");
    char *text = rf_format("Cluster %s: %s", text_of(membership, "id"), text_of(membership, "state"));
    if (rf_json_string(membership, "leader"))
        rf_append(&text, ", leader %s; `richtfest status --cluster` shows all nodes", text_of(membership, "leader"));
    if (rf_json_string(membership, "problem"))
        rf_append(&text, "\n  %s", text_of(membership, "problem"));
    rf_append(&text, "\n");
    return text;
}

static const char *node_state(const struct rf_cluster_member *member, const json_t *status)
{
    if (status)
        return "online";
    return !member ? "not joined" : member->client_key ? "unreachable" : "being replaced";
}

static json_t *node_json(const rf_cluster *cluster, const struct rf_cluster_node *listed, const json_t *answers)
{
    const struct rf_cluster_member *member = rf_cluster_member(cluster, listed->id);
    const json_t *status = rf_rpc_result(answers, listed->id);
    const bool ipv6 = strchr(listed->endpoint, ':');
    return json_pack(
        "{s:s,s:s,s:s,s:b,s:b,s:b,s:b,s:o,s:s*,s:O*}", "id", listed->id, "endpoint", listed->endpoint, "state",
        node_state(member, status), "member", member != NULL, "leader", member == cluster->leader, "drained",
        rf_json_true(rf_cluster_setting(cluster, "drained"), listed->id), "healthy", rf_json_true(status, "healthy"),
        "cockpit", json_sprintf("https://%s%s%s:%d/", ipv6 ? "[" : "", listed->endpoint, ipv6 ? "]" : "", COCKPIT_PORT),
        "error", rf_json_string(json_object_get(answers, listed->id), "error"), "status", status);
}

static const json_t *reported_by(const json_t *answers, const char *node, const char *name)
{
    const json_t *guests = json_object_get(json_object_get(rf_rpc_result(answers, node), "guests"), "guests");
    for (size_t i = 0; i < json_array_size(guests); i++)
        if (strcmp(text_of(json_array_get(guests, i), "name"), name) == 0)
            return json_array_get(guests, i);
    return NULL;
}

/* After a failover the guest runs on its new host before the bundle says so. */
static const char *actual_host(const json_t *answers, const char *name, const char *recorded)
{
    const char *id;
    json_t *answer;
    if (strcmp(text_of(reported_by(answers, recorded, name), "state"), "running") == 0)
        return recorded;
    json_object_foreach((json_t *)answers, id, answer)
    {
        if (strcmp(text_of(reported_by(answers, id, name), "state"), "running") == 0)
            return id;
    }
    return recorded;
}

/* The host's verdict, or this node's if the host did not answer. */
static json_t *protection_of(const json_t *answers, const json_t *report, const char *self, const char *name)
{
    const json_t *elsewhere = json_object_get(json_object_get(rf_rpc_result(answers, self), "guests"), "elsewhere");
    for (size_t i = 0; !report && i < json_array_size(elsewhere); i++)
        if (strcmp(text_of(json_array_get(elsewhere, i), "name"), name) == 0)
            report = json_array_get(elsewhere, i);
    return json_object_get(report, "ha");
}

static json_t *guest_json(const rf_profile *profile, const rf_cluster *cluster, const struct rf_guest *guest,
                          const json_t *answers)
{
    const json_t *entry = rf_cluster_guest(cluster, guest->name);
    const char *host = actual_host(answers, guest->name, rf_cluster_host(cluster, profile, guest, false));
    const json_t *report = reported_by(answers, host, guest->name);
    const char *state = rf_guest_entry_of(entry).lost      ? "lost"
                        : report                           ? text_of(report, "state")
                        : rf_cluster_member(cluster, host) ? "unknown"
                                                           : "not defined";
    return json_pack(
        "{s:s,s:s,s:s,s:s,s:s?,s:b,s:O*,s:O*,s:O*,s:O*}", "name", guest->name, "recipe", guest->recipe, "node", host,
        "state", state, "address", rf_json_string(entry, "address"), "healthy", rf_json_true(report, "healthy"), "ha",
        protection_of(answers, report, cluster->self->id, guest->name), "move", rf_guest_entry_of(entry).move,
        "waiting", json_object_get(report, "waiting"), "stopped", json_object_get(report, "stopped"));
}

/* "node n2, guest crm"; NULL if all is well. A node that has yet to join is no fault. */
static char *unhealthy(const json_t *status)
{
    char *text = NULL;
    size_t index;
    json_t *entry;
    json_array_foreach(json_object_get(status, "nodes"), index, entry)
    {
        if (rf_json_true(entry, "member") && !rf_json_true(entry, "healthy"))
            rf_append(&text, "%snode %s", text ? ", " : "", text_of(entry, "id"));
    }
    json_array_foreach(json_object_get(status, "guests"), index, entry)
    {
        if (!rf_json_true(entry, "healthy") && !rf_json_true(entry, "stopped"))
            rf_append(&text, "%sguest %s", text ? ", " : "", text_of(entry, "name"));
    }
    return text;
}

json_t *rf_cluster_status_json(const rf_profile *profile, const rf_cluster *cluster, const json_t *own,
                               const json_t *answers)
{
    rf_autojson json_t *all = json_deep_copy(answers);
    json_object_set_new(all, cluster->self->id, json_pack("{s:O}", "result", own));
    json_t *nodes = json_array(), *guests = json_array();
    for (size_t i = 0; i < profile->cluster.nodes_count; i++)
        json_array_append_new(nodes, node_json(cluster, &profile->cluster.nodes[i], all));
    for (size_t i = 0; i < profile->guests_count; i++)
        json_array_append_new(guests, guest_json(profile, cluster, &profile->guests[i], all));
    json_t *status = json_pack("{s:s,s:s,s:s,s:b,s:o,s:o}", "id", cluster->id, "node", cluster->self->id, "leader",
                               cluster->leader->id, "majority", rf_cluster_majority(cluster, answers, NULL, NULL) == 0,
                               "nodes", nodes, "guests", guests);
    rf_autofree char *faults = unhealthy(status);
    json_object_set_new(status, "healthy", json_boolean(!faults));
    return status;
}

json_t *rf_cluster_status(const rf_profile *profile, const rf_cluster *cluster, rf_runner *runner, const json_t *own)
{
    rf_autojson json_t *args = json_pack("{s:b}", "recorded", rf_json_true(own, "recorded"));
    const struct rf_rpc_call call = {.verb = "status", .args = args, .seconds = STATUS_SECONDS};
    rf_autojson json_t *answers = rf_rpc_all(cluster, runner, &call);
    return rf_cluster_status_json(profile, cluster, own, answers);
}

static void append_node(char **text, const json_t *node)
{
    const json_t *status = json_object_get(node, "status");
    const char *health = !status ? "-" : rf_json_true(node, "healthy") ? "healthy" : "unhealthy";
    rf_append(text, "%-20s %-14s %-10s %-8s %s%s%s\n", text_of(node, "id"), text_of(node, "state"), health,
              text_of(json_object_get(status, "node"), "version"), text_of(node, "cockpit"),
              rf_json_true(node, "leader") ? "  leader" : "", rf_json_true(node, "drained") ? "  drained" : "");
    if (rf_json_string(node, "error"))
        rf_append(text, "  %s\n", text_of(node, "error"));
    if (rf_json_is(node, "state", "unreachable"))
        rf_append(text, "  if it is dead, run `richtfest guest recover --from %s`\n", text_of(node, "id"));
    if (rf_json_string(status, "unhealthy"))
        rf_append(text, "  unhealthy: %s; run `richtfest status` there\n", text_of(status, "unhealthy"));
}

static void append_guest(char **text, const json_t *guest)
{
    const json_t *move = json_object_get(guest, "move"), *waiting = json_object_get(guest, "waiting");
    rf_append(text, "%-12s %-20s %-12s %-15s %s\n", text_of(guest, "name"), text_of(guest, "node"),
              text_of(guest, "state"), text_of(guest, "address"),
              rf_json_true(guest, "stopped")   ? "stopped"
              : rf_json_true(guest, "healthy") ? "healthy"
                                               : "unhealthy");
    rf_protection_append(text, guest);
    if (move)
        rf_append(text, "  moving from %s to %s\n", text_of(move, "from"), text_of(move, "to"));
    for (size_t i = 0; i < json_array_size(waiting); i++)
        rf_append(text, "  %s\n", json_string_value(json_array_get(waiting, i)));
}

char *rf_cluster_status_text(const json_t *status)
{
    const json_t *nodes = json_object_get(status, "nodes"), *guests = json_object_get(status, "guests");
    char *text = rf_format("Cluster %s, seen from %s\n", text_of(status, "id"), text_of(status, "node"));
    if (!rf_json_true(status, "majority"))
        rf_append(&text, "No majority: running guests continue, but the configuration cannot change.\n");
    rf_append(&text, "\n%-20s %-14s %-10s %-8s %s\n", "NODE", "STATE", "HEALTH", "VERSION", "COCKPIT");
    for (size_t i = 0; i < json_array_size(nodes); i++)
        append_node(&text, json_array_get(nodes, i));
    if (json_array_size(guests))
        rf_append(&text, "\n%-12s %-20s %-12s %-15s %s\n", "GUEST", "NODE", "STATE", "ADDRESS", "HEALTH");
    for (size_t i = 0; i < json_array_size(guests); i++)
        append_guest(&text, json_array_get(guests, i));
    rf_autofree char *faults = unhealthy(status);
    rf_append(&text, "\n%s%s.\n", faults ? "NOT healthy: " : "All healthy", faults ? faults : "");
    return text;
}

int rf_verb_status(const struct rf_rpc_request *request, json_t **ret_result, rf_error **err)
{
    rf_autoresult struct rf_result result = {0};
    const char *recorded = rf_json_true(request->args, "recorded") ? "--recorded" : NULL;
    const struct rf_command command = {.argv = RF_ARGV("richtfest", "status", "--json", recorded),
                                       .seconds = STATUS_SECONDS};
    if (rf_run_status(request->runner, &command, &result, err) < 0)
        return -1;
    *ret_result = json_loads(result.out, 0, NULL);
    if (!*ret_result)
        return rf_fail(err, RF_FAILED, "`richtfest status` failed: %.*s", (int)strcspn(result.err, "\n"), result.err);
    return 0;
}

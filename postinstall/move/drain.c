/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/move/drain.h"

#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/cluster/update.h"
#include "postinstall/model/replica.h"

#include <string.h>

enum { LEAD_SECONDS = 300 };

int rf_drain_mark(const rf_cluster *cluster, rf_runner *runner, const char *node, bool drained, rf_error **err)
{
    if (!rf_cluster_member(cluster, node))
        return rf_fail(err, RF_BAD_MACHINE, "'%s' is not a member of the cluster; see 'richtfest status --cluster'",
                       node);
    rf_autojson json_t *patch =
        json_pack("{s:{s:{s:o}}}", "settings", "drained", node, drained ? json_true() : json_null());
    return rf_cluster_update(cluster, runner, &(struct rf_cluster_update){.patch = patch}, err);
}

static json_t *find_targets(const rf_cluster *cluster, rf_runner *runner, const char *node, rf_error **err)
{
    const struct rf_rpc_call call = {.verb = "move-room"};
    rf_autojson json_t *answers = rf_rpc_all(cluster, runner, &call), *room = json_object(), *own = NULL;
    rf_rpc(cluster, runner, cluster->self, &call, &own, NULL);
    for (size_t i = 0; i < cluster->members_count; i++) {
        const struct rf_cluster_member *member = &cluster->members[i];
        const json_t *answer = member == cluster->self ? own : rf_rpc_result(answers, member->id);
        if (answer)
            json_object_set(room, member->id, json_object_get(answer, "memory"));
    }
    rf_autojson json_t *targets = rf_drain_targets(cluster, node, room);
    if (json_array_size(targets))
        return RF_STEAL(targets);
    rf_fail(err, RF_BAD_MACHINE, "no member can take over from %s: all others are unreachable or drained", node);
    return NULL;
}

static int evacuate(const rf_cluster *cluster, struct rf_step_env *env, const struct rf_drain *drain, const char *name,
                    rf_error **err)
{
    rf_autojson json_t *targets = find_targets(cluster, env->runner, drain->node, err);
    rf_autofree char *reasons = NULL;
    struct rf_move_request request = drain->options;
    request.guest = name;
    if (!targets)
        return -1;
    for (size_t i = 0; i < json_array_size(targets); i++) {
        rf_autoerror rf_error *error = NULL;
        request.target = json_string_value(json_array_get(targets, i));
        if (drain->move(env, &request, &error) == 0)
            return 0;
        rf_autofree char *why = rf_error_text(error);
        if (!reasons || !strstr(reasons, why))
            rf_append(&reasons, "%s%s", reasons ? "\n  " : "", why);
        if (rf_error_code(error) != RF_BAD_MACHINE)
            break;
    }
    return rf_fail(err, RF_FAILED, "%s", reasons);
}

/* The front role follows the leader, or under Pacemaker avoids drained nodes. */
static int hand_over_lead(const rf_cluster *cluster, struct rf_step_env *env, const char *node, rf_error **err)
{
    rf_autocluster rf_cluster *fresh = rf_cluster_load(cluster->root, err);
    if (!fresh)
        return -1;
    if (strcmp(fresh->leader->id, node) != 0)
        return 0;
    rf_autojson json_t *targets = find_targets(fresh, env->runner, node, err);
    const struct rf_cluster_member *next = rf_cluster_member(fresh, json_string_value(json_array_get(targets, 0)));
    const struct rf_rpc_call call = {.verb = "drain-lead", .seconds = LEAD_SECONDS};
    if (!next || rf_rpc(fresh, env->runner, next, &call, NULL, err) < 0)
        return rf_wrap(err, "%s is still the leader", node);
    rf_emit_message(env->events, RF_PROGRESS, "%s is the leader now and takes over HTTPS and the VPN", next->id);
    return 0;
}

/* Pacemaker promotes the other replica when the node leaves. */
static bool kept_off(const rf_cluster *cluster, const char *name)
{
    struct rf_replica replica;
    return rf_replica_in_use(cluster, name, &replica) && replica.stopped;
}

static void collect(char **failures, const rf_error *error)
{
    rf_autofree char *why = rf_error_text(error);
    rf_append(failures, "\n  %s", why);
}

int rf_drain_run(const rf_cluster *cluster, struct rf_step_env *env, const struct rf_drain *drain, rf_error **err)
{
    rf_autofree char *failures = NULL;
    rf_autoerror rf_error *lead_error = NULL;
    rf_autojson json_t *targets = find_targets(cluster, env->runner, drain->node, err);
    if (!targets || rf_drain_mark(cluster, env->runner, drain->node, true, err) < 0)
        return -1;
    rf_autocluster rf_cluster *fresh = rf_cluster_load(cluster->root, err);
    const char *name;
    json_t *entry;
    if (!fresh)
        return -1;
    json_object_foreach(json_object_get(fresh->shared, "guests"), name, entry)
    {
        rf_autoerror rf_error *error = NULL;
        const char *host = rf_guest_entry_of(entry).host;
        if (host && strcmp(host, drain->node) == 0 && !kept_off(fresh, name) && !drain->cancelled() &&
            evacuate(fresh, env, drain, name, &error) < 0)
            collect(&failures, error);
    }
    if (drain->cancelled())
        rf_append(&failures, "\n  cancelled");
    else if (hand_over_lead(fresh, env, drain->node, &lead_error) < 0)
        collect(&failures, lead_error);
    if (failures)
        return rf_fail(err, RF_FAILED, "%s takes no more guests, but is not empty:%s", drain->node, failures);
    return 0;
}

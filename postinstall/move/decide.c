/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/move/decide.h"

#include "base/core/json.h"

#include <string.h>

static int check_replicas(const json_t *ha, const struct rf_move_request *request, rf_error **err)
{
    const char *state = rf_json_string(ha, "state");
    const char *first = json_string_value(json_array_get(json_object_get(ha, "nodes"), 0));
    const char *second = json_string_value(json_array_get(json_object_get(ha, "nodes"), 1));
    if (state && strcmp(state, "active") == 0 && json_object_get(ha, "pool"))
        return 0;
    if (!state || !first || !second || strcmp(state, "active") != 0)
        return rf_fail(err, RF_BAD_MACHINE, "high availability is being turned on or off for %s; try again afterwards",
                       request->guest);
    if (strcmp(first, request->target) != 0 && strcmp(second, request->target) != 0)
        return rf_fail(err, RF_BAD_MACHINE, "%s can only move between its replicas on %s and %s", request->guest, first,
                       second);
    return 0;
}

int rf_move_check_request(const rf_cluster *cluster, const struct rf_move_request *request, rf_error **err)
{
    const char *name = request->guest, *target = request->target;
    const char *pending = rf_cluster_entry(cluster, name).moving_to;
    if (!rf_cluster_member(cluster, rf_cluster_placement(cluster, name)))
        return rf_fail(err, RF_BAD_MACHINE, "no member hosts a guest '%s'; see 'richtfest status --cluster'", name);
    if (!rf_cluster_member(cluster, target))
        return rf_fail(err, RF_BAD_MACHINE, "'%s' is not a member of the cluster; see 'richtfest status --cluster'",
                       target);
    if (pending)
        return rf_fail(err, RF_BAD_MACHINE,
                       "%s is being moved to %s; if that move was interrupted, run 'richtfest cluster sync' on %s",
                       name, pending, rf_cluster_placement(cluster, name));
    if (rf_node_drained(cluster, target))
        return rf_fail(err, RF_BAD_MACHINE, "%s is drained; run 'richtfest cluster drain %s --undo' first", target,
                       target);
    const json_t *ha = rf_cluster_entry(cluster, name).ha;
    return ha ? check_replicas(ha, request, err) : 0;
}

int rf_move_choose(const struct rf_move_request *request, const struct rf_move_subject *subject, rf_error **err)
{
    const char *name = request->guest;
    const bool live = subject->active && !request->offline;
    if (subject->old_target && (subject->data_disks || subject->tpm))
        return rf_fail(err, RF_BAD_MACHINE,
                       "%s runs an older Richtfest, which cannot take a guest with %s; upgrade it first",
                       request->target, subject->tpm ? "a TPM" : "data disks");
    if (subject->iso && subject->settled)
        return rf_fail(err, RF_BAD_MACHINE, "%s has an ISO inserted; run 'richtfest guest cdrom %s --eject' first",
                       name, name);
    if (!subject->settled)
        return rf_fail(err, RF_BAD_MACHINE, "%s is still being provisioned; wait until the current run has finished",
                       name);
    if (subject->active && !subject->running)
        return rf_fail(err, RF_BAD_MACHINE, "%s is paused; resume it or shut it down first", name);
    if (subject->pooled && subject->replicated)
        return live ? RF_MOVE_POOLED_HA : RF_MOVE_POOLED_HA_OFFLINE;
    if (subject->pooled)
        return live ? RF_MOVE_POOLED : RF_MOVE_POOLED_OFFLINE;
    if (subject->replicated)
        return live ? RF_MOVE_REPLICATED : RF_MOVE_REPLICATED_OFFLINE;
    if (live && subject->snapshots && !request->drop_snapshots)
        return rf_fail(err, RF_BAD_MACHINE,
                       "a live move would discard the snapshots of %s (%s); keep them with --offline, or confirm with "
                       "--drop-snapshots",
                       name, subject->snapshots);
    if (subject->standby && !subject->old_target && !live && (!subject->snapshots || request->drop_snapshots))
        return RF_MOVE_INCREMENT;
    return live ? RF_MOVE_LIVE : RF_MOVE_OFFLINE;
}

enum rf_move_action rf_move_source_action(const struct rf_move_source_state *state)
{
    if (!state->placed || state->revoked)
        return RF_MOVE_CLEAN;
    if (state->peer == RF_PEER_ARRIVED)
        return RF_MOVE_COMPLETE;
    /* A paused copy is stale if the source has run since, so only libvirt's own word makes it the better one. */
    if (state->phase == RF_MOVE_BEGUN)
        return state->migrated && state->peer == RF_PEER_PAUSED ? RF_MOVE_COMPLETE : RF_MOVE_UNDO;
    if (state->peer == RF_PEER_UNKNOWN)
        return RF_MOVE_WAIT;
    return state->phase == RF_MOVE_RELEASED && state->peer != RF_PEER_NOTHING ? RF_MOVE_COMPLETE : RF_MOVE_UNDO;
}

enum rf_move_action rf_move_target_action(const struct rf_move_target_state *state)
{
    if (state->arrived && state->shared)
        return state->intended ? RF_MOVE_WAIT : RF_MOVE_CLEAN;
    if (state->arrived)
        return state->at_source ? RF_MOVE_COMPLETE : RF_MOVE_CLEAN;
    if (state->here)
        return RF_MOVE_CLEAN;
    return state->intended ? RF_MOVE_WAIT : RF_MOVE_UNDO;
}

bool rf_node_drained(const rf_cluster *cluster, const char *node)
{
    return rf_json_true(rf_cluster_setting(cluster, "drained"), node);
}

json_t *rf_drain_targets(const rf_cluster *cluster, const char *node, const json_t *room)
{
    json_t *targets = json_array();
    for (size_t i = 0; i < cluster->members_count; i++) {
        const struct rf_cluster_member *member = &cluster->members[i];
        const json_int_t bytes = rf_json_integer(room, member->id, -1);
        if (bytes < 0 || member == rf_cluster_member(cluster, node) || rf_node_drained(cluster, member->id))
            continue;
        size_t place = 0;
        while (place < json_array_size(targets) &&
               rf_json_integer(room, json_string_value(json_array_get(targets, place)), 0) >= bytes)
            place++;
        json_array_insert_new(targets, place, json_string(member->id));
    }
    return targets;
}

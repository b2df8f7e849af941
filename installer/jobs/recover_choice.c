/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/jobs/recover_choice.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/libvirt/definition.h"
#include "postinstall/libvirt/lifecycle.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/operation_record.h"
#include "postinstall/model/pool_room.h"
#include "postinstall/operations/adopt.h"
#include "postinstall/operations/failover.h"
#include "postinstall/recovery/rule.h"
#include "postinstall/restore/missed.h"
#include "postinstall/storage/pool.h"

struct planning {
    const struct rf_recovery *recovery;
    const struct rf_node_guest *guest;
    json_t *found;
    const char *pool;
    bool chosen; /* by the administrator, who so accepts that other data is newer */
};

static json_t *choice_new(const struct planning *planning, const json_t *candidate)
{
    const struct rf_node_guest *guest = planning->guest;
    const json_t *candidates = json_object_get(planning->found, "candidates");
    const struct rf_cluster_member *off =
        rf_guest_is_local(guest) ? NULL : rf_failover_silent_host(guest, planning->recovery->answers);
    json_t *seen = json_array();
    for (size_t i = 0; i < json_array_size(candidates); i++)
        json_array_append(seen, json_object_get(json_array_get(candidates, i), "id"));
    return json_pack("{s:s,s:O,s:O*,s:s*,s:s*,s:o}", "guest", guest->asked->name, "candidate", candidate, "backup",
                     rf_data_completion(planning->found, guest, candidate), "pool", planning->pool, "off",
                     off ? off->id : NULL, "seen", seen);
}

/* A `resumed` choice has been accepted with the warnings of its time. */
static int add_plan(const struct planning *planning, const char *title, json_t *choice, bool resumed, rf_error **err)
{
    const json_t *candidate = json_object_get(choice, "candidate"), *seen = json_object_get(choice, "seen");
    if (rf_recovery_check(planning->recovery, choice, err) < 0 ||
        (!resumed && rf_recovery_check_space(planning->recovery, choice, err) < 0))
        return -1;
    json_t *doubts = rf_data_doubts(planning->found, planning->guest, candidate, resumed ? seen : NULL);
    rf_autojson json_t *unknowns = resumed ? NULL : rf_data_unknowns(planning->found, planning->guest, candidate);
    const bool safe = !json_array_size(unknowns) && (planning->chosen || !json_array_size(doubts));
    json_array_extend(doubts, unknowns);
    return json_array_append_new(json_object_get(planning->found, "plans"),
                                 json_pack("{s:s,s:O,s:o,s:o,s:b}", "title", title, "choice", choice, "steps",
                                           rf_recovery_describe(planning->recovery, choice), "doubts", doubts, "safe",
                                           safe));
}

static int plan_candidate(const struct planning *planning, const char *title, const json_t *candidate, rf_error **err)
{
    rf_autofree char *missing = rf_candidate_missing(candidate),
                     *text = rf_candidate_text(candidate, planning->guest->asked->name);
    rf_autojson json_t *choice = choice_new(planning, candidate);
    if (rf_candidate_state(candidate) == RF_DATA_DAMAGED)
        return rf_fail(err, RF_BAD_MACHINE, "cannot use %s: %s", text, rf_json_field(candidate, "remark"));
    if (missing && !json_object_get(choice, "backup"))
        return rf_fail(err, RF_BAD_MACHINE, "cannot use %s: disk %s is missing or damaged, and no backup has it", text,
                       missing);
    return add_plan(planning, title, choice, false, err);
}

/* The proposal stands without it. */
static void plan_alternative(const struct planning *planning, const char *title, const json_t *candidate)
{
    rf_autoerror rf_error *why = NULL;
    if (!candidate || plan_candidate(planning, title, candidate, &why) == 0)
        return;
    rf_autofree char *text = rf_error_text(why);
    json_array_append_new(json_object_get(planning->found, "notes"),
                          json_sprintf("%s cannot be offered: %s", rf_json_field(candidate, "id"), text));
}

/* A restore or import leaves the guest undefined: these disks are its result, and have not run yet. */
static bool lacks_only_start(const struct rf_node_guest *guest, const json_t *present)
{
    rf_autofree char *missing = rf_candidate_missing(present);
    return !missing && !rf_domain_listed(guest->node->libvirt, guest->asked->name);
}

static const json_t *newest_backup(const json_t *found)
{
    const json_t *candidates = json_object_get(found, "candidates");
    for (size_t i = 0; i < json_array_size(candidates); i++) {
        const json_t *candidate = json_array_get(candidates, i);
        if (rf_candidate_is_backup(candidate) && rf_candidate_state(candidate) == RF_DATA_USABLE)
            return candidate;
    }
    return NULL;
}

static int plan_proposal(const struct planning *planning, rf_error **err)
{
    const struct rf_node_guest *guest = planning->guest;
    const json_t *proposal = rf_data_propose(planning->found, guest, false);
    if (!proposal)
        return rf_fail(err, RF_BAD_MACHINE,
                       "no usable data of %s was found%s; 'richtfest guest import' reads an export", guest->asked->name,
                       json_array_size(json_object_get(planning->found, "silent")) ? " in the places that answer" : "");
    if (plan_candidate(planning, "Keep the newest data", proposal, err) < 0)
        return -1;
    if (rf_candidate_kind(proposal) != RF_DATA_PRESENT || lacks_only_start(guest, proposal))
        return 0;
    const json_t *other = rf_data_propose(planning->found, guest, true);
    plan_alternative(planning, "Go back to older data, without later changes, if the newest is ruined", other);
    if (other && !rf_candidate_is_backup(other))
        plan_alternative(planning, "Go back to the backup, if that data is ruined too", newest_backup(planning->found));
    return 0;
}

static int plan_resumption(const struct planning *planning, json_t *begun, rf_error **err)
{
    json_object_set_new(begun, "pool", json_string(planning->pool));
    json_object_del(begun, "off");
    if (add_plan(planning, "Continue the interrupted recovery", begun, true, err) < 0)
        return -1;
    plan_alternative(planning, "Use the newer data that has appeared since",
                     rf_data_newer(planning->found, planning->guest, json_object_get(begun, "candidate"),
                                   json_object_get(begun, "seen")));
    return 0;
}

/* In a full pool, the guest would pause again. Proposes the first other pool that has room for its disks. */
static int leave_full_pool(struct planning *planning, rf_error **err)
{
    const struct rf_node_guest *guest = planning->guest;
    const rf_profile *profile = guest->node->profile;
    rf_autodisks struct rf_guest_disks disks = rf_guest_disks(guest);
    const char *full = NULL;
    uint64_t bytes = 0;
    for (size_t i = 0; i < disks.count && rf_guest_is_local(guest); i++) {
        bytes += rf_pool_taken_by(disks.items[i].image);
        if (rf_exists(disks.items[i].image) && rf_pool_is_full(guest->node, disks.items[i].pool))
            full = disks.items[i].pool;
    }
    for (size_t i = 0; full && !planning->pool && i <= profile->storage.pools_count; i++) {
        const char *pool = i ? profile->storage.pools[i - 1].name : RF_MAIN_POOL;
        if (rf_guest_require_pool(guest, pool, NULL) == 0 && rf_pool_room_left(guest->node, pool) > bytes)
            planning->pool = pool;
    }
    if (full && planning->pool)
        json_array_append_new(
            json_object_get(planning->found, "notes"),
            json_sprintf("pool %s is full; if you free up space there instead, the guest resumes and loses no write",
                         full));
    if (!full || planning->pool)
        return 0;
    return rf_fail(err, RF_BAD_MACHINE, "pool %s is full, and no other pool has room for %s; free up space there", full,
                   guest->asked->name);
}

static bool has_failed(const struct rf_node_guest *guest, const json_t *begun)
{
    const json_t *backup = json_object_get(begun, "backup") ?: json_object_get(begun, "candidate");
    return rf_missed_unreadable(guest, rf_json_field(backup, "snapshot"));
}

/* Its "@NODE" may be left out if only one candidate then has the id. */
static const json_t *with_id(const json_t *candidates, const char *id)
{
    rf_autofree char *prefix = rf_format("%s@", id);
    const json_t *match = NULL;
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(candidates); i++)
        if (rf_starts_with(rf_json_field(json_array_get(candidates, i), "id"), prefix) && !count++)
            match = json_array_get(candidates, i);
    return rf_json_find(candidates, "id", id) ?: count == 1 ? match : NULL;
}

static int plan(struct planning *planning, const char *id, rf_error **err)
{
    const struct rf_node_guest *guest = planning->guest;
    const json_t *candidate = id ? with_id(json_object_get(planning->found, "candidates"), id) : NULL;
    rf_autojson json_t *record = rf_operation_load(guest->node->root, guest->asked->name);
    json_t *begun = json_object_get(record, "recover");
    if (id && !candidate)
        return rf_fail(err, RF_BAD_MACHINE, "%s has no data with the id '%s'; --use takes one from the list",
                       guest->asked->name, id);
    if (!id && begun && !has_failed(guest, begun))
        return plan_resumption(planning, begun, err);
    const char *holder = rf_json_string(candidate, "node") ?: guest->node->profile->node.id;
    if (rf_same(holder, guest->node->profile->node.id) && leave_full_pool(planning, err) < 0)
        return -1;
    return candidate ? plan_candidate(planning, "Use the chosen data", candidate, err) : plan_proposal(planning, err);
}

/* They are part of the present disks, and a rollback is usually the better remedy for a failed change. */
static void note_snapshots(const struct rf_node_guest *guest, json_t *found)
{
    const char *name = guest->asked->name;
    rf_autojson json_t *definition =
        rf_guest_is_local(guest) ? rf_definition_read(guest->node->libvirt, name, NULL) : NULL;
    rf_autofree char *names = rf_definition_snapshots(definition, true);
    if (names)
        json_array_append_new(
            json_object_get(found, "notes"),
            json_sprintf("the present disks have snapshots (%s), which may be newer than a backup; 'richtfest guest "
                         "rollback %s NAME' returns to one, but not after these disks are replaced",
                         names, name));
}

json_t *rf_recover_plan(const struct rf_recovery *recovery, const struct rf_recover_request *request, rf_error **err)
{
    const struct rf_search search = {RF_SEARCH_ALL, recovery->answers, request->at};
    rf_autoerror rf_error *refusal = NULL;
    json_t *found = rf_data_search(recovery->env, recovery->guest, &search, err);
    if (!found)
        return NULL;
    json_object_update_new(found, json_pack("{s:[],s:[]}", "plans", "notes"));
    note_snapshots(recovery->guest, found);
    const char *id = request->use ?: rf_json_string(found, "selected");
    plan(&(struct planning){recovery, recovery->guest, found, request->pool, id != NULL}, id, &refusal);
    rf_autofree char *text = rf_error_text(refusal);
    json_object_set_new(found, "refusal", json_string(text));
    return found;
}

static bool awaits_recovery(const struct rf_node_guest *guest, const char *node)
{
    const struct rf_guest_entry entry = rf_cluster_entry(guest->node->cluster, guest->asked->name);
    rf_autojson json_t *record = rf_operation_load(guest->node->root, guest->asked->name);
    if (entry.ha) /* Pacemaker's */
        return false;
    return rf_same(entry.host, node) ||
           (rf_same(entry.former, node) && (entry.lost || json_object_get(record, "recover")));
}

json_t *rf_recover_guests_of(const rf_node_model *model, const char *node)
{
    json_t *names = json_array();
    for (const struct rf_node_guest *guest = model->guests; guest < model->guests + model->guests_count; guest++)
        if (awaits_recovery(guest, node))
            json_array_insert_new(names, guest->recipe->serves_directory ? 0 : json_array_size(names),
                                  json_string(guest->asked->name));
    return names;
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/jobs/recover_choice.h"

#include "base/core/memory.h"
#include "postinstall/model/operation_record.h"
#include "postinstall/operations/failover.h"
#include "postinstall/recovery/rule.h"

static json_t *choice_new(const struct rf_recovery *recovery, const json_t *found, const json_t *candidate,
                          const char *pool)
{
    const struct rf_node_guest *guest = recovery->guest;
    const struct rf_cluster_member *off =
        rf_guest_is_local(guest) ? NULL : rf_failover_silent_host(guest, recovery->answers);
    return json_pack("{s:s,s:O,s:O*,s:s*,s:s*}", "guest", guest->asked->name, "candidate", candidate, "backup",
                     rf_data_completion(found, guest, candidate), "pool", pool, "off", off ? off->id : NULL);
}

/* Takes `choice` over. */
static int add_plan(const struct rf_recovery *recovery, json_t *found, json_t *choice, json_t *doubts, rf_error **err)
{
    rf_autojson json_t *plan = json_pack("{s:o,s:o}", "choice", choice, "doubts", doubts);
    if (rf_recovery_check(recovery, choice, err) < 0)
        return -1;
    json_object_set_new(plan, "steps", rf_recovery_describe(recovery, choice));
    return json_array_append(json_object_get(found, "plans"), plan);
}

static int plan_candidate(const struct rf_recovery *recovery, json_t *found, const json_t *candidate, const char *pool,
                          rf_error **err)
{
    const char *name = recovery->guest->asked->name;
    rf_autofree char *missing = rf_candidate_missing(candidate), *text = rf_candidate_text(candidate, name);
    if (rf_candidate_state(candidate) == RF_DATA_DAMAGED)
        return rf_fail(err, RF_BAD_MACHINE, "cannot use %s: %s", text, rf_json_field(candidate, "remark"));
    if (missing && !rf_data_completion(found, recovery->guest, candidate))
        return rf_fail(err, RF_BAD_MACHINE, "cannot use %s: disk %s is missing or damaged, and no backup has it", text,
                       missing);
    return add_plan(recovery, found, choice_new(recovery, found, candidate, pool),
                    rf_data_doubts(found, recovery->guest, candidate), err);
}

static int plan_proposal(const struct rf_recovery *recovery, json_t *found, const char *pool, rf_error **err)
{
    const struct rf_node_guest *guest = recovery->guest;
    const json_t *proposal = rf_data_propose(found, guest, false), *other = rf_data_propose(found, guest, true);
    if (!proposal)
        return rf_fail(err, RF_BAD_MACHINE,
                       "no usable data of %s was found%s; 'richtfest guest import' reads an export", guest->asked->name,
                       json_array_size(json_object_get(found, "silent")) ? " in the places that answer" : "");
    if (plan_candidate(recovery, found, proposal, pool, err) < 0)
        return -1;
    if (other && rf_candidate_kind(proposal) == RF_DATA_PRESENT)
        plan_candidate(recovery, found, other, pool, NULL); /* --use names the cause of a refusal */
    return 0;
}

static int plan(const struct rf_recovery *recovery, json_t *found, const struct rf_recover_request *request,
                rf_error **err)
{
    const char *name = recovery->guest->asked->name, *id = request->use ?: rf_json_string(found, "selected");
    const json_t *candidate = id ? rf_json_find(json_object_get(found, "candidates"), "id", id) : NULL;
    rf_autojson json_t *record = rf_operation_load(recovery->guest->node->root, name);
    json_t *begun = json_object_get(record, "recover");
    if (id && !candidate)
        return rf_fail(err, RF_BAD_MACHINE, "%s has no data with the id '%s'", name, id);
    if (candidate)
        return plan_candidate(recovery, found, candidate, request->pool, err);
    if (!begun)
        return plan_proposal(recovery, found, request->pool, err);
    json_object_set_new(found, "resumed", json_true());
    json_object_set_new(begun, "pool", json_string(request->pool ?: rf_json_string(begun, "pool")));
    json_object_del(begun, "off");
    return add_plan(recovery, found, json_incref(begun), json_array(), err);
}

json_t *rf_recover_plan(const struct rf_recovery *recovery, const struct rf_recover_request *request, rf_error **err)
{
    const struct rf_search search = {RF_SEARCH_ALL, recovery->answers, request->at};
    rf_autoerror rf_error *refusal = NULL;
    json_t *found = rf_data_search(recovery->env, recovery->guest, &search, err);
    if (!found)
        return NULL;
    json_object_set_new(found, "plans", json_array());
    plan(recovery, found, request, &refusal);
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

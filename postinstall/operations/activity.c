/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/activity.h"

#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/memory.h"
#include "postinstall/cluster/update.h"
#include "postinstall/guest/damage.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/libvirt/pool.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/disk_loss.h"
#include "postinstall/model/location.h"
#include "postinstall/model/operation_record.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/record.h"
#include "postinstall/model/replica.h"
#include "postinstall/move/failure.h"
#include "postinstall/move/job.h"
#include "postinstall/replication/copy.h"

#include <string.h>

static void add_entry(json_t *status, const char *name, const char *operation, const char *state, const char *message)
{
    json_array_append_new(json_object_get(status, "guests"), json_pack("{s:s,s:s,s:s,s:s}", "name", name, "operation",
                                                                       operation, "state", state, "message", message));
}

static void add_problem(json_t *status, const char *name, const char *suffix, const char *message, bool fails)
{
    json_array_append_new(json_object_get(status, "problems"), json_pack("{s:s++,s:s,s:b}", "key", "operation/", name,
                                                                         suffix, "message", message, "fails", fails));
}

/* The operations that read a guest also hold its start, which is no operation of its own then. */
static void add_running(json_t *status, const rf_node_model *model, const char *name)
{
    bool reading = false;
    for (enum rf_operation operation = 0; operation < RF_OPERATIONS; operation++) {
        rf_autofree char *holder = operation == RF_OP_START && reading ? NULL : rf_claim_holder(model, name, operation);
        reading |= holder && operation < RF_OP_START;
        if (holder)
            add_entry(status, name, rf_operations[operation].name, "running", holder);
    }
}

static void add_interrupted(json_t *status, const rf_node_model *model, const char *name)
{
    rf_autojson json_t *record = rf_claim_interrupted(model, name);
    if (!record)
        return;
    rf_autofree char *advice = rf_operation_advice(name, record);
    const bool scheduled = rf_operation_scheduled(record);
    add_entry(status, name, rf_json_string(record, "operation") ?: "unknown", scheduled ? "scheduled" : "interrupted",
              advice);
    if (!scheduled)
        add_problem(status, name, "", advice, true);
}

/* The journal is read after the claim, because a move removes it before it ends. */
static void add_move(json_t *status, const rf_node_model *model, const char *name, time_t now)
{
    rf_autofree char *holder = rf_claim_holder(model, name, RF_OP_MOVE);
    const bool unfinished =
        !holder && rf_move_has_journal(&(struct rf_move){.model = model, .name = name}, RF_MOVE_SOURCE);
    rf_autofree char *message =
        unfinished ? rf_format("the move of %s was interrupted; 'richtfest cluster sync' completes or undoes it", name)
                   : rf_move_failure(model, name, now);
    if (unfinished)
        add_entry(status, name, rf_operations[RF_OP_MOVE].name, "interrupted", message);
    if (message)
        add_problem(status, name, "/move", message, false);
    rf_autoobstacle struct rf_obstacle obstacle = {0};
    if (!holder && rf_record_exists(rf_record(model->root, RF_REC_POOL_MOVE, name)))
        obstacle = rf_claim_obstacle(model, name, RF_OP_START);
    if (obstacle.verdict == RF_VERDICT_REFUSE)
        add_problem(status, name, "/move", obstacle.reason, true);
}

/* An operation may be replacing the images. The second check excludes one that has ended meanwhile. */
static char *missing_disk(const rf_node_model *model, const char *name)
{
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    rf_autofree char *suspect = guest && !rf_pool_unmounted(model->root) ? rf_disk_missing(guest) : NULL;
    if (!suspect)
        return NULL;
    rf_autoobstacle struct rf_obstacle obstacle = rf_claim_obstacle(model, name, RF_OP_START);
    rf_autofree char *path = obstacle.reason ? NULL : rf_disk_missing(guest);
    if (!path)
        return NULL;
    rf_autojson json_t *namesakes = rf_pool_files(model->root, basename(path));
    const char *other = NULL;
    for (size_t i = 0; i < json_array_size(namesakes); i++)
        if (strcmp(json_string_value(json_array_get(namesakes, i)), path) != 0) /* a link to a missing volume */
            other = json_string_value(json_array_get(namesakes, i));
    return rf_format("the disk %s of %s is missing%s%s; run 'richtfest guest recover %s', or see " RF_DOCS
                     "/reference/operations.md#damaged-disks",
                     path, name, other ? ", but another pool has " : "", other ?: "", name);
}

static void add_damage(json_t *status, const rf_node_model *model, const char *name)
{
    rf_autoerror rf_error *unlinked = NULL;
    const struct rf_node_guest *guest = rf_node_guest_named(model, name);
    rf_autofree char *damage = rf_overlay_refuse_deleted(model, name, &unlinked) < 0 ? rf_error_text(unlinked) : NULL;
    if (damage && rf_guest_outlives_node(model->cluster, name)) {
        rf_autorunner rf_runner *runner = rf_runner_real();
        rf_cluster_share(model->cluster, runner, NULL); /* or a failover would start the replacement */
    }
    if (!damage && (!guest || rf_guest_is_local(guest))) /* every member has the guest's records */
        damage = rf_damage_marked(model, name);
    if (!damage && !(damage = missing_disk(model, name)))
        return;
    json_object_update_missing_new(status, json_pack("{s:[]}", "damaged"));
    json_array_append_new(json_object_get(status, "damaged"),
                          json_pack("{s:s+,s:s,s:b,s:o*}", "key", "damage/", name, "message", damage, "fails", true,
                                    "deleted", unlinked ? json_true() : NULL));
}

json_t *rf_activity_status(const rf_node_model *model, time_t now)
{
    rf_autojson json_t *status = json_pack("{s:[],s:[]}", "guests", "problems");
    rf_autojson json_t *names = rf_copy_names_in(model, RF_OPERATIONS_DIR); /* some may have left the profile */
    const char *name;
    json_t *value;
    for (size_t i = 0; i < model->guests_count; i++)
        json_object_set_new(names, model->guests[i].asked->name, json_true());
    json_object_foreach(names, name, value)
    {
        add_running(status, model, name);
        add_interrupted(status, model, name);
        add_move(status, model, name, now);
        add_damage(status, model, name);
    }
    const bool any = json_array_size(json_object_get(status, "guests")) ||
                     json_array_size(json_object_get(status, "problems")) || json_object_get(status, "damaged");
    return any ? RF_STEAL(status) : NULL;
}

char *rf_activity_text(const json_t *status)
{
    const json_t *guests = json_object_get(status, "guests");
    char *text = rf_strdup(json_array_size(guests) ? "Operations\n" : "");
    for (size_t i = 0; i < json_array_size(guests); i++) {
        const json_t *entry = json_array_get(guests, i);
        rf_append(&text, "  %s, %s: %s\n", rf_json_string(entry, "name"), rf_json_string(entry, "state"),
                  rf_json_string(entry, "message"));
    }
    return text;
}

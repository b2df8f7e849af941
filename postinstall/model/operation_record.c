/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/operation_record.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/model/record.h"
#include "postinstall/model/replica.h"

#include <string.h>
#include <time.h>

enum { FORMAT = 1 };

static json_t *load_mark(const char *root, const char *name)
{
    const struct rf_record mark = rf_record(root, RF_REC_OLD_RESTORE, name);
    rf_autofree char *chosen = rf_record_line(mark);
    if (!rf_record_exists(mark))
        return NULL;
    return rf_operation_new(RF_OP_RESTORE, json_pack("{s:b,s:s*}", "scheduled", true, "snapshot", chosen));
}

static json_t *load(const char *root, enum rf_record_kind kind, const char *name)
{
    json_t *record = NULL;
    return rf_record_read(rf_record(root, kind, name), &record, NULL) < 0 ? json_object() : record;
}

bool rf_operation_shared(const json_t *record)
{
    return rf_json_true(record, "shared");
}

const char *rf_operation_other_host(const rf_node_model *model, const char *name, const json_t *record)
{
    const char *host =
        rf_operation_shared(record) && model->cluster ? rf_cluster_placement(model->cluster, name) : NULL;
    return host && strcmp(host, model->profile->node.id) != 0 ? host : NULL;
}

/* Another host may have ended or replaced a shared operation since this node wrote its own record. */
json_t *rf_operation_load(const char *root, const char *name)
{
    rf_autojson json_t *own = load(root, RF_REC_OPERATION, name), *common = json_copy(own);
    rf_autojson json_t *shared = load(root, RF_REC_SHARED_OPERATION, name);
    json_object_del(common, "next");
    if (own && (!rf_operation_shared(own) || json_equal(common, shared)))
        return RF_STEAL(own);
    return shared ? RF_STEAL(shared) : load_mark(root, name);
}

enum rf_operation rf_operation_of(const json_t *record)
{
    const enum rf_operation operation = rf_operation_named(rf_json_string(record, "operation"));
    return operation < RF_OPERATIONS && rf_operations[operation].interrupted ? operation : RF_OPERATIONS;
}

bool rf_operation_scheduled(const json_t *record)
{
    return rf_json_true(record, "scheduled");
}

json_t *rf_operation_new(enum rf_operation operation, json_t *details)
{
    json_t *record = json_pack("{s:i,s:s,s:I}", "format", FORMAT, "operation", rf_operations[operation].name, "since",
                               (json_int_t)time(NULL));
    json_object_update_new(record, details);
    return record;
}

int rf_operation_store(const char *state, const char *name, const json_t *record, rf_error **err)
{
    return rf_record_save(rf_record_in_state(state, RF_REC_OPERATION, name), record, err);
}

/* Without the progress of a download, whose images are on this node only. */
static int share(const char *root, const char *name, const json_t *record, rf_error **err)
{
    rf_autojson json_t *before = load(root, RF_REC_SHARED_OPERATION, name), *common = json_deep_copy(record);
    json_object_del(common, "next");
    return json_equal(before, common) ? 0 : rf_record_save(rf_record(root, RF_REC_SHARED_OPERATION, name), common, err);
}

static int remove_present(struct rf_record record, rf_error **err)
{
    return rf_record_exists(record) ? rf_record_remove(record, err) : 0; /* its volume may be locked */
}

int rf_operation_save(const rf_node_model *model, const char *name, const json_t *record, rf_error **err)
{
    const struct rf_record own = rf_record(model->root, RF_REC_OPERATION, name);
    rf_autojson json_t *stored = json_deep_copy(record);
    const bool shares = record && rf_guest_outlives_node(model->cluster, name) &&
                        strcmp(rf_cluster_placement(model->cluster, name) ?: "", model->profile->node.id) == 0;
    json_object_del(stored, "shared");
    if (shares && (json_object_set_new(stored, "shared", json_true()) < 0 || share(model->root, name, stored, err) < 0))
        return -1;
    if ((record && rf_record_save(own, stored, err) < 0) ||
        (!shares && remove_present(rf_record(model->root, RF_REC_SHARED_OPERATION, name), err) < 0) ||
        remove_present(rf_record(model->root, RF_REC_OLD_RESTORE, name), err) < 0)
        return -1;
    return record ? 0 : rf_record_remove(own, err);
}

int rf_operation_unshare(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autojson json_t *record = rf_operation_load(model->root, name);
    if (json_object_del(record, "shared") < 0)
        return 0;
    if (rf_record_save(rf_record(model->root, RF_REC_OPERATION, name), record, err) < 0)
        return -1;
    return rf_record_remove(rf_record(model->root, RF_REC_SHARED_OPERATION, name), err);
}

int rf_operation_begin(const rf_node_model *model, const char *name, enum rf_operation operation, json_t *details,
                       rf_error **err)
{
    rf_autojson json_t *record = rf_operation_new(operation, details);
    return rf_operation_save(model, name, record, err);
}

char *rf_operation_advice(const char *name, const json_t *record)
{
    const enum rf_operation operation = rf_operation_of(record);
    if (operation == RF_OPERATIONS)
        return rf_format(
            "the record of an operation on %s is damaged or from a newer release; check the guest's disks, "
            "then run 'richtfest guest abandon %s'",
            name, name);
    if (json_object_get(record, "recover"))
        return rf_format("the recovery of %s has not finished; repeat 'richtfest guest recover %s', or give it up with "
                         "'richtfest guest abandon %s'",
                         name, name, name);
    if (rf_operation_scheduled(record))
        return rf_format("%s waits for its restore from a backup; 'richtfest apply --node' runs it, and 'richtfest "
                         "guest recover %s' shows all its data",
                         name, name);
    if (operation == RF_OP_UPGRADE)
        return rf_format(
            "the upgrade of %s has not finished; repeat 'richtfest guest upgrade %s', undo it with 'richtfest "
            "guest rollback %s %s', or accept the guest as it is with 'richtfest guest abandon %s'",
            name, name, name, rf_json_string(record, "snapshot") ?: "", name);
    return rf_format("the %s of %s has not finished; repeat 'richtfest %s %s%s', or give it up with 'richtfest guest "
                     "abandon %s'",
                     rf_operations[operation].name, name, rf_operations[operation].command, name,
                     operation == RF_OP_IMPORT ? " FILE... --replace-its-disk" : "", name);
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/operations/abandon.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/admission/require.h"
#include "postinstall/backup/partial.h"
#include "postinstall/libvirt/overlay.h"
#include "postinstall/model/disk_loss.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/operation_record.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/restoring.h"
#include "postinstall/move/failure.h"
#include "postinstall/move/job.h"
#include "postinstall/operations/guest_file.h"
#include "postinstall/operations/guest_import.h"

#include <string.h>

static void describe_disks(const rf_node_model *model, const char *name, char **text)
{
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    rf_autofree char *kept = rf_guest_kept_disks(model, name);
    if (rf_exists(disks.items[0].image) || rf_placement_of(model, name) == RF_GUEST_HA)
        rf_append(text, "'richtfest guest start %s' starts the guest with the disks that it has now\n", name);
    else
        rf_append(text, "%s has no disk on this node; restore a backup, or use 'richtfest guest import'%s%s\n", name,
                  kept ? " with its former disks:\n" : "", kept ?: "");
}

static char *describe(const rf_node_model *model, const char *name, const json_t *record)
{
    const enum rf_operation operation = rf_operation_of(record);
    char *text = rf_format("gave up the %s of %s\n",
                           operation < RF_OPERATIONS ? rf_operations[operation].name : "operation", name);
    if (operation == RF_OP_ROLLBACK)
        rf_append(
            &text,
            "only some of its disks may have been rolled back; a rollback to any snapshot makes them consistent\n");
    if (operation == RF_OP_ROLLBACK && rf_json_string(record, "undo"))
        rf_append(&text, "the state before it is in snapshot %s\n", rf_json_string(record, "undo"));
    if (operation == RF_OP_UPGRADE)
        rf_append(&text, "its probes have not judged the upgrade; check the guest with 'richtfest status'\n");
    else if (operation != RF_OP_ROLLBACK)
        describe_disks(model, name, &text);
    return text;
}

/* The restore was meant to replace disks that another operation had left half changed. */
static char *return_to(const rf_node_model *model, const char *name, const json_t *earlier, rf_error **err)
{
    rf_autofree char *advice = rf_operation_advice(name, earlier);
    return rf_operation_save(model, name, earlier, err) < 0
               ? NULL
               : rf_format("gave up the restore of %s\n%s\n", name, advice);
}

static char *accept_disks(const rf_node_model *model, const char *name, rf_error **err)
{
    if (rf_require(model, name, RF_DO_ABANDON, err) < 0 || rf_disk_deletion_forget(model, name, err) < 0)
        return NULL;
    return rf_format("gave up what %s wrote to a deleted file; backups continue with its present disks\n", name);
}

char *rf_guest_abandon(const rf_node_model *model, const char *name, rf_error **err)
{
    const bool possible = *name && !strpbrk(name, "./");
    rf_autojson json_t *record = possible ? rf_operation_load(model->root, name) : NULL;
    if (!record && !rf_node_guest_named(model, name)) {
        rf_fail(err, RF_FAILED, "the node's profile has no guest '%s'; 'richtfest guest list' lists the guests", name);
        return NULL;
    }
    const char *host = rf_operation_other_host(model, name, record);
    if (host) {
        rf_fail(err, RF_FAILED, "%s is on node %s; run the command there", name, host);
        return NULL;
    }
    if (possible && rf_move_has_journal(&(struct rf_move){.model = model, .name = name}, RF_MOVE_SOURCE)) {
        rf_fail(err, RF_FAILED,
                "the interrupted move of %s cannot be abandoned; 'richtfest cluster sync' completes or undoes it",
                name);
        return NULL;
    }
    rf_autofree char *failure = rf_move_failure(model, name, time(NULL)), *live = rf_restoring_snapshot(model, name);
    if (rf_guest_import_clean(model, name, err) < 0 || rf_partial_abandon(model, name, err) < 0 ||
        rf_move_failure_forget(model, name, err) < 0)
        return NULL;
    rf_autodisks struct rf_guest_disks disks = rf_node_disks(model, name);
    const json_t *earlier = json_object_get(record, "earlier");
    if (earlier && (rf_exists(disks.items[0].image) || rf_placement_of(model, name) == RF_GUEST_HA))
        return return_to(model, name, earlier, err);
    if (record)
        return describe(model, name, record);
    if (failure) /* first, so that clearing this alert does not accept a loss of data */
        return rf_format("gave up the move of %s\n", name);
    if (rf_disk_deletion_noted(model, name))
        return accept_disks(model, name, err);
    return rf_format("%s has no interrupted operation%s\n", name, live ? "; its live restore goes on" : "");
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/move_journal.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "postinstall/model/disks.h"
#include "postinstall/model/location.h"
#include "postinstall/model/record.h"
#include "postinstall/storage/image.h"

#include <string.h>

int rf_move_journal_load(const char *root, const char *name, json_t **ret_journal, rf_error **err)
{
    rf_autojson json_t *journal = NULL;
    const int found = rf_record_read(rf_record(root, RF_REC_POOL_MOVE, name), &journal, err);
    if (found > 0 && (!rf_json_string(journal, "from") || !rf_json_string(journal, "to")))
        return rf_fail(err, RF_FAILED, "the journal of the move of %s names no pools", name);
    *ret_journal = RF_STEAL(journal);
    return found;
}

int rf_move_journal_remove(const char *root, const char *name, rf_error **err)
{
    rf_autofree char *directory = rf_record_directory(rf_record(root, RF_REC_POOL_MOVE, name));
    return rf_record_remove(rf_record(root, RF_REC_POOL_MOVE, name), err) < 0 ? -1 : rf_directory_flush(directory, err);
}

/* In a shared pool, the name may be the new host's disk by now. */
static int remove_image(const rf_node_model *model, const char *name, size_t disk, const char *pool, rf_error **err)
{
    rf_autojson json_t *record = rf_pool_load(model->root, pool);
    rf_autofree char *image = rf_pool_image(model->root, pool, name, disk);
    rf_autofree char *hidden = rf_node_new_image_path(model, name, disk),
                     *half = rf_path_in_directory_of(hidden, image);
    if (rf_pool_shared(record) || !rf_pool_available(model->root, pool))
        return 0;
    return rf_image_remove(half, err) < 0 ? -1 : rf_image_remove(image, err);
}

/* The guest was paused from the switch to the record, so the recorded image has every write. */
int rf_move_journal_discard(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autojson json_t *journal = NULL;
    const int found = rf_move_journal_load(model->root, name, &journal, err);
    if (found <= 0)
        return found;
    const size_t disk = (size_t)rf_json_integer(journal, "disk", 0);
    rf_autofree char *recorded = rf_location_of(model->root, name, disk);
    const bool switched = strcmp(recorded, rf_json_string(journal, "to")) == 0;
    if (remove_image(model, name, disk, rf_json_string(journal, switched ? "from" : "to"), err) < 0)
        return -1;
    return rf_move_journal_remove(model->root, name, err);
}

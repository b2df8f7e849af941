/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/move/failure.h"

#include "base/core/file.h"
#include "base/core/memory.h"
#include "base/core/printable.h"
#include "postinstall/model/operation_record.h"
#include "postinstall/model/record.h"

#include <stdlib.h>
#include <string.h>

enum { SHOWN_SECONDS = 24 * 3600 };

void rf_move_failure_record(const rf_node_model *model, const char *name, const char *target, const char *cause)
{
    rf_autofree char *shown = rf_strdup(cause);
    rf_autojson json_t *record = json_pack("{s:I,s:s,s:o*}", "time", (json_int_t)time(NULL), "to", target, "cause",
                                           json_string(rf_printable(shown)));
    rf_record_save(rf_record(model->root, RF_REC_FAILED_MOVE, name), record, NULL);
}

char *rf_move_failure(const rf_node_model *model, const char *name, time_t now)
{
    rf_autojson json_t *record = rf_record_load(rf_record(model->root, RF_REC_FAILED_MOVE, name));
    if (!rf_json_string(record, "to") || llabs(now - rf_json_integer(record, "time", 0)) > SHOWN_SECONDS)
        return NULL;
    return rf_format("the move of %s to %s failed (%s); repeat it, or clear this with 'richtfest guest abandon %s'",
                     name, rf_json_string(record, "to"), rf_json_string(record, "cause") ?: "see the journal", name);
}

int rf_move_failure_forget(const rf_node_model *model, const char *name, rf_error **err)
{
    return rf_record_remove(rf_record(model->root, RF_REC_FAILED_MOVE, name), err);
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/restored.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/model/record.h"
#include "postinstall/model/revocations.h"

#include <string.h>

int rf_restored_mark(const struct rf_node_guest *guest, const char *failure, rf_error **err)
{
    return rf_record_write(rf_guest_record(guest, RF_REC_AFTER_RESTORE), failure ?: "", err);
}

int rf_restored_clear(const struct rf_node_guest *guest, rf_error **err)
{
    return rf_record_remove(rf_guest_record(guest, RF_REC_AFTER_RESTORE), err);
}

/* Not only pending ones: the guest's NICs stay disconnected until the mark is removed. */
static bool has_revocations(const struct rf_node_guest *guest)
{
    rf_autojson json_t *entries = rf_revocations_of(guest, NULL);
    return !entries || json_object_size(entries);
}

bool rf_restored_pending(const struct rf_node_guest *guest)
{
    return guest->recipe && rf_record_exists(rf_guest_record(guest, RF_REC_AFTER_RESTORE)) &&
           (json_array_size(guest->recipe->after_restore) || has_revocations(guest));
}

char *rf_restored_failure(const struct rf_node_guest *guest)
{
    rf_autofree char *failure =
        rf_restored_pending(guest) ? rf_record_line(rf_guest_record(guest, RF_REC_AFTER_RESTORE)) : NULL;
    return failure && *failure ? RF_STEAL(failure) : NULL;
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/restored.h"

#include "base/core/file.h"
#include "base/core/json.h"
#include "base/core/memory.h"
#include "postinstall/model/revocations.h"

#include <string.h>

#define MARK "after-restore"

int rf_restored_mark(const struct rf_node_guest *guest, const char *failure, rf_error **err)
{
    rf_autofree char *path = rf_guest_state_path(guest, MARK);
    return rf_write_file(path, failure ?: "", strlen(failure ?: ""), 0600, err);
}

int rf_restored_clear(const struct rf_node_guest *guest, rf_error **err)
{
    rf_autofree char *path = rf_guest_state_path(guest, MARK);
    return rf_remove_file(path, err);
}

/* Not only pending ones: the guest's NICs stay disconnected until the mark is removed. */
static bool has_revocations(const struct rf_node_guest *guest)
{
    rf_autojson json_t *entries = rf_revocations_of(guest, NULL);
    return !entries || json_object_size(entries);
}

bool rf_restored_pending(const struct rf_node_guest *guest)
{
    rf_autofree char *path = rf_guest_state_path(guest, MARK);
    return guest->recipe && rf_exists(path) &&
           (json_array_size(guest->recipe->after_restore) || has_revocations(guest));
}

char *rf_restored_failure(const struct rf_node_guest *guest)
{
    rf_autofree char *path = rf_guest_state_path(guest, MARK);
    rf_autofree char *failure = rf_restored_pending(guest) ? rf_read_line(path) : NULL;
    return failure && *failure ? RF_STEAL(failure) : NULL;
}

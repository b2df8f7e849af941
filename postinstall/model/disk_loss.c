/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/model/disk_loss.h"

#include "base/core/file.h"
#include "base/core/memory.h"

static char *record_path(const rf_node_model *model, const char *name)
{
    return rf_node_path(model, RF_STATE_GUESTS "/%s/%s", name, "was-damaged");
}

void rf_disk_loss_note(const rf_node_model *model, const char *name)
{
    rf_autofree char *path = record_path(model, name);
    if (!rf_exists(path))
        rf_write_file(path, "", 0, 0600, NULL);
}

bool rf_disk_loss_noted(const rf_node_model *model, const char *name)
{
    rf_autofree char *path = record_path(model, name);
    return rf_exists(path);
}

int rf_disk_loss_forget(const rf_node_model *model, const char *name, rf_error **err)
{
    rf_autofree char *path = record_path(model, name);
    return rf_remove_file(path, err);
}

const char *rf_disk_loss_advice(const struct rf_node_guest *guest)
{
    return guest->asked->replicate.to
               ? "; its copy on the standby is probably the newest data, see docs/reference/operations.md#damaged-disks"
               : "";
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Gives a guest of the profile a system from elsewhere: imported disks, or an empty one to install on. */
#pragma once

#include "base/core/json.h"
#include "base/run/command.h"
#include "postinstall/model/node.h"

/* Makes `files` (as for rf_appliance_open) the guest's disks; they are only read. The next apply defines and starts the
 * guest as one that is already provisioned. A guest that has a disk is refused if `ret_kept` is NULL. Otherwise it must
 * be shut down, and is undefined once the new disks are complete; *ret_kept is then as for rf_guest_put_disk_away.
 * A refused or failed conversion changes nothing. A kill while the disks are swapped leaves an operation record. */
int rf_guest_import(rf_runner *runner, const struct rf_node_guest *guest, const char *const *files, char **ret_kept,
                    rf_error **err);

/* The same without copying: `images`, an array with a path for each disk, become the disks where they are. The
 * operation record keeps `choice` as "recover". Repeatable. */
int rf_guest_adopt(rf_runner *runner, const struct rf_node_guest *guest, json_t *images, json_t *choice,
                   char **ret_kept, rf_error **err);

/* Gives a guest without a system an empty boot disk. The caller holds the node's lock. */
int rf_guest_create_boot_disk(rf_runner *runner, const struct rf_node_guest *guest, rf_error **err);

/* Removes the temporary images of an import that was killed. */
int rf_guest_import_clean(const rf_node_model *model, const char *name, rf_error **err);

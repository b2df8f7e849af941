/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The snapshots that an administrator asks for. Taking or deleting one requires the claim RF_OP_SNAPSHOT. */
#pragma once

#include "base/run/command.h"
#include "postinstall/model/node.h"

/* The guest's snapshots as rf_snapshot_list describes them. The caller owns the array. */
json_t *rf_guest_snapshots(const rf_node_model *model, const char *guest, rf_error **err);

/* Takes one, and returns its name; `name` NULL derives it from the time. *ret_warning says why QEMU may mishandle the
 * name, also after a failure. The caller frees both, and shares the snapshot with rf_ha_publish. */
char *rf_guest_snapshot(const rf_node_model *model, const char *guest, const char *name, char **ret_warning,
                        rf_error **err);

/* Deletes one, also on the other node of a highly available guest. */
int rf_guest_snapshot_delete(rf_runner *runner, const rf_node_model *model, const char *guest, const char *name,
                             rf_error **err);

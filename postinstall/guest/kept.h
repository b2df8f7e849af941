/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Disks that an operation puts aside get the files of an export, so that `guest import` brings the same guest back. */
#pragma once

#include "postinstall/model/node.h"

/* Writes the lineage, UEFI variables and TPM state of guest `name` beside `disk`, the new name of its boot disk. Call
 * it before the domain is undefined. A failure is only a warning, because a damaged guest must remain replaceable.
 * An import takes the disks for the state of the time `dated`, unless that is 0. */
void rf_kept_describe(const rf_node_model *model, const char *name, const char *disk, time_t dated);

/* If `directory` has an export of guest `name` from another or an unknown lineage or epoch, or with more than `disks`
 * disks, renames it to NAME.before-TIME and warns. */
int rf_kept_export(const rf_node_model *model, const char *name, const char *directory, size_t disks, rf_error **err);

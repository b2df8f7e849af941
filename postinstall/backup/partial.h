/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The images that a restore writes before they become a guest's disks. Its operation record says how far it has
 * come. */
#pragma once

#include "postinstall/backup/context.h"

/* It is in the pool that the record's "pools" names for the disk, or else in the disk's own. The caller frees it. */
char *rf_partial_image(const struct rf_node_guest *guest, size_t index);

/* Records that the images hold the snapshot's segments below `next`, all flushed. */
int rf_partial_record(const struct rf_node_guest *guest, const char *snapshot, size_t next, rf_error **err);

/* That number if the record is of this snapshot and all `disks` images exist; otherwise 0. */
size_t rf_partial_next(const struct rf_node_guest *guest, const char *snapshot, size_t disks);

/* Removes the images, so that the restore starts from the beginning. */
int rf_partial_remove(const struct rf_node_guest *guest, rf_error **err);

/* The file whose time is that of a restore that failed without progress. The caller frees it. */
char *rf_partial_failure_path(const rf_node_model *model, const char *name);

/* Removes that, the images and the record of whichever operation on the guest is unfinished. Repeatable. */
int rf_partial_abandon(const rf_node_model *model, const char *name, rf_error **err);

/* {"snapshot", "next"} of a restore that release 0.2.0 has left, which the caller owns; or NULL. That release let the
 * guest start meanwhile, so such a restore excludes nothing. */
json_t *rf_partial_legacy(const struct rf_node_guest *guest);

/* Removes what that release has left of any guest, once nobody has resumed it for three days. */
void rf_partial_expire(const rf_node_model *model);

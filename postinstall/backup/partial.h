/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The images that a restore writes before they become a guest's disks, and how far it has come. */
#pragma once

#include "postinstall/backup/context.h"

/* The caller frees it. */
char *rf_partial_image(const struct rf_node_guest *guest, size_t index);

/* Records that the images hold the snapshot's segments below `next`, all flushed. */
int rf_partial_record(const struct rf_node_guest *guest, const char *snapshot, size_t next, rf_error **err);

/* That number if the record is of this snapshot and all `disks` images exist; otherwise 0. */
size_t rf_partial_next(const struct rf_node_guest *guest, const char *snapshot, size_t disks);

/* Removes the record and the images. */
int rf_partial_remove(const struct rf_node_guest *guest, rf_error **err);

/* The same unless there is something to resume. */
int rf_partial_remove_unrecorded(const struct rf_node_guest *guest, rf_error **err);

/* Removes those of all guests, deleted ones too, that nobody has resumed for three days. */
void rf_partial_expire(const rf_node_model *model);

/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A clone: an export into RF_CLONE_DIR, followed by an import or by the start of a trial. The caller takes the claim of
 * each part and reads the node again in between, so that the source is free while the copy is written.
 */
#pragma once

#include "base/core/lock.h"
#include "base/run/command.h"
#include "postinstall/model/node.h"

/* Fails unless the disks of `source` may become those of `copy`. */
int rf_clone_check(const struct rf_node_guest *source, const struct rf_node_guest *copy, rf_error **err);

/* The same for a guest `name` that is not in the profile yet. */
int rf_clone_check_new(const struct rf_node_guest *source, const char *name, rf_error **err);

/* Takes the lock that allows one clone at a time, and empties the directory, which a killed clone may have left. */
int rf_clone_reserve(const rf_node_model *model, struct rf_lock *ret_lock, rf_error **err);

/* The same, unless the guest has nothing to copy. */
int rf_clone_begin(const struct rf_node_guest *source, struct rf_lock *ret_lock, rf_error **err);

/* Under the claim RF_OP_EXPORT. *ret_omitted names the added devices that the copy lacks, or is NULL; the caller frees
 * it, also after a failure. */
int rf_clone_export(rf_runner *runner, const struct rf_node_guest *source, char **ret_omitted, rf_error **err);

/* Under the claim RF_OP_IMPORT of `copy`. Repeats rf_clone_check, because the export has taken time. */
int rf_clone_import(rf_runner *runner, const struct rf_node_guest *source, const struct rf_node_guest *copy,
                    rf_error **err);

/* Removes the export. Follows every successful rf_clone_begin. */
int rf_clone_end(const rf_node_model *model, rf_error **err);

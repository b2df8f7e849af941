/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Notices that a repository has lost files. restic trusts its index, so after the loss of a pack it would go on writing
 * snapshots that cannot be restored. A `record` is the path of a file in the node's state. */
#pragma once

#include "postinstall/backup/context.h"

enum rf_integrity { RF_INTEGRITY_UNKNOWN = -1 /* with *err */, RF_INTEGRITY_SOUND, RF_INTEGRITY_DAMAGED };

/* The repository's packs and indexes, as {the beginning of a name: 1}. The caller owns it. */
json_t *rf_integrity_files(const rf_restic *restic, rf_error **err);

/* Saves that list. */
int rf_integrity_record(const rf_node_model *model, enum rf_record_kind record, const json_t *files, rf_error **err);

/* Whether `files` lacks one of the recorded ones. True also without a record. */
bool rf_integrity_vanished(const rf_node_model *model, enum rf_record_kind record, const json_t *files);

/* Records the files that are left after this node has pruned, so that they need no check. */
int rf_integrity_pruned(const rf_node_model *model, const rf_restic *restic, enum rf_record_kind record,
                        rf_error **err);

/* Runs restic's `check` with these arguments, or without reading the data. */
enum rf_integrity rf_integrity_check(const rf_restic *restic, const char *const *arguments, rf_error **err);
enum rf_integrity rf_integrity_check_structure(const rf_restic *restic, rf_error **err);

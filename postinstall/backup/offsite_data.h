/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Makes sure that the snapshots in the second repository have their data. `restic copy` trusts that repository's index,
 * so after the loss of a pack it would go on writing snapshots that cannot be restored. */
#pragma once

#include "postinstall/backup/context.h"

/* Checks the structure of `copy` if `suspect` or if one of its files has vanished since the last call, and replaces
 * missing data from the open `backup`. Fails if damage remains. Updates and saves the `findings`, which are those of
 * rf_survey_copy_findings. */
int rf_offsite_data_verify(const struct rf_backup *backup, const rf_restic *copy, json_t *findings, bool suspect,
                           rf_error **err);

/* Records the files that are left after this node has pruned, so that the next call need not check. */
int rf_offsite_data_pruned(const rf_node_model *model, const rf_restic *copy, rf_error **err);

/* Reads a part of the data. A part that fails is noted as damage, and read again `by_hand` or after a day. */
int rf_offsite_data_read(const rf_node_model *model, const rf_restic *copy, json_t *findings, bool by_hand,
                         rf_error **err);

/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The decisions of the backup timer. */
#pragma once

#include "postinstall/backup/job.h"

/* The scheduled jobs in the order in which they run. All start to wait now, however long the first one takes. The
 * caller frees the array. */
struct rf_job *rf_backup_agenda(const rf_node_model *model, size_t *ret_count);

/* Whether the job's schedule, a changed placement or a new backup to copy calls for it. */
bool rf_backup_is_due(const rf_node_model *model, struct rf_job job);

/* Whether a due job can start now. While `apply` holds the node lock, none does. */
bool rf_backup_may_start(const rf_node_model *model, struct rf_job job);

/* Whether jobs of this kind would wait for the repository lock of a live restore. */
bool rf_backup_waits_for_restore(const rf_node_model *model, enum rf_job_kind kind);

/* Whether the job has become overdue, or has ceased to be, since that was last reported. */
bool rf_backup_overdue_changed(const rf_node_model *model, struct rf_job job, time_t now, bool *ret_overdue);

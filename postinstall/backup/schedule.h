/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Which backup jobs this node has, when they are due, and how they stand. */
#pragma once

#include "postinstall/backup/job.h"

#include <time.h>

#define RF_BACKUP_OVERDUE_HOURS 36

/* The jobs that the profile schedules on this node, in the order in which they run. Guests count once they are
 * provisioned. The caller frees the array. */
struct rf_job *rf_backup_jobs(const rf_node_model *model, size_t *ret_count);

/* Whether a job with this record should run now. Uses the local time zone. */
bool rf_job_due(const rf_profile *profile, enum rf_job_kind kind, const json_t *record, time_t now);

/* Whether it is a backup without a success for RF_BACKUP_OVERDUE_HOURS. */
bool rf_job_overdue(enum rf_job_kind kind, const json_t *record, time_t now);

/* The member "backup" of `status --json`, which the caller owns; NULL if the profile has no backups:
 * {"repository", "healthy", "key_exported", "jobs": [{"id", "kind", "guest", "title", "running", "overdue", …}]} with
 * "success", "failure" and "skipped" as in rf_job_record. Contacts nothing. */
json_t *rf_backup_status(const rf_node_model *model);

/* The same for people; "" for NULL. The caller frees it. */
char *rf_backup_status_text(const json_t *status);

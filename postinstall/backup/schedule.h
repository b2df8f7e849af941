/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Which backup jobs this node has, and when they are due. */
#pragma once

#include "postinstall/backup/job.h"

#include <time.h>

/* Follows a guest's name in the output of `backup run`. Workstations search for it, so the wording must stay. */
#define RF_BACKUP_UNCOVERED " is not backed up, because it is not set up or not confirmed on this node"

/* Whether the guest is provisioned, runs on this node and is not excluded from backups. */
bool rf_backup_covers(const struct rf_node_guest *guest);

/* The jobs that the profile schedules on this node. The caller frees the array. */
struct rf_job *rf_backup_jobs(const rf_node_model *model, size_t *ret_count);

/* Puts the identity first and then the guests from small to large, so that a long backup delays few others. */
void rf_backup_jobs_sort(struct rf_job *jobs, size_t count);

/* Seconds since the job's last success, or since it was first scheduled. */
time_t rf_job_waiting(const json_t *record, time_t now);

/* Whether a job with this record should run now. Uses the local time zone. */
bool rf_job_due(const rf_profile *profile, struct rf_job job, const json_t *record, time_t now);

/* The job's `backup.every` plus half of it, or plus two hours if that is more. */
unsigned rf_backup_overdue_hours(const rf_profile *profile, struct rf_job job);

/* Whether it is a backup or copy without a success for that long. */
bool rf_job_overdue(const rf_profile *profile, struct rf_job job, const json_t *record, time_t now);

/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Backup jobs: each runs alone, reports events and keeps a record of its last success and failure. */
#pragma once

#include "postinstall/backup/context.h"

enum rf_job_kind {
    RF_JOB_BACKUP,
    RF_JOB_NODE,
    RF_JOB_PRUNE,
    RF_JOB_COPY,
    RF_JOB_CHECK,
    RF_JOB_TEST,
    RF_JOB_RESTORE,
    RF_JOB_KINDS
};

struct rf_job {
    enum rf_job_kind kind;
    const struct rf_node_guest *guest; /* NULL for the kinds that concern the node or the repository */
};

/* Adds its results to `details`; the member "skipped" gives the reason why it did nothing. With
 * "unrecorded", its success leaves the record as it was. */
typedef int rf_job_work(struct rf_backup *backup, const struct rf_node_guest *guest, const void *data, json_t *details,
                        rf_error **err);

/* "backup", "backup-test", … */
const char *rf_job_kind_name(enum rf_job_kind kind);

/* Whether jobs of this kind have a guest. */
bool rf_job_per_guest(enum rf_job_kind kind);

/* Whether jobs of this kind write snapshots. */
static inline bool rf_job_saves(enum rf_job_kind kind)
{
    return kind == RF_JOB_BACKUP || kind == RF_JOB_NODE;
}

/* The step id of its events, such as "backup/crm", and a name for people. The caller frees them. */
char *rf_job_id(struct rf_job job);
char *rf_job_title(struct rf_job job);

/* Waits for the job's lock and runs `work`. If this process is killed meanwhile, `richtfest backup cleanup` runs. For a
 * backup or restore, the caller holds the guest's claim. */
int rf_job_run(struct rf_backup *backup, struct rf_job job, rf_job_work *work, const void *data, rf_error **err);

/* Whether the job was killed. With `wait`, first waits until it no longer runs. */
bool rf_job_interrupted(const rf_node_model *model, struct rf_job job, bool wait);

/* If it was killed: thaws its guest, removes what it left, and records and reports the failure. */
void rf_job_recover(struct rf_backup *backup, struct rf_job job);

/* {"since", "running", "success": {"time", …}, "failure": {"time", "message"}, "skipped": {"time", "message"},
 * "overdue"}, all optional. The caller owns it; never NULL. */
json_t *rf_job_record(const rf_node_model *model, struct rf_job job);

/* Sets a member of the record to `value`, which is taken over, unless the job is running. */
void rf_job_note(const rf_node_model *model, struct rf_job job, const char *key, json_t *value);

/* Since when a guest's backups have all been crash-consistent, from the last success; 0 if that one was not. */
time_t rf_job_unfrozen_since(const json_t *success);

/* One line about a success, from its record. The caller frees it. */
char *rf_job_summary(enum rf_job_kind kind, const json_t *success);

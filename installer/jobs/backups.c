/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/jobs/backups.h"

#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/run/node_lock.h"
#include "postinstall/backup/live.h"
#include "postinstall/backup/offsite.h"
#include "postinstall/backup/schedule.h"
#include "postinstall/backup/survey.h"
#include "postinstall/cluster/recovery.h"
#include "postinstall/model/claim.h"
#include "postinstall/model/placement.h"

#include <string.h>

struct rf_job *rf_backup_agenda(const rf_node_model *model, size_t *ret_count)
{
    struct rf_job *jobs = rf_backup_jobs(model, ret_count);
    for (size_t i = 0; i < *ret_count; i++) {
        rf_autojson json_t *record = rf_job_record(model, jobs[i]);
        if (!json_object_get(record, "since"))
            rf_job_note(model, jobs[i], "since", json_integer(time(NULL)));
    }
    rf_backup_jobs_sort(jobs, *ret_count);
    return jobs;
}

bool rf_backup_waits_for_restore(const rf_node_model *model, enum rf_job_kind kind)
{
    return (kind == RF_JOB_PRUNE || kind == RF_JOB_CHECK) && rf_live_any(model);
}

static bool has_backup(const rf_node_model *model, const struct rf_node_guest *guest)
{
    rf_autojson json_t *record = rf_survey_record(model, (struct rf_job){guest ? RF_JOB_BACKUP : RF_JOB_NODE, guest});
    return json_object_get(record, "success") != NULL;
}

/* Waiting would delay the other guests' backups. Only a transfer is awaited, because the next one may follow at
 * once. */
static bool is_claimed(const struct rf_node_guest *guest)
{
    const char *name = guest->asked->name;
    rf_autoobstacle struct rf_obstacle obstacle = rf_claim_obstacle(guest->node, name, RF_OP_BACKUP);
    return (obstacle.reason && obstacle.operation != RF_OP_REPLICATE) ||
           rf_placement_refuse_now(guest->node, name, rf_operations[RF_OP_BACKUP].refused, NULL) < 0;
}

bool rf_backup_may_start(const rf_node_model *model, struct rf_job job)
{
    rf_autolock struct rf_lock lock = {0};
    if (job.kind != RF_JOB_BACKUP && job.kind != RF_JOB_NODE && !has_backup(model, job.guest))
        return false;
    if (job.kind == RF_JOB_BACKUP && is_claimed(job.guest))
        return false;
    rf_autojson json_t *copying = rf_job_record(model, (struct rf_job){RF_JOB_COPY, NULL});
    if (rf_backup_waits_for_restore(model, job.kind) ||
        (job.kind == RF_JOB_PRUNE && json_object_get(copying, "running")))
        return false;
    rf_autofree char *run = rf_node_path(model, RF_RUN_DIR);
    return rf_node_lock_try(run, "richtfest backup due", &lock, NULL) > 0;
}

/* The recovery of a cluster takes the guests' placement from the identity's backups. */
static bool placement_changed(const rf_node_model *model, struct rf_job job)
{
    rf_autojson json_t *record = job.kind == RF_JOB_NODE ? rf_job_record(model, job) : NULL;
    rf_autofree char *hosted = rf_recovery_hosted(model->cluster);
    const char *saved = rf_json_string(json_object_get(record, "success"), "hosted");
    return record && hosted && !json_object_get(record, "failure") && (!saved || strcmp(saved, hosted) != 0);
}

bool rf_backup_is_due(const rf_node_model *model, struct rf_job job)
{
    rf_autojson json_t *record = rf_survey_record(model, job);
    return !json_object_get(record, "running") &&
           (rf_job_due(model->profile, job, record, time(NULL)) || placement_changed(model, job) ||
            (job.kind == RF_JOB_COPY && rf_offsite_behind(model)));
}

bool rf_backup_overdue_changed(const rf_node_model *model, struct rf_job job, time_t now, bool *ret_overdue)
{
    rf_autojson json_t *record = rf_survey_record(model, job);
    *ret_overdue = rf_job_overdue(model->profile, job, record, now);
    return *ret_overdue != rf_json_true(record, "overdue");
}

/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/status.h"

#include "base/core/memory.h"
#include "base/core/units.h"
#include "postinstall/backup/keys.h"
#include "postinstall/backup/live.h"
#include "postinstall/backup/problems.h"
#include "postinstall/backup/schedule.h"
#include "postinstall/backup/survey.h"

static json_t *job_status(const rf_node_model *model, struct rf_job job)
{
    rf_autojson json_t *record = rf_survey_record(model, job);
    rf_autofree char *id = rf_job_id(job), *title = rf_job_title(job);
    json_t *success = json_object_get(record, "success");
    rf_autofree char *summary = rf_job_summary(job.kind, success);
    json_object_set_new(success, "message", json_string(summary));
    return json_pack("{s:s,s:s,s:s*,s:s,s:b,s:b,s:O*,s:O*,s:O*,s:O*}", "id", id, "kind", rf_job_kind_name(job.kind),
                     "guest", job.guest ? job.guest->asked->name : NULL, "title", title, "running",
                     json_object_get(record, "running") != NULL, "overdue",
                     rf_job_overdue(model->profile, job, record, time(NULL)), "success", success, "failure",
                     json_object_get(record, "failure"), "skipped", json_object_get(record, "skipped"), "outdated",
                     json_object_get(record, "outdated"));
}

json_t *rf_backup_status(const rf_node_model *model)
{
    if (!model->profile->backup.repository)
        return NULL;
    size_t count;
    rf_autofree struct rf_job *jobs = rf_backup_jobs(model, &count);
    rf_autojson json_t *findings = rf_survey_findings(model);
    json_t *list = json_array(), *problems = rf_backup_problems(model, findings, time(NULL));
    bool healthy = true;
    for (size_t i = 0; i < json_array_size(problems); i++)
        healthy = healthy && !rf_json_true(json_array_get(problems, i), "fails");
    for (size_t i = 0; i < count; i++) {
        json_t *job = job_status(model, jobs[i]);
        healthy = healthy && !json_object_get(job, "failure") && !rf_json_true(job, "overdue");
        json_array_append_new(list, job);
    }
    return json_pack("{s:s,s:b,s:b,s:o,s:o,s:b,s:O*,s:O*,s:o*}", "repository", model->profile->backup.repository,
                     "healthy", healthy, "key_exported", rf_backup_key_exported(model), "jobs", list, "problems",
                     problems, "read_only", model->profile->backup.read_only, "append_only",
                     json_object_get(findings, "append_only"), "error", json_object_get(findings, "error"), "restores",
                     rf_live_status(model));
}

static void append_outcome(char **text, const json_t *job, const char *key, const char *label)
{
    const json_t *outcome = json_object_get(job, key);
    rf_autofree char *date = rf_date_text(rf_json_integer(outcome, "time", 0));
    if (rf_json_string(outcome, "message"))
        rf_append(text, "    %s %s: %s\n", label, date, rf_json_string(outcome, "message"));
}

char *rf_backup_status_text(const json_t *status)
{
    if (!status)
        return rf_strdup("");
    const json_t *jobs = json_object_get(status, "jobs");
    char *text = rf_format("Backups to %s\n", rf_json_string(status, "repository"));
    const json_t *append_only = json_object_get(status, "append_only");
    if (append_only)
        rf_append(&text, "  %s\n",
                  json_is_true(append_only) ? "The repository is append-only."
                                            : "The repository is not append-only: this node can delete its backups.");
    if (rf_json_string(status, "error"))
        rf_append(&text, "  FAILED to open the repository: %s\n", rf_json_string(status, "error"));
    rf_live_status_text(&text, json_object_get(status, "restores"));
    for (size_t i = 0; i < json_array_size(jobs); i++) {
        const json_t *job = json_array_get(jobs, i);
        rf_append(&text, "  %s%s%s%s\n", rf_json_string(job, "title"),
                  json_object_get(job, "success")    ? ""
                  : json_object_get(job, "outdated") ? ": none since the disk or the repository has changed"
                                                     : ": none yet",
                  rf_json_true(job, "running") ? " (running)" : "", rf_json_true(job, "overdue") ? " (OVERDUE)" : "");
        append_outcome(&text, job, "success", "ok");
        append_outcome(&text, job, "failure", "FAILED");
        append_outcome(&text, job, "skipped", "skipped");
    }
    if (!rf_json_true(status, "key_exported"))
        rf_append(&text,
                  "  Warning: the repository's password has not been exported, so no backup survives the loss of "
                  "this node; run 'richtfest state export' and keep the file elsewhere.\n");
    return text;
}

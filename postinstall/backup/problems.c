/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postinstall/backup/problems.h"

#include "base/core/file.h"
#include "base/core/installed.h"
#include "base/core/memory.h"
#include "postinstall/backup/conflict.h"
#include "postinstall/backup/keys.h"
#include "postinstall/backup/live.h"
#include "postinstall/backup/rotation.h"
#include "postinstall/backup/schedule.h"
#include "postinstall/backup/survey.h"
#include "postinstall/model/lineage.h"

#include <string.h>

#define REPOSITORY "backup-repository"

enum { HOUR = 3600, DAY = 24 * HOUR, MISSED_TESTS = 2 };
enum effect { WARNS, FAILS };

RF_PRINTF(5, 6)
static void add(json_t *problems, enum effect effect, const char *subject, const char *suffix, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    rf_autofree char *message = rf_format_list(format, args);
    va_end(args);
    json_array_append_new(
        problems, json_pack("{s:s+,s:s,s:b}", "key", subject, suffix, "message", message, "fails", effect == FAILS));
}

static const char *subject_of(const char *job)
{
    return strchr(job, '/') ? strchr(job, '/') + 1 : "the node's identity";
}

static void add_repository(json_t *problems, const rf_profile *profile, const json_t *findings)
{
    const json_t *future = json_object_get(findings, "future");
    rf_autofree char *ids = NULL;
    const char *job;
    json_t *value;
    for (size_t i = 0; i < json_array_size(future); i++)
        rf_append(&ids, " %.8s", json_string_value(json_array_get(future, i)));
    if (json_object_get(findings, "error"))
        add(problems, FAILS, REPOSITORY, "",
            "the backup repository cannot be opened; 'sudo richtfest status' shows the cause");
    if (json_object_get(findings, "damaged"))
        add(problems, FAILS, REPOSITORY, "/damaged",
            "data in the repository is missing or unreadable, so new backups may lack it too; run 'sudo richtfest "
            "backup check --full' on this node, and see " RF_DOCS "/how-to/backup.md#repair-a-repository");
    if (json_object_get(findings, "unreadable"))
        add(problems, FAILS, REPOSITORY, "/unreadable",
            "the file snapshots/%s of the repository is corrupt, so a backup is missing; see " RF_DOCS
            "/how-to/backup.md#repair-a-repository",
            json_string_value(json_array_get(json_object_get(findings, "unreadable"), 0)));
    if (ids)
        add(problems, FAILS, REPOSITORY, "/future",
            "backups are dated in the future, so restores skip them; check the clock, and if it is right, remove them "
            "with restic's 'forget%s'",
            ids);
    json_object_foreach(json_object_get(findings, "lost"), job, value)
    {
        add(problems, FAILS, job, "/missing",
            "backups of %s have vanished from the repository before they expired; find the cause, then run 'sudo "
            "richtfest backup check --acknowledge'",
            subject_of(job));
    }
    if (rf_json_true(findings, "on_node"))
        add(problems, WARNS, REPOSITORY, "/local",
            "the backup repository is on the node's own disks and would be lost with them; move it to other storage");
    if (profile->backup.read_only)
        add(problems, WARNS, REPOSITORY, "/read-only",
            "this node makes no backups; remove `backup.read_only` unless this is a rehearsal");
}

static void add_copy(json_t *problems, const rf_node_model *model, const char *id)
{
    rf_autojson json_t *findings = rf_survey_copy_findings(model);
    rf_autofree char *names = NULL;
    const char *job;
    json_t *value;
    json_object_foreach(json_object_get(findings, "lost"), job, value)
    {
        rf_append(&names, "%s%s", names ? ", " : "", subject_of(job));
    }
    if (names)
        add(problems, FAILS, id, "/missing",
            "backups of %s have vanished from the off-site copy before they expired, and the first repository no "
            "longer "
            "has them; find the cause, then run 'sudo richtfest backup copy --acknowledge'",
            names);
    if (json_object_get(findings, "damaged"))
        add(problems, FAILS, id, "/damaged",
            "backups in the off-site copy cannot be restored, because data is missing or damaged; see " RF_DOCS
            "/how-to/backup.md#repair-the-copy");
}

static void add_backup(json_t *problems, const struct rf_node_guest *guest, const char *id, const json_t *record,
                       const json_t *findings, time_t now)
{
    const char *name = guest->asked->name, *conflict = rf_json_string(json_object_get(findings, "conflicts"), name);
    const time_t unfrozen = rf_job_unfrozen_since(json_object_get(record, "success"));
    if (conflict && !json_object_get(record, "success") && strcmp(conflict, rf_lineage_of(guest).id) == 0 &&
        !rf_conflict_confirmed(guest))
        add(problems, FAILS, id, "/lineage",
            "%s is not backed up, because the backups under its name are of another disk; run 'sudo richtfest backup "
            "restore %s' or 'sudo richtfest backup confirm %s'",
            name, name, name);
    /* The hour lets the next daily backup end, so that a single unfrozen one raises no alert. */
    if (unfrozen && now - unfrozen > DAY + HOUR)
        add(problems, WARNS, id, "/consistency",
            "the backups of %s have been only crash-consistent for more than a day; start the QEMU guest agent in it",
            name);
}

/* The leader warns for all that share the password, and a locked node cannot read it. */
static bool needs_export(const rf_node_model *model)
{
    rf_autofree char *password = rf_backup_keys_path(model, "password");
    return rf_exists(password) && rf_backup_keys_writable(model) && !rf_backup_key_exported(model);
}

static void add_job(json_t *problems, const rf_node_model *model, struct rf_job job, const json_t *findings, time_t now)
{
    rf_autojson json_t *record = rf_survey_record(model, job);
    rf_autofree char *id = rf_job_id(job);
    if (job.kind == RF_JOB_BACKUP)
        add_backup(problems, job.guest, id, record, findings, now);
    if (job.kind == RF_JOB_COPY)
        add_copy(problems, model, id);
    if (job.kind == RF_JOB_TEST &&
        rf_job_waiting(record, now) > (time_t)model->profile->backup.test * MISSED_TESTS * DAY + DAY / 2)
        add(problems, WARNS, id, "/overdue",
            "no restore test of %s has passed for two periods; 'sudo richtfest status' shows why",
            job.guest->asked->name);
    if (job.kind == RF_JOB_NODE && now - rf_json_integer(record, "since", now) > DAY && needs_export(model))
        add(problems, WARNS, "backup-key", "",
            "the backup password has not been exported, so no backup survives the loss of this node; run 'richtfest "
            "state export' and keep the file elsewhere");
}

static void add_restores(json_t *problems, const rf_node_model *model)
{
    rf_autojson json_t *restores = rf_live_status(model);
    for (size_t i = 0; i < json_array_size(restores); i++) {
        const json_t *restore = json_array_get(restores, i);
        const char *name = rf_json_string(restore, "guest"), *problem = rf_json_string(restore, "problem");
        rf_autofree char *id = rf_format("backup-restore/%s", name);
        add(problems, WARNS, id, "/live", "%s is not backed up until its live restore has finished", name);
        if (problem)
            add(problems, FAILS, id, json_object_get(restore, "lost") ? "/lost" : "/stalled",
                "the live restore of %s cannot finish: %s", name, problem);
    }
}

static void add_passwords(json_t *problems, const rf_node_model *model)
{
    const bool read_only = model->profile->backup.read_only;
    if (rf_backup_rotation_pending(model))
        add(problems, WARNS, "backup-key", "/old",
            "a former admin's backup password still works; %srun 'richtfest state export', then 'richtfest backup "
            "login'",
            read_only ? "remove `backup.read_only`, " : "");
    if (rf_backup_password_revoked(model))
        add(problems, WARNS, "backup-key", "/unchanged",
            "a former admin may know this node's backup password; run 'richtfest admin revoke NAME' %s",
            read_only ? "on the node that writes to the repository, then 'richtfest backup login' here" : "again");
}

json_t *rf_backup_problems(const rf_node_model *model, const json_t *findings, time_t now)
{
    size_t count;
    rf_autofree struct rf_job *jobs = rf_backup_jobs(model, &count);
    json_t *problems = json_array();
    add_repository(problems, model->profile, findings);
    add_restores(problems, model);
    for (size_t i = 0; i < count; i++)
        add_job(problems, model, jobs[i], findings, now);
    add_passwords(problems, model);
    return problems;
}

json_t *rf_backup_former_status(const rf_node_model *model)
{
    rf_autofree char *record = model->profile->backup.repository ? NULL : rf_backup_rotation_record(model);
    if (!record)
        return NULL;
    json_t *problems = json_array();
    add(problems, WARNS, "backup-key", "/old",
        "a former admin's backup password still works; restore the `backup` section to remove it, or delete %s once "
        "that repository is gone",
        record);
    return json_pack("{s:o}", "problems", problems);
}

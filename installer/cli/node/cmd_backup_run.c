/* SPDX-License-Identifier: GPL-3.0-or-later */
/* richtfest backup run, test, check, prune, copy, and the timer's due and cleanup. */
#include "base/core/installed.h"
#include "base/core/memory.h"
#include "base/core/paths.h"
#include "installer/cli/node/backup_command.h"
#include "installer/jobs/backups.h"
#include "installer/run/actor.h"
#include "installer/system/identity.h"
#include "postinstall/backup/maintain.h"
#include "postinstall/backup/offsite.h"
#include "postinstall/backup/open.h"
#include "postinstall/backup/partial.h"
#include "postinstall/backup/save.h"
#include "postinstall/backup/schedule.h"
#include "postinstall/backup/survey.h"
#include "postinstall/cluster/recovery.h"
#include "postinstall/model/restoring.h"
#include "postinstall/restore/restore_test.h"

#include <string.h>

struct options {
    bool full, accept_loss, scheduled;
    const char *at;
};

static int work_guest(struct rf_backup *backup, const struct rf_node_guest *guest, const void *data, json_t *details,
                      rf_error **err)
{
    return rf_backup_guest(backup, guest, ((const struct options *)data)->full, details, err);
}

static int work_node(struct rf_backup *backup, const struct rf_node_guest *guest, const void *data, json_t *details,
                     rf_error **err)
{
    rf_autosecret char *identity = NULL;
    (void)guest;
    (void)data;
    if (rf_backup_open(backup, RF_BACKUP_WRITE, err) < 0 ||
        rf_identity_read(RF_STATE_DIR, backup->model->profile, &identity, err) < 0)
        return -1;
    rf_autofree char *hosted = rf_recovery_hosted(backup->model->cluster);
    json_object_set_new(details, "hosted", json_string(hosted));
    return rf_backup_node(backup, identity, details, err);
}

static int work_copy(struct rf_backup *backup, const struct rf_node_guest *guest, const void *data, json_t *details,
                     rf_error **err)
{
    (void)guest;
    rf_autofree char *unit = rf_actor_unit();
    const bool by_hand = strcmp(unit, RF_OFFSITE_UNIT) != 0;
    return rf_offsite_update(backup, ((const struct options *)data)->accept_loss, by_hand, details, err);
}

static int work_prune(struct rf_backup *backup, const struct rf_node_guest *guest, const void *data, json_t *details,
                      rf_error **err)
{
    (void)guest;
    return rf_backup_prune(backup, ((const struct options *)data)->scheduled, details, err);
}

static int work_check(struct rf_backup *backup, const struct rf_node_guest *guest, const void *data, json_t *details,
                      rf_error **err)
{
    (void)guest;
    const struct options *options = data;
    return rf_backup_check(backup, options->full, options->accept_loss, details, err);
}

static int work_test(struct rf_backup *backup, const struct rf_node_guest *guest, const void *data, json_t *details,
                     rf_error **err)
{
    return rf_restore_test(backup, guest, ((const struct options *)data)->at, details, err);
}

static rf_job_work *const works[RF_JOB_KINDS] = {
    [RF_JOB_BACKUP] = work_guest, [RF_JOB_NODE] = work_node,   [RF_JOB_COPY] = work_copy,
    [RF_JOB_PRUNE] = work_prune,  [RF_JOB_CHECK] = work_check, [RF_JOB_TEST] = work_test};

/* Its claim refuses the backup of a guest in a live restore. */
static void report_uncovered(struct rf_backup_command *command, const struct rf_node_guest *guest,
                             const struct options *options)
{
    if (!guest->asked->backup || !rf_guest_is_local(guest) || rf_backup_covers(guest))
        return;
    if (rf_guest_restoring(guest))
        rf_backup_command_job(command, (struct rf_job){RF_JOB_BACKUP, guest}, work_guest, options);
    else
        fprintf(stderr, "richtfest: warning: %s" RF_BACKUP_UNCOVERED "\n", guest->asked->name);
}

static void run_all(struct rf_backup_command *command, enum rf_job_kind kind, const struct options *options)
{
    const rf_node_model *model = command->call->node.model;
    size_t count = 0;
    rf_autofree struct rf_job *jobs = kind == RF_JOB_BACKUP ? rf_backup_agenda(model, &count) : NULL;
    for (size_t i = 0; i < count; i++)
        if (rf_job_saves(jobs[i].kind))
            rf_backup_command_job(command, jobs[i], works[jobs[i].kind], options);
    for (size_t i = 0; kind == RF_JOB_BACKUP && i < model->guests_count; i++)
        report_uncovered(command, &model->guests[i], options);
    for (size_t i = 0; kind == RF_JOB_TEST && i < model->guests_count; i++)
        if (rf_backup_covers(&model->guests[i]))
            rf_backup_command_job(command, (struct rf_job){kind, &model->guests[i]}, works[kind], options);
    if (!rf_job_per_guest(kind))
        rf_backup_command_job(command, (struct rf_job){kind, NULL}, works[kind], options);
}

static int permit(const rf_node_model *model, enum rf_job_kind kind, rf_error **err)
{
    if (kind != RF_JOB_CHECK && kind != RF_JOB_TEST && rf_backup_writable(model, err) < 0)
        return -1;
    if (kind == RF_JOB_PRUNE && model->profile->backup.prune != RF_PRUNE_NODE)
        return rf_fail(err, RF_FAILED,
                       "the profile has `backup.prune: elsewhere`; prune from the machine that may delete");
    if (kind == RF_JOB_COPY && !model->profile->backup.copy.repository)
        return rf_fail(err, RF_BAD_PROFILE,
                       "the node's profile has no `backup.copy`; see " RF_DOCS "/how-to/backup.md");
    if (rf_backup_waits_for_restore(model, kind))
        return rf_fail(err, RF_FAILED,
                       "a live restore has locked the repository; 'richtfest status' shows its progress");
    return 0;
}

/* The jobs of one kind for the named guests; without names, for all that are backed up. */
static int run_by_hand(struct rf_call *call, rf_error **err)
{
    const enum rf_job_kind kind = *(const enum rf_job_kind *)call->command->variant;
    const struct options *options = call->options;
    const rf_node_model *model = call->node.model;
    rf_autobackupcommand struct rf_backup_command command = rf_backup_command(call);
    if (rf_backup_configured(model, err) < 0)
        return -1;
    for (char **name = call->words; *name; name++)
        if (!rf_find_guest(model, *name, RF_HINT_LIST, err))
            return -1;
    if (permit(model, kind, err) < 0)
        return -1;
    rf_backup_command_report(&command);
    for (char **name = call->words; *name; name++)
        rf_backup_command_job(&command, (struct rf_job){kind, rf_node_guest_named(model, *name)}, works[kind], options);
    if (!call->count)
        run_all(&command, kind, options);
    if (kind == RF_JOB_BACKUP)
        rf_backup_forget_files(model);
    return rf_backup_command_end(&command, "finished");
}

/* An idle timer run opens no report, and so leaves no trace. */
static struct rf_backup_command *reporting(struct rf_backup_command *timer)
{
    timer->call->audience = RF_AUDIENCE_JSON;
    if (!timer->call->session.events)
        rf_backup_command_report(timer);
    return timer;
}

/* `only` is the id of a job to wait for, or NULL for all that have ended. */
static void recover_jobs(struct rf_backup_command *timer, const char *only)
{
    const rf_node_model *model = timer->call->node.model;
    for (enum rf_job_kind kind = 0; kind < RF_JOB_KINDS; kind++)
        for (size_t i = 0; i < (rf_job_per_guest(kind) ? model->guests_count : 1); i++) {
            const struct rf_job job = {kind, rf_job_per_guest(kind) ? &model->guests[i] : NULL};
            rf_autofree char *id = rf_job_id(job);
            if ((!only || strcmp(only, id) == 0) && rf_job_interrupted(model, job, only != NULL))
                rf_job_recover(&reporting(timer)->backup, job);
        }
}

static void report_overdue(struct rf_backup_command *timer, struct rf_job job)
{
    const rf_node_model *model = timer->call->node.model;
    bool overdue;
    if (!rf_backup_overdue_changed(model, job, time(NULL), &overdue))
        return;
    rf_autofree char *id = rf_job_id(job), *step = rf_format("%s/overdue", id), *title = rf_job_title(job);
    rf_autofree char *message =
        overdue ? rf_format("overdue: none has succeeded for more than %u hours; see 'richtfest status'",
                            rf_backup_overdue_hours(model->profile, job))
                : rf_strdup("no longer overdue");
    rf_emit(reporting(timer)->backup.env->events, &(struct rf_event){.step = step,
                                                                     .title = title,
                                                                     .state = overdue ? RF_STATE_FAILED : RF_DONE,
                                                                     .message = message,
                                                                     .seconds = -1,
                                                                     .code = overdue ? RF_FAILED : RF_OK});
    rf_job_note(model, job, "overdue", json_boolean(overdue));
}

static void start(struct rf_backup_command *timer, struct rf_job job)
{
    static const struct options defaults = {.scheduled = true};
    if (job.kind == RF_JOB_COPY) /* if it never starts, it becomes overdue */
        rf_run_argv(timer->backup.env->runner, RF_ARGV("systemctl", "start", "--no-block", RF_OFFSITE_UNIT), NULL);
    else
        rf_backup_command_job(reporting(timer), job, works[job.kind], &defaults);
}

static int due(struct rf_call *call, rf_error **err)
{
    (void)err;
    rf_autobackupcommand struct rf_backup_command timer = rf_backup_command(call);
    size_t count;
    const rf_node_model *model = call->node.model;
    recover_jobs(&timer, NULL);
    rf_partial_expire(model);
    rf_autofree struct rf_job *jobs = rf_backup_agenda(model, &count);
    if (model->profile->backup.repository && rf_survey_due(model))
        rf_backup_open(&timer.backup, RF_BACKUP_READ, NULL); /* `status` reports the findings or the failure */
    rf_backup_compare_files(&timer.backup, false);
    for (size_t i = 0; i < count; i++) {
        if (rf_backup_is_due(model, jobs[i]) && rf_backup_may_start(model, jobs[i]))
            start(&timer, jobs[i]);
        report_overdue(&timer, jobs[i]);
    }
    if (call->session.events)
        rf_backup_compare_files(&timer.backup, true);
    return call->session.events ? rf_backup_command_end(&timer, "the scheduled backup jobs have ended") : RF_OK;
}

static int cleanup(struct rf_call *call, rf_error **err)
{
    /* systemd runs ExecStopPost even if ExecCondition found no backup section: every five minutes on such a node. */
    const char *result = getenv("SERVICE_RESULT");
    if (result && strcmp(result, "exec-condition") == 0)
        return RF_OK;
    if (rf_on_node_open_partly(&call->node, err) < 0)
        return -1;
    rf_autobackupcommand struct rf_backup_command timer = rf_backup_command(call);
    recover_jobs(&timer, call->words[0]);
    return call->session.events ? rf_backup_command_end(&timer, "cleaned up after an interrupted backup job") : RF_OK;
}

#define JOB(kind, guests)                                                                                              \
    .variant = &(const enum rf_job_kind){kind}, .words = {0, guests, "expected no argument"},                          \
    .access = RF_ACCESS_PARTLY, .outlives_session = true

const struct rf_subcommand rf_cmd_backup_run = {
    RF_OPERATION("backup run", "[GUEST…] [--full] [--json]", run_by_hand),
    .summary = "back up guests now",
    .help = "Without GUEST, backs up the node's identity and all its guests except those with `backup: false`.\n",
    RF_OPTIONS(RF_FLAG(full, "full", "read the whole disk instead of the changed segments"), RF_OPTION_EVENTS),
    JOB(RF_JOB_BACKUP, RF_MANY),
    .effects = RF_CHANGES_BACKUPS,
    .staff = RF_STAFF_GUESTS,
};

const struct rf_subcommand rf_cmd_backup_test = {
    RF_OPERATION("backup test", "[GUEST…] [--at TIME|ID] [--json]", run_by_hand),
    .summary = "boot backups on an isolated network and run their probes",
    .help = "The guests keep running. A test is skipped if the node lacks the memory for a second copy.\n",
    RF_OPTIONS(RF_TEXT(at, "at", "TIME|ID", "use the last backup by this time, or the one with this id"),
               RF_OPTION_EVENTS),
    JOB(RF_JOB_TEST, RF_MANY),
    .effects = RF_CHANGES_BACKUPS,
};

const struct rf_subcommand rf_cmd_backup_check = {
    RF_OPERATION("backup check", "[--full] [--acknowledge] [--json]", run_by_hand),
    .summary = "verify the backup repository",
    RF_OPTIONS(RF_FLAG(full, "full", "download and verify all data instead of a twelfth"),
               RF_FLAG(accept_loss, "acknowledge", "clear the alert about backups that have vanished"),
               RF_FLAG(accept_loss, "accept-loss", "same as --acknowledge"), RF_OPTION_EVENTS),
    JOB(RF_JOB_CHECK, 0),
    .effects = RF_CHANGES_BACKUPS,
};

const struct rf_subcommand rf_cmd_backup_prune = {
    RF_OPERATION("backup prune", "[--json]", run_by_hand),
    .summary = "delete the backups that `backup.keep` no longer covers",
    RF_OPTIONS(RF_OPTION_EVENTS),
    JOB(RF_JOB_PRUNE, 0),
    .effects = RF_CHANGES_BACKUPS | RF_DESTROYS_DATA,
};

const struct rf_subcommand rf_cmd_backup_copy = {
    RF_OPERATION("backup copy", "[--acknowledge] [--json]", run_by_hand),
    .summary = "copy new backups to the second repository now, and repair it",
    RF_OPTIONS(RF_FLAG(accept_loss, "acknowledge", "clear the alert about backups that the copy has lost"),
               RF_FLAG(accept_loss, "accept-loss", "same as --acknowledge"), RF_OPTION_EVENTS),
    JOB(RF_JOB_COPY, 0),
    .effects = RF_CHANGES_BACKUPS,
};

const struct rf_subcommand rf_cmd_backup_due = {
    RF_HIDDEN_COMMAND("backup due", "", due),
    .summary = "run the backup jobs that are due (run by a timer)",
    .access = RF_ACCESS_PARTLY,
    .effects = RF_CHANGES_BACKUPS | RF_DESTROYS_DATA,
};

const struct rf_subcommand rf_cmd_backup_cleanup = {
    RF_HIDDEN_COMMAND("backup cleanup", "[JOB]", cleanup),
    .summary = "thaw guests and report the failure after a backup job was killed",
    .words = {0, 1, "expected at most one job"},
    .effects = RF_CHANGES_BACKUPS | RF_CHANGES_GUEST,
};

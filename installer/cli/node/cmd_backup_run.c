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
#include "postinstall/model/claim.h"
#include "postinstall/model/placement.h"
#include "postinstall/model/restoring.h"
#include "postinstall/restore/restore_test.h"

#include <string.h>

struct options {
    bool json, full, accept_loss, scheduled;
    const char *at;
};

#define JSON_OPTION RF_OPTION_FLAG(struct options, json, "json", "print events as JSON lines")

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
    const rf_node_model *model = command->node.model;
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

/* The jobs of one kind for the named guests; without names, for all that are backed up. */
static int run_kind(struct rf_backup_command *command, enum rf_job_kind kind, char **names, int count,
                    const struct options *options)
{
    for (int i = 0; i < count; i++)
        rf_backup_command_job(command, (struct rf_job){kind, rf_backup_command_guest(command, names[i], NULL)},
                              works[kind], options);
    if (!count)
        run_all(command, kind, options);
    if (kind == RF_JOB_BACKUP)
        rf_backup_forget_files(command->node.model);
    return rf_backup_command_end(command, "finished");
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

static int run_by_hand(const struct rf_subcommand *self, int argc, char **argv, enum rf_job_kind kind)
{
    struct options options = {0};
    rf_autobackupcommand struct rf_backup_command command = {0};
    rf_error *error = NULL;
    char **names;
    const int count = rf_read_options(self, argc, argv, &options, &names);
    if (count < 0)
        return RF_USAGE;
    if (count && !rf_job_per_guest(kind))
        return rf_say_usage(self, "expected no argument");
    if (rf_backup_command_open(&command, &error) < 0 || rf_backup_configured(command.node.model, &error) < 0)
        return rf_say_error(error);
    for (int i = 0; i < count; i++)
        if (!rf_backup_command_guest(&command, names[i], &error))
            return rf_say_error(error);
    if (permit(command.node.model, kind, &error) < 0)
        return rf_say_error(error);
    rf_backup_command_report(&command, options.json);
    return run_kind(&command, kind, names, count, &options);
}

static int run(const struct rf_subcommand *self, int argc, char **argv)
{
    return run_by_hand(self, argc, argv, RF_JOB_BACKUP);
}

static int test(const struct rf_subcommand *self, int argc, char **argv)
{
    return run_by_hand(self, argc, argv, RF_JOB_TEST);
}

static int check(const struct rf_subcommand *self, int argc, char **argv)
{
    return run_by_hand(self, argc, argv, RF_JOB_CHECK);
}

static int copy(const struct rf_subcommand *self, int argc, char **argv)
{
    return run_by_hand(self, argc, argv, RF_JOB_COPY);
}

static int prune(const struct rf_subcommand *self, int argc, char **argv)
{
    return run_by_hand(self, argc, argv, RF_JOB_PRUNE);
}

/* An idle timer run opens no report, and so leaves no trace. */
struct timer {
    struct rf_backup_command command;
    bool reporting;
};

static void timer_close(struct timer *timer)
{
    rf_backup_command_close(&timer->command);
}

static struct rf_backup_command *reporting(struct timer *timer)
{
    if (!timer->reporting)
        rf_backup_command_report(&timer->command, true);
    timer->reporting = true;
    return &timer->command;
}

/* `only` is the id of a job to wait for, or NULL for all that have ended. */
static void recover_jobs(struct timer *timer, const char *only)
{
    const rf_node_model *model = timer->command.node.model;
    for (enum rf_job_kind kind = 0; kind < RF_JOB_KINDS; kind++)
        for (size_t i = 0; i < (rf_job_per_guest(kind) ? model->guests_count : 1); i++) {
            const struct rf_job job = {kind, rf_job_per_guest(kind) ? &model->guests[i] : NULL};
            rf_autofree char *id = rf_job_id(job);
            if ((!only || strcmp(only, id) == 0) && rf_job_interrupted(model, job, only != NULL))
                rf_job_recover(&reporting(timer)->backup, job);
        }
}

static void report_overdue(struct timer *timer, struct rf_job job)
{
    const rf_node_model *model = timer->command.node.model;
    bool overdue;
    if (!rf_backup_overdue_changed(model, job, time(NULL), &overdue))
        return;
    rf_autofree char *id = rf_job_id(job), *step = rf_format("%s/overdue", id), *title = rf_job_title(job);
    rf_autofree char *message =
        overdue ? rf_format("overdue: none has succeeded for more than %u hours; see 'richtfest status'",
                            rf_backup_overdue_hours(model->profile))
                : rf_strdup("no longer overdue");
    rf_emit(reporting(timer)->env.events, &(struct rf_event){.step = step,
                                                             .title = title,
                                                             .state = overdue ? RF_STATE_FAILED : RF_DONE,
                                                             .message = message,
                                                             .seconds = -1,
                                                             .code = overdue ? RF_FAILED : RF_OK});
    rf_job_note(model, job, "overdue", json_boolean(overdue));
}

static void start(struct timer *timer, struct rf_job job)
{
    static const struct options defaults = {.scheduled = true};
    if (job.kind == RF_JOB_COPY) /* if it never starts, it becomes overdue */
        rf_run_argv(timer->command.env.runner, RF_ARGV("systemctl", "start", "--no-block", RF_OFFSITE_UNIT), NULL);
    else
        rf_backup_command_job(reporting(timer), job, works[job.kind], &defaults);
}

static int due(const struct rf_subcommand *self, int argc, char **argv)
{
    RF_CLEANUP(timer_close) struct timer timer = {0};
    rf_error *error = NULL;
    size_t count;
    if (!rf_read_options_only(self, argc, argv, NULL))
        return RF_USAGE;
    if (rf_backup_command_open(&timer.command, &error) < 0)
        return rf_say_error(error);
    const rf_node_model *model = timer.command.node.model;
    recover_jobs(&timer, NULL);
    rf_partial_expire(model);
    rf_autofree struct rf_job *jobs = rf_backup_agenda(model, &count);
    if (model->profile->backup.repository && rf_survey_due(model))
        rf_backup_open(&timer.command.backup, RF_BACKUP_READ, NULL); /* `status` reports the findings or the failure */
    rf_backup_compare_files(&timer.command.backup, false);
    for (size_t i = 0; i < count; i++) {
        if (rf_backup_is_due(model, jobs[i]) && rf_backup_may_start(model, jobs[i]))
            start(&timer, jobs[i]);
        report_overdue(&timer, jobs[i]);
    }
    if (timer.reporting)
        rf_backup_compare_files(&timer.command.backup, true);
    return timer.reporting ? rf_backup_command_end(&timer.command, "the scheduled backup jobs have ended") : RF_OK;
}

static int cleanup(const struct rf_subcommand *self, int argc, char **argv)
{
    RF_CLEANUP(timer_close) struct timer timer = {0};
    rf_error *error = NULL;
    char **words;
    const int count = rf_read_options(self, argc, argv, NULL, &words);
    if (count < 0)
        return RF_USAGE;
    if (count > 1)
        return rf_say_usage(self, "expected at most one job");
    /* systemd runs ExecStopPost even if ExecCondition found no backup section: every five minutes on such a node. */
    const char *result = getenv("SERVICE_RESULT");
    if (result && strcmp(result, "exec-condition") == 0)
        return RF_OK;
    if (rf_backup_command_open(&timer.command, &error) < 0)
        return rf_say_error(error);
    recover_jobs(&timer, count ? words[0] : NULL);
    return timer.reporting ? rf_backup_command_end(&timer.command, "cleaned up after an interrupted backup job")
                           : RF_OK;
}

static const struct rf_option run_options[] = {
    RF_OPTION_FLAG(struct options, full, "full", "read the whole disk instead of the changed segments"),
    JSON_OPTION,
    {0}};
static const struct rf_option test_options[] = {
    RF_OPTION_TEXT(struct options, at, "at", "TIME|ID", "use the last backup by this time, or the one with this id"),
    JSON_OPTION,
    {0}};
static const struct rf_option check_options[] = {
    RF_OPTION_FLAG(struct options, full, "full", "download and verify all data instead of a twelfth"),
    RF_OPTION_FLAG(struct options, accept_loss, "acknowledge", "clear the alert about backups that have vanished"),
    RF_OPTION_FLAG(struct options, accept_loss, "accept-loss", "same as --acknowledge"),
    JSON_OPTION,
    {0}};
static const struct rf_option copy_options[] = {
    RF_OPTION_FLAG(struct options, accept_loss, "acknowledge", "clear the alert about backups that the copy has lost"),
    RF_OPTION_FLAG(struct options, accept_loss, "accept-loss", "same as --acknowledge"),
    JSON_OPTION,
    {0}};
static const struct rf_option prune_options[] = {JSON_OPTION, {0}};

const struct rf_subcommand rf_cmd_backup_run = {
    .name = "backup run",
    .usage = "[GUEST…] [--full] [--json]",
    .summary = "back up guests now",
    .options = run_options,
    .help = "Without GUEST, backs up the node's identity and all its guests except those with `backup: false`.\n",
    .outlives_session = true,
    .run = run,
};

const struct rf_subcommand rf_cmd_backup_test = {
    .name = "backup test",
    .usage = "[GUEST…] [--at TIME|ID] [--json]",
    .summary = "boot backups on an isolated network and run their probes",
    .options = test_options,
    .help = "The guests keep running. A test is skipped if the node lacks the memory for a second copy.\n",
    .outlives_session = true,
    .run = test,
};

const struct rf_subcommand rf_cmd_backup_check = {
    .name = "backup check",
    .usage = "[--full] [--acknowledge] [--json]",
    .summary = "verify the backup repository",
    .options = check_options,
    .outlives_session = true,
    .run = check,
};

const struct rf_subcommand rf_cmd_backup_prune = {
    .name = "backup prune",
    .usage = "[--json]",
    .summary = "delete the backups that `backup.keep` no longer covers",
    .options = prune_options,
    .outlives_session = true,
    .run = prune,
};

const struct rf_subcommand rf_cmd_backup_copy = {
    .name = "backup copy",
    .usage = "[--acknowledge] [--json]",
    .summary = "copy new backups to the second repository now, and repair it",
    .options = copy_options,
    .outlives_session = true,
    .run = copy,
};

const struct rf_subcommand rf_cmd_backup_due = {
    .name = "backup due",
    .usage = "",
    .summary = "run the backup jobs that are due (run by a timer)",
    .hidden = true,
    .run = due,
};

const struct rf_subcommand rf_cmd_backup_cleanup = {
    .name = "backup cleanup",
    .usage = "[JOB]",
    .summary = "thaw guests and report the failure after a backup job was killed",
    .hidden = true,
    .run = cleanup,
};

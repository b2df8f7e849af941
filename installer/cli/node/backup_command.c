/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/cli/node/backup_command.h"

#include "base/core/memory.h"
#include "base/core/paths.h"
#include "postinstall/model/claim.h"

#define SPOOL RF_STATE_DIR "/report-backup.spool"

int rf_backup_command_open(struct rf_backup_command *command, rf_error **err)
{
    /* A guest with a broken recipe must not stop the backups of the others. */
    if (rf_on_node_open_partly(&command->node, err) < 0)
        return -1;
    command->session.runner = command->env.runner = rf_runner_real();
    command->session.events = command->env.events = rf_events_new(command->node.profile->node.id);
    rf_events_add(command->env.events, rf_sink_console(STDERR_FILENO));
    command->backup = (struct rf_backup){.env = &command->env, .model = command->node.model};
    return 0;
}

void rf_backup_command_report(struct rf_backup_command *command, bool json)
{
    const rf_profile *profile = command->node.profile;
    rf_session_close(&command->session);
    rf_session_open(&command->session, json ? RF_AUDIENCE_JSON : RF_AUDIENCE_TERMINAL, RF_STATE_EVENTS,
                    profile->node.id);
    rf_session_report(&command->session, profile->node.id, profile->report.url, SPOOL);
    command->env = (struct rf_step_env){.runner = command->session.runner, .events = command->session.events};
}

const struct rf_node_guest *rf_backup_command_guest(const struct rf_backup_command *command, const char *name,
                                                    rf_error **err)
{
    const struct rf_node_guest *guest = rf_node_guest_named(command->node.model, name);
    if (!guest)
        rf_fail(err, RF_FAILED, "the node's profile has no guest '%s'; 'richtfest guest list' lists the guests", name);
    return guest;
}

bool rf_backup_command_job(struct rf_backup_command *command, struct rf_job job, rf_job_work *work, const void *data)
{
    rf_autoerror rf_error *error = NULL;
    rf_autolock struct rf_lock claim = {0};
    if ((job.kind != RF_JOB_BACKUP ||
         rf_guest_claim(command->node.model, job.guest->asked->name, RF_OP_BACKUP, &claim, &error) == 0) &&
        rf_job_run(&command->backup, job, work, data, &error) == 0)
        return true;
    rf_autoerror rf_error *earlier = RF_STEAL(command->failures);
    rf_autofree char *before = rf_error_text(earlier), *text = rf_error_text(error);
    rf_fail(&command->failures, rf_error_code(error), "%s%s%s", before ? before : "", before ? "\n" : "", text);
    return false;
}

int rf_backup_command_end(struct rf_backup_command *command, const char *message)
{
    rf_session_end(&command->session, command->failures, message);
    return rf_error_code(command->failures);
}

void rf_backup_command_close(struct rf_backup_command *command)
{
    rf_backup_close(&command->backup);
    rf_session_close(&command->session);
    rf_on_node_close(&command->node);
    rf_error_free(RF_STEAL(command->failures));
}

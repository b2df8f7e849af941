/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "installer/cli/node/backup_command.h"

#include "base/core/paths.h"
#include "postinstall/model/claim.h"

#define SPOOL RF_STATE_DIR "/report-backup.spool"

struct rf_backup_command rf_backup_command(struct rf_call *call)
{
    return (struct rf_backup_command){.call = call, .backup = {.env = rf_call_env(call), .model = call->node.model}};
}

void rf_backup_command_report(struct rf_backup_command *command)
{
    rf_call_report(command->call, command->call->node.profile, SPOOL);
}

bool rf_backup_command_job(struct rf_backup_command *command, struct rf_job job, rf_job_work *work, const void *data)
{
    rf_autoerror rf_error *error = NULL;
    rf_autolock struct rf_lock claim = {0};
    if ((job.kind != RF_JOB_BACKUP ||
         rf_guest_claim(command->call->node.model, job.guest->asked->name, RF_OP_BACKUP, &claim, &error) == 0) &&
        rf_job_run(&command->backup, job, work, data, &error) == 0)
        return true;
    rf_autoerror rf_error *earlier = RF_STEAL(command->failures);
    rf_autofree char *before = rf_error_text(earlier), *text = rf_error_text(error);
    rf_fail(&command->failures, rf_error_code(error), "%s%s%s", before ? before : "", before ? "\n" : "", text);
    return false;
}

int rf_backup_command_end(struct rf_backup_command *command, const char *message)
{
    return rf_call_end(command->call, command->failures, message);
}

void rf_backup_command_close(struct rf_backup_command *command)
{
    rf_backup_close(&command->backup);
    rf_error_free(RF_STEAL(command->failures));
}

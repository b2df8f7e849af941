/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the commands of the group `backup` share. */
#pragma once

#include "installer/cli/frame.h"
#include "postinstall/backup/job.h"

struct rf_backup_command {
    struct rf_call *call;
    struct rf_backup backup;
    rf_error *failures; /* of the jobs so far */
};

/* For a call with RF_ACCESS_PARTLY, because a guest with a broken recipe must not stop the backups of the others. Notes
 * go to standard error until rf_backup_command_report is called. */
struct rf_backup_command rf_backup_command(struct rf_call *call);

/* From now on, events go to the call's audience, the event log and report.url. Call it before taking a lock. */
void rf_backup_command_report(struct rf_backup_command *command);

/* Runs a job, and remembers a failure for rf_backup_command_end. Returns whether it succeeded. */
bool rf_backup_command_job(struct rf_backup_command *command, struct rf_job job, rf_job_work *work, const void *data);

/* Reports the end of the run and returns its exit status. */
int rf_backup_command_end(struct rf_backup_command *command, const char *message);

/* Frees everything; may be repeated. */
void rf_backup_command_close(struct rf_backup_command *command);
#define rf_autobackupcommand RF_CLEANUP(rf_backup_command_close)

/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the commands of the group `backup` share. */
#pragma once

#include "installer/cli/subcommand.h"
#include "installer/engine/on_node.h"
#include "installer/run/session.h"
#include "postinstall/backup/job.h"

/* Starts as zeroes. */
struct rf_backup_command {
    struct rf_on_node node;
    struct rf_session session;
    struct rf_step_env env;
    struct rf_backup backup;
    rf_error *failures; /* of the jobs so far */
};

/* Reads the node. Notes go to standard error until rf_backup_command_report is called. */
int rf_backup_command_open(struct rf_backup_command *command, rf_error **err);

/* From now on, events go to the terminal (or with `json` to standard output), the event log and report.url. Call it
 * before taking a lock. */
void rf_backup_command_report(struct rf_backup_command *command, bool json);

/* The guest of the profile with this name; NULL and *err if there is none. */
const struct rf_node_guest *rf_backup_command_guest(const struct rf_backup_command *command, const char *name,
                                                    rf_error **err);

/* Runs a job, and remembers a failure for rf_backup_command_end. Returns whether it succeeded. */
bool rf_backup_command_job(struct rf_backup_command *command, struct rf_job job, rf_job_work *work, const void *data);

/* Reports the end of the run and returns its exit status. */
int rf_backup_command_end(struct rf_backup_command *command, const char *message);

/* Frees everything; may be repeated. */
void rf_backup_command_close(struct rf_backup_command *command);
#define rf_autobackupcommand RF_CLEANUP(rf_backup_command_close)

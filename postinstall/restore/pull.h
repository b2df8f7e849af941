/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The work of RF_LIVE_UNIT: fills the disks of running guests from their backups. It may be killed at any moment. */
#pragma once

#include "postinstall/backup/context.h"

typedef struct rf_pull rf_pull;

/* `backup` is borrowed; its model may be replaced between rounds. */
rf_pull *rf_pull_new(struct rf_backup *backup, rf_error **err);
void rf_pull_free(rf_pull *pull);
RF_GUARD(rf_pull, rf_pull_free);
#define rf_autopull RF_CLEANUP(rf_guard_rf_pull)

/* Serves the backups, resumes guests that a failed read has paused, drives the block jobs and writes RF_LIVE_PROGRESS.
 * Returns whether any restore is unfinished. Call it about every second. */
bool rf_pull_round(rf_pull *pull);

/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Retention and verification of the repository. */
#pragma once

#include "postinstall/backup/context.h"

/* Applies `backup.keep` to the snapshots of this node and its guests' current lineages, and frees their space. While a
 * guest's upload is unfinished, it postpones the latter and sets "waiting_for" in `details`. A `scheduled`
 * run frees space only on the member that maintains the repository. */
int rf_backup_prune(struct rf_backup *backup, bool scheduled, json_t *details, rf_error **err);

/* Checks the repository's structure and reads its data: all of it, or a part that rotates weekly. Fails if backups have
 * vanished, until it is called with `accept_loss`. */
int rf_backup_check(struct rf_backup *backup, bool all, bool accept_loss, json_t *details, rf_error **err);

/* This week's part, as restic's --read-data-subset takes it. The caller frees it. */
char *rf_backup_check_part(void);

/* Hourly, or at once if backups were `written`: checks the repository's structure if one of its files has vanished, and
 * records damage as a finding of the survey. After a failure, the next call tries again. */
void rf_backup_compare_files(struct rf_backup *backup, bool written);

/* After backups whose files that comparison has not listed: makes its next call check the structure. */
void rf_backup_forget_files(const rf_node_model *model);

/* On a member: tells the cluster whether this node knows its repository to be damaged, so that no other prunes it. */
int rf_backup_report_damage(const rf_node_model *model, struct rf_step_env *env, rf_error **err);

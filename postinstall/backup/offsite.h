/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The second repository, `backup.copy`. It has the first one's password, and can take its place. */
#pragma once

#include "postinstall/backup/context.h"

#define RF_OFFSITE_UNIT "richtfest-backup-copy.service"

/* Opens it with the keys in the directory `keys`, and creates it if it is missing. The caller frees the result. */
rf_restic *rf_offsite_create(const rf_node_model *model, const char *keys, rf_error **err);

/* Opens it with the keys of a `backup` that is prepared. The caller frees the result. */
rf_restic *rf_offsite_open(const struct rf_backup *backup, rf_error **err);

/* Fails if `copy` is the first repository under another address. */
int rf_offsite_check_distinct(struct rf_backup *backup, const rf_restic *copy, rf_error **err);

/* Copies this node's new backups, and the backups and data that the copy has lost. Fails while it lacks any that the
 * first repository cannot supply; `accept_loss` gives such backups up. Once a day it also applies `backup.keep`, and
 * once a week it reads a part of the data. Sets "repository", "copied", "pruned" and "checked" in `details`. With
 * `check`, it checks the structure even if no file has vanished. */
int rf_offsite_update(struct rf_backup *backup, bool accept_loss, bool check, json_t *details, rf_error **err);

/* Whether a backup has ended since the last copy began, and that copy did not fail. */
bool rf_offsite_behind(const rf_node_model *model);

/* The second repository's snapshots, as rf_restic_snapshots lists them. The caller owns them. */
json_t *rf_offsite_snapshots(const struct rf_backup *backup, rf_error **err);

/* Makes `backup` read from the second repository instead of the first, for a complete restore. */
int rf_offsite_use(struct rf_backup *backup, rf_error **err);

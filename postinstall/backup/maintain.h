/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Retention and verification of the repository. */
#pragma once

#include "postinstall/backup/context.h"

/* Applies `backup.keep` to the snapshots of this node and its guests, and frees their space. */
int rf_backup_prune(struct rf_backup *backup, rf_error **err);

/* Checks the repository's structure and reads its data: all of it, or a part that rotates weekly. */
int rf_backup_check(struct rf_backup *backup, bool all, json_t *details, rf_error **err);

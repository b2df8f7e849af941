/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Opening the repository, which also surveys it. */
#pragma once

#include "postinstall/backup/context.h"

/* Opens the profile's repository and surveys its snapshots, unless that has just been done. Snapshots borrowed
 * earlier become invalid. */
int rf_backup_open(struct rf_backup *backup, enum rf_backup_access access, rf_error **err);

/* The same for reading, however recent the last survey is. */
int rf_backup_reopen(struct rf_backup *backup, rf_error **err);

/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Finding a file by its name in all backups of a guest. */
#pragma once

#include "postinstall/restore/files.h"

/* Is given each version of a file once, from the newest backup that has it: a match with "backup" and "backup_time". */
typedef void rf_file_found(const json_t *match);

/* Searches the backups of `guest`, newest first, or with `at` only that one. With an output, it stops at the first that
 * has a match, and fails unless that is the only one there. It also fails at a backup that cannot be read, so
 * that no older version passes for the newest. Returns the matches, as an array that the caller owns. */
json_t *rf_backup_find(struct rf_backup *backup, const char *guest, const char *at,
                       const struct rf_files_request *request, rf_file_found *found, rf_error **err);

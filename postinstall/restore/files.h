/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Single files from a backup. A helper VM without a network mounts the disk. */
#pragma once

#include "postinstall/backup/context.h"

struct rf_files_request {
    const char *path;   /* to list or copy */
    const char *name;   /* instead: a glob pattern to search for, in any case */
    size_t disk;        /* counted from 1; 0: all, in their order */
    const char *output; /* a new file for `path`, or for the only match; a directory becomes a tar archive */
};

/* Returns {"type": "file" or "directory", "bytes"} after a copy, {"entries": [{"name", "type", "size", "time"}]} for a
 * listing, and for a search also {"matches": [such an entry with "path" and "disk"], "count", "unreadable": [file
 * system type]}. The caller owns the result, which the guest's data determines. */
json_t *rf_backup_files(struct rf_backup *backup, const char *snapshot, const struct rf_files_request *request,
                        rf_error **err);

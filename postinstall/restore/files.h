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

/* Returns {"type": "file" or "directory", "bytes"} after a copy, {"entries": [{"name", "type", "size", "time", "uid",
 * "gid", "mode"}]} for a listing, and for a search also {"matches": [such an entry with "path" and "disk"], "count",
 * "unreadable": [file system type]}. The caller owns the result, which the guest's data determines. */
json_t *rf_backup_files(struct rf_backup *backup, const char *snapshot, const struct rf_files_request *request,
                        rf_error **err);

/* A helper VM that answers several requests. While it exists, restore tests and other readers wait. */
typedef struct rf_file_reader rf_file_reader;

/* Borrows `backup` and `snapshot`. Copies, of at most `limit` bytes, pass through a scratch file beside `output`. */
rf_file_reader *rf_file_reader_open(struct rf_backup *backup, const char *snapshot, const char *output, uint64_t limit,
                                    rf_error **err);
void rf_file_reader_free(rf_file_reader *reader);
RF_GUARD(rf_file_reader, rf_file_reader_free);
#define rf_autofilereader RF_CLEANUP(rf_guard_rf_file_reader)

/* The number of disks in its backup. */
size_t rf_file_reader_disks(const rf_file_reader *reader);

/* As rf_backup_files, but only a request with a path can have an output. */
json_t *rf_file_reader_ask(rf_file_reader *reader, const struct rf_files_request *request, rf_error **err);

/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Single files from a backup. A helper VM without a network mounts the disk. */
#pragma once

#include "postinstall/backup/context.h"

/* Copies `path` on the guest's disk `index` to the new file `output`; a directory becomes a tar archive. Without
 * `output` it lists `path`. Returns {"type": "file" or "directory", "bytes"} or {"entries": [{"name", "type", "size",
 * "time"}]}, which the caller owns and the guest's data determines. */
json_t *rf_backup_files(struct rf_backup *backup, const char *snapshot, size_t index, const char *path,
                        const char *output, rf_error **err);

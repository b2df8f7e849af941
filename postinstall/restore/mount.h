/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The repository as a file system, through `restic mount`. */
#pragma once

#include "postinstall/backup/restic.h"

/* All zero: not mounted. */
struct rf_repository_mount {
    const rf_restic *restic;
    char *path;
    bool locked;
    struct rf_child child;
};

/* Mounts it below `stage` (see rf_backup_stage). Its lock keeps a prune away; a repository that refuses locks is
 * mounted without one, because a full or read-only one must still restore. Gives up soon on an unreachable server. */
int rf_repository_mount(const rf_restic *restic, const char *stage, struct rf_repository_mount *ret_mount,
                        rf_error **err);

/* The directory of a snapshot. The caller frees it. */
char *rf_repository_path(const char *stage, const char *snapshot);

/* Unmounts and unlocks it. Reads that wait for the server fail. */
void rf_repository_unmount(struct rf_repository_mount *mount);

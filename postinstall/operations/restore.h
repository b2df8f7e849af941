/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Replacing a guest with its backup. */
#pragma once

#include "postinstall/backup/context.h"

/* Waits for the node's lock, under which the disks are swapped. */
typedef int rf_restore_lock(struct rf_lock *ret_lock, rf_error **err);

struct rf_restore_request {
    const char *at; /* see rf_series_choose; NULL: that of an unfinished restore, or else the newest */
    enum rf_restore_mode mode;
    bool discard_newer;    /* see postinstall/operations/supersede.h */
    rf_restore_lock *lock; /* NULL if the caller holds the node lock */
    const char *pool;      /* for all disks that are downloaded; NULL: where each is, or was at the backup */
    json_t *adopt;         /* optional: for each disk, an image that takes the place of the backup's, or null */
    json_t *choice;        /* optional: the operation record keeps it as "recover" */
};

/* Restores a guest that is shut down or has no disk; the next apply defines and starts it. Sets "snapshot" in
 * `details`, and "kept" to the path of the former disk, which is moved aside only once the new one can start. The
 * caller holds the guest's claim. After a failure or kill during the download, the operation record stays. */
int rf_guest_restore(struct rf_backup *backup, const struct rf_node_guest *guest,
                     const struct rf_restore_request *request, json_t *details, rf_error **err);

/* The pool of each disk after a restore of `backup`, a snapshot or candidate, as an array that the caller owns. `pool`
 * is the request's. */
json_t *rf_restore_pools(const struct rf_node_guest *guest, const json_t *backup, const char *pool);

/* Restores the backup that the installer has chosen for a guest (postinstall/backup/records.h). Argument:
 * rf_node_guest. */
extern const struct rf_step_ops rf_step_guest_restore;

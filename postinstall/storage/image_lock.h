/* SPDX-License-Identifier: GPL-3.0-or-later */
/* QEMU's lock against writers, for images that are copied without QEMU. Snapshots in virsh and Cockpit obey it. */
#pragma once

#include "base/core/error.h"

#include <stddef.h>

/* Starts zeroed. */
struct rf_image_locks {
    int *fds;
    size_t count;
};

/* Adds a lock on `path`. Fails if a process has the image open for writing. */
int rf_image_lock(struct rf_image_locks *locks, const char *path, rf_error **err);

/* Repeatable. A locked volume cannot be deleted, and its guest cannot start. */
void rf_image_unlock_all(struct rf_image_locks *locks);
